//! Measurements during partitions, for one run and for a campaign.

use crate::support::Tribunal;

const BOTH: &str = r#"
name = "both"
[defaults]
seed = 1
runs = 2
time-limit = "10s"
[[matrix]]
systems = ["raft", "gossip"]
workloads = ["counter"]
nemeses = ["partition:halves"]
clusters = ["sim"]
"#;

#[test]
fn a_report_says_what_the_system_gave_up() {
    for (system, nemesis, sentence) in [
        ("raft", "partition:halves", Some("gave up availability: it served")),
        ("gossip", "partition:halves", Some("gave up consistency: it served 100 %")),
        ("raft", "kill", None),
    ] {
        let run = format!(
            "run --cluster sim --seed 1 --workload counter --system {system} --nemesis {nemesis}"
        );
        let tribunal = Tribunal::new();
        tribunal.call(&run.split(' ').collect::<Vec<_>>()).exits(0);
        let text = std::fs::read_to_string(tribunal.store().join("latest/summary.md")).unwrap();
        assert_eq!(text.contains(sentence.unwrap_or("gave up")), sentence.is_some(), "{text}");
    }
}

#[test]
fn a_campaign_places_each_system_in_the_triangle() {
    let tribunal = Tribunal::new();
    let file = tribunal.file("both.toml", BOTH);
    tribunal.call(&["campaign", file.to_str().unwrap()]).exits(0);
    let page = tribunal.store().join("campaigns/both/result/index.html");
    let page = std::fs::read_to_string(page).unwrap();
    let list_after = |heading: &str| page.split(heading).nth(1).unwrap().split("AP: all").next();
    let consistent = list_after("CP: a side stops answering").unwrap();
    assert!(consistent.contains("raft") && !consistent.contains("gossip"), "{consistent}");
    assert!(list_after("AP: all answer").unwrap().contains("gossip"));
}

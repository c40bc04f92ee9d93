//! Tests of `[[step]]`.

use tribunal_cluster::commands::Moment;

use crate::folder::description::parse;
use crate::folder::file::On;

const SHOP: &str = r#"name = "shop"
workloads = ["register"]
client = { port = "http", speaks = "redis" }
group = [
  { name = "app", ports = { http = 80 }, process = [{ program = "a", ready = { run = ["up"] } }] },
  { name = "db", ports = { sql = 81 }, process = [{ program = "b" }] },
]
[[step]]
name = "schema"
when = "ready"
group = "db"
run = ["psql", "{listen.sql}"]
within = "5s"
save = "a.txt"
[[step]]
name = "verify"
when = "check"
on = "others"
run = ["verify"]
violation = 3
"#;

#[test]
fn a_step_without_a_group_ranges_over_the_cluster() {
    let steps = parse("s.toml".as_ref(), SHOP).unwrap().steps;
    let steps: Vec<_> = steps.iter().map(|it| (it.moment, it.group, it.on)).collect();
    let check = Moment::Check(3);
    assert_eq!(
        steps,
        [(Moment::Ready(1), 1, On::First), (check, 0, On::Others), (check, 1, On::All)]
    );
}

#[test]
fn errors_name_their_line() {
    let (group, status) = ("group = \"db\"", "violation = 3");
    let cases = [
        ("[\"up\"]", "[]", 5, "has no program"),
        ("[\"up\"]", "[\"up\"], line = \"a\"", 5, "does not say when"),
        ("run = [\"up\"]", "line = \"a\", outside = true", 5, "does not say when"),
        ("\"schema\"", "\"a b\"", 9, "no name of a step"),
        ("\"schema\"", "\"verify\"", 16, "name of an earlier one"),
        ("\"ready\"", "\"later\"", 10, "unknown variant"),
        (group, "group = \"bd\"", 11, "no group 'bd'"),
        (group, "group = []", 11, "is empty"),
        (group, "group = 1", 11, "a list of names"),
        (group, "group = [\"db\", \"db\"]", 11, "twice"),
        (group, "group = [\"db\", \"app\"]", 12, "unknown placeholder"),
        ("\"psql\"", "\"\"", 12, "has no program"),
        ("{listen.sql}", "{env.TRIBUNAL_NOT_SET}", 12, "is not set"),
        ("5s", "0s", 13, "no time limit"),
        ("5s", "11m", 13, "no time limit"),
        ("within", "limit", 13, "unknown field"),
        ("a.txt", "../a", 14, "no name of a file"),
        ("a.txt", "..", 14, "no name of a file"),
        ("on = \"others\"", "save = \"a.txt\"", 18, "two steps save"),
        ("[\"verify\"]", "\"verify\"", 19, "invalid type"),
        (status, "", 16, "needs `violation`"),
        (status, "violation = 1", 20, "a crash"),
        (status, "violation = 139", 20, "a crash"),
        ("\"check\"", "\"after-run\"", 20, "only a check"),
    ];
    for (from, to, line, words) in cases {
        let error = parse("s.toml".as_ref(), &SHOP.replacen(from, to, 1)).unwrap_err();
        assert!(error.line == Some(line) && error.message.contains(words), "{to}: {error}");
    }
}

#[test]
fn too_many_steps_and_steps_before_running_nodes_are_refused() {
    let error = |when: &str, count: usize| {
        let step = |it| format!("[[step]]\nname = 's{it}'\nwhen = '{when}'\nrun = ['a']\n");
        let head = "name = 'a'\nworkloads = ['set']\nclient.speaks = 'redis'\n\
                    node = [{ address = '127.0.0.1:1' }]\n";
        let text = head.to_owned() + &(0..count).map(step).collect::<String>();
        parse("s.toml".as_ref(), &text).unwrap_err().message
    };
    assert!(error("before-start", 1).contains("run already"));
    assert!(error("ready", 101).contains("'s100' is one more than 100"));
}

#[test]
fn mutated_steps_do_not_panic() {
    crate::mutator::mutate_text(&[SHOP], 300, |text| parse("s.toml".as_ref(), text).is_ok());
}

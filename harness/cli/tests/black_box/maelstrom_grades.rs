//! Latency, grades and followed values of programs that speak Maelstrom's protocol.

use serde_json::Value;

use crate::support::{Ended, Tribunal, has_program};

/// Three nodes in a ring, in which each value takes two messages. With `mute`, nobody sends to the
/// last node; with `busy`, that node refuses broadcasts.
const RING: &str = r#"
import json, sys
seen = []
for line in sys.stdin:
    message = json.loads(line)
    me, body = message["dest"], message["body"]
    def send(dest, **body):
        print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)
    if body["type"] == "broadcast" and me == "n2" and "busy" in sys.argv:
        send(message["src"], type="error", code=11, text="<b>busy", in_reply_to=body["msg_id"])
        continue
    if "message" in body:
        seen.append(body["message"])
        to = "n%d" % ((int(me[1:]) + 1) % 3)
        if body["type"] != "second" and not (to == "n2" and "mute" in sys.argv):
            send(to, type="second" if body["type"] == "first" else "first", message=seen[-1])
    if "msg_id" in body:
        result = {"messages": seen} if body["type"] == "read" else {}
        send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **result)
"#;

fn run(tribunal: &Tribunal, mistake: &str, flags: &str) -> Ended {
    let program = format!("python3 {} {mistake}", tribunal.file("ring.py", RING).display());
    let fixed = "--workload broadcast --nodes 3 --nemesis none --seed 3 --time-limit 1s --rate 200";
    let flags = fixed.split(' ').chain(flags.split(' '));
    tribunal.call(&["run", "--maelstrom", &program].into_iter().chain(flags).collect::<Vec<_>>())
}

fn stored(tribunal: &Tribunal, name: &str) -> String {
    let run = std::fs::read_dir(tribunal.store().join("runs")).unwrap().next().unwrap().unwrap();
    std::fs::read_to_string(run.path().join(name)).unwrap()
}

fn grade(tribunal: &Tribunal, name: &str) -> usize {
    let run: Value = serde_json::from_str(&stored(tribunal, "run.json")).unwrap();
    let mut rows = run["health"].as_array().unwrap().iter();
    let row = rows.find(|row| row["name"] == format!("grade {name}")).unwrap();
    row["figure"].as_str().unwrap().parse().unwrap()
}

#[test]
fn missed_grades_name_messages_hops_and_errors() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let flags = "--option latency=100 --threshold msgs-per-op<0.1 --threshold stable-max<10ms \
                 --threshold availability>=100% --threshold stable-p50<60s -v";
    let ended = run(&tribunal, "busy", flags).exits(5);
    let log = stored(&tribunal, "messages.jsonl");
    let log: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let of_type = |name: &'static str| log.iter().filter(move |it| it["body"]["type"] == name);
    let (values, refused) = (of_type("broadcast_ok").count(), of_type("error").count());
    ended
        .prints(&format!("By type: first {values} (50%), second {values} (50%)."))
        .prints("It took 2 hops")
        .prints(&format!("By node: n3 {refused} "))
        .prints("error 11: <b>busy")
        .prints("stable-p50 < 60s ✓");
    assert_eq!(grade(&tribunal, "servers-received"), 2 * values);
    assert_eq!(grade(&tribunal, "all-sent"), log.len());
    assert_eq!(grade(&tribunal, "stable-count"), values);
    for message in of_type("first") {
        let [sent, ended] = ["sent", "ended"].map(|name| message[name].as_u64().unwrap());
        assert!(ended - sent >= 100_000_000, "{message}");
    }
    tribunal.call(&["show", "latest"]).prints("| stable latency | min ");
    assert!(!stored(&tribunal, "report-broadcast-none-3.html").contains("<b>busy"));
}

#[test]
fn a_lost_value_is_followed_through_its_messages() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let ended = run(&tribunal, "mute", "--recovery-limit 1s").exits(1);
    let blamed = grade(&tribunal, "blamed-value");
    ended
        .prints(&format!("only some final reads show {blamed},"))
        .prints("No message with it was sent");
    let page = stored(&tribunal, "report-broadcast-none-3.html");
    let first = page.lines().find(|line| line.contains("<option data-story")).unwrap();
    assert!(first.contains("No message with it was sent to ") && first.contains("n3."), "{first}");
    assert!(first.contains(&format!(">{blamed}: missing<")), "{first}");
    let invoked = stored(&tribunal, "history.jsonl").matches("\"invoke\"").count();
    assert!(grade(&tribunal, "operations") < invoked);
}

#[test]
fn a_simulation_has_an_availability_but_no_counts_of_messages() {
    let run = "run --cluster sim --nemesis partition --seed 1 --time-limit 10s --threshold \
               availability>=100% --threshold msgs-per-op<30";
    let ended = Tribunal::new().call(&run.split(' ').collect::<Vec<_>>());
    ended.exits(5).prints("during a partition; the first began").prints("It needs --maelstrom.");
}

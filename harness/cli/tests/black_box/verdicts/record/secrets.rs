//! Values of `{env.…}` in the text of other programs.

use std::net::TcpListener;
use std::process::Command;

use super::{run, stored, write_system};
use crate::support::{Ended, Tribunal, has_program};

/// Secret that every notation escapes. Its words are easy to search for in all of them.
const SECRET: &str = "Zebra\"\\ &'/ö-Quokka";
const PASSED: &str = "env = { PW = \"{env.PW}\" }";

/// Performs a run with [`SECRET`], and asserts that neither output nor store has a part of it.
#[track_caller]
fn keeps_secret(tribunal: &Tribunal, flags: &str) -> Ended {
    let ended = Ended::of(run(tribunal, flags).env("PW", SECRET));
    let mut grep = Command::new("grep");
    let found = grep.args(["-rlE", "Zebra|Quokka"]).arg(tribunal.store()).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&found.stdout), "");
    let printed = format!("{}{}", ended.stdout, ended.stderr);
    assert!(!printed.contains("Zebra") && !printed.contains("Quokka"), "{printed}");
    ended
}

fn changing(statement: &str) -> String {
    format!("PW = os.environ['PW']\ndef change(message, answer):\n    {statement}")
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_errors_of_a_client_have_no_secret() {
    if !has_program("python3") {
        return;
    }
    let refuse = "answer.update(type='fail', error='no login with ' + repr(PW))";
    for (keys, statement, expected) in [
        ("", "print('connecting with', PW)", "connecting with [secret]"),
        // The error quotes only the beginning of a line.
        ("", "print('.' * 190 + PW)", "it answered \"..."),
        ("", "answer['type'] = PW", "unknown variant `[secret]`"),
        ("", refuse, "no login with '[secret]'"),
        ("setup = true", refuse, "`setup` failed: no login with '[secret]'"),
    ] {
        let tribunal = Tribunal::new();
        write_system(&tribunal, ("", ""), (&format!("{PASSED}\n{keys}"), &changing(statement)));
        keeps_secret(&tribunal, "").exits(3).prints(expected);
    }
}

#[test]
fn logs_have_no_escaped_secret() {
    if !has_program("python3") {
        return;
    }
    let forms = r#"
import html, shlex, urllib.parse as url
PW = os.environ["PW"]
twice = lambda text: json.dumps(json.dumps(text))
literals = (str, repr, ascii, str.encode, json.dumps, twice)
for form in (*literals, url.quote, url.quote_plus, html.escape, shlex.quote):
    print(form(PW), flush=True)
"#;
    let tribunal = Tribunal::new();
    write_system(&tribunal, (PASSED, forms), ("", ""));
    keeps_secret(&tribunal, "").exits(0);
    assert_eq!(stored(&tribunal, "nodes/n1/stdout.log").matches("[secret]").count(), 10);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_masked_results_keep_their_verdict() {
    if !has_program("python3") {
        return;
    }
    // Without aliases, each two of the first ids would be equal.
    let different =
        "[PW, json.dumps(PW)[1:-1], '[secret]'][message['id'] % 3] + str(message['id'] // 3)";
    for (id, code) in [(different, 0), ("PW", 1)] {
        let tribunal = Tribunal::new();
        write_system(&tribunal, ("", ""), (PASSED, &changing(&format!("answer['value'] = {id}"))));
        keeps_secret(&tribunal, "--workload unique-ids").exits(code);
        assert!(stored(&tribunal, "history.jsonl").contains("[secret]"));
    }
}

#[test]
fn a_secret_that_equals_a_word_of_the_workload_is_harmless() {
    if !has_program("python3") {
        return;
    }
    let lists = r#"
lists = {}
def change(message, answer):
    steps = answer["value"] = message.get("value")
    for step in steps or []:
        held = lists.setdefault(step[1], [])
        if step[0] == "append":
            held.append(step[2])
        else:
            step[2] = list(held)
"#;
    let tribunal = Tribunal::new();
    write_system(&tribunal, ("", ""), (PASSED, lists));
    let description = tribunal.store().with_file_name("system.toml");
    let text = std::fs::read_to_string(&description)
        .unwrap()
        .replace("\"register\", \"unique-ids\"", "\"list-append\"");
    std::fs::write(description, text + "[[claim]]\npromise = \"serializable\"\n").unwrap();
    Ended::of(run(&tribunal, "--workload list-append").env("PW", "append")).exits(0);
}

#[test]
fn output_of_fault_commands_has_no_secret() {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    write_system(&tribunal, ("", ""), ("", ""));
    let node = TcpListener::bind("127.0.0.1:0").unwrap();
    let system = format!(
        "name = 'theirs'\nworkloads = ['register']\n[[node]]\naddress = '{}'\n\
         pause = ['printenv', 'PW']\nresume = ['true']\n\
         [client]\nprogram = 'python3'\nargs = ['{{here}}/client.py']\n{PASSED}",
        node.local_addr().unwrap()
    );
    tribunal.file("system.toml", &system);
    keeps_secret(&tribunal, "--nemesis pause --time-limit 2s");
    assert!(stored(&tribunal, "nodes/n1/stderr.log").contains("$ printenv PW\n[secret]\n$ true\n"));
}

//! `doctor --system` on the template, with mistakes planted in it.

use super::*;

/// A change of a file: its name, the old text and the new one.
type Plant<'a> = (&'a str, &'a str, &'a str);

const CLASS: &str = "    serve(Registers)";

/// Examines the template with these changes, and compares the names of the wrong rows.
fn wrong_rows(plants: &[Plant<'_>], expected: &[&str]) {
    if !has_program("python3") {
        return;
    }
    let tribunal = Tribunal::new();
    let folder = new_system(&tribunal);
    for (file, from, to) in plants {
        replace(&folder, file, from, to);
    }
    let flags = "doctor --cluster process --seed 1 --format json --system".split(' ');
    let ended = tribunal.call(&flags.chain([&*folder]).collect::<Vec<_>>());
    let diagnosis: serde_json::Value = serde_json::from_str(&ended.stdout).expect(&ended.stderr);
    let rows = diagnosis["checks"].as_array().unwrap().iter();
    let wrong = rows.filter(|row| row["result"] == "wrong").filter_map(|it| it["name"].as_str());
    assert_eq!(wrong.collect::<Vec<_>>(), expected, "{diagnosis:#}");
    assert_eq!(diagnosis["functions"].as_array().unwrap().len(), 3);
    ended.exits(1);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_doctor_names_each_planted_mistake_and_no_other() {
    let unsure_is_fail = ("tribunal_client.py", "\"info\" if kind", "\"fail\" if kind");
    let no_deadline = ("tribunal_client.py", "raise _Late(\"timed out\")", "pass");
    let retry = "    class Again(Registers):
        def invoke(self, *operation):
            try:
                return super().invoke(*operation)
            except ConnectionError:
                self.http.close()
                return super().invoke(*operation)
    serve(Again)";
    // The first node announces the address that it has bound, and everybody goes there.
    let note = "BOUND = os.path.dirname(__file__) + '/bound'\n\
                if NODE == 'n1': open(BOUND, 'w').write(LISTEN)\nSTORE =";
    let bypasses = [
        ("server.py", "STORE =", note),
        ("server.py", "FIRST.rsplit", "open(BOUND).read().rsplit"),
        ("client.py", "Http(node)", "Http(Node({'endpoint': open('bound').read()}))"),
    ];
    // The runs mostly wait. Each also shows that the rows of the others accuse no correct client.
    std::thread::scope(|scope| {
        scope.spawn(|| wrong_rows(&[unsure_is_fail], &["fail has no effect"]));
        scope.spawn(|| wrong_rows(&bypasses, &["client's addresses", "nodes' addresses"]));
        wrong_rows(&[("client.py", CLASS, retry), no_deadline], &["no retries", "deadlines"]);
    });
}

#[test]
fn the_doctor_needs_a_folder() {
    let tribunal = Tribunal::new();
    tribunal.call(&["doctor", "--system", "raft"]).exits(64).prints("names no folder");
    tribunal.call(&["doctor", "--workload", "set"]).exits(64).prints("--system");
}

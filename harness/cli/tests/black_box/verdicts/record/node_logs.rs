//! Logs of nodes that are longer than their files.

use super::{run, stored, write_system};
use crate::support::{Ended, Tribunal, has_program};

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_fatal_line_counts_in_the_middle_of_a_cut_log() {
    if !has_program("python3") {
        return;
    }
    let chatter = r#"
for stream in (sys.stdout, sys.stderr):
    noise = ("." * 999 + "\n") * 17_000
    print("first words", noise + "BROKEN " + stream.name, noise + "last words", sep="\n", file=stream, flush=True)
"#;
    let tribunal = Tribunal::new();
    write_system(
        &tribunal,
        ("fatal = [\"BROKEN\"]\nready = { tcp = \"{listen.main}\", within = \"60s\" }", chatter),
        ("", ""),
    );
    Ended::of(run(&tribunal, "").arg("-v"))
        .exits(1)
        .prints("BROKEN <stderr>")
        .prints("at least 2 fatal lines");
    tribunal.call(&["check", "latest"]).exits(1).prints("BROKEN <stderr>");
    for file in ["nodes/n1/stdout.log", "nodes/n1/stderr.log"] {
        let log = stored(&tribunal, file);
        assert!(log.len() <= 16 << 20 && log.contains("the log is cut here"), "{}", log.len());
        assert!(log.starts_with("first words\n") && log.ends_with("last words\n"));
    }
    assert!(stored(&tribunal, "run.json").contains("of its middle are left out"));
}

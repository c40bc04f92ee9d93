//! The line that an error quotes for a node with several processes.

use crate::prerequisites::has_namespaces;
use crate::support::Tribunal;

/// The first process ends after the second has printed its line.
const SYSTEM: &str = r#"
name = "pair"
workloads = ["register"]
ports = { main = 7413 }
[[process]]
name = "server"
program = "sh"
args = ["-c", "until [ -e printed ]; do :; done; echo the-cause; exit 1"]
[[process]]
name = "bystander"
program = "sh"
args = ["-c", "echo harmless; : >printed; exec tail -f /dev/null"]
[client]
port = "main"
speaks = "redis"
"#;

#[test]
fn the_last_quoted_line_is_of_the_process_that_ended() {
    for cluster in ["process"].into_iter().chain(has_namespaces().then_some("namespace")) {
        let tribunal = Tribunal::new();
        let folder = tribunal.file("system.toml", SYSTEM).with_file_name("");
        let run = format!("run --system {} --nodes 1 --nemesis none", folder.display());
        let args: Vec<&str> = run.split(' ').chain(["--cluster", cluster]).collect();
        tribunal.call(&args).exits(3);
        let events = std::fs::read_to_string(tribunal.store().join("latest/nodes.jsonl")).unwrap();
        assert!(events.contains(r"harmless\nthe-cause"), "{cluster}: {events}");
    }
}

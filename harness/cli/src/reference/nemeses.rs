//! Page of the nemeses. Each cell comes from planning a run, and asking which faults it would skip.

use std::path::Path;

use tribunal_nemesis::NEMESES;
use tribunal_runner::unstable::{CLUSTERS, Context, Settings, prepare};

use super::{grouped, names, sentence, table};

/// An unmodified program that every machine has. No run starts.
const SYSTEM: &str = r#"name = "any"
image = "any"
workloads = ["register"]
ports = { client = 7000 }
process = [{ program = "sh" }]
client = { port = "client", program = "sh", roles = true }
"#;

/// Options that allow further faults, each with its word in the table.
const OPTIONS: [(&str, &str); 3] = [
    ("", "yes"),
    ("--option disk-faults=on", "privileged"),
    ("--option membership=joint", "members"),
];

pub(super) fn page() -> String {
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("system.toml"), SYSTEM).expect("a file");
    let mut text = String::new();
    for (title, system) in
        [("Unmodified programs", folder.path()), ("Tribunal's own nodes", Path::new("raft"))]
    {
        let clusters = CLUSTERS.iter().map(|it| it.name);
        let clusters: Vec<_> = clusters.filter(|it| cell(system, it, "kill") != "no").collect();
        let cells = |name| Vec::from_iter(clusters.iter().map(|it| cell(system, it, name)));
        let mut rows = grouped(NEMESES.iter().map(|it| ((it.family, cells(it.name)), it.name)));
        rows.sort_by_key(|((family, _), _)| *family);
        let rows = rows.into_iter().map(|((_, cells), all)| [vec![names(all)], cells].concat());
        text += &format!("\n## {title}\n{}", table(&[&["Nemeses"], &clusters[..]].concat(), rows));
    }
    for (family, nemeses) in grouped(NEMESES.iter().map(|it| (it.family, it))) {
        text += &format!("\n## Family `{family}`\n\n");
        text.extend(nemeses.iter().map(|it| format!("- `{}`: {}\n", it.name, sentence(it.about))));
    }
    text
}

fn cell(system: &Path, cluster: &str, nemesis: &str) -> String {
    let sites = match cluster {
        "ssh" => "--hosts a.invalid,b.invalid,c.invalid,d.invalid,e.invalid",
        "kubernetes" => "--context any --namespace any --agent-image any",
        _ => "",
    };
    for (options, word) in OPTIONS {
        let flags = format!("--cluster {cluster} {sites} --nemesis {nemesis} {options}");
        if installs_all(system, &flags) {
            return word.to_owned();
        }
    }
    "no".to_owned()
}

/// Whether a run with these flags has faults, and skips none of them.
fn installs_all(system: &Path, flags: &str) -> bool {
    let flags = format!("{flags} --seed 1 --nodes 5 --time-limit 200s --system");
    let mut words: Vec<_> = flags.split_whitespace().map(str::to_owned).collect();
    words.push(system.display().to_string());
    let mut context = Context::new(Path::new("store"));
    context.program = std::env::current_exe().ok();
    let test = prepare(&Settings::of_words(&words).expect("flags of run"), &context);
    test.is_ok_and(|it| !it.plan.schedule.faults.is_empty() && it.skipped_faults().is_empty())
}

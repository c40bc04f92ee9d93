//! Addresses that the server knows: its pages, and a fixed list of stored files.
//!
//! A stored file has its path in the store as its address, so links between stored pages work.

use tribunal_reports::store_pages::percent_decoded;
use tribunal_runner::unstable::is_campaign_result;

/// Files of a run, besides its report and the findings of later checks. The ledger and everything
/// below `nodes` are left out on purpose: they contain keys, data and paths of the machine.
const RUN_FILES: [&str; 12] = [
    "run.json",
    "plan.json",
    "test.json",
    "schedule.json",
    "bundle.json",
    "messages.json",
    "history.jsonl",
    "history.jsonl.gz",
    "faults.jsonl",
    "nodes.jsonl",
    "junit.xml",
    "summary.md",
];
const BATCH_FILES: [&str; 5] = ["index.html", "junit.xml", "summary.md", "batch.json", "hunt.json"];
const CAMPAIGN_FILES: [&str; 4] = ["index.html", "junit.xml", "summary.md", "campaign.json"];

/// Meaning of an address.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Route {
    Runs,
    Batches,
    Trends,
    Comparison,
    /// Page of the run with this path in the store.
    Run(String),
    /// Stored file: the path of its folder in the store, and its name.
    File(String, String),
}

impl Route {
    /// Route of the path of an address; `None` if the server has no such address.
    pub(super) fn of(path: &str) -> Option<Route> {
        let names: Vec<String> =
            path.strip_prefix('/')?.split('/').map(percent_decoded).collect::<Option<Vec<_>>>()?;
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let (last, folders) = names.split_last()?;
        let is_name = |name: &&str| !name.starts_with('.') && !name.contains(['/', '\0']);
        if !names.iter().all(is_name) || folders.contains(&"") {
            return None;
        }
        let file =
            |is_listed: bool| is_listed.then(|| Route::File(folders.join("/"), (*last).into()));
        match (folders, *last) {
            ([], "") => Some(Route::Runs),
            ([], "batches") => Some(Route::Batches),
            ([], "trends") => Some(Route::Trends),
            ([], "compare") => Some(Route::Comparison),
            (["runs", _] | ["campaigns", _, _, "runs", _], "") => {
                Some(Route::Run(folders.join("/")))
            }
            (["runs", _] | ["campaigns", _, _, "runs", _], name) => file(is_run_file(name)),
            (["batches", _] | ["campaigns", _, _, "batches", _], name) => {
                file(BATCH_FILES.contains(&name))
            }
            (["campaigns", _, folder], name) => {
                file(is_campaign_result(folder) && CAMPAIGN_FILES.contains(&name))
            }
            _ => None,
        }
    }
}

/// Whether the server sends the file with this name from a run's folder.
pub(super) fn is_run_file(name: &str) -> bool {
    let between = |start, end| name.strip_prefix(start).and_then(|it: &str| it.strip_suffix(end));
    RUN_FILES.contains(&name)
        || between("report-", ".html").is_some()
        || between("recheck-", ".json").is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Media type of a stored file. XML is sent as text, because a browser would run scripts in it.
pub(super) fn media_type(name: &str) -> &'static str {
    match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("json") => "application/json",
        Some("gz") => "application/gzip",
        _ => "text/plain; charset=utf-8",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_files_have_their_path_as_address() {
        for (folder, name) in [
            ("runs/a", "report-register-partition,kill-3.html"),
            ("runs/a", "recheck-2.json"),
            ("batches/a", "index.html"),
            ("campaigns/night/raft-1/runs/a", "history.jsonl"),
            ("campaigns/night/raft-1/batches/a", "batch.json"),
            ("campaigns/night/result-2-of-8", "campaign.json"),
        ] {
            let route = Route::of(&format!("/{folder}/{name}").replace(',', "%2C"));
            assert_eq!(route, Some(Route::File(folder.into(), name.into())));
        }
        assert_eq!(Route::of("/runs/a/"), Some(Route::Run("runs/a".into())));
    }

    #[test]
    fn other_paths_have_no_route() {
        for path in [
            "*",
            "/runs.jsonl",
            "/latest/run.json",
            "/runs/",
            "/runs//run.json",
            "/runs/../run.json",
            "/runs/%2e%2e/run.json",
            "/runs/a%2Fnodes%2Fn1/run.json",
            "/runs/a/report-%2F..%2Fx.html",
            "/runs/a%00/run.json",
            "/runs/%ff/run.json",
            "/runs/.removing-a/run.json",
            "/runs/a/ledger.jsonl",
            "/runs/a/nodes/n1/stderr.log",
            "/runs/a/nodes/n1/data/run.json",
            "/runs/a/index.html",
            "/batches/a/checkpoint.json",
            "/campaigns/night/shards/index.html",
        ] {
            assert_eq!(Route::of(path), None, "{path}");
        }
    }
}

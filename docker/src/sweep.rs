//! Removes the containers and networks of runs.
//!
//! Only objects with the labels of a run are considered. A run is alive if its ledger, whose path
//! is in the mark, is locked. Without a ledger, it is alive if its controller is. If the mark is
//! then from another boot or process namespace, the run may belong to another machine or container
//! that uses this engine, so its objects are kept and reported.

use std::collections::{BTreeMap, HashMap};

use futures_util::future::join_all;
use tokio::time::{Duration, Instant, sleep};
use tribunal_cluster::{CleanReport, ClusterError, Liveness, RunOwner};

use crate::engine::{Engine, cannot};
use crate::labels::{MARK_LABEL, RUN_LABEL, VOLUMES_LABEL};
use crate::{containers, network};

/// Time limit for a run to remove its own containers and networks.
const SWEEP_TIMEOUT: Duration = Duration::from_secs(20);

/// Delay between two attempts to remove the objects of a run: first and maximum value. Endpoints
/// leave a network with a short delay, and a container stays in the engine's list while it is being
/// removed.
const RETRY_DELAYS: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

/// A container or network with the label of a run.
struct Found {
    is_network: bool,
    id: String,
    name: String,
    labels: HashMap<String, String>,
}

/// Removes all containers and networks of one run, and returns those that still exist. Tries again
/// if the engine fails temporarily.
pub(crate) async fn remove_run(engine: &Engine, mark: &RunOwner) -> Vec<String> {
    let (by, mut delay) = (Instant::now() + SWEEP_TIMEOUT, RETRY_DELAYS.0);
    loop {
        let left = match objects_of(engine, mark).await {
            Ok(found) if found.is_empty() => return Vec::new(),
            Ok(found) => {
                let refused = remove_all(engine, &found).await;
                match refused.is_empty() {
                    true => found.into_iter().map(|one| one.name).collect::<Vec<_>>(),
                    false => refused,
                }
            }
            Err(error) => vec![error.to_string()],
        };
        if Instant::now() + delay > by {
            // Check again, because the last attempt may have succeeded.
            return match objects_of(engine, mark).await {
                Ok(found) if found.is_empty() => Vec::new(),
                _ => left,
            };
        }
        sleep(delay).await;
        delay = (delay * 2).min(RETRY_DELAYS.1);
    }
}

/// Containers and networks that belong to this owner. The run id alone is not sufficient, because a
/// run in another store may have the same id.
async fn objects_of(engine: &Engine, mark: &RunOwner) -> Result<Vec<Found>, ClusterError> {
    let (value, label) = (mark.to_value(), format!("{RUN_LABEL}={}", mark.run_id));
    let mut found = find(engine, &label).await?;
    found.retain(|one| one.labels.get(MARK_LABEL) == Some(&value));
    Ok(found)
}

/// Names of a run's containers and networks that still exist.
///
/// # Errors
/// If there is no engine, or if the engine does not list its containers and networks.
pub async fn left_of(mark: &RunOwner) -> Result<Vec<String>, ClusterError> {
    let engine = Engine::connect().await?;
    Ok(objects_of(&engine, mark).await?.into_iter().map(|one| one.name).collect::<Vec<_>>())
}

/// Removes the containers and networks of dead runs, in all stores.
///
/// A run is dead if its ledger is unlocked or, if the ledger is lost, if its controller has ended.
/// A run is kept and reported if its ledger is not found and its controller belongs to another boot
/// or to another machine that uses the same engine. Containers and networks without Tribunal's
/// labels are never removed. Takes time linear in the number of containers and networks of the
/// engine.
///
/// # Errors
/// If the engine does not list its containers and networks.
pub async fn clean(engine: &Engine) -> Result<CleanReport, ClusterError> {
    let mut report = CleanReport::default();
    let mut runs: BTreeMap<String, (RunOwner, Vec<Found>)> = BTreeMap::new();
    for found in find(engine, RUN_LABEL).await? {
        let Some(text) = found.labels.get(MARK_LABEL) else { continue };
        match serde_json::from_str::<RunOwner>(text) {
            Ok(mark) => runs.entry(text.clone()).or_insert((mark, Vec::new())).1.push(found),
            Err(error) => {
                report.left.push(format!("{}: invalid label tribunal.mark: {error}", found.name))
            }
        }
    }
    for (mark, found) in runs.into_values() {
        match mark.liveness() {
            Ok(Liveness::Live) => report.live.push(mark.run_id),
            Ok(Liveness::Dead) => clean_run(engine, &mark, &found, &mut report).await,
            Ok(Liveness::Elsewhere) => {
                let names: Vec<_> = found.iter().map(|one| one.name.as_str()).collect();
                report.left.push(format!(
                    "{}: run {} was started on another machine, in another container or before a \
                     restart, and its ledger {} is not visible here; if the run is over, \
                     use docker rm -f and docker network rm",
                    names.join(", "),
                    mark.run_id,
                    mark.ledger.display()
                ));
            }
            Err(error) => report.left.push(format!("run {}: {error}", mark.run_id)),
        }
    }
    report.live.sort();
    report.live.dedup();
    Ok(report)
}

async fn clean_run(engine: &Engine, mark: &RunOwner, found: &[Found], report: &mut CleanReport) {
    remove_all(engine, found).await;
    // The engine may have carried out the last requests of the dead controller after `found` was
    // listed.
    sleep(RETRY_DELAYS.0).await;
    let late = objects_of(engine, mark).await.unwrap_or_default();
    let left = remove_run(engine, mark).await;
    let known = |one: &&Found| !found.iter().any(|known| known.id == one.id);
    for one in found.iter().chain(late.iter().filter(known)) {
        let named = format!("{}:", one.name);
        if !left.iter().any(|left| *left == one.name || left.starts_with(&named)) {
            let kind = if one.is_network { "network" } else { "container" };
            report.removed.push(format!("{kind} {} of run {}", one.name, mark.run_id));
        }
    }
    report.left.extend(left);
}

/// Removes containers in parallel, then networks. Returns those that could not be removed, each
/// with the reason.
async fn remove_all(engine: &Engine, found: &[Found]) -> Vec<String> {
    let mut left = Vec::new();
    // The engine keeps a volume that is still in use when its owner is removed.
    for owns_volumes in [false, true] {
        let is_due = |one: &&Found| one.labels.contains_key(VOLUMES_LABEL) == owns_volumes;
        let containers = found.iter().filter(|one| !one.is_network).filter(is_due);
        let removed = containers.map(|one| async move {
            let gone = containers::remove(engine, &one.id).await;
            gone.err().map(|why| format!("{}: {why}", one.name))
        });
        left.extend(join_all(removed).await.into_iter().flatten());
    }
    for one in found.iter().filter(|one| one.is_network) {
        if let Err(why) = network::remove(engine, &one.id).await {
            left.push(format!("{}: {why}", one.name));
        }
    }
    left
}

/// Containers and networks with a label, given as `name` or `name=value`, sorted by name.
async fn find(engine: &Engine, label: &str) -> Result<Vec<Found>, ClusterError> {
    let containers = engine.containers(label).await;
    let containers = containers.map_err(|error| cannot("list containers", &error))?;
    let networks = engine.networks(Some(label)).await;
    let networks = networks.map_err(|error| cannot("list networks", &error))?;
    let containers = containers.into_iter().map(|one| Found {
        is_network: false,
        id: one.id.unwrap_or_default(),
        name: one
            .names
            .and_then(|names| Some(names.first()?.trim_start_matches('/').to_owned()))
            .unwrap_or_default(),
        labels: one.labels.unwrap_or_default(),
    });
    let networks = networks.into_iter().map(|one| Found {
        is_network: true,
        id: one.id.unwrap_or_default(),
        name: one.name.unwrap_or_default(),
        labels: one.labels.unwrap_or_default(),
    });
    let mut found: Vec<Found> = containers.chain(networks).collect();
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

#[cfg(test)]
mod tests {
    use tribunal_cluster::{Controller, Ledger};

    use super::*;
    use crate::engine::fake;

    /// The engine's list of containers with these ids and labels.
    fn containers(of: &[(&str, &str)]) -> &'static str {
        let one = |(id, mark): &(&str, &str)| {
            let labels = HashMap::from([(RUN_LABEL, "a run"), (MARK_LABEL, mark)]);
            serde_json::json!({ "Id": id, "Names": [format!("/name-of-{id}")], "Labels": labels })
        };
        let all: Vec<_> = of.iter().map(one).collect();
        serde_json::Value::from(all).to_string().leak()
    }

    fn dead() -> RunOwner {
        let mut controller = Controller::this().unwrap();
        controller.process.start_time += 1;
        RunOwner { run_id: "a run".into(), ledger: "/nowhere/ledger.jsonl".into(), controller }
    }

    fn removals(asked: &fake::RequestLog) -> Vec<String> {
        let asked = asked.lock().unwrap();
        let removals = asked.iter().filter_map(|line| line.strip_prefix("DELETE /containers/"));
        removals.map(|line| line.split('?').next().unwrap_or_default().to_owned()).collect()
    }

    #[tokio::test]
    async fn a_dead_run_is_removed_and_a_live_one_of_the_same_id_is_not() {
        let folder = tempfile::tempdir().unwrap();
        let ledger = Ledger::create(folder.path(), "a run").unwrap();
        let (dead, live) = (dead().to_value(), ledger.mark().to_value());
        let (engine, asked) = fake::connected(vec![
            ("GET /containers/json", 200, containers(&[("one", &dead), ("two", &live)])),
            ("GET /containers/json", 200, containers(&[("two", &live)])),
            ("GET /networks", 200, "[]"),
            ("DELETE /containers/one", 204, ""),
        ])
        .await;
        let report = clean(&engine).await.unwrap();
        assert_eq!(removals(&asked), ["one"]);
        assert_eq!(report.removed, ["container name-of-one of run a run"]);
        assert_eq!((report.live, report.left), (vec!["a run".to_owned()], vec![]));
    }

    #[tokio::test]
    async fn a_sweep_is_repeated_after_an_error_of_the_engine() {
        let mark = dead();
        let value = mark.to_value();
        let (engine, asked) = fake::connected(vec![
            ("GET /containers/json", 500, r#"{"message":"busy"}"#),
            ("GET /containers/json", 200, containers(&[("one", &value)])),
            // The container is still being removed: it is listed again, and a second removal is
            // rejected.
            ("GET /containers/json", 200, containers(&[("one", &value)])),
            ("GET /containers/json", 200, "[]"),
            ("GET /networks", 200, "[]"),
            ("DELETE /containers/one", 204, ""),
            ("DELETE /containers/one", 409, r#"{"message":"removal is already in progress"}"#),
        ])
        .await;
        assert_eq!(remove_run(&engine, &mark).await, [""; 0]);
        assert_eq!(removals(&asked), ["one", "one"]);
    }

    #[tokio::test]
    async fn containers_without_a_valid_label_are_kept() {
        let unmarked = r#"[{"Id":"one","Names":["/x"],"Labels":{"tribunal.run":"a run"}}]"#;
        let (engine, asked) = fake::connected(vec![
            ("GET /containers/json", 200, unmarked),
            ("GET /networks", 200, "[]"),
        ])
        .await;
        assert_eq!(clean(&engine).await.unwrap(), CleanReport::default());
        let (engine, broken) = fake::connected(vec![
            ("GET /containers/json", 200, containers(&[("two", "{}")])),
            ("GET /networks", 200, "[]"),
        ])
        .await;
        let report = clean(&engine).await.unwrap();
        assert!(
            report.left[0].starts_with("name-of-two: invalid label tribunal.mark: "),
            "{report:?}"
        );
        assert_eq!((removals(&asked), removals(&broken)), (vec![], vec![]));
    }

    #[tokio::test]
    async fn a_run_of_another_machine_is_kept_and_reported() {
        let mut mark = dead();
        mark.controller.boot_id = "another boot".into();
        let (engine, asked) = fake::connected(vec![
            ("GET /containers/json", 200, containers(&[("one", &mark.to_value())])),
            ("GET /networks", 200, "[]"),
        ])
        .await;
        let report = clean(&engine).await.unwrap();
        assert!(report.left[0].contains("was started on another machine"), "{report:?}");
        assert_eq!(removals(&asked), [""; 0]);
    }
}

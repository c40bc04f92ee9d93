//! Features that the namespace cluster needs, and the clocks and disks of unmodified programs.

use tribunal_cluster::{ClusterError, THIS_PROGRAM, this_program};

use super::Finding;

/// Findings about these features, and sentences that sum them up.
pub(super) fn findings() -> (Vec<Finding>, String) {
    let probed = tribunal_namespace::probe(THIS_PROGRAM.as_ref()).map_err(cause_and_remedy);
    let namespaces = finding(
        "namespaces",
        "no --cluster namespace, so power cuts and disk faults of unmodified programs need Docker",
        probed.clone().err(),
    );
    let tracer = finding(
        "tracing",
        "no clock faults, power cuts or disk faults for unmodified programs",
        tribunal_tracer::probe(this_program()).err().map(|it| (it.what, it.remedy)),
    );
    let fuse = finding(
        "/dev/fuse",
        "power cuts and disk faults of unmodified programs need Docker",
        tribunal_disk::probe_device().err().map(|it| (it.what, it.remedy)),
    );
    let worlds = finding(
        "virtual worlds",
        "no --cluster virtual, so runs of unmodified programs do not repeat exactly",
        tribunal_world::probe(THIS_PROGRAM.as_ref()).err().map(cause_and_remedy),
    );
    let shows = worlds.ok && !tribunal_world::hides_random_numbers();
    let random_numbers = shows.then(|| {
        let what = "this processor cannot trap cpuid, so programs can use rdrand".into();
        let remedy = "check with `tribunal doctor --system FOLDER --cluster virtual`".into();
        let cost = "a virtual run does not repeat if a program uses that instruction itself";
        finding("random numbers in worlds", cost, Some((what, remedy)))
    });
    let [can, worlds_can] = [&namespaces, &worlds].map(|it| if it.ok { "can" } else { "cannot" });
    let faults = match (tracer.ok, namespaces.ok && fuse.ok) {
        (true, true) => "clock faults, and in namespaces power cuts and disk faults",
        (true, false) => "clock faults, but no power cuts or disk faults",
        (false, _) => "no clock faults, power cuts or disk faults",
    };
    let summary = format!(
        "the namespace cluster {can} run here\nunmodified programs get {faults}\n\
         the virtual cluster {worlds_can} run here"
    );
    let links = probed.ok().map(|it| {
        let lack = it.no_cuts.or(it.no_packets).or(it.no_breaks);
        let lack = lack.map(|what| (what, "see `tribunal help troubleshooting`".into()));
        finding("links in namespaces", "--cluster namespace skips these faults of links", lack)
    });
    let all = [namespaces].into_iter().chain(links).chain([tracer, fuse, worlds]);
    (all.chain(random_numbers).collect(), summary)
}

fn cause_and_remedy(error: ClusterError) -> (String, String) {
    match error {
        ClusterError::Environment { what, remedy } => (what, remedy),
        other => (other.to_string(), "see `tribunal help troubleshooting`".into()),
    }
}

/// `lack` is the cause and the remedy, if the feature is missing.
fn finding(name: &'static str, cost: &'static str, lack: Option<(String, String)>) -> Finding {
    let ok = lack.is_none();
    let (found, remedy) = lack.unwrap_or(("available".into(), String::new()));
    Finding { name, ok, required: false, found, cost, remedy: remedy.leak() }
}

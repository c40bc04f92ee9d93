//! Settings of batches and combinations that the files of releases up to 0.1.2, and the callers of
//! [`Part::of`], give only as a name.

use crate::store_pages::Subject;
use crate::{Batch, CombinationName, Part};

impl Part {
    /// Summary of the runs of a part. Its last column has the worst kind of failure with the seeds,
    /// and the violations that the system's claim allows. The matrix of a page takes its rows and
    /// columns from names of the form `system: workload × nemesis (cluster)`.
    pub fn of(name: &str, batch: &Batch) -> Part {
        Part::new(name, CombinationName::from_released(name), batch)
    }
}

impl CombinationName {
    /// Reads a name such as `raft: register × kill (sim), planted: a, b, --nodes 3`. `None` if it
    /// has another form.
    pub fn from_released(name: &str) -> Option<CombinationName> {
        let (system, rest) = name.split_once(": ")?;
        let (workload, rest) = rest.split_once(" × ")?;
        let (nemesis, rest) = rest.split_once(" (")?;
        let (cluster, suffix) = rest.split_once(')')?;
        let planted = suffix.strip_prefix(", planted: ").into_iter().flat_map(|it| it.split(", "));
        let bugs = planted.take_while(|it| !it.starts_with("--")).map(str::to_owned).collect();
        let (system, cluster) = (system.into(), cluster.into());
        let subject = Subject { system, cluster, bugs, ..subject(workload, nemesis) };
        Some(CombinationName { subject, suffix: suffix.into() })
    }
}

impl Subject {
    /// Reads workload and nemesis from a batch's title such as `register × kill, seeds 1–400`.
    #[doc(hidden)]
    pub fn from_released_title(title: &str) -> Option<Subject> {
        let (workload, nemesis) = title.split_once(", seed")?.0.split_once(" × ")?;
        Some(subject(workload, nemesis))
    }
}

fn subject(workload: &str, nemesis: &str) -> Subject {
    let nemesis = if nemesis == "no faults" { "none" } else { nemesis };
    Subject { workload: workload.into(), nemesis: nemesis.into(), ..Subject::default() }
}

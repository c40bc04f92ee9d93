//! Figures of a run's grades, as they are stored and shown.

use super::traffic::Counts;
use super::{Grade, Grades};
use crate::run::rows::Row;
use crate::text::thousands;

pub(crate) const PERCENTILES: [(&str, u8); 5] =
    [("min", 0), ("p50", 50), ("p95", 95), ("p99", 99), ("max", 100)];

/// The part of [`Grades`] that a result keeps. A run without grades has no operations.
pub(crate) struct GradeFigures {
    /// Operations that ended `ok`, and all.
    pub(crate) available: (u64, u64),
    /// The same for the operations that overlap a partition.
    pub(crate) partitioned: (u64, u64),
    /// Stable latencies at the [`PERCENTILES`], in milliseconds.
    pub(crate) latencies: [Option<u64>; 5],
    /// Values that were stale at first, and all stable ones.
    pub(crate) stale: Option<(u64, u64)>,
    /// Messages of servers, and of clients.
    pub(crate) messages: Option<(Counts, Counts)>,
    /// Value of the violation, and lines about its way.
    pub(crate) blamed: Option<(u64, String)>,
}

impl GradeFigures {
    pub(super) fn of(grades: &Grades) -> GradeFigures {
        let Grades { availability, stability, traffic, paths, blamed } = grades;
        let stable = stability.stable();
        let stale = stable.iter().filter(|it| it.latency > Some(0)).count() as u64;
        GradeFigures {
            available: availability.all,
            partitioned: availability.partitioned,
            latencies: PERCENTILES.map(|(_, at)| Some(grades.fraction(Grade::Stable(at))?.0)),
            stale: (!stability.elements.is_empty()).then_some((stale, stable.len() as u64)),
            messages: traffic.as_ref().map(|it| (it.servers, it.clients)),
            blamed: blamed.filter(|_| traffic.is_some()).and_then(|value| {
                let first = format!("The value {value} {}.", paths.path(value)?.element.fate());
                Some((value as u64, [vec![first], paths.story(value)].concat().join("\n")))
            }),
        }
    }

    /// Rows for readers; none if the run has no grades.
    pub(crate) fn shown(&self) -> Vec<Row> {
        let (_, operations @ 1..) = self.available else { return Vec::new() };
        let classes =
            self.messages.map(|(servers, clients)| [servers.and(clients), servers, clients]);
        let per_operation = classes.map(|classes| {
            let [all, servers, _] = classes.map(|it| ratio((it.sent, operations)));
            format!("{servers} between servers, {all} in all")
        });
        let messages = |count: fn(Counts) -> u64| {
            let [all, servers, clients] = classes?.map(count).map(thousands);
            Some(format!("{all} (servers {servers}, clients {clients})"))
        };
        let latencies = std::iter::zip(PERCENTILES, self.latencies)
            .map(|((name, _), latency)| Some(format!("{name} {} ms", thousands(latency?))));
        let latencies = latencies.collect::<Option<Vec<_>>>().map(|parts| parts.join(", "));
        let part_of = |(part, whole)| format!("{} of {}", thousands(part), thousands(whole));
        let available =
            |it: (u64, u64)| (it.1 > 0).then(|| format!("{} ({})", share(it), part_of(it)));
        let rows = [
            ("msgs-per-op", per_operation, "until the last read"),
            ("messages sent", messages(|it| it.sent), ""),
            ("messages received", messages(|it| it.received), ""),
            ("stable latency", latencies, "from an add to the last read without its value"),
            ("stale values", self.stale.map(part_of), ""),
            ("availability", available(self.available), "operations that ended ok"),
            ("under partitions", available(self.partitioned), ""),
        ];
        let row = |(name, figure, remark): (&str, Option<String>, &str)| {
            let (name, remark) = (name.to_owned(), remark.to_owned());
            Some(Row { name, mark: "", class: "plain", figure: figure?, remark })
        };
        rows.into_iter().filter_map(row).collect()
    }
}

pub(super) fn ratio((part, whole): (u64, u64)) -> String {
    format!("{:.2}", part as f64 / whole.max(1) as f64)
}

/// Rounds down, so that only the whole is 100%.
pub(super) fn share((part, whole): (u64, u64)) -> String {
    let hundredths = part.saturating_mul(10_000) / whole.max(1);
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

//! Grades as rows of `run.json`, and as rows for readers.
//!
//! A [`Trial`] can get no further field, so grades are among its health rows, each with one number.

use tribunal_history::{Check, Trial};

use super::{Grade, Grades};
use crate::run::rows::Row;
use crate::text::thousands;

/// Beginning of the names of these rows.
const PREFIX: &str = "grade ";

/// Name of the row with the value of a violation. Its remedy tells the value's way.
pub(crate) const BLAMED_VALUE: &str = "grade blamed-value";

const PERCENTILES: [(&str, u8); 5] =
    [("min", 0), ("p50", 50), ("p95", 95), ("p99", 99), ("max", 100)];

pub(crate) fn is_grade(row: &Check) -> bool {
    row.name.starts_with(PREFIX)
}

/// Whether a threshold limits a grade. Its remedy is then an explanation.
pub(crate) fn limits_grade(threshold: &Check) -> bool {
    ["msgs-per-op", "stable-", "availability"].iter().any(|name| threshold.name.starts_with(name))
}

pub(super) fn ratio((part, whole): (u64, u64)) -> String {
    format!("{:.2}", part as f64 / whole.max(1) as f64)
}

/// Rounds down, so that only the whole is 100%.
pub(super) fn share((part, whole): (u64, u64)) -> String {
    let hundredths = part.saturating_mul(10_000) / whole.max(1);
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

/// Rows for `run.json`.
pub(super) fn stored(grades: &Grades) -> Vec<Check> {
    let mut rows = Vec::new();
    let mut add = |name: &str, part: u64, whole: u64| {
        let (name, figure) = (format!("{PREFIX}{name}"), (part as f64 / whole as f64).to_string());
        if whole > 0 {
            rows.push(Check { name, passed: None, figure, remedy: String::new(), shared: false });
        }
    };
    let (all, partitioned) = (grades.availability.all, grades.availability.partitioned);
    for (suffix, (ok, operations)) in [("", all), ("-partitioned", partitioned)] {
        add(&format!("operations{suffix}"), operations, 1);
        add(&format!("ok{suffix}"), ok, 1);
        add(&format!("availability{suffix}"), ok, operations);
    }
    for (name, percent) in PERCENTILES {
        let (latency, whole) = grades.fraction(Grade::Stable(percent)).unwrap_or_default();
        add(&format!("stable-{name}"), latency, whole);
    }
    if !grades.stability.elements.is_empty() {
        let stable = grades.stability.stable();
        add("stable-count", stable.len() as u64, 1);
        add("stale-count", stable.iter().filter(|it| it.latency > Some(0)).count() as u64, 1);
    }
    let Some(traffic) = &grades.traffic else { return rows };
    let (servers, clients, mut sum) = (traffic.servers, traffic.clients, traffic.servers);
    sum.sent = sum.sent.saturating_add(clients.sent);
    sum.received = sum.received.saturating_add(clients.received);
    for (class, counts) in [("all", sum), ("clients", clients), ("servers", servers)] {
        add(&format!("{class}-sent"), counts.sent, 1);
        add(&format!("{class}-received"), counts.received, 1);
    }
    add("msgs-per-op", servers.sent, all.1);
    add("all-msgs-per-op", sum.sent, all.1);
    if let Some(path) = grades.blamed.and_then(|value| grades.paths.path(value)) {
        let value = path.element.value;
        let first = format!("The value {value} {}.", path.element.fate());
        let remedy = [vec![first], grades.paths.story(value)].concat().join("\n");
        let (name, figure) = (BLAMED_VALUE.to_owned(), value.to_string());
        rows.push(Check { name, passed: None, figure, remedy, shared: false });
    }
    rows.extend((traffic.overflowed > 0).then(|| Check {
        name: "messages lost to full queues".into(),
        passed: Some(false),
        figure: thousands(traffic.overflowed),
        remedy: "nodes got more messages than they read; send fewer, or lower --rate".into(),
        shared: false,
    }));
    rows
}

/// Rows for readers; none if the run has no grades.
pub(crate) fn shown(trial: &Trial) -> Vec<Row> {
    let get = |name: &str| -> Option<u64> {
        let row = trial.health.iter().find(|row| row.name.strip_prefix(PREFIX) == Some(name))?;
        row.figure.parse().ok()
    };
    let count = |name: &str| get(name).map(thousands);
    let Some(operations @ 1..) = get("operations") else { return Vec::new() };
    let per_operation = || {
        let (servers, all) = (get("servers-sent")?, get("all-sent")?);
        let [servers, all] = [servers, all].map(|sent| ratio((sent, operations)));
        Some(format!("{servers} between servers, {all} in all"))
    };
    let messages = |how: &str| {
        let [all, servers, clients] =
            ["all", "servers", "clients"].map(|class| count(&format!("{class}-{how}")));
        Some(format!("{} (servers {}, clients {})", all?, servers?, clients?))
    };
    let latencies = || {
        let mut parts = Vec::new();
        for (name, _) in PERCENTILES {
            parts.push(format!("{name} {} ms", count(&format!("stable-{name}"))?));
        }
        Some(parts.join(", "))
    };
    let stale = || Some(format!("{} of {}", count("stale-count")?, count("stable-count")?));
    let available = |suffix: &str| {
        let (ok, all) = (get(&format!("ok{suffix}"))?, get(&format!("operations{suffix}"))?);
        (all > 0).then(|| format!("{} ({} of {})", share((ok, all)), thousands(ok), thousands(all)))
    };
    let rows = [
        ("msgs-per-op", per_operation(), "until the last read"),
        ("messages sent", messages("sent"), ""),
        ("messages received", messages("received"), ""),
        ("stable latency", latencies(), "from an add to the last read without its value"),
        ("stale values", stale(), ""),
        ("availability", available(""), "operations that ended ok"),
        ("under partitions", available("-partitioned"), ""),
    ];
    let row = |(name, figure, remark): (&str, Option<String>, &str)| {
        let (name, remark) = (name.to_owned(), remark.to_owned());
        Some(Row { name, mark: "", class: "plain", figure: figure?, remark })
    };
    rows.into_iter().filter_map(row).collect()
}

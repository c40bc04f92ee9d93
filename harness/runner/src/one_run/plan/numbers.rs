//! Numbers and times of a plan, and their ranges.

use std::collections::BTreeMap;

use tribunal_history::{BugSet, Nanos, Plan, RATE_MAX, Schedule, Seed, Setting};

use super::SettingSources;
use crate::failure::{Failure, usage};
use crate::one_run::settings::keys::{default_number, default_of};
use crate::one_run::settings::{Settings, parse_time};
use crate::one_run::system::SystemUnderTest;

/// Largest number of clients of a run.
const CONCURRENCY_MAX: i64 = 1_000;
/// Largest value of `--rate`.
const RATE_LIMIT: u64 = 1_000_000;
/// Largest value of `--time-limit` and of the other flags for times.
pub(super) const TIME_LIMIT_MAX: Nanos = Nanos::from_secs(7 * 86_400);

pub(super) fn numbers(
    sources: &mut SettingSources<'_>,
    system: &dyn SystemUnderTest,
    seed: Seed,
    hosts: Option<usize>,
) -> Result<Plan, Failure> {
    let settings = sources.settings;
    let nodes = nodes(sources, system, hosts)?;
    let concurrency = sources.value(
        "concurrency",
        settings.concurrency.clone(),
        |plan| plan.concurrency.to_string(),
        || default_of("concurrency"),
    );
    let concurrency = parse_concurrency(&concurrency, nodes)?;
    let show_rate = |plan: &Plan| match plan.rate {
        RATE_MAX => "max".into(),
        rate => rate.to_string(),
    };
    let rate = sources.value("rate", settings.rate.clone(), show_rate, || default_of("rate"));
    let rate = parse_rate(&rate)?;
    let time_limit =
        time(sources, "time-limit", settings.time_limit.clone(), |plan| plan.time_limit)?;
    let operation_timeout =
        time(sources, "operation-timeout", settings.operation_timeout.clone(), |plan| {
            plan.operation_timeout
        })?;
    let recovery_limit =
        time(sources, "recovery-limit", settings.recovery_limit.clone(), |plan| {
            plan.recovery_limit
        })?;
    Ok(Plan {
        tribunal_plan: Plan::VERSION,
        system: String::new(),
        options: BTreeMap::new(),
        bugs: BugSet::default(),
        workload: String::new(),
        nemesis: String::new(),
        cluster: String::new(),
        nodes: nodes as u16,
        concurrency: concurrency as u32,
        rate,
        time_limit,
        operation_timeout,
        recovery_limit,
        seed,
        schedule: Schedule::default(),
        system_digest: None,
        mix: None,
        strict_claim: false,
        script: None,
    })
}

/// Number of nodes. With hosts, there is one on each, unless a flag or a stored plan has fewer.
fn nodes(
    sources: &mut SettingSources<'_>,
    system: &dyn SystemUnderTest,
    hosts: Option<usize>,
) -> Result<i64, Failure> {
    let (min, max) = (i64::from(system.nodes().min), i64::from(system.nodes().max));
    let hosts = hosts.map(|count| count as i64);
    let nodes = match (hosts, sources.settings.nodes, sources.stored()) {
        (Some(hosts), None, None) => {
            let value = hosts.clamp(min, max).to_string();
            let origin = "hosts".into();
            sources.decided.push(Setting { name: "nodes".into(), value: value.clone(), origin });
            value
        }
        (_, flag, _) => sources.value(
            "nodes",
            flag.map(|number| number.to_string()),
            |plan| plan.nodes.to_string(),
            || system.nodes().default.to_string(),
        ),
    };
    match (whole_number("--nodes", &nodes, min, max)?, hosts) {
        (nodes, Some(hosts)) if hosts < nodes => Err(usage(
            format!("the run has {nodes} nodes, but --hosts names only {hosts}"),
            "name one host for each node",
        )),
        (nodes, _) => Ok(nodes),
    }
}

pub(crate) fn whole_number(flag: &str, text: &str, low: i64, high: i64) -> Result<i64, Failure> {
    match text.parse() {
        Ok(number) if (low..=high).contains(&number) => Ok(number),
        _ => Err(usage(
            format!("{flag} {text} is out of range"),
            format!("give a whole number from {low} to {high}"),
        )),
    }
}

/// Number of clients: `6`, or `2n` for two for each node.
fn parse_concurrency(text: &str, nodes: i64) -> Result<i64, Failure> {
    let (number, factor) = text.strip_suffix('n').map_or((text, 1), |each| (each, nodes));
    match number.parse().map(|number: i64| number.saturating_mul(factor)) {
        Ok(clients @ 1..=CONCURRENCY_MAX) => Ok(clients),
        _ => Err(usage(
            format!("--concurrency {text} is out of range"),
            format!("give a whole number from 1 to {CONCURRENCY_MAX}, or 2n for two for each node"),
        )),
    }
}

fn parse_rate(text: &str) -> Result<u64, Failure> {
    if text == "max" {
        return Ok(RATE_MAX);
    }
    match text.parse() {
        Ok(rate) if (1..=RATE_LIMIT).contains(&rate) => Ok(rate),
        _ => Err(usage(
            format!("--rate {text} is out of range"),
            format!("give 1 to {RATE_LIMIT} operations per second, or max"),
        )),
    }
}

pub(super) fn time(
    sources: &mut SettingSources<'_>,
    name: &str,
    flag: Option<String>,
    base: impl Fn(&Plan) -> Nanos,
) -> Result<Nanos, Failure> {
    let show = |plan: &Plan| humantime::format_duration(base(plan).to_duration()).to_string();
    let text = sources.value(name, flag, show, || default_of(name));
    let nanos = parse_time(&text)
        .map_err(|reason| usage(format!("--{name}: {reason}"), "write it as 500ms, 20s or 2m"))?;
    let least = Nanos::from_millis(10);
    if nanos < least || nanos > TIME_LIMIT_MAX {
        return Err(usage(
            format!("--{name} {text} is out of range"),
            format!("give a time from {least} to 7 days"),
        ));
    }
    Ok(nanos)
}

/// Value of `--window`.
///
/// # Errors
/// If it is negative.
pub(super) fn window(settings: &Settings) -> Result<u64, Failure> {
    let Some(given) = settings.window else { return Ok(default_number("window")) };
    u64::try_from(given).map_err(|_| {
        usage(
            format!("--window {given} is negative"),
            "give a number of operations, or 0 to keep all",
        )
    })
}

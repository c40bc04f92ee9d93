//! Times of faults: those that the user gives, and those that a live run finds out.

use tribunal_engine::Fitting;
use tribunal_history::{Nanos, Object, Plan};
use tribunal_nemesis::{AimedSpec, FaultTimes};
use tribunal_systems::Failover;

use super::{SettingSources, numbers};
use crate::failure::{Failure, usage};
use crate::one_run::system::SystemUnderTest;

/// Failover of Tribunal's own nodes, for which the nemeses draw their lengths.
const OWN_FAILOVER: Nanos = Nanos::from_millis(2_500);

/// Time for which Maelstrom sleeps before final reads.
const MAELSTROM_SLEEP: Nanos = Nanos::from_secs(10);

/// Whether `--fault-interval` or `--fault-length` is given.
pub(super) const fn are_given(sources: &SettingSources<'_>) -> bool {
    sources.settings.fault_interval.is_some() || sources.settings.fault_length.is_some()
}

/// Reads both flags. Without `--time-limit`, makes the load long enough for each nemesis.
///
/// # Errors
/// If the times contradict each other.
pub(super) fn read(
    sources: &mut SettingSources<'_>,
    plan: &mut Plan,
    spec: &AimedSpec,
) -> Result<FaultTimes, Failure> {
    let settings = sources.settings;
    let mut time = |name, flag: &Option<String>| {
        flag.is_some()
            .then(|| numbers::time(sources, name, flag.clone(), |_| Nanos::ZERO))
            .transpose()
    };
    let mut times = FaultTimes::default();
    times.length = time("fault-length", &settings.fault_length)?;
    times.interval = time("fault-interval", &settings.fault_interval)?
        .or(times.length.map(|length| length.times(2)));
    let Some(interval) = times.interval else { return Ok(times) };
    if let Some(length) = times.length.filter(|length| length.times(5) > interval.times(4)) {
        return Err(usage(
            format!("a fault of {length} does not fit into an interval of {interval}"),
            "give a --fault-length of at most four fifths of --fault-interval",
        ));
    }
    let slots = spec.slots(settings.overlap);
    let least = interval.times(slots as u64);
    if plan.time_limit < least {
        let text = humantime::format_duration(least.to_duration()).to_string();
        if settings.time_limit.is_some() || least > numbers::TIME_LIMIT_MAX {
            return Err(usage(
                format!("one fault of each nemesis takes {text}, which is longer than the load"),
                "leave --time-limit out, or lower --fault-interval or --fault-length",
            ));
        }
        set_time_limit(sources, plan, least);
    }
    Ok(times)
}

/// Changes the duration of the load, in the plan and in the settings that reports show.
pub(super) fn set_time_limit(sources: &mut SettingSources<'_>, plan: &mut Plan, time: Nanos) {
    plan.time_limit = time;
    if let Some(setting) = sources.decided.iter_mut().find(|it| it.name == "time-limit") {
        setting.value = humantime::format_duration(time.to_duration()).to_string();
    }
}

/// Freedom of a live run, apart from its nemeses.
pub(super) fn fitting(
    sources: &SettingSources<'_>,
    plan: &Plan,
    system: &dyn SystemUnderTest,
) -> Fitting {
    let settings = sources.settings;
    let mut fitting = Fitting::default();
    match system.programs() {
        Some(programs) => fitting.times = programs.times(),
        None => fitting.times.failover = Failover::After(OWN_FAILOVER),
    }
    fitting.test = system.folder().map(|it| it.test_file(plan)).unwrap_or_default();
    fitting.own_fault_time = system.folder().map(|it| it.own_fault_time()).unwrap_or_default();
    fitting.not_data = system.folder().map(|it| it.not_data().to_vec()).unwrap_or_default();
    fitting.has_at_most_two_nodes = system.folder().is_some() && system.nodes().max == 2;
    fitting.omissions = system.folder().map(|it| it.omissions(plan)).unwrap_or_default();
    fitting.omissions.extend(system.folder().iter().flat_map(|it| it.untested_features(plan)));
    fitting.omissions.extend(super::options::ignored_defaults(system));
    if let Some(folder) = system.folder().filter(|it| it.needs_containers()) {
        for container in folder.containers(plan).into_iter().take(plan.nodes.into()) {
            let shared = container.settings.iter().flat_map(|it| &it.shared);
            fitting.shared_volumes.push(shared.map(|(path, _)| path.clone()).collect());
        }
    }
    fitting.is_own_system = system.programs().is_none();
    fitting.has_fixed_lengths = settings.fault_length.is_some();
    fitting.overlap = settings.overlap || sources.drawn.as_ref().is_some_and(|it| it.overlap);
    fitting.is_open_ended = settings.time_limit.is_none();
    fitting
}

/// Keeps the faults as they were drawn, and asks for no service under them. A limit of messages
/// also counts those of Maelstrom's sleep.
pub(super) fn follow_maelstrom(fitting: &mut Fitting, plan: &Plan, thresholds: &[String]) {
    (fitting.nemeses, fitting.times.failover) = (Vec::new(), Failover::Never);
    let object = plan.mix.as_ref().map(|mix| mix.object);
    if matches!(object, Some(Object::Set | Object::Counter | Object::Log))
        && thresholds.iter().any(|it| it.contains("msgs-per-op"))
    {
        fitting.quiet_time = MAELSTROM_SLEEP;
    }
}

//! `run --swarm`: draws all settings without a flag from the seed.
//!
//! Runs with the same size, timeouts and faults find the same bugs repeatedly. Runs that each omit
//! most features find others (Groce et al., *Swarm Testing*, ISSTA 2012).

use std::collections::BTreeMap;

use tribunal_history::{Claim, FaultFamily, Nanos, Random, Seed};
use tribunal_nemesis::{NEMESES, NemesisInfo, SupportedOn};

use crate::one_run::clusters::{NAMESPACE, SIM, VIRTUAL};
use crate::one_run::system::SystemUnderTest;

/// Settings and options of one run, in the form of flags.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct DrawnSettings {
    settings: BTreeMap<&'static str, String>,
    options: BTreeMap<&'static str, String>,
    nemeses: Vec<&'static NemesisInfo>,
    /// Whether faults overlap.
    pub overlap: bool,
    /// Interval of the fault schedule, unless it is the default.
    pub interval: Option<Nanos>,
}

impl DrawnSettings {
    /// Draws the settings for a run of this system in this cluster.
    ///
    /// Each setting has its own child seed, so a flag for one setting does not change the others.
    pub(crate) fn new(
        seed: Seed,
        system: &dyn SystemUnderTest,
        workload: &str,
        cluster: &str,
    ) -> DrawnSettings {
        let seed = seed.child("swarm");
        let mut drawn = DrawnSettings::default();
        let of = |name: &str| seed.child(name).random();
        let nodes = of("nodes").between(3, 7);
        let (min, max) = (u64::from(system.nodes().min), u64::from(system.nodes().max));
        drawn.settings.insert("nodes", nodes.clamp(min, max).to_string());
        drawn.settings.insert("concurrency", of("concurrency").between(2, 12).to_string());
        drawn.settings.insert("rate", pick(&mut of("rate"), &[25, 50, 100, 200, 500]));
        let claim = system.claim_about(workload);
        let is_possible = |it: &NemesisInfo| match it.family {
            FaultFamily::Partition | FaultFamily::Packet if max <= 1 => false,
            _ if system.programs().is_none() => true,
            FaultFamily::Power | FaultFamily::Disk if ![NAMESPACE, VIRTUAL].contains(&cluster) => {
                false
            }
            _ => it.reach() != SupportedOn::Simulated || it.is_also_for_programs(),
        };
        drawn.set_nemeses(nemeses(&mut of("nemesis"), &claim, &is_possible));
        drawn.overlap = of("overlap").chance(1, 2);
        let millis = of("interval").pick(&[0, 500, 1_000, 2_000, 4_000]).copied();
        drawn.interval = millis.filter(|millis| *millis > 0).map(Nanos::from_millis);
        drawn.node_options(&of);
        if cluster == SIM {
            drawn.options.insert("transport", word(&mut of("transport"), &["stream", "datagram"]));
            let delays = ["local", "local", "jitter", "slow", "tail", "uneven"];
            drawn.options.insert("delay", word(&mut of("delay"), &delays));
            for name in ["loss-ppm", "duplicate-ppm"] {
                drawn.options.insert(name, pick(&mut of(name), &[0, 0, 1_000, 20_000]));
            }
        }
        drawn
    }

    /// Leaves out the nemeses that need more nodes than the run has. A flag may have replaced the
    /// drawn number.
    pub(crate) fn fit_to(&mut self, nodes: u16) {
        let possible = self.nemeses.iter().filter(|it| nodes > 1 || !it.needs_peers());
        self.set_nemeses(possible.copied().collect());
    }

    fn set_nemeses(&mut self, nemeses: Vec<&'static NemesisInfo>) {
        let names: Vec<_> = nemeses.iter().map(|it| it.name).collect();
        let text = if names.is_empty() { "none".to_owned() } else { names.join(",") };
        self.settings.insert("nemesis", text);
        self.nemeses = nemeses;
    }

    /// Draws timeouts, batch sizes, and thresholds that are low enough for a short run to reach
    /// them.
    fn node_options(&mut self, of: &dyn Fn(&str) -> Random) {
        let heartbeat = of("heartbeat-ms").pick(&[20, 50, 100]).copied().unwrap_or(100);
        let times = of("election-ms").pick(&[3, 5, 8]).copied().unwrap_or(5);
        self.options.insert("heartbeat-ms", heartbeat.to_string());
        self.options.insert("election-ms", (heartbeat * times).to_string());
        let thresholds: [(&'static str, &[u64]); 5] = [
            ("batch-entries", &[1, 2, 8, 256]),
            ("compact-entries", &[10, 30, 100, 2_000]),
            ("chunk-bytes", &[64, 512, 65_536]),
            ("segment-bytes", &[256, 4_096, 65_536, 4 << 20]),
            ("sessions", &[16, 10_000, 10_000]),
        ];
        for (name, choices) in thresholds {
            self.options.insert(name, pick(&mut of(name), choices));
        }
    }

    /// Value of a setting; `None` if it is not drawn.
    pub(crate) fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str)
    }

    /// Options with their names.
    pub(crate) fn options(&self) -> impl Iterator<Item = (&'static str, &str)> {
        self.options.iter().map(|(name, value)| (*name, value.as_str()))
    }
}

/// Draws one to five nemeses that the system claims to survive.
fn nemeses(
    random: &mut Random,
    claim: &Claim,
    is_possible: &dyn Fn(&NemesisInfo) -> bool,
) -> Vec<&'static NemesisInfo> {
    let claimed = |family: FaultFamily| claim.rungs.iter().any(|it| it.faults.contains(&family));
    let mut drawn: Vec<_> = NEMESES
        .iter()
        .filter(|nemesis| is_drawn(nemesis) && claimed(nemesis.family))
        .filter(|nemesis| is_possible(nemesis))
        .collect();
    random.shuffle(&mut drawn);
    let most = drawn.len().min(5) as u64;
    let count = if most == 0 { 0 } else { random.between(1, most) };
    drawn.truncate(count as usize);
    drawn.sort_by_key(|nemesis| nemesis.name);
    drawn
}

/// Whether swarms draw this nemesis. A variant, which has a colon in its name, is drawn only if
/// just the simulator supports it and it is not about disks.
fn is_drawn(nemesis: &NemesisInfo) -> bool {
    let is_variant = nemesis.name.contains(':');
    // Exclude families that the first release did not draw, so that each seed still draws the same
    // run.
    let is_new = matches!(nemesis.family, FaultFamily::Membership | FaultFamily::DiskLoss);
    let is_drawn_variant =
        nemesis.reach() == SupportedOn::Simulated && nemesis.family != FaultFamily::Disk;
    !is_new && (!is_variant || is_drawn_variant)
}

fn pick(random: &mut Random, choices: &[u64]) -> String {
    random.pick(choices).map(u64::to_string).unwrap_or_default()
}

fn word(random: &mut Random, choices: &[&str]) -> String {
    random.pick(choices).copied().unwrap_or_default().to_owned()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use tribunal_nemesis::Spec;

    use super::*;

    fn raft(seed: u64) -> DrawnSettings {
        let raft = tribunal_systems::find("raft").unwrap();
        DrawnSettings::new(Seed(seed), raft, "register", SIM)
    }

    #[test]
    fn runs_depend_on_the_seed_alone() {
        assert_eq!(raft(7), raft(7));
        let nemeses: BTreeSet<_> =
            (0..200).filter_map(|seed| raft(seed).setting("nemesis").map(str::to_owned)).collect();
        assert!(nemeses.len() > 100, "{}", nemeses.len());
        let sizes: BTreeSet<_> =
            (0..200).filter_map(|seed| raft(seed).setting("nodes").map(str::to_owned)).collect();
        assert_eq!(sizes.len(), 5);
    }

    #[test]
    fn only_several_nodes_get_nemeses_that_need_peers() {
        let is_drawn = |nodes, name| {
            (0..200).map(raft).any(|mut drawn| {
                drawn.fit_to(nodes);
                drawn.setting("nemesis").unwrap().split(',').any(|it| it == name)
            })
        };
        for name in ["partition", "packet", "leader-kill-cycle", "swap-disks"] {
            assert_eq!([is_drawn(1, name), is_drawn(2, name)], [false, true], "{name}");
        }
        assert!(is_drawn(1, "kill") && is_drawn(1, "pause"));
    }

    #[test]
    fn drawn_settings_are_valid_flags() {
        for seed in 0..200 {
            let drawn = raft(seed);
            let spec: Spec = drawn.setting("nemesis").unwrap().parse().unwrap();
            assert!(!spec.is_none());
            for (name, value) in drawn.options() {
                let system = tribunal_systems::find("raft").unwrap();
                let known = system.options().find(|it| it.name == name);
                let number = value.parse::<u32>();
                assert!(
                    known.is_none_or(|it| (it.min..=it.max).contains(&number.unwrap())),
                    "{name}"
                );
            }
        }
        let single = tribunal_systems::find("single").unwrap();
        let drawn = DrawnSettings::new(Seed(3), single, "register", SIM);
        assert_eq!(drawn.setting("nodes"), Some("1"));
        let mut names = drawn.setting("nemesis").unwrap().split(',');
        assert!(names.all(|name| !name.starts_with("packet")));
    }
}

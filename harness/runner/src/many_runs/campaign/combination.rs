//! Combinations of a campaign file, each with its command `tribunal run`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};
use tribunal_history::{BugInfo, Digest, Plan, Status};
use tribunal_nemesis::SupportedOn;
use tribunal_reports::CombinationName;
use tribunal_systems::{SYSTEMS, System};

use super::CampaignSettings;
use super::file::{CampaignFile, DIMENSIONS, Entry, THRESHOLDS, rank};
use crate::failure::Failure;
use crate::many_runs::batch;
use crate::one_run::clusters;
use crate::one_run::context::Context;
use crate::one_run::next_steps::bug_flags;
use crate::one_run::plan::{PreparedTest, aimed_spec};
use crate::one_run::settings::threshold::overlaid;
use crate::one_run::settings::{Settings, SiteSettings};
use crate::text::quoted;

/// Largest number of combinations in a campaign.
const COMBINATIONS_MAX: usize = 10_000;
/// Largest number of characters of a folder's name before its digest.
const SLUG_MAX: usize = 80;

/// Combination of system, workload, nemesis and cluster, which a campaign runs as one batch.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
pub(super) struct Combination {
    /// Name of the store in which the combination runs, a folder in that of the campaign. Contains
    /// a digest of the command, so that changed settings get another store.
    pub(super) id: String,
    /// Name for people, such as `raft: register × kill (sim)`.
    pub(super) name: String,
    /// Words of the command from `run` on, without `--store`.
    pub(super) words: Vec<String>,
    /// Parts of the name; `None` in files of releases up to 0.1.2.
    tested: Option<CombinationName>,
}

// Shards with and without `tested` can belong to one campaign.
impl PartialEq for Combination {
    fn eq(&self, other: &Combination) -> bool {
        (&self.id, &self.name, &self.words) == (&other.id, &other.name, &other.words)
    }
}

/// Combinations of a file, and those that are left out.
#[derive(Debug, Default)]
pub(super) struct Combinations {
    pub(super) all: Vec<Combination>,
    /// Name of each combination that is left out, with the reason.
    pub(super) left_out: Vec<String>,
}

/// Flags of a combination by their position in the command.
type Draft = BTreeMap<usize, Vec<String>>;

impl Combination {
    /// Parts of the name; `None` if an old file has a name of another form.
    pub(super) fn tested(&self) -> Option<CombinationName> {
        self.tested.clone().or_else(|| CombinationName::from_released(&self.name))
    }

    /// Command that runs the combination, for users to copy.
    pub(super) fn command(&self, context: &Context, campaign_folder: &Path) -> String {
        let words: Vec<_> = self.words.iter().map(|word| quoted(word)).collect();
        let store = quoted(&campaign_folder.join(&self.id).display().to_string());
        let alone = if context.has_project { " --no-project" } else { "" };
        format!("{} {}{alone} --store {store}", context.command, words.join(" "))
    }

    /// Settings of the combination.
    ///
    /// # Errors
    /// If they exclude each other or have no valid value.
    pub(super) fn settings(&self) -> Result<Settings, Failure> {
        settings_of(&self.words)
    }
}

/// Settings of a command, whose first word is `run`.
fn settings_of(words: &[String]) -> Result<Settings, Failure> {
    Settings::of_words(words.get(1..).unwrap_or_default())
}

impl CampaignFile {
    /// Whether the file sets no first seed for at least one combination.
    pub(super) fn needs_seed(&self) -> bool {
        let has_seed = |entry: &Entry| entry.settings.contains_key("seed");
        !has_seed(&self.defaults) && !self.matrix.iter().all(has_seed)
    }

    /// All combinations in the order of the file.
    ///
    /// # Errors
    /// If no combination of a matrix can run, or there are too many.
    pub(super) fn combinations(&self, given: &CampaignSettings) -> Result<Combinations, Failure> {
        let CampaignSettings { seed, fail_on, .. } = given;
        let mut found = Combinations::default();
        let mut seen = BTreeSet::new();
        for entry in &self.matrix {
            let (mut refused, mut can_run) = (None, false);
            // A nemesis that no system of the matrix knows is misspelt.
            let (mut known, mut unknown) = (Vec::new(), Vec::new());
            for mut draft in self.drafts(entry)? {
                if let Some(seed) = seed.filter(|_| !entry.settings.contains_key("seed")) {
                    draft.insert(rank("seed"), vec!["--seed".into(), seed.to_string()]);
                }
                if !fail_on.is_empty() {
                    let names: Vec<&str> = fail_on.iter().map(|it| it.name()).collect();
                    let words = vec!["--fail-on".into(), names.join(",")];
                    draft.insert(rank("fail-on"), words);
                }
                draft.insert(rank(THRESHOLDS), self.threshold_flags(entry, given));
                let words = words(&draft);
                let (checked, nemesis) = (check(&words), draft.get(&rank("nemesis")).cloned());
                match &checked {
                    Err(failure) if failure.is_unknown_nemesis => unknown.push((
                        nemesis,
                        Failure::new(failure.status, &failure.message, &failure.help),
                    )),
                    _ => known.push(nemesis),
                }
                match checked {
                    Ok(prepared) => {
                        can_run = true;
                        let (id, name) = (id(&prepared.plan, &words), name(&prepared.plan, &draft));
                        let combination =
                            Combination { id, name: name.to_string(), words, tested: Some(name) };
                        if seen.insert(combination.id.clone()) {
                            found.all.push(combination);
                        } else {
                            let name = &combination.name;
                            found.left_out.push(format!("{name}: it is in the file twice"));
                        }
                    }
                    Err(failure) if failure.status == Status::Usage => {
                        found.left_out.push(format!("{}: {}", flags_of(&draft), failure.message));
                        refused.get_or_insert(failure);
                    }
                    Err(failure) => return Err(failure),
                }
                if found.all.len() + found.left_out.len() > COMBINATIONS_MAX {
                    let message = format!("the file has more than {COMBINATIONS_MAX} combinations");
                    let failure = Failure::new(Status::Usage, message, "use several files");
                    return Err(self.failure(entry.line, failure));
                }
            }
            let misspelt = unknown.into_iter().find(|(nemesis, _)| !known.contains(nemesis));
            if let Some(failure) = refused.filter(|_| !can_run).or(misspelt.map(|it| it.1)) {
                return Err(self.failure(self.line_of(entry, &failure), failure));
            }
        }
        distinguish(&mut found.all);
        Ok(found)
    }

    /// Flags for the thresholds of a matrix. One with bugs has only its own and those of the flags.
    fn threshold_flags(&self, entry: &Entry, given: &CampaignSettings) -> Vec<String> {
        let (of_project, defaults) = match entry.bugs {
            Some(_) => (&[][..], None),
            None => (given.of_project.as_slice(), self.defaults.thresholds.as_ref()),
        };
        let of_files = match entry.thresholds.as_ref().or(defaults) {
            Some(own) if own.is_empty() => Vec::new(),
            Some(own) => overlaid(of_project, own),
            None => of_project.to_vec(),
        };
        let all = overlaid(&of_files, &given.thresholds);
        all.iter().flat_map(|it| ["--threshold".to_owned(), it.to_string()]).collect()
    }

    /// Line of the setting that an error is about; otherwise that of the matrix.
    fn line_of(&self, entry: &Entry, failure: &Failure) -> usize {
        let settings = entry.settings.iter().chain(&self.defaults.settings);
        let mut about = settings.filter(|(key, _)| failure.message.contains(&format!("--{key}")));
        about.next().map_or(entry.line, |(_, flags)| flags.line)
    }

    /// Flags of all combinations of a matrix, whether they can run or not.
    fn drafts(&self, entry: &Entry) -> Result<Vec<Draft>, Failure> {
        let mut drafts = match &entry.bugs {
            Some(bugs) => self.bug_drafts(entry, bugs)?,
            None => vec![settings(&self.defaults)],
        };
        for (key, flag) in DIMENSIONS {
            let default = self.defaults.dimensions.get(key).filter(|_| entry.bugs.is_none());
            // In a matrix with bugs, the names of systems only select bugs.
            let is_used = entry.bugs.is_some() && key == "systems";
            let Some(names) = entry.dimensions.get(key).or(default).filter(|_| !is_used) else {
                continue;
            };
            let with = |draft: &Draft, name: &String| {
                let mut draft = draft.clone();
                draft.insert(rank(flag), vec![format!("--{flag}"), name.clone()]);
                draft
            };
            drafts = drafts
                .iter()
                .flat_map(|draft| names.iter().map(move |name| with(draft, name)))
                .take(COMBINATIONS_MAX + 1)
                .collect::<Vec<_>>();
        }
        for draft in &mut drafts {
            draft.extend(settings(entry));
            draft.entry(rank("runs")).or_insert_with(|| vec!["--runs".into(), "1".into()]);
            for (key, cluster, _) in SiteSettings::default().entries() {
                if draft.get(&rank("cluster")).is_none_or(|it| it[1] != cluster) {
                    draft.remove(&rank(key));
                }
            }
            let is_simulated = draft.get(&rank("cluster")).is_some_and(|it| it[1] == clusters::SIM);
            if !is_simulated {
                // These work only for simulations.
                draft.remove(&rank("jobs"));
                draft.remove(&rank("shrink"));
            }
        }
        Ok(drafts)
    }

    /// The flags that `tribunal list bugs` prints for each selected bug. Of the defaults, only the
    /// seed applies.
    fn bug_drafts(&self, entry: &Entry, bugs: &[String]) -> Result<Vec<Draft>, Failure> {
        let systems = entry.dimensions.get("systems");
        let is_selected =
            |system: &&System| systems.is_none_or(|it| it.iter().any(|name| name == system.name));
        let draft = |system: &System, bug: &BugInfo| {
            let mut draft = Draft::new();
            for flag in bug_flags(system, bug) {
                let words: Vec<String> = flag.split(' ').map(str::to_owned).collect();
                let name = words[0].trim_start_matches('-');
                let position = rank(if name == "option" { "options" } else { name });
                draft.entry(position).or_default().extend(words);
            }
            let seed = self.defaults.settings.get("seed").map(|flags| flags.words.clone());
            draft.extend(seed.map(|words| (rank("seed"), words)));
            draft
        };
        let of_system = |system: &'static System| {
            let planted = system.bugs().iter().filter(|bug| bugs.iter().any(|it| it == bug.name));
            planted.map(move |bug| draft(system, bug)).collect::<Vec<_>>()
        };
        let drafts: Vec<Draft> = SYSTEMS.iter().filter(is_selected).flat_map(of_system).collect();
        if drafts.is_empty() {
            let message = format!("no selected system has the bug '{}'", bugs.join("', '"));
            let failure = Failure::new(Status::Usage, message, "see `tribunal list bugs`");
            return Err(self.failure(entry.line, failure));
        }
        Ok(drafts)
    }
}

fn settings(entry: &Entry) -> Draft {
    let settings = entry.settings.iter();
    settings.map(|(key, flags)| (rank(key), flags.words.clone())).collect()
}

fn words(draft: &Draft) -> Vec<String> {
    std::iter::once("run".to_owned()).chain(draft.values().flatten().cloned()).collect()
}

/// Flags that identify a combination which cannot run.
fn flags_of(draft: &Draft) -> String {
    let flags = ["cluster", "system", "bug", "workload", "nemesis"];
    let words = flags.iter().filter_map(|flag| draft.get(&rank(flag)));
    words.flatten().cloned().collect::<Vec<_>>().join(" ")
}

/// Plan of the first run of a combination.
///
/// # Errors
/// If the system or the cluster does not support the combination, or a setting is invalid.
fn check(words: &[String]) -> Result<PreparedTest, Failure> {
    let prepared = batch::check(&Context::new("store".as_ref()), &settings_of(words)?)?;
    let plan = &prepared.plan;
    let refuse = |message: String| Err(Failure::new(Status::Usage, message, "leave it out"));
    let medium = (prepared.cluster.medium)(plan, &*prepared.system);
    for nemesis in aimed_spec(&plan.nemesis, &prepared.system.fault_names(plan))?.nemeses() {
        let is_supported = match nemesis.reach() {
            SupportedOn::Every => true,
            SupportedOn::Packets => {
                plan.cluster == clusters::SIM || medium == tribunal_nemesis::Medium::Packets
            }
            SupportedOn::Simulated => {
                plan.cluster == clusters::SIM
                    || prepared.system.programs().is_some() && nemesis.is_also_for_programs()
            }
        };
        if !is_supported {
            return refuse(format!("nemesis '{}' needs {}", nemesis.name, nemesis.remark()));
        }
        if plan.nodes == 1 && nemesis.needs_peers() {
            return refuse(format!("nemesis '{}' needs more than one node", nemesis.name));
        }
    }
    if let Some(program) = prepared.missing_program(&prepared.test().own_faults()) {
        return refuse(format!("system '{}' needs the program '{program}'", plan.system));
    }
    match prepared.refused().into_values().next() {
        Some(reason) => refuse(reason),
        None => Ok(prepared),
    }
}

fn id(plan: &Plan, words: &[String]) -> String {
    let bugs = plan.bugs.names().join("-");
    let parts = [&plan.system, &plan.workload, &plan.nemesis, &plan.cluster, &bugs];
    let parts: Vec<&str> =
        parts.into_iter().map(String::as_str).filter(|it| !it.is_empty()).collect();
    let plain = |c: char| if c.is_ascii_alphanumeric() || "._-".contains(c) { c } else { '-' };
    let slug: String = parts.join("-").chars().map(plain).take(SLUG_MAX).collect();
    // Zero bytes separate the words, which cannot contain any.
    format!("{slug}-{}", &Digest::of(words.join("\0").as_bytes()).to_string()[..8])
}

fn name(plan: &Plan, draft: &Draft) -> CombinationName {
    let is_swarm = draft.get(&rank("swarm")).is_some_and(|words| !words.is_empty());
    CombinationName::new(batch::subject(plan, is_swarm && !draft.contains_key(&rank("nemesis"))))
}

/// Makes equal names distinct by adding the settings in which their combinations differ.
fn distinguish(all: &mut [Combination]) {
    let mut positions: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (position, combination) in all.iter().enumerate() {
        positions.entry(combination.name.clone()).or_default().push(position);
    }
    for positions in positions.values().filter(|positions| positions.len() > 1) {
        // Values of flags may repeat, so flags and values are compared together.
        let pairs = |position: &usize| -> BTreeSet<String> {
            let text = all[*position].words.join(" ");
            text.split(" --").skip(1).map(|flag| format!("--{flag}")).collect()
        };
        let sets: Vec<BTreeSet<String>> = positions.iter().map(pairs).collect();
        let is_common = |flag: &&String| sets.iter().all(|set| set.contains(*flag));
        let own = |set: &BTreeSet<String>| {
            set.iter().filter(|flag| !is_common(flag)).cloned().collect::<Vec<_>>().join(" ")
        };
        let own: Vec<String> = sets.iter().map(own).collect();
        for (position, own) in positions.iter().zip(own).filter(|(_, own)| !own.is_empty()) {
            if let Combination { name, tested: Some(tested), .. } = &mut all[*position] {
                tested.suffix.push_str(&format!(", {own}"));
                *name = tested.to_string();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::many_runs::campaign::file::parsed;

    fn with_seed() -> CampaignSettings {
        CampaignSettings { seed: Some(7), ..CampaignSettings::default() }
    }

    fn found(text: &str) -> Combinations {
        parsed(text).unwrap().combinations(&with_seed()).unwrap()
    }

    #[test]
    fn unsupported_combinations_are_left_out_with_the_reason() {
        let text = "[[matrix]]\nsystems = [\"single\", \"memory\"]\nworkloads = [\"register\"]\n\
                    nemeses = [\"none\", \"disk:fsync-fails\"]\nclusters = [\"sim\", \"process\"]";
        let found = found(text);
        let names: Vec<&str> = found.all.iter().map(|it| it.name.as_str()).collect();
        assert_eq!(
            names,
            [
                "single: register × no faults (sim)",
                "single: register × disk:fsync-fails (sim)",
                "single: register × no faults (process)",
                "memory: register × no faults (process)",
            ]
        );
        assert_eq!(found.left_out.len(), 4, "{:?}", found.left_out);
        let reason = "needs --cluster sim, or unmodified programs";
        assert!(found.left_out.iter().any(|it| it.ends_with(reason)));
    }

    #[test]
    fn bugs_have_the_command_of_the_list() {
        let found = found("[defaults]\nnodes = 3\n[[matrix]]\nbugs = \"all\"");
        let listed = SYSTEMS.iter().flat_map(|system| {
            system.bugs().iter().map(move |bug| bug_flags(system, bug).join(" "))
        });
        let made = found.all.iter().map(|it| it.words.join(" ").replace(" --seed 7", ""));
        let listed: Vec<String> = listed.map(|flags| format!("run {flags}")).collect();
        assert_eq!(made.collect::<Vec<_>>(), listed);
        assert!(found.all.iter().all(|it| it.words.join(" ").contains(" --seed 7")));
        assert!(found.left_out.is_empty(), "{:?}", found.left_out);
    }

    #[test]
    fn a_matrix_without_a_valid_combination_is_refused() {
        let refused = |text: &str| parsed(text).unwrap().combinations(&with_seed()).unwrap_err();
        let failure = refused("[defaults]\ntime-limit = \"10x\"\n[[matrix]]\nclusters = [\"sim\"]");
        assert!(failure.message.starts_with("a.toml:2: --time-limit:"), "{}", failure.message);
        let failure = refused("[[matrix]]\nsystems = [\"memory\"]\nclusters = [\"sim\"]");
        assert!(failure.message.starts_with("a.toml:1: system 'memory'"), "{}", failure.message);
        let failure = refused("[[matrix]]\nkeep-all = true\nkeep-failures = 3");
        assert!(failure.message.contains("cannot be used with"), "{}", failure.message);
    }

    #[test]
    fn changed_settings_change_the_folder_and_the_name() {
        let text = "[[matrix]]\nclusters = [\"sim\"]\nnodes = 3\n[[matrix]]\nclusters = [\"sim\"]\n\
                    nodes = 5\n[[matrix]]\nclusters = [\"sim\"]\nnodes = 5";
        let found = found(text);
        assert_eq!(found.all.len(), 2);
        assert_ne!(found.all[0].id, found.all[1].id);
        assert!(found.all[1].name.ends_with("(sim), --nodes 5"), "{}", found.all[1].name);
        assert!(found.left_out[0].ends_with("it is in the file twice"));
    }

    #[test]
    fn a_combination_of_an_old_shard_equals_the_new_one() {
        let text = "[[matrix]]\nnemeses = [\"none\"]\nnodes = 3\n[[matrix]]\nnemeses = [\"none\"]\n\
                    [[matrix]]\nbugs = [\"vote.no_persist\"]";
        for new in found(text).all {
            let old = serde_json::json!({"id": new.id, "name": new.name, "words": new.words});
            let old: Combination = serde_json::from_value(old).unwrap();
            assert_eq!(old, new);
            assert_eq!(old.tested(), new.tested);
        }
    }

    #[test]
    fn mutated_files_give_combinations_or_an_error_with_the_path() {
        let example = "name = \"night\"\n[defaults]\nruns = 2\ntime-limit = \"1s\"\nseed = 3\n\
            fail-on = [\"invalid\"]\nthresholds = [\"p99 < 200ms\"]\n[[matrix]]\n\
            systems = [\"raft\"]\nworkloads = [\"queue\"]\nnemeses = [\"partition,kill\"]\n\
            clusters = [\"sim\"]\nnodes = 3\njobs = 1\noptions = { heartbeat-ms = 50 }\n";
        crate::mutator::mutate_text(&[example], 300, |text| {
            let found =
                parsed(text).and_then(|file| file.combinations(&CampaignSettings::default()));
            found.inspect_err(|it| assert!(it.message.starts_with("a.toml"), "{it:?}")).is_ok()
        });
    }
}

//! Translates one service into a `[[group]]` or a `[[job]]`.

use std::collections::BTreeSet;

use serde_json::Value;
use tribunal_cluster::container::{ParseLimit, parse_cpus, parse_memory, parse_pids};

use super::config::Config;
use super::found::Found;
use super::layout::{Group, Layout, Member};
use super::ports;
use super::selection::Kind;
use super::toml::{key, list, quoted};
use super::words::{has_word, is_listed, is_switched_off};
use super::yaml::{entries, scalar};

/// Parts of the settings by which a member forms its cluster.
const FORMING_COMMANDS: [&str; 3] = ["rs.initiate", "--cluster create", "CLUSTER_CREATOR"];

/// A service during its translation.
pub(super) struct Service<'a> {
    pub(super) config: &'a Config,
    pub(super) layout: &'a Layout<'a>,
    pub(super) member: &'a Member<'a>,
    pub(super) name: &'a str,
    /// This service in [`Config::resolved`], and in [`Config::written`].
    pub(super) keys: &'a Value,
    pub(super) written: &'a Value,
    pub(super) found: &'a mut Found,
    /// Lines of its container's table, except for its names.
    pub(super) container: String,
}

impl<'a> Service<'a> {
    pub(super) fn new(
        config: &'a Config,
        layout: &'a Layout<'a>,
        member: &'a Member<'a>,
        found: &'a mut Found,
    ) -> Service<'a> {
        let (name, keys, container) = (member.survey.name, member.survey.keys, String::new());
        let written = &config.written["services"][name];
        let mut service = Service { config, layout, member, name, keys, written, found, container };
        service.check_keys(&[], keys);
        if keys["image"].is_null() {
            let guess = match config.image_separator {
                '_' => "its image is named as Compose 1 builds it; else change `image`",
                _ => "its image is named as Compose 2 builds it; else change `image`",
            };
            service.found.guess(name, guess);
        }
        service.settings();
        service.mounts();
        service
    }

    pub(super) fn into_group(mut self, group: &Group) -> String {
        let (survey, mut text) = (self.member.survey, self.head("group", &self.member.table));
        if group.members.len() > 1 {
            text += &format!("part-of = \"{}\"\n", group.name);
        }
        if survey.replicas > 1 {
            text += &format!("nodes = {}\n", survey.replicas);
        }
        if group.nodes > 1 || !group.votes {
            text += &format!("votes = {}  # whether the group needs a majority\n", group.votes);
        }
        if self.member.kind == Kind::Bystander {
            text += "harmed = false\n";
        }
        text += &self.dependencies();
        if self.restarts() {
            text += "retry = true\n";
            self.note("`restart` holds until the node is first ready; a later end is a crash");
        }
        if let Some(port) = self.member.port {
            let name = if group.serves { "client" } else { "main" };
            text += &format!("ports = {{ {name} = {port}");
            // Beside published ports, clients reach only the ports that have a name.
            if group.serves && self.layout.announces_locally {
                let announced = ports::named_in(&ports::announcements(survey), survey);
                let others: BTreeSet<_> = announced.into_iter().filter(|it| *it != port).collect();
                text.extend(others.iter().map(|it| format!(", p{it} = {it}")));
            }
            text += " }\n";
            if self.layout.needs_role_port(group) {
                text += &format!("role-port = \"{name}\"\n");
            }
        }
        self.warn_of_missing_setup(group);
        let has_voter = self.layout.members_of(group).iter().any(|it| !it.survey.only_observes());
        if group.votes && has_voter && survey.only_observes() {
            let guess = "counts for the majority, but may have no vote; else remove its `part-of`";
            self.found.guess(self.name, guess);
        }
        let (names, process) =
            (self.network(), self.command() + &self.environment() + &self.ready(group));
        let step = self.forming_step(group);
        format!(
            "{text}\n[group.container]\n{names}{}\n[[group.process]]\n{process}\n{step}",
            self.container
        )
    }

    pub(super) fn into_job(mut self) -> String {
        let Member { table, survey, health_job, .. } = self.member;
        let (mut text, env) = (self.head("job", table) + &self.dependencies(), self.environment());
        let mut others = self.layout.members.iter();
        if self.restarts() {
            text += "retry = true\n";
        } else if !others.any(|it| it.survey.waits_for(survey, "service_completed_successfully")) {
            text += "retry = true\n";
            self.note("the job is repeated until it succeeds, as its servers may be late");
        }
        if survey.replicas > 1 {
            self.note("a job has one container");
        }
        let (names, command) = (self.network(), self.command());
        text += &format!("{command}{env}\n[job.container]\n{names}{}\n", self.container);
        if let Some(name) = health_job {
            let check = self.health_check();
            let Some((program, args)) = check.split_first() else {
                self.refuse(
                    &["healthcheck"],
                    "a service waits for this job's health; add a `test`",
                );
                return text;
            };
            self.note(&format!(
                "its health check is the job {name}, which shares only its volumes"
            ));
            let within = self.start_limit().map(|it| it + "\n").unwrap_or_default();
            text += &format!(
                "{}after-start = [\"{table}\"]\nretry = true\nprogram = {}\nargs = {}\n\
                 {within}{env}\n[job.container]\n{}\n",
                self.head("job", name),
                quoted(program),
                list(args),
                self.container
            );
        }
        text
    }

    fn head(&self, table: &str, name: &str) -> String {
        format!("[[{table}]]\nname = \"{name}\"\nimage = {}\n", quoted(&self.member.survey.image))
    }

    pub(super) fn refuse(&mut self, path: &[&str], reason: &str) {
        self.found.refusals.push(self.config.problem(self.name, path, reason));
    }

    pub(super) fn note(&mut self, note: &str) {
        self.found.note(self.name, note);
    }

    fn restarts(&self) -> bool {
        let policy = &self.keys["deploy"]["restart_policy"];
        self.keys["restart"].as_str().is_some_and(|it| !is_listed("no false", it))
            || policy.is_object() && policy["condition"] != "none"
    }

    fn dependencies(&mut self) -> String {
        let (mut ready, mut started) = (Vec::new(), Vec::new());
        for (name, rule) in entries(&self.keys["depends_on"]) {
            let Some(other) = self.layout.members.iter().find(|it| it.survey.name == name) else {
                self.note(&format!("starts without {name}, which is left out"));
                continue;
            };
            let (table, path) = (other.table.clone(), ["depends_on", name]);
            match scalar(&rule["condition"]) {
                "" | "service_started" => started.push(table),
                "service_healthy" => ready.push(other.health_job.clone().unwrap_or(table)),
                "service_completed_successfully" if other.kind == Kind::Job => ready.push(table),
                "service_completed_successfully" => self.refuse(&path, "a node never completes"),
                _ => self.refuse(&path, "Compose has no such condition"),
            }
        }
        let lines = [("after", ready), ("after-start", started)].into_iter();
        lines
            .filter(|it| !it.1.is_empty())
            .map(|it| format!("{} = {}\n", it.0, list(&it.1)))
            .collect()
    }

    /// Many projects form their cluster by a command in their README.
    fn warn_of_missing_setup(&mut self, group: &Group) {
        let members = self.layout.members_of(group);
        let is_apart = !members.iter().any(|a| members.iter().any(|b| a.survey.mentions(b.survey)));
        let survey = self.member.survey;
        let forms = members
            .iter()
            .map(|it| it.survey)
            .flat_map(|it| [&it.settings, &it.mounted, &it.health_check])
            .any(|text| {
                FORMING_COMMANDS.iter().any(|it| text.contains(it) && !is_switched_off(it, text))
            });
        // No file of MySQL can name a primary, whatever hosts it mentions.
        let is_plain_mysql = has_word(&survey.image, "mysql mariadb")
            && members.iter().map(|it| it.survey).all(|it| {
                it.setting("master host").is_none()
                    && ![&it.settings, &it.mounted].iter().any(|text| text.contains("gcomm:"))
            });
        let needs_command = has_word(&survey.image, "cockroach vault")
            || is_plain_mysql
            || [&survey.settings, &survey.mounted]
                .iter()
                .any(|it| is_switched_off("start_on_boot", &it.replace('-', "_")))
            || survey.is_of_redis_cluster()
            || survey.setting("repl set").is_some();
        let has_help = self.layout.members.iter().any(|it| {
            let is_outside = members.iter().all(|own| own.table != it.table);
            it.kind == Kind::Job || is_outside && !needs_command && survey.mentions(it.survey)
        });
        let replicates = group.nodes > 1 && !self.layout.is_stateless(group);
        if replicates && (is_apart || needs_command) && !has_help && !forms {
            let guess =
                "the nodes join by themselves; if you run a command for that, add a [[step]]";
            self.found.guess(&group.name, guess);
        }
    }

    fn settings(&mut self) {
        for (from, to) in [("user", "user"), ("working_dir", "workdir")] {
            if let Some(text) = self.keys[from].as_str().filter(|it| !matches!(*it, "" | ":")) {
                self.container += &format!("{to} = {}\n", quoted(text));
            }
        }
        let limits: [(_, _, ParseLimit); 4] = [
            ("mem_limit", "memory", parse_memory),
            ("cpus", "cpus", parse_cpus),
            ("pids_limit", "pids", parse_pids),
            ("shm_size", "shm", parse_memory),
        ];
        for (short, name, parse) in limits {
            // Unlike Compose, a folder limits these by default.
            let mut limit = is_listed("memory pids", name).then(|| "unlimited".to_owned());
            for path in [&[short][..], &["deploy", "resources", "limits", name]] {
                let value = scalar(path.iter().fold(self.keys, |keys, key| &keys[key]));
                let value = match value.parse::<f64>() {
                    _ if value.is_empty() => continue,
                    Ok(..=0.0) => continue,
                    Ok(number) if is_listed("cpus pids", name) => number.to_string(),
                    _ => mebibytes(value).unwrap_or_default(),
                };
                match parse(&value) {
                    Ok(_) => limit = Some(value),
                    Err(reason) => self.refuse(path, reason),
                }
                break;
            }
            self.container.extend(limit.map(|it| format!("{name} = {}\n", quoted(&it))));
        }
        for (name, limit) in entries(&self.keys["ulimits"]) {
            match ["soft", "hard"].map(|it| scalar(limit.get(it).unwrap_or(limit)).parse::<i64>()) {
                [Ok(soft), Ok(hard)] => {
                    self.container += &format!("ulimits.{} = [{soft}, {hard}]\n", key(name));
                }
                _ => self.refuse(&["ulimits", name], "give a number, or `soft` and `hard`"),
            }
        }
        for (name, value) in entries(&self.keys["sysctls"]) {
            if name.starts_with("net.") {
                self.container += &format!("sysctls.{} = {}\n", key(name), quoted(scalar(value)));
            } else {
                self.note(&format!("runs without the sysctl {name}"));
            }
        }
    }
}

/// A size such as `1.5g`, rounded up.
fn mebibytes(size: &str) -> Option<String> {
    let size = size.to_ascii_lowercase();
    let (number, unit) = size.split_at(size.find(char::is_alphabetic).unwrap_or(size.len()));
    let units = [("", -2), ("k", -1), ("m", 0), ("g", 1), ("t", 2)];
    let (_, power) = units.iter().find(|it| it.0 == unit.trim_end_matches(['i', 'b']))?;
    Some(format!("{}MiB", (number.trim().parse::<f64>().ok()? * 1024_f64.powi(*power)).ceil()))
}

//! Health check of a service, and the sign that its node is ready.

use std::time::Duration;

use tribunal_history::Nanos;
use tribunal_runner::unstable::parse_time_with_unit;

use super::layout::Group;
use super::products::ZOOKEEPER;
use super::service::Service;
use super::toml::list;
use super::words::{has_word, is_listed, names_in};
use super::yaml::{is_on, scalar};

/// Times that a folder gives a start by default and at most, and one attempt of a check.
const USUAL_START: Duration = Duration::from_secs(120);
const START_MAX: Duration = Duration::from_secs(600);
const ATTEMPT: Duration = Duration::from_secs(10);

/// Defaults of Docker.
const INTERVAL: Duration = Duration::from_secs(30);
const RETRIES: u32 = 3;

/// Commands that form a cluster, and that a check may try before the other members run.
const FORMING: &str = "rs.initiate rs.add rs.addArb replSetInitiate sh.addShard join_cluster \
    dba.createCluster citus_add_node";

/// Words of commands that change something.
const CHANGING: &str = "init initiate create add join meet insert update alter grant change put \
    post xput xpost set start restart kill pkill touch mkdir rm unseal reconfig enable import \
    bootstrap setup replicaof slaveof mb";

/// Servers that accept connections before their cluster can answer.
const EARLY_LISTENERS: &str = "zookeeper keeper mongod elasticsearch consul vault nomad nats \
    cockroach minio rqlite kafka patroni couchbase arangodb solr typesense haproxy";

impl Service<'_> {
    /// Line with `ready`, unless the default fits.
    pub(super) fn ready(&mut self, group: &Group) -> String {
        let (check, survey, port) = (self.health_check(), self.member.survey, self.member.port);
        let mut others = self.layout.members.iter();
        let is_awaited = others.any(|it| it.survey.waits_for(survey, "service_healthy"));
        let name = if group.serves { "client" } else { "main" };
        let listens = format!("tcp = \"{{listen.{name}}}\"");
        let sign = if self.check_forms_cluster() && !is_awaited && port.is_some() {
            // The check could pass at the local server with which an image prepares its data.
            listens
        } else if !check.is_empty() {
            if survey.product == Some(ZOOKEEPER) && !has_word(&survey.health_check, "mode status") {
                self.note("its health check may pass before the election; else change `ready`");
            }
            format!("run = {}", list(&check))
        } else if is_awaited {
            "image-check = true".into()
        } else if survey.product == Some(ZOOKEEPER) && port.is_some() {
            // ZooKeeper allows this question whatever its list of commands says.
            format!("{listens}, ask = \"srvr\", contains = \"Mode: \"")
        } else {
            self.guess_readiness(group);
            return String::new();
        };
        let within = self.start_limit().map(|it| format!(", {it}")).unwrap_or_default();
        format!("ready = {{ {sign}{within} }}\n")
    }

    fn guess_readiness(&mut self, group: &Group) {
        if self.member.port.is_none() || self.layout.is_single_inner_node(self.member) {
            self.found.guess(self.name, "keeps running; else give --as-job or --without");
        }
        let product = self.member.survey.product;
        if self.member.port.is_none() {
            self.found.guess(self.name, "ready after 1 s, for lack of a port; else write `ready`");
        } else if group.serves && product.is_some_and(|it| has_word(it.0, EARLY_LISTENERS)) {
            let guess = "ready when its port opens, maybe before it serves; else write `ready`";
            self.found.guess(&group.name, guess);
        }
    }

    /// The key `within`, if Compose waits longer for health than a folder does by default.
    pub(super) fn start_limit(&mut self) -> Option<String> {
        let retries = scalar(&self.keys["healthcheck"]["retries"]).parse().ok();
        let retries = retries.filter(|it| *it > 0).unwrap_or(RETRIES);
        let attempts = self.check_time("interval").unwrap_or(INTERVAL).saturating_mul(retries);
        let limit = self.check_time("start_period").unwrap_or_default().saturating_add(attempts);
        if self.check_time("timeout") > Some(ATTEMPT) {
            self.note("each attempt of a node's health check has only 10 s");
        }
        if limit > START_MAX {
            self.note("has 10 minutes to become healthy, which is less than its check allows");
        }
        (limit > USUAL_START).then(|| format!("within = \"{}s\"", limit.min(START_MAX).as_secs()))
    }

    /// A time of the health check. Zero stands for the default.
    fn check_time(&mut self, key: &str) -> Option<Duration> {
        let text = self.keys["healthcheck"][key].as_str();
        let text = text.filter(|it| it.trim_end_matches(char::is_alphabetic) != "0")?;
        let time = parse_time_with_unit(text).ok();
        if time.is_none() {
            self.note(&format!("`healthcheck.{key}` is ignored, as it is no time such as 1m30s"));
        }
        time.map(Nanos::to_duration)
    }

    pub(super) fn health_check(&mut self) -> Vec<String> {
        let check = &self.keys["healthcheck"];
        let mut words = match check["test"][0].as_str().filter(|_| !is_on(&check["disable"])) {
            Some("CMD") => Vec::new(),
            Some("CMD-SHELL") => vec!["/bin/sh".to_owned(), "-c".to_owned()],
            _ => return Vec::new(),
        };
        words.extend(self.words(&["healthcheck", "test"]).into_iter().skip(1));
        let text = &self.member.survey.health_check;
        if !self.check_forms_cluster() && (has_word(text, CHANGING) || runs_script(text)) {
            self.note(
                "its health check ends at the first success; if it does more, add a [[step]]",
            );
        }
        words
    }

    fn check_forms_cluster(&self) -> bool {
        names_in(&self.member.survey.health_check).any(|it| is_listed(FORMING, it))
    }

    /// A `[[step]]` for a check that relies on being repeated after it has passed.
    pub(super) fn forming_step(&mut self, group: &Group) -> String {
        if !self.check_forms_cluster() {
            return String::new();
        }
        let table = &self.member.table;
        // Only a step at the first node can wait for all nodes, and no user may wait for that step.
        let is_first = self.layout.members_of(group)[0].table == *table;
        let (place, rounds) = match is_first && group.members.len() == self.layout.members.len() {
            true => (String::new(), 3),
            false => (format!("group = \"{table}\"\n"), 8),
        };
        self.note(&format!(
            "its health check forms the cluster, so a [[step]] runs it, but only {rounds} times"
        ));
        // A later call may fail because an earlier one has done the work.
        let script = format!("for i in $(seq {rounds}); do \"$@\"; sleep 5; done");
        let shell = ["/bin/sh", "-c", &script, "sh"].map(String::from).to_vec();
        let (run, env) = (list(&[shell, self.health_check()].concat()), self.environment());
        format!(
            "[[step]]\nname = \"{table}\"\nwhen = \"ready\"\n{place}run = {run}\n\
             within = \"5m\"\n{env}\n"
        )
    }
}

fn runs_script(check: &str) -> bool {
    let mut endings = names_in(check).filter_map(|it| it.rsplit_once('.'));
    endings.any(|it| is_listed("sh bash js py sql cql", it.1))
}

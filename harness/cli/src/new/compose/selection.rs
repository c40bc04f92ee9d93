//! Decides which services are nodes, which run once, and which are left out.

use super::ComposeArgs;
use super::config::Config;
use super::found::Found;
use super::grouping::{has_siblings, stem};
use super::outsiders::is_observer;
use super::products::short_name;
use super::survey::Survey;
use super::words::{base_name, has_word, is_listed, words_of};
use super::yaml::{entries, items};
use crate::exit::{Exit, Failure};

/// Words in the names of services that prepare others.
const JOB_WORDS: &str = "init initializer initialize initiate initiator initdb setup create \
    createbucket createbuckets migrate migration migrations configure configurator provision \
    creator activator gen generate certgen seeder flyway liquibase \
    cert certs migrator configurer provisioner bootstrapper initialization initialiser keygen";

/// Words that say the same of a service that starts last. The first member may have them too.
const LATE_JOB_WORDS: &str = "seed bootstrap shell cli load loader import starter helper";

/// Programs that end after their work.
const TOOLS: &str = "redis-cli valkey-cli redis-trib.rb mongo mongosh mongoimport mongorestore \
    mysql mysqlsh cqlsh etcdctl mc curl kafka-topics kafka-topics.sh openssl chown chmod echo \
    true psql pg_isready mysqladmin mariadb ysqlsh clickhouse-client wget cub kafka-configs \
    kafka-configs.sh kafka-acls kafka-acls.sh";

/// Commands that only accompany the work of a script.
const SHELL_COMMANDS: &str =
    "sleep set exit done fi for break cd [ [[ mkdir cp cat yes grep nc printf";

/// Words of a script that stand before a command.
const SHELL_PREFIXES: &str = "sh bash -c -ec -e until while do if then else ! exec";

/// Parts of the commands that form a cluster or fill it.
const SETUP_COMMANDS: [&str; 12] = [
    "--cluster create",
    "rs.initiate",
    "sh.addShard",
    "dba.createCluster",
    "CHANGE MASTER",
    "CHANGE REPLICATION",
    "citus_add_node",
    "initialize-cluster-metadata",
    "kafka-topics",
    "topic create",
    "CREATE KEYSPACE",
    "_cluster_setup",
];

/// Words of the commands that start a server.
const SERVER_COMMANDS: &str = "redis-server valkey-server mongod mongos mysqld mariadbd run run.sh \
    docker-entrypoint.sh entrypoint.sh kafka-server-start.sh kafka-server-start";

/// Part of a service in a test.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Node,
    /// Node that is not under test, such as a shell that waits for `docker exec`.
    Bystander,
    Job,
}

/// Services that Compose would start, changed by the flags.
pub(super) fn enabled(
    config: &Config,
    args: &ComposeArgs,
    found: &mut Found,
) -> Result<Vec<String>, Failure> {
    let mut names = config.service_names();
    let flags = [&args.without, &args.as_node, &args.as_job];
    for name in flags.into_iter().flatten() {
        if !names.contains(name) {
            let help = format!("name some of: {}", names.join(", "));
            return Err(Failure::new(Exit::Usage, format!("there is no service '{name}'"), help));
        }
        if flags.iter().filter(|it| it.contains(name)).count() > 1 {
            let help = "give it to one of --without, --as-node and --as-job";
            return Err(Failure::new(Exit::Usage, format!("two flags name '{name}'"), help));
        }
    }
    let active = config.environment.values.get("COMPOSE_PROFILES").map_or("", String::as_str);
    names.retain(|name| !args.without.contains(name));
    names.retain(|name| {
        let profiles = items(&config.written["services"][name]["profiles"]);
        let is_enabled = profiles.is_empty()
            || flags.iter().any(|it| it.contains(name))
            || active.split(',').any(|it| it == "*" || profiles.contains(&it.trim().into()));
        if !is_enabled {
            found.guess(name, "left out, as its profile is off; else give --as-node or --as-job");
        }
        is_enabled
    });
    Ok(names)
}

pub(super) fn kind_of(
    service: &Survey<'_>,
    all: &[Survey<'_>],
    args: &ComposeArgs,
    found: &mut Found,
) -> Kind {
    let is_awaited = |condition| all.iter().any(|it| it.waits_for(service, condition));
    if args.as_node.iter().any(|it| it == service.name) {
        return Kind::Node;
    }
    if args.as_job.iter().any(|it| it == service.name)
        || is_awaited("service_completed_successfully")
    {
        return Kind::Job;
    }
    let may_assist = !service.publishes() && service.replicas == 1 && all.len() > 1;
    // The first member may be called `db-init`, but nobody joins a job.
    let is_joined = all
        .iter()
        .any(|it| it.image == service.image && it.work == service.work && it.mentions(service));
    let prepares = may_assist && !is_joined && (prepares(service) || prepares_last(service, all));
    let stays = keeps_waiting(service);
    let shares = items(&service.keys["volumes"])
        .iter()
        .any(|mount| all.iter().filter_map(|it| it.mount_of(&mount["source"])).count() > 1);
    let is_last = all.iter().any(|it| service.depends_on(it))
        && !all.iter().any(|it| it.depends_on(service) || it.mentions(service));
    let only_waits = may_assist
        && (service.program.is_some_and(|it| is_listed("tail sleep", it))
            || stays && is_last && !has_siblings(service, all));
    if prepares && !stays && !only_waits && (shares || !is_awaited("service_healthy")) {
        found.guess(service.name, "a job, which must end before the load; else give --as-node");
        Kind::Job
    } else if prepares || only_waits || is_observer(service, all) {
        found.guess(
            service.name,
            "not under test, but keeps running; else give --as-node or --as-job",
        );
        Kind::Bystander
    } else {
        Kind::Node
    }
}

/// Whether its command never ends, although it is no server.
pub(super) fn keeps_waiting(service: &Survey<'_>) -> bool {
    let has = |parts: &[&str]| parts.iter().any(|it| service.command.contains(it));
    has(&["tail -f", "tail -F", "sleep inf"])
        || has(&["while true", "while :"]) && !has(&["break", "exit"])
}

/// Whether its command or script sets a cluster up, and starts no server.
fn only_sets_up(service: &Survey<'_>) -> bool {
    let script = if service.command.contains(".sh") { &service.mounted } else { "" };
    let text = format!("{}\n{script}", service.command);
    SETUP_COMMANDS.iter().any(|it| text.contains(it))
        && !text.contains("$@")
        && !text.split_whitespace().any(|it| it == "&" || is_listed(SERVER_COMMANDS, base_name(it)))
}

/// Whether its name or its command says that it prepares other services.
pub(super) fn prepares(service: &Survey<'_>) -> bool {
    let program = |line: &'_ str| {
        let mut words = line.split_whitespace().map(base_name);
        words.find(|it| !is_listed(SHELL_PREFIXES, it)).map(String::from)
    };
    let script = service.command.split("<<").next().unwrap_or_default().replace("\\\n", " ");
    let script: String = script.replace(">&", ">").split(['\'', '"']).step_by(2).collect();
    let mut programs: Vec<_> = script.split([';', '&', '|', '\n']).filter_map(program).collect();
    programs.retain(|it| !is_listed(SHELL_COMMANDS, it));
    has_word(service.name, JOB_WORDS)
        || only_sets_up(service)
        || is_listed("mc curl flyway liquibase migrate", short_name(&service.image))
        || service.command.contains("cockroach init") && !service.command.contains(" start")
        || words_of(service.name).iter().any(|it| it.ends_with("setup") || it.ends_with("init"))
        || service.program.is_some_and(|it| is_listed(TOOLS, it) || it == "init")
        || !programs.is_empty() && programs.iter().all(|it| is_listed(TOOLS, it))
}

/// Whether it starts last, and its name or that of its script says that it sets up.
pub(super) fn prepares_last(service: &Survey<'_>, all: &[Survey<'_>]) -> bool {
    let earlier = all.iter().filter(|it| service.depends_on(it)).count();
    let script = service.command.split_whitespace().last().filter(|it| it.ends_with(".sh"));
    let runs_setup = earlier > 1 && script.is_some_and(|it| has_word(base_name(it), JOB_WORDS));
    let is_named = has_word(service.name, LATE_JOB_WORDS) && !has_word(service.name, "balancer");
    let mut others = all.iter().filter(|it| it.name != service.name);
    let is_member = others.clone().any(|it| stem(it.name) == stem(service.name));
    earlier > 0
        && !others.any(|it| it.depends_on(service) || it.mentions(service))
        && (is_named || runs_setup && !is_member)
}

/// Refuses dependencies on unknown services, and cycles.
pub(super) fn check_dependencies(config: &Config, all: &[Survey<'_>]) -> Result<(), Failure> {
    for service in all {
        for (other, rule) in entries(&service.keys["depends_on"]) {
            if config.written["services"][other].is_null() && rule["required"] != "false" {
                let reason = "there is no such service";
                return Err(config.wrong(service.name, &["depends_on", other], reason));
            }
        }
    }
    let mut rest: Vec<_> = all.iter().collect();
    while let Some(free) = rest.iter().position(|it| !rest.iter().any(|on| it.depends_on(on))) {
        rest.remove(free);
    }
    let cycle =
        rest.first().map(|it| config.wrong(it.name, &["depends_on"], "it leads to a cycle"));
    cycle.map_or(Ok(()), Err)
}

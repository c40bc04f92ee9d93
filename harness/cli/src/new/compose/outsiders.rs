//! Leaves out dashboards, monitors and clients, since faults there would test nothing.

use super::ComposeArgs;
use super::found::Found;
use super::grouping::has_siblings;
use super::ports;
use super::products::{self, Tier, short_name};
use super::selection::{keeps_waiting, prepares, prepares_last};
use super::survey::Survey;
use super::words::{base_name, has_word, is_listed, last_word};
use super::yaml::scalar;

/// Words in the names of dashboards and monitors.
const OBSERVER_WORDS: &str = "grafana prometheus alertmanager pushgateway exporter cadvisor jaeger \
    zipkin kibana dashboard dashboards ui gui webui adminer phpmyadmin pgadmin redisinsight \
    commander kafdrop akhq kowl cmak cerebro portainer zoonavigator nsqadmin etcdkeeper \
    insight metricbeat filebeat promtail visualizer vision metabase phpldapadmin dozzle sqlpad \
    pgweb pghero cloudbeaver dbgate tabix superset elasticvue dejavu kopf elastichq kafkaui zkui \
    kouncil kpow efak burrow kminion mongoclient nosqlclient mongoku adminmongo phpredisadmin \
    redmon surveyor attu pmm telegraf loki tempo otel opentelemetry netdata watchtower autoheal \
    jupyter jupyterlab zeppelin viewer";

/// Images of the same kind whose names have only ordinary words.
const OBSERVER_IMAGES: &str = "console conduktor-console conduktor-platform all-in-one \
    cp-enterprise-control-center cp-enterprise-control-center-next-gen management-center";

/// Words that make the name of a server the name of its dashboard, as in `kafka-manager`.
const CONSOLE_WORDS: &str =
    "manager express head hq map eagle magic web admin browser stat studio explorer workbench";

/// Last words in the names of services that only use the system.
const CLIENT_WORDS: &str = "client clients producer consumer publisher subscriber bench benchmark \
    pgbench sysbench loadgen loadtest locust workload stress test tests tester box toolbox kcat \
    kafkacat ycsb";

/// Removes the outsiders that no other service needs.
pub(super) fn leave_out(all: &mut Vec<Survey<'_>>, args: &ComposeArgs, found: &mut Found) {
    let reason = |it: &Survey<'_>| {
        if args.as_node.iter().chain(&args.as_job).any(|name| name == it.name) {
            None
        } else if is_observer(it, all) {
            Some("a dashboard or monitor")
        } else if is_client(it, all) {
            Some("a client, whose place the test takes")
        } else {
            only_serves_observers(it, all).then_some("the storage of a dashboard")
        }
    };
    let mut reasons: Vec<_> = all.iter().map(reason).collect();
    while let Some(next) = (0..all.len()).find(|&at| {
        let mut kept = all.iter().zip(&reasons).filter(|it| it.1.is_none());
        reasons[at].is_some() && kept.any(|it| needs(it.0, &all[at]))
    }) {
        reasons[next] = None;
    }
    let mut reasons = reasons.into_iter();
    all.retain(|service| {
        let Some(reason) = reasons.next().flatten() else { return true };
        found.guess(service.name, &format!("left out as {reason}; else give --as-node"));
        false
    });
}

/// Names such as `client` and `ui` are also ordinary words, so only addresses count.
fn needs(user: &Survey<'_>, used: &Survey<'_>) -> bool {
    let has_address = |text: &&String| {
        !ports::named_in(text, used).is_empty()
            || used.hosts.iter().any(|it| text.contains(&format!("//{it}")))
    };
    user.depends_on(used)
        || user.mentions(used)
            && (used.is_known_server()
                || [&user.settings, &user.mounted].iter().any(has_address)
                || user.pairs().iter().any(|it| used.hosts.contains(&it.1)))
}

pub(super) fn is_observer(service: &Survey<'_>, all: &[Survey<'_>]) -> bool {
    // Several of a kind are a cluster themselves, unless they look at a well-known one.
    let alike = all.iter().filter(|it| it.image == service.image && looks_like_observer(it));
    looks_like_observer(service)
        && !all.iter().all(looks_like_observer)
        && (alike.count() == 1 && service.replicas == 1
            || has_word(&service.image, "exporter")
            || all.iter().any(|it| it.is_known_server() && has_siblings(it, all)))
}

fn looks_like_observer(service: &Survey<'_>) -> bool {
    let image = short_name(scalar(&service.keys["image"]));
    let is_console = image.rsplit_once(['-', '_']).is_some_and(|(server, last)| {
        is_listed(CONSOLE_WORDS, last) && products::named(server).is_some()
    });
    let is_from = |name| service.instructions("FROM").any(|it| short_name(it) == name);
    let signs_of_page = [is_from("node"), is_from("nginx"), service.name == "frontend"];
    let is_page = signs_of_page.iter().filter(|it| **it).count() > 1;
    if prepares(service) {
        return has_word(service.name, OBSERVER_WORDS);
    }
    // A member of the cluster may be named after the page that it also serves.
    let name = if service.is_known_server() { "" } else { service.name };
    let names = [name, image, service.program.unwrap_or_default()];
    is_listed(OBSERVER_IMAGES, image)
        || is_console
        || is_page
        || names.iter().any(|it| has_word(it, OBSERVER_WORDS))
}

fn is_client(service: &Survey<'_>, all: &[Survey<'_>]) -> bool {
    let looks_so = |it: &Survey<'_>| {
        let runs_server = it.is_known_server()
            && (it.command.is_empty() && !has_word(it.name, "bench benchmark")
                || it.command.starts_with('-')
                || it.work.iter().any(|it| *it == "agent" || products::named(it).is_some()));
        is_listed("sh bash", base_name(&it.command))
            || is_listed(CLIENT_WORDS, &last_word(it.name)) && !runs_server
    };
    let has_task = prepares(service) || prepares_last(service, all) || keeps_waiting(service);
    looks_so(service)
        && !service.publishes()
        && !has_word(&service.image, "consul nomad vault")
        && !has_task
        && !all.iter().any(|it| looks_so(it) && needs(it, service) && needs(service, it))
        && all.iter().any(|it| !looks_so(it) && has_siblings(it, all))
}

/// Whether it is a single database of a dashboard beside a cluster.
fn only_serves_observers(service: &Survey<'_>, all: &[Survey<'_>]) -> bool {
    service.is_known_server()
        && service.tier() == Tier::Store
        && !has_siblings(service, all)
        && !all.iter().any(|it| needs(service, it) && !prepares(it))
        && all.iter().any(|it| needs(it, service) && is_observer(it, all))
        && all.iter().any(|it| !looks_like_observer(it) && has_siblings(it, all))
}

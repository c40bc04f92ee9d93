//! Forms and keys that are easily misread.

use super::{Project, assert_has};

#[track_caller]
fn check(services: &str, parts: &[&str]) {
    assert_has(&Project::new(&format!("services:\n  {services}"), &[("c/a", "x")]).text(), parts);
}

#[test]
fn paths_of_windows_are_binds() {
    check(
        r"a: {image: a, volumes: ['E:/v/1:/data1', 'c:\v:/data2:rw', '.\c\a:/a', 'x:/x:ro']}",
        &[r#"volumes = ["/data1", "/data2", "/x"]"#, r#"copy."/a" = "./c/a""#],
    );
}

#[test]
fn a_check_that_forms_the_cluster_becomes_a_step() {
    check("m_1: {image: mongo, healthcheck: {test: mongo rs.initiate}}", &["\"ready\"\nrun = "]);
    check(
        "a: {image: a, healthcheck: {test: a create topic}}
  m1: {image: mongo}
  m2: {image: mongo, healthcheck: {test: 'echo rs.initiate | mongosh'}}",
        &["[[step]]\nname = \"m2\"", "group = \"m2\"", "a: its health check ends at the first"],
    );
}

#[test]
fn a_start_has_the_time_of_its_health_check() {
    check(
        "a: {image: a, healthcheck: {test: a, interval: 2m, start_period: 1m30s}}
  b: {image: b, healthcheck: {test: b, retries: 99, timeout: 1m}}",
        &["within = \"450s\"", "within = \"600s\"", "b: has 10 minutes", "b: each attempt"],
    );
}

#[test]
fn an_open_port_is_not_always_readiness() {
    check(
        "z: {image: zookeeper}\n  s: {image: solr}",
        &[r#"tcp = "{listen.main}", ask = "srvr""#, "s: ready when its port opens"],
    );
}

#[test]
fn a_flag_that_is_switched_off_does_not_count() {
    check(
        "c1: {image: consul, command: agent -server=true}
  c2: {image: consul, command: agent -server -join c1}
  c3: {image: consul, command: agent -server=false -join c1}
  c4: {image: consul, command: agent -bootstrap=false -join c1}",
        &["(c1, c2)", "(c3, c4)"],
    );
    check(
        "e1: {image: elasticsearch}
  e2: {image: elasticsearch, environment: [node.master=false]}",
        &["e2: counts for the majority"],
    );
}

#[test]
fn a_proxy_may_be_named_after_its_servers() {
    for proxy in ["front: {image: haproxy-redis-cluster", "lb-redis: {image: own"] {
        let services = format!("r: {{image: redis, scale: 3}}\n  {proxy}, ports: [81]}}");
        check(&services, &["votes = false", "clients connect to port 81"]);
    }
}

#[test]
fn coordinators_without_state_need_no_majority() {
    let services = "c: {image: arangodb, scale: 2, command: --cluster.my-role COORDINATOR}";
    check(services, &["c: one node is enough"]);
    check("coordinator: {image: citus, scale: 3}", &["coordinator: needs a majority"]);
}

#[test]
fn a_pair_needs_a_majority_only_if_its_server_elects() {
    check("db: {image: postgres, scale: 2}", &["db: one node is enough"]);
    check("db: {image: etcd, scale: 2}", &["db: needs a majority"]);
}

#[test]
fn clients_avoid_debuggers_and_a_server_of_pages() {
    check("a: {image: own, ports: [5005, 9229, 3000]}", &["client = 3000"]);
    check(
        "r: {image: redis, scale: 3}\n  docs: {image: nginx, ports: [80], volumes: ['./d:/srv']}",
        &["client = 6379"],
    );
}

#[test]
fn a_secret_is_cited_at_its_anchor() {
    let yaml = "x-e: &e\n  - A_PASSWORD=hush1\n  - PASSWORD=hush2\nx-a: &a\n  environment: *e
services:\n  a:\n    <<: *a\n    image: a";
    let parts = ["A_PASSWORD, as in ./c.yml:2", " PASSWORD, as in ./c.yml:3"];
    assert_has(&Project::new(yaml, &[]).text(), &parts);
}

#[test]
fn volumes_of_another_service_are_shared() {
    let yaml = "services:
  a: {image: a, volumes_from: ['b:ro']}
  b: {image: b, volumes_from: ['container:own']}
  c: {image: c, container_name: own, volumes: [/v]}";
    let text = Project::new(yaml, &[]).text();
    assert_eq!(text.matches(r#"shared."/v" = "v""#).count(), 3, "{text}");
    assert_has(&text, &["after-start = [\"b\"]", "a, b: `volumes_from`"]);
    assert!(Project::new(&yaml.replace(":own", ":other"), &[]).translate().is_err());
}

#[test]
fn a_server_runs_without_its_privilege() {
    check("a: {image: a, ports: [1], privileged: true}", &["a: `privileged` is ignored"]);
    let yaml = "services: {a: {image: 'docker:dind', ports: [1], privileged: true}}";
    assert!(Project::new(yaml, &[]).translate().is_err());
}

#[test]
fn options_that_are_dropped_get_a_note() {
    check(
        "a:
    image: a
    command: join tasks.a
    tmpfs: /t:size=1m
    configs: [{source: c, uid: 5}]
    volumes: [./d:/data, ./d/log:/log, 'v:/v:nocopy']
  b: {image: b, scale: 0}
configs: {c: {content: x}}
networks: {default: {enable_ipv6: true}}",
        &[
            "Swarm",
            "of a tmpfs",
            "`uid`",
            "/log is apart",
            "`nocopy`",
            "b: left out",
            "enable_ipv6",
        ],
    );
}

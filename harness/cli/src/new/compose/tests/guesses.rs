//! Groups, jobs and ports that the import guesses.

use super::{Project, assert_has};

/// Project of services that are written as `NAME IMAGE COMMAND`, with commas between them.
fn project(services: &str) -> Project {
    let service = |text: &str| {
        let words: Vec<_> = text.splitn(3, ' ').collect();
        let command = words.get(2).unwrap_or(&"");
        format!("  {}:\n    image: {}\n    command: {command}\n", words[0], words[1])
    };
    Project::new(
        &format!("services:\n{}", services.split(", ").map(service).collect::<String>()),
        &[],
    )
}

#[test]
fn members_of_a_cluster_are_one_group() {
    for (services, group) in [
        ("db0 x --id=0, db1 x --id=5, db x", "db: 3 of x"),
        ("n1 x 5, n2 x 7", "x: 2 of x"),
        ("kv-a x, kv-b x:2", "kv: 2"),
        ("storea x, storeb x", "x: 2"),
        ("pgmaster postgres postgres, pgslave1 postgres sh -c follow", "pg: 2"),
        ("ann x run, ben x run --join ann, cy x run --join ann", "x: 3"),
        ("red mongo --replSet r, blue mongo --replSet r", "mongo: 2"),
        ("r1 redis --port 7001, r2 redis --port 7002", "clients connect to port 7001, 7002"),
    ] {
        assert_has(&project(services).text(), &[group, "else remove their `part-of`"]);
    }
}

#[test]
fn different_clusters_of_one_image_stay_apart() {
    for (services, groups) in [
        ("shard1-a x, shard1-b x, shard2-a x, shard2-b x", ["shard1: 2", "shard2: 2"]),
        ("m1 mongo --replSet a, m2 mongo --replSet b", ["m1: 1", "m2: 1"]),
        ("d1 x, d2 x --join d1, d3 x, d4 x --join d3", ["(d1, d2)", "(d3, d4)"]),
        (
            "y zookeeper, zoo zookeeper, k1 kafka y:1, k2 kafka y:1, \
             k3 kafka zoo:1, k4 kafka zoo:1",
            ["(k1, k2)", "(k3, k4)"],
        ),
        ("c1 consul agent -server, c2 consul agent -join c1", ["c1: 1", "c2: 1"]),
        ("names x sh lookup, queue x sh store names:1", ["names: 1", "queue: 1"]),
        ("orders postgres, users postgres", ["orders: 1", "users: 1"]),
        ("master x serve, node x work master", ["master: 1", "node: 1"]),
    ] {
        assert_has(&project(services).text(), &[groups[0], groups[1], "give them one `part-of`"]);
    }
}

#[test]
fn clients_go_to_the_front() {
    for (services, front) in [
        ("zk zookeeper, k kafka zk:2181", "k: 1 of kafka; clients connect to port 9092"),
        ("s mongo --shardsvr, m mongo mongos", "m: 1 of mongo; clients connect to port 27017"),
        ("db redis, api api --port 81 db", "api: 1 of api; clients connect to port 81"),
        ("a redis --requirepass hush", "password = \"{env.A_PASSWORD}\""),
        ("s3 minio, c1 cassandra, c2 cassandra", "(c1, c2); clients connect"),
        ("r1 redis --sentinel, r2 redis, r3 redis", "(r2, r3); clients connect to port 6379"),
        ("view v --port 80 k1, k1 kafka, k2 kafka", "(k1, k2); clients connect"),
        ("d1 postgres, d2 postgres, pool pgpool", "pgpool; clients connect to port 5432"),
        ("d1 mysql, d2 mysql, lb x --port 81", "lb: 1 of x; clients connect"),
        ("r1 redis, r2 redis, lb haproxy --port 81", "speaks = \"redis\""),
        ("store pulsar pulsar bookie, hub pulsar pulsar broker", "clients connect to port 6650"),
        ("a x", "8080 is a guess"),
        ("a redis --cluster-enabled yes", "speaks = \"redis-cluster\""),
    ] {
        assert_has(&project(services).text(), &[front]);
    }
}

#[test]
fn flags_change_the_guessed_jobs_and_dashboards() {
    let mut project = project(
        "db redis sh -c 'echo a; redis-server', db-init x, board grafana, load y, \
         form redis sh -c 'sleep 1; redis-cli -h db ping'",
    );
    assert_has(&project.text(), &["  db-init, form: a job", "board: left out", "load: 1 of y"]);
    project.args.as_node = vec!["db-init".into(), "board".into()];
    project.args.as_job = vec!["load".into()];
    assert_has(&project.text(), &["db-init: 1 of x", "board: 1 of", "load: a job of y"]);
}

#[test]
fn a_node_can_wait_for_the_health_of_a_job() {
    let yaml = "services:
  setup: {image: x, volumes: ['c:/c'], healthcheck: {test: [CMD, test, -f, /c/done]}}
  db: {image: x, volumes: ['c:/c'], depends_on: {setup: {condition: service_healthy}}}";
    let check = "after-start = [\"setup\"]\nretry = true\nprogram = \"test\"";
    assert_has(&Project::new(yaml, &[]).text(), &["after = [\"setup-healthy\"]", check]);
}

#[test]
fn the_port_comes_from_the_best_sign() {
    let proxy = "listen stats\nbind :81\nlisten a\nbind :82\noption httpchk /replica\n\
                 listen b\nbind :83";
    let files = [
        ("h.cfg", proxy),
        ("Dockerfile", "FROM x\nEXPOSE 22 84"),
        ("r/Dockerfile", "FROM redis\nCOPY r.conf /"),
        ("r/r.conf", "port 85"),
    ];
    for (keys, port, is_guess) in [
        ("image: haproxy, ports: [81, 82, 83], volumes: ['./h.cfg:/h.cfg']", 83, true),
        ("build: .", 84, true),
        ("build: r", 85, false),
        ("image: my/redis", 6379, true),
        ("image: my/redis, healthcheck: {test: redis-cli -p 86 ping}", 86, true),
        ("image: x, ports: [87, 88], command: '--raft-addr a:87 --serve :88'", 88, true),
        ("image: postgres, command: -p 89", 89, false),
        ("image: kafka, ports: [90], environment: ['LISTENERS=A://pc:90,B://a:91']", 91, true),
    ] {
        let text = Project::new(&format!("services: {{a: {{{keys}}}}}"), &files).text();
        assert_has(&text, &[&format!("client = {port} ")]);
        assert_eq!(text.contains("the port is a guess"), is_guess, "{text}");
    }
}

#[test]
fn services_without_state_do_not_vote() {
    let text =
        project("k1 kafka, k2 kafka, c1 kafka-connect, c2 kafka-connect, mail m k1:9092").text();
    assert_has(
        &text,
        &["  kafka: needs a majority", "kafka-connect: one node", "\"m\"\nvotes = false"],
    );
}

#[test]
fn clients_and_what_only_dashboards_need_are_left_out() {
    let services = "k1 kafka, k2 kafka, producer p k1:9092, view kafka-manager pg:5432, \
                    pg postgres, topics kafka rpk topic create t";
    let parts = ["producer: left out", "view: left out", "pg: left out", "topics: a job"];
    assert_has(&project(services).text(), &parts);
}

#[test]
fn a_replica_named_backup_belongs_to_its_primary() {
    let yaml = "services:
  db-main: {image: mariadb, environment: [DB_REPLICATION_MODE=master]}
  db-backup: {image: mariadb, environment: [DB_REPLICATION_MODE=slave, DB_MASTER_HOST=db-main]}";
    let text = Project::new(yaml, &[]).text();
    assert_eq!(text.matches("part-of = \"db\"").count(), 2, "{text}");
    assert!(!text.contains("add a [[step]]"), "{text}");
}

#[test]
fn plain_mysql_needs_a_step_although_a_file_names_a_host() {
    let yaml = "services:
  master: {image: mysql}
  slave: {image: mysql, volumes: ['./my.cnf:/etc/my.cnf']}";
    assert_has(
        &Project::new(yaml, &[("my.cnf", "relay-log = master")]).text(),
        &["add a [[step]]"],
    );
}

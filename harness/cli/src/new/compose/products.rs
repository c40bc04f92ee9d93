//! Well-known servers. A Compose file often leaves out what their images imply.

use super::words::{base_name, has_word, is_listed, words_of};

/// Place of a server in its system. Clients prefer the later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Tier {
    /// Extends other servers, which keep its state.
    Addition,
    /// Works behind the servers that take clients.
    Side,
    Store,
    /// Forwards requests, so that one node is enough.
    Router,
}

/// Names of the images and programs of a server, its tier, and its usual port for clients.
pub(super) type Product = (&'static str, Tier, Option<u16>);

pub(super) const REDIS: Product = ("redis valkey keydb", Tier::Store, Some(6379));
pub(super) const SENTINEL: Product = ("sentinel", Tier::Side, Some(26379));
pub(super) const KAFKA: Product = ("kafka redpanda", Tier::Store, Some(9092));
pub(super) const ETCD: Product = ("etcd", Tier::Store, Some(2379));
pub(super) const MONGOS: Product = ("mongos", Tier::Router, Some(27017));
pub(super) const MONGO: Product = ("mongo mongod mongodb", Tier::Store, Some(27017));
pub(super) const CONSUL: Product = ("consul", Tier::Store, Some(8500));
pub(super) const ZOOKEEPER: Product = ("zookeeper", Tier::Side, Some(2181));
pub(super) const ARANGO: Product = ("arangodb arangod", Tier::Store, Some(8529));
pub(super) const ELASTIC: Product = ("elasticsearch opensearch", Tier::Store, Some(9200));
pub(super) const POSTGRES: Product = (
    "postgres postgresql postgis pgvector timescaledb citus patroni spilo",
    Tier::Store,
    Some(5432),
);
pub(super) const MYSQL: Product =
    ("mysql mysqld mariadb mariadbd galera xtradb percona pxc", Tier::Store, Some(3306));
pub(super) const PROXY: Product = (
    "haproxy nginx openresty envoy traefik caddy pgpool pgbouncer pgcat pgdog odyssey maxscale \
     router mysqlrouter mycat vtgate chproxy twemproxy nutcracker predixy mcrouter proxy lb \
     balancer loadbalancer gateway",
    Tier::Router,
    None,
);

/// Servers that elect their leader by a majority, even if they are only two.
pub(super) const ELECTING: [Product; 6] = [CONSUL, ELASTIC, ETCD, KAFKA, MONGO, ZOOKEEPER];

const PRODUCTS: &[Product] = &[
    REDIS,
    SENTINEL,
    ETCD,
    MONGOS,
    MONGO,
    POSTGRES,
    MYSQL,
    ("cassandra scylla scylladb", Tier::Store, Some(9042)),
    ("cockroach cockroachdb", Tier::Store, Some(26257)),
    ELASTIC,
    KAFKA,
    ("rabbitmq", Tier::Store, Some(5672)),
    ("nats", Tier::Store, Some(4222)),
    ("emqx vernemq hivemq", Tier::Store, Some(1883)),
    CONSUL,
    ("vault openbao", Tier::Store, Some(8200)),
    ("minio", Tier::Store, Some(9000)),
    ("clickhouse", Tier::Store, Some(8123)),
    ("couchdb", Tier::Store, Some(5984)),
    ("hazelcast", Tier::Store, Some(5701)),
    ("memcached", Tier::Store, Some(11211)),
    ("qdrant", Tier::Store, Some(6333)),
    ("rqlite rqlited", Tier::Store, Some(4001)),
    ("tserver yugabyted yugabyte", Tier::Store, Some(5433)),
    ("nacos", Tier::Store, Some(8848)),
    ("solr", Tier::Store, Some(8983)),
    ZOOKEEPER,
    ("keeper", Tier::Side, Some(9181)),
    ("pd", Tier::Side, Some(2379)),
    ("tikv", Tier::Side, Some(20160)),
    ("ybmaster", Tier::Side, Some(7100)),
    ("bookie bookkeeper", Tier::Side, Some(3181)),
    ("mqnamesrv namesrv", Tier::Side, Some(9876)),
    ("nsqlookupd", Tier::Side, Some(4160)),
    ("mgmd", Tier::Side, Some(1186)),
    ("neo memgraph", Tier::Store, Some(7687)),
    ("pulsar", Tier::Store, Some(6650)),
    ("mqbroker", Tier::Store, Some(10911)),
    ("nsqd", Tier::Store, Some(4150)),
    ("couchbase", Tier::Store, Some(8091)),
    ARANGO,
    ("rethinkdb", Tier::Store, Some(28015)),
    ("aerospike", Tier::Store, Some(3000)),
    ("crate", Tier::Store, Some(4200)),
    ("ignite", Tier::Store, Some(10800)),
    ("typesense", Tier::Store, Some(8108)),
    ("nomad", Tier::Store, Some(4646)),
    ("zeebe", Tier::Store, Some(26500)),
    ("artemis activemq", Tier::Store, Some(61616)),
    ("jobmanager", Tier::Store, Some(8081)),
    ("ndbd ndbmtd", Tier::Side, None),
    ("registry connect rest ksqldb ksql logstash apm mirrormaker", Tier::Addition, None),
    ("graphd", Tier::Router, Some(9669)),
    ("vminsert", Tier::Router, Some(8480)),
    ("vmselect", Tier::Router, Some(8481)),
    ("tidb", Tier::Router, Some(4000)),
    ("proxysql", Tier::Router, Some(6033)),
    PROXY,
];

/// Usual ports of peers, metrics, debuggers and consoles, which no client of a known server uses.
pub(super) const SIDE_PORTS: [u16; 31] = [
    22, 443, 1936, 2380, 2888, 3888, 4369, 4444, 4567, 4568, 5005, 6032, 6222, 7199, 8008, 8222,
    8300, 8301, 8400, 8404, 8600, 9229, 9300, 9600, 9901, 9999, 15672, 15692, 16379, 18083, 25672,
];

/// Ports of protocols that many servers speak: those of MySQL, PostgreSQL, Redis, Cassandra, Kafka
/// and MongoDB.
pub(super) const PROTOCOL_PORTS: [u16; 7] = [3306, 5432, 5433, 6379, 9042, 9092, 27017];

/// Last words of an image's name that name an edition.
const EDITIONS: &str = "server cluster stack node alpine ubuntu debian community enterprise oss \
    native ha repmgr sharded docker master slave primary replica standby secondary ce ee bin";

/// Name of an image without its registry, owner and tag.
pub(super) fn short_name(image: &str) -> &str {
    base_name(image).split([':', '@']).next().unwrap_or_default()
}

/// Server that an image or a program is named after.
pub(super) fn named(name: &str) -> Option<Product> {
    // In these names, `master` and `proxy` do not have their usual meaning.
    let name = short_name(name).replace("yb-master", "ybmaster").replace("rest-proxy", "rest");
    let is_telling =
        |it: &String| it.len() > 1 && !is_listed(EDITIONS, it) && it.parse::<u64>().is_err();
    let last = words_of(&name).into_iter().rfind(is_telling)?;
    PRODUCTS.iter().copied().find(|it| is_listed(it.0, &last))
}

/// Proxy in a name that ends with the servers behind it, such as `haproxy-redis`.
pub(super) fn proxy_in(name: &str) -> Option<Product> {
    named(name).filter(|it| it.1 == Tier::Store && *it != MONGO)?;
    PRODUCTS.iter().copied().find(|it| it.1 == Tier::Router && has_word(short_name(name), it.0))
}

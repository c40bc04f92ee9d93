//! Tests of `[[group]]`.

use tribunal_history::NodeId;

use crate::folder::description::parse;
use crate::folder::example_context::example_context;
use crate::folder::node_spec::node_spec;
use crate::folder::template::Values;

const SHOP: &str = r#"name = "shop"
workloads = ["register"]
client = { port = "http", speaks = "redis" }
lists.peers = { each = "{node}", join = "," }
lists.dbs = { group = "db", each = "{group.index}={address.admin}", join = "," }
[[group]]
name = "app"
nodes = { min = 1, max = 4, default = 2 }
after = ["db"]
ports = { http = 80, admin = 81 }
process = [{ name = "web", program = "a", args = ["{dbs}", "{first.db.sql.host}", "{peers}"] }]
[[group]]
name = "db"
nodes = { min = 2, max = 3, default = 2 }
ports = { sql = 80, admin = 91 }
file = [{ path = "primary", text = "", on = "first" }]
[[group.process]]
program = "b"
args = ["{group}-{group.index}/{group.nodes}", "{index}", "{first.admin}", "{peers}"]
ready = { line = "up" }
"#;

#[test]
fn placeholders_and_files_follow_the_group_of_the_node() {
    let described = parse("s.toml".as_ref(), SHOP).unwrap();
    let spec = |node| {
        let values = Values {
            here: "/".as_ref(),
            context: &example_context(&described.ports, 4),
            node: NodeId(node),
            lists: &described.lists,
            groups: &described.groups,
            options: &[],
            with_environment: false,
        };
        node_spec(&described, &values, false)
    };
    assert_eq!(spec(1).args, ["1=127.1.1.131:91,2=127.1.1.132:91", "127.1.1.131", "n2"]);
    assert_eq!(spec(4).args, ["db-2/2", "4", "127.1.1.131:91", "n3"]);
    assert_eq!([1, 2, 3, 4].map(|node| spec(node).files.len()), [0, 0, 1, 0]);
    assert_eq!(described.ports.numbers.len(), 3);
}

#[test]
fn groups_grow_and_shrink_in_turn_within_their_ranges() {
    let described = parse("s.toml".as_ref(), SHOP).unwrap();
    let apps = |nodes| super::members(&described.groups, nodes)[0].len();
    assert_eq!((described.nodes.min, described.nodes.max), (3, 7));
    assert_eq!([3, 4, 5, 6, 7].map(apps), [1, 2, 3, 3, 4]);
}

#[test]
fn nodes_without_a_vote_tell_roles_only_if_voters_serve_too() {
    let routers = SHOP.replace("after = [\"db\"]", "votes = false");
    let replicas = routers.replace("sql = 80", "http = 80, sql = 82");
    let port = |text: &str| parse("s.toml".as_ref(), text).unwrap().groups[0].role_port;
    assert_eq!((port(&routers), port(&replicas)), (None, Some(80)));
}

#[test]
fn errors_name_their_line() {
    let db = "name = \"db\"";
    let cases = [
        ("[\"db\"]", "[\"bd\"]", 9, "no group 'bd'"),
        ("group = \"db\"", "group = \"x\"", 5, "no group 'x'"),
        ("[\"db\"]", "[\"app\"]", 9, "cycle: app after app"),
        (db, "name = \"db\"\nafter = [\"app\"]", 14, "cycle: db after app after db"),
        (db, "name = \"app\"", 13, "two groups"),
        (db, "name = \"n2\"", 13, "no name of a group"),
        (db, "name = \"db\"\nserves = true", 13, "has no port 'http'"),
        (db, "name = \"db\"\nrole-port = \"http\"", 14, "has no port 'http'"),
        ("sql = 80", "http = 8, sql = 80", 13, "another number"),
        ("after = [\"db\"]", "serves = false", 7, "no group serves"),
        ("process = [", "process = [{ name = \"web\", program = \"c\" }, ", 11, "two processes"),
        ("[[group.process]]", "[[process]]", 17, "beside [[group]]"),
        ("{ min = 2, max = 3, default = 2 }", "0", 14, "not possible"),
        ("{ min = 2, max = 3, default = 2 }", "\"two\"", 14, "is a number"),
        ("{ min = 2, max = 3, default = 2 }", "63", 13, "too many nodes"),
        ("{first.admin}", "{listen.http}", 19, "unknown placeholder"),
        ("{first.db.sql.host}", "{first.bd.sql}", 11, "unknown placeholder"),
        ("\"{node}\"", "\"{address.sql}\"", 11, "needs the port 'sql'"),
        ("ready = { line = \"up\" }", "", 18, "when the process is ready"),
    ];
    for (from, to, line, words) in cases {
        let error = parse("s.toml".as_ref(), &SHOP.replacen(from, to, 1)).unwrap_err();
        assert!(error.line == Some(line) && error.message.contains(words), "{to}: {error}");
    }
}

#[test]
fn mutated_groups_give_a_topology_or_an_error() {
    crate::mutator::mutate_text(&[SHOP], 500, |text| {
        let Ok(described) = parse("s.toml".as_ref(), text) else { return false };
        for nodes in described.nodes.min..=described.nodes.max {
            assert_eq!(super::members(&described.groups, nodes).concat().len(), usize::from(nodes));
        }
        true
    });
}

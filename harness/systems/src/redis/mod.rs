//! Clients of Redis, and of other servers that speak the protocol of Redis: registers, sets,
//! counters and queues.

mod cluster;
mod cluster_set_up;
mod primary;
mod resp;

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use tribunal_cluster::{BoxFuture, RoleSource};
use tribunal_history::{
    ErrorClass, Function, NodeId, Object, Operation, Outcome, ProcessId, Value,
};

use crate::Remark;
use crate::foreign::{Caller, Callers, ClientSetUp};
use crate::login::Login;
use crate::role_connections::{self, Answered};
use crate::stored_value::stored_value;
pub(crate) use cluster::ClusterCallers;
use primary::Nodes;
use resp::{Connection, Reply};

/// First words of errors that the server returns before it executes the command.
const NO_EFFECT_ERRORS: &[&str] = &[
    "READONLY",
    "MOVED",
    "ASK",
    "CLUSTERDOWN",
    "MASTERDOWN",
    "LOADING",
    "NOREPLICAS",
    "MISCONF",
    "OOM",
    "BUSY",
    "CROSSSLOT",
    "TRYAGAIN",
    "NOAUTH",
    "NOPERM",
    "WRONGTYPE",
    "EXECABORT",
];

/// Beginnings of errors with the word `ERR` after which the command has had no effect. Any other
/// one may be that of a proxy, which has forwarded the command and lost the reply.
const NO_EFFECT_MESSAGES: &[&str] = &[
    "ERR unknown command",
    "ERR wrong number of arguments",
    "ERR syntax error",
    "ERR value is not an integer",
    "ERR increment or decrement would overflow",
    "ERR max number of clients reached",
    // Before Redis 7, also for a write on a replica. Our scripts write in their last command.
    "ERR Error running script",
];

/// Compare-and-set. Returns the value that it saw. A missing key counts as `null`.
const CAS: &str = "local seen = redis.call('GET', KEYS[1]) \
                   if (seen or 'null') == ARGV[1] then redis.call('SET', KEYS[1], ARGV[2]) end \
                   return seen";

/// Takes all elements of a list.
const DRAIN: &str = "local all = redis.call('LRANGE', KEYS[1], 0, -1) \
                     redis.call('DEL', KEYS[1]) return all";

/// Makes clients of Redis.
#[derive(Debug)]
pub(crate) struct RedisCallers {
    object: Object,
    /// Whether a client of a replica reads there instead of at the primary.
    local_reads: bool,
    nodes: Mutex<Arc<Nodes>>,
}

impl RedisCallers {
    pub(crate) fn new(object: Object, local_reads: bool, login: Login) -> RedisCallers {
        let nodes = Mutex::new(Arc::new(Nodes::new(Vec::new(), login)));
        RedisCallers { object, local_reads, nodes }
    }

    fn nodes(&self) -> Arc<Nodes> {
        Arc::clone(&self.nodes.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Callers for RedisCallers {
    fn prepare(&self, set_up: ClientSetUp) -> BoxFuture<'static, Result<(), String>> {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        let addresses = set_up.nodes.into_iter().map(|it| it.1).collect::<Vec<_>>();
        *nodes = Arc::new(Nodes::new(addresses, nodes.login.clone()));
        Box::pin(std::future::ready(Ok(())))
    }

    fn caller(&self, _process: ProcessId, _node: NodeId, endpoint: SocketAddr) -> Box<dyn Caller> {
        let (object, local_reads, nodes) = (self.object, self.local_reads, self.nodes());
        Box::new(RedisCaller {
            object,
            endpoint,
            local_reads,
            nodes,
            connection: None,
            remark: Remark::default(),
        })
    }

    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        Box::pin(std::future::ready(self.nodes().errors()))
    }
}

struct RedisCaller {
    object: Object,
    endpoint: SocketAddr,
    local_reads: bool,
    nodes: Arc<Nodes>,
    /// Connection, and the address of its node.
    connection: Option<(Connection, SocketAddr)>,
    remark: Remark,
}

impl RedisCaller {
    /// Connects to the node. If the node is a replica and clients do not read there, connects to
    /// the primary that the replica names.
    async fn open(&self) -> std::io::Result<(Connection, SocketAddr)> {
        match self.local_reads {
            true => Ok((primary::open(self.endpoint, &self.nodes.login).await?.0, self.endpoint)),
            false => self.nodes.open_primary(self.endpoint).await,
        }
    }
}

impl Caller for RedisCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            // Keep a connection only if the server has answered on it. Otherwise a late reply could
            // be taken for the reply to the next command.
            let connection = match self.connection.take() {
                Some(connection) => Ok(connection),
                None => self.open().await,
            };
            let (mut connection, address) = match connection {
                Ok(opened) => opened,
                Err(error) => {
                    return self
                        .remark
                        .explain(Outcome::Fail(ErrorClass::ConnectionRefused), &error);
                }
            };
            let Some(words) = command(self.object, operation) else {
                return Outcome::Fail(ErrorClass::Rejected);
            };
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            match connection.command(&words).await {
                Ok(reply) => {
                    self.remark = remark(&reply, address, self.endpoint);
                    let outcome = outcome(self.object, operation, reply);
                    // After an error, connect again: the node may no longer be the primary, and
                    // then it names the new one.
                    if matches!(outcome, Outcome::Ok(_)) {
                        self.connection = Some((connection, address));
                    }
                    outcome
                }
                Err(error) => {
                    self.remark.explain(Outcome::Info(ErrorClass::ConnectionLost), &error)
                }
            }
        })
    }

    fn take_remark(&mut self) -> Remark {
        std::mem::take(&mut self.remark)
    }
}

/// Words of the command for an operation on `object`; `None` if the client does not support the
/// operation.
fn command(object: Object, operation: &Operation) -> Option<Vec<String>> {
    let Operation { function, key, value } = operation;
    let text = |value: &Value| serde_json::to_string(value).unwrap_or_default();
    let script = |script: &str, args: &[&Value]| {
        let fixed = ["EVAL".to_owned(), script.to_owned(), "1".to_owned(), text(key)];
        fixed.into_iter().chain(args.iter().map(|arg| text(arg))).collect::<Vec<_>>()
    };
    let on_key = |name: &str| Some(vec![name.to_owned(), text(key)]);
    let with_value = |name: &str| Some(vec![name.to_owned(), text(key), text(value)]);
    match (object, function) {
        (Object::Register | Object::Counter, Function::Read) => on_key("GET"),
        (Object::Register, Function::Write) => with_value("SET"),
        (Object::Register, Function::Cas) => {
            let (expected, new) = value.as_pair()?;
            Some(script(CAS, &[expected, new]))
        }
        (Object::Counter, Function::Add) => with_value("INCRBY"),
        (Object::Set, Function::Add) => with_value("SADD"),
        (Object::Set, Function::Remove) => with_value("SREM"),
        (Object::Set, Function::Contains) => with_value("SISMEMBER"),
        (Object::Set, Function::Read) => on_key("SMEMBERS"),
        (Object::Queue, Function::Enqueue) => with_value("RPUSH"),
        (Object::Queue, Function::Dequeue) => on_key("LPOP"),
        (Object::Queue, Function::Peek) => {
            Some(vec!["LINDEX".to_owned(), text(key), "0".to_owned()])
        }
        (Object::Queue, Function::Drain) => Some(script(DRAIN, &[])),
        (Object::Ids, Function::Generate) => on_key("INCR"),
        _ => None,
    }
}

/// Details of a reply from `address` to a client of the node at `endpoint`.
fn remark(reply: &Reply, address: SocketAddr, endpoint: SocketAddr) -> Remark {
    let error_text = if let Reply::Error(error) = reply { Some(error.clone()) } else { None };
    let answered_by = (address != endpoint).then(|| address.to_string());
    Remark { error_text, answered_by, ..Remark::default() }
}

/// Outcome of an operation from the server's reply.
fn outcome(object: Object, operation: &Operation, reply: Reply) -> Outcome {
    if let Reply::Error(error) = &reply {
        let word = error.split(' ').next().unwrap_or_default();
        let is_read =
            matches!(operation.function, Function::Read | Function::Contains | Function::Peek);
        let has_no_effect = NO_EFFECT_ERRORS.contains(&word)
            || NO_EFFECT_MESSAGES.iter().any(|message| error.starts_with(message))
            || (is_read && word == "ERR");
        return match has_no_effect {
            true => Outcome::Fail(ErrorClass::Rejected),
            false => Outcome::Info(ErrorClass::Protocol),
        };
    }
    let result = match (object, operation.function, reply) {
        (Object::Set, Function::Read, Reply::List(elements)) => {
            let elements: Option<Vec<Value>> = elements.into_iter().map(value).collect();
            elements.map(|mut elements| {
                elements.sort();
                Value::List(elements.into())
            })
        }
        (Object::Set, _, Reply::Int(count)) => {
            Some(Value::text(if count > 0 { "true" } else { "false" }))
        }
        (Object::Counter, Function::Read, Reply::Nil) => Some(Value::Int(0)),
        (_, Function::Cas, seen) => {
            let new = operation.value.as_pair().map(|(_expected, new)| new.clone());
            value(seen).zip(new).map(|(seen, new)| Value::pair(seen, new))
        }
        (_, Function::Write | Function::Add | Function::Enqueue, _) => {
            Some(operation.value.clone())
        }
        (_, _, reply) => value(reply),
    };
    result.map_or(Outcome::Info(ErrorClass::Protocol), Outcome::Ok)
}

/// Value in a reply; `None` if the reply contains an error.
fn value(reply: Reply) -> Option<Value> {
    match reply {
        Reply::Nil => Some(Value::Nil),
        Reply::Int(number) => Some(Value::Int(number)),
        Reply::Text(text) => Some(stored_value(text.as_bytes())),
        Reply::List(elements) => {
            let elements: Option<Vec<Value>> = elements.into_iter().map(value).collect();
            elements.map(|elements| Value::List(elements.into()))
        }
        Reply::Error(_) => None,
    }
}

/// Asks a node for its role. Redis has no terms.
pub(crate) fn role_source(login: Login) -> RoleSource {
    async fn ask(
        endpoint: SocketAddr,
        last: Option<Connection>,
        login: Login,
    ) -> Answered<Connection> {
        let mut connection = match last {
            Some(connection) => connection,
            None => Connection::open(endpoint, &login).await.ok()?,
        };
        let reply = connection.command(&["ROLE"]).await.ok()?;
        Some((connection, primary::role_in(&reply).map(|role| (role, 0))))
    }
    role_connections::role_source(move |endpoint, last| ask(endpoint, last, login.clone()))
}

#[cfg(test)]
mod tests {
    use tribunal_history::Role;

    use super::primary::primary_of;
    use super::*;

    #[test]
    fn every_supported_function_has_a_command() {
        let objects = [Object::Register, Object::Set, Object::Counter, Object::Queue, Object::Ids];
        for object in objects {
            for function in object.functions() {
                let value = Value::pair(Value::Int(1), Value::Int(2));
                let operation = Operation::new(*function, 5, value);
                assert!(command(object, &operation).is_some(), "{function} on a {object}");
            }
        }
        let acquire = Operation::new(Function::Acquire, 5, Value::Nil);
        assert_eq!(command(Object::Lock, &acquire), None);
    }

    #[test]
    fn replies_become_values_of_the_object() {
        let of = |object, function, value, reply| {
            outcome(object, &Operation::new(function, 5, value), reply)
        };
        let text = |text: &str| Reply::Text(text.into());
        let elements = Reply::List(vec![text("7"), text("3")]);
        let sorted = Value::List([Value::Int(3), Value::Int(7)].into());
        assert_eq!(of(Object::Set, Function::Read, Value::Nil, elements), Outcome::Ok(sorted));
        let zero = of(Object::Counter, Function::Read, Value::Nil, Reply::Nil);
        assert_eq!(zero, Outcome::Ok(Value::Int(0)));
        let pair = Value::pair(Value::Int(1), Value::Int(2));
        let refused = of(Object::Register, Function::Cas, pair, text("9"));
        assert_eq!(refused, Outcome::Ok(Value::pair(Value::Int(9), Value::Int(2))));
        let damaged = of(Object::Register, Function::Read, Value::Nil, text("1q"));
        assert_eq!(damaged, Outcome::Ok(Value::text("not JSON: 1q")));
        let error = |word: &str| Reply::Error(format!("{word} because"));
        let write = |reply| of(Object::Register, Function::Write, Value::Int(1), reply);
        assert!(matches!(write(error("READONLY")), Outcome::Fail(_)));
        assert!(matches!(write(error("ERR unknown command")), Outcome::Fail(_)));
        assert!(matches!(write(error("ERR")), Outcome::Info(_)));
        assert!(matches!(write(error("UNBLOCKED")), Outcome::Info(_)));
    }

    #[test]
    fn a_replica_names_its_primary() {
        let text = |text: &str| Reply::Text(text.into());
        let role = vec![text("slave"), text("127.1.2.129"), Reply::Int(6379), text("connected")];
        assert_eq!(primary_of(&Reply::List(role)), Some(("127.1.2.129", 6379)));
        assert_eq!(primary_of(&Reply::List(vec![text("master"), Reply::Int(0)])), None);
    }

    #[test]
    fn a_replica_follows_only_when_it_has_copied_its_primary() {
        let role = |words: &str| {
            primary::role_in(&Reply::List(
                words.split(' ').map(|it| Reply::Text(it.into())).collect(),
            ))
        };
        assert_eq!(role("master 0"), Some(Role::Leader));
        assert_eq!(role("slave db 6379 connected 7"), Some(Role::Follower));
        assert_eq!(role("slave db 6379 sync -1"), Some(Role::Candidate));
        assert_eq!(role("sentinel main"), None);
    }

    #[test]
    fn mutated_replies_give_an_outcome_or_an_error() {
        let examples = [
            "+OK\r\n",
            ":12\r\n",
            "$-1\r\n",
            "$5\r\n[1,2]\r\n",
            "-READONLY it is a replica\r\n",
            "*2\r\n$1\r\n7\r\n*1\r\n*1\r\n:3\r\n",
            "*4\r\n$5\r\nslave\r\n$9\r\n127.0.0.1\r\n:6379\r\n$9\r\nconnected\r\n",
        ];
        let server = crate::mock_server::MockServer::new();
        crate::mutator::mutate(&examples, 500, |bytes| {
            let ask = async |address| {
                Connection::open(address, &Login::default()).await?.command(&["PING"]).await
            };
            let Ok(reply) = server.sends(bytes, ask) else { return false };
            primary_of(&reply);
            for object in [Object::Register, Object::Set, Object::Counter, Object::Queue] {
                for function in object.functions() {
                    let value = Value::pair(Value::Int(1), Value::Int(2));
                    let got = outcome(object, &Operation::new(*function, 5, value), reply.clone());
                    let is_error = matches!(reply, Reply::Error(_));
                    assert!(is_error || !matches!(got, Outcome::Fail(_)));
                    assert!(!is_error || !matches!(got, Outcome::Ok(_)));
                }
            }
            true
        });
    }
}

//! Sets behind Redis's protocol, with a thread for each connection. Usage: HOST PORT FIXED
//!
//! The race: two first additions to a key both create its set, and the second replaces the first.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex, RwLock};

type Set = Arc<Mutex<BTreeSet<String>>>;

struct Store {
    sets: RwLock<BTreeMap<String, Set>>,
    is_fixed: bool,
}

// Without `inline(never)`, so small a program would be one function.
impl Store {
    #[inline(never)]
    fn find(&self, key: &str) -> Option<Set> {
        self.sets.read().unwrap().get(key).cloned()
    }

    #[inline(never)]
    fn create(&self, key: &str) -> Set {
        let mut sets = self.sets.write().unwrap();
        if !self.is_fixed {
            sets.remove(key);
        }
        sets.entry(key.to_owned()).or_default().clone()
    }

    #[inline(never)]
    fn add(&self, key: &str, element: &str) -> bool {
        let set = self.find(key).unwrap_or_else(|| self.create(key));
        set.lock().unwrap().insert(element.to_owned())
    }

    #[inline(never)]
    fn answer(&self, words: &[&str]) -> String {
        let with_set = |key| self.find(key).unwrap_or_default();
        let flag = |is_true| format!(":{}\r\n", u8::from(is_true));
        match *words {
            ["SADD", key, element] => flag(self.add(key, element)),
            ["SREM", key, element] => flag(with_set(key).lock().unwrap().remove(element)),
            ["SISMEMBER", key, element] => flag(with_set(key).lock().unwrap().contains(element)),
            ["SMEMBERS", key] => {
                let all = with_set(key).lock().unwrap().clone();
                let head = format!("*{}\r\n", all.len());
                all.iter().fold(head, |text, it| format!("{text}${}\r\n{it}\r\n", it.len()))
            }
            ["ROLE"] => "*1\r\n$6\r\nmaster\r\n".to_owned(),
            _ => "-ERR unknown command\r\n".to_owned(),
        }
    }
}

#[inline(never)]
fn request(lines: &mut dyn Iterator<Item = String>) -> Option<Vec<String>> {
    let count: usize = lines.next()?.strip_prefix('*')?.parse().ok()?;
    (0..count).map(|_| lines.nth(1)).collect()
}

fn serve(store: &Store, mut connection: &TcpStream) -> Option<()> {
    let mut lines = BufReader::new(connection).lines().map_while(Result::ok);
    loop {
        let words = request(&mut lines)?;
        let answer = store.answer(&Vec::from_iter(words.iter().map(String::as_str)));
        connection.write_all(answer.as_bytes()).ok()?;
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let store = &Store { sets: RwLock::default(), is_fixed: arguments[3] == "1" };
    let listener = TcpListener::bind(format!("{}:{}", arguments[1], arguments[2])).unwrap();
    std::thread::scope(|scope| {
        for connection in listener.incoming().flatten() {
            scope.spawn(move || serve(store, &connection));
        }
    });
}

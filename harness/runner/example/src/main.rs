//! Registers on the first node; the other nodes forward to it. The line `KEY VALUE` writes, the
//! line `KEY nil` reads, and the answer is the register's value.
//!
//! Arguments: address for clients, address for peers, and on other nodes the first node's address.
//! The variable `CACHE=true` plants a bug: those nodes answer reads with the last value they saw.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;
use std::{env, fs, thread};

static VALUES: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

fn main() -> io::Result<()> {
    for line in fs::read_to_string("log").unwrap_or_default().lines() {
        let (key, value) = line.split_once(' ').ok_or(io::ErrorKind::InvalidData)?;
        VALUES.lock().unwrap().insert(key.into(), value.into());
    }
    let listen = |number| TcpListener::bind(env::args().nth(number).unwrap_or_default());
    let (peers, clients) = (listen(2)?, listen(1)?);
    thread::spawn(|| accept(peers));
    accept(clients);
    Ok(())
}

fn accept(listener: TcpListener) {
    for stream in listener.incoming().flatten() {
        thread::spawn(move || serve(&stream));
    }
}

fn serve(mut stream: &TcpStream) -> io::Result<()> {
    let first = env::args().nth(3).map(TcpStream::connect).transpose()?;
    for line in BufReader::new(stream).lines() {
        let line = line?;
        let (key, value) = line.split_once(' ').ok_or(io::ErrorKind::InvalidData)?;
        let answer = match &first {
            Some(first) => forward(first, key, value)?,
            None => apply(key, value)?,
        };
        stream.write_all(format!("{answer}\n").as_bytes())?;
    }
    Ok(())
}

fn apply(key: &str, value: &str) -> io::Result<String> {
    let mut values = VALUES.lock().unwrap();
    if value != "nil" {
        let mut log = File::options().create(true).append(true).open("log")?;
        log.write_all(format!("{key} {value}\n").as_bytes())?;
        values.insert(key.into(), value.into());
    }
    Ok(values.get(key).map_or("nil", String::as_str).to_owned())
}

fn forward(mut first: &TcpStream, key: &str, value: &str) -> io::Result<String> {
    let uses_cache = value == "nil" && env::var("CACHE").is_ok_and(|it| it == "true");
    if let Some(cached) = VALUES.lock().unwrap().get(key).filter(|_| uses_cache) {
        return Ok(cached.clone());
    }
    first.write_all(format!("{key} {value}\n").as_bytes())?;
    let answer = BufReader::new(first).lines().next().ok_or(io::ErrorKind::UnexpectedEof)??;
    VALUES.lock().unwrap().insert(key.into(), answer.clone());
    Ok(answer)
}

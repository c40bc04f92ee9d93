//! The current program accepts the commands, flags, names and addresses of earlier releases.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Stdio};
use std::time::Duration;

use serde_json::Value;

use crate::release::{RELEASES, Release, SECOND};
use crate::support::Place;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// Lines of a release's list, without comments.
fn lines(release: &Release, name: &str) -> Vec<String> {
    let text = std::fs::read_to_string(release.file(name)).expect("the list");
    let lines = text.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(str::to_owned).collect()
}

#[test]
fn every_command_line_is_still_accepted() {
    let place = Place::empty();
    let mut wrong = Vec::new();
    for line in RELEASES.iter().flat_map(|release| lines(release, "calls.txt")) {
        let (kind, words) = line.split_once(' ').expect("a kind and a command line");
        let mut words: Vec<&str> = words.split(' ').collect();
        // `--help` comes last, so the program parses all flags before it and exits without a run.
        let code = if kind == "flags" { 0 } else { kind.parse().expect("an exit code") };
        words.extend((kind == "flags").then_some("--help"));
        let ended = place.call(&words);
        if ended.code != Some(code) {
            wrong.push(format!("{line}: {:?}\n{}", ended.code, ended.stderr));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_name_is_still_known() {
    let place = Place::empty();
    let listed = place.call(&["list", "--format", "json"]).exits(0).stdout;
    let now: Vec<Value> = serde_json::from_str(&listed).expect("JSON");
    let sections = |release: &Release| {
        let text = std::fs::read_to_string(release.file("names.json")).expect("the list");
        let before: Vec<Value> = serde_json::from_str(&text).expect("JSON");
        assert!(before.len() > 4, "systems, workloads, nemeses, models, bugs");
        before
    };
    for section in RELEASES.iter().flat_map(sections) {
        let same = now.iter().find(|it| it["title"] == section["title"]);
        let rows = same.and_then(|it| it["rows"].as_array()).expect("the section is there");
        let names: Vec<&str> = rows.iter().filter_map(|row| row["name"].as_str()).collect();
        for name in section["names"].as_array().expect("names") {
            let name = name.as_str().expect("text");
            assert!(names.contains(&name), "{} lacks {name}", section["title"]);
        }
    }
}

/// Server that is killed when the test ends.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn every_address_is_still_served() {
    let place = Place::of(&SECOND);
    // These write the files that the stored folder lacks.
    place.call(&["report", SECOND.stale]).exits(0);
    place.call(&["check", SECOND.stale]).exits(1);
    place.call(&["campaign", "campaign.toml"]).exits(0);
    let mut serve = place.command(&["serve", "--port", "0"]);
    let mut server = Server(serve.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap());
    let url = first_line(server.0.stdout.as_mut().expect("it is piped"));
    let host = url.trim_start_matches("http://").trim_end_matches('/');
    for line in lines(&SECOND, "routes.txt") {
        let (status, address) = line.split_once(' ').expect("a status and an address");
        let mut stream = TcpStream::connect(host).expect("the server listens");
        stream.set_read_timeout(Some(ANSWER_TIMEOUT)).expect("a timeout");
        write!(stream, "GET {address} HTTP/1.1\r\nHost: {host}\r\n\r\n").expect("the server reads");
        assert_eq!(first_line(stream).split(' ').nth(1), Some(status), "{address}");
    }
}

fn first_line(source: impl std::io::Read) -> String {
    BufReader::new(source).lines().next().expect("a line").expect("text")
}

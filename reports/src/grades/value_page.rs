//! Section of the page that follows a value. `assets/follow.js` draws it.

use std::fmt::Write as _;

use serde_json::json;

use super::Grades;
use super::value_paths::{Carrier, Receipt, ValuePath};
use crate::text::{clean, thousands};

/// Data of the section; about 2 MiB at most.
pub(crate) struct ValuePage {
    /// JSON with the names of servers and types.
    pub(crate) names: String,
    /// The values, of which the first is shown.
    pub(crate) values: Vec<ValueOption>,
}

/// A value that the reader can choose.
pub(crate) struct ValueOption {
    pub(crate) label: String,
    pub(crate) story: String,
    /// JSON with `[lacks, hops, sent, lost, told, first lost]` for each server. The last two are 0
    /// or `[from, type, sent, ended]`, in tenths of milliseconds since the client's request.
    pub(crate) receipts: String,
}

impl ValuePage {
    pub(crate) fn new(grades: &Grades, cuts: &mut Vec<String>) -> Option<ValuePage> {
        let paths = grades.has_values().then_some(&grades.paths)?;
        if let rest @ 1.. = grades.stability.elements.len() - paths.paths.len() {
            cuts.push(format!("the ways of {} more values", thousands(rest as u64)));
        }
        let option = |path: &ValuePath| {
            let (element, value) = (&path.element, path.element.value);
            let label = match element.latency {
                _ if element.lacking != 0 => format!("{value}: missing"),
                Some(latency) => format!("{value}: {} ms", thousands(latency)),
                None => format!("{value}: not stable"),
            };
            let story = format!("{value} {}. {}", element.fate(), paths.story(value).join(" "));
            ValueOption { label, story, receipts: receipts(path, paths.servers.len()) }
        };
        let [servers, types] = [&paths.servers, &paths.types]
            .map(|names| names.iter().map(|name| clean(name, 40)).collect::<Vec<_>>());
        let names = json!({ "servers": servers, "nodes": paths.nodes, "types": types }).to_string();
        Some(ValuePage { names, values: paths.paths.iter().map(option).collect() })
    }
}

fn receipts(ValuePath { element, receipts }: &ValuePath, servers: usize) -> String {
    let mut out = String::new();
    for (server, Receipt { told, hops, sent, lost, first_lost }) in
        receipts.iter().take(servers).enumerate()
    {
        let lacks = element.lacking.checked_shr(server as u32).unwrap_or(0) & 1;
        out.push(if server == 0 { '[' } else { ',' });
        let _ = write!(out, "[{lacks},{hops},{sent},{lost}");
        for carrier in [told, first_lost] {
            let Some(Carrier { from, kind, sent, ended }) = carrier else {
                out.push_str(",0");
                continue;
            };
            let [sent, ended] = [sent, ended].map(|it| it.since(element.origin.1).0 / 100_000);
            let _ = write!(out, ",[{from},{kind},{sent},{ended}]");
        }
        out.push(']');
    }
    out + "]"
}

//! Syncs and log lines between the messages of a virtual run.

use std::ops::RangeInclusive;

use tribunal_history::{FileSync, Nanos, NodeId};

use crate::text::{clean, counted};

/// Maximum number of syncs that are drawn, and of log lines.
const DRAWN_MAX: usize = 120;
/// Maximum length of a remark, in characters.
const CHARS_MAX: usize = 300;

/// Text at a node's line.
pub(crate) struct Remark {
    pub(super) time: Nanos,
    pub(super) node: NodeId,
    pub(super) words: String,
    /// End of a sync's bar; `None` for a log line.
    pub(super) until: Option<Nanos>,
}

/// Remarks of a diagram, and sentences about those that are left out.
#[derive(Default)]
pub(crate) struct Remarks {
    pub(super) drawn: Vec<Remark>,
    pub(super) omissions: Vec<String>,
}

impl Remarks {
    /// The last syncs and lines that touch the span.
    pub(super) fn new(
        syncs: &[FileSync],
        lines: &[(Nanos, NodeId, String)],
        span: &RangeInclusive<Nanos>,
    ) -> Remarks {
        let mut remarks = Remarks::default();
        let syncs = syncs.iter().filter(|it| span.contains(&it.ended.unwrap_or(it.began)));
        remarks.add(syncs.map(of_sync).collect(), ["earlier sync", "earlier syncs"]);
        let lines = lines.iter().filter(|it| span.contains(&it.0)).map(|(time, node, line)| {
            let words = format!("logs: {}", clean(line, CHARS_MAX));
            Remark { time: *time, node: *node, words, until: None }
        });
        remarks.add(lines.collect(), ["earlier log line", "earlier log lines"]);
        remarks
    }

    fn add(&mut self, mut all: Vec<Remark>, [one, many]: [&str; 2]) {
        all.sort_by_key(|it| it.time);
        let skipped = all.len().saturating_sub(DRAWN_MAX);
        if skipped > 0 {
            self.omissions.push(format!("Not shown: {}.", counted(skipped as u64, one, many)));
        }
        self.drawn.extend(all.into_iter().skip(skipped));
    }
}

fn of_sync(sync: &FileSync) -> Remark {
    let result = match (sync.ended, &sync.error) {
        (None, _) => "does not return".to_owned(),
        (_, Some(error)) => format!("fails with {}", clean(error, 20)),
        (Some(ended), None) => ended.since(sync.began).to_string(),
    };
    let words = format!("{} ({result})", clean(&sync.label, CHARS_MAX));
    Remark { time: sync.began, node: sync.node, words, until: sync.ended.or(Some(sync.began)) }
}

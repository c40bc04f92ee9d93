//! Clues and rows in words, for the page and the terminal.

use tribunal_history::{Digest, Nanos, NodeId};

use super::LogReport;
use super::baseline::FaultMatch;
use super::clues::{AgainstRuns, Clue, Clues};
use super::merged::{Merged, Row};
use crate::text::{clean, counted, escaped, listed, seconds, thousands};

/// Maximum length of a line in the page and in a clue, in characters.
const TEXT_MAX: usize = 500;
/// Maximum size of the escaped texts of all rows of a page, in bytes.
const BYTES_MAX: usize = 768 << 10;
/// Maximum number of nodes that a clue names.
const NODES_MAX: usize = 9;

pub(crate) struct ClueView {
    pub(crate) change: &'static str,
    pub(crate) text: String,
    pub(crate) counts: String,
    /// Id of the kind, if some row has it.
    pub(crate) link: Option<String>,
}

/// Clues under a sentence that says what was compared.
pub(crate) struct ClueList {
    pub(crate) heading: String,
    pub(crate) clues: Vec<ClueView>,
    /// Number of clues at the top of the page.
    pub(crate) top: usize,
}

pub(crate) struct RowView {
    pub(crate) time: String,
    pub(crate) node: String,
    pub(crate) source: &'static str,
    pub(crate) text: String,
    pub(crate) repeats: String,
    pub(crate) kind: String,
    /// Milliseconds of the first and the last event; empty if they are not recorded.
    pub(crate) span: String,
}

/// The page's parts about logs.
pub(crate) struct LogPage {
    pub(crate) extent: String,
    /// Empty for a run that passed.
    pub(crate) lists: Vec<ClueList>,
    pub(crate) nodes: Vec<NodeId>,
    pub(crate) rows: Vec<RowView>,
    pub(crate) left_out: Option<String>,
}

impl LogPage {
    /// `None` if the nodes logged nothing.
    pub(crate) fn new(report: &LogReport, nodes: u16) -> Option<LogPage> {
        let LogReport { clues, merged, .. } = report;
        let rows = |most| Vec::from_iter(merged.rows.iter().map(|it| it.view(most)));
        let fits = |rows: &Vec<RowView>| {
            rows.iter().map(|it| escaped(&it.text).len()).sum::<usize>() <= BYTES_MAX
        };
        let mut lists = if clues.is_on_page { report.lists() } else { Vec::new() };
        if let [runs, peers] = &mut lists[..] {
            // The top of the page has no room to show a line twice.
            let top = runs.clues.iter().take(runs.top);
            peers.clues.sort_by_key(|clue| top.clone().any(|it| it.text == clue.text));
        }
        (clues.lines > 0).then(|| LogPage {
            extent: clues.extent(),
            lists,
            nodes: NodeId::all(nodes).collect(),
            rows: [TEXT_MAX, 200].into_iter().map(rows).find(fits).unwrap_or_else(|| rows(30)),
            left_out: merged.left_out(),
        })
    }

    pub(crate) fn has_clues(&self) -> bool {
        self.lists.iter().any(|it| !it.clues.is_empty())
    }
}

impl LogReport {
    pub(super) fn lists(&self) -> Vec<ClueList> {
        let runs = &self.clues.against_runs;
        let views = |clues: &[Clue], others| {
            clues.iter().map(|it| it.view(others, runs.failing, &self.merged)).collect()
        };
        let clues = views(&runs.clues, "passing runs");
        let mut lists = vec![ClueList { heading: runs.heading(), clues, top: 4 }];
        lists.extend(self.clues.against_peers.iter().map(|it| {
            let peers = listed(&Vec::from_iter(it.peers.iter().map(NodeId::to_string)));
            let heading = format!("{} compared with {peers}{}", it.node, ending(&it.clues));
            ClueList { heading, clues: views(&it.clues, "peers"), top: 2 }
        }));
        lists
    }
}

const fn ending(clues: &[Clue]) -> &'static str {
    if clues.is_empty() { ": no kind of line stands out." } else { ":" }
}

impl Clues {
    pub(super) fn extent(&self) -> String {
        let kinds = counted(self.kinds as u64, "kind", "kinds");
        let partial = match self.partial {
            true => "; counts may be too low, because a log was cut or has too many kinds",
            false => "",
        };
        format!("{} of {kinds}{partial}", counted(self.lines, "line", "lines"))
    }
}

impl AgainstRuns {
    fn heading(&self) -> String {
        let faults = match self.faults {
            None => return "No passing run of this system is stored for a comparison.".into(),
            Some(FaultMatch::Same) => "the same kinds of fault",
            Some(FaultMatch::More) => "further kinds of fault",
            Some(FaultMatch::Other) => "other faults, so the faults alone may explain a difference",
        };
        let runs = counted(self.passing.len() as u64, "passing run", "passing runs");
        let setup = if self.same_setup { "" } else { "other settings or files and " };
        format!("Compared with {runs} that had {setup}{faults}{}", ending(&self.clues))
    }
}

impl Clue {
    fn view(&self, others: &str, failing: usize, merged: &Merged) -> ClueView {
        let on = |(node, count): (&NodeId, &u64)| format!("{} on {node}", thousands(*count));
        let mut here: Vec<String> = self.nodes.iter().map(on).collect();
        if here.is_empty() || here.len() > NODES_MAX {
            here = vec![format!("{} here", thousands(self.count))];
        }
        here.extend(self.first.map(|it| format!("first at {}", seconds(it))));
        let having = self.others.iter().copied().filter(|it| *it > 0);
        let share = format!("{} of {} {others}", having.clone().count(), self.others.len());
        let there = match having.clone().min().zip(having.max()) {
            None => format!("in {share}"),
            Some((least, most)) if least == most => format!("{} each in {share}", thousands(most)),
            Some((least, most)) => format!("{}–{} in {share}", thousands(least), thousands(most)),
        };
        let mut parts = vec![here.join(", "), there];
        let scaled = self.expected.filter(|it| self.others.iter().any(|other| other != it));
        parts
            .extend(scaled.map(|it| format!("{} at their rate per start or fault", thousands(it))));
        let alike = |count| format!("likewise in {count} of {failing} other failing runs");
        parts.extend(self.failing_alike.map(alike));
        let kind = Digest::of(self.kind.as_bytes());
        ClueView {
            change: self.change.words(),
            text: clean(self.example.as_ref().unwrap_or(&self.kind), TEXT_MAX),
            counts: parts.join("; "),
            link: merged.rows.iter().any(|it| it.kind == Some(kind)).then(|| kind.to_string()),
        }
    }
}

impl Merged {
    pub(super) fn left_out(&self) -> Option<String> {
        let around = self.around.map_or("the end".into(), seconds);
        let rest = thousands(self.rows_left_out);
        (self.rows_left_out > 0)
            .then(|| format!("These are the rows nearest to {around}, without {rest} more"))
    }
}

impl Row {
    pub(super) fn view(&self, chars_max: usize) -> RowView {
        let until = self.until.map(|it| format!(" until {}", seconds(it))).unwrap_or_default();
        let span = |(from, to): (Nanos, Nanos)| format!("{} {}", from.as_millis(), to.as_millis());
        RowView {
            time: self.time.map_or("?".into(), seconds),
            node: self.node.map(|it| it.to_string()).unwrap_or_default(),
            source: self.source.word(),
            text: clean(&self.text, chars_max),
            repeats: match self.count - 1 {
                0 => String::new(),
                more => format!(" (+{} like it{until})", thousands(more)),
            },
            kind: self.kind.map(|it| it.to_string()).unwrap_or_default(),
            span: self.time.zip(self.until).map(span).unwrap_or_default(),
        }
    }
}

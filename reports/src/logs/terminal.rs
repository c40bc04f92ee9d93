//! Text of `tribunal logs`.

use super::LogReport;
use super::view::RowView;
use crate::text::clean;

impl LogReport {
    /// The merged rows, one a line.
    pub fn rows_text(&self) -> String {
        let rows = self.merged.rows.iter().map(|row| {
            let RowView { time, node, source, text, repeats, .. } = row.view(usize::MAX);
            format!("{time:>10}  {node:3} {source:9}  {text}{repeats}")
        });
        let mut lines: Vec<String> = rows.collect();
        if lines.is_empty() {
            lines.push("No row matches.".into());
        }
        lines.extend(self.merged.left_out().map(|it| it + "; raise --limit, or filter them."));
        lines.join("\n")
    }

    /// The first `count` clues of each comparison.
    pub fn clues_text(&self, count: usize) -> String {
        let run = clean(&self.run_id, 80);
        if self.clues.lines == 0 {
            return format!("Run {run} has no log lines.");
        }
        let mut lines = vec![format!("Run {run} logged {}.", self.clues.extent())];
        for list in self.lists() {
            lines.push(format!("\n{}", list.heading));
            for clue in list.clues.iter().take(count) {
                lines
                    .push(format!("  {:10}  {}\n{:14}{}", clue.change, clue.text, "", clue.counts));
            }
            if list.clues.len() > count {
                lines.push("  --clues lists more".into());
            }
        }
        lines.join("\n")
    }
}

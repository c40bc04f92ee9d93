//! Layout of tables for a terminal. Each character takes one column.

use std::ops::Range;

use crate::style::Style;

/// Space between columns.
const GAP: &str = "  ";

/// Pads each cell to the width of its column. The columns `figures` are aligned at the right.
/// A row that has fewer cells than the first gets empty ones.
pub fn align(rows: &mut [Vec<String>], figures: Range<usize>) {
    let columns = rows.first().map_or(0, Vec::len);
    for row in rows.iter_mut() {
        row.resize(row.len().max(columns), String::new());
    }
    for column in 0..columns {
        let width = rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
        for row in rows.iter_mut() {
            let cell = &mut row[column];
            let padding = " ".repeat(width - cell.chars().count());
            cell.insert_str(if figures.contains(&column) { 0 } else { cell.len() }, &padding);
        }
    }
}

/// Line of an aligned row, without spaces at its end.
pub(crate) fn joined(row: &[String]) -> String {
    row.join(GAP).trim_end().to_owned()
}

/// Appends an aligned row as an indented line.
pub fn push_row(out: &mut String, row: &[String]) {
    out.push_str(&format!("  {}\n", joined(row)));
}

/// Colours the verdict in an aligned cell. *Valid* stays plain, so that the others stand out.
pub(crate) fn paint_verdict(cell: &mut String, class: &str, style: Style) {
    if class != "valid" {
        let (verdict, padding) = cell.split_at(cell.trim_end().len());
        *cell = style.paint(class, verdict) + padding;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_may_be_shorter_or_longer_than_the_first() {
        let row = |text: &str| text.split(' ').map(str::to_owned).collect::<Vec<_>>();
        let mut rows = ["a b", "ccc", "d e f"].map(row);
        align(&mut rows, 0..0);
        assert_eq!(rows.map(|row| joined(&row)), ["a    b", "ccc", "d    e  f"]);
    }

    #[test]
    fn colours_and_long_encodings_take_no_width() {
        let rows = [["verdict", "runs", "what"], ["✗ no", "7", ""]];
        let mut rows = rows.map(|row| row.map(str::to_owned).to_vec());
        align(&mut rows, 1..2);
        paint_verdict(&mut rows[1][0], "invalid", Style { color: true });
        assert_eq!(joined(&rows[0]), "verdict  runs  what");
        assert_eq!(joined(&rows[1]), "\x1b[1;31m✗ no\x1b[0m        7");
    }
}

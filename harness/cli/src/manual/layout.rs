//! Layout of blocks in a terminal of a given width.

use anstyle::Style;

use super::block::Block;
use super::inline::{References, Styled, ansi, plain, styled};

/// Space between the columns of a table.
const GAP: &str = "  ";
/// Width to which a column with longer cells may be wrapped. A table that needs narrower columns
/// becomes a list.
const COLUMN_WIDTH_MIN: usize = 18;

/// Text of the blocks, with styles. Only code and single words can be wider than `width`: a
/// wrapped command could not be copied.
pub(super) fn render(blocks: &[Block], width: usize, references: References<'_>) -> String {
    let text = |text: &str| styled(text, Style::new(), references);
    let mut lines = Vec::new();
    let mut follows_item = false;
    for block in blocks {
        let is_item = matches!(block, Block::Item { .. });
        let continues_list = is_item && follows_item;
        if !lines.is_empty() && !continues_list {
            lines.push(String::new());
        }
        follows_item = is_item;
        lines.extend(match block {
            Block::Heading { level, text } => {
                heading(*level, &styled(text, Style::new().bold(), references), width)
            }
            Block::Paragraph(words) => hanging("", &text(words), width),
            Block::Item { marker, text: words } => hanging(marker, &text(words), width),
            Block::Quote(words) => hanging("    ", &text(words), width),
            Block::Code(code) => code.iter().map(|line| format!("    {line}")).collect::<Vec<_>>(),
            Block::Table { rows, right } => table(&cells(rows, references), right, width),
        });
    }
    lines.iter().flat_map(|line| [line.trim_end(), "\n"]).collect()
}

fn heading(level: usize, text: &Styled, width: usize) -> Vec<String> {
    let mut lines = hanging("", text, width);
    let rule = ["═", "─", "╌"].get(level.saturating_sub(1));
    lines.extend(rule.map(|rule| rule.repeat(text.len().min(width))));
    lines
}

/// Wrapped text after a marker, with the further lines indented as far.
fn hanging(marker: &str, text: &Styled, width: usize) -> Vec<String> {
    let indentation = " ".repeat(marker.len());
    let line = |(place, line): (usize, &Styled)| {
        format!("{}{}", if place == 0 { marker } else { &indentation }, ansi(line))
    };
    wrap(text, width.saturating_sub(marker.len())).iter().enumerate().map(line).collect()
}

fn words(text: &Styled) -> impl Iterator<Item = &[(char, Style)]> {
    text.split(|it| it.0 == ' ').filter(|word| !word.is_empty())
}

/// Fills each line with as many words as fit, and at least one.
fn wrap(text: &Styled, width: usize) -> Vec<Styled> {
    let mut lines: Vec<Styled> = Vec::new();
    for word in words(text) {
        match lines.last_mut().filter(|line| line.len() + 1 + word.len() <= width) {
            Some(line) => {
                line.push((' ', Style::new()));
                line.extend(word);
            }
            None => lines.push(word.to_vec()),
        }
    }
    lines
}

/// Styled cells of a table, with as many in each row as the header has.
fn cells(rows: &[Vec<String>], references: References<'_>) -> Vec<Vec<Styled>> {
    let columns = rows.first().map_or(0, Vec::len);
    let row = |(place, row): (usize, &Vec<String>)| {
        let style = if place == 0 { Style::new().bold() } else { Style::new() };
        let cell = |column: usize| row.get(column).map_or("", String::as_str);
        (0..columns).map(|column| styled(cell(column), style, references)).collect::<Vec<_>>()
    };
    rows.iter().enumerate().map(row).collect()
}

fn table(rows: &[Vec<Styled>], right: &[bool], width: usize) -> Vec<String> {
    let Some((header, body)) = rows.split_first() else { return Vec::new() };
    let Some(widths) = column_widths(header, body, width) else { return list(header, body, width) };
    let mut lines = table_row(header, &widths, right);
    lines.push(widths.iter().map(|width| "─".repeat(*width)).collect::<Vec<_>>().join(GAP));
    lines.extend(body.iter().flat_map(|row| table_row(row, &widths, right)));
    lines
}

/// Widths of the columns; `None` if they do not fit. Each column gets what it needs at least, and
/// then the narrowest ones that still wrap grow.
fn column_widths(header: &[Styled], body: &[Vec<Styled>], width: usize) -> Option<Vec<usize>> {
    let (mut widths, mut unwrapped) = (Vec::new(), Vec::new());
    for (column, title) in header.iter().enumerate() {
        let cells = || body.iter().map(|row| &row[column]);
        let longest = cells().map(Vec::len).max().unwrap_or(0);
        let word = cells().chain([title]).flat_map(words).map(<[_]>::len).max().unwrap_or(0);
        widths.push(longest.min(COLUMN_WIDTH_MIN).max(word));
        unwrapped.push(longest.max(title.len()));
    }
    let gaps = GAP.len() * header.len().saturating_sub(1);
    for _ in 0..width.checked_sub(widths.iter().sum::<usize>() + gaps)? {
        let wrapped = (0..widths.len()).filter(|column| widths[*column] < unwrapped[*column]);
        let Some(column) = wrapped.min_by_key(|column| widths[*column]) else { break };
        widths[column] += 1;
    }
    Some(widths)
}

fn table_row(row: &[Styled], widths: &[usize], right: &[bool]) -> Vec<String> {
    let cells: Vec<_> = row.iter().zip(widths).map(|(cell, width)| wrap(cell, *width)).collect();
    let part = |column: usize, line: usize| {
        let text = cells[column].get(line).map_or(&[][..], Vec::as_slice);
        let padding = " ".repeat(widths[column].saturating_sub(text.len()));
        let is_right = right.get(column) == Some(&true);
        if is_right { [padding, ansi(text)].concat() } else { [ansi(text), padding].concat() }
    };
    let line = |line| (0..cells.len()).map(|it| part(it, line)).collect::<Vec<_>>().join(GAP);
    (0..cells.iter().map(Vec::len).max().unwrap_or(0)).map(line).collect()
}

/// Table as a list with an item for each row, in which each cell follows its title. A long cell
/// begins a line; short ones, such as numbers, continue it.
fn list(header: &[Styled], body: &[Vec<Styled>], width: usize) -> Vec<String> {
    let mut lines = Vec::new();
    for row in body {
        let mut parts: Vec<Styled> = Vec::new();
        for (title, cell) in header.iter().zip(row).filter(|(_, cell)| !cell.is_empty()) {
            let colon = plain(if title.is_empty() { "" } else { ": " }, Style::new());
            let text = [title.as_slice(), &colon, cell].concat();
            match parts.last_mut().filter(|_| cell.len() <= COLUMN_WIDTH_MIN) {
                Some(part) => part.extend([plain("; ", Style::new()), text].concat()),
                None => parts.push(text),
            }
        }
        for (place, part) in parts.iter().enumerate() {
            lines.extend(hanging(if place == 0 { "- " } else { "  " }, part, width));
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manual::block::parse;

    fn shown(page: &str, width: usize) -> String {
        anstream::adapter::strip_str(&render(&parse(page), width, &|_| None)).to_string()
    }

    #[test]
    fn text_wraps_and_code_does_not() {
        let page = "## Ab\n\n- one two three\n- four\n\n```\none two three\n```";
        assert_eq!(shown(page, 10), "Ab\n──\n\n- one two\n  three\n- four\n\n    one two three\n");
    }

    #[test]
    fn a_table_wraps_its_cells_or_becomes_a_list() {
        let page = "| Size | Note |\n|--:|---|\n| 7 | a cell that is too long to fit |\n| 12 |";
        let table = "Size  Note\n────  ──────────────────\n   7  a cell that is too\n      \
                     long to fit\n  12\n";
        assert_eq!(shown(page, 24), table);
        let list = "- Size: 7\n  Note: a cell that is\n  too long to fit\n- Size: 12\n";
        assert_eq!(shown(page, 23), list);
        let numbers = "| Operations | Clients |\n|---|---|\n| 1 | 2 |";
        assert_eq!(shown(numbers, 16), "- Operations: 1;\n  Clients: 2\n");
    }

    #[test]
    fn mutated_pages_are_laid_out_in_any_width() {
        let example = "# A `b`\n\n## C\n\n**d *e* f** \\* [g `]`](h.md#i) ![j](k) é\n70. l\n\n\
            - m\n  n\n  1. o\n\n> p\n> q\n\n```sh\nr\n```\n\n\
            | s | t |\n|---|--:|\n| u \\| v | a cell that is too long to fit |\n| 1 |\n";
        crate::mutator::mutate_text(&[example], 300, |page| {
            let blocks = parse(page);
            let shown = |width| render(&blocks, width, &|target| Some(target.to_owned()));
            [0, 7, 30, 200].into_iter().all(|width| !shown(width).is_empty())
        });
    }
}

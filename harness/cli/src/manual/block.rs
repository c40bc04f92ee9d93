//! Blocks of the Markdown that the manual uses. Other syntax stays text.

/// Part of a page. Its texts still have their inline marks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Block {
    /// Heading; the title has level 1.
    Heading { level: usize, text: String },
    /// Paragraph, with its lines joined.
    Paragraph(String),
    /// Item of a list. `marker` has its indentation and a final space, as in `  1. `.
    Item { marker: String, text: String },
    /// Quotation, with its lines joined.
    Quote(String),
    /// Lines between fences.
    Code(Vec<String>),
    /// Table with the header as its first row. `right` marks the columns that align to the right.
    Table { rows: Vec<Vec<String>>, right: Vec<bool> },
}

/// Divides a page into blocks, in one pass over its lines.
pub(super) fn parse(page: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut lines = page.lines();
    let mut follows_blank = true;
    while let Some(line) = lines.next() {
        let text = line.trim();
        let open = blocks.last_mut().filter(|_| !follows_blank);
        follows_blank = text.is_empty();
        if text.is_empty() {
            continue;
        }
        let block = if text.starts_with("```") {
            let code = lines.by_ref().take_while(|line| !line.trim_start().starts_with("```"));
            Block::Code(code.map(str::to_owned).collect::<Vec<_>>())
        } else {
            begun_by(line)
        };
        if let Some(block) = join(open, block) {
            blocks.push(block);
        }
    }
    blocks
}

/// Block that a line is on its own.
fn begun_by(line: &str) -> Block {
    let text = line.trim();
    let (word, rest) = text.split_once(' ').unwrap_or((text, ""));
    let is_number = word.strip_suffix('.').is_some_and(|it| it.parse::<u8>().is_ok());
    if text.starts_with('|') {
        Block::Table { rows: vec![cells(text)], right: Vec::new() }
    } else if word.chars().all(|it| it == '#') {
        Block::Heading { level: word.len(), text: rest.to_owned() }
    } else if word == ">" {
        Block::Quote(rest.to_owned())
    } else if word == "-" || word == "*" || is_number {
        let indentation = &line[..line.len() - line.trim_start().len()];
        Block::Item { marker: format!("{indentation}{word} "), text: rest.to_owned() }
    } else {
        Block::Paragraph(text.to_owned())
    }
}

/// Adds a line to the block directly before it. Returns the line's block if it begins a new one.
fn join(open: Option<&mut Block>, line: Block) -> Option<Block> {
    match (open, line) {
        (Some(Block::Paragraph(text) | Block::Item { text, .. }), Block::Paragraph(more))
        | (Some(Block::Quote(text)), Block::Quote(more) | Block::Paragraph(more)) => {
            *text += &format!(" {more}");
        }
        // A wrapped sentence may end with a number. Only `1.` begins a list within a paragraph.
        (Some(Block::Paragraph(text)), Block::Item { marker, text: more })
            if !matches!(marker.trim(), "-" | "*" | "1.") =>
        {
            *text += &format!(" {marker}{more}");
        }
        (Some(Block::Table { rows, right }), Block::Table { rows: more, .. }) => {
            if right.is_empty() {
                *right = more.iter().flatten().map(|rule| rule.ends_with(':')).collect::<Vec<_>>();
            } else {
                rows.extend(more);
            }
        }
        (_, line) => return Some(line),
    }
    None
}

/// Cells of a row. `\|` is a bar within a cell.
fn cells(row: &str) -> Vec<String> {
    let row = row.replace("\\|", "\0");
    let row = row.strip_prefix('|').unwrap_or(&row);
    let row = row.strip_suffix('|').unwrap_or(row);
    row.split('|').map(|cell| cell.trim().replace('\0', "|")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrapped_lines_join_their_block() {
        let item =
            |marker: &str, text: &str| Block::Item { marker: marker.into(), text: text.into() };
        let expected = [
            Block::Paragraph("exit code 70. Then".into()),
            item("- ", "a b"),
            item("  1. ", "c"),
            Block::Quote("d e".into()),
        ];
        assert_eq!(parse("exit code\n70. Then\n- a\n  b\n  1. c\n\n> d\n> e"), expected);
    }

    #[test]
    fn code_keeps_lines_that_look_like_markdown() {
        let code = Block::Code(vec!["# a".into(), String::new(), "| b".into()]);
        assert_eq!(parse("```sh\n# a\n\n| b\n```\nc"), [code, Block::Paragraph("c".into())]);
    }

    #[test]
    fn a_table_keeps_empty_cells_and_escaped_bars() {
        let rows = vec![vec![String::new(), "n".into()], vec!["a|b".into(), "1".into()]];
        let table = Block::Table { rows, right: vec![false, true] };
        assert_eq!(parse("| | n |\n|---|--:|\n| a\\|b | 1 |"), [table]);
    }
}

//! Marks within a line of Markdown: code, emphasis, links and escapes.

use anstyle::{AnsiColor, Style};

/// Function that gives the text for the target of a link; `None` shows only the link's label.
pub(super) type References<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Text in which each character has a style and takes one column.
pub(super) type Styled = Vec<(char, Style)>;

/// Replaces the marks of `text` by styles. Code keeps its quotes, so that it also stands out
/// without colours. A mark without an end stays text.
pub(super) fn styled(text: &str, style: Style, references: References<'_>) -> Styled {
    let mut result = Styled::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let after = &rest[first.len_utf8()..];
        if first == '\\' && after.starts_with(|it: char| it.is_ascii_punctuation()) {
            result.extend(plain(&after[..1], style));
            rest = &after[1..];
        } else if let Some((code, after)) = enclosed(rest, "`") {
            let colour = style.fg_color(Some(AnsiColor::Cyan.into()));
            result.extend(plain(&format!("`{code}`"), colour));
            rest = after;
        } else if let Some((inner, after)) = enclosed(rest, "**") {
            result.extend(styled(inner, style.bold(), references));
            rest = after;
        } else if let Some((inner, after)) = enclosed(rest, "*") {
            result.extend(styled(inner, style.italic(), references));
            rest = after;
        } else if let Some((label, target, after)) = link(rest) {
            result.extend(plain(if first == '!' { "Picture: " } else { "" }, style));
            result.extend(styled(label, style, references));
            if let Some(reference) = references(target) {
                result.extend(plain(&format!(" ({reference})"), Style::new().dimmed()));
            }
            rest = after;
        } else {
            result.push((first, style));
            rest = after;
        }
    }
    result
}

/// Text with one style, whatever marks it has.
pub(super) fn plain(text: &str, style: Style) -> Styled {
    text.chars().map(|character| (character, style)).collect::<Vec<_>>()
}

/// Text with the escape sequences of its styles.
pub(super) fn ansi(text: &[(char, Style)]) -> String {
    let part = |part: &[(char, Style)]| {
        let (characters, style) = (part.iter().map(|it| it.0).collect::<String>(), part[0].1);
        format!("{style}{characters}{style:#}")
    };
    text.chunk_by(|a, b| a.1 == b.1).map(part).collect()
}

/// Text between a `mark` at the beginning and the next one outside code, and the text after it.
fn enclosed<'a>(text: &'a str, mark: &str) -> Option<(&'a str, &'a str)> {
    let text = text.strip_prefix(mark).filter(|it| mark == "`" || !it.starts_with([' ', '*']))?;
    let (end, _) = text.match_indices(mark).find(|(end, _)| is_outside_code(&text[..*end]))?;
    Some((&text[..end], &text[end + mark.len()..]))
}

/// Whether the place after `before` is outside code.
fn is_outside_code(before: &str) -> bool {
    before.matches('`').count().is_multiple_of(2)
}

/// Label and target of the link or picture at the beginning, and the text after it.
fn link(text: &str) -> Option<(&str, &str, &str)> {
    let text = text.strip_prefix('!').unwrap_or(text).strip_prefix('[')?;
    let (end, _) = text.match_indices(']').find(|(end, _)| is_outside_code(&text[..*end]))?;
    let (target, after) = text[end..].strip_prefix("](")?.split_once(')')?;
    Some((&text[..end], target, after))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        styled(text, Style::new(), &|it| Some(it.to_uppercase())).iter().map(|it| it.0).collect()
    }

    #[test]
    fn marks_are_replaced() {
        assert_eq!(shown("**a** *b `*`* R\\*"), "a b `*` R*");
        assert_eq!(
            shown("[a, b] or [`[[c]]`](d), ![e](f)"),
            "[a, b] or `[[c]]` (D), Picture: e (F)"
        );
        assert_eq!(ansi(&styled("a **b**", Style::new(), &|_| None)), "a \x1b[1mb\x1b[0m");
    }

    #[test]
    fn code_and_marks_without_an_end_stay_text() {
        for text in ["`**a** [b](c) \\*`", "2 * 3 * 4", "*a", "`a", "[a](b", "é\\", "**", "!"] {
            assert_eq!(shown(text), text);
        }
    }
}

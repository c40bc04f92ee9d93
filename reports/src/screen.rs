//! The terminal for which a result is laid out.

use textwrap::{Options, WordSplitter};

use crate::Style;

/// Colours, width and detail of terminal text.
#[derive(Clone, Copy, Debug)]
pub struct Screen {
    /// Colours.
    pub style: Style,
    /// Number of columns; `None` for a file or a pipe, whose lines must stay whole for searches.
    pub width: Option<usize>,
    /// Whether the reader has asked for all details.
    pub is_verbose: bool,
}

impl Screen {
    /// A file or a pipe.
    pub const fn file(style: Style, is_verbose: bool) -> Screen {
        Screen { style, width: None, is_verbose }
    }

    /// Lines with `start` and then `text`, which goes on below its own beginning. No word is split.
    pub fn lines(self, start: &str, text: &str) -> String {
        let Some(width) = self.width else { return format!("{start}{text}\n") };
        let indent = " ".repeat(start.chars().count());
        let options = Options::new(width).initial_indent(start).subsequent_indent(&indent);
        let options = options.break_words(false).word_splitter(WordSplitter::NoHyphenation);
        textwrap::fill(text, options) + "\n"
    }

    /// Lines with a label of up to eight letters, and its text.
    pub fn fact(self, label: &str, text: &str) -> String {
        self.lines(&format!("  {label:9}"), text)
    }

    /// As [`Screen::fact`], for a command or an address. It stays one line, to be copied.
    pub fn whole_fact(self, label: &str, text: &str) -> String {
        Screen { width: None, ..self }.fact(label, text)
    }

    /// As [`Screen::lines`], in the colour of a class.
    pub(crate) fn painted(self, class: &str, start: &str, text: &str) -> String {
        self.style.paint(class, self.lines(start, text).trim_end()) + "\n"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fact_goes_on_below_its_text_and_a_command_stays_whole() {
        let screen = Screen { style: Style::PLAIN, width: Some(24), is_verbose: false };
        let text = "raise the --time-limit";
        assert_eq!(screen.fact("next", text), "  next     raise the\n           --time-limit\n");
        assert_eq!(screen.whole_fact("next", text), format!("  next     {text}\n"));
    }
}

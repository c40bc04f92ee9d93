//! Writes SVG with escaped text, short numbers, and always a title and a description.
//!
//! Drawings contain no colours. Their elements have classes, and `page.css` sets the colours, so
//! that one drawing suits light, dark and forced colours and print.

use std::fmt::Write as _;

use crate::text::escaped;

/// An unfinished drawing.
pub(crate) struct Svg {
    out: String,
}

/// Part of a text that is at the text's coordinates.
#[derive(Clone, Copy)]
pub(crate) enum Anchor {
    Start,
    Middle,
    End,
}

impl Svg {
    /// Returns an empty drawing of this size in pixels. `id` must be unique in the page.
    /// `description` is for readers who cannot see the drawing.
    pub(crate) fn new(id: &str, size: (f64, f64), title: &str, description: &str) -> Svg {
        let (width, height) = (number(size.0), number(size.1));
        let mut out = format!(
            "<svg id=\"{id}\" role=\"img\" aria-labelledby=\"{id}-title {id}-desc\" \
             width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\">\n"
        );
        let _ = writeln!(out, "<title id=\"{id}-title\">{}</title>", escaped(title));
        let _ = writeln!(out, "<desc id=\"{id}-desc\">{}</desc>", escaped(description));
        Svg { out }
    }

    /// Adds a rectangle. `title` appears when the pointer is on it, unless it is empty.
    pub(crate) fn rect(&mut self, corner: (f64, f64), size: (f64, f64), class: &str, title: &str) {
        let _ = write!(
            self.out,
            "<rect class=\"{class}\" x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\"",
            number(corner.0),
            number(corner.1),
            number(size.0.max(0.0)),
            number(size.1.max(0.0)),
        );
        self.close("rect", title);
    }

    /// Adds a path with these commands, unless they are empty.
    pub(crate) fn path(&mut self, commands: &str, class: &str, title: &str) {
        if commands.is_empty() {
            return;
        }
        let _ = write!(self.out, "<path class=\"{class}\" d=\"{commands}\"");
        self.close("path", title);
    }

    /// Adds a straight line.
    pub(crate) fn line(&mut self, from: (f64, f64), to: (f64, f64), class: &str) {
        let mut commands = String::new();
        move_to(&mut commands, from);
        line_to(&mut commands, to);
        self.path(&commands, class, "");
    }

    /// Adds a circle.
    pub(crate) fn circle(&mut self, centre: (f64, f64), radius: f64, class: &str) {
        let (x, y, r) = (number(centre.0), number(centre.1), number(radius));
        let _ = writeln!(self.out, "<circle class=\"{class}\" cx=\"{x}\" cy=\"{y}\" r=\"{r}\"/>");
    }

    /// Adds a text, which is escaped here.
    pub(crate) fn text(&mut self, at: (f64, f64), anchor: Anchor, class: &str, text: &str) {
        let anchor = match anchor {
            Anchor::Start => "",
            Anchor::Middle => " text-anchor=\"middle\"",
            Anchor::End => " text-anchor=\"end\"",
        };
        let (x, y) = (number(at.0), number(at.1));
        let text = escaped(text);
        let _ =
            writeln!(self.out, "<text class=\"{class}\" x=\"{x}\" y=\"{y}\"{anchor}>{text}</text>");
    }

    /// Adds markup without escaping it. The markup must come from this crate.
    pub(crate) fn raw(&mut self, markup: &str) {
        self.out.push_str(markup);
        self.out.push('\n');
    }

    /// Completes the drawing and returns its markup.
    pub(crate) fn finish(mut self) -> String {
        self.out.push_str("</svg>\n");
        self.out
    }

    fn close(&mut self, element: &str, title: &str) {
        if title.is_empty() {
            self.out.push_str("/>\n");
        } else {
            let _ = writeln!(self.out, "><title>{}</title></{element}>", escaped(title));
        }
    }
}

/// Appends a command that moves to a point.
pub(crate) fn move_to(commands: &mut String, to: (f64, f64)) {
    let _ = write!(commands, "M{} {}", number(to.0), number(to.1));
}

/// Appends a command that draws a line to a point.
pub(crate) fn line_to(commands: &mut String, to: (f64, f64)) {
    let _ = write!(commands, "L{} {}", number(to.0), number(to.1));
}

/// Appends commands that draw a closed rectangle.
pub(crate) fn box_to(commands: &mut String, corner: (f64, f64), size: (f64, f64)) {
    move_to(commands, corner);
    let (width, height) = (number(size.0), number(size.1));
    let _ = write!(commands, "h{width}v{height}h{}z", number(-size.0));
}

/// Formats a coordinate to a tenth of a pixel. Infinite values and NaN become 0.
pub(crate) fn number(value: f64) -> String {
    let tenths = if value.is_finite() { (value * 10.0).round() as i64 } else { 0 };
    if tenths % 10 == 0 {
        (tenths / 10).to_string()
    } else {
        format!("{:.1}", tenths as f64 / 10.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_leave_its_element() {
        let mut svg = Svg::new("s", (10.0, 10.0), "</title><script>", "\"'&");
        svg.text((1.0, 2.25), Anchor::End, "t", "</text><script>alert(1)</script>");
        let drawn = svg.finish();
        assert!(!drawn.contains("<script"));
        assert!(drawn.contains("&lt;/title&gt;") && drawn.contains("&quot;&#39;&amp;"));
    }

    #[test]
    fn numbers_are_short_and_finite() {
        assert_eq!(number(1.0), "1");
        assert_eq!(number(-0.26), "-0.3");
        assert_eq!(number(f64::NAN), "0");
        assert_eq!(number(f64::INFINITY), "0");
    }
}

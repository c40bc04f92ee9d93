//! Small chart of one figure over nights.

use crate::drawing::svg::{Anchor, Svg, line_to, move_to, number};
use crate::text::escaped;

/// Size in pixels. The chart fits the screen of a phone.
const SIZE: (f64, f64) = (356.0, 132.0);
const LEFT: f64 = 62.0;
const RIGHT: f64 = SIZE.0 - 10.0;
const TOP: f64 = 12.0;
const BOTTOM: f64 = SIZE.1 - 26.0;

/// Figure of one night.
pub(super) struct Point {
    pub(super) value: u64,
    /// Whether the night needs attention. Its mark is then a cross.
    pub(super) is_bad: bool,
    /// Text that appears when the pointer is on the mark.
    pub(super) words: String,
    /// Address of the night's runs.
    pub(super) href: Option<String>,
}

/// Vertical axis of a chart.
#[derive(Clone, Copy)]
pub(super) struct Scale {
    pub(super) low: u64,
    /// Highest value; `None` for a round number above all points.
    pub(super) high: Option<u64>,
    pub(super) label: fn(u64) -> String,
}

/// Draws a chart with one position for each date. The line has a gap where a night has no point.
/// `id` must be unique in the page.
pub(super) fn trend_chart(
    (id, title): (&str, &str),
    dates: &[&str],
    points: &[Option<Point>],
    scale: Scale,
) -> String {
    let words: Vec<&str> = points.iter().flatten().map(|point| point.words.as_str()).collect();
    let description = words.last().map_or(String::new(), |last| format!("Last night: {last}"));
    let mut svg = Svg::new(id, SIZE, title, &description);
    let highest = points.iter().flatten().map(|point| point.value).max().unwrap_or(0);
    let (low, high) = (scale.low, scale.high.unwrap_or_else(|| round_above(highest)));
    let y = |value: u64| {
        let share = value.saturating_sub(low) as f64 / high.saturating_sub(low).max(1) as f64;
        BOTTOM - share * (BOTTOM - TOP)
    };
    let step = (RIGHT - LEFT) / dates.len().max(1) as f64;
    let x = |night: usize| LEFT + step * (night as f64 + 0.5);
    for (value, class) in [(low, "floor"), (low.midpoint(high), "grid"), (high, "grid")] {
        svg.line((LEFT, y(value)), (RIGHT, y(value)), class);
        svg.text((LEFT - 6.0, y(value) + 4.0), Anchor::End, "tick", &(scale.label)(value));
    }
    match dates {
        [] => {}
        [only] => svg.text((x(0), SIZE.1 - 6.0), Anchor::Middle, "tick", only),
        [first, .., last] => {
            svg.text((LEFT, SIZE.1 - 6.0), Anchor::Start, "tick", first);
            svg.text((RIGHT, SIZE.1 - 6.0), Anchor::End, "tick", last);
        }
    }
    let (mut line, mut is_joined) = (String::new(), false);
    for (night, point) in points.iter().enumerate() {
        if let Some(point) = point {
            let draw = if is_joined { line_to } else { move_to };
            draw(&mut line, (x(night), y(point.value)));
        }
        is_joined = point.is_some();
    }
    svg.path(&line, "trend", "");
    for (night, point) in points.iter().enumerate() {
        if let Some(point) = point {
            svg.raw(&mark(point, (x(night), y(point.value)), step));
        }
    }
    svg.finish()
}

/// Markup of a point. The whole height of its night responds to the pointer.
fn mark(point: &Point, (x, y): (f64, f64), width: f64) -> String {
    let [left, cx, cy, top, width, height] =
        [x - width / 2.0, x, y, TOP - 6.0, width, BOTTOM - TOP + 12.0].map(number);
    let shape = match point.is_bad {
        true => format!("<path class=\"bad\" d=\"M{cx} {cy}m-3.5 -3.5l7 7m0 -7l-7 7\"/>"),
        false => format!("<circle class=\"good\" cx=\"{cx}\" cy=\"{cy}\" r=\"2.5\"/>"),
    };
    let inside = format!(
        "<title>{}</title><rect class=\"night\" x=\"{left}\" y=\"{top}\" width=\"{width}\" \
         height=\"{height}\"/>{shape}",
        escaped(&point.words)
    );
    match &point.href {
        // The table of nights has the same links for the keyboard.
        Some(href) => format!("<a href=\"{}\" tabindex=\"-1\">{inside}</a>", escaped(href)),
        None => format!("<g>{inside}</g>"),
    }
}

/// Least number from `value` on that is 2, 4, 6, 8 or 10 times a power of ten, so that its half
/// is round too.
pub(crate) fn round_above(value: u64) -> u64 {
    let power = 10_u64.pow(value.max(1).ilog10());
    let rounds = [1, 2, 4, 6, 8, 10].map(|factor| power.saturating_mul(factor));
    rounds.into_iter().find(|round| *round >= value.max(2)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_axis_ends_at_a_round_number() {
        let ends = [0, 1, 3, 100, 101, 950, u64::MAX].map(round_above);
        assert_eq!(ends, [2, 2, 4, 100, 200, 1_000, u64::MAX]);
    }

    #[test]
    fn a_night_without_a_figure_breaks_the_line() {
        let point = || Some(Point { value: 1, is_bad: false, words: String::new(), href: None });
        let scale = Scale { low: 0, high: None, label: |value| value.to_string() };
        let svg = trend_chart(
            ("a", "b"),
            &["1", "2", "3", "4"],
            &[point(), None, point(), point()],
            scale,
        );
        let line = svg.split("class=\"trend\" d=\"").nth(1).unwrap().split('"').next().unwrap();
        assert_eq!((line.matches('M').count(), line.matches('L').count()), (2, 1), "{line}");
    }
}

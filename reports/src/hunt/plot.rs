//! Plot of the things reached, over the runs of all hunts.

use super::Night;
use crate::drawing::plot::{lines, scale};
use crate::drawing::svg::{Anchor, Svg, move_to};
use crate::store_pages::round_above;
use crate::text::{clean, thousands};

/// Size in pixels.
const SIZE: (f64, f64) = (900.0, 280.0);
const LEFT: f64 = 64.0;
const RIGHT: f64 = SIZE.0 - 36.0;
const TOP: f64 = 24.0;
const BOTTOM: f64 = SIZE.1 - 42.0;
/// Width that the date of a hunt needs.
const DATE_WIDTH: f64 = 76.0;

/// Draws the hunts one after the other, every second on a band, with a cross for each finding.
pub(super) fn plot(nights: &[Night]) -> String {
    let runs = nights.iter().map(|night| night.runs).fold(0, u64::saturating_add).max(1);
    let most = nights.iter().flat_map(|night| &night.curve).map(|it| it.1).max().unwrap_or(0);
    let high = round_above(most);
    let x = |run: f64| LEFT + (RIGHT - LEFT) * run / runs as f64;
    let y = |reached: u64| BOTTOM - (BOTTOM - TOP) * reached as f64 / high as f64;
    let description = format!("{} after {} runs", thousands(most), thousands(runs));
    let mut svg = Svg::new("reach", SIZE, "Things reached", &description);
    let (mut before, mut curves, mut crosses) = (0.0, Vec::new(), String::new());
    for (number, night) in nights.iter().filter(|night| night.runs > 0).enumerate() {
        let (left, width) = (x(before), x(night.runs as f64) - LEFT);
        if number % 2 == 1 {
            svg.rect((left, TOP), (width, BOTTOM - TOP), "band", "");
        }
        if width >= DATE_WIDTH {
            let date = clean(night.started.split('T').next().unwrap_or_default(), 10);
            svg.text((left + 4.0, TOP - 8.0), Anchor::Start, "tick", &date);
        }
        let point = |it: &(u64, u64)| (before + it.0.min(night.runs) as f64, it.1 as f64);
        curves.push(night.curve.iter().map(point).collect::<Vec<_>>());
        for run in &night.found {
            move_to(&mut crosses, (x(before + *run as f64), y(night.reached_at(*run))));
            crosses += "m-5 -5l10 10m0 -10l-10 10";
        }
        before += night.runs as f64;
    }
    for (value, class) in [(0, "floor"), (high / 2, "grid"), (high, "grid")] {
        svg.line((LEFT, y(value)), (RIGHT, y(value)), class);
        svg.text((LEFT - 6.0, y(value) + 4.0), Anchor::End, "tick", &thousands(value));
    }
    for run in (0..=runs).step_by((round_above(runs / 3) / 2) as usize) {
        svg.line((x(run as f64), BOTTOM), (x(run as f64), BOTTOM + 4.0), "ticks");
        svg.text((x(run as f64), BOTTOM + 17.0), Anchor::Middle, "tick", &thousands(run));
    }
    svg.text((LEFT.midpoint(RIGHT), SIZE.1 - 6.0), Anchor::Middle, "tick", "runs");
    let drawn = lines(&curves, (RIGHT - LEFT, BOTTOM - TOP), 0.0..runs as f64, 0.0..high as f64);
    svg.raw(&format!("<g class=\"reached\" transform=\"{}\">{drawn}</g>", scale((LEFT, TOP))));
    svg.path(&crosses, "found", "");
    svg.finish()
}

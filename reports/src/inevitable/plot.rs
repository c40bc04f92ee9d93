//! Plot of the share of failing continuations over the time of the run.

use tribunal_history::Nanos;

use super::{Inevitability, Moment};
use crate::drawing::svg::{Anchor, Svg, line_to, move_to};
use crate::drawing::time_axis::TimeAxis;
use crate::faults::view::FaultView;

/// Size in pixels.
const SIZE: (f64, f64) = (900.0, 260.0);
const TOP: f64 = 26.0;
const BOTTOM: f64 = SIZE.1 - 42.0;
/// Least width of the band of the jump.
const BAND_MIN: f64 = 6.0;
/// Largest number of faults that are drawn.
const FAULTS_MAX: usize = 200;
/// Width of a character in the name of a fault.
const CHAR_WIDTH: f64 = 7.0;

pub(super) fn plot(result: &Inevitability, moments: &[Moment], faults: &[FaultView<'_>]) -> String {
    let end = moments.iter().map(|it| it.at).chain(result.violation).max().unwrap_or(Nanos::ZERO);
    let axis = TimeAxis { end, left: 64.0, right: SIZE.0 - 36.0 };
    let y = |share: f64| BOTTOM - (BOTTOM - TOP) * share;
    let title = "Share of the continuations that fail";
    let mut svg = Svg::new("shares", SIZE, title, &result.lines().join(" "));
    let begun = faults.iter().filter_map(|it| Some((it, it.began.filter(|at| it.acts_at(*at))?)));
    let mut free = axis.left;
    for (fault, began) in begun.filter(|it| it.1 <= end).take(FAULTS_MAX) {
        let (from, to) = (axis.x(began), axis.x(fault.ended.unwrap_or(end).min(end)));
        svg.rect((from, TOP), ((to - from).max(1.0), BOTTOM - TOP), "band", &fault.name);
        if from >= free {
            svg.text((from + 3.0, BOTTOM - 6.0), Anchor::Start, "band-label", &fault.name);
            free = from + CHAR_WIDTH * (fault.name.chars().count() + 1) as f64;
        }
    }
    if let Some((before, after)) = result.jump {
        let (from, to) = (axis.x(before.at), axis.x(after.at));
        let width = (to - from).max(BAND_MIN);
        svg.rect((from.midpoint(to) - width / 2.0, TOP), (width, BOTTOM - TOP), "jump", "jump");
    }
    for (share, label) in [(0.0, "0 %"), (0.5, "50 %"), (1.0, "100 %")] {
        svg.line((axis.left, y(share)), (axis.right, y(share)), "grid");
        svg.text((axis.left - 10.0, y(share) + 4.0), Anchor::End, "tick", label);
    }
    for tick in axis.ticks() {
        svg.line((axis.x(tick), BOTTOM), (axis.x(tick), BOTTOM + 4.0), "ticks");
        svg.text((axis.x(tick), BOTTOM + 17.0), Anchor::Middle, "tick", &TimeAxis::label(tick));
    }
    let below = (axis.left.midpoint(axis.right), SIZE.1 - 6.0);
    svg.text(below, Anchor::Middle, "tick", "moment from which other seeds decide");
    if let Some(x) = result.violation.map(|at| axis.x(at)) {
        svg.line((x, TOP - 6.0), (x, BOTTOM), "finding-line");
        svg.text((x, TOP - 11.0), Anchor::Middle, "finding-label", "violation");
    }
    let mut curve = String::new();
    for moment in moments {
        let (x, (low, high), mut bar) = (axis.x(moment.at), moment.interval(), String::new());
        move_to(&mut bar, (x, y(low)));
        line_to(&mut bar, (x, y(high)));
        svg.path(&bar, "ticks", &moment.describe());
        let step = if curve.is_empty() { move_to } else { line_to };
        step(&mut curve, (x, y(moment.share())));
    }
    svg.path(&curve, "message", "");
    moments.iter().for_each(|it| svg.circle((axis.x(it.at), y(it.share())), 4.0, "dot"));
    svg.finish()
}

//! Drawing of a cycle of transactions: one box each, and an arrow for each dependency from the step
//! of one transaction to the step of the next.

use tribunal_history::CycleEdge;

use crate::drawing::svg::{Anchor, Svg, line_to, move_to};
use crate::text::clean;

/// Maximum length of a step or a label, in characters.
const TEXT_MAX: usize = 44;

// Sizes in pixels.
const CHARACTER: f64 = 7.4;
const ROW: f64 = 24.0;
const GAP: f64 = 42.0;
const MARGIN: f64 = 10.0;
/// Left edges of the arrow that closes the cycle, of the boxes, and of the steps in them.
const RAIL: f64 = 10.0;
const BOXES: f64 = 40.0;
const STEPS: f64 = 80.0;

/// Draws the cycle of counterexample `number`; empty if there are no edges.
pub(crate) fn draw(number: usize, edges: &[CycleEdge]) -> String {
    let Some(last) = edges.last() else { return String::new() };
    let texts = edges.iter().flat_map(|edge| [&edge.from_step, &edge.to_step, &edge.label]);
    let longest = texts.map(|text| clean(text, TEXT_MAX).chars().count()).max().unwrap_or(0);
    let right = STEPS + (longest as f64 + 6.0) * CHARACTER;
    let arriving = std::iter::once(last).chain(edges);
    // A step that has both arrows gets one row.
    let boxes: Vec<(&CycleEdge, Vec<&str>)> = arriving
        .zip(edges)
        .map(|(arriving, leaving)| {
            let mut steps = vec![&arriving.to_step[..], &leaving.from_step[..]];
            steps.dedup();
            (leaving, steps)
        })
        .collect();
    let height: f64 = boxes.iter().map(|(_, steps)| steps.len() as f64 * ROW + GAP).sum();
    let sentence = |edge: &CycleEdge| {
        clean(&format!("{} before {}: {}", edge.from, edge.to, edge.label), 2 * TEXT_MAX)
    };
    let description = edges.iter().map(sentence).collect::<Vec<_>>().join("; ");
    let size = (right + MARGIN, height + 2.0 * MARGIN);
    let mut svg = Svg::new(&format!("cycle-{number}"), size, "Cycle of transactions", &description);
    let mut top = MARGIN;
    for (place, (leaving, steps)) in boxes.iter().enumerate() {
        let bottom = top + steps.len() as f64 * ROW;
        svg.rect((BOXES, top), (right - BOXES, bottom - top), "phase", "");
        let name = clean(&leaving.from, 4);
        svg.text((BOXES + 10.0, (top + bottom) / 2.0 + 4.0), Anchor::Start, "client", &name);
        for (row, step) in (0..).zip(steps) {
            let at = (STEPS, top + f64::from(row) * ROW + 16.0);
            svg.text(at, Anchor::Start, "cycle-step", &clean(step, TEXT_MAX));
        }
        let (x, end) = (STEPS + 12.0, bottom + GAP);
        if place + 1 < boxes.len() {
            arrow(&mut svg, &[(x, bottom), (x, end)], (0.0, 1.0));
        } else {
            let (turn, first) = (end - 6.0, MARGIN + ROW / 2.0);
            let corners = [(x, bottom), (x, turn), (RAIL, turn), (RAIL, first), (BOXES, first)];
            arrow(&mut svg, &corners, (1.0, 0.0));
        }
        let label = clean(&leaving.label, TEXT_MAX);
        svg.text((x + 10.0, bottom + GAP / 2.0 + 3.0), Anchor::Start, "finding-label", &label);
        top = end;
    }
    svg.finish()
}

/// Draws a line through these corners, with a head that points in `direction`.
fn arrow(svg: &mut Svg, corners: &[(f64, f64)], (dx, dy): (f64, f64)) {
    let (Some(first), Some(&(x, y))) = (corners.first(), corners.last()) else { return };
    let mut commands = String::new();
    move_to(&mut commands, *first);
    corners[1..].iter().for_each(|corner| line_to(&mut commands, *corner));
    move_to(&mut commands, (x - 8.0 * dx - 5.0 * dy, y - 8.0 * dy - 5.0 * dx));
    line_to(&mut commands, (x, y));
    line_to(&mut commands, (x - 8.0 * dx + 5.0 * dy, y - 8.0 * dy + 5.0 * dx));
    svg.path(&commands, "finding-line", "");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_edge_gets_an_arrow_and_text_stays_text() {
        let edge = |from: &str, to: &str| CycleEdge {
            from: from.to_owned(),
            from_step: "r \"<b>\" nil".to_owned(),
            label: "rw key \"<b>\"".to_owned(),
            to: to.to_owned(),
            to_step: "w \"<b>\" 1".to_owned(),
        };
        let drawn = draw(1, &[edge("A", "B"), edge("B", "A")]);
        assert_eq!(drawn.matches("class=\"finding-line\"").count(), 2);
        assert_eq!(drawn.matches("class=\"cycle-step\"").count(), 4);
        assert!(!drawn.contains("<b>"));
        assert_eq!(draw(1, &[]), "");
    }
}

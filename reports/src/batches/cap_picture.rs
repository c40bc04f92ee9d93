//! Comparison of a campaign's combinations under partitions: the CAP triangle, and its figures.

use tribunal_history::{PartitionTotals, Served};

use crate::batches::parts::Part;
use crate::drawing::svg::{Anchor, Svg, line_to, move_to};
use crate::figures::partitions::{GivenUp, percent, stale_words};
use crate::text::shortened;

/// Maximum number of combinations in the table, and of names at one place of the triangle.
const ROWS_MAX: usize = 200;
const NAMES_MAX: usize = 18;
const NAME_CHARS_MAX: usize = 44;
const WIDTH: f64 = 900.0;
const LINE_HEIGHT: f64 = 17.0;
/// Corners of the triangle: consistency, availability, partition tolerance.
const CORNERS: [(f64, f64); 3] = [(300.0, 50.0), (600.0, 50.0), (450.0, 290.0)];
const BAR_WIDTH: f64 = 80.0;

/// Combination in the table.
pub(crate) struct CapRow {
    pub(crate) name: String,
    pub(crate) given_up: &'static str,
    /// Bar and text of the share served without faults, on the majority, and on the minority.
    pub(crate) shares: [(String, String); 3],
    pub(crate) stale: String,
    pub(crate) violations: u64,
}

/// Picture and table.
pub(crate) struct CapPicture {
    pub(crate) svg: String,
    pub(crate) rows: Vec<CapRow>,
}

impl CapPicture {
    /// `None` if no combination had a partition with two sides.
    pub(crate) fn of(parts: &[Part], cuts: &mut Vec<String>) -> Option<CapPicture> {
        let measured = parts.iter().filter(|part| part.partitions().minority.invoked > 0);
        let mut all: Vec<_> = measured.map(|it| (GivenUp::of(it.partitions()), it)).collect();
        all.sort_by_key(|(given_up, _)| *given_up);
        if all.len() > ROWS_MAX {
            cuts.push(format!("{} more combinations under partitions", all.len() - ROWS_MAX));
        }
        let row = |(number, (given_up, part)): (usize, &(GivenUp, &Part))| {
            let PartitionTotals { outside, majority, minority, violations, .. } =
                *part.partitions();
            let share =
                |(side, served)| (bar(&format!("share-{number}-{side}"), served), percent(served));
            CapRow {
                name: part.name().to_owned(),
                given_up: given_up.words(),
                shares: [(0, outside), (1, majority), (2, minority)].map(share),
                stale: stale_words(part.partitions().during()),
                violations,
            }
        };
        let rows: Vec<CapRow> = all.iter().take(ROWS_MAX).enumerate().map(row).collect();
        (!rows.is_empty()).then(|| CapPicture { svg: triangle(&all), rows })
    }
}

fn bar(id: &str, served: Served) -> String {
    let mut svg = Svg::new(id, (BAR_WIDTH, 10.0), "Share served", &percent(served));
    svg.rect((0.0, 0.0), (BAR_WIDTH, 10.0), "cap-rest", "");
    svg.rect((0.0, 0.0), (BAR_WIDTH * served.share().unwrap_or(0.0), 10.0), "cap-served", "");
    svg.finish()
}

/// Names of the systems that gave this up, each once. If a system is in several groups, its names
/// also have the workload.
fn names(all: &[(GivenUp, &Part)], given_up: GivenUp) -> Vec<String> {
    let before =
        |part: &Part, separator| part.name().split(separator).next().unwrap_or_default().to_owned();
    let mut names = Vec::new();
    for (_, part) in all.iter().filter(|(it, _)| *it == given_up) {
        let is_split = all
            .iter()
            .any(|(it, other)| *it != given_up && before(other, ": ") == before(part, ": "));
        let name = shortened(&before(part, if is_split { " × " } else { ": " }), NAME_CHARS_MAX);
        if !names.contains(&name) {
            names.push(name);
        }
    }
    if names.len() > NAMES_MAX {
        let rest = names.split_off(NAMES_MAX - 1).len();
        names.push(format!("and {rest} more"));
    }
    names
}

fn triangle(all: &[(GivenUp, &Part)]) -> String {
    let all = &all[..all.len().min(ROWS_MAX)];
    let places = [
        (GivenUp::Availability, (310.0, 130.0), Anchor::End, "CP: a side stops answering"),
        (GivenUp::Consistency, (590.0, 130.0), Anchor::Start, "AP: all answer, and may be wrong"),
        (GivenUp::Both, (WIDTH / 2.0, 370.0), Anchor::Middle, "P only: both were given up"),
        (GivenUp::Neither, (630.0, 370.0), Anchor::Start, "No loss was measured"),
    ];
    let lists = places.map(|(given_up, ..)| names(all, given_up));
    // The lists on the right lie below each other.
    let tops = [0, 1, 2, 3].map(|at| match at {
        3 => f64::max(places[3].1.1, places[1].1.1 + (lists[1].len() + 2) as f64 * LINE_HEIGHT),
        _ => places[at].1.1,
    });
    let ends = tops.iter().zip(&lists).filter(|(_, names)| !names.is_empty());
    let height =
        ends.map(|(top, names)| top + (names.len() + 1) as f64 * LINE_HEIGHT).fold(345.0, f64::max);
    let description = "Each system stands at the two properties that it kept during partitions.";
    let mut svg = Svg::new("cap", (WIDTH, height), "The CAP triangle", description);
    let [consistent, available, tolerant] = CORNERS;
    let mut sides = String::new();
    move_to(&mut sides, consistent);
    line_to(&mut sides, tolerant);
    line_to(&mut sides, available);
    svg.path(&sides, "cap-side", "");
    svg.line(consistent, available, "cap-impossible");
    svg.text((WIDTH / 2.0, 72.0), Anchor::Middle, "cap-note", "CA: only while nothing is cut");
    let corners = [
        ("C", "Consistency", -28.0),
        ("A", "Availability", -28.0),
        ("P", "Partition tolerance", 38.0),
    ];
    for ((x, y), (letter, name, offset)) in CORNERS.into_iter().zip(corners) {
        svg.circle((x, y), 19.0, "cap-corner");
        svg.text((x, y + 6.0), Anchor::Middle, "cap-letter", letter);
        svg.text((x, y + offset), Anchor::Middle, "cap-heading", name);
    }
    for (((_, (x, _), anchor, heading), names), top) in places.into_iter().zip(&lists).zip(tops) {
        if !names.is_empty() {
            svg.text((x, top), anchor, "cap-heading", heading);
        }
        for (line, name) in (1..).zip(names) {
            svg.text((x, top + f64::from(line) * LINE_HEIGHT + 2.0), anchor, "cap-name", name);
        }
    }
    svg.finish()
}

//! Table of limits. `limits.txt` names their constants, and the values come from the sources.

use std::path::Path;

use super::table;

/// Headings, and lines `FILE | CONSTANT | UNIT | what is limited | what happens beyond it`.
const LIMITS: &str = include_str!("limits.txt");

pub(super) fn page() -> String {
    let parts = LIMITS.split("## ").skip(1).filter_map(|part| part.split_once('\n'));
    let section = |(title, lines): (&str, &str)| {
        let rows = lines.lines().filter(|line| !line.is_empty()).map(row);
        format!("\n## {title}\n{}", table(&["What", "Limit", "Beyond it"], rows))
    };
    parts.map(section).collect()
}

fn row(line: &str) -> Vec<String> {
    let [file, name, unit, what, beyond] = Vec::from_iter(line.split(" | "))[..] else {
        panic!("limits.txt needs five cells in: {line}");
    };
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file);
    let source = std::fs::read_to_string(path).expect(file);
    let value = value_of(&source, name).and_then(|it| shown(it, unit));
    let value = value.unwrap_or_else(|| panic!("{file} has no literal {name} in {unit}"));
    vec![what.into(), value, beyond.into()]
}

/// Expression of the only constant with this name.
fn value_of<'a>(source: &'a str, name: &str) -> Option<&'a str> {
    let start = format!("const {name}:");
    let [_, rest] = Vec::from_iter(source.split(&start))[..] else { return None };
    Some(rest.split_once('=')?.1.split_once(';')?.0.trim())
}

fn shown(expression: &str, unit: &str) -> Option<String> {
    let in_units = |value: u64, units: &[(u64, &str)]| {
        let (size, name) = units.iter().find(|it| value.is_multiple_of(it.0))?;
        Some(format!("{} {name}", thousands(value / size)))
    };
    match unit {
        "count" => number(expression).map(thousands),
        "characters" => in_units(number(expression)?, &[(1, "characters")]),
        "bytes" => {
            let units = [(1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"), (1, "bytes")];
            in_units(number(expression)?, &units)
        }
        "time" => {
            let (name, count) = expression.split_once("::from_")?.1.split_once('(')?;
            let size = [("millis", 1), ("secs", 1_000), ("mins", 60_000), ("hours", 3_600_000)];
            let size = size.iter().find(|it| it.0 == name)?.1;
            let units = [(3_600_000, "h"), (60_000, "min"), (1_000, "s"), (1, "ms")];
            in_units(number(count.strip_suffix(')')?)? * size, &units)
        }
        _ => None,
    }
}

/// Value of a product such as `3 * 1_024`, or of a shift such as `16 << 20`.
fn number(expression: &str) -> Option<u64> {
    match expression.split_once("<<") {
        Some((value, bits)) => Some(number(value)? << number(bits)?),
        None => {
            expression.split('*').map(|it| it.trim().replace('_', "").parse::<u64>().ok()).product()
        }
    }
}

fn thousands(value: u64) -> String {
    match value {
        ..1_000 => value.to_string(),
        _ => format!("{},{:03}", thousands(value / 1_000), value % 1_000),
    }
}

#[test]
fn literals_are_shown_in_their_largest_unit() {
    for (expression, unit, text) in [
        ("1_000_000", "count", "1,000,000"),
        ("16 << 20", "bytes", "16 MiB"),
        ("64 * 1024", "bytes", "64 KiB"),
        ("Duration::from_secs(120)", "time", "2 min"),
        ("Nanos::from_millis(1_500)", "time", "1,500 ms"),
    ] {
        assert_eq!(shown(expression, unit).as_deref(), Some(text));
    }
    assert_eq!(shown("2 * OTHER", "count"), None);
    assert_eq!(value_of("const A: u8 = 1;\nconst AB: u8 =\n    2;", "AB"), Some("2"));
}

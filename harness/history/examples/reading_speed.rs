//! Measures how fast generated histories of each layout are read into a `History`, on one thread.
//!
//! ```text
//! cargo run --release -p tribunal-history --example reading_speed -- [OPERATIONS] [PART OF A NAME]
//! ```
//!
//! The files are in memory, so the disk does not count. Each row is the median of five readings.

use std::time::{Duration, Instant};

use tribunal_history::reading::{ReadOptions, read};
use tribunal_history::{Random, Seed};

const CLIENTS: u64 = 20;
const READINGS: usize = 5;

/// Name, text before the entries, an entry with `$` before each variable, and text between entries.
const LAYOUTS: [[&str; 4]; 10] = [
    [
        "JSON lines, Tribunal",
        "{\"tribunal_history\":1}\n",
        r#"{"index":$i,"time":$t,"process":$p,"type":"$y","f":"$f","key":$k,"value":$v,"node":"n2"}"#,
        "\n",
    ],
    [
        "JSON lines, spaces, CRLF, BOM, other fields",
        "\u{feff}",
        r#"{"type": "$y", "f": "$f", "value": $v, "key": "k$k", "process": $p, "error": null, "meta": {"try": 1, "host": "db-1"}}"#,
        "\r\n",
    ],
    ["JSON lines, four fields", "", r#"{"process":$p,"type":"$y","f":"$f","value":$v}"#, "\n"],
    [
        "JSON lines, transactions",
        "",
        r#"{"type":"$y","f":"txn","value":$x,"time":$t,"process":$p,"index":$i}"#,
        "\n",
    ],
    [
        "JSON array, indented",
        "[\n",
        "  {\n    \"process\": $p,\n    \"type\": \"$y\",\n    \"f\": \"$f\",\n    \"value\": $v\n  }",
        ",\n",
    ],
    ["EDN, Jepsen", "", "{:type :$y, :f :$f, :value $v, :time $t, :process $p, :index $i}", "\n"],
    [
        "EDN, records in a list, independent keys",
        "[",
        "#jepsen.history.Op{:index $i, :time $t, :type :$y, :process $p, :f :$f, :value [$k $v]}",
        "\n ",
    ],
    ["EDN, four fields", "", "{:process $p, :type :$y, :f :$f, :value $v}", "\n"],
    [
        "EDN, transactions",
        "",
        "{:type :$y, :f :txn, :value $x, :time $t, :process $p, :index $i}",
        "\n",
    ],
    ["log", "", "INFO  jepsen.util - $p\t:$y\t:$f\t$v", "\n"],
];

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut words = std::env::args().skip(1);
    let operations: u64 = words.next().map_or(Ok(1_000_000), |word| word.parse())?;
    let wanted = words.next().unwrap_or_default();
    println!("{:<44} {:>8} {:>10} {:>6} {:>10}", "layout", "MB", "read", "MB/s", "calls");
    for layout in LAYOUTS.into_iter().filter(|[name, ..]| name.contains(&wanted)) {
        let text = file(layout, operations);
        let (mut reading, mut pairing) = (Vec::new(), Vec::new());
        for _ in 0..READINGS {
            let began = Instant::now();
            let parsed = read(text.as_bytes(), &ReadOptions::default())?;
            reading.push(began.elapsed());
            let began = Instant::now();
            let calls = parsed.history.calls();
            pairing.push(began.elapsed());
            assert!(calls.len() as u64 == operations && parsed.warnings.is_empty());
        }
        let (reading, pairing) = (median(reading), median(pairing));
        let (name, megabytes) = (layout[0], text.len() as f64 / 1e6);
        let pace = megabytes / reading.as_secs_f64();
        println!("{name:<44} {megabytes:>8.2} {reading:>10.1?} {pace:>6.0} {pairing:>10.1?}");
    }
    Ok(())
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

/// History of reads, writes and cas with unique values, or of transactions with three steps.
fn file([name, before, entry, between]: [&str; 4], operations: u64) -> String {
    let mut random = Seed(1).child("reading speed").random();
    let mut open = [None; CLIENTS as usize];
    let (mut text, mut begun, mut index) = (before.to_owned(), 0, 0);
    while index < 2 * operations {
        let process = random.below(CLIENTS);
        let (number, is_ok) = match open[process as usize].take() {
            Some(number) => (number, true),
            None if begun == operations => continue,
            None => (*open[process as usize].insert(begun), false),
        };
        begun += u64::from(!is_ok);
        text += if index > 0 { between } else { "" };
        let mut parts = entry.split('$');
        text.extend(parts.next());
        for part in parts {
            text += &match &part[..1] {
                "i" => index.to_string(),
                "t" => (index * 10_007).to_string(),
                "p" => process.to_string(),
                "y" => if is_ok { "ok" } else { "invoke" }.to_owned(),
                "f" => ["read", "write", "cas"][number as usize % 3].to_owned(),
                "k" => (number % 10).to_string(),
                variable if name.starts_with("JSON") => value(variable, number, is_ok, &mut random)
                    .replace(' ', ",")
                    .replace("nil", "null")
                    .replace(":append", "\"append\"")
                    .replace(":r", "\"r\""),
                variable => value(variable, number, is_ok, &mut random),
            };
            text += &part[1..];
        }
        index += 1;
    }
    text + if before.starts_with('[') { "]\n" } else { "\n" }
}

/// Value of an operation in EDN: of a transaction for the variable `x`, otherwise of a register.
fn value(variable: &str, number: u64, is_ok: bool, random: &mut Random) -> String {
    match (variable, number % 3) {
        ("x", _) => {
            let key = number / 8;
            let list: Vec<String> = (key * 8..number).map(|it| it.to_string()).collect();
            let seen = if is_ok { format!("[{}]", list.join(" ")) } else { "nil".to_owned() };
            format!("[[:r {key} {seen}] [:append {key} {number}] [:r {} nil]]", key + 1)
        }
        (_, 0) if is_ok => number.saturating_sub(random.below(CLIENTS)).to_string(),
        (_, 0) => "nil".to_owned(),
        (_, 1) => number.to_string(),
        _ => format!("[{} {number}]", number - 1),
    }
}

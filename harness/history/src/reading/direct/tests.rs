//! Compares the direct reader with the general one, on generated files and their mutations.

use std::fmt::Write;
use std::io::{self, Read};

use tribunal_sampling::sample;

use super::*;
use crate::reading::ahead::Division;
use crate::reading::read::read_as;
use crate::reading::stream::Readers;
use crate::reading::{Format, Notes, Packing, ReadOptions};
use crate::{Random, Seed};

const LAYOUTS: [Layout; 4] =
    [Layout::Edn, Layout::JsonLines, Layout::JsonObjects, Layout::JsonArray];

/// Values that the direct reader must take, and values that it may leave, separated by `|`.
const JSON_ORDINARY: &str = r#"["r",0,null]|["w", 12345678, 123456789]|["append",7,[]]|["r",1]|null|0|7|-3|-0|2147483647|999999999999999999|9223372036854775807|9223372036854775808|1.50|4e2|true|false|""|"a"|"7"|"é"|"a\"\\\/\n\t\rb"|"n2"|"n+2"|"n0"|"n12"|"2024-01-31T12:00:00Z""#;
const JSON_RARE: &str = r#"["r",01,2]|["r",1,nullx]|["w",1,2.]|NaN|-Infinity|"\u00e9"|"\b"|007|+1|1.|nil|1"a"|'a'|"\x"|:a|(1)|[1,]|[,1]|[1 2]|{"a"}|{1:2}|{"a":1,}"#;
const EDN_ORDINARY: &str = r#"[:r 0 nil]|[:w 017 99999999]|[:append 1 2N]|[:r 1 nils]|[:ww 1 2]|nil|0|7|-3|+3|-0|017|0x1f|42N|4/6|1.50|2M|2147483647|9223372036854775808|true|null|nils|n3|x|-|a'b#|:a|:a/b|:é|:7|:n2|""|"a"|"7"|"é"|"a\"\\\n\tb"|#inst "2024-01-31T12:00:00Z""#;
const EDN_RARE: &str = "::a|:|08|1x|\\a|##Inf|#_ 1 2|^:m 1|#\"a\"|#'a|#:a{:b 1}|#<A 1>|#a #b 1|#a #{1}|#object[A 0x1f \"a\"]|#object[A 0x1f \"A@1f\"]|\"a\nb\"|\"\\u00e9\"|\"\\7\"|1 ; c\n|{1}|[1)|1\\a|a^b c";

/// Writer of random histories in one layout.
struct Writer {
    random: Random,
    layout: Layout,
    /// Whether the files contain only syntax that the direct reader must take.
    is_ordinary: bool,
}

impl Writer {
    fn pick(&mut self, choices: &'static str) -> &'static str {
        self.random.pick(&choices.split('|').collect::<Vec<_>>()).expect("a choice")
    }

    fn choose(&mut self, edn: &'static str, json: &'static str) -> &'static str {
        self.pick(if self.layout == Layout::Edn { edn } else { json })
    }

    fn blank(&mut self) -> &'static str {
        self.pick(if self.layout == Layout::JsonLines { "||| |\t" } else { "||| |\n|\r\n  " })
    }

    fn name(&self, name: &str) -> String {
        if self.layout == Layout::Edn { format!(":{name}") } else { format!("\"{name}\"") }
    }

    fn list(&mut self, brackets: &str, members: &[String]) -> String {
        let (open, close) = brackets.split_at(brackets.len() - 1);
        let between = format!("{}{}{}", self.blank(), self.choose(" |, ", ","), self.blank());
        format!("{open}{}{}{}{close}", self.blank(), members.join(&between), self.blank())
    }

    fn map(&mut self, fields: &[(&str, String)]) -> String {
        let between = self.choose(" | | |\t|, ", ":|: | : ");
        let field = |(name, value): &(&str, String)| format!("{}{between}{value}", self.name(name));
        self.list("{}", &fields.iter().map(field).collect::<Vec<_>>())
    }

    fn value(&mut self, depth: u32) -> String {
        let count = self.random.below(4);
        match self.random.below(if depth < 3 { 60 } else { 40 }) {
            0 if !self.is_ordinary => self.choose(EDN_RARE, JSON_RARE).to_owned(),
            1 if !self.is_ordinary => {
                let depth = *self.random.pick(&[15, 16, 17, 64, 65]).expect("a depth");
                "[".repeat(depth) + &"]".repeat(depth)
            }
            0..5 => format!("\"text {}\"", self.random.below(1_000)),
            5..40 => self.choose(EDN_ORDINARY, JSON_ORDINARY).to_owned(),
            40..55 => {
                let members: Vec<_> = (0..count).map(|_| self.value(depth + 1)).collect();
                let brackets = self.choose("[]|()|#{}", "[]");
                self.list(brackets, &members)
            }
            _ => {
                let field = |_| (self.pick("a|b|7|07|-1|value"), self.value(depth + 1));
                let fields: Vec<_> = (0..count).map(field).collect();
                self.map(&fields)
            }
        }
    }

    /// Event number `index`. Even events are invocations, which the next event completes.
    fn entry(&mut self, index: u64) -> String {
        let (call, is_invocation) = (index / 2, index.is_multiple_of(2));
        let kind = if is_invocation { "invoke" } else { self.pick("ok|ok|fail|info") };
        let function = ["read", "write", "cas", "txn", "frob"][call as usize % 5];
        let process = match (call % 7, call % 3) {
            (0, _) => self.name("nemesis"),
            (1, number) => format!("\"{number}\""),
            (_, number) => number.to_string(),
        };
        let mut fields = vec![("process", process), ("type", self.name(kind))];
        fields.extend([("f", self.name(function)), ("key", format!("\"k{}\"", call % 4))]);
        let usual = [("index", index.to_string()), ("time", (index * 10).to_string())];
        for (name, value) in usual {
            let is_odd = !self.is_ordinary && self.random.chance(1, 20);
            let value = if is_odd { self.value(2) } else { value };
            fields.extend(self.random.chance(3, 4).then_some((name, value)));
        }
        for name in ["value", "error", "node", "extra", "extra"] {
            if self.random.chance(1, 2) {
                fields.push((name, self.value(0)));
            }
        }
        self.random.shuffle(&mut fields);
        if !self.is_ordinary && self.random.chance(1, 20) {
            fields[0].0 = self.pick("process|type|f|key|value|time|tribunal_history|other");
        }
        self.choose("||#jepsen.history.Op|#a/b ", "").to_owned() + &self.map(&fields)
    }

    fn entries(&mut self, count: u64) -> Vec<String> {
        (0..count).map(|index| self.entry(index)).collect()
    }

    fn file(&mut self) -> Vec<u8> {
        let entries = self.entries(12);
        let text = match self.layout {
            Layout::JsonArray => self.list("[]", &entries),
            Layout::Edn if self.random.chance(1, 2) => {
                let brackets = self.pick("[]|()");
                self.list(brackets, &entries)
            }
            Layout::JsonLines if self.random.chance(1, 4) => {
                crate::jsonl::HEADER.to_owned() + &entries.join("\n")
            }
            _ => entries.join(self.pick("\n|\r\n| \n\n|\r")),
        };
        let after = if self.random.chance(1, 10) { &entries[0] } else { "" };
        format!("{}{text}{}{after}", self.pick("|||\u{feff}"), self.pick("|\n")).into_bytes()
    }
}

fn mutate(bytes: &mut Vec<u8>, random: &mut Random) {
    const BYTES: &[u8] = b"{}[]()\"\\;#_^:, \n\r\t\x0b\x0c019-+.Nex\x7f\xff\xc3\x00";
    let at = random.below(bytes.len() as u64 + 1) as usize;
    let end = (at + random.below(40) as usize).min(bytes.len());
    let byte = *random.pick(BYTES).expect("a byte");
    match random.below(12) {
        0..4 => bytes.insert(at, byte),
        4..6 if at < end => bytes[at] = byte,
        6..8 if at < end => drop(bytes.remove(at)),
        8 => drop(bytes.drain(at..end)),
        9 => drop(bytes.splice(at..at, bytes[at..end].to_vec())),
        10 => bytes.truncate(at),
        _ => bytes.extend([0; 1_000]),
    }
}

/// Reader that returns at most `.1` bytes at a time, so that entries cross the end of the buffer.
struct Pieces<'a>(&'a [u8], usize);

impl Read for Pieces<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let length = out.len().min(self.1);
        self.0.read(&mut out[..length])
    }
}

/// Everything that a caller can observe, including the ids of values.
fn observed(readers: Readers, from: Pieces<'_>, options: &ReadOptions) -> Result<String, String> {
    let parsed = read_as(None, readers, from, options).map_err(|error| format!("{error:?}"))?;
    let (history, mut text) = (&parsed.history, format!("{parsed:?}"));
    for event in history.events() {
        let shown = [event.key, event.value, event.error].map(|id| history.value(id));
        write!(text, "\n{} {shown:?}", history.function_name(event.function)).unwrap();
    }
    Ok(text)
}

/// Compares both ways of reading on `rounds` files of each layout.
fn compare(rounds: u64) {
    for layout in LAYOUTS {
        let mut accepted = 0;
        for round in 0..rounds {
            let mut random = Seed(round).child("mutations").random();
            let is_ordinary = random.chance(1, 2);
            let mut bytes = Writer { random: Seed(round).random(), layout, is_ordinary }.file();
            for _ in 0..random.below(4) {
                mutate(&mut bytes, &mut random);
            }
            // Detection reads a whole buffer. A late second entry moves the rest beyond it.
            if let Some(at) = bytes.iter().position(|byte| *byte == b'\n')
                && random.chance(1, 5)
            {
                bytes.splice(at..at, vec![b' '; (1 << 16) - random.below(400) as usize]);
            }
            let piece = random.between(1, 900) as usize;
            for lenient in [false, true] {
                let limit = if random.chance(1, 8) { random.between(50, 900) } else { 1 << 20 };
                let keyed = random.chance(1, 20);
                let options = ReadOptions { keyed, lenient, unpacked_bytes_max: limit };
                let [both, general] = [Readers::Both, Readers::General]
                    .map(|readers| observed(readers, Pieces(&bytes, piece), &options));
                assert_eq!(both, general, "{layout:?} {round}: {}", bytes.escape_ascii());
                accepted += u64::from(!lenient && both.is_ok());
            }
        }
        assert!((rounds / 10..rounds / 10 * 9).contains(&accepted), "{layout:?}: {accepted}");
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_direct_reader_agrees_with_the_general_one() {
    compare(sample(1_500));
}

#[test]
#[ignore = "takes some minutes; run it when a reader changes"]
fn the_direct_reader_agrees_on_many_files() {
    compare(50_000);
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_reading_ahead_gives_the_same_with_any_number_of_threads() {
    for (layout, round) in LAYOUTS.into_iter().flat_map(|it| (0..40).map(move |round| (it, round)))
    {
        let mut writer =
            Writer { random: Seed(round).random(), layout, is_ordinary: round % 2 == 0 };
        let (mut random, entries) = (Seed(round).child("blocks").random(), writer.entries(60));
        let (before, between, after) = match layout {
            Layout::JsonArray => ("[", ",\n", "]"),
            _ => ("", ["\n", "\r\n"][random.below(2) as usize], "\n"),
        };
        // Detection reads a whole buffer, and the blocks begin after it.
        let (first, rest) = (&entries[0], entries[1..].join(between));
        let mut rest = format!("{rest}{after}").into_bytes();
        if round % 4 == 1 {
            mutate(&mut rest, &mut random);
            // The place of an error in zero bytes depends on the ends of the buffers.
            rest.retain(|byte| *byte != 0);
        }
        let blanks = " ".repeat((1 << 16) - 2_000);
        let bytes = [format!("{before}{first}{between}{blanks}").as_bytes(), &rest].concat();
        let options = ReadOptions { lenient: round % 3 != 0, ..ReadOptions::default() };
        let expected = observed(Readers::General, Pieces(&bytes, 1 << 16), &options);
        for threads in [1, 3] {
            let block_bytes = random.between(40, 2_000) as usize;
            let division = Division { after_bytes: 0, block_bytes, threads: Some(threads) };
            let found = observed(Readers::Divided(division), Pieces(&bytes, 700), &options);
            assert_eq!(found, expected, "{layout:?} {round} {division:?}");
        }
    }
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_other_threads_parse_whole_blocks_of_transactions() {
    let line = |number: u64| {
        let (process, key, value) =
            (number % 7, number * 7_919 % 10_000, 10_u64.pow(number as u32 % 11));
        let entry = |kind, read: &str| {
            let steps =
                format!(r#"[["w",{key},{value}],["append", 0, {number}],["r",{key},{read}]]"#);
            format!("\n{{\"process\":{process},\"type\":\"{kind}\",\"value\":{steps}}}")
        };
        entry("invoke", "null") + &entry("ok", ["0", "[1,2]", "-1", "\"a\""][number as usize % 4])
    };
    let bytes = ((0..12_000).map(line).collect::<String>() + "\n").into_bytes();
    let mut block = Block { bytes: bytes.clone(), length: bytes.len() - 1, ..Block::default() };
    parse_block(&mut block, Layout::JsonLines, false);
    assert_eq!(block.entries.all.len(), 24_000);
    let divided = Readers::Divided(Division { threads: Some(2), ..Division::USUAL });
    let read = |readers| observed(readers, Pieces(&bytes, 50_000), &ReadOptions::default());
    assert!(bytes.len() > 2 << 20 && read(divided).unwrap() == read(Readers::General).unwrap());
}

#[test]
fn the_direct_reader_takes_all_ordinary_entries() {
    for layout in LAYOUTS {
        let entries = Writer { random: Seed(1).random(), layout, is_ordinary: true }.entries(200);
        let before = if layout == Layout::JsonArray { ",\r\n" } else { "\r\n" };
        let mut source = Source::empty();
        source.begin(format!("{before}{}\n", entries.join(before)).as_bytes(), 1, 1);
        let notes = Notes::new(Format::Edn, Packing::None);
        let mut assembler = Assembler::new(ReadOptions::default(), notes);
        read_entries(&mut source, layout, &mut Vec::new(), &mut assembler).unwrap();
        assert_eq!(source.buffered().escape_ascii().to_string(), "\\n", "{layout:?}");
        assert_eq!(assembler.history.len() as u64 + assembler.notes.others, 200);
    }
}

//! The ways to write one history that `docs/history-format.md` allows.

use tribunal_history::Random;

use super::cases::Case;
use super::datum::Datum;
use super::history::{Op, Outcome};
use super::objects::Keys;

/// Place of an operation's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Place {
    Nowhere,
    Field,
    FieldOfWrites,
    /// In the value, `[key value]`, which the program must notice.
    Pair,
    /// The same with `--keyed`.
    DeclaredPair,
}

/// Answer of an operation that only acknowledges.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    Argument,
    Nil,
    Absent,
    Constant(&'static str),
    /// A number that grows, such as a revision.
    Serial,
    /// The argument, which the invocation does not show because the client chooses it.
    Chosen,
}

const ANSWERS: [Answer; 10] = [
    Answer::Argument,
    Answer::Argument,
    Answer::Argument,
    Answer::Nil,
    Answer::Absent,
    Answer::Constant("\"OK\""),
    Answer::Constant("true"),
    Answer::Constant("1"),
    Answer::Serial,
    Answer::Chosen,
];

/// Values of a `fail` or `info`. Only an `info` has the constant.
const NO_ANSWERS: [Answer; 5] = [
    Answer::Argument,
    Answer::Argument,
    Answer::Nil,
    Answer::Absent,
    Answer::Constant("timed-out"),
];

/// Spellings of a name in EDN and JSON, with `#` for its number. The first three are whole numbers
/// in the same order.
const NAMES: [(&str, &str); 9] = [
    ("#", "#"),
    ("#", "#"),
    ("900719925474#", "900719925474#"),
    ("\"v#\"", "\"v#\""),
    (":v#", "\"v#\""),
    ("\"#\"", "\"#\""),
    ("#.5", "#.5"),
    ("[# \"a\"]", "[#,\"a\"]"),
    ("{:id #}", "{\"id\":#}"),
];
const NUMBER_NAMES: usize = 3;
const KEYS: [(&str, &str); 5] =
    [("#", "#"), ("#", "#"), ("\"k#\"", "\"k#\""), (":k#", "\"k#\""), ("\"#\"", "\"#\"")];

#[derive(Clone, Copy, Debug)]
pub(super) struct Spelling {
    pub is_edn: bool,
    names: (&'static str, &'static str),
    keys: (&'static str, &'static str),
    /// Number that turns the order of keys and processes round if it is not 0.
    mirror: i64,
    place: Place,
    answer: Answer,
    no_answer: Answer,
    has_maps: bool,
    has_sets: bool,
    is_empty_nil: bool,
    has_times: bool,
    has_nodes: bool,
    marks_final: bool,
    is_one_list: bool,
}

impl Spelling {
    pub(super) fn draw(case: &Case, ops: &[Op], random: &mut Random) -> Spelling {
        let places: &[Place] = match case.object.keys {
            Keys::None => &[Place::Nowhere],
            Keys::Field => &[Place::Field],
            Keys::OfWrites => &[Place::FieldOfWrites],
            _ if ops.iter().all(|op| op.key == 0) && random.chance(3, 4) => &[Place::Nowhere],
            _ => &[Place::Field, Place::Field, Place::Pair, Place::DeclaredPair],
        };
        let plain = Spelling {
            is_edn: random.chance(1, 2),
            names: NAMES[0],
            keys: KEYS[0],
            mirror: 0,
            place: *random.pick(places).unwrap(),
            answer: *random.pick(&ANSWERS).unwrap(),
            no_answer: *random.pick(&NO_ANSWERS).unwrap(),
            has_maps: random.chance(2, 3),
            has_sets: random.chance(1, 2),
            is_empty_nil: random.chance(1, 2),
            has_times: random.chance(1, 2) || case.judge.0.ends_with("ms"),
            has_nodes: random.chance(1, 2),
            marks_final: random.chance(1, 4),
            is_one_list: random.chance(1, 4),
        };
        Spelling { mirror: 0, ..plain.renamed(case, random) }
    }

    /// The spelling with other names for values, keys and processes.
    pub(super) fn renamed(self, case: &Case, random: &mut Random) -> Spelling {
        let names = if case.object.needs_numbers { &NAMES[..NUMBER_NAMES] } else { &NAMES };
        let (names, keys) = (*random.pick(names).unwrap(), *random.pick(&KEYS).unwrap());
        Spelling { names, keys, mirror: 999, ..self }
    }

    pub(super) fn needs_keyed_flag(&self) -> bool {
        self.place == Place::DeclaredPair
    }

    /// Content of the file.
    pub(super) fn write(&self, ops: &[Op]) -> String {
        let mut entries = Vec::new();
        for op in ops {
            let is_chosen = self.answer == Answer::Chosen
                && (op.outcome, &op.answer) == (Outcome::Ok, &Datum::Done)
                && matches!(op.function, "enqueue" | "push" | "add" | "append");
            let argument = self.datum(if is_chosen { &Datum::Nil } else { &op.argument });
            entries.push((op.begin, self.entry(op, op.begin, "invoke", Some(argument))));
            let kind = match op.outcome {
                Outcome::Ok => "ok",
                Outcome::Fail => "fail",
                Outcome::Info => "info",
                Outcome::Open | Outcome::Hidden => continue,
            };
            entries.push((op.end, self.entry(op, op.end, kind, self.answer(op))));
        }
        entries.sort();
        let lines: Vec<String> = entries.into_iter().map(|(_, line)| line).collect();
        match self.is_one_list {
            true => format!("[{}]\n", lines.join(",\n")),
            false => lines.join("\n") + "\n",
        }
    }

    fn answer(&self, op: &Op) -> Option<String> {
        let answer = match (op.outcome, &op.answer, self.answer) {
            (Outcome::Ok, Datum::Done, answer) => answer,
            (Outcome::Ok, Datum::Echo, answer @ (Answer::Nil | Answer::Absent)) => answer,
            (Outcome::Ok, Datum::Echo, _) => Answer::Argument,
            (Outcome::Ok, answer, _) => return Some(self.datum(answer)),
            (outcome, ..) => match self.no_answer {
                Answer::Constant(error) if outcome == Outcome::Info => {
                    return Some(self.word(error));
                }
                Answer::Constant(_) => Answer::Argument,
                answer => answer,
            },
        };
        Some(match answer {
            Answer::Argument | Answer::Chosen => self.datum(&op.argument),
            Answer::Nil => self.datum(&Datum::Nil),
            Answer::Absent => return None,
            Answer::Constant(text) => text.to_owned(),
            Answer::Serial => (op.end / 10).to_string(),
        })
    }

    fn entry(&self, op: &Op, moment: u64, kind: &str, value: Option<String>) -> String {
        let key = self.datum(&Datum::Key(op.key));
        let is_pair = matches!(self.place, Place::Pair | Place::DeclaredPair);
        let value = value.map(|value| match is_pair && value != self.word("timed-out") {
            true => self.list([key.clone(), value].into_iter()),
            false => value,
        });
        let is_write = matches!(op.function, "put" | "delete");
        let has_field =
            self.place == Place::Field || self.place == Place::FieldOfWrites && is_write;
        let fields = [
            ("process", Some((self.mirror - op.process as i64).abs().to_string())),
            ("type", Some(self.word(kind))),
            ("f", Some(self.word(op.function))),
            ("key", has_field.then_some(key)),
            ("value", value),
            ("time", self.has_times.then(|| (moment * 100_000).to_string())),
            ("node", self.has_nodes.then(|| format!("\"n{}\"", op.node + 1))),
            ("final?", (self.marks_final && op.is_final).then(|| "true".to_owned())),
        ];
        self.map(fields.into_iter().filter_map(|(name, value)| Some((self.word(name), value?))))
    }

    fn datum(&self, datum: &Datum) -> String {
        let named = |(edn, json): (&str, &str), number: i64| {
            if self.is_edn { edn } else { json }.replace('#', &number.to_string())
        };
        let each = |items: &[Datum]| items.iter().map(|it| self.datum(it)).collect::<Vec<_>>();
        match datum {
            Datum::Nil => if self.is_edn { "nil" } else { "null" }.to_owned(),
            Datum::Int(number) => number.to_string(),
            Datum::Bool(truth) => truth.to_string(),
            Datum::Text(text) => format!("{text:?}"),
            Datum::Word(word) => self.word(word),
            Datum::Name(number) => named(self.names, *number),
            Datum::Key(number) => named(self.keys, (self.mirror - number).abs()),
            Datum::Items(items) | Datum::Members(items)
                if items.is_empty() && self.is_empty_nil =>
            {
                self.datum(&Datum::Nil)
            }
            Datum::Members(items) if self.is_edn && self.has_sets && are_distinct(items) => {
                format!("#{{{}}}", each(items).join(" "))
            }
            Datum::List(items) | Datum::Items(items) | Datum::Members(items) => {
                self.list(each(items).into_iter())
            }
            Datum::Map(entries) => {
                let entries = entries.iter().map(|(key, it)| (self.datum(key), self.datum(it)));
                match self.has_maps {
                    true => self.map(entries),
                    false => self.list(entries.map(|(key, it)| self.list([key, it].into_iter()))),
                }
            }
            Datum::Done | Datum::Echo => unreachable!("only a whole answer acknowledges"),
        }
    }

    fn word(&self, word: &str) -> String {
        if self.is_edn { format!(":{word}") } else { format!("\"{word}\"") }
    }

    fn list(&self, items: impl Iterator<Item = String>) -> String {
        format!("[{}]", items.collect::<Vec<_>>().join(if self.is_edn { " " } else { "," }))
    }

    fn map(&self, entries: impl Iterator<Item = (String, String)>) -> String {
        let entry = |(key, value): (String, String)| match self.is_edn {
            true => format!("{key} {value}"),
            false => format!("\"{}\":{value}", key.trim_matches('"')),
        };
        format!("{{{}}}", entries.map(entry).collect::<Vec<_>>().join(", "))
    }
}

fn are_distinct(items: &[Datum]) -> bool {
    items.iter().enumerate().all(|(at, item)| !items[..at].contains(item))
}

//! Guesses about the values in another tool's history: keys inside them, and the values written.

use tribunal_history::reading::{Answers, KeysInValues, Written, fill_in_elements, split_keys};
use tribunal_history::{History, Verdict};

use super::guess::{Alternative, Guess, Topic};

/// Guess about values, with the history that its alternative makes.
pub(super) struct ValueGuess {
    pub guess: Guess,
    /// The alternative, whose verdict is not yet known, with its history.
    pub other: Option<(Alternative, History)>,
}

/// Meanings of values that a history shows beyond doubt.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Shown {
    /// Whether values contain keys.
    has_keys: Option<bool>,
    /// What writes wrote.
    pub written: Option<Written>,
}

impl Shown {
    /// Whether all that an earlier part of the history showed still holds.
    pub(super) fn agrees_with(self, earlier: Shown) -> bool {
        self.has_keys == earlier.has_keys
            && earlier.written.is_none_or(|it| self.written == Some(it))
    }
}

fn alternative(assumed: &str, flag: &str) -> Alternative {
    Alternative::new(assumed, flag, Verdict::Unknown)
}

/// Splits the values of a history if it shows keys. `lines` are those of its events. `None` if the
/// values cannot contain keys. Updates `shown`, which decides where the history does not.
pub(super) fn guess_keys(
    history: &mut History,
    lines: &[u32],
    shown: &mut Shown,
) -> Option<ValueGuess> {
    const WHOLE: &str = "values are not split into key and value";
    let mut guess = Guess::new(Topic::Keys, WHOLE, "--no-keyed");
    let mut other = None;
    let keys = match (KeysInValues::of(history), shown.has_keys) {
        (KeysInValues::Possible, Some(true)) => KeysInValues::Shown,
        (KeysInValues::Possible, Some(false)) => KeysInValues::Absent,
        (keys, _) => keys,
    };
    shown.has_keys = match keys {
        KeysInValues::Shown => Some(true),
        KeysInValues::Absent => Some(false),
        _ => None,
    };
    match keys {
        KeysInValues::Shown => {
            split_keys(history);
            let split = "values are split into key and value, because operations show that they \
                contain keys; --no-keyed keeps them whole";
            guess = Guess::new(Topic::Keys, split, "--keyed");
        }
        KeysInValues::Possible => {
            let mut split = history.clone();
            split_keys(&mut split);
            other = Some((alternative("each value is a pair of key and value", "--keyed"), split));
        }
        KeysInValues::Contradicted(event) => {
            let line = lines.get(event as usize).copied().unwrap_or_default();
            let assumed = format!("values contain keys, and line {line} lacks its key by mistake");
            guess.alternatives.push(Alternative::of_mistake(assumed));
        }
        _ => return None,
    }
    Some(ValueGuess { guess, other })
}

/// Guess that the ignored field with this name is not the key of an operation.
pub(super) fn guess_field(name: &str) -> Guess {
    let other = Alternative::of_mistake(format!("the field '{name}' should be named 'key'"));
    let guess = Guess::new(Topic::Keys, "it is assumed that there is one object", "--no-keyed");
    Guess { alternatives: vec![other], ..guess }
}

/// Makes the argument of each write the value that it wrote: by `stated`, or else by a guess.
/// `has_revisions` is as in [`Answers::of`]. `None` if no guess was needed. Uses `shown` as
/// [`guess_keys`] does.
pub(super) fn guess_written(
    history: &mut History,
    stated: Option<Written>,
    has_revisions: bool,
    shown: &mut Shown,
) -> Option<ValueGuess> {
    fill_in_elements(history);
    let answers = Answers::of(history, has_revisions && stated.is_none())?;
    let (written, is_plain) = stated.map_or_else(|| answers.meaning(history), |it| (it, true));
    shown.written = is_plain.then_some(written).or(shown.written);
    let (written, is_plain) = (shown.written.unwrap_or(written), shown.written.is_some());
    let mut other = (!is_plain).then(|| history.clone());
    let argument = ("writes wrote their arguments", "--written argument");
    let answer = ("writes wrote the values that they answered", "--written answer");
    let (own, rival, replaced) = match written {
        Written::Answer => (answer, argument, Some(history)),
        _ => (argument, answer, other.as_mut()),
    };
    if let Some(history) = replaced {
        answers.replace_arguments(history);
    }
    let assumed = match is_plain {
        true => format!("{}, as their answers show; `{}` says otherwise", own.0, rival.1),
        false => format!("it is assumed that {}", own.0),
    };
    let other = other.map(|history| (alternative(rival.0, rival.1), history));
    let guess = Guess::new(Topic::Written, assumed, own.1);
    stated.is_none().then_some(ValueGuess { guess, other })
}

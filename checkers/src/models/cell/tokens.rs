//! Splits texts into tokens: the parts that operations wrote and appended.

use std::collections::{BTreeSet, HashMap, HashSet};

use foldhash::fast::FixedState;

use super::{Cell, CellInput, Datum};
use crate::linearizability::interval::Interval;

/// Maximum length of a text that [`is_made_of`] examines, in bytes.
const TEXT_MAX: usize = 1 << 16;

/// Rule for the ends of tokens. It allows only one way to split a text into tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TokenRule {
    /// Every token is one character.
    Characters,
    /// Every token ends with this character, which occurs nowhere else in the token.
    End(char),
}

impl TokenRule {
    /// Returns the rule that all tokens follow. If there is none, the error is the position of the
    /// first token that breaks every rule that the tokens before it follow.
    pub(crate) fn of<'a>(
        tokens: impl Iterator<Item = (usize, &'a str)>,
    ) -> Result<TokenRule, usize> {
        let (mut single, mut end) = (true, None);
        for (position, token) in tokens {
            let mut characters = token.chars();
            let last = characters.next_back();
            single &= last.is_some() && characters.as_str().is_empty();
            let fits = last.filter(|last| !characters.as_str().contains(*last));
            end = match end {
                None => Some(fits),
                Some(known) if known == fits => Some(known),
                Some(_) => Some(None),
            };
            if !single && end == Some(None) {
                return Err(position);
            }
        }
        Ok(match end.flatten() {
            Some(end) if !single => TokenRule::End(end),
            _ => TokenRule::Characters,
        })
    }

    /// Tokens of a text. The last one may be incomplete.
    pub(crate) fn pieces(self, text: &str) -> impl Iterator<Item = &str> {
        let mut rest = text;
        std::iter::from_fn(move || {
            let length = match self {
                TokenRule::Characters => rest.chars().next().map(char::len_utf8)?,
                TokenRule::End(_) if rest.is_empty() => return None,
                TokenRule::End(end) => rest.find(end).map_or(rest.len(), |at| at + end.len_utf8()),
            };
            let (piece, after) = rest.split_at(length);
            rest = after;
            Some(piece)
        })
    }
}

/// Texts written and appended on a key, and the number of operations for each.
pub(crate) struct Tokens<'a> {
    counts: HashMap<&'a str, usize, FixedState>,
    token_rule: TokenRule,
}

impl<'a> Tokens<'a> {
    /// Tokens of a key; `None` if it has none, or if they follow no common rule.
    pub(crate) fn of(all: &'a [Interval<Cell>]) -> Option<Tokens<'a>> {
        let mut counts: HashMap<&str, usize, FixedState> =
            HashMap::with_hasher(FixedState::with_seed(0x746f_6b65));
        for text in all.iter().filter_map(token) {
            *counts.entry(text).or_insert(0) += 1;
        }
        let token_rule =
            TokenRule::of(all.iter().filter_map(token).map(|token| (0, token))).ok()?;
        (!counts.is_empty()).then_some(Tokens { counts, token_rule })
    }

    /// Whether exactly one operation writes or appends this text.
    pub(crate) fn is_written_once(&self, token: &str) -> bool {
        self.counts.get(token) == Some(&1)
    }

    pub(crate) fn pieces<'t>(&self, text: &'t str) -> impl Iterator<Item = &'t str> {
        self.token_rule.pieces(text)
    }

    pub(crate) fn first<'t>(&self, text: &'t str) -> Option<&'t str> {
        self.token_rule.pieces(text).next()
    }

    /// Number of times that `token` occurs in `text` as a whole token.
    pub(crate) fn count(&self, text: &str, token: &str) -> usize {
        self.token_rule.pieces(text).filter(|piece| *piece == token).count()
    }
}

/// Text that an operation writes or appends.
pub(crate) fn token(operation: &Interval<Cell>) -> Option<&str> {
    match (&operation.input, operation.value_written()) {
        (CellInput::Append(tail), _) => Some(tail),
        (_, Some(Datum::Text(text))) => Some(text),
        _ => None,
    }
}

/// Whether `text` consists of a text that one of these operations writes or appends, and then of
/// texts that they append, each used any number of times. O(length · number of token lengths).
/// True for every text longer than [`TEXT_MAX`].
pub(crate) fn is_made_of<'a>(
    text: &str,
    operations: impl Iterator<Item = &'a Interval<Cell>> + Clone,
) -> bool {
    let tokens: HashSet<&str, FixedState> = operations.clone().filter_map(token).collect();
    let appends = operations.filter(|it| matches!(it.input, CellInput::Append(_)));
    let appended: HashSet<&str, FixedState> = appends.filter_map(token).collect();
    let lengths: BTreeSet<usize> = tokens.iter().map(|token| token.len()).collect();
    if text.len() > TEXT_MAX {
        return true;
    }
    let mut reached = vec![false; text.len() + 1];
    reached[0] = true;
    for from in 0..text.len() {
        if !reached[from] || !text.is_char_boundary(from) {
            continue;
        }
        let possible = if from == 0 { &tokens } else { &appended };
        for length in lengths.iter().filter(|length| **length > 0) {
            if text.get(from..from + length).is_some_and(|part| possible.contains(part)) {
                reached[from + length] = true;
            }
        }
    }
    reached[text.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token_rule(tokens: &[&str]) -> Result<TokenRule, usize> {
        TokenRule::of(tokens.iter().copied().enumerate())
    }

    #[test]
    fn tokens_share_an_end_character_or_are_single_characters() {
        assert_eq!(token_rule(&["3.1,", "4.20,"]), Ok(TokenRule::End(',')));
        assert_eq!(token_rule(&["aé", "bcé"]), Ok(TokenRule::End('é')));
        assert_eq!(token_rule(&["a", "é", "b"]), Ok(TokenRule::Characters));
        assert_eq!(token_rule(&["a", "b", "ca"]), Err(2));
        assert_eq!(token_rule(&["1,", "2;"]), Err(1));
        assert_eq!(token_rule(&["1,", "2,3,"]), Err(1));
        assert_eq!(token_rule(&["1,", ""]), Err(1));
        assert_eq!(token_rule(&[""]), Err(0));
        assert_eq!(token_rule(&["x", ",,"]), Err(1));
    }

    #[test]
    fn a_text_splits_into_tokens() {
        let pieces = |token_rule: TokenRule, text| token_rule.pieces(text).collect::<Vec<_>>();
        assert_eq!(pieces(TokenRule::End(','), "1,22,3"), ["1,", "22,", "3"]);
        assert_eq!(pieces(TokenRule::Characters, "aéb"), ["a", "é", "b"]);
        assert!(pieces(TokenRule::End('é'), "").is_empty());
    }
}

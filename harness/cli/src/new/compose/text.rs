//! Texts of a Compose file, with variables such as `${PORT:-80}`.

pub(super) use tribunal_runner::unstable::passwords::WORD_END;

use super::environment::Environment;
use super::secrets;

/// Limits for the variables of one text.
const NESTING_MAX: usize = 16;
const VARIABLES_MAX: usize = 1_000;
const VALUES_BYTES_MAX: usize = 128 << 10;

/// Stands for a variable in [`Text::plain`].
pub(super) const VARIABLE: char = '\u{1}';

/// A text, with its variables set apart.
#[derive(Default)]
pub(super) struct Text {
    pub(super) plain: String,
    /// One for each [`VARIABLE`], in order.
    pub(super) variables: Vec<Variable>,
    /// Whether [`Text::into_words`] left out an operator of a shell, and all after it.
    pub(super) is_cut: bool,
}

/// Use of a variable.
pub(super) struct Variable {
    pub(super) name: String,
    /// `None` if it must be set, and is not.
    pub(super) value: Option<String>,
    /// Whether the folder may contain the value.
    pub(super) is_public: bool,
}

impl Variable {
    /// Its value, or a word that stands for a missing one and occurs nowhere else.
    pub(super) fn present_value(&self) -> String {
        self.value.clone().unwrap_or_else(|| format!("{}-is-not-set", self.name))
    }

    pub(super) fn public_value(&self) -> Option<&String> {
        self.value.as_ref().filter(|_| self.is_public)
    }
}

impl Text {
    /// Text without variables.
    pub(super) fn literal(text: &str) -> Text {
        Text { plain: text.into(), ..Text::default() }
    }

    /// Follows the chapter "Interpolation" of the Compose specification.
    pub(super) fn parse(written: &str, environment: &Environment) -> Result<Text, &'static str> {
        if written.contains(VARIABLE) {
            return Err("it contains a control character");
        }
        let mut text = Text::default();
        text.append(written, environment, 0)?;
        Ok(text)
    }

    fn append(
        &mut self,
        mut rest: &str,
        environment: &Environment,
        depth: usize,
    ) -> Result<(), &'static str> {
        while let Some((before, after)) = rest.split_once('$') {
            self.plain.push_str(before);
            let (inside, after) = match after.strip_prefix('{') {
                Some(inner) => split_at_brace(inner).ok_or("a brace is not closed")?,
                None => after.split_at(name_length(after)),
            };
            if inside.is_empty() {
                self.plain.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
                continue;
            }
            let sizes = self.variables.iter().flat_map(|it| &it.value).map(String::len);
            if depth > NESTING_MAX
                || self.variables.len() > VARIABLES_MAX
                || sizes.sum::<usize>() > VALUES_BYTES_MAX
            {
                return Err("its variables are too many, too long or nested too deeply");
            }
            let instead = self.append_variable(inside, environment, depth)?;
            self.append(instead, environment, depth + 1)?;
            rest = after;
        }
        self.plain.push_str(rest);
        Ok(())
    }

    /// Adds the variable, or returns the text that takes its place.
    fn append_variable<'a>(
        &mut self,
        inside: &'a str,
        environment: &Environment,
        depth: usize,
    ) -> Result<&'a str, &'static str> {
        const WRONG: &str = "a variable is not ${NAME} or ${NAME:-text}; write $$ for a plain $";
        let (name, rule) = inside.split_at(name_length(inside));
        let set = environment.values.get(name).map(String::as_str);
        let set = set.filter(|it| !(it.is_empty() && rule.starts_with(':')));
        let mut rule = rule.strip_prefix(':').unwrap_or(rule).chars();
        let (sign, text) = (rule.next(), rule.as_str());
        let is_secret = secrets::is_secret(name, "any");
        let value = match (sign, set) {
            _ if name.is_empty() => return Err(WRONG),
            (Some('+'), _) => return Ok(set.map_or("", |_| text)),
            (None | Some('-' | '?'), Some(value)) => Some(value.to_owned()),
            (Some('-'), None) if is_secret => {
                let mut inner = Text::default();
                inner.append(text, environment, depth + 1)?;
                Some(inner.present_value())
            }
            (Some('-'), None) if text.contains('$') => return Ok(text),
            (Some('-'), None) => Some(text.to_owned()),
            (Some('?'), None) => None,
            // An empty password is rarely meant, so a run asks for it.
            (None, None) if is_secret => None,
            (None, None) => {
                environment.unset.borrow_mut().insert(name.into());
                return Ok("");
            }
            _ => return Err(WRONG),
        };
        let is_public = value.as_ref().is_some_and(|it| {
            it == text && !secrets::is_secret(name, it) && secrets::places(it).is_empty()
        });
        self.variables.push(Variable { name: name.into(), value, is_public });
        self.plain.push(VARIABLE);
        Ok("")
    }

    /// The text with the values that its variables have now.
    pub(super) fn present_value(&self) -> String {
        let values = self.variables.iter().map(Variable::present_value).chain([String::new()]);
        self.plain.split(VARIABLE).zip(values).flat_map(|it| [it.0.to_owned(), it.1]).collect()
    }

    /// Splits a command into words, by the quotes and backslashes of a shell. A default that is
    /// not exactly one word takes the place of its variable, because an option is always one.
    pub(super) fn into_words(self) -> Text {
        let (mut words, mut variables) = (Text::default(), self.variables.into_iter());
        let mut rest: Vec<char> = self.plain.chars().rev().collect();
        let (mut quote, mut is_in_word) = (None, false);
        while let Some(next) = rest.pop() {
            match (next, quote) {
                (VARIABLE, _) => {
                    let Some(variable) = variables.next() else { break };
                    if let (Some(default), None) = (variable.public_value(), quote)
                        && (default.contains([' ', '"', '\'']) || default.is_empty() && !is_in_word)
                    {
                        rest.extend(default.chars().rev());
                        continue;
                    }
                    words.variables.push(variable);
                    words.plain.push(VARIABLE);
                }
                ('\\', None | Some('"')) => words.plain.extend(rest.pop_if(|it| *it != VARIABLE)),
                ('"' | '\'', None) => quote = Some(next),
                _ if quote == Some(next) => quote = None,
                (' ' | '\t' | '\r' | '\n', None) => {
                    words.plain.extend(std::mem::take(&mut is_in_word).then_some(WORD_END));
                    continue;
                }
                (';' | '&' | '|' | '<' | '>', None) if is_operator(&rest) => {
                    // The number in `2>` belongs to the operator.
                    if next == '>' && words.plain.ends_with(&format!("{WORD_END}2")) {
                        words.plain.pop();
                        is_in_word = false;
                    }
                    words.is_cut = rest.iter().any(|it| !it.is_whitespace());
                    break;
                }
                _ => words.plain.push(next),
            }
            is_in_word = true;
        }
        words.plain.extend(is_in_word.then_some(WORD_END));
        words
    }
}

/// Whether a sign before these reversed characters is meant for a shell. Compose 2 ends a command
/// at each such sign and Compose 1 at none, so `a;b` and `>password` were written to be kept.
fn is_operator(rest: &[char]) -> bool {
    rest.last().is_none_or(|it| it.is_whitespace() || "&|<>/.".contains(*it))
}

fn name_length(text: &str) -> usize {
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        return 0;
    }
    text.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(text.len())
}

/// Parts before and after the first closing brace that has no opening one.
fn split_at_brace(text: &str) -> Option<(&str, &str)> {
    let mut depth = 1;
    text.split_once(|c| {
        depth += i32::from(c == '{') - i32::from(c == '}');
        depth == 0
    })
}

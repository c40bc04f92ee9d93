//! Texts of a Compose file, with variables such as `${PORT:-80}`.

pub(super) use tribunal_runner::unstable::passwords::WORD_END;
use tribunal_runner::unstable::passwords::{find_passwords, is_secret_name};

/// Stands for a variable in [`Text::plain`].
pub(super) const VARIABLE: char = '\u{1}';

/// A text, with its variables set apart.
#[derive(Default)]
pub(super) struct Text {
    pub(super) plain: String,
    /// One for each [`VARIABLE`], in order.
    pub(super) variables: Vec<Variable>,
}

/// Use of a variable.
pub(super) struct Variable {
    pub(super) name: String,
    /// `None` also if the default looks secret, or has variables itself.
    pub(super) default: Option<String>,
}

impl Text {
    /// Returns the reason if `system.toml` cannot express the text.
    pub(super) fn parse(mut rest: &str) -> Result<Text, &'static str> {
        if rest.contains(VARIABLE) || rest.contains("{${") {
            return Err("system.toml cannot express this text; put it into one variable");
        }
        let mut text = Text::default();
        while let Some((before, after)) = rest.split_once('$') {
            text.plain.push_str(before);
            let (inside, after) = match after.strip_prefix('{') {
                Some(inner) => split_at_brace(inner).ok_or("a brace is not closed")?,
                None => after.split_at(name_length(after)),
            };
            if inside.is_empty() {
                text.plain.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
                continue;
            }
            text.variables.push(variable(inside)?);
            text.plain.push(VARIABLE);
            rest = after;
        }
        text.plain.push_str(rest);
        Ok(text)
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
                    if let (Some(default), None) = (&variable.default, quote)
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
                _ => words.plain.push(next),
            }
            is_in_word = true;
        }
        words.plain.extend(is_in_word.then_some(WORD_END));
        words
    }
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

fn variable(inside: &str) -> Result<Variable, &'static str> {
    let (name, rule) = inside.split_at(name_length(inside));
    let rule = rule.strip_prefix(':').unwrap_or(rule);
    if rule.starts_with('+') {
        return Err("system.toml has nothing like ${NAME:+text}; write the text or ${NAME:-text}");
    }
    let is_plain =
        |it: &&str| !it.contains('$') && !is_secret_name(name, it) && find_passwords(it).is_empty();
    Ok(Variable {
        name: name.into(),
        default: rule.strip_prefix('-').filter(is_plain).map(Into::into),
    })
}

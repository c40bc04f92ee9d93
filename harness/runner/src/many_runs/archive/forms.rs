//! Finds secrets that do not follow their names directly, in code, SQL, XML, YAML and scripts.

use super::credentials::{is_credential, is_listed};

const QUOTES: [char; 2] = ['"', '\''];
/// Functions that take a name, and then its value or its default.
const ACCESSORS: &str = "get getenv fetch getordefault getproperty setproperty setdefault setenv";
/// Amount of text after a name in which its value must end.
const REACH_BYTES: usize = 4 << 10;

/// Values of secrets; a value of several lines gives each line.
pub(super) fn distant_values(text: &str, is_code: bool) -> Vec<&str> {
    let (mut found, mut end) = (Vec::new(), 0);
    while let Some(skipped) = text[end..].find(is_of_name) {
        let start = end + skipped;
        end = text[start..].find(|it| !is_of_name(it)).map_or(text.len(), |it| start + it);
        let word = &text[start..end];
        let is_sql = word.eq_ignore_ascii_case("identified");
        let name = if is_sql { "password" } else { word };
        if !is_credential(name, "any value that is long enough") {
            continue;
        }
        let boundary = |at: usize| (0..=at).rfind(|it| text.is_char_boundary(*it)).unwrap_or(0);
        let before = &text[boundary(start.saturating_sub(REACH_BYTES))..start];
        let before = before.rsplit('\n').next().unwrap_or_default();
        let after = &text[end..boundary(text.len().min(end + REACH_BYTES))];
        let mention = Mention { before, name: word, after, is_code };
        let value = if is_sql { identified_by(after) } else { mention.value() };
        let lines = value.into_iter().flat_map(str::lines).map(str::trim);
        found.extend(lines.filter(|it| is_credential(name, it) && !it.starts_with(['$', '`'])));
    }
    found
}

/// Name of a secret, with the beginning of its line and the text that follows.
struct Mention<'a> {
    before: &'a str,
    name: &'a str,
    after: &'a str,
    is_code: bool,
}

impl<'a> Mention<'a> {
    fn value(&self) -> Option<&'a str> {
        let forms = [
            Self::shell_default,
            Self::element,
            Self::named_pair,
            Self::argument,
            Self::assigned,
            Self::sql,
            Self::sentinel,
            Self::block,
            Self::next_item,
        ];
        forms.iter().find_map(|form| form(self))
    }

    /// `${PASSWORD:-X}`
    fn shell_default(&self) -> Option<&'a str> {
        self.before.strip_suffix("${")?;
        let rest = self.after.strip_prefix(':').unwrap_or(self.after).strip_prefix(['-', '='])?;
        Some(rest.lines().next()?.split_once('}')?.0.trim_matches(QUOTES))
    }

    /// `<password>X</password>`
    fn element(&self) -> Option<&'a str> {
        self.before.strip_suffix('<')?;
        let content = self.after.split_once('>')?.1.trim_start();
        if let Some(data) = content.strip_prefix("<![CDATA[") {
            return Some(data.split_once("]]>")?.0);
        }
        let (value, rest) = content.split_once('<')?;
        rest.strip_prefix('/')?.starts_with(self.name).then_some(value)
    }

    /// `name="password" value="X"`, also in YAML and JSON.
    fn named_pair(&self) -> Option<&'a str> {
        is_listed("name key", &last_word(self.before)).then_some(())?;
        let rest = self.after.trim_start_matches(['"', '\'', ',', ' ', '\t', '\r', '\n']);
        let rest = rest.strip_prefix("value")?.trim_start_matches(['"', '\'', ' ']);
        self.scalar(rest.strip_prefix(['=', ':'])?)
    }

    /// `get("PASSWORD", "X")`
    fn argument(&self) -> Option<&'a str> {
        let function = last_word(self.before.strip_suffix(QUOTES)?.strip_suffix('(')?);
        let (value, _) = quoted(self.after.strip_prefix(QUOTES)?.strip_prefix(',')?)?;
        is_listed(ACCESSORS, &function).then_some(value)
    }

    /// `c["password"] = b"X"`, `env.PASSWORD || "X"`, `auth=("me", "X")`, `pw = get("P", "X")`
    fn assigned(&self) -> Option<&'a str> {
        let rest = self.after.trim_start_matches(['"', '\'', ']', ')', ' ', '\t']);
        let read = &self.after[..self.after.len() - rest.len()];
        // In `"password=" + x + ";"`, the next quote ends a text.
        let count = |quote| self.before.matches(quote).count() + read.matches(quote).count();
        QUOTES.iter().all(|it| count(*it) % 2 == 0).then_some(())?;
        let rest = ["=", ":", "or ", "||", "??"].iter().find_map(|it| rest.strip_prefix(it))?;
        if let Some((value, _)) = quoted(rest) {
            return Some(value);
        }
        let (function, arguments) = rest.trim_start_matches(' ').split_once('(')?;
        let is_login = self.name.to_lowercase().ends_with("auth");
        let fits = is_login || is_listed(ACCESSORS, &last_word(function));
        let rest = quoted(arguments).map_or(arguments.trim_start_matches(is_of_name), |it| it.1);
        let (value, _) = quoted(rest.strip_prefix(',')?)?;
        (fits && function.chars().all(is_of_name)).then_some(value)
    }

    /// `WITH PASSWORD 'X'`
    fn sql(&self) -> Option<&'a str> {
        let fits = self.name.eq_ignore_ascii_case("password")
            && self.after.starts_with(" '")
            && self.before.matches('\'').count().is_multiple_of(2);
        quoted(self.after).filter(|_| fits).map(|it| it.0)
    }

    /// `sentinel auth-pass GROUP X`
    fn sentinel(&self) -> Option<&'a str> {
        (last_word(self.before) == "sentinel").then_some(())?;
        let mut words = self.after.strip_prefix(' ')?.lines().next()?.split_whitespace();
        let word = words.nth(usize::from(self.name == "auth-pass"))?;
        word.trim_start_matches(QUOTES).split(['"', '\'', '\\']).next()
    }

    /// `token: |`, and the lines below it that are indented further.
    fn block(&self) -> Option<&'a str> {
        let (head, body) = self.after.strip_prefix(':')?.split_once('\n')?;
        head.trim_start().strip_prefix(['|', '>'])?;
        let is_inside = |line: &&str| {
            line.trim().is_empty() || line.len() - line.trim_start().len() > self.before.len()
        };
        Some(&body[..body.split_inclusive('\n').take_while(is_inside).map(str::len).sum()])
    }

    /// `- --password`, and `- X` in the next line.
    fn next_item(&self) -> Option<&'a str> {
        (self.name.starts_with('-') && self.before.trim_start().starts_with("- ")).then_some(())?;
        let item = self.after.trim_start_matches(QUOTES).trim_start().strip_prefix("- ")?;
        self.scalar(item).filter(|it| !it.starts_with('-'))
    }

    /// A quoted text or, outside code, the rest of the line without its comment.
    fn scalar(&self, text: &'a str) -> Option<&'a str> {
        let bare = || text.lines().next()?.split(" #").next().filter(|_| !self.is_code);
        quoted(text).map(|it| it.0).or_else(|| Some(bare()?.trim_end_matches([' ', '}'])))
    }
}

/// The rest of `IDENTIFIED BY 'X'` or `IDENTIFIED WITH plugin BY 'X'`.
fn identified_by(after: &str) -> Option<&str> {
    let (words, rest) = after.split_at(after.find(QUOTES)?);
    let fits = last_word(words) == "by" && words.split_whitespace().count() <= 3;
    quoted(rest).filter(|it| fits && !it.0.starts_with([' ', '"'])).map(|it| it.0)
}

/// Content of the string literal at the beginning of a text, and the text after it.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start_matches([' ', '\t']).trim_start_matches(['b', 'r', 'u']);
    let quote = ["\"\"\"", "'''", "\"", "'"].into_iter().find(|it| text.starts_with(it))?;
    let text = &text[quote.len()..];
    let (end, _) = text.match_indices(quote).find(|(at, _)| !text[..*at].ends_with('\\'))?;
    let (content, rest) = (&text[..end], &text[end + quote.len()..]);
    (quote.len() > 1 || !content.contains('\n')).then_some((content, rest))
}

fn is_of_name(character: char) -> bool {
    character.is_ascii_alphanumeric() || "-_.".contains(character)
}

fn last_word(text: &str) -> String {
    let mut words = text.rsplit(|it: char| !it.is_alphanumeric());
    words.find(|it| !it.is_empty()).unwrap_or_default().to_lowercase()
}

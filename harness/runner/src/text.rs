//! Text from outside, made safe for a shell or a terminal.

/// Quotes a word for a shell if it contains special characters.
pub fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "/._-+=:,@%".contains(c);
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// Writes control characters as `\u{…}`, except line breaks and tabs, because paths, files and logs
/// may contain any. With `keeps_styles`, sequences that only set a colour or a style stay.
pub fn without_controls(text: &str, keeps_styles: bool) -> String {
    let is_style = |rest: &str| {
        let is_parameter = |it: char| it.is_ascii_digit() || it == ';';
        let parameters = rest.strip_prefix("\x1b[");
        parameters.is_some_and(|it| it.trim_start_matches(is_parameter).starts_with('m'))
    };
    let is_escaped = |it: char| it.is_control() && it != '\n' && it != '\t';
    let (mut out, mut copied) = (String::with_capacity(text.len()), 0);
    for (at, control) in text.match_indices(is_escaped) {
        if !(keeps_styles && is_style(&text[at..])) {
            out.push_str(&text[copied..at]);
            out.extend(control.escape_unicode());
            copied = at + control.len();
        }
    }
    out + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_restores_quoted_words() {
        assert_eq!(quoted("./tribunal"), "./tribunal");
        assert_eq!(quoted("/tmp/für alle"), "'/tmp/für alle'");
        assert_eq!(quoted("it's $HOME"), r"'it'\''s $HOME'");
        assert_eq!(quoted(""), "''");
    }
}

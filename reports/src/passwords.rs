//! Recognises passwords by the text around them.

use std::ops::Range;

/// Ends each word of a command, so that flags are seen with their values.
pub const WORD_END: char = '\0';

/// Stands in an archive for the path of the home folder.
pub const HOME: &str = "[home]";

/// Spaces between words. A text that was pasted from a page may have the second.
const SPACES: [char; 2] = [' ', '\u{a0}'];

/// Schemes whose addresses look like `USER:PASSWORD@HOST`.
const SCHEMES_OF_PERSONS: &str = "mailto sip sips xmpp acct";

/// Endings of a word in the name of a secret, as in `PGPASSWORD` or `--requirepass`.
const SECRET_WORDS: &str = "password passwd passphrase pass pwd pw secret token key credential \
                            credentials creds cookie auth salt";

/// Words in a name whose value only describes a secret, or is no secret despite its ending.
const OTHER_WORDS: &str = "file path dir method mode type plugin converter enabled user username \
                           host port url uri ttl timeout length bypass valkey dist";

/// Values that are a choice, as in `ALLOW_EMPTY_PASSWORD=yes`.
const SWITCHES: &str = "yes no true false on off 0 1 none";

/// Characters after which a word begins.
const BEFORE_WORD: [char; 7] = [' ', '\n', ',', '=', '"', '\'', WORD_END];

/// Programs, each with its short flag for a password.
const SHORT_FLAGS: [(&str, &str); 7] = [
    ("redis-cli", "-a"),
    ("valkey-cli", "-a"),
    ("mysql", "-p"),
    ("mariadb", "-p"),
    ("mongo", "-p"),
    ("sqlcmd", "-P"),
    ("curl", "-u"),
];

fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it.eq_ignore_ascii_case(word))
}

/// Whether a variable or flag with this name and value holds a secret.
pub fn is_secret_name(name: &str, value: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let words = name.rsplit(|c: char| !c.is_ascii_alphabetic());
    // The last telling word decides: `USER_PASSWORD`, but not `PASSWORD_FILE`.
    let is_named = words
        .take_while(|word| !is_listed(OTHER_WORDS, word))
        .any(|word| SECRET_WORDS.split(' ').any(|it| word.ends_with(it)));
    let is_path =
        value.starts_with("/run/") || [".key", ".pem"].iter().any(|it| value.ends_with(it));
    // As in Tribunal's own `max-writes-per-key`.
    let is_count = name.ends_with("per-key");
    is_named && !is_count && !value.is_empty() && !is_listed(SWITCHES, value) && !is_path
}

/// Places of passwords: in URLs, after `NAME=` or `NAME:`, and after flags.
pub fn find_passwords(text: &str) -> Vec<Range<usize>> {
    let is_of_name = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let flags: Vec<_> =
        SHORT_FLAGS.iter().filter(|it| text.contains(it.0)).map(|it| it.1).collect();
    let (mut found, mut at) = (Vec::new(), 0);
    while let Some(skipped) = text[at..].find(is_of_name) {
        let start = at + skipped;
        at = text[start..].find(|c| !is_of_name(c)).map_or(text.len(), |it| start + it);
        let (name, after) = (&text[start..at], text[at..].trim_start_matches(['"', '\'']));
        let is_assigned = after.trim_start().starts_with('=')
            || after.starts_with(": ")
            || text[at..].starts_with("\":");
        // A flag, or a line of a configuration file.
        let takes_word = name.starts_with('-') || start == 0 || text[..start].ends_with('\n');
        let place = if text[at..].starts_with("://") {
            in_address(text, at + 3).or_else(|| token_in_address(text, name, at + 3))
        } else if is_listed(SCHEMES_OF_PERSONS, name) {
            None
        } else if flags.iter().any(|flag| name.starts_with(flag)) {
            value_at(text, start + 2)
        } else if name == "Bearer" || name == "Basic" {
            value_at(text, at)
        } else if is_assigned
            || takes_word && (after.starts_with(SPACES) || after.starts_with(WORD_END))
        {
            let sign = if is_assigned { after.find(['=', ':']).map_or(0, |it| it + 1) } else { 0 };
            let value = value_at(text, text.len() - after.len() + sign);
            let value = value.filter(|it| is_assigned || !text[it.start..].starts_with('-'));
            value.filter(|it| is_secret_name(name, &text[it.clone()]))
        } else if start == 0 && !text.contains("@sha256") && !text.contains("://") {
            in_address(text, 0).or_else(|| in_bare_address(text, 0))
        } else if text[at..].starts_with(':') && text[..start].ends_with(BEFORE_WORD) {
            in_bare_address(text, start)
        } else {
            None
        };
        // A shell in the container reads the password from somewhere else.
        if let Some(place) =
            place.filter(|it| !it.is_empty() && !text[it.start..].starts_with(['$', '`']))
        {
            at = at.max(place.end);
            found.push(place);
        }
    }
    found
}

/// Password of `USER:PASSWORD@HOST`, which begins at `start`.
fn in_address(text: &str, start: usize) -> Option<Range<usize>> {
    let address = text[start..].split(['/', ' ', '\n', ',', WORD_END]).next()?;
    let (user, _) = address.rsplit_once('@')?;
    Some(start + user.find(':')? + 1..start + user.len())
}

/// Token of `https://TOKEN@HOST`. Under other schemes, that is the name of a user.
fn token_in_address(text: &str, scheme: &str, start: usize) -> Option<Range<usize>> {
    let address = text[start..].split(['/', ' ', '\n', ',', '"', WORD_END]).next()?;
    let end = address.rfind('@').filter(|_| is_listed("http https nats", scheme))?;
    Some(start..start + end)
}

/// Password with a `/`, as Base64 has it, in a word that is no path or image.
fn with_slash(text: &str, start: usize) -> Option<Range<usize>> {
    let word = text[start..].split([' ', '\n', ',', WORD_END]).next()?;
    let (user, rest) = word.split_once(':')?;
    let (password, _) = rest.split_once('@')?;
    let (first, _) = password.split_once('/')?;
    let is_path = user.contains('/') || first.is_empty() || first.parse::<u16>().is_ok();
    let begin = start + user.len() + 1;
    (!is_path).then_some(begin..begin + password.len())
}

/// As [`in_address`], for a word without a scheme, which may also be an image or a port.
fn in_bare_address(text: &str, start: usize) -> Option<Range<usize>> {
    let end = text[start..].find(['"', '\'']).map_or(text.len(), |it| start + it);
    let place = in_address(&text[..end], start).or_else(|| with_slash(&text[..end], start))?;
    let host = &text[place.end + 1..];
    // Redis writes `HOST:PORT@BUS-PORT`.
    let is_port = |word: &str| word.parse::<u16>().is_ok();
    let are_ports = is_port(&text[place.clone()])
        && host.split([' ', ',', '\n', '"', WORD_END]).next().is_some_and(is_port);
    (!host.starts_with("sha256:") && !are_ports).then_some(place)
}

/// The next word or quoted text.
fn value_at(text: &str, at: usize) -> Option<Range<usize>> {
    let rest = text[at..].trim_start_matches(SPACES);
    let start = text.len() - rest.len();
    let (start, ends) = match rest.chars().next()? {
        WORD_END if text[..at].ends_with('=') => return None,
        first @ ('"' | '\'' | WORD_END) => (start + 1, vec![first, WORD_END]),
        _ => (start, vec![' ', '\n', ';', '&', '"', '\'', WORD_END]),
    };
    Some(start..text[start..].find(&ends[..]).map_or(text.len(), |it| start + it))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_are_found_in_their_usual_places() {
        for text in [
            "postgres://me:s3@é@db:5432/shop",
            "redis://:s3@é@db",
            "root:s3@é@tcp(db:3306)/shop",
            "mysqlsh\0--uri\0root:s3@é@db:3306\0",
            "sh -c 'mysqlsh --uri=root:s3@é@db' && run db:8@sha256:ab --peer db:6379@16379",
            "Server=db;Password=s3@é;Port=1",
            "jdbc:mysql://db/shop?user=me&password=s3@é&ssl=0",
            "redis-server\0--requirepass\0s3@é\0--port\x001\0",
            "port 1\nmasterauth s3@é\n",
            "mysqladmin ping -ps3@é",
            "redis-cli -a 's3@é' ping",
            r#"{"apiKey":"s3@é"}"#,
            "https://s3@é@git/shop",
            "--to db:1,me:s3@é@db:2",
            "tool --creds=s3@é",
            "redis-server --requirepass\u{a0}s3@é",
        ] {
            let found: Vec<_> = find_passwords(text).into_iter().map(|it| &text[it]).collect();
            assert_eq!(found, ["s3@é"], "{text}");
        }
    }

    #[test]
    fn a_password_before_a_host_may_have_a_slash() {
        for text in ["app:s3/x@db:5432/shop", "tool --to app:s3/x@db"] {
            let found: Vec<_> = find_passwords(text).into_iter().map(|it| &text[it]).collect();
            assert_eq!(found, ["s3/x"], "{text}");
        }
    }

    #[test]
    fn texts_about_passwords_are_left_alone() {
        for text in [
            "mongod --auth --keyFile /etc/k",
            "http://auth:8080/token",
            "1@kafka1:9093,2@kafka2:9093",
            "mysqladmin --password=\"$(cat /run/secrets/db)\"",
            "PASSWORD_FILE=/etc/pw ALLOW_EMPTY_PASSWORD=yes",
            "--password=\0next\0",
            "mailto:admin@example.com",
            "postgres://me@db/shop",
            "modules:/app/node_modules/@types",
            "registry:5000/@scope/name",
        ] {
            assert_eq!(find_passwords(text), [], "{text}");
        }
    }
}

//! Recognises secrets in files of any kind.
//!
//! These rules narrow those of `passwords`, because the code of a test is full of keys and tokens,
//! and a masked name would break it.
//!
//! In source code, only quoted values count. A name in capitals, such as `STRIPE_KEY`, counts with
//! a secret's word anywhere in it if its value is long.

use std::path::Path;

use super::forms::distant_values;
use tribunal_reports::passwords::{WORD_END, find_passwords, is_secret_name};

/// Endings of the names of secrets, without separators.
const NAME_ENDINGS: &str = "password passwd passphrase pass pwd pw secret token credential \
    credentials cookie auth apikey accesskey secretkey privatekey masterkey licensekey \
    encryptionkey signingkey";
/// Values that choose a way to log in, as in `auth = "disabled"`.
const CHOICES: &str = "enabled disabled enable disable optional basic plain anonymous peer ident \
    scram scram-sha-256 sasl ldap kerberos mtls";
/// Words before a secret that are not its name.
const MARKERS: &str = "Bearer -a -p -P -u";
const KEY_EXTENSIONS: &str = "key p12 pfx jks keystore keytab kdbx ppk gpg env secret token \
    password tfvars tfstate kubeconfig";
const KEY_STEMS: &str = "id_rsa id_dsa id_ecdsa id_ed25519 secret secrets credentials password \
    passwords passwd htpasswd token keyfile kubeconfig";
/// Extensions of programs, in which a word without quotes is a name and not a value.
const CODE_EXTENSIONS: &str =
    "py rs go js mjs ts rb java kt scala clj c h cc cpp cs ex exs erl lua pl php zig md";
/// Numbers with fewer digits are settings, such as the size of a token bucket.
const DIGITS_MIN: usize = 6;
/// Length from which any word of a variable's name can mark its value as a secret.
const LONG_BYTES_MIN: usize = 16;
/// Forms of `=` in typed languages.
const ASSIGNMENTS: [&str; 6] = [":=", "=>", ": str =", ": &str =", ": string =", " string ="];
/// Length above which a line is not searched.
const LINE_BYTES_MAX: usize = 16 << 10;

pub(super) fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|it| it == word)
}

pub(super) fn extension(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_lowercase()
}

pub(super) fn is_code(path: &Path) -> bool {
    is_listed(CODE_EXTENSIONS, &extension(path))
}

pub(super) fn is_small_number(value: &str) -> bool {
    value.len() < DIGITS_MIN && value.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether an option, variable or setting with this name and value is a secret.
pub(super) fn is_credential(name: &str, value: &str) -> bool {
    let letters = name.to_lowercase().replace(|it: char| !it.is_ascii_alphabetic(), "");
    // The shell's directories, and the name of a cluster of etcd.
    let is_harmless = is_listed("PWD OLDPWD", name) || letters.ends_with("clustertoken");
    // Such as STRIPE_KEY or SECRET_KEY_BASE.
    let is_long_variable = !name.contains(char::is_lowercase)
        && value.len() >= LONG_BYTES_MIN
        && !value.starts_with('/');
    (is_long_variable || NAME_ENDINGS.split(' ').any(|ending| letters.ends_with(ending)))
        && is_secret_name(name, value)
        && !is_harmless
        && !is_listed(CHOICES, &value.to_lowercase())
        && !is_small_number(value)
}

/// Whether the name of a file or folder says that it holds secrets.
pub(super) fn has_secret_name(path: &Path) -> bool {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy().to_lowercase();
    is_listed(KEY_EXTENSIONS, &extension(path)) || (is_listed(KEY_STEMS, &stem) && !is_code(path))
}

pub(super) fn has_private_key(text: &str) -> bool {
    text.lines().any(|line| line.contains("-----BEGIN ") && line.contains("PRIVATE KEY"))
}

/// Secrets that a text spells out.
pub(super) fn literals(text: &str, is_code: bool) -> Vec<String> {
    let distant = distant_values(text, is_code).into_iter().filter(|it| !is_placeholder(it));
    let mut found: Vec<String> = distant.map(str::to_owned).collect();
    let text = joined_words(&joined_words(text.trim_start_matches('\u{feff}'), '"'), '\'');
    let text = ASSIGNMENTS.iter().fold(text.replace('\t', " "), |text, it| text.replace(it, "="));
    for line in text.lines().map(str::trim).filter(|line| line.len() <= LINE_BYTES_MAX) {
        for place in find_passwords(line) {
            let (before, after) = (&line[..place.start], &line[place.end..]);
            let mut value = &line[place];
            if before.ends_with(WORD_END) {
                value = value.split(['"', '\'']).next().unwrap_or(value);
            }
            let mut words = before.rsplit(|it: char| !it.is_alphanumeric() && !"-_".contains(it));
            let name = words.find(|word| !word.is_empty()).unwrap_or_default();
            let is_quoted = ['"', '\''].iter().any(|it| before.matches(*it).count() % 2 == 1);
            let is_named =
                is_credential(name, value) || (is_listed(MARKERS, name) && !is_small_number(value));
            // The value of `${NAME:=VALUE}` is found above, without the brace.
            let is_value = !is_placeholder(value) && !before.ends_with(&format!("${{{name}="));
            if is_value && (after.starts_with('@') || is_named && (is_quoted || !is_code)) {
                found.push(value.to_owned());
            }
        }
    }
    found
}

fn is_placeholder(value: &str) -> bool {
    value.starts_with(['{', '%', '<']) || value.contains("{env.") || value.contains("{option.")
}

/// Writes a list such as `"--password", "x"` as the words of a command.
fn joined_words(text: &str, quote: char) -> String {
    let separator = format!("{quote},");
    let mut parts = text.split(&separator);
    let mut out = parts.next().unwrap_or_default().to_owned();
    let mut follows_flag = ends_with_flag(&out, quote);
    for part in parts {
        match part.trim_start().strip_prefix(quote).filter(|_| follows_flag) {
            Some(word) => out.extend([WORD_END].into_iter().chain(word.chars())),
            None => out.extend([&separator, part]),
        }
        follows_flag = ends_with_flag(part, quote);
    }
    out
}

fn ends_with_flag(text: &str, quote: char) -> bool {
    text.rsplit(quote).next().is_some_and(|word| word.starts_with('-'))
}

//! Turns texts of a Compose file into texts of `system.toml`: a variable with a default becomes an
//! option, and everything that may be secret a variable of the environment.

use std::net::Ipv4Addr;
use std::ops::Range;

use serde_json::Value;

use super::secrets;
use super::text::{Text, VARIABLE, Variable, WORD_END};
use super::words::{has_word, is_listed, names_in};
use super::yaml::{entries, items, scalar};

/// Minimum length of a password that is also looked for where nothing announces it.
const SEARCHED_BYTES_MIN: usize = 4;

/// Users of well-known images, whose names say nothing about a password.
const USUAL_USERS: &str = "root admin guest postgres elastic";

/// Option that stands for a variable with a default.
pub(super) struct SystemOption {
    pub(super) name: String,
    pub(super) variable: String,
    pub(super) default: String,
}

/// Variable that the user must set for a run.
pub(super) struct Needed {
    pub(super) name: String,
    /// Place at which the user finds the value.
    pub(super) place: String,
    /// Value at the time of the import, if it is known.
    value: Option<String>,
}

/// Options and variables of the texts so far.
#[derive(Default)]
pub(super) struct Variables {
    pub(super) options: Vec<SystemOption>,
    pub(super) needed: Vec<Needed>,
    /// Values of all passwords, each with a name for its variable.
    passwords: Vec<(String, String)>,
    /// Names of users, databases, services and images. A password such as `postgres` stays there.
    public: Vec<String>,
    /// Host names and fixed addresses of the services.
    hosts: Vec<String>,
    /// The whole project with its variables, whose names are taken.
    written: String,
}

impl Variables {
    /// Collects the passwords first, because a service may repeat that of a later one.
    pub(super) fn new(resolved: &Value, written: &Value) -> Variables {
        let mut all =
            Variables { written: written.to_string().replace("$$", ""), ..Variables::default() };
        all.public.extend(USUAL_USERS.split(' ').map(String::from));
        let mut texts = Vec::new();
        for (service, keys) in entries(&resolved["services"]) {
            all.public.extend([service, "password", "secret"].map(String::from));
            all.public.extend(scalar(&keys["image"]).split(['/', ':']).map(String::from));
            for (name, value) in entries(&keys["environment"]) {
                let value = scalar(value).to_owned();
                if secrets::is_secret(name, &value) {
                    all.passwords.push((value, name.into()));
                } else if ["USER", "NAME", "DB", "DATABASE"].iter().any(|it| name.ends_with(it)) {
                    all.public.push(value);
                } else {
                    texts.push((service, value));
                }
            }
            texts.extend(["entrypoint", "command"].map(|it| (service, joined(&keys[it]))));
            texts.push((service, joined(&keys["healthcheck"]["test"])));
            all.hosts.push(service.into());
            let networks = entries(&keys["networks"]);
            all.hosts.extend(networks.iter().map(|it| scalar(&it.1["ipv4_address"]).into()));
            all.hosts.extend(["hostname", "container_name"].map(|it| scalar(&keys[it]).into()));
        }
        for (service, text) in texts {
            for place in secrets::places(&text) {
                all.passwords.push((text[place].into(), format!("{service}_PASSWORD")));
            }
        }
        all
    }

    /// Whether a value from outside the Compose file can be no secret: a switch, a small number, a
    /// port, addresses of services, or an ordinary setting.
    pub(super) fn is_harmless(&self, name: &str, value: &str) -> bool {
        let is_host = |word: &str| {
            word == "localhost"
                || word.parse::<Ipv4Addr>().is_ok()
                || self.hosts.iter().any(|it| it == word)
        };
        let is_number = |word: &str| word.parse::<u16>().is_ok();
        let are_addresses = names_in(value).any(is_host)
            && !value.contains('@')
            && names_in(value)
                .all(|it| is_host(it) || is_number(it) || is_listed("http https", it));
        let is_setting = secrets::is_setting(name, value, names_in(value).any(is_host))
            && (is_listed(USUAL_USERS, value) || self.passwords.iter().all(|it| it.0 != value));
        !secrets::is_secret(name, value)
            && (value.is_empty()
                || are_addresses
                || is_setting
                || name == "COMPOSE_PROJECT_NAME"
                || is_listed("yes no true false on off", value)
                || is_number(value)
                    && (value.len() < SEARCHED_BYTES_MIN || has_word(name, "port pgport")))
    }

    /// Text with placeholders. `key` is the variable or key whose value it is.
    pub(super) fn template(&mut self, text: &Text, key: &str, place: &str) -> String {
        let plain = &text.plain;
        let secret = self.secret_places(text, key);
        let (mut out, mut variables, mut at) = (String::new(), text.variables.iter(), 0);
        while let Some(next) = plain[at..].chars().next() {
            let secret_end = secret.iter().filter(|it| it.contains(&at)).map(|it| it.end).max();
            let mut length = next.len_utf8();
            if next == VARIABLE {
                out.extend(
                    variables.next().map(|it| self.variable(it, secret_end.is_some(), place)),
                );
            } else if let Some(end) = secret_end {
                length = plain[at..end].find(VARIABLE).unwrap_or(end - at);
                let value = &plain[at..at + length];
                let known = self.passwords.iter().find(|it| it.0 == value);
                let name = known.map_or_else(|| format!("{key}_SECRET"), |it| it.1.clone());
                out += &self.hidden(&name.to_ascii_uppercase(), value, place);
            } else {
                out.extend(begins_placeholder(&plain[at..]).then_some('{'));
                out.push(next);
            }
            at += length;
        }
        out
    }

    fn secret_places(&self, text: &Text, key: &str) -> Vec<Range<usize>> {
        let plain = &text.plain;
        let value = match &text.variables[..] {
            [Variable { value: Some(value), is_public: true, .. }] if plain.len() == 1 => value,
            _ => plain,
        };
        let mut places = secrets::places(plain);
        // In `-u NAME:${PASSWORD}`, the name is no secret.
        let ending = format!(":{VARIABLE}");
        for place in places.iter_mut().filter(|it| plain[it.start..it.end].ends_with(&ending)) {
            place.start = place.end - 1;
        }
        places.extend(secrets::is_secret(key, value).then_some(0..plain.len()));
        for (password, _) in &self.passwords {
            if password.len() < SEARCHED_BYTES_MIN || self.public.contains(password) {
                continue;
            }
            for (start, _) in plain.match_indices(password.as_str()) {
                let end = start + password.len();
                let is_of_word = |c: char| c.is_alphanumeric() || "-_.".contains(c);
                if !plain[..start].ends_with(is_of_word) && !plain[end..].starts_with(is_of_word) {
                    places.push(start..end);
                }
            }
        }
        places
    }

    fn variable(&mut self, variable: &Variable, is_secret: bool, place: &str) -> String {
        let is_password = |it: &String| {
            self.passwords.iter().any(|known| known.0 == *it) && !self.public.contains(it)
        };
        let Some(default) =
            variable.public_value().cloned().filter(|it| !is_secret && !is_password(it))
        else {
            return self.need(variable.name.clone(), Some(variable.present_value()), place);
        };
        let (variable, options) = (variable.name.clone(), &mut self.options);
        let name = free_name(&variable.to_ascii_lowercase().replace('_', "-"), '-', &|name| {
            options
                .iter()
                .any(|it| it.name == name && (it.variable != variable || it.default != default))
        });
        if !options.iter().any(|it| it.name == name) {
            options.push(SystemOption { name: name.clone(), variable, default });
        }
        format!("{{option.{name}}}")
    }

    /// Placeholder for a variable that Compose takes from the environment too.
    pub(super) fn passed(&mut self, name: &str, place: &str) -> String {
        self.need(name.into(), None, place)
    }

    /// Placeholder for a value that must stay out of the folder. Its variable is called `name`,
    /// unless that has another value somewhere.
    pub(super) fn hidden(&mut self, name: &str, value: &str, place: &str) -> String {
        let name = name.replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        let name = free_name(&name, '_', &|name| {
            self.needed.iter().any(|it| it.name == name && it.value.as_deref() != Some(value))
                || std::env::var(name).is_ok_and(|it| it != value)
                || ['}', ':'].iter().any(|end| self.written.contains(&format!("${{{name}{end}")))
        });
        self.need(name, Some(value.into()), place)
    }

    /// Placeholder for a password of clients: the variable that a server has for it, or a new one.
    pub(super) fn password(&mut self, value: &str, place: &str) -> String {
        let known = self.needed.iter().find(|it| it.value.as_deref() == Some(value));
        let name = known.map_or("CLIENT_PASSWORD", |it| &it.name).to_owned();
        self.passed(&name, place)
    }

    fn need(&mut self, name: String, value: Option<String>, place: &str) -> String {
        let placeholder = format!("{{env.{name}}}");
        if !self.needed.iter().any(|it| it.name == name) {
            self.needed.push(Needed { name, value, place: place.into() });
        }
        placeholder
    }
}

/// The words of a list as one text.
pub(super) fn joined(words: &Value) -> String {
    items(words).iter().map(|word| format!("{}{WORD_END}", scalar(word))).collect()
}

/// `name`, with the lowest number that makes it free if it is taken.
pub(super) fn free_name(name: &str, separator: char, is_taken: &dyn Fn(&str) -> bool) -> String {
    let (mut free, mut number) = (name.to_owned(), 1);
    while is_taken(&free) {
        number += 1;
        free = format!("{name}{separator}{number}");
    }
    free
}

/// Whether this character can be in the word of a placeholder.
pub(super) fn is_of_placeholder(character: char) -> bool {
    character.is_ascii_alphanumeric() || "._-".contains(character)
}

fn begins_placeholder(text: &str) -> bool {
    text.strip_prefix('{').is_some_and(|word| {
        word.starts_with(|c: char| c.is_ascii_lowercase())
            && word.trim_start_matches(is_of_placeholder).starts_with('}')
    })
}

//! Entry point, command, environment and health check of a service.

use serde_json::Value;

use super::config::{entries, items, scalar};
use super::group::{key, list, quoted};
use super::service::Service;
use super::text::{Text, WORD_END};
use super::variables::joined;

impl Service<'_> {
    pub(super) fn process(&mut self) {
        let mut words =
            self.words(&["entrypoint"], &self.written["entrypoint"], &self.keys["entrypoint"]);
        words.extend(self.words(&["command"], &self.written["command"], &self.keys["command"]));
        self.group.texts += "\n[[group.process]]\n";
        if !self.keys["entrypoint"].is_null() {
            if words.is_empty() {
                return self.refuse(&["entrypoint"], "it is empty; add a `command`");
            }
            self.group.texts += &format!("program = {}\n", quoted(&words.remove(0)));
        }
        if !words.is_empty() {
            self.group.texts += &format!("args = {}\n", list(&words));
        }
        self.environment();
        let check = self.health_check();
        if !check.is_empty() {
            self.group.texts += &format!("ready = {{ run = {} }}\n", list(&check));
        } else if self
            .services
            .iter()
            .any(|(_, it)| it["depends_on"][self.name]["condition"] == "service_healthy")
        {
            self.note("the health check of the image is not used; write it as `ready`");
        } else if self.group.port.is_none() {
            self.note("ready after 1 s, for lack of a port or health check; it must keep running");
        }
    }

    /// Words of a command, which is a list or a text.
    fn words(&mut self, path: &[&str], written: &Value, resolved: &Value) -> Vec<String> {
        let text = match written.as_str() {
            Some(line) if line.contains('$') => Text::parse(line).map(Text::into_words),
            Some(_) => Text::parse(&joined(resolved)),
            None => Text::parse(&joined(written)),
        };
        let has_other_words =
            |it: &Text| it.plain.matches(WORD_END).count() != items(resolved).len();
        if text.as_ref().is_ok_and(has_other_words) {
            self.refuse(path, "a variable is not exactly one word; set it, or write a list");
        }
        self.template(path, text).split_terminator(WORD_END).map(String::from).collect()
    }

    fn health_check(&mut self) -> Vec<String> {
        let (check, path) = (&self.keys["healthcheck"], ["healthcheck", "test"]);
        let shell = match check["test"][0].as_str().filter(|_| check["disable"] != true) {
            Some("CMD") => Vec::new(),
            Some("CMD-SHELL") => vec!["/bin/sh".to_owned(), "-c".to_owned()],
            _ => return Vec::new(),
        };
        let words = match &self.written["healthcheck"]["test"] {
            Value::String(line) => vec![self.template(&path, Text::parse(line))],
            written => {
                self.words(&path, written, &check["test"]).into_iter().skip(1).collect::<Vec<_>>()
            }
        };
        [shell, words].concat()
    }

    fn environment(&mut self) {
        // That file also has the values of `${NAME}`, so both are one variable.
        let has_only_dot_env = matches!(items(&self.written["env_file"]), [only] if scalar(&only["path"]).ends_with("/.env"));
        for (name, value) in entries(&self.keys["environment"]) {
            let path = ["environment", name];
            let text = match written_value(&self.written["environment"], name) {
                _ if value.is_null() => {
                    self.note(&format!("{name} is left out, because it is not set"));
                    continue;
                }
                Some(Value::String(text)) => self.template(&path, Text::parse(&text)),
                Some(Value::Null) => {
                    self.found.variables.passed(name, &self.config.place(self.name, &path))
                }
                Some(_) => self.template(&path, Text::parse(&scalar(value))),
                None if has_only_dot_env => self.found.variables.passed(name, ".env"),
                None => {
                    let place =
                        format!("env file of {}", self.config.place(self.name, &["env_file"]));
                    self.found.variables.hidden(name, &scalar(value).replace("$$", "$"), &place)
                }
            };
            self.group.texts += &format!("env.{} = {}\n", key(name), quoted(&text));
        }
    }
}

/// Value in `environment`, which is a map or a list; null if the variable is only named.
fn written_value(environment: &Value, name: &str) -> Option<Value> {
    let of_entry = |entry: &Value| match entry.as_str()?.strip_prefix(name)? {
        "" => Some(Value::Null),
        rest => rest.strip_prefix('=').map(Value::from),
    };
    environment.get(name).cloned().or_else(|| items(environment).iter().rev().find_map(of_entry))
}

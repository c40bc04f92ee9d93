//! Entry point, command and environment of a service.

use serde_json::Value;

use super::service::Service;
use super::text::{Text, VARIABLE, WORD_END};
use super::toml::{key, list, quoted};
use super::variables::joined;
use super::yaml::{entries, items, scalar};

impl Service<'_> {
    /// Lines with `program` and `args`.
    pub(super) fn command(&mut self) -> String {
        let mut words = [self.words(&["entrypoint"]), self.words(&["command"])].concat();
        let mut text = String::new();
        match (self.keys["entrypoint"].is_null(), words.is_empty()) {
            (false, true) => self.refuse(&["entrypoint"], "it is empty; add a `command`"),
            (false, false) => text += &format!("program = {}\n", quoted(&words.remove(0))),
            (true, true) if !self.keys["command"].is_null() => {
                self.container += "image-command = false\n";
            }
            (true, _) => {}
        }
        text.extend((!words.is_empty()).then(|| format!("args = {}\n", list(&words))));
        text
    }

    /// The value of the key at `path`, with its variables set apart.
    pub(super) fn text(&mut self, path: &[&str], written: &str) -> Text {
        let text = Text::parse(written, &self.config.environment);
        let mut text = text.map_err(|reason| self.refuse(path, reason)).unwrap_or_default();
        if text.plain.contains(&format!("{{{VARIABLE}")) {
            self.refuse(path, "no variable can follow a brace; put both into one variable");
        }
        for variable in &mut text.variables {
            let is_harmless = |it: &String| self.found.variables.is_harmless(&variable.name, it);
            variable.is_public |= variable.value.as_ref().is_some_and(is_harmless);
        }
        text
    }

    /// The text of the key at `path`, with placeholders.
    pub(super) fn template(&mut self, path: &[&str], text: &Text) -> String {
        let key = if let ["environment" | "configs", name] = *path { name } else { path[0] };
        let template =
            self.found.variables.template(text, key, &self.config.place(self.name, path));
        self.without_detours(template)
    }

    /// Words of a command, which is a list or a text.
    pub(super) fn words(&mut self, path: &[&str]) -> Vec<String> {
        let [written, resolved] =
            [self.written, self.keys].map(|keys| path.iter().fold(keys, |keys, key| &keys[key]));
        let text = match written.as_str() {
            Some(line) => self.text(path, line).into_words(),
            None => self.text(path, &joined(written)),
        };
        if text.is_cut {
            self.note("the command ends at a sign such as `>` or `&&`; for a shell, write `sh -c`");
        }
        if text.plain.matches(WORD_END).count() != items(resolved).len() {
            self.refuse(path, "a variable that may be secret is not one word; write a list");
        }
        self.template(path, &text).split_terminator(WORD_END).map(String::from).collect()
    }

    /// Lines of `env`.
    pub(super) fn environment(&mut self) -> String {
        let mut lines = String::new();
        for (name, value) in entries(&self.keys["environment"]) {
            let (path, plain) = (["environment", name], scalar(value));
            let text = match self.written["environment"].get(name) {
                _ if value.is_null() => {
                    self.note(&format!("{name} is left out, because it is not set"));
                    continue;
                }
                Some(Value::String(written)) => {
                    let text = self.text(&path, written);
                    self.template(&path, &text)
                }
                _ if self.found.variables.is_harmless(name, plain) => {
                    self.template(&path, &Text::literal(plain))
                }
                Some(_) => self.found.variables.passed(name, &self.config.place(self.name, &path)),
                None => {
                    let place =
                        format!("env file of {}", self.config.place(self.name, &["env_file"]));
                    // `.env` also has the values of `${NAME}`, so both are one variable.
                    match self.config.environment.values.get(name) {
                        Some(known) if known == plain => self.found.variables.passed(name, &place),
                        _ => self.found.variables.hidden(name, plain, &place),
                    }
                }
            };
            lines += &format!("env.{} = {}\n", key(name), quoted(&text));
        }
        lines
    }
}

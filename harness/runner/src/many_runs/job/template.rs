//! Templates with places such as `@name@`, and text as YAML.

use std::fmt::Write;

/// Fills each place once, so a value that looks like a place stays text.
pub(super) fn filled(template: &str, values: &[(&str, String)]) -> String {
    let (mut text, mut rest) = (String::new(), template);
    while let Some((before, after)) = rest.split_once('@') {
        let (name, next) = after.split_once('@').unwrap_or_default();
        let value = values.iter().find(|(it, _)| *it == name);
        text += before;
        text += value.map_or("@", |(_, value)| value);
        rest = if value.is_some() { next } else { after };
    }
    text + rest
}

/// String of YAML. It has only ASCII, because YAML takes some other characters for line breaks.
pub(super) fn yaml(text: &str) -> String {
    let mut quoted = String::from('"');
    for c in text.chars() {
        let _ = match c {
            '"' | '\\' => write!(quoted, "\\{c}"),
            ' '..='~' => write!(quoted, "{c}"),
            _ => write!(quoted, "\\U{:08x}", u32::from(c)),
        };
    }
    quoted + "\""
}

/// Arguments of a container, in which Kubernetes would replace `$(NAME)`.
pub(super) fn arguments(words: &[String]) -> String {
    list(words, &|word| yaml(&word.replace('$', "$$")))
}

/// Value of `envFrom` for these Secrets.
pub(super) fn secrets(names: &[String]) -> String {
    list(names, &|name| format!("{{ secretRef: {{ name: {} }} }}", yaml(name)))
}

/// List of YAML, on one line.
pub(super) fn list(texts: &[String], item: &dyn Fn(&str) -> String) -> String {
    format!("[{}]", texts.iter().map(|text| item(text)).collect::<Vec<_>>().join(", "))
}

//! Groups as text of `system.toml`. Numbered services, such as `db1` to `db3`, become one group,
//! because majorities and leaders exist only within a group.

use serde_json::Value;
use tribunal_history::NodeId;

use super::service::Found;
use super::variables::{free_name, is_of_placeholder};

/// Number of characters of a service's name that the name of its group keeps.
const NAME_CHARS_MAX: usize = 36;

/// Nodes of one or several services.
#[derive(Clone, Default)]
pub(super) struct Group {
    pub(super) name: String,
    pub(super) services: Vec<String>,
    pub(super) nodes: u64,
    pub(super) image: String,
    /// Services that start earlier.
    pub(super) after: Vec<String>,
    pub(super) port: Option<u16>,
    pub(super) is_published: bool,
    pub(super) serves: bool,
    /// Lines of `[group.container]` that take no placeholders.
    pub(super) settings: String,
    /// Its other lines, and `[[group.process]]`.
    pub(super) texts: String,
}

impl Group {
    pub(super) fn to_toml(&self, all: &[Group]) -> String {
        let Group { name, image, nodes, settings, texts, .. } = self;
        let mut text = format!("[[group]]\nname = \"{name}\"\nimage = {}\n", quoted(image));
        let earlier = all.iter().filter(|it| self.is_after(it));
        let after: Vec<_> = earlier.map(|it| it.name.clone()).collect();
        if *nodes > 1 {
            let votes = after.is_empty() || !self.serves;
            text += &format!(
                "nodes = {nodes}\nvotes = {votes}  # whether these nodes need a majority\n"
            );
        }
        if !after.is_empty() {
            text += &format!("after = {}\n", list(&after));
        }
        if let Some(port) = self.port {
            text += &format!(
                "ports = {{ {} = {port} }}\n",
                if self.serves { "client" } else { "main" }
            );
        }
        format!("{text}\n[group.container]\n{settings}{texts}\n")
    }

    fn is_after(&self, other: &Group) -> bool {
        other.services.iter().any(|it| self.after.contains(it))
    }

    fn stem(&self) -> &str {
        self.services[0].trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches(['-', '_'])
    }
}

/// Joins the numbered services that differ only in their number, and names all groups.
pub(super) fn join(mut rest: Vec<Group>, found: &mut Found) -> Vec<Group> {
    let mut groups: Vec<Group> = Vec::new();
    while let Some(first) = rest.first().cloned() {
        let mut alike: Vec<_> = rest
            .extract_if(.., |it| it.stem() == first.stem() && it.image == first.image)
            .collect();
        if let Some(joined) = as_one(&alike) {
            alike = vec![joined];
        }
        let is_split = alike.len() > 1;
        for group in alike {
            if is_split {
                let note = "they differ in more than a number from 1, so each is a group; if they \
                            vote together, join them";
                found.note(&group.services[0], note);
            }
            let name = if group.services.len() > 1 { group.stem() } else { &group.services[0] };
            let plain = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
            let name: String = name.chars().take(NAME_CHARS_MAX).map(plain).collect();
            let name = free_name(&name, '-', &|name| {
                name.is_empty()
                    || name.parse::<NodeId>().is_ok()
                    || groups.iter().any(|it| it.name == name)
            });
            groups.push(Group { name, ..group });
        }
    }
    groups
}

fn as_one(alike: &[Group]) -> Option<Group> {
    let first = alike.first()?;
    let port = alike.iter().find_map(|it| it.port);
    let parts: Vec<_> = alike.iter().map(|it| numbers_apart(&it.texts)).collect();
    let fits = |it: &Group| {
        it.nodes == 1
            && it.port.or(port) == port
            && it.after == first.after
            && it.settings == first.settings
    };
    if !alike.iter().all(fits) || parts.iter().any(|it| it.len() != parts[0].len()) {
        return None;
    }
    let mut texts = String::new();
    for (at, part) in parts[0].iter().enumerate() {
        if parts.iter().all(|it| it[at] == *part) {
            texts += part;
            continue;
        }
        let is_in_value = texts.rsplit('\n').next()?.contains(" = ")
            && !texts.trim_end_matches(is_of_placeholder).ends_with('{');
        // Also 01, 02 and 9091, 9092.
        let start = part.strip_suffix('1').filter(|_| is_in_value)?;
        if !(1..).zip(&parts).all(|(number, it)| it[at] == format!("{start}{number}")) {
            return None;
        }
        texts += &format!("{start}{{group.index}}");
    }
    let services: Vec<_> = alike.iter().map(|it| it.services[0].clone()).collect();
    Some(Group { services, nodes: alike.len() as u64, port, texts, ..first.clone() })
}

/// Splits a text before and after each number.
fn numbers_apart(text: &str) -> Vec<&str> {
    let parts = text.as_bytes().chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
    parts.flat_map(str::from_utf8).collect()
}

/// Guesses the groups to which clients connect: those at the front, with a published port.
pub(super) fn choose_serving(groups: &mut [Group], found: &mut Found) {
    let rank = |it: &&Group| {
        let is_needed = groups.iter().any(|other| other.is_after(it));
        (it.is_published, it.port.is_some(), !is_needed, !it.after.is_empty())
    };
    let Some(front) = groups.iter().rev().max_by_key(rank).cloned() else { return };
    let is_alike =
        |it: &Group| it.port.is_some() && it.port == front.port && it.image == front.image;
    for group in groups.iter_mut().filter(|it| it.name == front.name || is_alike(it)) {
        if group.port.is_none() {
            found.note(&group.name, "no service has a port, so 8080 is a guess");
        }
        (group.serves, group.port) = (true, group.port.or(Some(8080)));
    }
}

/// A string of TOML.
pub(super) fn quoted(text: &str) -> String {
    Value::from(text).to_string().replace('\u{7f}', "\\u007f")
}

/// A key of TOML.
pub(super) fn key(text: &str) -> String {
    let is_bare = !text.is_empty() && text.chars().all(|c| c != '.' && is_of_placeholder(c));
    if is_bare { text.into() } else { quoted(text) }
}

/// An array of TOML.
pub(super) fn list(texts: &[String]) -> String {
    format!("[{}]", texts.iter().map(|it| quoted(it)).collect::<Vec<_>>().join(", "))
}

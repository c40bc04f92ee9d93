//! Checks of the texts and small tables of `system.toml`.

use std::collections::BTreeMap;
use std::ops::Range;

use tribunal_nodes::NodeCount;

use super::{Client, File, NODES_MAX};
use crate::builtin_client::BuiltinClient;
use crate::folder::file::{self, SystemFile};
use crate::folder::groups;
use crate::folder::problem::{FolderError, Source};
use crate::folder::spanned::Spanned;
use crate::folder::template::{Names, NodeList, Placeholder, Template};

/// Part of `system.toml` that a text belongs to. It determines the placeholders that the text may
/// contain.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::folder) enum Place {
    Node,
    /// Text that is stored in the run's folder.
    StoredFile,
    Client,
}

/// Checks and converts the parts of `system.toml`.
#[derive(Clone, Copy)]
pub(in crate::folder) struct Reader<'a> {
    pub(in crate::folder) source: Source<'a>,
    pub(in crate::folder) names: Names<'a>,
    /// Position of the group whose texts are read.
    pub(in crate::folder) group: usize,
    pub(super) lists: &'a BTreeMap<String, NodeList>,
}

impl Reader<'_> {
    /// Reader for texts of the nodes of one group, which knows only the ports of that group.
    pub(in crate::folder) fn for_group(&self, group: usize) -> Self {
        let names = Names { ports: &self.names.groups[group].ports, ..self.names };
        Reader { names, group, ..*self }
    }

    pub(in crate::folder) fn error(
        &self,
        at: Range<usize>,
        message: impl Into<String>,
        help: impl Into<String>,
    ) -> FolderError {
        self.source.error(at, message, help)
    }

    pub(in crate::folder) fn template(
        &self,
        text: &file::Text,
        place: Place,
    ) -> Result<Template, FolderError> {
        let template = Template::parse(text.get_ref(), self.names).map_err(|unknown| {
            let word = unknown.0;
            let message = format!("unknown placeholder {word}");
            let help = match groups::are_named(self.names.groups) {
                _ if word == "{argument}" => "only a [[fault]] with `arguments` has one",
                true => "a port of another group is {first.GROUP.PORT}; see `tribunal help groups`",
                false => "see `tribunal help own-system`; write {{ for a brace",
            };
            self.source.error_at_word(text.span(), &word, message, help)
        })?;
        let refuse = |word: String, why: &str, help: &str| {
            let message = format!("{{{word}}} {why}");
            Err(self.source.error_at_word(text.span(), &word, message, help))
        };
        for placeholder in template.placeholders() {
            if let Placeholder::List(name) = placeholder
                && let Some(port) = self.lists.get(name).and_then(|it| it.missing_port(self.names))
            {
                let why = format!("needs the port '{port}', which this group does not have");
                return refuse(
                    name.clone(),
                    &why,
                    "give the list the `group` whose nodes it names",
                );
            }
            match (placeholder, place) {
                (Placeholder::Environment(name), Place::StoredFile) => {
                    let help = "give it to the process in `env`, or let the process read it";
                    return refuse(format!("env.{name}"), "would be stored with the run", help);
                }
                (Placeholder::Environment(name), _) if std::env::var_os(name).is_none() => {
                    let help = format!("set the variable {name}");
                    return refuse(format!("env.{name}"), "is not set", &help);
                }
                (
                    Placeholder::Here | Placeholder::Environment(_) | Placeholder::Option(_),
                    Place::Client,
                )
                | (_, Place::Node | Place::StoredFile) => {}
                (_, Place::Client) => {
                    let help = "a client learns its node and address from the message `open`";
                    let message = "a client belongs to no node, so only {here}, {env.…} and \
                                   {option.…} have a value here";
                    return Err(self.error(text.span(), message, help));
                }
            }
        }
        Ok(template)
    }

    pub(in crate::folder) fn name(&self, name: &file::Text) -> Result<String, FolderError> {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        let text = name.get_ref();
        if text.is_empty() || text.len() > 60 || !text.chars().all(is_plain) {
            let help = "use 1 to 60 letters, digits, '-', '_' and '.'";
            return Err(self.error(name.span(), format!("'{text}' is no name of a system"), help));
        }
        Ok(text.clone())
    }

    pub(in crate::folder) fn nodes(
        &self,
        nodes: Option<&Spanned<file::Nodes>>,
    ) -> Result<NodeCount, FolderError> {
        let Some(nodes) = nodes else { return Ok(NodeCount { min: 1, max: 9, default: 3 }) };
        let file::Nodes { min, max, default } = *nodes.get_ref();
        if min == 0 || min > default || default > max || max > NODES_MAX {
            let help = format!("give 1 ≤ min ≤ default ≤ max ≤ {NODES_MAX}");
            return Err(self.error(nodes.span(), "these numbers of nodes are not possible", help));
        }
        Ok(NodeCount { min, max, default })
    }

    pub(in crate::folder) fn client_port(&self, file: &SystemFile) -> Result<String, FolderError> {
        let known: Vec<&str> = self.names.ports.iter().map(|(name, _)| &**name).collect();
        let help = format!("name one of [ports]: {}", known.join(", "));
        let Some(port) = &file.client.port else {
            return Err(self.error(file.name.span(), "[client] has no `port`", help));
        };
        match known.contains(&port.get_ref().as_str()) {
            true => Ok(port.get_ref().clone()),
            false => {
                let message = format!("there is no port '{}'", port.get_ref());
                Err(self.error(port.span(), message, help))
            }
        }
    }

    pub(super) fn lists(
        &self,
        lists: &BTreeMap<String, file::List>,
    ) -> Result<BTreeMap<String, NodeList>, FolderError> {
        // A list cannot contain lists, so replacing its placeholders always ends.
        let inner = Reader { names: Names { lists: &[], ..self.names }, ..*self };
        let mut read = BTreeMap::new();
        for (name, list) in lists {
            let group = list.group.as_ref().map(|name| self.group_named(name)).transpose()?;
            let inner = group.map_or(inner, |group| inner.for_group(group));
            let each = inner.template(&list.each, Place::StoredFile)?;
            let mine = list.mine.as_ref().map(|mine| inner.template(mine, Place::StoredFile));
            let own = list.own || list.mine.is_some();
            let list =
                NodeList { group, each, mine: mine.transpose()?, own, join: list.join.clone() };
            read.insert(name.clone(), list);
        }
        Ok(read)
    }

    pub(in crate::folder) fn files(&self, files: &[file::File]) -> Result<Vec<File>, FolderError> {
        let read = |file: &file::File| {
            let path = self.template(&file.path, Place::StoredFile)?;
            let text = self.template(&file.text, Place::StoredFile)?;
            Ok(File { group: self.group, path, text, once: file.once, on: file.on })
        };
        files.iter().map(read).collect()
    }

    pub(in crate::folder) fn templates(
        &self,
        texts: &[file::Text],
        place: Place,
    ) -> Result<Vec<Template>, FolderError> {
        texts.iter().map(|text| self.template(text, place)).collect()
    }

    pub(in crate::folder) fn environment(
        &self,
        texts: &BTreeMap<String, file::Text>,
        place: Place,
    ) -> Result<Vec<(String, Template)>, FolderError> {
        let read =
            |(name, text): (&String, &file::Text)| Ok((name.clone(), self.template(text, place)?));
        texts.iter().map(read).collect()
    }

    pub(super) fn client(&self, file: &SystemFile) -> Result<Client, FolderError> {
        let client = &file.client;
        match (&client.speaks, &client.program) {
            (Some(protocol), None) => {
                BuiltinClient::find(protocol.get_ref()).map(Client::Builtin).ok_or_else(|| {
                    let message = format!("there is no client for '{}'", protocol.get_ref());
                    let known = BuiltinClient::names().join(", ");
                    let help = format!("known protocols: {known}; or give a `program`");
                    self.error(protocol.span(), message, help)
                })
            }
            (None, Some(program)) => Ok(Client::Program {
                program: self.template(program, Place::Client)?,
                args: self.templates(&client.args, Place::Client)?,
                env: self.environment(&client.env, Place::Client)?,
                setup: client.setup,
                roles: client.roles,
                new_keys: client.new_keys,
                serves: client.serves.clone(),
                is_idempotent: client.idempotent,
            }),
            (None, None) if file.has_only_commands() && !client.roles && !client.setup => {
                Ok(Client::None)
            }
            _ => {
                let message = "[client] needs either `program` or `speaks`";
                let help = "give the program that performs operations, or a built-in protocol";
                let port = client.port.as_ref().map_or_else(|| file.name.span(), Spanned::span);
                Err(self.error(port, message, help))
            }
        }
    }
}

//! `[[node]]` in `system.toml`: nodes that Tribunal did not start.

use std::net::{SocketAddr, ToSocketAddrs};

use tribunal_cluster::{ExistingNodes, NodeCommands};

use super::description::{NODES_MAX, Reader};
use super::file::{self, SystemFile};
use super::problem::FolderError;

impl Reader<'_> {
    /// Nodes that the file lists as existing; empty if the file describes how to start nodes.
    pub(super) fn existing(&self, file: &SystemFile) -> Result<ExistingNodes, FolderError> {
        let Some(first) = file.existing.first() else { return Ok(Vec::new()) };
        if file.existing.len() > usize::from(NODES_MAX) {
            let help = format!("name at most {NODES_MAX}");
            return Err(self.error(first.span(), "there are too many nodes", help));
        }
        let started = [
            (file.processes.is_some(), "[[process]]"),
            (!file.files.is_empty(), "[[file]]"),
            (!file.ports.is_empty(), "[ports]"),
        ];
        if let Some((_, what)) = started.iter().find(|(is_given, _)| *is_given) {
            let message = format!("{what} and [[node]] exclude each other");
            let help =
                "[[node]] names nodes that run already; the others describe how to start one";
            return Err(self.error(first.span(), message, help));
        }
        file.existing
            .iter()
            .map(|node| self.existing_node(node.get_ref()))
            .collect::<Result<Vec<_>, _>>()
    }

    fn existing_node(
        &self,
        node: &file::ExistingNode,
    ) -> Result<(SocketAddr, NodeCommands), FolderError> {
        let file::ExistingNode { address, kill, start, pause, resume } = node;
        let text = address.get_ref();
        let found = text.to_socket_addrs().map(|mut all| all.next());
        let unknown = |reason: String| {
            let help = "write it as 10.0.0.5:6379 or db1:6379";
            self.error(address.span(), format!("'{text}' is no address: {reason}"), help)
        };
        let found = found.map_err(|error| unknown(error.to_string()))?;
        let found = found.ok_or_else(|| unknown("the name is unknown".to_owned()))?;
        for (cause, remedy, names) in
            [(kill, start, "`kill` and `start`"), (pause, resume, "`pause` and `resume`")]
        {
            if cause.is_some() != remedy.is_some() {
                let message = format!("{names} need each other, or the node would not come back");
                return Err(self.error(address.span(), message, "give both, or none"));
            }
        }
        let empty = [kill, start, pause, resume].into_iter().flatten().any(Vec::is_empty);
        if empty {
            let help = "write it as [\"ssh\", \"db1\", \"systemctl kill -s KILL db\"]";
            return Err(self.error(address.span(), "a command of this node is empty", help));
        }
        let commands = NodeCommands {
            kill: kill.clone(),
            start: start.clone(),
            pause: pause.clone(),
            resume: resume.clone(),
        };
        Ok((found, commands))
    }
}

#[cfg(test)]
mod tests {
    use super::super::description::parse;

    #[test]
    fn nodes_that_exist_have_no_processes() {
        let nodes = r#"
name = "theirs"
workloads = ["register"]
[[node]]
address = "127.0.0.1:6379"
kill = ["kill-it"]
start = ["start-it", "now"]
[[node]]
address = "127.0.0.2:6379"
[client]
speaks = "redis"
"#;
        let described = parse("s.toml".as_ref(), nodes).unwrap();
        assert_eq!((described.nodes.min, described.nodes.max), (2, 2));
        assert_eq!(described.existing[1].0, "127.0.0.2:6379".parse().unwrap());
        assert_eq!(described.existing[0].1.start, Some(vec!["start-it".into(), "now".into()]));
        let error = |from, to| {
            let error = parse("s.toml".as_ref(), &nodes.replace(from, to)).unwrap_err();
            (error.line.unwrap(), error.message)
        };
        assert_eq!(error("start = [\"start-it\", \"now\"]\n", "").0, 5);
        assert!(error("127.0.0.2:6379", "127.0.0.2").1.contains("no address"));
        assert!(error("[client]", "[ports]\na = 1\n[client]").1.contains("exclude each other"));
    }
}

//! Effects of a power cut outside the disk: a new boot, and connections that go silent.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use tokio::time::Instant;

use super::NodeSupervisor;
use crate::boot_id::draw_boot_id;
use crate::{Equipment, NodeSpec};

/// State of the machine that a node with a disk appears to have.
#[derive(Default)]
pub(super) struct Boot {
    /// Number of reboots so far.
    pub(super) count: u64,
    /// Whether its connections may be silent.
    is_silent: bool,
}

impl NodeSupervisor {
    /// Equipment for a start of `spec` in the current boot; `None` if the node needs none.
    pub(super) fn equipment(&self, spec: &NodeSpec) -> Option<Equipment> {
        let (machine, node) = (self.options.machine.as_ref()?, self.options.node);
        let seed = machine.seed.child_at("boots", node.0.into()).child_at("id", self.boot.count);
        let mut paths = paths_in(&spec.program, &spec.args, &spec.env);
        paths
            .extend(spec.companions.iter().flat_map(|it| paths_in(&it.program, &it.args, &it.env)));
        let steps = self.options.steps.iter().flat_map(|it| &it.steps);
        for step in steps.filter(|step| step.node == node) {
            let command = self.commands.fill(&step.command);
            paths.extend(paths_in(&command.program, &command.args, &command.env));
        }
        let (boot_id, named_paths) = (draw_boot_id(seed), Vec::from_iter(paths));
        Some(Equipment { boot_id, named_paths, ..machine.equipment.clone() })
    }

    /// Silences the node's connections. Returns text for the evidence, which is empty on success.
    /// A failure is no gap, because a kill just before the cut would close them too.
    pub(super) async fn begin_silence(&mut self, by: Instant) -> String {
        self.boot.is_silent = true;
        // The kill needs the other half.
        let by = by - by.saturating_duration_since(Instant::now()) / 2;
        let failure = self.options.silencer.set(self.options.node, true, by).await.err();
        failure.map(|it| format!(", its connections not silenced ({it})")).unwrap_or_default()
    }

    /// Gives the node its network back, without the connections of the last boot. Idempotent.
    pub(super) async fn end_silence(&mut self, by: Instant) -> Result<(), String> {
        if self.boot.is_silent {
            let ended = self.options.silencer.set(self.options.node, false, by).await;
            ended.map_err(|it| format!("its network is not back after the power cut: {it}"))?;
            self.boot.is_silent = false;
        }
        Ok(())
    }
}

/// Absolute paths in a command, also within words such as `--config=/a` and `/a:/b`.
pub fn paths_in(program: &Path, args: &[String], env: &[(String, String)]) -> BTreeSet<PathBuf> {
    let is_separator = |c: char| c.is_whitespace() || "=:,;'\"<>()".contains(c);
    let words = args.iter().chain(env.iter().map(|(_, value)| value));
    let parts = words.flat_map(|word| word.split(is_separator).chain([word.as_str()]));
    let program = std::path::absolute(program).ok().filter(|_| program.components().count() > 1);
    parts.filter(|it| it.starts_with('/')).map(PathBuf::from).chain(program).collect()
}

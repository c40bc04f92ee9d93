//! Hints for the usual mistakes in starting the server of another project.

use crate::{NodeSpec, Probe};

/// Texts that continue a message about a node; empty if they do not apply.
#[derive(Clone, Copy, Default)]
pub(super) struct StartHints {
    /// For a node that is not ready in time.
    pub(super) not_ready: &'static str,
    /// For a process that ends by itself with exit status 0.
    pub(super) clean_exit: &'static str,
}

impl StartHints {
    pub(super) fn of(spec: &NodeSpec) -> StartHints {
        let mut hints = StartHints::default();
        // Tribunal's own nodes start no processes.
        if !spec.has_children {
            return hints;
        }
        hints.clean_exit = "; a server must stay in the foreground, so remove any `daemonize`, \
                            `--fork` or `&`, and end a daemon that still runs; only \
                            --cluster namespace and virtual follow daemons";
        let mut probes = spec.companions.iter().map(|it| &it.ready).chain([&spec.ready]);
        if probes.any(|it| matches!(it, Probe::Line(line) if !line.starts_with(Probe::ANYWHERE))) {
            hints.not_ready = "; `line` must begin a line of standard output, while \
                               `ready = { contains = \"…\" }` finds a text anywhere";
        }
        hints
    }
}

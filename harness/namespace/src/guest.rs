//! User of a node on somebody else's machine. It has none of the agent's privileges.

use std::env;
use std::process::Command;

use nix::unistd::{Gid, Uid, geteuid, setfsgid, setfsuid};
use tribunal_cluster::RUN_VARIABLE;

use crate::unsafe_calls::restrict_before_exec;

/// Variable with the `PATH` of the login, which `sudo` replaces.
const PATH_VARIABLE: &str = "TRIBUNAL_NODE_PATH";

/// User as whom an agent runs nodes and writes their files.
pub struct NodeUser {
    /// `None` if it is the agent's own user.
    ids: Option<(Uid, Gid)>,
}

impl NodeUser {
    /// The user who called `sudo`, or else that of this process.
    pub fn of_agent() -> NodeUser {
        let number = |name| env::var(name).ok()?.parse::<u32>().ok();
        let uid = number("SUDO_UID").filter(|uid| *uid != 0 && geteuid().is_root());
        NodeUser { ids: uid.map(|uid| (uid.into(), number("SUDO_GID").unwrap_or(uid).into())) }
    }

    /// Does work whose files belong to this user. Threads that it starts stay with that user.
    pub fn with_files<T>(&self, work: impl FnOnce() -> T) -> T {
        // Unlike `setuid`, these calls change only their own thread.
        let set = |(uid, gid)| (setfsuid(uid), setfsgid(gid));
        let before = self.ids.map(set);
        let result = work();
        let _ = before.map(set);
        result
    }

    /// Makes a command run as this user.
    pub fn restrict(&self, command: &mut Command) {
        // The mark names a process of the controller's machine, which `clean` here cannot judge.
        command.env_remove(RUN_VARIABLE);
        let mut usual = vec![("PATH", env::var(PATH_VARIABLE).ok())];
        let ids = self.ids.map(|(uid, gid)| {
            let account = rows("/etc/passwd", 2, &uid.to_string()).pop().unwrap_or_default();
            let name = account.first().cloned().or_else(|| env::var("SUDO_USER").ok());
            let home = account.get(5).cloned().or_else(|| env::var("SUDO_HOME").ok());
            let groups = name.iter().flat_map(|name| rows("/etc/group", 3, name));
            let groups: Vec<_> =
                groups.filter_map(|row| row[2].parse().ok()).map(Gid::from_raw).collect();
            usual.extend([("USER", name.clone()), ("LOGNAME", name), ("HOME", home)]);
            (uid, gid, groups)
        });
        for (name, value) in usual {
            if command.get_envs().all(|(set, _)| set != name) {
                command.envs(value.map(|value| (name, value)));
            }
        }
        restrict_before_exec(command, ids);
    }
}

/// Rows of a file of accounts that list `value` in a column. The C library is not asked, because
/// an uploaded one may not fit the machine's modules for accounts.
fn rows(file: &str, column: usize, value: &str) -> Vec<Vec<String>> {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let all = text.lines().map(|line| line.split(':').map(str::to_owned).collect::<Vec<_>>());
    all.filter(|row| row.get(column).is_some_and(|it| it.split(',').any(|it| it == value)))
        .collect()
}

//! User and group ids in the hub's user namespace. Each id stands for itself.

use std::fs;
use std::io;

use nix::unistd::{getegid, geteuid};

/// Maps all ids for root, and the own ones for others. A program of an ordinary user then starts
/// without capabilities.
pub fn write(hub: u32) -> io::Result<()> {
    for (name, own) in [("uid_map", geteuid().as_raw()), ("gid_map", getegid().as_raw())] {
        let file = format!("/proc/{hub}/{name}");
        if geteuid().is_root() && fs::write(&file, all_ids(name)?).is_ok() {
            continue;
        }
        // The kernel demands this before a user without privileges maps a group.
        fs::write(format!("/proc/{hub}/setgroups"), "deny")?;
        fs::write(file, format!("{own} {own} 1"))?;
    }
    Ok(())
}

/// Map of all ids that this process has. In a container they may be few.
fn all_ids(name: &str) -> io::Result<String> {
    let range = |line: &str| {
        let mut fields = line.split_whitespace();
        let (first, count) = (fields.next()?, fields.nth(1)?);
        Some(format!("{first} {first} {count}\n"))
    };
    Ok(fs::read_to_string(format!("/proc/self/{name}"))?.lines().filter_map(range).collect())
}

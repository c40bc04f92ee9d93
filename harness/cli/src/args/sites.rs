//! Flags that name other machines.

use clap::Arg;

use super::settings::{FlagList, SettingArgs, flag, flags};

/// Keys that say how to reach hosts.
pub(super) const HOSTS: [&str; 3] = ["hosts", "hosts-file", "ssh-config"];

pub(crate) type SiteArgs = SettingArgs<Sites>;

/// Flags of the clusters `ssh` and `kubernetes`.
#[derive(Debug)]
pub(crate) struct Sites;

impl FlagList for Sites {
    fn flags() -> Vec<Arg> {
        let others = flags("agent context namespace selector container agent-image image");
        [Hosts::flags(), others].concat()
    }
}

/// Flags of [`HOSTS`].
#[derive(Debug)]
pub(crate) struct Hosts;

impl FlagList for Hosts {
    fn flags() -> Vec<Arg> {
        HOSTS.map(flag).into()
    }
}

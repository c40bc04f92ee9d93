//! Choice of the one processor on which a world runs.
//!
//! A world claims a processor by binding an abstract socket name. So worlds of different processes
//! and users see each other's claims, and the kernel ends a claim with its process.

use std::io;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

/// Largest number of claims on one processor. Further worlds stay where they have started.
const CLAIMS_MAX: u32 = 16;

/// Pins this process to an allowed processor with the fewest claims, and returns its claim.
pub(super) fn pin() -> io::Result<Option<UnixDatagram>> {
    let (this, current) = (Pid::from_raw(0), sched_getcpu()?);
    let allowed = sched_getaffinity(this)?;
    // The kernel starts a program on an idle processor, so that one comes first.
    let all = (current..CpuSet::count()).chain(0..current);
    let processors: Vec<_> = all.filter(|it| allowed.is_set(*it) == Ok(true)).collect();
    let (processor, claim) = claim("tribunal-processor", &processors).unzip();
    let mut only = CpuSet::new();
    only.set(processor.unwrap_or(current))?;
    sched_setaffinity(this, &only)?;
    Ok(claim)
}

fn claim(prefix: &str, processors: &[usize]) -> Option<(usize, UnixDatagram)> {
    let mut places = (0..CLAIMS_MAX).flat_map(|rank| processors.iter().map(move |it| (*it, rank)));
    places.find_map(|(processor, rank)| {
        let name = SocketAddr::from_abstract_name(format!("{prefix}-{processor}-{rank}")).ok()?;
        Some((processor, UnixDatagram::bind_addr(&name).ok()?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_processor_gets_two_worlds_while_another_has_none() {
        let prefix = format!("tribunal-test-{}", std::process::id());
        let claims = [(); 5].map(|()| claim(&prefix, &[4, 0, 2]).unwrap());
        assert_eq!(claims.map(|(processor, _)| processor), [4, 0, 2, 4, 0]);
    }
}

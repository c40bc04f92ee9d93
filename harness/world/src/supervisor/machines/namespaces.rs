//! Entry of a node's processes into its namespaces, and their renewal after a power cut.

use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;

use libc::user_regs_struct as Registers;
use nix::errno::Errno;
use nix::sys::ptrace;
use nix::unistd::Pid;

use crate::HostId;
use crate::isolation::hosts::{Spaces, new_ipc};
use crate::supervisor::World;
use crate::supervisor::clock_page::SPARE_SYSCALL;
use crate::supervisor::memory::Memory;
use crate::supervisor::stops::scratch;

impl World {
    /// Moves a new child of the controller to a node. It loses the descriptors that this opens, and
    /// its capabilities, when it begins its program.
    pub(in crate::supervisor) fn enter_host(&mut self, id: Pid, host: HostId) -> Result<(), Errno> {
        let spaces = self.machines.spaces.get(usize::from(host.0));
        let Spaces { mounts, network, ipc } = spaces.ok_or(Errno::EINVAL)?;
        let paths = [mounts, network, ipc].map(|it| format!("/proc/1/fd/{}", it.as_raw_fd()));
        let start = ptrace::getregs(id)?;
        let from = Registers { rip: SPARE_SYSCALL, ..start };
        let place = |text: &[u8]| {
            let at = scratch(&start, text.len() + 1);
            Memory(id).write_bytes(at, &[text, b"\0"].concat()).map(|()| at)
        };
        for path in paths {
            let args = [place(path.as_bytes())?, libc::O_CLOEXEC as u64];
            let space = self.inject(id, from, libc::SYS_open, &args)?;
            self.inject(id, from, libc::SYS_setns, &[space as u64, 0])?;
        }
        // `setns` has changed to the root. If the folder is closed to the user, so are its files.
        if let Ok(working) = std::env::current_dir() {
            let _ =
                self.inject(id, from, libc::SYS_chdir, &[place(working.as_os_str().as_bytes())?]);
        }
        ptrace::setregs(id, start)
    }

    /// Gives a host a new boot id, and empties its shared memory.
    pub(super) fn reboot(&mut self, host: HostId) -> io::Result<()> {
        self.census(host).boots += 1;
        self.empty_shared_memory(host);
        let ipc = new_ipc().map_err(|refusal| io::Error::other(refusal.explain().0))?;
        let spaces = self.machines.spaces.get_mut(usize::from(host.0));
        spaces.ok_or(io::ErrorKind::InvalidInput)?.ipc = ipc;
        Ok(())
    }
}

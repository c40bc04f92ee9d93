//! The program as hosts get it. With its own loader and libraries, it needs none of the host's.

use std::path::Path;

use sha2::{Digest, Sha256};
use tribunal_docker::program_files;

use super::Problem;

const PROGRAM: &str = "tribunal";
const LOADER: &str = "loader";
const AGENT_BYTES_MAX: u64 = 1 << 30;
/// Values of `e_machine` in little-endian ELF files, with what `uname -sm` prints.
const MACHINES: [(u16, &str); 5] = [
    (21, "Linux ppc64le"),
    (62, "Linux x86_64"),
    (183, "Linux aarch64"),
    (243, "Linux riscv64"),
    (258, "Linux loongarch64"),
];

/// Files that lie in one folder on a host. They travel without an archive, which not every host
/// could unpack.
pub(super) struct Package {
    /// What `uname -sm` prints where the program can run.
    pub(super) machine: &'static str,
    /// Contents of all files.
    pub(super) bytes: Vec<u8>,
    /// SHA-256 of `bytes`, which names the folder.
    pub(super) digest: String,
    /// Name and length of each file.
    files: Vec<(String, usize)>,
}

impl Package {
    /// Packages of the user's agent, and of the program unless the agent replaces it.
    pub(super) fn all(program: &Path, agent: Option<&str>) -> Result<Vec<Package>, Problem> {
        let mut all = Vec::new();
        if let Some(agent) = agent {
            let refuse = |reason| Problem {
                what: format!("--agent {agent}: {reason}"),
                remedy: "give a build of this version of tribunal for the hosts",
            };
            all.push(Package::alone(agent.as_ref()).map_err(refuse)?);
        }
        if !all.iter().any(|it| it.machine.ends_with(std::env::consts::ARCH)) {
            let refuse = |reason| Problem {
                what: format!("cannot pack {}: {reason}", program.display()),
                remedy: "give a build for the hosts with --agent FILE",
            };
            all.push(program_files(program).and_then(Package::of).map_err(refuse)?);
        }
        Ok(all)
    }

    /// The libraries of this machine would not fit a program for another.
    fn alone(path: &Path) -> Result<Package, String> {
        if !path.metadata().is_ok_and(|it| it.is_file() && it.len() <= AGENT_BYTES_MAX) {
            return Err("there is no such file of at most 1 GiB".into());
        }
        Package::of(vec![(PROGRAM.into(), std::fs::read(path).map_err(|it| it.to_string())?)])
    }

    fn of(contents: Vec<(String, Vec<u8>)>) -> Result<Package, String> {
        let (mut bytes, mut files) = (Vec::new(), Vec::new());
        for (name, content) in contents {
            if !name.chars().all(|c| c.is_ascii_alphanumeric() || "._+-".contains(c)) {
                return Err(format!("it needs a library with the name {name:?}"));
            }
            files.push((name, content.len()));
            bytes.extend_from_slice(&content);
        }
        let is_for = |code: u16| bytes.get(18..20) == Some(&code.to_le_bytes());
        let machine = MACHINES.iter().find(|it| bytes.starts_with(b"\x7fELF") && is_for(it.0));
        let (_, machine) = machine.ok_or("it is no program for 64-bit Linux")?;
        Ok(Package { machine, digest: hex::encode(Sha256::digest(&bytes)), bytes, files })
    }

    /// Names of the files, each with a leading blank.
    pub(super) fn names(&self) -> String {
        self.files.iter().map(|(name, _)| format!(" ./{name}")).collect()
    }

    /// Line of `sh` that reads `bytes`. Files get their place only after their digest is checked.
    pub(super) fn receiver(&self, folder: &str) -> String {
        let (digest, names, mut split, mut start) = (&self.digest, self.names(), String::new(), 1);
        for (name, length) in &self.files {
            split += &format!("tail -c +{start} all 2>/dev/null | head -c {length} >./{name}; ");
            start += length;
        }
        format!(
            "set -e; umask 077; new=$(mktemp -d -p {folder}/programs); \
             trap \"rm -rf $new\" EXIT; trap exit HUP PIPE TERM; cd $new; cat >all; {split}\
             [ \"$(cat{names} | sha256sum)\" = \"{digest}  -\" ] || \
             {{ echo it arrived damaged >&2; exit 1; }}; \
             chmod 700{names}; mkdir -p ../{digest}; mv -f{names} ../{digest}; \
             echo; echo tribunal done"
        )
    }

    /// Words that start the program on a host.
    pub(super) fn starter(&self, folder: &str) -> String {
        let place = format!("{folder}/programs/{}", self.digest);
        match self.files.iter().any(|(name, _)| name == LOADER) {
            true => format!("{place}/{LOADER} --library-path {place} {place}/{PROGRAM}"),
            false => format!("{place}/{PROGRAM}"),
        }
    }
}

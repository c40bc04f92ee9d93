//! Upload of the system's folder.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use sha2::{Digest, Sha256};
use tokio::io::AsyncWriteExt;
use tribunal_cluster::ClusterError;

use super::outcome;
use crate::Session;
use crate::protocol::{Listing, Outcome, Service, receive, send};

const MEBIBYTES_MAX: usize = 256;

/// Files that are read once for all sites.
pub(crate) struct Upload {
    listing: Listing,
    contents: Vec<u8>,
}

impl Upload {
    /// Reads files, which come with their names in the copy.
    pub(crate) fn read(files: &[(PathBuf, PathBuf)]) -> Result<Upload, ClusterError> {
        let (mut listed, mut contents) = (Vec::new(), Vec::new());
        for (path, name) in files {
            let room = (MEBIBYTES_MAX << 20) - contents.len();
            let read = File::open(path).and_then(|file| {
                Ok((
                    file.metadata()?.mode(),
                    file.take(room as u64 + 1).read_to_end(&mut contents)?,
                ))
            });
            let failed =
                |source| ClusterError::File { action: "upload", path: path.clone(), source };
            let (mode, size) = read.map_err(failed)?;
            if size > room {
                let name = name.display();
                let what = format!("with {name}, the system's folder exceeds {MEBIBYTES_MAX} MiB");
                let remedy = "install large files on the machines of the nodes".into();
                return Err(ClusterError::Environment { what, remedy });
            }
            listed.push((name.clone(), mode & 0o777, size as u64));
        }
        let digest = digest_of(&mut &contents[..]).expect("invariant: memory is readable");
        Ok(Upload { listing: (digest, listed), contents })
    }

    /// Gives an agent its copy, if there are files.
    pub(crate) async fn send(&self, session: &Session) -> Outcome {
        if self.listing.1.is_empty() {
            return Ok(String::new());
        }
        let mut stream = session.open(&Service::System);
        send(&mut stream, &self.listing).await.map_err(|error| error.to_string())?;
        if receive(&mut stream).await.unwrap_or(false) {
            // If the agent stops reading, its outcome has the reason.
            let _ = stream.write_all(&self.contents).await;
            let _ = stream.shutdown().await;
        }
        outcome(&mut stream).await
    }
}

/// SHA-256 in hexadecimal digits.
pub(crate) fn digest_of(source: &mut dyn Read) -> io::Result<String> {
    let (mut digest, mut bytes) = (Sha256::new(), vec![0; 64 << 10]);
    while let count @ 1.. = source.read(&mut bytes)? {
        digest.update(&bytes[..count]);
    }
    Ok(hex::encode(digest.finalize()))
}

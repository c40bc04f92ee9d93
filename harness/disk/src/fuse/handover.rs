//! Passing of a mount's connection to the controller, through a Unix socket.
//!
//! The mounting process sends the descriptor with the mode and owner of the mount point. The
//! controller answers with one line: empty, or the reason for which it cannot serve.

use std::fs::{self, File, Permissions};
use std::io::{self, BufRead, BufReader, IoSlice, IoSliceMut, Read};
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::socket::{self, ControlMessage, ControlMessageOwned, MsgFlags};

use crate::volume::Access;

pub(super) const SOCKET_NAME: &str = "disk.sock";
/// Longest path in the address of a Unix socket.
const ADDRESS_BYTES_MAX: usize = 107;
/// Time for the previous mount to go, and for the controller to read the tree.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(60);
const ANSWER_BYTES_MAX: u64 = 8192;

/// Finds a short path of the socket. It is valid while the returned directory is open.
fn address(folder: &Path) -> io::Result<(PathBuf, File)> {
    let directory = File::options().read(true).custom_flags(libc::O_PATH).open(folder)?;
    let mut path = folder.join(SOCKET_NAME);
    if path.as_os_str().len() > ADDRESS_BYTES_MAX {
        path = format!("/proc/self/fd/{}/{SOCKET_NAME}", directory.as_raw_fd()).into();
    }
    Ok((path, directory))
}

pub(super) fn listen(folder: &Path) -> io::Result<UnixListener> {
    let (path, _directory) = address(folder)?;
    let _ = fs::remove_file(&path);
    let listener = UnixListener::bind(&path)?;
    listener.set_nonblocking(true)?;
    // In a container another user mounts. A parent of the folder keeps strangers out.
    fs::set_permissions(&path, Permissions::from_mode(0o666))?;
    Ok(listener)
}

pub(super) fn connect(folder: &Path) -> io::Result<UnixStream> {
    let (path, _directory) = address(folder)?;
    UnixStream::connect(path)
}

/// Sends the connection, and waits for the answer.
pub(super) fn offer(stream: &UnixStream, device: File, mount_point: Access) -> io::Result<()> {
    let fields = [mount_point.mode, mount_point.uid, mount_point.gid].map(u32::to_ne_bytes);
    let (data, descriptors) = ([IoSlice::new(fields.as_flattened())], [device.as_raw_fd()]);
    let rights = [ControlMessage::ScmRights(&descriptors)];
    socket::sendmsg::<()>(stream.as_raw_fd(), &data, &rights, MsgFlags::MSG_NOSIGNAL, None)?;
    // The connection must end with the controller.
    drop(device);
    stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
    let mut line = String::new();
    match BufReader::new(stream.take(ANSWER_BYTES_MAX)).read_line(&mut line) {
        Ok(_) if line == "\n" => Ok(()),
        Ok(1..) => Err(io::Error::other(line.trim_end())),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
            Err(io::Error::other("it did not answer; an earlier mount may still be in use"))
        }
        _ => Err(io::Error::other("it closed the connection")),
    }
}

/// Receives the connection without waiting. Fails with `EPIPE` if the sender has gone.
pub(super) fn receive(stream: &UnixStream) -> Result<(File, Access), Errno> {
    let mut fields = [[0; 4]; 3];
    let mut data = [IoSliceMut::new(fields.as_flattened_mut())];
    let mut space = nix::cmsg_space!(RawFd);
    let flags = MsgFlags::MSG_CMSG_CLOEXEC | MsgFlags::MSG_DONTWAIT;
    let message = socket::recvmsg::<()>(stream.as_raw_fd(), &mut data, Some(&mut space), flags)?;
    let mut device = None;
    for part in message.cmsgs()? {
        let ControlMessageOwned::ScmRights(descriptors) = part else { continue };
        for descriptor in descriptors {
            #[expect(unsafe_code, reason = "nix returns received descriptors as numbers")]
            // SAFETY: The kernel has just opened this descriptor, and nothing else knows it.
            let file = unsafe { File::from_raw_fd(descriptor) };
            device = Some(file);
        }
    }
    let [mode, uid, gid] = fields.map(u32::from_ne_bytes);
    Ok((device.ok_or(Errno::EPIPE)?, Access { mode, uid, gid }))
}

/// Answers an offer. An empty `reason` accepts it.
pub(super) fn answer(stream: &UnixStream, reason: &str) {
    let flags = MsgFlags::MSG_NOSIGNAL | MsgFlags::MSG_DONTWAIT;
    // If the sender was killed, its mount goes too.
    let _ = socket::send(stream.as_raw_fd(), format!("{reason}\n").as_bytes(), flags);
}

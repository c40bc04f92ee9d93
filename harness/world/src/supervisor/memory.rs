//! Access to the memory of a stopped thread. A bad address gives `EFAULT`, as in the kernel.

use std::ffi::OsString;
use std::io::{IoSlice, IoSliceMut};
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use nix::Result;
use nix::errno::Errno;
use nix::sys::ptrace::{self, AddressType};
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

use super::shortcuts::layout::AREA;
use crate::ids::{SECOND, Time};
use crate::sys::shortcut;

/// Largest number of bytes that the supervisor copies at once.
const COPY_MAX: usize = 64 << 20;
const PAGE: u64 = 4096;
/// Length that few paths exceed.
const USUAL_PATH: u64 = 256;

/// Memory of the thread with this id.
#[derive(Clone, Copy)]
pub(crate) struct Memory(pub(super) Pid);

/// Buffers of one call, in a thread's memory.
#[derive(Clone, Debug)]
pub(crate) struct Buffers(Vec<RemoteIoVec>);

impl Buffers {
    pub(crate) fn one(at: u64, len: usize) -> Buffers {
        Buffers(vec![RemoteIoVec { base: at as usize, len }])
    }

    /// Number of bytes in all buffers.
    pub(crate) fn len(&self) -> usize {
        self.0.iter().fold(0, |sum, it| sum.saturating_add(it.len))
    }

    /// Parts that hold at most `most` bytes after the first `skip`. None is empty.
    pub(crate) fn parts(&self, mut skip: usize, mut most: usize) -> Vec<RemoteIoVec> {
        let cut = |part: &RemoteIoVec| {
            let skipped = skip.min(part.len);
            let len = most.min(part.len - skipped);
            (skip, most) = (skip - skipped, most - len);
            (len > 0).then_some(RemoteIoVec { base: part.base.wrapping_add(skipped), len })
        };
        self.0.iter().filter_map(cut).collect()
    }
}

impl Memory {
    /// Writes to memory that the program itself cannot change. The process gets a copy of the page.
    pub(super) fn write_code(self, at: u64, bytes: &[u8]) -> Option<()> {
        (at..).step_by(8).zip(bytes.chunks(8)).try_for_each(|(at, part)| {
            let mut word = [0; 8];
            self.fill(at, &mut word).ok()?;
            word[..part.len()].copy_from_slice(part);
            ptrace::write(self.0, at as AddressType, i64::from_le_bytes(word)).ok()
        })
    }

    fn read(self, parts: &[RemoteIoVec], into: &mut [u8]) -> Result<()> {
        let len = into.len();
        let is_whole = len == 0
            || shared_offset(parts).is_some_and(|at| shortcut::read(at, into))
            || process_vm_readv(self.0, &mut [IoSliceMut::new(into)], parts) == Ok(len);
        is_whole.then_some(()).ok_or(Errno::EFAULT)
    }

    fn write(self, parts: &[RemoteIoVec], bytes: &[u8]) -> Result<()> {
        let is_whole = bytes.is_empty()
            || shared_offset(parts).is_some_and(|at| shortcut::write(at, bytes))
            || process_vm_writev(self.0, &[IoSlice::new(bytes)], parts) == Ok(bytes.len());
        is_whole.then_some(()).ok_or(Errno::EFAULT)
    }

    pub(crate) fn fill(self, at: u64, into: &mut [u8]) -> Result<()> {
        self.read(&[RemoteIoVec { base: at as usize, len: into.len() }], into)
    }

    pub(crate) fn bytes(self, at: u64, len: usize) -> Result<Vec<u8>> {
        if len > COPY_MAX {
            return Err(Errno::ENOMEM);
        }
        let mut bytes = vec![0; len];
        self.fill(at, &mut bytes).map(|()| bytes)
    }

    pub(crate) fn write_bytes(self, at: u64, bytes: &[u8]) -> Result<()> {
        self.write(&[RemoteIoVec { base: at as usize, len: bytes.len() }], bytes)
    }

    pub(crate) fn int(self, at: u64) -> Result<i32> {
        let mut bytes = [0; 4];
        self.fill(at, &mut bytes).map(|()| i32::from_le_bytes(bytes))
    }

    pub(crate) fn write_int(self, at: u64, value: i32) -> Result<()> {
        self.write_bytes(at, &value.to_le_bytes())
    }

    pub(crate) fn words<const N: usize>(self, at: u64) -> Result<[u64; N]> {
        let mut bytes = [[0; 8]; N];
        self.fill(at, bytes.as_flattened_mut()).map(|()| bytes.map(u64::from_le_bytes))
    }

    pub(crate) fn write_words(self, at: u64, words: &[u64]) -> Result<()> {
        let bytes: Vec<_> = words.iter().map(|it| it.to_le_bytes()).collect();
        self.write_bytes(at, bytes.as_flattened())
    }

    /// Writes a result that the caller can decline with a null pointer.
    pub(crate) fn offer_words(self, at: u64, words: &[u64]) -> Result<()> {
        if at == 0 { Ok(()) } else { self.write_words(at, words) }
    }

    /// Reads a `timespec` or a `timeval`, whose second word counts in `unit`.
    pub(crate) fn time(self, at: u64, unit: Time) -> Result<Time> {
        let [seconds, fraction] = self.words(at)?.map(|it| it as i64);
        if seconds < 0 || !(0..SECOND / unit).contains(&fraction) {
            return Err(Errno::EINVAL);
        }
        Ok(seconds.saturating_mul(SECOND).saturating_add(fraction * unit))
    }

    /// Reads a `timespec`, for which a null pointer means no limit.
    pub(crate) fn timeout(self, at: u64) -> Result<Option<Time>> {
        (at != 0).then(|| self.time(at, 1)).transpose()
    }

    pub(crate) fn path(self, mut at: u64) -> Result<PathBuf> {
        let mut path = Vec::new();
        // The page after the text may be unmapped.
        while !path.contains(&0) && path.len() < libc::PATH_MAX as usize {
            let len = (PAGE - at % PAGE).min(if path.is_empty() { USUAL_PATH } else { PAGE });
            path.extend(self.bytes(at, len as usize)?);
            at += len;
        }
        path.truncate(path.iter().position(|it| *it == 0).ok_or(Errno::ENAMETOOLONG)?);
        Ok(OsString::from_vec(path).into())
    }

    /// Reads an array of `iovec`.
    pub(crate) fn buffers(self, at: u64, count: usize) -> Result<Buffers> {
        if count > libc::UIO_MAXIOV as usize {
            return Err(Errno::EINVAL);
        }
        let mut pairs = vec![[[0; 8]; 2]; count];
        self.fill(at, pairs.as_flattened_mut().as_flattened_mut())?;
        let pairs = pairs.into_iter().map(|it| it.map(usize::from_le_bytes));
        Ok(Buffers(pairs.map(|[base, len]| RemoteIoVec { base, len }).collect()))
    }

    /// Reads at most `most` bytes after the first `skip`.
    pub(crate) fn gather(self, buffers: &Buffers, skip: usize, most: usize) -> Result<Vec<u8>> {
        let parts = buffers.parts(skip, most.min(COPY_MAX));
        let mut bytes = vec![0; parts.iter().map(|it| it.len).sum()];
        self.read(&parts, &mut bytes).map(|()| bytes)
    }

    /// Writes bytes that fit after the first `skip`.
    pub(crate) fn scatter(self, buffers: &Buffers, skip: usize, bytes: &[u8]) -> Result<()> {
        self.write(&buffers.parts(skip, bytes.len()), bytes)
    }
}

/// Offset of a single buffer from the memory of the shortcuts, which the supervisor has mapped too.
fn shared_offset(parts: &[RemoteIoVec]) -> Option<u64> {
    let [part] = parts else { return None };
    (part.base as u64).checked_sub(AREA)
}

/// Inverse of [`Memory::time`]. A negative time becomes 0.
pub(crate) fn time_words(time: Time, unit: Time) -> [u64; 2] {
    let time = time.max(0);
    [(time / SECOND) as u64, (time % SECOND / unit) as u64]
}

//! Shared mappings of files, from `/proc/PID/maps`.

use std::ffi::OsStr;
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use crate::sys::PAGE;

pub(super) struct SharedMapping<'a> {
    addresses: Range<u64>,
    offset: u64,
    pub(super) is_writable: bool,
    pub(super) device: u64,
    pub(super) inode: u64,
    /// `None` if the file was removed.
    pub(super) path: Option<&'a Path>,
}

impl<'a> SharedMapping<'a> {
    pub(super) fn all(maps: &'a [u8]) -> impl Iterator<Item = Self> {
        maps.split(|it| *it == b'\n').filter_map(Self::parse)
    }

    fn parse(line: &'a [u8]) -> Option<Self> {
        let mut fields = line.splitn(6, |it| *it == b' ');
        let mut next = || str::from_utf8(fields.next()?).ok();
        let hex = |text| u64::from_str_radix(text, 16).ok();
        let (start, end) = next()?.split_once('-')?;
        let access = next().filter(|access| access.ends_with('s'))?;
        let (offset, (major, minor), inode) = (next()?, next()?.split_once(':')?, next()?);
        let path = fields.next()?.trim_ascii_start();
        Some(Self {
            addresses: hex(start)?..hex(end)?,
            offset: hex(offset)?,
            is_writable: access.contains('w'),
            device: libc::makedev(hex(major)? as u32, hex(minor)? as u32),
            inode: inode.parse().ok()?,
            path: (!path.ends_with(b" (deleted)")).then(|| OsStr::from_bytes(path).as_ref()),
        })
    }

    /// Bytes of the file that an `msync` covers. `None` unless this mapping has all of them.
    pub(super) fn file_range(&self, address: u64, length: u64) -> Option<Range<u64>> {
        let length = length.checked_next_multiple_of(PAGE as u64).filter(|it| *it > 0)?;
        let start = self.offset.checked_add(address.checked_sub(self.addresses.start)?)?;
        let range = start..start.checked_add(length)?;
        (address.checked_add(length)? <= self.addresses.end).then_some(range)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_named_shared_mappings_have_paths() {
        let path = |line: &'static [u8]| SharedMapping::parse(line)?.path;
        assert_eq!(path(b"1-2 rw-s 0 00:2a 7    /a b/c"), Some("/a b/c".as_ref()));
        assert_eq!(path(b"1-2 rw-p 0 00:2a 7    /a"), None);
        assert_eq!(path(b"1-2 rw-s 0 00:2a 7    /a (deleted)"), None);
    }

    #[test]
    fn a_range_is_whole_pages_of_one_mapping() {
        let mapping = SharedMapping::parse(b"5000-8000 rw-s 10000 00:2a 17 /a").unwrap();
        assert_eq!((mapping.device, mapping.inode), (42, 17));
        assert_eq!(mapping.file_range(0x6000, 0x1001), Some(0x11000..0x13000));
        for (address, length) in [(0x4000, 0x2000), (0x7000, 0x1001), (0x5000, 0), (0x5000, !0)] {
            assert_eq!(mapping.file_range(address, length), None);
        }
    }
}

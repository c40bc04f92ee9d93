//! Copy of the system's folder. A cache keeps its contents by their digest; each run gets new
//! files, because nodes may change them.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Seek, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Component, Path};
use std::sync::Arc;

use tokio::io::AsyncReadExt;

use super::run_folder::{RunFolder, answer, as_user};
use crate::channel::Stream;
use crate::nodes::digest_of;
use crate::protocol::{Listing, receive, send};

/// Name of the cache, beside the folders of runs.
const CACHE: &str = "systems";
/// Number of entries that the cache keeps.
const CACHED_MAX: usize = 4;
const CHUNK_BYTES: u64 = 1 << 20;

pub(super) async fn serve(mut stream: Stream) {
    let copied = copy(&mut stream).await;
    answer(&mut stream, copied).await;
}

async fn copy(stream: &mut Stream) -> io::Result<()> {
    let (listing, folder) = (Arc::new(receive::<Listing>(stream).await?), RunFolder::current()?);
    let (cache, part) = (folder.path.with_file_name(CACHE), folder.path.join("upload"));
    let (cached, target) = (cache.join(&listing.0), folder.data().with_file_name(""));
    let unpack_from = |source: &Path| {
        let (source, listing, target) = (source.to_owned(), Arc::clone(&listing), target.clone());
        as_user(move || unpack(&source, &listing, &target))
    };
    let is_wanted = unpack_from(&cached).await.is_err();
    send(stream, &is_wanted).await?;
    if !is_wanted {
        return Ok(());
    }
    loop {
        let (mut bytes, part) = (Vec::new(), part.clone());
        let count = (&mut *stream).take(CHUNK_BYTES).read_to_end(&mut bytes).await?;
        let open = move || File::options().create(true).append(true).mode(0o600).open(part);
        as_user(move || open()?.write_all(&bytes)).await?;
        if count == 0 {
            break;
        }
    }
    unpack_from(&part).await?;
    // Without the cache, the next run only takes longer.
    let _ = as_user(move || make_room(&cache).and_then(|()| fs::rename(part, cached))).await;
    Ok(())
}

fn unpack(source: &Path, (digest, files): &Listing, target: &Path) -> io::Result<()> {
    let mut source = File::open(source)?;
    if digest_of(&mut source)? != *digest {
        return Err(io::Error::other("the upload is damaged"));
    }
    source.rewind()?;
    for (name, mode, size) in files {
        if !name.components().all(|part| matches!(part, Component::Normal(_))) {
            return Err(io::Error::other(format!("{} is outside the folder", name.display())));
        }
        let path = target.join(name);
        fs::create_dir_all(path.parent().unwrap_or(target))?;
        let mut file =
            File::options().write(true).create(true).truncate(true).mode(*mode).open(path)?;
        io::copy(&mut (&source).take(*size), &mut file)?;
    }
    Ok(())
}

/// Removes the oldest entries.
fn make_room(cache: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(cache)?;
    let is_digest = |name: &[u8]| name.len() == 64 && name.iter().all(u8::is_ascii_hexdigit);
    let entries = fs::read_dir(cache)?.flatten();
    let entries = entries.filter(|entry| is_digest(entry.file_name().as_encoded_bytes()));
    let mut entries: Vec<_> =
        entries.map(|it| (it.metadata().and_then(|it| it.modified()).ok(), it.path())).collect();
    entries.sort_by(|a, b| b.cmp(a));
    entries.iter().skip(CACHED_MAX - 1).try_for_each(|(_, path)| fs::remove_file(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_intact_contents_are_unpacked_and_only_inside_the_folder() {
        let root = tempfile::tempdir().unwrap();
        let (source, target) = (root.path().join("source"), root.path().join("target"));
        let digest = digest_of(&mut &b"abc"[..]).unwrap();
        let listing =
            |name: &str| (digest.clone(), vec![("a".into(), 0o644, 1), (name.into(), 0o755, 2)]);
        fs::write(&source, "abd").unwrap();
        assert!(unpack(&source, &listing("b/c"), &target).is_err());
        fs::write(&source, "abc").unwrap();
        assert!(unpack(&source, &listing("../c"), &target).is_err());
        unpack(&source, &listing("b/c"), &target).unwrap();
        assert_eq!(fs::read(target.join("b/c")).unwrap(), b"bc");
    }

    #[test]
    fn the_cache_stays_small_and_keeps_foreign_files() {
        let cache = tempfile::tempdir().unwrap();
        for name in (0..6).map(|it| format!("{it:064}")).chain(["notes".into()]) {
            fs::write(cache.path().join(name), "").unwrap();
        }
        make_room(cache.path()).unwrap();
        assert!(cache.path().join("notes").exists());
        assert_eq!(fs::read_dir(cache.path()).unwrap().count(), CACHED_MAX);
    }
}

//! Files that a test names, and what they ask of its world.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use tribunal_systems::{maelstrom_command, maelstrom_words};
use tribunal_world::named_entries;

use crate::one_run::plan::PreparedTest;

/// Size above which a file is taken for no script or configuration.
const TEXT_BYTES_MAX: u64 = 256 << 10;
/// Number of entries that are examined of a folder that an option or a command names.
const ENTRIES_MAX: usize = 200;
/// Endings of the files that hold certificates.
const CERTIFICATES: [&str; 9] =
    ["pem", "crt", "cer", "cert", "der", "p12", "pfx", "jks", "keystore"];
/// Folders with the authorities that the machine trusts. They are valid for decades.
const AUTHORITIES: [&str; 2] = ["/etc/ssl/certs", "/usr"];
/// 2020-01-01. Tools that build reproducibly give files an earlier time than their true one.
const CREDIBLE_FROM: u32 = 1_577_836_800;
const DAY: u32 = 86_400;
/// Least distance of a world's date from the real one, by which it tells their stamps on files apart.
const DISTANCE_MIN: u64 = 2 * 3_600;

/// Value of the setting `system`: a name, a folder or a program.
pub(super) fn system(prepared: &PreparedTest) -> Option<String> {
    prepared.settings.iter().find(|it| it.name == "system").map(|it| it.value.clone())
}

/// Words of the test's options and commands.
fn words(prepared: &PreparedTest) -> Vec<String> {
    let (plan, system) = (&prepared.plan, system(prepared).unwrap_or_default());
    let mut words = match maelstrom_command(&system) {
        Some(command) => maelstrom_words(command, "".as_ref()),
        None => vec![system],
    };
    words.extend(plan.options.values().cloned());
    words.extend(prepared.system.folder().iter().flat_map(|it| it.command_words()));
    if let Some(programs) = prepared.system.programs() {
        words.extend(programs.used_programs(plan));
        words.extend(programs.options().iter().map(|(_, default)| default.clone()));
    }
    words
}

/// Paths that the test names. The world's own temporary folders must not hide them.
pub(super) fn needed_paths(prepared: &PreparedTest) -> Vec<PathBuf> {
    let paths = words(prepared).into_iter().filter(|word| word.contains('/')).map(PathBuf::from);
    paths.flat_map(|path| path.canonicalize().into_iter().chain([path])).collect()
}

/// Files of the system's folder, and those that options and commands name.
fn files(prepared: &PreparedTest) -> BTreeSet<PathBuf> {
    let own = prepared.system.folder().into_iter().flat_map(|it| it.files());
    let named = needed_paths(prepared).into_iter().filter_map(|it| it.canonicalize().ok());
    own.chain(named).collect()
}

/// Entries of the temporary folders that the options, the commands or the scripts name.
pub(super) fn temporary_entries(prepared: &PreparedTest) -> BTreeSet<String> {
    let variables = prepared.system.folder().map(|it| it.variables()).unwrap_or_default();
    let values = variables.into_iter().filter_map(|name| std::env::var(name).ok());
    let files = files(prepared).into_iter().filter(|it| it.extension() != Some("md".as_ref()));
    let texts = files
        .filter_map(|it| text_of(&it))
        .chain(values)
        .chain(prepared.plan.options.values().cloned());
    let texts = texts.chain(system(prepared));
    texts.flat_map(|text| named_entries(&text)).collect()
}

fn text_of(path: &Path) -> Option<String> {
    path.metadata().ok().filter(|it| it.is_file() && it.len() <= TEXT_BYTES_MAX)?;
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(TEXT_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    (!bytes.contains(&0)).then(|| String::from_utf8_lossy(&bytes).into_owned())
}

/// Date at which the test's certificates are valid, in seconds since 1970; `None` if it has none.
pub(super) fn date(prepared: &PreparedTest) -> Option<u32> {
    let with_entries = |path: PathBuf| {
        let entries = path.read_dir().into_iter().flatten().flatten().take(ENTRIES_MAX);
        entries.map(|it| it.path()).chain([path]).collect::<Vec<_>>()
    };
    let is_certificate = |path: &PathBuf| {
        CERTIFICATES.iter().any(|it| path.extension() == Some(it.as_ref()))
            && !AUTHORITIES.iter().any(|it| path.starts_with(it))
    };
    let certificates = files(prepared).into_iter().flat_map(with_entries).filter(is_certificate);
    let written = certificates.filter_map(|it| u32::try_from(it.metadata().ok()?.mtime()).ok());
    date_after(written.max()?, UNIX_EPOCH.elapsed().unwrap_or_default().as_secs())
}

/// Midnight after a certificate was written. It was valid by then, and lasts for at least a day.
fn date_after(written: u32, now: u64) -> Option<u32> {
    let midnight = (written >= CREDIBLE_FROM).then_some(written / DAY + 1)?.checked_mul(DAY)?;
    midnight.checked_add(if now.abs_diff(midnight.into()) < DISTANCE_MIN { DAY } else { 0 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_date_follows_the_certificate_and_avoids_the_present() {
        let midnight = CREDIBLE_FROM + 9 * DAY;
        let date = |now: u32| date_after(midnight - 5 * 3_600, now.into());
        assert_eq!([date(midnight - 4 * 3_600), date(midnight + 90 * DAY)], [Some(midnight); 2]);
        assert_eq!([date(midnight - 60), date(midnight + 60)], [Some(midnight + DAY); 2]);
        assert_eq!(date_after(1, midnight.into()), None);
    }
}

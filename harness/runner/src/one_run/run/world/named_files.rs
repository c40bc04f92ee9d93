//! Files that a test names.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use tribunal_systems::{maelstrom_command, maelstrom_words};
use tribunal_world::named_entries;

use crate::one_run::plan::PreparedTest;

/// Size above which a file is taken for no script or configuration.
const TEXT_BYTES_MAX: u64 = 256 << 10;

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
pub(super) fn files(prepared: &PreparedTest) -> BTreeSet<PathBuf> {
    let own = prepared.system.folder().into_iter().flat_map(|it| it.files());
    let named = needed_paths(prepared).into_iter().filter_map(|it| it.canonicalize().ok());
    own.chain(named).collect()
}

/// Texts of the test's options, variables, commands and scripts.
pub(super) fn texts(prepared: &PreparedTest) -> Vec<String> {
    let variables = prepared.system.folder().map(|it| it.variables()).unwrap_or_default();
    let values = variables.into_iter().filter_map(|name| std::env::var(name).ok());
    let files = files(prepared).into_iter().filter(|it| it.extension() != Some("md".as_ref()));
    let settings = prepared.plan.options.values().cloned().chain(system(prepared));
    files.filter_map(|it| text_of(&it)).chain(values).chain(settings).collect()
}

/// Entries of the temporary folders that these texts name.
pub(super) fn temporary_entries(prepared: &PreparedTest) -> BTreeSet<String> {
    texts(prepared).iter().flat_map(|text| named_entries(text)).collect()
}

fn text_of(path: &Path) -> Option<String> {
    path.metadata().ok().filter(|it| it.is_file() && it.len() <= TEXT_BYTES_MAX)?;
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(TEXT_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    (!bytes.contains(&0)).then(|| String::from_utf8_lossy(&bytes).into_owned())
}

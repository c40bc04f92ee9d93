//! Files of an archive's system in which values are masked. The test needs those values.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use tribunal_cluster::Secrets;

use crate::failure::{Failure, at_line, usage};
use crate::input::read_text;
use tribunal_reports::passwords::HOME;

const MASKS: [&str; 2] = [Secrets::MASK, HOME];
/// Largest size of a file that is searched for masks.
const FILE_BYTES_MAX: u64 = 16 << 20;

/// Path of each such file in the archive, with the number of texts in its original that look like a
/// mask, as in `goals[home]`.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct MaskedFiles(BTreeMap<String, usize>);

impl MaskedFiles {
    /// Name of this list in an archive, beside the regression test.
    pub(crate) const FILE: &str = "masked.json";

    /// Adds a file, unless it is only for readers.
    pub(crate) fn add(&mut self, name: &str, original: &str) {
        if Path::new(name).extension().is_none_or(|it| it != "md") {
            self.0.insert(name.to_owned(), masks_in(original).len());
        }
    }

    /// Content of [`MaskedFiles::FILE`]; `None` if nothing was masked.
    pub(crate) fn text(&self) -> Option<String> {
        serde_json::to_string_pretty(self).ok().filter(|_| !self.0.is_empty())
    }
}

/// Refuses the system in the folder `here` if an archive has masked a value in it. `plan` is the
/// file of the test.
///
/// # Errors
/// Names a line with a mask.
pub(super) fn require_values(plan: &Path, here: &Path) -> Result<(), Failure> {
    // A folder of the user's own has no masks, whatever its files say.
    if !is_unpacked(plan, here) {
        return Ok(());
    }
    let list = plan.with_file_name(MaskedFiles::FILE);
    let listed = list.is_file().then(|| read_text(&list, FILE_BYTES_MAX).ok()).flatten();
    let files = match listed.and_then(|text| serde_json::from_str(&text).ok()) {
        Some(MaskedFiles(files)) => {
            files.into_iter().map(|(name, count)| (plan.with_file_name(name), count)).collect()
        }
        // Archives of release 0.1.3 have no list.
        None => vec![(here.join("system.toml"), 0)],
    };
    for (path, own_count) in files.into_iter().filter(|(path, _)| path.is_file()) {
        let masks = masks_in(&read_text(&path, FILE_BYTES_MAX).unwrap_or_default());
        if let Some((line, mask)) = masks.get(own_count) {
            let message = format!("the archive has left out a value here, and put {mask}");
            let help = "write your own value in its place, or ask the sender for it; if the test \
                        does not use the file, remove its name from masked.json";
            return Err(at_line(&path, *line, usage(message, help)));
        }
    }
    Ok(())
}

fn is_unpacked(plan: &Path, here: &Path) -> bool {
    plan.with_file_name("system").canonicalize().is_ok_and(|it| here.starts_with(it))
}

/// Each mask with the number of its line.
fn masks_in(text: &str) -> Vec<(usize, &'static str)> {
    let mut found = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        for mask in MASKS {
            found.extend(line.matches(mask).map(|_| (number, mask)));
        }
    }
    found
}

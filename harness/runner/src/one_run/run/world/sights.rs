//! Secrets that a watched world must mask, and the reading of what it has seen.

use tribunal_cluster::Secrets;
use tribunal_engine::{RunFolder, StoreError};
use tribunal_world::{Looking, SIGHTS_FILE, Sights};

use crate::one_run::plan::PreparedTest;
use tribunal_reports::passwords::{WORD_END, find_passwords, is_secret_name};

/// Values that logs mask, and the passwords in options and commands. A client sends those too,
/// although nobody logs them.
pub(super) fn secrets(prepared: &PreparedTest) -> Vec<String> {
    let folder = prepared.system.folder();
    let mut values = folder.map(|it| it.secret_values()).unwrap_or_default();
    let mut texts = Vec::from_iter(folder.map(|it| it.command_words().join(&WORD_END.to_string())));
    let defaults = prepared.system.programs().map(|it| it.options().to_vec()).unwrap_or_default();
    for (name, value) in prepared.plan.options.clone().into_iter().chain(defaults) {
        let list = if is_secret_name(&name, &value) { &mut values } else { &mut texts };
        list.push(value);
    }
    for text in texts {
        values.extend(find_passwords(&text).into_iter().map(|place| text[place].to_owned()));
    }
    values
}

/// Removes the supervisor's file from the folder of a repetition, and returns its content.
pub(super) fn take(folder: &RunFolder, looking: &Looking) -> Result<Sights, StoreError> {
    if looking.is_idle() {
        return Ok(Sights::default());
    }
    let mut sights: Sights = folder.read_json(SIGHTS_FILE)?;
    let _ = std::fs::remove_file(folder.path().join(SIGHTS_FILE));
    let labels = sights.exchanges.messages.messages.iter_mut().map(|it| &mut it.label);
    for label in labels.chain(sights.replies.iter_mut().map(|it| &mut it.label)) {
        for place in find_passwords(label).into_iter().rev() {
            // In a message, a plain `key` is that of the workload.
            let mut words = label[..place.start].rsplit(|it| "\"'{,:=?& ".contains(it));
            if !words.find(|it| !it.is_empty()).is_some_and(|it| it.eq_ignore_ascii_case("key")) {
                label.replace_range(place, Secrets::MASK);
            }
        }
    }
    Ok(sights)
}

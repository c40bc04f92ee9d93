//! The key `not-data` of `system.toml`.

use super::file::Text;
use super::problem::{FolderError, Source};

/// Patterns of the files that are no data.
///
/// # Errors
/// If a pattern cannot match the absolute path of a file.
pub(super) fn read(patterns: &[Text], source: Source<'_>) -> Result<Vec<String>, FolderError> {
    let read = |pattern: &Text| {
        let text = pattern.get_ref();
        let mut parts = text.strip_prefix('/').unwrap_or(text).split('/');
        if text.contains('{') || parts.any(|part| ["", ".", ".."].contains(&part)) {
            let help = "write a file's path or its end, with * for any text and without \
                        placeholders, such as \"stats.db\" or \"/var/tmp/*\"";
            return Err(source.error(pattern.span(), format!("'{text}' matches no file"), help));
        }
        Ok(text.clone())
    };
    patterns.iter().map(read).collect()
}

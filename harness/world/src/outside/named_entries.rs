//! Entries of the temporary folders that a test names, and through which its nodes may therefore
//! exchange files.

use crate::layout::TEMPORARY_FOLDERS;

/// Beginnings of the entries that a text names, such as `/tmp/a-` for `/tmp/a-{node}/b`. A folder
/// without an entry stands for all. Lines that begin with `#` do not count.
pub fn named_entries(text: &str) -> Vec<String> {
    let is_of_name = |it: char| it.is_alphanumeric() || "._-".contains(it);
    let mut all = Vec::new();
    for line in text.lines().filter(|line| !line.trim_start().starts_with('#')) {
        for (at, folder) in TEMPORARY_FOLDERS.iter().flat_map(|it| line.match_indices(it)) {
            let (before, after) = (&line[..at], &line[at + folder.len()..]);
            let follows_flag =
                before.strip_suffix(char::is_alphabetic).is_some_and(|it| it.ends_with('-'));
            let is_below =
                before.ends_with(|it| is_of_name(it) || "})".contains(it)) && !follows_flag;
            if !is_below && !after.starts_with(is_of_name) {
                let entry = after
                    .strip_prefix('/')
                    .and_then(|it| it.trim_start_matches("./").split(|it| !is_of_name(it)).next());
                all.push(format!("{folder}/{}", entry.unwrap_or_default()));
            }
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_ends_at_a_slash_or_a_placeholder() {
        let text = "cat /tmp/certs/ca.pem unix:///var/tmp/a-{node}.sock\n\"/dev/shm/$name\"";
        assert_eq!(named_entries(text), ["/tmp/certs", "/var/tmp/a-", "/dev/shm/"]);
        assert_eq!(named_entries("cd /tmp; ls"), ["/tmp/"]);
        assert_eq!(named_entries("mysql -S/tmp/./a.sock"), ["/tmp/a.sock"]);
    }

    #[test]
    fn other_folders_and_comments_name_nothing() {
        let text = "{data}/tmp/a $(pwd)/tmp ./tmp/a /srv/tmp/a /tmpfs/a\n  # in /tmp/a";
        assert_eq!(named_entries(text), [""; 0]);
    }
}

//! Generator of the manual's reference pages and of the JSON Schemas. Only tests compile it.
//!
//! A page begins with an introduction that is written by hand. Everything after [`MARK`] comes from
//! the program's registries.

mod flags;
mod key_pages;
mod limits;
mod lists;
mod nemeses;
mod schemas;
mod settings;
mod systems;

use std::path::Path;

/// Last line of a page's introduction.
const MARK: &str = "This page is generated from the program.\n";
/// Environment variable with which the test rewrites stale files.
const REWRITE: &str = "TRIBUNAL_WRITE_REFERENCE";

/// Paths below `docs`, each with its generated text.
fn files() -> Vec<(String, String)> {
    let pages = [
        ("exit-codes", lists::exit_codes()),
        ("reference/flags", flags::page()),
        ("reference/limits", limits::page()),
        ("reference/model-list", lists::models()),
        ("reference/nemeses", nemeses::page()),
        ("reference/system-list", systems::page()),
        ("reference/workload-list", lists::workloads()),
    ];
    let mut files = Vec::from(pages.map(|(name, text)| (format!("{name}.md"), text)));
    for (name, schema, headings) in [
        ("system", schemas::system(), key_pages::SYSTEM),
        ("schedule", schemas::schedule(), key_pages::SCHEDULE),
        ("project", settings::project(), key_pages::PROJECT),
        ("campaign", settings::campaign(), key_pages::CAMPAIGN),
    ] {
        files.push((format!("reference/{name}-keys.md"), key_pages::page(&schema, headings)));
        files.push((format!("schemas/{name}.json"), format!("{schema:#}\n")));
    }
    files
}

#[test]
fn generated_pages_and_schemas_are_current() {
    let mut stale = Vec::new();
    for (name, mut text) in files() {
        let path = Path::new("docs").join(&name);
        let committed = std::fs::read_to_string(&path).expect(&name);
        if name.ends_with(".md") {
            let (introduction, _) =
                committed.split_once(MARK).unwrap_or_else(|| panic!("{name} lacks: {MARK}"));
            text = format!("{introduction}{MARK}{text}");
        }
        match std::env::var_os(REWRITE) {
            _ if text == committed => {}
            Some(_) => std::fs::write(path, text).expect(&name),
            None => stale.push(path),
        }
    }
    assert!(
        stale.is_empty(),
        "these files differ from the program: {stale:?}\n\
         rewrite them with: {REWRITE}=1 cargo test --bin tribunal reference"
    );
}

/// Names as code, separated by commas.
fn names(names: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
    names.into_iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ")
}

/// Help text as Markdown. Flags become code, so that no renderer joins their dashes.
fn prose(text: &str) -> String {
    let mut is_code = false;
    let word = |word: &str| {
        let bare = word.trim_end_matches([',', '.', ';', ':', ')', ']']);
        let needs_code = bare.starts_with("--") || bare.len() > 2 && bare.contains(['*', '<']);
        let quotes = word.matches('`').count();
        is_code ^= quotes % 2 == 1;
        match needs_code && !is_code && quotes == 0 {
            true => word.replacen(bare, &format!("`{bare}`"), 1),
            false => word.to_owned(),
        }
    };
    // These flags form one word with their value.
    let text = text.replace("--cluster ", "--cluster\0").replace("--option ", "--option\0");
    text.split_whitespace().map(word).collect::<Vec<_>>().join(" ").replace('\0', " ")
}

/// Help text with a capital letter and a full stop, and its default as a further sentence.
fn sentence(text: &str) -> String {
    if let Some((text, default)) =
        text.strip_suffix(']').and_then(|it| it.split_once(" [default: "))
    {
        return format!("{} Default: {}.", sentence(text), prose(default));
    }
    let mut text = prose(text.trim_end_matches('.')) + ".";
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

/// Table with these titles of columns.
fn table(titles: &[&str], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let mut text = format!("\n| {} |\n{}|\n", titles.join(" | "), "|---".repeat(titles.len()));
    for row in rows {
        let cells: Vec<_> = row.iter().map(|cell| prose(cell).replace('|', "\\|")).collect();
        text += &format!("| {} |\n", cells.join(" | "));
    }
    text
}

/// The values of each key, in the order in which the keys first appear.
fn grouped<K: PartialEq, V>(pairs: impl IntoIterator<Item = (K, V)>) -> Vec<(K, Vec<V>)> {
    let mut groups: Vec<(K, Vec<V>)> = Vec::new();
    for (key, value) in pairs {
        match groups.iter_mut().find(|group| group.0 == key) {
            Some(group) => group.1.push(value),
            None => groups.push((key, vec![value])),
        }
    }
    groups
}

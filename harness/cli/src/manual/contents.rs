//! Order of the pages, which `docs/SUMMARY.md` gives to `help` and to the book.

use super::page::Page;

const SUMMARY: &str = include_str!("../../docs/SUMMARY.md");

/// Parts of the manual, each with its title and its pages.
pub(super) fn parts() -> impl Iterator<Item = (&'static str, Vec<&'static Page>)> {
    let page = |line: &str| Page::find(line.split_once("](")?.1.strip_suffix(')')?);
    let parts = SUMMARY.split("\n## ").skip(1).filter_map(|part| part.split_once('\n'));
    parts.map(move |(title, entries)| (title, entries.lines().filter_map(page).collect()))
}

//! Pages of the manual: their topics, sections and links.

use tribunal_runner::unstable::suggest;

use super::block::Block;
use super::{block, layout};
use crate::exit::Failure;

/// All pages of `docs`, in the order of their paths. `build.rs` lists them.
pub(super) const PAGES: &[Page] = include!(concat!(env!("OUT_DIR"), "/pages.rs"));

/// Beginning of a link to another page. It is explained below each text that has one.
const LINK_MARK: &str = "help:";

/// Markdown file of the manual.
pub(super) struct Page {
    /// Path in the repository, such as `docs/checkers/models.md`.
    path: &'static str,
    text: &'static str,
}

impl Page {
    /// Page with this topic or path. The topic may lack its folder.
    pub(super) fn find(name: &str) -> Option<&'static Page> {
        let topic = topic_of(name);
        let exact = PAGES.iter().find(|page| page.topic() == topic);
        exact.or_else(|| PAGES.iter().find(|page| page.topic().rsplit('/').next() == Some(topic)))
    }

    /// Name of the page for `tribunal help`.
    pub(super) fn topic(&self) -> &'static str {
        topic_of(self.path)
    }

    /// First heading of the page.
    pub(super) fn title(&self) -> &'static str {
        self.text.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default()
    }

    /// The page or one of its sections as text for a terminal with `width` columns.
    ///
    /// # Errors
    /// If the page has no such section.
    pub(super) fn render(&self, section: Option<&str>, width: usize) -> Result<String, Failure> {
        let mut blocks = block::parse(self.text);
        if let Some(name) = section {
            blocks = self.section(&blocks, name)?.to_vec();
        }
        let mut text = layout::render(&blocks, width, &|target| self.reference(target));
        if text.contains(&format!("({LINK_MARK}")) {
            let legend = format!("`tribunal help NAME` follows a link ({LINK_MARK} NAME).");
            text += "\n";
            text += &layout::render(&[Block::Paragraph(legend)], width, &|_| None);
        }
        Ok(text)
    }

    pub(super) fn has_section(&self, name: &str) -> bool {
        self.section(&block::parse(self.text), name).is_ok()
    }

    /// Blocks from the heading `name` to the next heading of the same or a higher level.
    fn section<'a>(&self, blocks: &'a [Block], name: &str) -> Result<&'a [Block], Failure> {
        let headings = blocks.iter().enumerate().filter_map(|(place, block)| match block {
            Block::Heading { level, text } => Some((place, *level, anchor(text))),
            _ => None,
        });
        let headings: Vec<_> = headings.collect();
        let Some((start, level, _)) = headings.iter().find(|it| it.2 == anchor(name)) else {
            let known: Vec<_> = headings.iter().map(|it| it.2.as_str()).collect();
            return Err(suggest::unknown(&format!("section of {}", self.topic()), name, &known));
        };
        let next = headings.iter().find(|it| it.0 > *start && it.1 <= *level);
        Ok(&blocks[*start..next.map_or(blocks.len(), |it| it.0)])
    }

    /// Text that tells a reader without a browser where a link leads.
    fn reference(&self, target: &str) -> Option<String> {
        if target.contains("://") {
            return Some(target.to_owned());
        }
        let (file, fragment) = target.split_at(target.find('#').unwrap_or(target.len()));
        let path = if file.is_empty() { self.path.to_owned() } else { beside(self.path, file) };
        Some(match PAGES.iter().find(|page| page.path == path) {
            Some(page) => format!("{LINK_MARK} {}{fragment}", page.topic()),
            None => format!("file {path}"),
        })
    }
}

/// Topic for the path of a page. A `README.md` stands for its folder.
pub(super) fn topic_of(path: &str) -> &str {
    let name = path.strip_prefix("docs/").unwrap_or(path);
    let name = name.strip_suffix(".md").unwrap_or(name);
    name.strip_suffix("/README").unwrap_or(name).trim_end_matches('/')
}

/// Name of a heading in links, by the rule of GitHub and GitLab.
pub(super) fn anchor(heading: &str) -> String {
    let is_kept = |it: &char| it.is_alphanumeric() || matches!(it, '-' | '_');
    heading.to_lowercase().replace(' ', "-").chars().filter(is_kept).collect()
}

/// Path of `relative`, seen from the folder of the file `path`.
fn beside(path: &str, relative: &str) -> String {
    let mut parts: Vec<_> = path.split('/').collect();
    parts.pop();
    for part in relative.split('/') {
        match part {
            ".." => drop(parts.pop()),
            "." => {}
            _ => parts.push(part),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use anstream::adapter::strip_str;

    use super::*;

    #[test]
    fn links_become_topics_files_or_addresses() {
        let page = Page::find("checkers/models").unwrap();
        let reference = |target| page.reference(target).unwrap();
        assert_eq!(reference("../faults.md#links"), "help: faults#links");
        assert_eq!(reference("#stack"), "help: checkers/models#stack");
        assert_eq!(reference("README.md"), "help: checkers");
        assert_eq!(reference("../../systems/maelstrom.py"), "file systems/maelstrom.py");
        assert_eq!(reference("https://example.org/#a"), "https://example.org/#a");
    }

    #[test]
    fn a_section_ends_at_the_next_heading_of_its_level() {
        let text = "# T\n\n## `a.b`, c\n\none\n\n### Inner\n\ntwo\n\n## Next\n\nthree\n";
        let shown = Page { path: "docs/t.md", text }.render(Some("ab-c"), 80).unwrap();
        assert!(shown.contains("one") && shown.contains("two") && !shown.contains("three"));
    }

    #[test]
    fn short_names_of_topics_are_unambiguous() {
        for page in PAGES {
            let short = page.topic().rsplit('/').next().unwrap();
            assert_eq!(Page::find(short).unwrap().path, page.path);
        }
    }

    #[test]
    fn only_code_and_single_words_exceed_the_width() {
        for (page, width) in PAGES.iter().flat_map(|page| [(page, 60), (page, 80)]) {
            let text = strip_str(&page.render(None, width).unwrap()).to_string();
            for line in text.lines().filter(|line| line.chars().count() > width) {
                let is_code = page.text.lines().any(|source| source.trim() == line.trim());
                assert!(is_code || !line.trim().contains(' '), "{}: {line}", page.path);
            }
        }
    }
}

//! Rules for source files that the compiler does not check: line length, open tasks, ignored tests,
//! one title for each page, and the links between pages.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use crate::sources;

/// Largest number of characters of a line.
const LINE_CHARS_MAX: usize = 100;

#[test]
fn lines_are_short() {
    let mut long = Vec::new();
    for (name, text) in sources::read(".rs") {
        for (number, line) in text.lines().enumerate() {
            let literal = line.contains('"') || line.trim_start().starts_with("//!");
            if line.chars().count() > LINE_CHARS_MAX && !literal {
                long.push(format!("{name}:{}", number + 1));
            }
        }
    }
    assert!(long.is_empty(), "longer than {LINE_CHARS_MAX} characters: {long:?}");
}

#[test]
fn sources_have_no_open_tasks_or_disabled_tests() {
    let marks = ["TO", "FIX", "XX"].map(|half| match half {
        "TO" => "TODO".to_owned(),
        "FIX" => "FIXME".to_owned(),
        _ => "XXX".to_owned(),
    });
    for (name, text) in sources::read(".rs") {
        if name.ends_with("repository/tidy.rs") {
            continue;
        }
        for mark in &marks {
            assert!(!text.contains(mark.as_str()), "{name} holds {mark}");
        }
        let ignored = text.lines().any(|line| line.trim() == "#[ignore]");
        assert!(!ignored, "{name} has an ignored test without a reason");
    }
}

/// `.ci/slow-tests` selects by name, so it would never run a test that has only the mark.
#[test]
fn tests_that_are_ignored_as_slow_say_so_in_their_name() {
    for (name, text) in sources::read(".rs") {
        for (line, next) in text.lines().zip(text.lines().skip(1)) {
            for mark in ["slow", "long"] {
                if line.trim_start().starts_with(&format!("#[ignore = \"{mark}; ")) {
                    let prefix = format!("{mark}_test_");
                    assert!(next.contains(&prefix), "{name}: begin the name with {prefix}: {next}");
                }
            }
        }
    }
}

#[test]
fn pages_have_one_title() {
    for (name, text) in sources::read(".md") {
        let mut code = false;
        let titles = text.lines().filter(|line| {
            code ^= line.starts_with("```");
            !code && line.starts_with("# ")
        });
        assert_eq!(titles.count(), 1, "{name}");
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Lines of a page outside fenced code.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut code = false;
    page.lines().filter(move |line| {
        let is_fence = line.trim_start().starts_with("```");
        code ^= is_fence;
        !code && !is_fence
    })
}

/// Targets of the links and pictures of a page, except those in code and on other hosts.
fn links(page: &str) -> Vec<String> {
    let text = prose(page).collect::<Vec<_>>().join(" ");
    let text: String = text.split('`').step_by(2).collect();
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    targets.filter(|target| !target.contains("://")).map(str::to_owned).collect()
}

/// Anchors of the headings of a page, by the rule of GitHub and GitLab.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    for line in prose(page).filter(|line| line.starts_with('#')) {
        let mut name = line.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        name.retain(|it| it.is_alphanumeric() || matches!(it, '-' | '_'));
        let numbered = (1..=anchors.len()).map(|number| format!("{name}-{number}"));
        let free = [name.clone()].into_iter().chain(numbered).find(|it| !anchors.contains(it));
        anchors.extend(free);
    }
    anchors
}

/// Whether a link of the page `name` leads to a file, and to a heading if it names one.
fn resolves(name: &str, link: &str) -> bool {
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let page = root().join(name);
    let target = if file.is_empty() { page } else { page.parent().expect("a folder").join(file) };
    match anchor {
        "" => target.exists(),
        _ => std::fs::read_to_string(target).is_ok_and(|text| anchors(&text).contains(anchor)),
    }
}

#[test]
fn links_lead_to_files_and_headings() {
    let mut broken = Vec::new();
    for (name, text) in sources::read(".md") {
        let links = links(&text).into_iter().filter(|link| !resolves(&name, link));
        broken.extend(links.map(|link| format!("{name}: {link}")));
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn broken_links_are_noticed() {
    let page = "[a\nb](x.md#y) `[c](d)` [`e`](f) [g](https://h)\n```\n[i](j)\n```";
    assert_eq!(links(page), ["x.md#y", "f"]);
    assert!(anchors("# `A.b`, c\n## D\n## D").iter().eq(["ab-c", "d", "d-1"]));
    assert!(resolves("README.md", "docs/faults.md#clocks") && resolves("README.md", "#limits"));
    assert!(!resolves("README.md", "docs/faults.md#clock") && !resolves("README.md", "faults.md"));
}

#[test]
fn every_page_of_the_manual_is_in_its_index() {
    let contents = std::fs::read_to_string(root().join("docs/SUMMARY.md")).expect("the contents");
    let listed = links(&contents);
    for (name, _) in sources::read(".md") {
        if let Some(page) = name.strip_prefix("docs/").filter(|it| *it != "SUMMARY.md") {
            assert!(listed.iter().any(|it| it == page), "docs/SUMMARY.md lacks {page}");
        }
    }
}

#[test]
fn pages_that_sources_name_exist() {
    let is_path = |it: char| it.is_ascii_alphanumeric() || "/-_.".contains(it);
    for (name, text) in sources::read(".rs") {
        // Tests may name pages that do not exist.
        let text = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
        let words = text.split(|it| !is_path(it)).map(|word| word.trim_end_matches('.'));
        for page in words.filter(|word| word.starts_with("docs/") && word.ends_with(".md")) {
            assert!(root().join(page).is_file(), "{name} names {page}");
        }
    }
}

//! The output and the pictures that the manual shows, of simulated runs and of stored live runs.
//!
//! A `text` block after the commands is their output. In an excerpt, `…` stands for any text or
//! any lines. A block without such a line is the last command's whole output, and is generated.

use std::fs;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use tribunal_engine::RunFolder;
use tribunal_reports::{Style, brief_terminal, terminal};
use tribunal_runner::unstable::told_record;

use crate::support::{Ended, has_program, program};
use crate::virtual_world::has_worlds;

/// Environment variable with which the tests rewrite what is stale.
const REWRITE: &str = "TRIBUNAL_WRITE_REFERENCE";
const DEMO: &str = "tribunal demo --cluster sim";

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Output of a command as a reader gets it in this folder, without the paths and the run's id.
fn output(line: &str, folder: &Path) -> String {
    let words = line.split('#').next().unwrap().split_whitespace().skip(1);
    let mut command = Command::new(program());
    command.arg0("tribunal").args(words).current_dir(folder).env("NO_COLOR", "1");
    command.env_remove("COLUMNS").env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
    let without_path = |line: &str| match line.split_once("file://") {
        Some((label, path)) => format!("{label}file://…/{}\n", path.rsplit('/').next().unwrap()),
        None => format!("{line}\n"),
    };
    Ended::of(&mut command).stdout.lines().map(without_path).collect()
}

/// Whether the commands give the same output on every machine, and need no file.
fn repeats(commands: &str) -> bool {
    let first = commands.lines().next().unwrap_or_default();
    let depends_on_time = ["shrink", "hunt", "--runs", "--test-count", ".json"];
    (first.starts_with(DEMO) || first.contains("--cluster sim") && first.contains("--seed"))
        && commands.lines().all(|line| line.starts_with("tribunal "))
        && !depends_on_time.iter().any(|word| commands.contains(word))
}

fn is_excerpt_of(excerpt: &str, output: &str) -> bool {
    let mut printed = output.lines();
    let mut lines = excerpt.lines().filter(|line| !["", "…"].contains(&line.trim()));
    lines.all(|line| {
        let parts = Vec::from_iter(line.split('…').map(glob::Pattern::escape));
        let pattern = glob::Pattern::new(&parts.join("*")).expect("a pattern");
        printed.any(|it| pattern.matches(it))
    })
}

/// The page with today's output, and the number of its examples that repeat.
fn current(name: &str, page: &str) -> (String, usize) {
    let (mut new, mut count) = (page.to_owned(), 0);
    for block in page.split("```sh\n").skip(1) {
        let (commands, rest) = block.split_once("```\n").expect("the end of the block");
        let shown = rest.strip_prefix("\n```text\n").and_then(|it| it.split("```").next());
        let Some(shown) = shown.filter(|_| repeats(commands)) else { continue };
        let folder = tempfile::tempdir().expect("a temporary folder");
        let outputs = Vec::from_iter(commands.lines().map(|line| output(line, folder.path())));
        if shown.lines().any(|line| line.trim() == "…") {
            let all = outputs.concat();
            assert!(is_excerpt_of(shown, &all), "{name} shows\n{shown}\nbut gets\n{all}");
        } else {
            let with = |output: &str| format!("{commands}```\n\n```text\n{output}```");
            new = new.replace(&with(shown), &with(outputs.last().expect("a command")));
        }
        count += 1;
    }
    (new, count)
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_manual_shows_what_simulations_print() {
    let docs = glob::Pattern::escape(root().join("docs").to_str().expect("UTF-8"));
    let pages = glob::glob(&format!("{docs}/**/*.md")).expect("a pattern").flatten();
    let (mut stale, mut examples) = (Vec::new(), 0);
    for path in pages.chain([root().join("README.md")]) {
        let page = fs::read_to_string(&path).expect("a page");
        let (new, count) = current(&path.display().to_string(), &page);
        examples += count;
        match std::env::var_os(REWRITE) {
            _ if new == page => {}
            Some(_) => fs::write(path, new).expect("a writable page"),
            None => stale.push(path),
        }
    }
    assert!(examples >= 5, "only {examples} examples were found");
    assert!(stale.is_empty(), "{stale:?} show other output; run this test with {REWRITE}=1");
}

/// Fails unless the picture `docs/images/NAME.png` was taken of this source. With [`REWRITE`], it
/// takes the picture of `page` instead. Browsers draw differently, so pixels are not compared.
fn assert_picture(name: &str, source: &str, page: &Path, (width, height): (u32, u32)) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    fs::write(folder.path().join("top"), source).expect("a writable folder");
    let sum = Ended::of(Command::new("sha256sum").arg("top").current_dir(&folder)).exits(0).stdout;
    let recorded = root().join(format!("fixtures/pictures/{name}.sha256"));
    if fs::read_to_string(&recorded).is_ok_and(|it| it == sum) {
        return;
    }
    let may_write = std::env::var_os(REWRITE).is_some();
    assert!(may_write, "{name}.png is stale; install chromium, and set {REWRITE}=1");
    let mut browser = Command::new("chromium");
    browser.args(["--headless", "--no-sandbox", "--hide-scrollbars", "--virtual-time-budget=5000"]);
    browser.arg(format!("--window-size={width},{height}"));
    browser.arg(format!("--screenshot={}/docs/images/{name}.png", root().display()));
    Ended::of(browser.arg(page)).exits(0);
    fs::write(recorded, sum).expect("a writable file");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_the_screenshot_shows_the_page_of_the_demo() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    output(DEMO, folder.path());
    let run = folder.path().join("store/latest").canonicalize().expect("a run");
    let report = run.join("report-register-isolate-leader-7.html");
    let page = fs::read_to_string(&report).expect("a report");
    // The picture ends above the first folded part.
    let top = page.split_once("<style>").and_then(|it| it.1.split("<details").next()).unwrap();
    let source = top.replace(run.file_name().unwrap().to_str().unwrap(), "");
    assert_picture("demo-report", &source, &report, (1100, 700));
}

/// A live run of the tutorial, without its logs.
fn stored(name: &str) -> RunFolder {
    let runs = root().join("fixtures/runs");
    RunFolder::find(&runs, runs.join(name).to_str().expect("UTF-8")).expect("a run")
}

#[test]
fn the_tutorial_shows_the_results_of_its_stored_runs() {
    for (chapter, run, is_verbose) in
        [("4-partition", "tutorial-valid", true), ("5-stale-read", "tutorial-stale-read", false)]
    {
        let folder = stored(run);
        let (trial, (record, _)) = (folder.trial().unwrap(), folder.record().unwrap());
        let render = if is_verbose { terminal } else { brief_terminal };
        let result = render(&trial, &told_record(Some(&folder), &trial, &record), Style::PLAIN);
        let page = fs::read_to_string(root().join(format!("docs/tutorial/{chapter}.md"))).unwrap();
        let start = page.find(result.lines().next().expect("a title")).expect("the title");
        let shown = page[start..].split("```").next().expect("a block");
        assert!(is_excerpt_of(shown, &result), "{chapter} shows\n{shown}\nbut gets\n{result}");
    }
}

#[test]
fn the_tutorial_shows_the_figures_of_its_stored_runs() {
    for (name, run, section, height) in [
        ("tutorial-timeline", "tutorial-valid", "when", 575),
        ("tutorial-counterexample", "tutorial-stale-read", "counterexample-1", 275),
    ] {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let page = folder.path().join("report.html");
        let mut command = Command::new(program());
        command.arg("report").arg(stored(run).path()).arg("--output").arg(&page);
        Ended::of(command.current_dir(&folder)).exits(0);
        let report = fs::read_to_string(&page).expect("a report");
        let part = |start: &str, end| {
            let rest = &report[report.find(start).expect(start)..];
            rest.split_inclusive(end).next().expect("a part")
        };
        let source = [
            part("<style>", "</style>"),
            part(&format!("id=\"{section}\""), "</section>"),
            part("</main>", "</body>"),
        ];
        // The page's policy would forbid this style.
        let others =
            format!("<style>header, nav, h2, main > :not(#{section}) {{ display: none }}</style>");
        let alone = report.replacen("Content-Security-Policy", "", 1) + &others;
        fs::write(&page, alone).expect("a writable file");
        assert_picture(name, &source.concat(), &page, (1200, height));
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_hunt_of_the_readme_finds_what_it_shows() {
    if !has_program("python3") || !has_worlds() {
        return;
    }
    let page = fs::read_to_string(root().join("README.md")).expect("the README");
    let part = page.split_once("## Test your own system").expect("the section").1;
    let block = |start| part.split_once(start).and_then(|it| it.1.split("```").next()).unwrap();
    let folder = tempfile::tempdir().expect("a temporary folder");
    let printed: String = block("```sh\n").lines().map(|it| output(it, folder.path())).collect();
    assert!(is_excerpt_of(block("```text\n"), &printed), "{printed}");
}

#[test]
fn an_excerpt_needs_each_of_its_lines_in_order() {
    assert!(is_excerpt_of("a [1] …\n…\nc", "a [1] x\nb\nc"));
    assert!(!is_excerpt_of("c\n…\na", "a\nb\nc") && !is_excerpt_of("a 1\n…", "a 12"));
}

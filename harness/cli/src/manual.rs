//! `tribunal help`: shows the pages of `docs`, which the program embeds, and the help of commands.

mod block;
mod contents;
mod inline;
mod layout;
mod man_pages;
mod moved;
mod page;
mod terminal;

pub(crate) use man_pages::{ManArgs, man};
pub(crate) use terminal::width;

use clap::CommandFactory;
use tribunal_runner::unstable::suggest;

use self::block::Block;
use self::page::{PAGES, Page};
use crate::args::{Cli, commands};
use crate::exit::{Exit, Failure};

/// Flags of `help`.
#[derive(Debug, clap::Args)]
#[command(
    before_help = "\x1b[1mExamples:\x1b[0m
  tribunal help                                 list the topics
  tribunal help own-system                      show a page
  tribunal help faults clocks                   show one section of it
  tribunal help docs/ci.md                      show a page that a message names
  tribunal help run                             show the flags of a command",
    after_help = "On a terminal the text goes through the program that PAGER names, by default less.
PAGER=cat prints it directly. COLUMNS sets its width."
)]
pub(crate) struct HelpArgs {
    /// Page of the manual, or command [default: list them]
    topic: Option<String>,
    /// Section of the page, or subcommand of the command
    section: Option<String>,
}

/// Runs `tribunal help`.
///
/// # Errors
/// If the topic or the section is unknown.
pub(crate) fn help(args: &HelpArgs) -> Result<Exit, Failure> {
    let width = terminal::width();
    let section = args.section.as_deref();
    let text = match args.topic.as_deref() {
        None => contents(width),
        Some(topic) => match topic.split_once('#') {
            Some((topic, anchor)) if section.is_none() => explain(topic, Some(anchor), width)?,
            _ => explain(topic, section, width)?,
        },
    };
    terminal::show(text.trim_end());
    Ok(Exit::Valid)
}

/// Names that `help` accepts, each with a description: the pages, then the other commands.
pub(crate) fn topics() -> Vec<(String, String)> {
    let mut topics: Vec<_> = PAGES.iter().map(entry).collect();
    let commands = commands(&Cli::command());
    topics.extend(commands.into_iter().filter(|(name, _)| Page::find(name).is_none()));
    topics
}

fn entry(page: &Page) -> (String, String) {
    (page.topic().to_owned(), page.title().to_owned())
}

/// List of the topics. The pages of design are left to their own list.
fn contents(width: usize) -> String {
    let table = |first: &str, second: &str, rows: Vec<(String, String)>| {
        let rows = [(first.to_owned(), second.to_owned())].into_iter().chain(rows);
        Block::Table { rows: rows.map(|row| vec![row.0, row.1]).collect(), right: Vec::new() }
    };
    let usage = "`tribunal help TOPIC` shows a page of the manual, `tribunal help COMMAND` the \
                 flags of a command, and `tribunal --help` the commands. Begin with `tribunal help \
                 first-steps`.";
    let mut blocks = Vec::new();
    for (title, pages) in contents::parts() {
        let pages = pages.into_iter().filter(|it| !it.topic().starts_with("design/"));
        blocks.push(table(title, "Page", pages.map(entry).collect()));
    }
    blocks.push(Block::Paragraph(usage.to_owned()));
    layout::render(&blocks, width, &|_| None)
}

/// Help of a command, a page, or a part of either. A name that is both gives both.
fn explain(topic: &str, section: Option<&str>, width: usize) -> Result<String, Failure> {
    let (topic, section) = moved::follow(topic, section);
    match (flags(&[topic], width), Page::find(topic), section) {
        (Some(flags), Some(page), None) => Ok(format!("{flags}\n{}", page.render(None, width)?)),
        (_, Some(page), section) => page.render(section, width),
        (Some(flags), None, None) => Ok(flags),
        (Some(_), None, Some(name)) => flags(&[topic, name], width).ok_or_else(|| {
            let message = format!("the command '{topic}' has no subcommand '{name}'");
            Failure::new(Exit::Usage, message, format!("see `tribunal help {topic}`"))
        }),
        (None, None, _) => Err(unknown_topic(topic)),
    }
}

/// Text that `--help` prints after these names; `None` if they are no command.
fn flags(names: &[&str], width: usize) -> Option<String> {
    let program = Cli::command().term_width(width);
    names.iter().try_fold(&program, |command, name| command.find_subcommand(name))?;
    let help = program.try_get_matches_from([&["tribunal"], names, &["--help"]].concat()).err()?;
    Some(help.render().ansi().to_string())
}

fn unknown_topic(typed: &str) -> Failure {
    let topics = topics();
    // `Page::find` also accepts a name without its folder, which is closer to what users type.
    let short = topics.iter().filter_map(|(name, _)| name.rsplit('/').next());
    suggest::unknown("topic", page::topic_of(typed), &short.collect::<Vec<_>>())
}

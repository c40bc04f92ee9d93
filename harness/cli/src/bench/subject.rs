//! Histories that a benchmark writes into files, or gives to checkers as files.

use std::path::{Path, PathBuf};

use tribunal_history::Verdict;

use super::args::{BenchCheckArgs, FunctionSet, Suite};
use super::row::Row;
use super::transactions::{LEVELS, Level, Source};
use super::{files, row, suite, transactions};
use crate::args::Cli;
use crate::exit::{Exit, Failure};

/// History for the checkers.
pub(super) enum Subject<'a> {
    /// A file of the user, with its model.
    File(&'a Path, Option<&'a str>),
    Generated(Row),
    Transactions(Source),
}

impl<'a> Subject<'a> {
    /// Histories that the flags select.
    ///
    /// # Errors
    /// If a flag is invalid, or a file is missing.
    pub(super) fn all(cli: &Cli, args: &'a BenchCheckArgs) -> Result<Vec<Subject<'a>>, Failure> {
        if args.suite == Suite::Transactions {
            let sources = transactions::sources(cli, args)?;
            return Ok(sources.into_iter().map(Subject::Transactions).collect());
        }
        if args.files.is_empty() {
            return Ok(suite::rows(args)?.into_iter().map(Subject::Generated).collect());
        }
        if let Some(path) = args.files.iter().find(|path| !path.is_file()) {
            let message = format!("{} is not a file", path.display());
            return Err(Failure::new(Exit::History, message, "give files that both checkers read"));
        }
        Ok(args.files.iter().map(|path| Subject::File(path, args.model.as_deref())).collect())
    }

    pub(super) fn name(&self) -> String {
        match self {
            Subject::File(path, _) => path.display().to_string().replace(char::is_control, "?"),
            Subject::Generated(row) => files::name(row),
            Subject::Transactions(source) => source.name(),
        }
    }

    /// Model of `tribunal check`; `None` to infer it.
    pub(super) const fn model(&self) -> Option<&str> {
        match self {
            Subject::File(_, model) => *model,
            Subject::Generated(Row { functions: FunctionSet::KvAppend, .. }) => Some("kv"),
            Subject::Generated(_) => Some("register"),
            Subject::Transactions(_) => Some("rw-register"),
        }
    }

    /// Level of each check of the history; `None` for that of its model.
    pub(super) fn levels(&self) -> Vec<Option<Level>> {
        match self {
            Subject::Transactions(_) => LEVELS.map(Some).into(),
            _ => vec![None],
        }
    }

    /// Whether the history is known to have another verdict.
    pub(super) fn rules_out(&self, verdict: Verdict) -> bool {
        match self {
            Subject::File(..) => false,
            Subject::Generated(row) => row.rules_out(verdict),
            Subject::Transactions(source) => source.expected().is_some_and(|it| it != verdict),
        }
    }

    /// Returns the history's file. Writes it into `folder`, unless it is the user's.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub(super) fn file(&self, folder: &Path) -> Result<PathBuf, Failure> {
        let generator = match self {
            Subject::File(path, _) => return Ok(path.to_path_buf()),
            Subject::Generated(row) => row::command("row", row)?,
            Subject::Transactions(source) => row::command("source", source)?,
        };
        files::write(generator, folder.join(self.name()))
    }
}

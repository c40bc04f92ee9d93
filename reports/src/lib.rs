//! Renders runs for readers: one offline HTML page, Markdown, JUnit, and text for a terminal.
//!
//! Every output is a pure function of a [`Trial`](tribunal_history::Trial) and its
//! [`Record`](tribunal_history::Record), without clock, files or randomness. The same input gives
//! the same bytes, so a stored run can be rendered years later on any machine. The size of every
//! output is bounded, and the page lists what it leaves out.
//!
//! Every string from the system under test is treated as hostile: outputs escape it or leave it
//! out.
//!
//! This crate does not write files or decide exit codes. The texts of findings and counterexamples
//! come from the checkers and the models.
//!
//! This crate is a part of the program; write your tests with `tribunal-runner`. Its released items
//! keep working. New ones are hidden and may change.

mod batches;
mod ci;
mod drawing;
mod faults;
mod figures;
mod grades;
#[doc(hidden)]
pub mod hunt;
#[doc(hidden)]
pub mod inevitable;
#[doc(hidden)]
pub mod known;
#[doc(hidden)]
pub mod logs;
#[doc(hidden)]
pub mod passwords;
mod policy;
mod released;
mod run;
mod screen;
pub mod store_pages;
mod style;
mod text;
#[doc(hidden)]
pub mod text_table;
mod timeline;
mod url;
mod violation;

pub use batches::batch::{Batch, BatchRun, Gap, Passed, length};
pub use batches::check_table::{Checked, FileJudgement, check_table};
#[doc(hidden)]
pub use batches::combination_name::CombinationName;
pub use batches::markdown::{batch_markdown, cut_markdown};
pub use batches::page::render_batch_html;
pub use batches::parts::Part;
pub use batches::rate::{rate_interval, rate_words};
pub use batches::table::{batch_table, run_words};
pub use ci::annotations::annotations;
pub use ci::junit::{accepted_junit, batch_junit, batch_junit_for_exit, junit};
pub use drawing::growth::{GrowthLine, growth_svg};
pub use figures::partitions::partition_totals;
pub use figures::run_figures::run_figures;
pub use figures::run_line::{Ending, run_line};
pub use grades::{Grade, Grades};
pub use released::{APPLIED_TWICE, render_html, render_html_with_logs};
#[doc(hidden)]
pub use run::bug_report::BugReport;
pub use run::markdown::summary_markdown;
#[doc(hidden)]
pub use run::next_step::{NextStep, next_step};
pub use run::page::render_graded_html;
pub use run::terminal::{brief_terminal, terminal};
#[doc(hidden)]
pub use screen::Screen;
pub use style::Style;
pub use text::clean;
pub use url::file_url;
pub use violation::cause::first_violation;
pub use violation::lost_message::LostMessageSearch;
pub use violation::rules::rule;
pub use violation::steps_page::{Steps, render_steps_html};

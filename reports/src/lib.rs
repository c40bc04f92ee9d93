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

mod annotations;
mod batch;
mod batch_figures;
mod batch_groups;
mod batch_markdown;
mod batch_matrix;
mod batch_page;
mod batch_parts;
mod batch_rate;
mod batch_standing;
mod batch_table;
mod cap_picture;
mod cause;
mod check_table;
mod counterexample;
mod cycle_drawing;
mod decisive_pair;
mod fault_relevance;
mod fault_table;
mod fault_view;
mod growth;
mod junit;
mod logs;
mod markdown;
mod node_lanes;
mod page;
mod partitions;
mod plot;
mod policy;
mod rules;
mod run_figures;
mod run_line;
mod run_status;
mod series;
mod sides;
mod space_time;
mod stale_reads;
mod statistics;
mod steps_page;
pub mod store_pages;
mod stretched_axis;
mod strip_data;
mod strip_faults;
mod strip_plots;
mod strip_table;
mod strips;
mod style;
mod summary;
mod svg;
mod swimlanes;
mod terminal;
mod text;
mod text_counterexample;
mod time_axis;
mod timeline_data;
mod timeline_view;

pub use annotations::annotations;
pub use batch::{Batch, BatchRun, Gap, Passed, length};
pub use batch_markdown::{batch_markdown, cut_markdown};
pub use batch_page::render_batch_html;
pub use batch_parts::Part;
pub use batch_rate::{rate_interval, rate_words};
pub use batch_table::{batch_table, run_words};
pub use cause::{APPLIED_TWICE, first_violation};
pub use check_table::{Checked, FileJudgement, check_table};
pub use growth::{GrowthLine, growth_svg};
pub use junit::{batch_junit, junit};
pub use markdown::summary_markdown;
pub use page::{render_html, render_html_with_logs};
pub use partitions::partition_totals;
pub use rules::rule;
pub use run_figures::run_figures;
pub use run_line::{Ending, run_line};
pub use steps_page::{Steps, render_steps_html};
pub use style::Style;
pub use terminal::{brief_terminal, terminal};
pub use text::clean;

//! Pages about a whole store: its runs, its batches, trends, and two runs side by side.
//!
//! `tribunal serve` renders them for each request, and `tribunal index` writes them as files. The
//! caller reads the store into a [`Catalog`]. All of its texts count as hostile.

mod batches_page;
mod catalog;
mod comparison;
mod filter;
mod filter_form;
mod findings;
mod frame;
mod nights;
mod query;
mod run_facts;
mod run_page;
mod run_table;
mod runs_page;
mod site;
mod status;
mod trend_chart;
mod trends_page;

pub use crate::url::percent_decoded;
pub use batches_page::render_batches;
pub use catalog::{Activity, Catalog, ListedBatch, ListedCampaign, ListedRun, Subject, is_date};
pub use comparison::{ComparedRun, render_comparison};
pub use filter::Filter;
pub use frame::{content_policy, render_error};
pub use query::Query;
pub use run_page::{RunFiles, render_run};
pub use run_table::run_table;
pub use runs_page::render_runs;
pub use site::Site;
pub use status::Status;
pub(crate) use trend_chart::round_above;
pub use trends_page::render_trends;

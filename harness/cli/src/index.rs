//! `tribunal index`: a summary of all runs of some stores, and the pages of `serve` as files.

use tribunal_reports::{Style, batch_markdown, batch_table};
use tribunal_runner::unstable::write_index;

use crate::args::{Cli, Format, IndexArgs};
use crate::exit::{Exit, Failure};
use crate::{ci, output};

/// Runs `tribunal index`.
pub(crate) fn command(cli: &Cli, args: &IndexArgs) -> Result<Exit, Failure> {
    let stores = if args.stores.is_empty() { vec![cli.store.clone()] } else { args.stores.clone() };
    let folder = args.output.clone().unwrap_or_else(|| stores[0].join("index"));
    let batch = write_index(&cli.context(), &stores, &folder, args.title.clone())?;
    let [page, runs, batches, trends] =
        ["index", "runs", "batches", "trends"].map(|name| folder.join(format!("{name}.html")));
    match cli.format {
        Format::Json => output::json(&serde_json::json!({
            "page": page.to_string_lossy(),
            "pages": {
                "runs": runs.to_string_lossy(),
                "batches": batches.to_string_lossy(),
                "trends": trends.to_string_lossy(),
            },
            "missing": batch.gap.as_ref().map(|gap| &gap.words),
            "notes": batch.notes,
            "passed": batch.passed.runs,
            "runs": batch.runs.iter().map(|run| &run.line).collect::<Vec<_>>(),
        })),
        Format::Text => {
            let style = Style { color: output::coloured() };
            output::line(batch_table(&batch, style).trim_end());
            output::line(format!("\n  page     {}", output::file_url(&page)));
            output::line(format!("  runs     {}", output::file_url(&runs)));
            output::line(format!("  trends   {}", output::file_url(&trends)));
        }
    }
    // The CI step of each run has already reported its failure, so only add the summary.
    ci::summarise(&batch_markdown(&batch));
    Ok(Exit::Valid)
}

//! `tribunal schema`: prints a JSON Schema. The test in `reference.rs` writes the embedded files.

use clap::{Args, ValueEnum};

use crate::exit::Exit;
use crate::output;

/// Flags of `schema`.
#[derive(Debug, Args)]
#[command(
    arg_required_else_help = true,
    after_help = "`tribunal help editors` shows how to use a schema."
)]
pub(crate) struct SchemaArgs {
    /// Kind of file: system (system.toml), project (tribunal.toml), campaign or schedule
    #[arg(value_enum, hide_possible_values = true)]
    name: Schema,
}

/// Kind of file that has a schema.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Schema {
    System,
    Project,
    Campaign,
    Schedule,
}

impl Schema {
    pub(crate) const fn text(self) -> &'static str {
        match self {
            Schema::System => include_str!("../docs/schemas/system.json"),
            Schema::Project => include_str!("../docs/schemas/project.json"),
            Schema::Campaign => include_str!("../docs/schemas/campaign.json"),
            Schema::Schedule => include_str!("../docs/schemas/schedule.json"),
        }
    }
}

/// Runs `tribunal schema`.
pub(crate) fn command(args: &SchemaArgs) -> Exit {
    args.name.text().lines().for_each(output::line);
    Exit::Valid
}

//! Rules for the files of the repository.

mod crate_dependencies;
mod gate_parts;
mod plain_words;
mod runner_layers;
mod sources;
mod tidy;
mod workflows;

//! Tests of the program from outside: flags, exit codes, files, whole runs.

mod as_printed;
mod batch;
mod bench_peer;
mod campaign;
mod cap;
mod causes;
mod check;
mod docker;
#[path = "../ended/mod.rs"]
mod ended;
mod explore;
mod fault_times;
mod github;
mod groups;
mod lenient;
mod list_runs;
mod live;
mod maelstrom;
mod manual;
mod members;
mod models;
mod namespace;
mod own_faults;
mod own_system;
mod planted_bugs;
#[path = "../prerequisites/mod.rs"]
mod prerequisites;
mod project_file;
mod prune;
mod recheck;
mod redis_cluster;
mod replay;
mod serve;
mod services;
mod shrink;
mod sim;
mod sim_batch;
mod steps;
mod stored_results;
mod support;
mod tls;
mod transactions;
mod unmodified;
mod usage;
mod user_files;
mod verdicts;

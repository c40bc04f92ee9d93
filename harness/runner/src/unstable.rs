//! Items that the program `tribunal` uses. They may change in any release.

pub use crate::failure::{at_line, usage};
pub use crate::input::{Pipes, read_text};
pub use crate::many_runs::archive::{ArchiveSettings, Archived, archive};
pub use crate::many_runs::batch::{EndedBatch, prepare_first, run_batch};
pub use crate::many_runs::campaign::{Campaign, CampaignSettings, EndedCampaign, merge};
pub use crate::many_runs::hunt::{EndedHunt, HuntSettings, hunt, merge_hunts};
pub use crate::many_runs::regression::{Retested, run_regression};
pub use crate::many_runs::replay::look::{LookSettings, ProcessChoice, StopPlace, look};
pub use crate::many_runs::replay::{ReplaySettings, find_inevitable, replay};
pub use crate::many_runs::shrink::{Shrunk, shrink};
pub use crate::observer::interrupts::InterruptCounter;
pub use crate::one_run::clusters::CLUSTERS;
pub use crate::one_run::clusters::kubernetes::kubernetes_failure;
pub use crate::one_run::context::Context;
pub use crate::one_run::history_export::Export;
pub use crate::one_run::known::{KnownEntry, KnownFindings};
pub use crate::one_run::next_steps::bug_flags;
pub use crate::one_run::plan::{
    NeededSystem, PreparedTest, isolation_levels, prepare, served_by, spec, spec_for_any_folder,
};
pub use crate::one_run::run::known::{Addition, add_known};
pub use crate::one_run::run::logs::log_report;
pub use crate::one_run::run::sim::trace;
pub use crate::one_run::run::world::{CONTROLLER_COMMAND, run_controller};
pub use crate::one_run::run::{
    FinishedRun, prepare_run, report_page, run, told_record, workload_and_nemesis,
};
pub use crate::one_run::settings::threshold::Threshold;
pub use crate::one_run::settings::{
    BatchSettings, Entry, FailOn, FullStatus, Origins, Settings, SiteSettings, counts, parse_time,
    parse_time_with_unit,
};
pub use crate::one_run::store::batch_folder::replace;
pub use crate::one_run::store::bundle::change_since_run;
pub use crate::one_run::store::index::{
    FILE_BYTES_MAX, Links, OpenFolder, StoreReader, is_campaign_result, parse_trial, write_index,
};
pub use crate::one_run::store::prune::{FailedRemoval, Pruned, RemovedItem, prune};
pub use crate::one_run::store::repetitions::remove_abandoned_repetitions;
pub use crate::one_run::store::{find_run, lossy_path, report_name};
#[cfg(feature = "schema")]
pub use crate::released::schedule_file::WrittenSchedule;
pub use crate::text::{quoted, without_controls};

/// Checks of recorded histories.
pub mod check {
    pub use crate::one_run::check::{
        Judge, Judged, ModelFlags, Programs, Row, Subject, Target, Window, flags, model_named,
        refuse_overwrite, targets, would_damage_run,
    };
}

/// Examination of a folder.
pub mod doctor {
    pub use crate::one_run::doctor::{Diagnosis, Judged, Row, Tried, diagnose};
}

/// Limits of the machine.
pub mod environment {
    pub use crate::one_run::environment::{
        files_needed, fitting_flags, lacks_threads, no_threads, require_command_files,
        require_threads,
    };
}

/// Jobs for Kubernetes and Slurm.
pub mod job {
    pub use crate::many_runs::job::{
        CronJob, NightShard, Nightly, RunJob, cron_job, get, put, run_job, run_shard, slurm_script,
        supervise,
    };
}

/// Keys of the settings.
pub mod keys {
    pub use crate::many_runs::campaign::file::campaign_keys;
    pub use crate::one_run::settings::keys::{
        Field, Key, Kind, OF_JEPSEN, PLURALS, default_number, default_of, named, names,
    };
}

/// Search for passwords in text.
pub mod passwords {
    pub use tribunal_reports::passwords::{WORD_END, find_passwords, is_secret_name};
}

/// Files with settings.
pub mod settings_file {
    pub use crate::one_run::settings::file::{Format, Source, Value};
}

/// Suggestions for unknown names.
pub mod suggest {
    pub use crate::spelling::unknown;
}

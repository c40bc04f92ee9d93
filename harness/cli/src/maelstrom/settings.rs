//! Settings that the flags of `maelstrom test` stand for.

use std::path::Path;

use tribunal_runner::unstable::{Settings, parse_time};

use super::args::TestArgs;
use crate::exit::{Failure, usage};
use crate::output;

/// Maelstrom's shapes of partitions. A short run gets the first ones, which split the network.
const PARTITIONS: [&str; 3] = ["partition:halves", "partition:one", "partition:majorities-ring"];

impl TestArgs {
    /// # Errors
    /// If a value that must be converted is invalid. The run checks all others.
    pub(super) fn settings(&self) -> Result<Settings, Failure> {
        let named = Some(self.nodes.len() as i64).filter(|count| *count > 0);
        let nodes = self.node_count.or(named).unwrap_or(5);
        let mut settings = Settings {
            maelstrom: Some(self.program()),
            workload: Some(self.workload.clone()),
            nodes: Some(nodes),
            concurrency: Some(self.concurrency.clone()),
            rate: Some(self.rate()),
            time_limit: Some(self.time_limit.clone()),
            operation_timeout: Some(self.operation_timeout()),
            recovery_limit: Some(self.recovery_limit.clone()),
            consistency_model: self.has_transactions().then(|| self.consistency_models.clone()),
            options: self.options(),
            threshold: self.availability()?.into_iter().chain(self.threshold.clone()).collect(),
            seed: self.seed,
            open: self.open,
            ..Settings::default()
        };
        self.set_faults(&mut settings, nodes)?;
        settings.batch.runs = (self.test_count != 1).then_some(self.test_count);
        if self.test_count > 1 && (self.log_stderr || self.log_net_send || self.log_net_recv) {
            output::progress(
                "warning: with --test-count, logs are only in the folders of the runs",
            );
            settings.batch.keep_all = true;
        }
        Ok(settings)
    }

    fn has_transactions(&self) -> bool {
        self.workload.starts_with("txn-")
    }

    fn program(&self) -> String {
        let is_here = !self.bin.contains('/') && Path::new(&self.bin).is_file();
        let program = if is_here { format!("./{}", self.bin) } else { self.bin.clone() };
        let words: Vec<String> = [program].into_iter().chain(self.arguments.clone()).collect();
        match words.iter().any(|word| word.is_empty() || word.contains(char::is_whitespace)) {
            true => serde_json::json!(words).to_string(),
            false => words.join(" "),
        }
    }

    fn rate(&self) -> String {
        let Ok(rate @ 0.0..) = self.rate.parse::<f64>() else { return self.rate.clone() };
        let whole = rate.round().max(1.0);
        if whole != rate {
            output::progress(format!("warning: rates are whole numbers from 1; using {whole}"));
        }
        whole.to_string()
    }

    fn operation_timeout(&self) -> String {
        let latency = u64::from(self.latency.parse::<u16>().unwrap_or_default());
        let millis = if self.workload == "lin-kv" { (10 * latency).max(1_000) } else { 5_000 };
        self.operation_timeout.clone().unwrap_or(format!("{millis}ms"))
    }

    fn options(&self) -> Vec<String> {
        let mut options = vec![
            "rules=maelstrom".to_owned(),
            format!("latency={}", self.latency),
            format!("latency-dist={}", self.latency_dist),
            format!("topology={}", self.topology),
        ];
        if self.has_transactions() || self.workload == "kafka" {
            options.push(format!("keys={}", self.key_count));
            options.push(format!("max-txn-length={}", self.max_txn_length));
            options.push(format!("max-writes-per-key={}", self.max_writes_per_key));
        }
        options
    }

    /// The threshold for `--availability`. Maelstrom requires an answer to every echo.
    fn availability(&self) -> Result<Option<String>, Failure> {
        let implied = (self.workload == "echo").then_some("total");
        let Some(text) = self.availability.as_deref().or(implied) else { return Ok(None) };
        let share = if text == "total" { Ok(1.0) } else { text.parse::<f64>() };
        let Ok(share @ 0.0..=1.0) = share else {
            let help = "give a number from 0 to 1, or total";
            return Err(usage(format!("--availability {text} is out of range"), help));
        };
        Ok(Some(format!("availability >= {}%", (share * 1e6).round() / 1e4)))
    }

    /// Divides the load into equal rounds, each with a fault in one half.
    fn set_faults(&self, settings: &mut Settings, nodes: i64) -> Result<(), Failure> {
        let load = millis("--time-limit", &self.time_limit)?;
        let rounds = load.div_ceil(2 * millis("--nemesis-interval", &self.nemesis_interval)?);
        let shapes = match nodes {
            ..=1 => 0,
            2 | 3 => 1,
            _ => rounds.min(3) as usize,
        };
        let mut names = Vec::new();
        for name in self.nemesis.split(',').map(str::trim) {
            match name {
                "partition" => names.extend(&PARTITIONS[..shapes]),
                "none" => {}
                other => names.push(other),
            }
        }
        settings.nemesis = Some(if names.is_empty() { "none".into() } else { names.join(",") });
        if !names.is_empty() && !names.contains(&"all") {
            let round = load / rounds.max(names.len() as u64);
            settings.fault_interval = Some(format!("{round}ms"));
            settings.fault_length = Some(format!("{}ms", round / 2));
        }
        Ok(())
    }
}

fn millis(flag: &str, text: &str) -> Result<u64, Failure> {
    let millis = parse_time(text).ok().map(|time| time.as_millis()).filter(|it| *it >= 100);
    millis.ok_or_else(|| usage(format!("{flag} {text} is out of range"), "give seconds, from 0.1"))
}

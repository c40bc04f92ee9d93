//! Runs that would never end stop with a reason.

use tribunal_cluster::{Command, DriverEvent, Interpreter};
use tribunal_history::{Nanos, NodeId, Seed};
use tribunal_nodes::Config;
use tribunal_sim::{Conditions, NoWatch, SimOptions, Simulated, simulate};
use tribunal_systems::SessionClient;

/// Interpreter that only requests a wake-up after this interval, again and again; `None` requests
/// none.
struct Sleeper(Option<Nanos>);

impl Interpreter for Sleeper {
    fn handle(&mut self, now: Nanos, _: DriverEvent, out: &mut Vec<Command>) {
        out.extend(self.0.map(|wait| Command::WakeAt(now + wait)));
    }
}

fn run(core: &'static str, mut sleeper: Sleeper) -> Option<Simulated> {
    let options = SimOptions {
        core,
        config: Config::new(NodeId::all(3).collect()),
        client: || Box::new(SessionClient::new()),
        seed: Seed(1),
        conditions: Conditions::LOCAL,
        random_spans: None,
        wall_start: Nanos::ZERO,
        limit: Nanos::from_secs(10),
        window: None,
        message_log_options: None,
        withheld: None,
    };
    simulate(options, &mut sleeper, &mut NoWatch)
}

fn problem(sleeper: Sleeper) -> String {
    run("raft", sleeper).expect("a known core").problem.expect("it never ends")
}

#[test]
fn endless_runs_stop_with_a_reason() {
    assert!(problem(Sleeper(None)).contains("no events are left"));
    assert!(problem(Sleeper(Some(Nanos::from_secs(1)))).contains("virtual time"));
    assert!(problem(Sleeper(Some(Nanos::ZERO))).contains("virtual time does not advance"));
}

#[test]
fn an_unknown_core_gives_no_run() {
    assert!(run("zab", Sleeper(None)).is_none());
}

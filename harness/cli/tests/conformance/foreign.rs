//! Performs a whole run of a system that is not part of Tribunal. This system has one server with
//! registers in memory, an asynchronous client, and no admin channel.
//!
//! The server is this test program, started with arguments that only run [`serve`].

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _};
use tokio::sync::{mpsc, watch};
use tribunal_checkers::Budget;
use tribunal_cluster::{BoxFuture, Control, Ledger, NodeContext, NodeSpec, Probe, SpecFn};
use tribunal_engine::{
    Access, ClusterWithSpec, JudgeContext, LiveOptions, RunFolder, RunOptions, SetUp, drive, judge,
};
use tribunal_history::{
    BugSet, Claim, ErrorClass, FaultFamily, Function, Nanos, NodeId, Object, Operation, Outcome,
    Plan, ProcessId, Promise, Schedule, Seed, Value, Verdict,
};
use tribunal_nemesis::{GenerateOptions, generate};
use tribunal_nodes::NodeCount;
use tribunal_systems::{Caller, Callers, Clients, Foreign, System};
use tribunal_workloads::GeneratorOptions;

use crate::rig::{ClusterKind, cluster};

/// Environment variable with the address of the server.
const ADDRESS_VARIABLE: &str = "STAND_IN_ADDRESS";

#[derive(Debug)]
struct Registers;

const SYSTEM: System = System::foreign(
    ("registers", "one server with registers in memory"),
    NodeCount { min: 1, max: 1, default: 1 },
    &[Object::Register],
    &Registers,
);

impl Foreign for Registers {
    fn spec(&self, _plan: &Plan) -> Box<SpecFn> {
        let program = std::env::current_exe().expect("this program");
        Box::new(move |context: &NodeContext| NodeSpec {
            program: program.clone(),
            args: ["--ignored", "--exact", "foreign::serve", "--nocapture"].map(Into::into).into(),
            env: vec![(ADDRESS_VARIABLE.into(), context.addresses.client.to_string())],
            files: Vec::new(),
            ready: Probe::ClientPort,
            host_exits: Vec::new(),
            control: Control::None,
            companions: Vec::new(),
            has_children: false,
            secrets: Vec::new(),
        })
    }

    fn callers(&self, _plan: &Plan, _object: Object) -> Arc<dyn Callers> {
        Arc::new(Registers)
    }

    fn claim(&self) -> Claim {
        Claim::one(vec![FaultFamily::Pause, FaultFamily::Client], Promise::Linearizable)
    }
}

impl Callers for Registers {
    fn caller(&self, _process: ProcessId, _node: NodeId, endpoint: SocketAddr) -> Box<dyn Caller> {
        Box::new(LineClient { endpoint, connection: None })
    }
}

/// Client that sends each operation as a line of JSON and reads the result.
struct LineClient {
    endpoint: SocketAddr,
    connection: Option<tokio::io::BufReader<tokio::net::TcpStream>>,
}

impl LineClient {
    async fn exchange(&mut self, operation: &Operation) -> std::io::Result<Value> {
        let connection = self.connection.as_mut().expect("an open connection");
        let line = serde_json::to_string(operation)? + "\n";
        connection.get_mut().write_all(line.as_bytes()).await?;
        let mut answer = String::new();
        connection.read_line(&mut answer).await?;
        Ok(serde_json::from_str(&answer)?)
    }
}

impl Caller for LineClient {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            if self.connection.is_none() {
                match tokio::net::TcpStream::connect(self.endpoint).await {
                    Ok(stream) => self.connection = Some(tokio::io::BufReader::new(stream)),
                    Err(_) => return Outcome::Fail(ErrorClass::ConnectionRefused),
                }
            }
            match self.exchange(operation).await {
                Ok(value) => Outcome::Ok(value),
                Err(_) => {
                    self.connection = None;
                    Outcome::Info(ErrorClass::ConnectionLost)
                }
            }
        })
    }
}

type Contents = Arc<Mutex<BTreeMap<Value, Value>>>;

#[test]
#[ignore = "the server of the foreign system"]
fn serve() {
    let Ok(address) = std::env::var(ADDRESS_VARIABLE) else { return };
    let listener = TcpListener::bind(address).unwrap();
    let contents = Contents::default();
    for stream in listener.incoming().flatten() {
        let contents = Arc::clone(&contents);
        std::thread::spawn(move || answer(stream, &contents));
    }
}

fn answer(mut stream: TcpStream, contents: &Contents) {
    let lines = BufReader::new(stream.try_clone().unwrap()).lines();
    for line in lines.map_while(Result::ok) {
        let Operation { function, key, value } = serde_json::from_str(&line).unwrap();
        let mut contents = contents.lock().unwrap();
        let current = contents.get(&key).cloned().unwrap_or_default();
        let answer = match (function, value.as_pair()) {
            (Function::Cas, Some((expected, new))) => {
                if current == *expected {
                    contents.insert(key, new.clone());
                }
                Value::pair(current, new.clone())
            }
            (Function::Write, _) => {
                contents.insert(key, value.clone());
                value
            }
            _ => current,
        };
        let line = serde_json::to_string(&answer).unwrap() + "\n";
        if stream.write_all(line.as_bytes()).is_err() {
            return;
        }
    }
}

fn plan() -> Plan {
    let time_limit = Nanos::from_secs(4);
    let spec = "pause,clock".parse().unwrap();
    Plan {
        tribunal_plan: Plan::VERSION,
        system: SYSTEM.name.into(),
        options: BTreeMap::new(),
        bugs: BugSet::default(),
        workload: "register".into(),
        nemesis: "pause,clock".into(),
        cluster: "process".into(),
        nodes: 1,
        concurrency: 4,
        rate: 100,
        time_limit,
        operation_timeout: Nanos::from_millis(500),
        recovery_limit: Nanos::from_secs(10),
        seed: Seed(1),
        schedule: generate(&spec, Seed(1), time_limit, &GenerateOptions::default()),
        system_digest: None,
        mix: None,
        strict_claim: false,
        script: None,
    }
}

/// Performs a whole run: nodes, clients, faults, record and verdict.
pub(crate) async fn a_foreign_system_is_judged(cluster_kind: ClusterKind) {
    let plan = plan();
    assert!(plan.schedule != Schedule::default());
    let folder = tempfile::tempdir().unwrap();
    let run_folder = RunFolder::create(folder.path(), "foreign").unwrap();
    let ledger = Arc::new(Ledger::create(folder.path(), "foreign").unwrap());
    let origin = std::time::Instant::now();
    let workload = tribunal_workloads::find("register").unwrap();
    assert!(SYSTEM.serves(workload.object, workload.functions));
    let refused = SYSTEM.refused(&plan);
    let clocks = plan.schedule.faults.iter().filter(|it| it.family == FaultFamily::Clock);
    assert_eq!(refused.len(), clocks.count(), "only clock faults are refused");
    let Clients::Calls(callers) = SYSTEM.clients(&plan, workload.object) else {
        panic!("it has its own clients")
    };
    let spec =
        SYSTEM.spec(&plan, workload.object, "".as_ref(), None).unwrap().expect("it has nodes");
    let (_interrupt, interrupts) = mpsc::unbounded_channel();
    let run_output = drive(LiveOptions {
        run: RunOptions {
            generator: (workload.generator)(&GeneratorOptions::new(plan.seed, plan.concurrency)),
            object: workload.object,
            must_agree: workload.object == tribunal_history::Object::Leader,
            start_nodes: true,
            set_up: SetUp::default(),
            required: workload.required.to_vec(),
            unsupported: refused,
            leaders: Vec::new(),
            plan: plan.clone(),
        },
        cluster: Some(ClusterWithSpec {
            cluster: cluster(cluster_kind, &folder, &ledger, (false, origin.into())),
            spec,
        }),
        access: Access::Callers(callers),
        folder: run_folder,
        origin,
        progress: watch::channel(Default::default()).0,
        interrupts,
        monitors: Vec::new(),
        stop_on_violation: false,
    });
    let run_output = run_output.await.unwrap();
    assert_eq!(run_output.harness_errors, [""; 0]);
    let summary = run_output.summary;
    let claim = SYSTEM.claim();
    let effective = &summary.effective;
    assert!(effective.families.contains(&FaultFamily::Pause), "{effective:?}");
    let checkers = workload.checkers(&claim.promises(effective));
    let context = JudgeContext { claim: &claim, effective, planted: false };
    let gates = summary.gates.into_iter().filter(|gate| !gate.name.contains("clock")).collect();
    let judgement = judge(&run_output.record, &checkers, &Budget::DEFAULT, context, gates);
    assert_eq!(judgement.verdict, Verdict::Valid, "{:#?}", judgement.gates);
    assert!(run_output.record.history.len() > 200);
}

//! Makes the live cluster of a run, and the access of its clients.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Instant;

use tokio::sync::{mpsc, watch};
use tribunal_cluster::{Cluster, ClusterError, Ledger};
use tribunal_engine::{Access, ClusterWithSpec, LiveOptions, Progress, RunFolder};
use tribunal_history::{Action, FaultFamily, MachinePart, Plan, Status};
use tribunal_systems::{Authority, ClientSecurity, Clients, FolderSystem, Foreign, TlsError};

use super::Patience;
use crate::failure::Failure;
use crate::one_run::clusters::{Driver, LiveParts, world};
use crate::one_run::plan::{PreparedTest, run_options};

fn no_tls(error: TlsError) -> ClusterError {
    let remedy = "leave --option tls=on out".to_owned();
    ClusterError::Environment { what: error.to_string(), remedy }
}

fn too_many_files(what: String) -> ClusterError {
    let remedy = "each machine gets a copy, so move the files that the nodes do not need".into();
    ClusterError::Environment { what, remedy }
}

/// Options of the live driver, with a cluster that is not started yet.
///
/// # Errors
/// As [`cluster_and_access`].
pub(super) fn live_options(
    folder: &RunFolder,
    tokens: (String, String),
    origin: Instant,
    (prepared, patience): (&PreparedTest, Patience),
    (progress, interrupts): (watch::Sender<Progress>, mpsc::UnboundedReceiver<()>),
) -> Result<LiveOptions, ClusterError> {
    let (cluster, access) = cluster_and_access(folder, tokens, origin, prepared)?;
    let mut run = run_options(prepared, cluster.is_some());
    run.plan.recovery_limit = patience.limit(&prepared.plan);
    Ok(LiveOptions {
        run,
        cluster,
        access,
        folder: folder.clone(),
        origin,
        progress,
        interrupts,
        monitors: prepared.monitors(),
        stop_on_violation: prepared.stop_on_violation,
    })
}

/// Makes the cluster of a plan without starting it, and the clients' access to it.
///
/// # Errors
/// If the run's ledger cannot be created, or this machine cannot use TLS.
fn cluster_and_access(
    folder: &RunFolder,
    tokens: (String, String),
    origin: Instant,
    prepared: &PreparedTest,
) -> Result<(Option<ClusterWithSpec>, Access), ClusterError> {
    let (plan, object) = (&prepared.plan, prepared.workload.object);
    let authority = prepared.system.uses_tls(plan).then(Authority::new).transpose();
    let authority = authority.map_err(no_tls)?;
    let examined = prepared.timetable.as_ref();
    let told = examined.map(|it| Plan { operation_timeout: it.client_timeout, ..plan.clone() });
    let access = match prepared.system.clients(told.as_ref().unwrap_or(plan), object) {
        Clients::InProcess(make) => return Ok((None, Access::Adapter(Arc::from(make(object))))),
        Clients::Frames(client) => {
            let security = authority.as_ref().map(ClientSecurity::new).transpose();
            Access::Client(client, security.map_err(no_tls)?.unwrap_or_default())
        }
        Clients::Calls(callers) => Access::Callers(callers),
    };
    // `require_program` has refused a run that needs the program and has none.
    let program = prepared.context.program.clone().unwrap_or_default();
    let spec = prepared.system.spec(plan, object, &program, authority.as_ref()).map_err(no_tls)?;
    let spec = spec.expect("invariant: a system whose clients connect has nodes");
    let machines = prepared.machines().ok().flatten();
    let mut cluster = if prepared.cluster.is_virtual() {
        let timing = prepared.test().timing.clone();
        world::cluster(plan, timing, &*prepared.system, tokens.0, is_lossy(prepared), origin)
    } else {
        machines.iter().try_for_each(|machines| prepared.probe(machines))?;
        real_cluster(folder, tokens, origin, program, prepared)?
    };
    let steps = prepared.system.programs().and_then(|it| it.folder()?.steps(plan));
    steps.into_iter().for_each(|steps| cluster.set_steps(steps));
    prepared.system.folder().inspect(|folder| cluster.define_faults(folder.faults(plan)));
    machines.into_iter().for_each(|machines| cluster.equip(machines));
    if let Some(assertions) = super::assertions::start(prepared, folder, origin)? {
        if let Access::Callers(callers) = &access {
            callers.set_assertions(&assertions);
        }
        cluster.set_assertions(assertions);
    }
    Ok((Some(ClusterWithSpec { cluster, spec }), access))
}

/// Whether our own nodes lose unsynced bytes at a kill.
fn is_lossy(prepared: &PreparedTest) -> bool {
    (prepared.plan.schedule.families().contains(&FaultFamily::Power)
        || prepared.test().timing.equipment.contains(&MachinePart::Disk))
        && prepared.system.programs().is_none()
}

fn real_cluster(
    folder: &RunFolder,
    (token, agent_token): (String, String),
    origin: Instant,
    program: PathBuf,
    prepared: &PreparedTest,
) -> Result<Box<dyn Cluster>, ClusterError> {
    let plan = &prepared.plan;
    let uploads = prepared.system.folder().map_or(Ok(Vec::new()), |folder| folder.uploads(plan));
    Ok(prepared.cluster.make(LiveParts {
        plan,
        folder: folder.path().to_path_buf(),
        ledger: Arc::new(Ledger::create(folder.path(), &folder.id())?),
        token,
        agent_token,
        lossy: is_lossy(prepared),
        origin,
        program,
        uploads: uploads.map_err(too_many_files)?,
        sites: &prepared.sites,
        awaits_sends: prepared.awaits(|it| it == Action::Sends),
        deletes_pods: prepared.test().own_faults().contains(&FolderSystem::DELETE_POD),
        ports: prepared.system.programs().and_then(Foreign::ports),
        messages: prepared.system.programs().and_then(Foreign::messages),
        existing: prepared.system.programs().and_then(Foreign::existing),
        image: prepared.system.programs().and_then(Foreign::image),
        containers: prepared
            .system
            .programs()
            .and_then(Foreign::folder)
            .map(|it| it.containers(plan))
            .unwrap_or_default(),
        reaches_private_networks: prepared
            .system
            .programs()
            .is_none_or(Foreign::reaches_private_networks),
    }))
}

/// Checks that a run which starts the executable `tribunal` knows where it is.
///
/// # Errors
/// If the caller gave no path, or there is no such file.
pub(super) fn require_program(prepared: &PreparedTest) -> Result<(), Failure> {
    let Plan { system, cluster, .. } = &prepared.plan;
    let message = match (&prepared.context.program, &prepared.cluster.driver) {
        (_, Driver::Simulator) => return Ok(()),
        (Some(program), _) if program.is_file() => return Ok(()),
        (Some(program), _) => format!("there is no program {}", program.display()),
        (None, Driver::Containers | Driver::Namespaces | Driver::Hosts | Driver::World) => {
            format!("cluster '{cluster}' needs the program tribunal")
        }
        (None, _) if prepared.machines()?.is_some() => {
            "clock faults need the program tribunal".into()
        }
        (None, _) if prepared.system.core().is_none() => return Ok(()),
        (None, _) => format!("live nodes of system '{system}' need the program tribunal"),
    };
    let help = "install the same version of tribunal, and give its path to `Test::program`";
    Err(Failure::new(Status::Environment, message, help))
}

//! Tests which faults an engine supports.

use std::path::Path;
use std::time::Duration;

use bollard::container::LogOutput;
use bollard::models::{ContainerCreateBody, DeviceMapping, HostConfig};
use bollard::query_parameters::{CreateContainerOptions, LogsOptionsBuilder, WaitContainerOptions};
use futures_util::StreamExt;
use serde::Serialize;
use tokio::time::timeout;
use tribunal_cluster::{ClusterError, Controller, RunOwner};
use tribunal_netfault::protocol::Abilities;

use crate::containers::{self, TUN, lacks_tun};
use crate::engine::{Engine, cannot};
use crate::image::{Image, PROGRAM, library_path};
use crate::{labels, network};

/// Time limit for the container that runs the test.
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);

/// Properties of an engine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Survey {
    /// Version of the engine.
    pub version: String,
    /// Newest API version of the engine.
    pub api: String,
    /// Version of the kernel on which containers run.
    pub kernel: String,
    /// Data directory of the engine.
    pub root: String,
    /// Number of free subnets in 198.18.0.0/15, of 512.
    pub subnets: usize,
    /// Name of the node image.
    pub image: String,
    /// Whether the image had to be created.
    pub image_is_new: bool,
    /// Abilities of an agent on this engine.
    pub abilities: Abilities,
}

/// Tests which faults the engine supports: creates the image if necessary, and runs an agent in a
/// container without a network, which is then removed. Takes about a second.
///
/// # Errors
/// If there is no usable engine, or if the container cannot be run.
pub async fn survey(program: &Path) -> Result<Survey, ClusterError> {
    let engine = Engine::connect().await?;
    let info = engine.info().await.map_err(|error| cannot("ask the engine", &error))?;
    let subnets = network::free_subnets(&engine).await?;
    let image = Image::ensure(&engine, program).await?;
    let me = Controller::this()?;
    let abilities = match abilities(&engine, &image.name, me.clone(), true).await {
        Err(error) if lacks_tun(&error) => abilities(&engine, &image.name, me, false).await,
        other => other,
    };
    Ok(Survey {
        version: engine.version,
        api: engine.api,
        kernel: engine.kernel,
        root: info.docker_root_dir.unwrap_or_default(),
        subnets,
        image: image.name,
        image_is_new: image.is_new,
        abilities: abilities.map_err(|error| cannot("try the engine's kernel", &error))?,
    })
}

async fn abilities(
    engine: &Engine,
    image: &str,
    controller: Controller,
    with_tun: bool,
) -> Result<Abilities, bollard::errors::Error> {
    let tun = DeviceMapping {
        path_on_host: Some(TUN.into()),
        path_in_container: Some(TUN.into()),
        cgroup_permissions: Some("rw".into()),
    };
    let ledger = std::env::temp_dir().join("tribunal-doctor-has-no-ledger");
    let mark = RunOwner { run_id: format!("doctor-{}", std::process::id()), ledger, controller };
    let body = ContainerCreateBody {
        image: Some(image.to_owned()),
        user: Some("0".into()),
        entrypoint: Some(vec![PROGRAM.into()]),
        env: Some(vec![library_path()]),
        cmd: Some(vec!["agent".into(), "probe".into()]),
        // Set the labels of a run, so that `clean` finds the container if it is not removed below.
        labels: Some(labels::of_run(&mark)),
        host_config: Some(HostConfig {
            network_mode: Some("none".into()),
            cap_drop: Some(vec!["ALL".into()]),
            cap_add: Some(vec!["NET_ADMIN".into(), "NET_RAW".into()]),
            devices: with_tun.then(|| vec![tun]),
            ..Default::default()
        }),
        ..Default::default()
    };
    let made = engine.docker().create_container(None::<CreateContainerOptions>, body).await?;
    let output = timeout(PROBE_TIMEOUT, output_of(engine, &made.id)).await;
    let _ = containers::remove(engine, &made.id).await;
    let output = output.map_err(|_| bollard::errors::Error::RequestTimeoutError)??;
    let failed = |error: serde_json::Error| bollard::errors::Error::IOError {
        err: std::io::Error::other(format!("{error} in {output:?}")),
    };
    serde_json::from_str(&output).map_err(failed)
}

async fn output_of(engine: &Engine, id: &str) -> Result<String, bollard::errors::Error> {
    containers::start(engine, id).await?;
    // Ignore the exit status, because the output contains the result.
    let _ = engine.docker().wait_container(id, None::<WaitContainerOptions>).next().await;
    let options = LogsOptionsBuilder::default().stdout(true).stderr(true).build();
    let mut lines = engine.docker().logs(id, Some(options));
    let mut output = String::new();
    while let Some(line) = lines.next().await {
        if let LogOutput::StdOut { message } | LogOutput::StdErr { message } = line? {
            output.push_str(&String::from_utf8_lossy(&message));
        }
    }
    Ok(output)
}

//! Tests that only apply to containers.

use bollard::Docker;
use bollard::models::{ContainerCreateBody, NetworkCreateRequest};
use bollard::query_parameters::{
    CreateContainerOptionsBuilder, InspectContainerOptions, KillContainerOptions,
    RemoveContainerOptionsBuilder,
};
use tribunal_cluster::Cause;
use tribunal_history::{NodeId, NodeState};

use crate::rig::{ClusterKind, Rig};

#[tokio::test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
async fn long_test_a_node_that_ends_with_its_agent_is_a_harness_error() {
    let Some(cluster_kind) = ClusterKind::docker().await else { return };
    let mut rig = Rig::chatting(cluster_kind).await;
    let docker = Docker::connect_with_defaults().unwrap();
    let agent = tribunal_docker::agent_name(rig.ledger.mark(), NodeId(2));
    docker.kill_container(&agent, None::<KillContainerOptions>).await.unwrap();
    let (node, state, cause, detail) = rig.next_change().await;
    assert_eq!((node, state, cause), (NodeId(2), NodeState::Down, Cause::Harness), "{detail}");
    assert!(detail.contains("its agent ended with exit status 137"), "{detail}");
    rig.end().await;
}

#[tokio::test]
#[ignore = "slow; .ci/slow-tests runs it"]
async fn slow_test_clean_keeps_foreign_containers_and_live_runs() {
    let Some(cluster_kind) = ClusterKind::docker().await else { return };
    let rig = Rig::chatting(cluster_kind).await;
    let docker = Docker::connect_with_defaults().unwrap();
    let run_id = rig.ledger.mark().run_id.clone();
    let ours = tribunal_docker::node_name(rig.ledger.mark(), NodeId(1));
    let inspected = docker.inspect_container(&ours, None::<InspectContainerOptions>).await.unwrap();
    // Create a container and a network with names like those of the run, but without its labels.
    let name = tribunal_docker::node_name(rig.ledger.mark(), NodeId(9));
    let options = CreateContainerOptionsBuilder::default().name(&name).build();
    let body = ContainerCreateBody {
        image: inspected.config.and_then(|config| config.image),
        cmd: Some(vec!["--version".into()]),
        ..Default::default()
    };
    docker.create_container(Some(options), body).await.unwrap();
    let network = NetworkCreateRequest { name: name.clone(), ..Default::default() };
    docker.create_network(network).await.unwrap();

    let engine = tribunal_docker::Engine::connect().await.unwrap();
    let cleaned = tribunal_docker::clean(&engine).await;
    let container = docker.inspect_container(&name, None::<InspectContainerOptions>).await;
    let removed = RemoveContainerOptionsBuilder::default().force(true).build();
    let gone = docker.remove_container(&name, Some(removed)).await;
    let network_gone = docker.remove_network(&name).await;
    let cleaned = cleaned.unwrap();
    assert!(
        container.is_ok() && gone.is_ok() && network_gone.is_ok(),
        "clean kept the foreign container and network"
    );
    assert!(cleaned.live.contains(&run_id), "{cleaned:?}");
    assert!(!cleaned.removed.iter().any(|one| one.contains(&run_id)), "{cleaned:?}");
    rig.all_exchange().await;
    rig.end().await;
}

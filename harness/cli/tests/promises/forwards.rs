//! Hidden items of 0.1.2 that are now deprecated forwards.

#![expect(deprecated, reason = "programs written against 0.1.2 use these items")]

use tribunal_cluster::tasks;
use tribunal_history::collect::{CollectVec, PushAll};
use tribunal_history::sorted::{Sort, SortedMap, SortedSet, distinct, order_by, sort_unstable_on};

#[test]
fn vectors_are_still_collected() {
    let mut items = (1..3).collect_vec();
    items.push_all((3..5).collect_sized());
    assert_eq!(items, [1, 2, 3, 4]);
    assert_eq!([Ok(1), Err(2), Err(3)].into_iter().collect_ok(), Err(2));
    assert_eq!([Some(1)].into_iter().collect_some(), Some(vec![1]));
}

#[test]
fn items_are_still_sorted() {
    let [mut whole, mut keyed, mut cached, mut compared, mut unstable] = [[3, 1, 2]; 5];
    whole.sort_ascending();
    keyed.sort_on(|it| *it);
    cached.sort_on_cached(|it| *it);
    compared.sort_with(u64::cmp);
    sort_unstable_on(&mut unstable, &|it| *it);
    assert_eq!([whole, keyed, cached, compared, unstable], [[1, 2, 3]; 5]);
    assert_eq!(order_by(3, &|at| [5, 4, 4][at]), [1, 2, 0]);
    assert_eq!(distinct(vec![2, 1, 2]), [1, 2]);
    assert_eq!(SortedMap::from([(2, 'b'), (1, 'a')]).pop_first(), Some((1, 'a')));
    assert_eq!(SortedSet::from([2, 1]).first(), Some(&1));
}

#[test]
fn tasks_are_still_run() {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    tasks::block_on(&runtime, async {
        let mut set = tokio::task::JoinSet::new();
        tasks::spawn_in(&mut set, async { tasks::spawn(async {}).await.unwrap() });
        assert_eq!(set.join_all().await.len(), 1);
        let results = tasks::join_all([1, 2].map(|it| tasks::spawn_blocking(move || it))).await;
        assert_eq!(results.into_iter().collect_ok().unwrap(), [1, 2]);
    });
}

#[test]
fn shared_parts_of_docker_keep_their_paths() {
    #[expect(unused_imports, reason = "the paths must only exist")]
    use tribunal_docker::shared::{
        AgentLinks, ClientProxy, ControlConnection, LinkAddresses, LinkAgent, LinkPorts, Message,
        NODES_MAX, Namespace, Scope, Subnet, add_up, addresses, attribute, callers, check_agents,
        common_abilities, link, link_ports, program_files,
    };
    assert_eq!(link_ports(None).client, 7_000);
}

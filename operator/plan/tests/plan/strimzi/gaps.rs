//! A pool with the brokers 3 and 5 is adopted, and then does everything that other pools do.

use std::sync::LazyLock;

use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::question::ObservedPartition;
use ottla_plan::{Action, Plan};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::strimzi::{PAUSE, Strimzi};
use crate::support::{UID, again, assert_same, crash_after_any_action, pool, restarted, shown, state};

const DETACHED: &str = "my-cluster-b-5";

/// The cluster after its adoption. Broker 5 has the only replica of a partition.
static ADOPTED: LazyLock<Strimzi> = LazyLock::new(|| {
    let mut cluster = Strimzi::without_broker(4);
    cluster.finish();
    let (name, replicas) = ("orders-0".to_owned(), vec![NodeId(5)]);
    cluster.namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    cluster
});

fn converge(cluster: &mut Strimzi) -> Vec<Plan> {
    cluster.namespace.converge(&mut cluster.kafka, &mut cluster.pools)
}

/// Asserts that the cluster is ready, and that the brokers have these ids, in pods that are named after them.
#[track_caller]
fn assert_brokers(cluster: &Strimzi, ids: &[i32]) {
    assert_eq!(
        (state(cluster.kafka.status.json()).as_str(), &cluster.pools[1].status.json()["nodeIds"]),
        ("Ready", &json!(ids))
    );
    assert_eq!(cluster.adopted()[3..], Vec::from_iter(ids.iter().map(|id| format!("my-cluster-b-{id}"))));
}

fn claims(cluster: &Strimzi) -> Vec<String> {
    let all = cluster.namespace.world.of_kind(ObjectKind::PersistentVolumeClaim);
    all.map(|(name, claim)| format!("{name} {}", Meta::of(claim).uid())).collect()
}

#[test]
fn it_is_adopted_with_the_permission_returned_and_confirmed_on_its_claims() {
    let mut cluster = Strimzi::without_broker(4);
    cluster.namespace.may_create_pods = false;
    assert!(cluster.ask("true").starts_with("Blocked: pod my-cluster-b-5 follows a gap"));
    let before = (shown(&cluster.namespace.world), claims(&cluster));
    cluster.namespace.may_create_pods = true;
    assert!(cluster.ask("true").starts_with("Adopted 5 of 5"));

    let mut back = cluster.clone();
    back.namespace.may_create_pods = false;
    assert!(back.ask("confirm").ends_with("set rbac.createPods in the chart"));
    back.ask("false");
    assert_same(&shown(&back.namespace.world), &before.0, "after the return");

    cluster.finish();
    assert_brokers(&cluster, &[3, 5]);
    assert_eq!(claims(&cluster), before.1);
    let pod = cluster.namespace.world.pod(DETACHED).unwrap();
    assert!(pod.is_owned_by(UID) && pod.claims().eq(["data-my-cluster-b-5"]));
    let spec = &pod.body()["spec"];
    assert_eq!([&spec["hostname"], &spec["subdomain"]], [DETACHED, "my-cluster-kafka-brokers"]);
}

#[test]
fn it_rolls_and_gets_new_disks() {
    let mut cluster = ADOPTED.clone();
    cluster.pools[1].spec.json_mut()["resources"] = json!({"requests": {"memory": "1Gi"}});
    crash_after_any_action("a roll", &cluster.namespace, &cluster.kafka, &cluster.pools);
    assert_eq!(restarted(&converge(&mut cluster)), ["my-cluster-b-3", DETACHED]);

    let before = claims(&cluster);
    cluster.namespace.partitions.clear();
    let ask = |pod: &mut Value| pod["metadata"]["annotations"]["strimzi.io/delete-pod-and-pvc"] = json!("true");
    cluster.namespace.edit(ObjectKind::Pod.named(DETACHED), ask);
    converge(&mut cluster);
    assert_brokers(&cluster, &[3, 5]);
    assert!(claims(&cluster)[..5] == before[..5] && claims(&cluster)[5] != before[5]);
}

#[test]
fn it_grows_after_its_last_node_and_loses_its_gap_by_shrinking() {
    let mut cluster = ADOPTED.clone();
    for ids in [&[3, 5, 6][..], &[3, 5], &[3], &[3, 4]] {
        cluster.pools[1].spec.json_mut()["replicas"] = json!(ids.len());
        assert_eq!(restarted(&converge(&mut cluster)), [""; 0]);
        assert_brokers(&cluster, ids);
        assert!(cluster.namespace.brokers.keys().map(|id| &id.0).eq(ids));
        assert!(cluster.namespace.partitions.iter().flat_map(|one| &one.replicas).all(|id| ids.contains(&id.0)));
    }
    assert!(!shown(&cluster.namespace.world).contains("ottla.io/detached"));
}

#[test]
fn it_hibernates_and_wakes() {
    let mut cluster = ADOPTED.clone();
    cluster.annotate("ottla.io/hibernate", "true");
    converge(&mut cluster);
    assert_eq!(cluster.adopted(), [""; 0]);
    cluster.annotate("ottla.io/hibernate", "false");
    converge(&mut cluster);
    assert_brokers(&cluster, &[3, 5]);
    assert_eq!(claims(&cluster), claims(&ADOPTED));
}

#[test]
fn it_is_drained_before_another_pool_replaces_it() {
    let mut cluster = ADOPTED.clone();
    cluster.pools[1] = pool("c", 2, &json!(["broker"]));
    for _ in 0..30 {
        let plan = cluster.namespace.reconcile(&mut cluster.kafka, &mut cluster.pools);
        let is_needed = cluster.namespace.partitions.iter().any(|partition| partition.replicas.contains(&NodeId(5)));
        assert!(!is_needed || cluster.adopted().contains(&DETACHED), "{plan}");
    }
    assert_eq!(cluster.adopted()[3..], ["my-cluster-c-6", "my-cluster-c-7"]);
}

#[test]
fn an_evicted_pod_comes_back_while_the_resource_is_paused_or_refused() {
    let suspensions: [fn(&mut Strimzi); 2] =
        [|it| it.annotate(PAUSE, "true"), |it| it.kafka.spec.json_mut()["kafka"]["listeners"] = json!("none")];
    for suspend in suspensions {
        let mut cluster = ADOPTED.clone();
        suspend(&mut cluster);
        cluster.namespace.set_status(ObjectKind::Pod.named(DETACHED), json!({"phase": "Failed"}));
        converge(&mut cluster);
        assert!(cluster.namespace.world.pod(DETACHED).unwrap().is_up());
    }
}

#[test]
fn no_pod_is_created_on_a_claim_that_is_being_deleted() {
    let Strimzi { mut namespace, kafka, pools, .. } = ADOPTED.clone();
    namespace.world.remove(&ObjectKind::Pod.named(DETACHED));
    let claim = ObjectKind::PersistentVolumeClaim.named(names::claim("data", DETACHED));
    namespace.edit(claim, |claim| claim["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z"));
    let plan = namespace.plan(&kafka, &pools);
    assert!(!plan.actions.iter().any(|action| matches!(action, Action::Create(_))), "{plan}");
}

#[test]
fn a_cluster_that_is_created_again_tells_its_claims_from_those_of_removed_nodes() {
    let mut shifted = Strimzi::without_broker(3);
    shifted.finish();
    for (mut cluster, ids) in [(ADOPTED.clone(), [3, 5]), (shifted, [4, 5])] {
        let world = cluster.namespace.world.clone();
        let lost = world.iter().filter(|(key, _)| key.kind != ObjectKind::PersistentVolumeClaim);
        lost.for_each(|(key, _)| drop(cluster.namespace.world.remove(key)));
        cluster.kafka = again(&cluster.kafka);
        converge(&mut cluster);
        assert_brokers(&cluster, &ids);
    }
}

#[test]
fn no_pod_is_restarted_once_the_permission_is_lost() {
    let mut cluster = ADOPTED.clone();
    cluster.namespace.may_create_pods = false;
    cluster.pools[1].spec.json_mut()["resources"] = json!({"requests": {"memory": "1Gi"}});
    assert_eq!(restarted(&converge(&mut cluster)), [""; 0]);
    assert!(cluster.kafka.status.json().to_string().contains("set rbac.createPods"), "{}", cluster.kafka.status.json());
}

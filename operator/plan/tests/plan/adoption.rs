//! Objects that outlive a cluster: claims record whose data they hold, a recreated Kafka resource adopts what was left
//! behind, and GitOps tools are never led to delete data.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_model::view::Meta;
use serde_json::{Value, json};

use crate::support::{Namespace, again, built, labelled, messages, pool, pooled, smallest, state, with};

const ADOPT: &str = "ottla.io/adopt-claims";
const ID: &str = "bxwsHnxVTA6dDy9vCjybEQ";

#[test]
fn claims_say_whose_data_they_hold_and_a_cluster_made_again_finds_it() {
    let mut pools = [pool("dual", 1, &json!(["controller", "broker"]))];
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[7]".to_owned())].into());
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.converge(&mut kafka, &mut pools);
    let claim = namespace.world.named(ObjectKind::PersistentVolumeClaim, "data-my-cluster-dual-7").unwrap().clone();
    assert_eq!(claim["metadata"]["annotations"]["ottla.io/node-id"], "7");
    assert_eq!(claim["metadata"]["annotations"]["ottla.io/cluster-id"], kafka.status.json()["clusterId"]);
    assert_eq!(claim["metadata"]["labels"]["strimzi.io/pool-name"], "dual");

    namespace.world = Default::default();
    namespace.world.insert(ottla_model::Object::observed(with_kind(claim, "PersistentVolumeClaim")).unwrap());
    pools[0].metadata.annotations = None;
    let mut again = again(&pooled());
    namespace.converge(&mut again, &mut pools);
    assert_eq!((state(again.status.json()).as_str(), &pools[0].status.json()["nodeIds"]), ("Ready", &json!([7])));
    assert_eq!(again.status.json()["clusterId"], kafka.status.json()["clusterId"]);
}

fn with_kind(mut body: Value, kind: &str) -> Value {
    body["kind"] = json!(kind);
    body
}

#[test]
fn what_a_deleted_resource_left_behind_is_taken_over_without_a_restart() {
    let (start, kafka) = built(&smallest());
    for is_orphaned in [true, false] {
        let mut namespace = start.clone();
        if is_orphaned {
            // As after `kubectl delete --cascade=orphan`. In the other case, the garbage collector has not run yet.
            let objects: Vec<_> = namespace.world.iter().map(|(key, body)| (key.clone(), body.clone())).collect();
            for (key, mut body) in objects.into_iter().filter(|(key, _)| key.kind != ObjectKind::Pod) {
                body["metadata"]["ownerReferences"] = json!([]);
                namespace.world.insert(ottla_model::Object { key, body });
            }
        }
        let pod = namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap()["metadata"]["uid"].clone();
        let mut again = again(&kafka);
        namespace.converge(&mut again, &mut []);
        assert_eq!(state(again.status.json()), "Ready", "{:#}", again.status.json());
        assert_eq!(again.status.json()["clusterId"], kafka.status.json()["clusterId"]);
        assert_eq!(namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap()["metadata"]["uid"], pod);
        let set = namespace.world.named(ObjectKind::StatefulSet, "my-cluster-kafka").unwrap();
        assert!(Meta::of(set).is_owned_by(again.metadata.uid.as_ref().unwrap()));
    }
}

#[test]
fn claims_of_strimzi_are_taken_over_when_an_annotation_asks_for_it() {
    let mut namespace = Namespace::default();
    let key = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-3");
    let labels = json!({
        "strimzi.io/cluster": "my-cluster",
        "app.kubernetes.io/managed-by": "strimzi-cluster-operator",
        "app.kubernetes.io/instance": "my-cluster",
    });
    let spec = json!({"resources": {"requests": {"storage": "10Gi"}}});
    let metadata = json!({"name": key.name, "uid": "theirs", "labels": labels});
    namespace.world.insert(ottla_model::Object { key: key.clone(), body: json!({"metadata": metadata, "spec": spec}) });

    let uid = |namespace: &Namespace| {
        namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-3").unwrap()["metadata"]["uid"].clone()
    };
    let mut kafka = smallest();
    let owners = json!([{"kind": "Kafka", "name": "my-cluster", "uid": kafka.metadata.uid}]);
    for remnant in
        [ObjectKind::Secret.named("my-cluster-cluster-ca"), ObjectKind::Service.named("my-cluster-kafka-brokers")]
    {
        let metadata = json!({"name": remnant.name, "uid": remnant.name, "labels": labels, "ownerReferences": owners});
        namespace.world.insert(ottla_model::Object { key: remnant, body: json!({"metadata": metadata}) });
    }
    let annotate = |kafka: &mut Kafka, value: &str| {
        kafka.metadata.annotations = Some([(ADOPT.to_owned(), value.to_owned())].into());
    };
    annotate(&mut kafka, "true");
    let plan = namespace.plan(&kafka, &[]);
    assert_eq!(state(&plan.status), "NotReady InvalidAnnotation");
    assert!(messages(&plan.status)[0].contains("meta.properties"), "{:#}", plan.status);
    annotate(&mut kafka, ID);
    // Strimzi's controllers are static voters. Their metadata log lists no voters, so the configuration of the first
    // start must, and the format command then accepts none of its controller options.
    namespace.is_without_image = true;
    namespace.reconcile(&mut kafka, &mut []);
    // The annotation may be removed as soon as the claims are adopted.
    kafka.metadata.annotations = None;
    let config = |namespace: &Namespace| {
        namespace.world.named(ObjectKind::ConfigMap, "my-cluster-kafka-config").unwrap()["data"].clone()
    };
    let voters = "controller.quorum.voters=3@my-cluster-kafka-3.my-cluster-kafka-brokers.streams.svc:9090\n";
    for _ in 0..3 {
        let config = config(&namespace);
        assert!(config["my-cluster-kafka-3.tls.properties"].as_str().unwrap().contains(voters), "{config:#}");
        assert_eq!(config["quorum"], "--release-version=4.4");
        namespace.reconcile(&mut kafka, &mut []);
    }
    namespace.is_without_image = false;
    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-kafka-3")).unwrap();
    namespace.settle();
    let first_pod = uid(&namespace);
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(uid(&namespace), first_pod, "the first start has written the voters into the log; no second is needed");
    assert_eq!((state(kafka.status.json()).as_str(), &kafka.status.json()["clusterId"]), ("Ready", &json!(ID)));
    assert_eq!(kafka.status.json()["registeredNodeIds"], json!([3]));
    let claim = namespace.world.get(&key).unwrap();
    assert_eq!(claim["metadata"]["uid"], "theirs");
    assert_eq!(claim["metadata"]["labels"]["app.kubernetes.io/managed-by"], "ottla-operator");
    assert_eq!(claim["metadata"]["labels"]["app.kubernetes.io/instance"], "", "no tool may take it for its own");
    let config = config(&namespace);
    assert_eq!(config["quorum"], "--no-initial-controllers", "what is there is not founded again");
    assert!(!config["my-cluster-kafka-3.tls.properties"].as_str().unwrap().contains("quorum.voters"), "{config:#}");
    // The annotation is no longer needed, and Strimzi's leftovers cause no conflict.
    kafka.metadata.annotations = None;
    let plan = namespace.plan(&kafka, &[]);
    assert!(plan.is_settled() && state(&plan.status) == "Ready", "{plan}");
}

#[test]
fn an_adoption_that_would_leave_out_a_node_of_strimzi_is_refused() {
    let mut kafka = pooled();
    kafka.metadata.annotations = Some([(ADOPT.to_owned(), ID.to_owned())].into());
    let labels =
        json!({"strimzi.io/cluster": "my-cluster", "app.kubernetes.io/managed-by": "strimzi-cluster-operator"});
    for (brokers, listed, left_out) in [
        (&[0, 1][..], json!([0, 1]), None),
        // The pool has grown after the controller got id 3.
        (&[2, 4], Value::Null, Some(4)),
        // Strimzi has removed one of the nodes and kept its claim.
        (&[0, 1, 2], json!([0, 1]), None),
        (&[0, 1, 2], json!([1, 2]), None),
        (&[0, 1, 2], json!([0, 2]), None),
        (&[0, 1, 2], json!([0, 1, 2]), Some(2)),
    ] {
        let mut namespace = Namespace::default();
        namespace.may_create_pods = true;
        for pod in brokers.iter().map(|id| format!("b-{id}")).chain(["c-3".to_owned()]) {
            let key = ObjectKind::PersistentVolumeClaim.named(format!("data-my-cluster-{pod}"));
            let body = json!({"metadata": {"name": key.name, "uid": pod, "labels": labels}});
            namespace.world.insert(ottla_model::Object { key, body });
        }
        let mut pools = [pool("b", 2, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
        pools[0].status = json!({"nodeIds": listed}).into();
        let plan = namespace.plan(&kafka, &pools);
        let expected = if left_out.is_some() { "NotReady InvalidAnnotation" } else { "NotReady Creating" };
        assert_eq!(state(&plan.status), expected, "{brokers:?}: {:#}", plan.status);
        if let Some(id) = left_out {
            assert!(messages(&plan.status)[0].contains(&format!("data-my-cluster-b-{id}")), "{:#}", plan.status);
        } else {
            assert_eq!(plan.pool_statuses["b"]["nodeIds"], listed);
        }
    }
}

#[test]
fn keys_by_which_gitops_tools_track_objects_never_reach_claims() {
    let tracking = [
        ("argocd.argoproj.io/instance", "kafka"),
        ("app.kubernetes.io/instance", "my-cluster"),
        ("kustomize.toolkit.fluxcd.io/name", "kafka"),
        ("helm.toolkit.fluxcd.io/name", "kafka"),
    ];
    let keys: Value =
        tracking.iter().map(|(key, value)| ((*key).to_owned(), json!(value))).collect::<serde_json::Map<_, _>>().into();
    let claims =
        json!({"metadata": {"labels": keys, "annotations": {"argocd.argoproj.io/tracking-id": "x", "own": "y"}}});
    let kafka = with(&smallest(), "/kafka/template", json!({"persistentVolumeClaim": claims}));
    let mut kafka = labelled(&kafka, &tracking);
    let mut namespace = Namespace::default();
    // A user who sets the exclusion pattern may not think of these labels.
    namespace.settings.labels_exclusion = ottla_plan::settings::KeyPattern::read("nothing").unwrap();
    namespace.converge(&mut kafka, &mut []);
    let set = namespace.world.named(ObjectKind::StatefulSet, "my-cluster-kafka").unwrap();
    let claim = namespace.world.named(ObjectKind::PersistentVolumeClaim, "data-my-cluster-kafka-0").unwrap();
    assert_eq!(claim["metadata"]["annotations"]["own"], "y");
    for metadata in [&set["spec"]["volumeClaimTemplates"][0]["metadata"], &claim["metadata"]] {
        let text = metadata.to_string();
        for key in tracking.iter().map(|(key, _)| *key).chain(["argocd.argoproj.io/tracking-id"]) {
            assert!(!text.contains(key), "{key}: {text}");
        }
    }
}

#[test]
fn a_late_claim_with_a_lower_ordinal_does_not_shift_a_running_pool() {
    let mut pools = [pool("dual", 1, &json!(["controller", "broker"]))];
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[7]".to_owned())].into());
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.converge(&mut kafka, &mut pools);
    let mut body = namespace.world.named(ObjectKind::PersistentVolumeClaim, "data-my-cluster-dual-7").unwrap().clone();
    body["metadata"]["name"] = json!("data-my-cluster-dual-2");
    body["metadata"]["annotations"]["ottla.io/node-id"] = json!("2");
    let key = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-dual-2");
    namespace.world.insert(ottla_model::Object { key, body });
    let plan = namespace.plan(&kafka, &pools);
    assert_eq!(plan.pool_statuses["dual"]["nodeIds"], json!([7]));
    assert!(plan.actions.iter().all(|action| action.target().kind != ObjectKind::StatefulSet), "{plan}");
}

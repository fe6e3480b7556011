//! Convergence: reconciliation ends, it ends in the same state wherever it is interrupted, and a plan from a stale
//! world never breaks a newer one.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::Action;
use ottla_plan::rules::roll::RestartReason;
use serde_json::{Value, json};

use crate::support::{Namespace, built, labelled, messages, pool, pooled, shown, smallest, state, with, write};

/// Returns changes of different sizes, each with a name, the initial resource and the changed resource.
fn changes() -> Vec<(&'static str, Kafka, Kafka)> {
    let base = smallest();
    let jbod = with(
        &base,
        "/kafka/storage",
        json!({"type": "jbod", "volumes": [{"id": 0, "type": "persistent-claim", "size": "1Gi"}]}),
    );
    let jbod_wider = with(
        &jbod,
        "/kafka/storage",
        json!({"type": "jbod", "volumes": [
            {"id": 0, "type": "persistent-claim", "size": "2Gi"},
            {"id": 1, "type": "persistent-claim", "size": "1Gi", "deleteClaim": true},
        ]}),
    );
    let labelled = labelled(&base, &[("team", "a"), ("tier", "b")]);
    let claims = json!({"metadata": {"labels": {"a": "b", "c": "d"}, "annotations": {"e": "f"}}});
    let labelled_claims = with(&base, "/kafka/template", json!({"persistentVolumeClaim": claims}));
    vec![
        ("nothing changes", base.clone(), base.clone()),
        ("a setting changes", base.clone(), with(&base, "/kafka/config", json!({"num.partitions": 3}))),
        (
            "a setting changes while the broker runs",
            with(&base, "/kafka/config", json!({"message.max.bytes": 2_000_000})),
            with(&base, "/kafka/config", json!({"log.retention.ms": 5000})),
        ),
        (
            "a listener is added",
            base.clone(),
            with(
                &base,
                "/kafka/listeners",
                json!([
                    {"name": "plain", "port": 9092, "type": "internal", "tls": false},
                    {"name": "other", "port": 9095, "type": "internal", "tls": false},
                ]),
            ),
        ),
        (
            "claims grow",
            base.clone(),
            with(&base, "/kafka/storage", json!({"type": "persistent-claim", "size": "20Gi"})),
        ),
        ("a volume is added", jbod.clone(), jbod_wider.clone()),
        ("a volume is removed", jbod_wider, with(&jbod, "/kafka/storage/volumes/0/size", json!("2Gi"))),
        (
            "labels of claims change",
            base.clone(),
            with(&base, "/kafka/template", json!({"persistentVolumeClaim": {"metadata": {"labels": {"a": "b"}}}})),
        ),
        (
            "the template of pods changes",
            base.clone(),
            with(&base, "/kafka/template", json!({"pod": {"priorityClassName": "high"}})),
        ),
        (
            "quantities finer than Kubernetes counts",
            base.clone(),
            with(
                &base,
                "/kafka/resources",
                json!({"requests": {"cpu": 0.0625, "memory": "0.1Gi"}, "limits": {"cpu": "0.33333", "memory": "1.3Gi"}}),
            ),
        ),
        ("labels and annotations of claims go", labelled_claims, base.clone()),
        ("a label of the resource is added", base.clone(), labelled.clone()),
        ("a label of the resource goes", labelled, base.clone()),
        ("all listeners close", base.clone(), with(&base, "/kafka/authorization", json!({"type": "custom"}))),
    ]
}

#[test]
fn every_change_converges_and_is_reported() {
    for (name, before, after) in changes() {
        let (mut namespace, mut kafka) = built(&before);
        assert_eq!(state(kafka.status.json()), "Ready", "{name}");
        write(&mut kafka, &after);
        let plans = namespace.converge(&mut kafka, &mut []);
        let last = plans.last().unwrap();
        assert!(last.is_settled(), "{name}");
        let again = namespace.plan(&kafka, &[]);
        assert!(again.is_settled(), "{name}: {again}");
        assert_eq!(again.status, *kafka.status.json(), "{name}: an unchanged world has an unchanged status");
        assert_eq!(kafka.status.json()["observedGeneration"], json!(after.metadata.generation), "{name}");
        let expected = if name == "all listeners close" { "NotReady ListenerNotOpened" } else { "Ready" };
        assert_eq!(state(kafka.status.json()), expected, "{name}");
    }
}

#[test]
fn a_crash_after_any_action_leads_to_the_same_end() {
    for (name, before, after) in changes() {
        let (start, mut kafka) = built(&before);
        write(&mut kafka, &after);
        crate::support::converge_with_crashes(name, &start, &kafka, &[]);
    }
}

#[test]
fn a_plan_of_an_older_world_restarts_no_pod_that_is_new_already() {
    let (mut namespace, mut kafka) = built(&smallest());
    kafka.spec = with(&smallest(), "/kafka/config", json!({"num.partitions": 3})).spec;
    let plan = namespace.plan(&kafka, &[]);
    plan.actions.iter().for_each(|action| namespace.act(action));
    namespace.settle();
    let old = namespace.clone();
    namespace.converge(&mut kafka, &mut []);
    let stale = old.plan(&kafka, &[]);
    let Some(Action::RestartPod { pod, uid, .. }) = stale.actions.first() else { panic!("{stale}") };
    let present = namespace.world.named(ObjectKind::Pod, pod).unwrap();
    assert_ne!(present["metadata"]["uid"], json!(uid), "the precondition keeps the new pod alive");
}

#[test]
fn a_pod_is_restarted_only_after_its_stateful_set_was_seen_and_with_its_reason() {
    let (mut namespace, mut kafka) = built(&smallest());
    kafka.spec = with(&smallest(), "/kafka/config", json!({"num.partitions": 3})).spec;
    let plan = namespace.plan(&kafka, &[]);
    assert!(plan.actions.iter().all(|action| matches!(action, Action::Apply(_))), "{plan}");
    plan.actions.iter().for_each(|action| namespace.act(action));
    let waiting = namespace.plan(&kafka, &[]);
    assert!(waiting.actions.is_empty(), "the controller has not seen the change: {waiting}");
    namespace.settle();
    let plan = namespace.plan(&kafka, &[]);
    let [Action::RestartPod { reasons, .. }] = plan.actions.as_slice() else { panic!("{plan}") };
    assert_eq!(*reasons, [RestartReason::ConfigChangeRequiresRestart(["num.partitions".to_owned()].into())]);
}

#[test]
fn a_request_to_restart_a_stateful_set_restarts_its_pod_once() {
    let (mut namespace, mut kafka) = built(&smallest());
    let key = ObjectKind::StatefulSet.named("my-cluster-kafka");
    let annotation = "strimzi.io/manual-rolling-update";
    namespace.act(&Action::Annotate { key, annotation, value: Some("true".to_owned()) });
    let plans = namespace.converge(&mut kafka, &mut []);
    let restarts =
        plans.iter().flat_map(|plan| &plan.actions).filter(|action| matches!(action, Action::RestartPod { .. }));
    let reasons: Vec<_> = restarts.map(ToString::to_string).collect();
    assert_eq!(reasons, ["restart  Pod my-cluster-kafka-0: an annotation asks for it"]);
}

#[test]
fn a_wrong_change_leaves_everything_as_it_is() {
    let (mut namespace, mut kafka) = built(&smallest());
    let before = shown(&namespace.world);
    for (pointer, value, path) in [
        (
            "/kafka/replicas",
            json!("three"),
            "spec.kafka.replicas must be a whole number of at least 1, and is \"three\"",
        ),
        ("/kafka/replicas", json!(1001), "spec.kafka.replicas is 1001"),
        ("/kafka/config", json!({"num.partitions": "many"}), "spec.kafka.config[\"num.partitions\"]"),
        (
            "/kafka/config",
            json!({"default.replication.factor": 2}),
            "spec.kafka.config[\"default.replication.factor\"]",
        ),
        (
            "/kafka/listeners",
            json!([{"name": "plain", "port": 9404, "type": "internal", "tls": false}]),
            "spec.kafka.listeners[0].port",
        ),
        ("/kafka/listeners", json!([]), "spec.kafka.listeners"),
        ("/kafka/storage", json!({"type": "persistent-claim"}), "spec.kafka.storage.size"),
        ("/kafka/resources", json!({"limits": {"cpu": "much"}}), "spec.kafka.resources.limits.cpu"),
        (
            "/kafka/template",
            json!({"pod": {"metadata": {"labels": {"strimzi.io/name": "x"}}}}),
            "spec.kafka.template.pod.metadata.labels[\"strimzi.io/name\"]",
        ),
        (
            "/kafka/template",
            json!({"kafkaContainer": {"volumeMounts": [{"name": "x", "mountPath": "/mnt/x"}]}}),
            "mounts x",
        ),
        (
            "/kafka/template",
            json!({"kafkaContainer": {"volumeMounts": [{"name": "x", "mountPath": "/etc/x"}]}}),
            "spec.kafka.template.kafkaContainer.volumeMounts[0].mountPath",
        ),
    ] {
        let kafka_before = kafka.clone();
        kafka.spec = with(&smallest(), pointer, value).spec;
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(shown(&namespace.world), before, "{path}");
        assert!(state(kafka.status.json()).starts_with("NotReady"), "{path}");
        assert!(
            messages(kafka.status.json()).iter().any(|message| message.contains(path)),
            "{path}: {:#}",
            kafka.status.json()
        );
        assert_eq!(
            kafka.status.json()["clusterId"],
            kafka_before.status.json()["clusterId"],
            "what was known stays known"
        );
        kafka = kafka_before;
    }
}

#[test]
fn a_paused_resource_is_left_alone() {
    let mut namespace = Namespace::default();
    let mut kafka = smallest();
    kafka.metadata.annotations = Some([("strimzi.io/pause-reconciliation".to_owned(), "true".to_owned())].into());
    let plan = namespace.plan(&kafka, &[]);
    assert!(plan.is_settled() && plan.objects.is_empty());
    assert_eq!(state(&plan.status), "ReconciliationPaused");
    kafka.metadata.annotations = None;
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(state(kafka.status.json()), "Ready");
}

#[test]
fn nothing_is_written_while_a_foreign_object_conflicts() {
    let (built, _) = built(&smallest());
    let mut keys: Vec<_> = built.world.iter().map(|(key, _)| key.clone()).collect();
    keys.push(ObjectKind::StrimziPodSet.named("my-cluster-kafka"));
    keys.push(ObjectKind::StatefulSet.named("my-cluster-zookeeper"));
    keys.push(ObjectKind::Secret.named("my-cluster-cluster-ca"));
    keys.push(ObjectKind::Secret.named("my-cluster-clients-ca-cert"));
    assert!(
        keys.iter().any(|key| key.kind == ObjectKind::Pod)
            && keys.iter().any(|key| key.kind == ObjectKind::PersistentVolumeClaim)
    );
    let labels =
        json!({"strimzi.io/cluster": "my-cluster", "app.kubernetes.io/managed-by": "strimzi-cluster-operator"});
    // Strimzi's objects are owned by the Kafka resource, as ours are.
    let owner = json!({"kind": "Kafka", "name": "my-cluster", "uid": smallest().metadata.uid});
    let kafka = with(&smallest(), "/entityOperator", json!({"topicOperator": {}}));
    for (key, owners) in keys.iter().flat_map(|key| [(key, json!([])), (key, json!([owner]))]) {
        let mut namespace = Namespace::default();
        let metadata = json!({"name": key.name, "uid": "u", "labels": labels, "ownerReferences": owners});
        let body = json!({"metadata": metadata, "spec": {"ports": [{"port": 9091}, {"port": 9092}]}});
        namespace.world.insert(ottla_model::Object { key: key.clone(), body });
        let plan = namespace.plan(&kafka, &[]);
        assert!(plan.actions.is_empty(), "{key}: {plan}");
        assert_eq!(state(&plan.status), "NotReady ForeignObject", "{key}");
        assert!(messages(&plan.status)[0].starts_with(&key.to_string()), "{key}: {:#}", plan.status);
        assert_eq!((plan.access, plan.topics), (None, None), "{key}");
    }
}

#[test]
fn secrets_of_a_user_provided_ca_are_not_foreign_objects() {
    let mut namespace = Namespace::default();
    let key = ObjectKind::Secret.named("my-cluster-cluster-ca");
    namespace.world.insert(ottla_model::Object { key, body: json!({"metadata": {"name": "my-cluster-cluster-ca"}}) });
    let kafka = with(&smallest(), "/clusterCa", json!({"generateCertificateAuthority": false}));
    assert_ne!(state(&namespace.plan(&kafka, &[]).status), "NotReady ForeignObject");
}

/// Neither templates nor inherited labels can override the labels by which the operator identifies its objects.
#[test]
fn our_labels_are_ours_whatever_users_write() {
    let label = "app.kubernetes.io/managed-by";
    let metadata = json!({"metadata": {"labels": {label: "Helm", "team": "a"}}});
    let parts = ["pod", "persistentVolumeClaim", "statefulset", "bootstrapService", "brokersService", "serviceAccount"];
    let template: serde_json::Map<String, Value> =
        parts.into_iter().map(|part| (part.to_owned(), metadata.clone())).collect();
    let kafka = with(&smallest(), "/kafka/template", Value::Object(template));
    let mut kafka = labelled(&kafka, &[(label, "Helm"), ("app.kubernetes.io/instance", "other")]);
    let mut namespace = Namespace::default();
    // A user who sets the exclusion pattern may not think of these labels.
    namespace.settings.labels_exclusion = ottla_plan::settings::KeyPattern::read("nothing").unwrap();
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(state(kafka.status.json()), "Ready");
    for (key, body) in namespace.world.iter() {
        assert_eq!(body["metadata"]["labels"][label], "ottla-operator", "{key}");
        // Argo CD would treat a claim with this label as its own.
        let instance = if key.kind == ObjectKind::PersistentVolumeClaim { Value::Null } else { json!("my-cluster") };
        assert_eq!(body["metadata"]["labels"]["app.kubernetes.io/instance"], instance, "{key}");
    }
    for (kind, name) in
        [(ObjectKind::Pod, "my-cluster-kafka-0"), (ObjectKind::PersistentVolumeClaim, "data-my-cluster-kafka-0")]
    {
        assert_eq!(namespace.world.named(kind, name).unwrap()["metadata"]["labels"]["team"], "a");
    }
    for part in parts {
        let path = format!("spec.kafka.template.{part}.metadata.labels[\"{label}\"] has no effect");
        assert!(
            messages(kafka.status.json()).iter().any(|message| message.starts_with(&path)),
            "{path}: {:#}",
            kafka.status.json()
        );
    }
}

#[test]
fn a_cluster_that_is_left_to_pools_waits_for_the_first() {
    let mut kafka = smallest();
    kafka.metadata.annotations = Some([("strimzi.io/node-pools".to_owned(), "enabled".to_owned())].into());
    let mut namespace = Namespace::default();
    let plan = namespace.plan(&kafka, &[]);
    assert!(plan.actions.is_empty() && plan.objects.is_empty(), "{plan}");
    assert_eq!(
        messages(&plan.status),
        ["the annotation strimzi.io/node-pools is enabled, and the cluster has no KafkaNodePool yet"]
    );
    namespace.converge(&mut kafka, &mut [pool("dual", 1, &json!(["controller", "broker"]))]);
    assert_eq!(state(kafka.status.json()), "Ready");
    let pods: Vec<&str> = namespace.world.of_kind(ObjectKind::Pod).map(|(name, _)| name).collect();
    assert_eq!(pods, ["my-cluster-dual-0"]);
    let before = shown(&namespace.world);
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(shown(&namespace.world), before, "and when the last pool goes, its nodes stay");
}

#[test]
fn topics_of_other_namespaces_are_served_only_if_the_operator_allows_it() {
    for section in ["/entityOperator", "/topicOperator"] {
        let watched = json!({"watchedNamespace": "b"});
        let asked = if section == "/entityOperator" { json!({"topicOperator": watched}) } else { watched };
        let kafka = with(&smallest(), section, asked);
        let mut namespace = Namespace::default();
        let plan = namespace.plan(&kafka, &[]);
        assert_eq!(plan.topics.unwrap().namespace, "streams");
        let said = messages(&plan.status);
        let is_said = |message: &String| {
            message.contains("watchedNamespace has no effect")
                && message.contains("STRIMZI_ENTITY_OPERATOR_WATCHED_NAMESPACE_ENABLED")
        };
        assert!(said.iter().any(is_said), "{said:#?}");
        namespace.settings.watched_namespaces = true;
        let plan = namespace.plan(&kafka, &[]);
        assert_eq!(plan.topics.unwrap().namespace, "b");
        assert!(!messages(&plan.status).iter().any(is_said));
        for (watched, is_missing) in [("b", false), ("c", true)] {
            namespace.settings.namespaces = Some(vec![watched.to_owned()]);
            let said = messages(&namespace.plan(&kafka, &[]).status);
            assert_eq!(said.iter().any(|message| message.contains("the operator watches (got b)")), is_missing);
        }
    }
}

#[test]
fn a_pool_gives_its_nodes_their_names_and_ids() {
    let mut pools = [pool("dual", 1, &json!(["controller", "broker"])), pool("spare", 0, &json!(["broker"]))];
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[7-9]".to_owned())].into());
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    assert!(namespace.world.named(ObjectKind::Pod, "my-cluster-dual-7").is_some());
    assert!(namespace.world.named(ObjectKind::PersistentVolumeClaim, "data-my-cluster-dual-7").is_some());
    assert_eq!(pools[0].status.json()["nodeIds"], json!([7]));
    assert_eq!(pools[1].status.json()["replicas"], json!(0));
    assert_eq!(kafka.status.json()["kafkaNodePools"], json!([{"name": "dual"}, {"name": "spare"}]));
    // The annotation applies to new nodes; existing nodes keep their ids.
    pools[0].metadata.annotations = None;
    let pod = namespace.world.named(ObjectKind::Pod, "my-cluster-dual-7").cloned();
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(namespace.world.named(ObjectKind::Pod, "my-cluster-dual-7"), pod.as_ref());
    assert_eq!(pools[0].status.json()["nodeIds"], json!([7]));
}

#[test]
fn nodes_keep_their_ids_if_the_config_map_or_stateful_set_is_lost() {
    let mut pools = [pool("dual", 1, &json!(["controller", "broker"]))];
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[7-9]".to_owned())].into());
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.converge(&mut kafka, &mut pools);
    pools[0].metadata.annotations = None;
    let before = shown(&namespace.world);
    for lost in
        [ObjectKind::ConfigMap.named("my-cluster-dual-config"), ObjectKind::StatefulSet.named("my-cluster-dual")]
    {
        namespace.world.remove(&lost).expect("it was there");
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!(state(kafka.status.json()), "Ready", "{lost}: {:#}", kafka.status.json());
        assert_eq!(shown(&namespace.world), before, "{lost}");
    }
}

/// After `kubectl scale statefulset` or an autoscaler, the extra pods have no configuration and never run.
#[test]
fn a_stateful_set_that_was_scaled_by_hand_is_scaled_back() {
    let (start, kafka) = built(&smallest());
    let key = ObjectKind::StatefulSet.named("my-cluster-kafka");
    for replicas in [0, 2, i32::MAX] {
        let (mut namespace, mut kafka) = (start.clone(), kafka.clone());
        let mut set = namespace.world.get(&key).unwrap().clone();
        set["spec"]["replicas"] = json!(replicas);
        namespace.world.insert(ottla_model::Object { key: key.clone(), body: set });
        if replicas < i32::MAX {
            namespace.may_lose = true;
            namespace.settle();
        }
        let mut plan = namespace.reconcile(&mut kafka, &mut []);
        // Every new pod gets its labels, even a surplus one.
        plan.actions.retain(|action| !matches!(action, Action::Relabel { pod, .. } if pod == "my-cluster-kafka-1"));
        // Its claim is marked as holding no data of the cluster.
        plan.actions
            .retain(|action| !matches!(action, Action::Annotate { key, .. } if key.name == "data-my-cluster-kafka-1"));
        assert!(matches!(plan.actions.as_slice(), [Action::Apply(set)] if set.key == key), "{replicas}: {plan}");
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(state(kafka.status.json()), "Ready");
        let pods: Vec<&str> = namespace.world.of_kind(ObjectKind::Pod).map(|(name, _)| name).collect();
        assert_eq!(pods, ["my-cluster-kafka-0"]);
    }
}

#[test]
fn a_cluster_without_one_of_the_roles_starts_nothing() {
    let plan = Namespace::default().plan(&pooled(), &[pool("a", 1, &json!(["controller"]))]);
    assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
    assert!(messages(&plan.status)[0].contains("role broker"), "{:#}", plan.status);
}

#[test]
fn an_unready_pod_is_named_with_what_kubernetes_says() {
    let (mut namespace, mut kafka) = built(&smallest());
    let key = ObjectKind::Pod.named("my-cluster-kafka-0");
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["status"] = json!({"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "0/1 nodes are available: 1 Insufficient memory."}]});
    namespace.world.insert(ottla_model::Object { key, body });
    let plan = namespace.plan(&kafka, &[]);
    kafka.status = plan.status.into();
    assert_eq!(state(kafka.status.json()), "NotReady PodStuck");
    assert!(messages(kafka.status.json())[0].ends_with(
        "waiting for pod my-cluster-kafka-0 to become ready: Unschedulable: 0/1 nodes are available: 1 Insufficient memory."
    ));
}

//! `ottla.io/backup-to` and `ottla.io/restore-from`: their Jobs, and the conditions that report on them.

use ottla_crds::Status;
use ottla_crds::raw::{Kafka, KafkaTopic};
use ottla_model::time::text_of;
use ottla_model::{Object, ObjectKind};
use ottla_plan::topics::ObservedTopic;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_vocabulary::{Timestamp, Uuid};
use serde_json::{Value, json};

use crate::support::users::{Cluster, RANDOM, user};
use crate::support::{Namespace, assert_same, built, messages, shown, smallest};

const BACKUP: &str = "my-cluster-backup";
const RESTORE: &str = "my-cluster-restore";

fn annotate(kafka: &mut Kafka, key: &str, value: &str) {
    kafka.metadata.annotations.get_or_insert_default().insert(format!("ottla.io/{key}"), value.to_owned());
}

fn job(namespace: &Namespace, name: &str) -> Value {
    namespace.world.named(ObjectKind::Job, name).cloned().unwrap_or_default()
}

fn admits_clients(namespace: &Namespace) -> bool {
    namespace.world.of_kind(ObjectKind::NetworkPolicy).any(|(_, policy)| policy["spec"].to_string().contains("9092"))
}

/// Ends a Job as its controller would, and returns it.
fn end(namespace: &mut Namespace, name: &str, outcome: &str, message: &str) -> Value {
    let (mut body, now) = (job(namespace, name), text_of(namespace.now()));
    body["metadata"]["creationTimestamp"] = json!(now);
    body["status"] = json!({"conditions": [{"type": outcome, "status": "True", "lastTransitionTime": now}]});
    let mut pod = body["spec"]["template"].clone();
    pod["metadata"]["ownerReferences"] = json!([{"kind": "Job", "uid": body["metadata"]["uid"]}]);
    pod["status"] = json!({"containerStatuses": [{"name": pod["spec"]["containers"][0]["name"], "state": {"terminated": {"message": message}}}]});
    namespace.world.insert(Object { key: ObjectKind::Pod.named(name), body: pod });
    namespace.world.insert(Object { key: ObjectKind::Job.named(name), body: body.clone() });
    body
}

/// Converges, and returns the phase and one condition.
fn report(namespace: &mut Namespace, kafka: &mut Kafka, kind: &str) -> String {
    namespace.converge(kafka, &mut []);
    let found = json!(kafka.status.condition(kind));
    [&kafka.status.json()["phase"], &found["status"], &found["message"]]
        .map(|text| text.as_str().unwrap_or("-"))
        .join(" ")
}

#[test]
fn a_job_and_a_policy_that_were_restored_without_their_owner_are_taken_back() {
    let (namespace, kafka) = &mut built(&smallest());
    annotate(kafka, "backup-to", "store");
    let waiting = report(namespace, kafka, "BackedUp");
    end(namespace, BACKUP, "Complete", "the result of an earlier cluster");
    let keys = [ObjectKind::Job, ObjectKind::NetworkPolicy].map(|kind| kind.named(BACKUP));
    for key in keys.clone() {
        namespace.edit(key, |body| body["metadata"]["ownerReferences"] = Value::Null);
    }
    assert_eq!(report(namespace, kafka, "BackedUp"), waiting);
    for key in keys {
        assert_eq!(namespace.world.get(&key).unwrap()["metadata"]["ownerReferences"][0]["kind"], "Kafka", "{key}");
    }
}

#[test]
fn backups_repeat_and_never_affect_readiness() {
    let (namespace, kafka) = &mut built(&smallest());
    let (before, annotations) = (shown(&namespace.world), kafka.metadata.annotations.clone());
    annotate(kafka, "backup-to", "store");
    assert_eq!(report(namespace, kafka, "BackedUp"), "Ready Unknown waiting for Job my-cluster-backup");
    let first = end(namespace, BACKUP, "Complete", "done");
    assert_eq!(report(namespace, kafka, "BackedUp"), "Ready True done");
    assert_eq!(job(namespace, BACKUP), first);

    namespace.clock += 3_600_000;
    assert_eq!(report(namespace, kafka, "BackedUp"), "Ready True done");
    assert_ne!(job(namespace, BACKUP)["metadata"]["uid"], first["metadata"]["uid"]);
    let failed = end(namespace, BACKUP, "Failed", "denied");
    for (wait, is_repeated) in [(0, false), (300_000, true)] {
        namespace.clock += wait;
        assert_eq!(
            report(namespace, kafka, "BackedUp"),
            "Ready False Job my-cluster-backup has failed and will be repeated: denied"
        );
        assert_eq!(job(namespace, BACKUP) != failed, is_repeated);
    }

    annotate(kafka, "backup-keep", "1d");
    namespace.converge(kafka, &mut []);
    assert!(job(namespace, BACKUP).to_string().contains("--keep-ms=86400000"));
    annotate(kafka, "backup-every", "daily");
    assert!(report(namespace, kafka, "BackedUp").starts_with("Ready False annotation ottla.io/backup-every: must be"));
    kafka.metadata.annotations = annotations;
    assert_eq!(report(namespace, kafka, "BackedUp"), "Ready - -");
    namespace.world.remove(&ObjectKind::Pod.named(BACKUP));
    assert_same(&shown(&namespace.world), &before, "nothing is left, and no node has restarted");
}

#[test]
fn a_new_cluster_is_restored_once_before_anything_else_uses_it() {
    let (namespace, kafka) = &mut (Namespace::default(), smallest());
    for (key, value) in [("backup-to", "store"), ("restore-from", "store"), ("restore-time", "noon")] {
        annotate(kafka, key, value);
    }
    assert!(report(namespace, kafka, "NotReady").starts_with("Rejected True annotation ottla.io/restore-time"));
    annotate(kafka, "restore-time", "1970-01-01T00:00:01Z");
    assert_eq!(report(namespace, kafka, "NotReady"), "Restoring True waiting for Job my-cluster-restore");
    assert!(end(namespace, RESTORE, "Failed", "too early").to_string().contains("--to-ms=1000"));
    assert!(report(namespace, kafka, "Stalled").ends_with("too early"));
    assert!(namespace.plan(kafka, &[]).is_dormant && job(namespace, BACKUP).is_null());
    assert!(!admits_clients(namespace));

    // Consent replaces a Job that has refused to restore expired records.
    assert!(!job(namespace, RESTORE).to_string().contains("--accept-expired-records"));
    annotate(kafka, "restore-accept-loss", "all");
    assert!(report(namespace, kafka, "NotReady").contains("must be \"expired-records\""));
    annotate(kafka, "restore-accept-loss", "expired-records");
    assert_eq!(report(namespace, kafka, "NotReady"), "Restoring True waiting for Job my-cluster-restore");
    assert!(end(namespace, RESTORE, "Complete", "done").to_string().contains("--accept-expired-records"));
    assert_eq!(report(namespace, kafka, "NotReady"), "Restoring True opening the listeners");
    assert_eq!(report(namespace, kafka, "Restored"), "Ready True done");
    assert!(!namespace.plan(kafka, &[]).is_dormant && job(namespace, BACKUP).is_object());
    namespace.world.remove(&ObjectKind::Job.named(RESTORE));
    assert_eq!(report(namespace, kafka, "Restored"), "Ready True done");
    assert!(job(namespace, RESTORE).is_null() && admits_clients(namespace));

    // A Kafka that is recreated on its claims has no status.
    kafka.status = Value::Null.into();
    assert_eq!(report(namespace, kafka, "Restored"), "Ready - -");
    assert!(job(namespace, RESTORE).is_null() && admits_clients(namespace));
}

#[test]
fn a_restore_and_the_other_controllers_do_not_undo_each_other() {
    let (namespace, kafka) = &mut (Namespace::default(), smallest());
    kafka.spec.json_mut()["kafka"]["config"] = json!({"log.retention.hours": 1000, "message.max.bytes": 5000});
    kafka.spec.json_mut()["entityOperator"] = json!({"topicOperator": {}, "userOperator": {}});
    annotate(kafka, "restore-from", "store");
    annotate(kafka, "restore-topic-config", "retention.ms=-1");
    namespace.converge(kafka, &mut []);
    assert!(kafka.status.json()["listeners"].is_null());
    let job = end(namespace, RESTORE, "Complete", "done").to_string();
    assert!(job.contains("log.retention.ms,message.max.bytes,min.insync.replicas"), "{job}");
    namespace.reconcile(kafka, &mut []);
    namespace.converge(kafka, &mut []);
    let plan = namespace.plan(kafka, &[]);
    assert!(
        plan.status["listeners"].is_array() && messages(&plan.status).concat().contains("overrides the KafkaTopics")
    );
    let controller = plan.topics.unwrap();
    assert_eq!(controller.restored["retention.ms"], "-1");
    let config = [("retention.ms".to_owned(), "-1".to_owned())].into();
    let observed = ObservedTopic { id: Uuid::default(), partitions: 1, replication_factors: [1].into(), config };
    for (retention, warns) in [(5, true), (-1, false)] {
        let topic = KafkaTopic::new(&controller.namespace, "t", json!({"config": {"retention.ms": retention}}));
        let status = plan_served_topic(&topic, &[], Some(&observed), &controller, Timestamp(0)).status.unwrap();
        assert_eq!(status.to_string().contains("keeps retention.ms=-1 since a restore"), warns, "{status}");
    }

    let (mut cluster, mut alice) =
        (Cluster::default(), user("alice", json!({"authentication": {"type": "scram-sha-512"}})));
    cluster.settle(&mut alice);
    cluster.passwords.insert("alice".to_owned(), "from the backup".to_owned());
    cluster.controller.restored = plan.users.unwrap().restored;
    cluster.settle(&mut alice);
    assert_eq!(cluster.passwords["alice"], RANDOM);
    let steady = cluster.plan(&alice);
    assert_eq!((steady.change.password, steady.secret), (None, None));
}

#[test]
fn a_job_that_never_ends_is_overdue_unless_only_its_sidecar_runs() {
    let (namespace, kafka) = &mut built(&smallest());
    annotate(kafka, "backup-to", "store");
    namespace.converge(kafka, &mut []);
    end(namespace, BACKUP, "Complete", "done");
    for _ in 0..2 {
        assert_eq!(report(namespace, kafka, "BackedUp"), "Ready True done");
        namespace.clock += 2 * 3_600_000;
    }
    end(namespace, BACKUP, "Running", "again");
    assert!(report(namespace, kafka, "BackedUp").starts_with("Ready False no backup has succeeded since"));
    for (code, expected) in [(1, "will be repeated: again"), (0, "Ready True again")] {
        let mut body = namespace.world.named(ObjectKind::Pod, BACKUP).unwrap().clone();
        let state = json!({"terminated": {"exitCode": code, "message": "again"}});
        body["status"]["containerStatuses"] = json!([{"name": "a-mesh"}, {"name": "backup", "state": state}]);
        namespace.world.insert(Object { key: ObjectKind::Pod.named(BACKUP), body });
        assert!(report(namespace, kafka, "BackedUp").ends_with(expected));
    }
}

#[test]
fn a_job_has_the_identity_of_the_brokers_and_its_own_memory() {
    let mut kafka = smallest();
    let required = |rule| json!({"requiredDuringSchedulingIgnoredDuringExecution": rule});
    let machines =
        required(json!({"nodeSelectorTerms": [{"matchExpressions": [{"key": "kafka", "operator": "Exists"}]}]}));
    let apart = required(json!([{"topologyKey": "zone", "labelSelector": {"matchLabels": {"apart": "yes"}}}]));
    kafka.spec.json_mut()["kafka"]["template"]["pod"] = json!({
        "metadata": {"labels": {"identity": "yes", "apart": "yes"}, "annotations": {"role": "store"}},
        "affinity": {"nodeAffinity": machines, "podAntiAffinity": apart},
    });
    annotate(&mut kafka, "backup-to", "store");
    annotate(&mut kafka, "backup-memory", "lots");
    let (namespace, kafka) = &mut built(&kafka);
    assert!(report(namespace, kafka, "BackedUp").contains("must be a quantity"));
    annotate(kafka, "backup-memory", "4Gi");
    namespace.converge(kafka, &mut []);
    let pod = &job(namespace, BACKUP)["spec"]["template"];
    assert!(pod["metadata"]["labels"]["identity"] == "yes" && pod["metadata"]["labels"]["apart"].is_null());
    assert_eq!(pod["metadata"]["annotations"]["role"], "store");
    assert_eq!(pod["spec"]["affinity"], json!({"nodeAffinity": machines}));
    assert_eq!(pod["spec"]["containers"][0]["resources"]["limits"]["memory"], "4Gi");
}

#[test]
fn a_cluster_that_has_served_is_not_restored() {
    let (namespace, kafka) = &mut built(&smallest());
    annotate(kafka, "restore-from", "store");
    assert_eq!(report(namespace, kafka, "Restored"), "Ready - -");
    assert!(
        job(namespace, RESTORE).is_null()
            && messages(kafka.status.json()).join("; ").contains("has been ready; remove it")
    );
}

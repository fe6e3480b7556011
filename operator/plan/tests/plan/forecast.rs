//! The forecast of a commit: for nodes, it must equal what the plans then do to the simulated namespace.

mod topics;

use std::collections::BTreeSet;

use ottla_balance::{Broker, Directory, Partition};
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_plan::forecast::{self, Brokers, Commit, Effects, Inputs, Kind, Resources, Verdict, title_of};
use ottla_plan::question::ObservedPartition;
use ottla_plan::{Action, plan_kafka};
use ottla_vocabulary::{NodeId, TopicPartition};
use serde_json::{Value, json};

use crate::support::{NOW, Namespace, annotate, pool, pooled};

/// A running cluster with its resources.
#[derive(Clone)]
struct Site {
    namespace: Namespace,
    kafka: Kafka,
    pools: Vec<KafkaNodePool>,
}

impl Site {
    /// Returns three nodes with both roles, and two brokers with two volumes each. Each node leads a partition.
    fn new() -> Site {
        let mut pools = vec![pool("a", 3, &json!(["controller", "broker"])), pool("b", 2, &json!(["broker"]))];
        let volume = |id: i64| json!({"id": id, "type": "persistent-claim", "size": "1Gi", "deleteClaim": id == 1});
        pools[1].spec.json_mut()["storage"] = json!({"type": "jbod", "volumes": [volume(0), volume(1)]});
        let mut site = Site { namespace: Namespace::default(), kafka: pooled(), pools };
        site.namespace.has_balancers = true;
        site.kafka.spec.json_mut()["entityOperator"] = json!({"topicOperator": {}});
        site.namespace.converge(&mut site.kafka, &mut site.pools);
        for id in 0..5 {
            let (name, replicas) = (format!("orders-{id}"), vec![NodeId(id)]);
            if 3 <= id {
                let place = (format!("my-cluster-b-{id}"), name.clone());
                site.namespace.lying.insert(place, directory(id, id - 3));
            }
            site.namespace.partitions.push(ObservedPartition {
                name,
                in_sync: replicas.clone(),
                replicas,
                in_sync_min: 1,
            });
        }
        site
    }

    fn documents(&self) -> Vec<Value> {
        self.pools.iter().map(|pool| json!(pool)).chain([json!(self.kafka)]).collect()
    }

    fn brokers(&self) -> Brokers {
        let mut brokers = Brokers::default();
        for id in self.namespace.brokers.keys() {
            let volumes = (0..2).filter(|_| 3 <= id.0);
            let directories = volumes.map(|at| Directory { path: directory(id.0, at), ..Directory::default() });
            brokers.placement.brokers.push(Broker { directories: directories.collect(), ..Broker::new(*id) });
        }
        for found in &self.namespace.partitions {
            let mut partition =
                Partition::new(TopicPartition::from_folder(&found.name).unwrap(), &found.replicas, 1000);
            let mut places = self.namespace.lying.iter().filter(|((_, name), _)| *name == found.name);
            partition.replicas[0].directory = places.next().map(|(_, path)| usize::from(path.contains("data-1")));
            brokers.placement.partitions.push(partition);
        }
        brokers
    }

    /// Returns the effects of a commit that leaves exactly the `wanted` resources.
    fn forecast(&self, present: Vec<Value>, wanted: Vec<Value>, brokers: &Brokers) -> Effects {
        let commit = Commit::new(present, wanted, |_| true, NOW);
        let predict = |resources: &Resources| {
            let (kafka, settings, now) = (&resources.all().remove(0), &self.namespace.settings, NOW);
            let mut world = self.namespace.world.clone();
            let plan = loop {
                let plan = plan_kafka(kafka, &resources.all(), &world, settings, now);
                if plan.questions.is_empty() {
                    break plan;
                }
                plan.questions.iter().for_each(|one| world.learn(one.clone(), self.namespace.answer(one)));
            };
            let (present, world, plan, brokers) = (&commit.present, &world, &plan, Some(brokers));
            forecast::predict(&Inputs {
                present,
                resources,
                kafka,
                world,
                plan,
                is_known: true,
                brokers,
                settings,
                now,
            })
        };
        Effects(&predict(&commit.wanted).0 - &predict(&commit.present).0)
    }

    fn forecast_of(&self, edit: impl Fn(&mut Site)) -> (Site, Effects) {
        let mut next = self.clone();
        edit(&mut next);
        let effects = self.forecast(self.documents(), next.documents(), &self.brokers());
        (next, effects)
    }

    fn names(&self, kind: ObjectKind, noun: &str) -> BTreeSet<String> {
        self.namespace.world.of_kind(kind).map(|(name, _)| format!("{noun} {name}")).collect()
    }

    /// Returns the brokers and the directory of each partition.
    fn places(&self) -> BTreeSet<(String, Vec<NodeId>, Option<&String>)> {
        let place = |one: &ObservedPartition| {
            let directory = self.namespace.lying.iter().find(|((_, name), _)| *name == one.name);
            (format!("partition {}", one.name), one.replicas.clone(), directory.map(|(_, path)| path))
        };
        self.namespace.partitions.iter().map(place).collect()
    }

    fn spec(&mut self) -> &mut Value {
        &mut self.kafka.spec.json_mut()["kafka"]
    }
}

fn directory(node: i32, volume: i32) -> String {
    format!("/var/lib/kafka/data-{volume}/kafka-log{node}")
}

fn subjects(effects: &Effects, kind: Kind) -> BTreeSet<String> {
    effects.0.iter().filter(|one| one.kind == kind).map(|one| one.subject.clone()).collect()
}

fn lines(effects: &Effects, kind: Kind) -> Vec<String> {
    effects.0.iter().filter(|one| one.kind == kind).map(|one| format!("{}: {}", one.subject, one.detail)).collect()
}

/// Forecasts an edit, carries it out, and compares. Returns the numbers of restarts, starts, stops, moves and deletions.
fn check(site: &Site, edit: impl Fn(&mut Site)) -> ([usize; 5], Effects) {
    let (mut next, effects) = site.forecast_of(edit);
    let plans = next.namespace.converge(&mut next.kafka, &mut next.pools);
    let restarted = plans.iter().flat_map(|plan| &plan.actions).filter_map(|action| match action {
        Action::RestartPod { pod, .. } => Some(format!("pod {pod}")),
        _ => None,
    });
    let [pods, later_pods] = [site, &next].map(|site| site.names(ObjectKind::Pod, "pod"));
    let [claims, later_claims] = [site, &next].map(|site| site.names(ObjectKind::PersistentVolumeClaim, "volume"));
    let happened = [
        restarted.collect(),
        &later_pods - &pods,
        &pods - &later_pods,
        (&site.places() - &next.places()).into_iter().map(|(name, ..)| name).collect(),
        &claims - &later_claims,
    ];
    let kinds = [Kind::Restart, Kind::Start, Kind::Stop, Kind::Move, Kind::Delete];
    assert_eq!(kinds.map(|kind| subjects(&effects, kind)), happened, "{effects:#?}");
    assert!(effects.0.iter().all(|one| ![Kind::Unchecked, Kind::Refuse].contains(&one.kind)), "{effects:#?}");
    (happened.map(|all| all.len()), effects)
}

#[test]
fn a_super_user_who_is_taken_off_the_list_loses_its_rights() {
    let authorize = |names: Value| {
        move |site: &mut Site| site.spec()["authorization"] = json!({"type": "simple", "superUsers": names})
    };
    let (mut site, _) = Site::new().forecast_of(authorize(json!(["ann", "bob"])));
    site.namespace.converge(&mut site.kafka, &mut site.pools);
    let (_, effects) = site.forecast_of(authorize(json!(["bob"])));
    assert_eq!(lines(&effects, Kind::Revoke), ["user ann: is no longer a super user"]);
}

#[test]
fn restarts_are_foreseen_with_their_fields() {
    let site = Site::new();
    let balancer = json!({"name": "out", "port": 9100, "type": "loadbalancer", "tls": true});
    let plain = site.clone().spec()["listeners"][0].clone();
    for (field, value, count, words) in [
        ("config", json!({"log.retention.ms": 1000}), 0, ""),
        ("config", json!({"auto.create.topics.enable": false}), 5, "(auto.create.topics.enable)"),
        ("config", json!({"log.flush.interval.ms": 1000}), 0, ""),
        ("image", json!("example.com/broker:2"), 5, "spec.containers[kafka].image"),
        ("authorization", json!({"type": "simple"}), 5, "authorizer.class.name"),
        ("listeners", json!([plain, balancer]), 5, "listeners"),
    ] {
        let (counts, effects) = check(&site, |site| site.spec()[field] = value.clone());
        let verdict = if field == "authorization" { Verdict::Destructive } else { Verdict::Harmless };
        assert_eq!((counts, effects.verdict()), ([count, 0, 0, 0, 0], verdict), "{value}");
        assert!(lines(&effects, Kind::Restart).iter().all(|line| line.contains(words)), "{effects:#?}");
    }
}

#[test]
fn a_setting_that_only_a_new_start_unsets_restarts_the_brokers() {
    let mut site = Site::new();
    site.spec()["config"] = json!({"log.retention.ms": 1000});
    site.namespace.converge(&mut site.kafka, &mut site.pools);
    site.spec()["image"] = json!("example.com/broker:2");
    site.namespace.converge(&mut site.kafka, &mut site.pools);
    let (counts, effects) = check(&site, |site| site.spec()["config"] = json!({}));
    assert_eq!(counts[0], 5);
    assert!(lines(&effects, Kind::Restart)[0].contains("(log.retention.ms)"), "{effects:#?}");
}

#[test]
fn a_resize_in_place_is_no_restart() {
    let mut site = Site::new();
    let limit = |site: &mut Site, memory: &str| {
        site.pools[1].spec.json_mut()["resources"] =
            json!({"requests": {"memory": "1Gi"}, "limits": {"memory": memory}});
    };
    limit(&mut site, "2Gi");
    annotate(&mut site.kafka, "strimzi.io/in-place-resizing", "true");
    site.namespace.converge(&mut site.kafka, &mut site.pools);
    assert_eq!(check(&site, |site| limit(site, "4Gi")).0, [0; 5]);
    assert_eq!(check(&site, |site| limit(site, "1Gi")).0, [2, 0, 0, 0, 0]);
}

#[test]
fn nodes_roles_and_volumes_that_leave_are_foreseen_with_their_partitions() {
    fn volumes(site: &mut Site) -> &mut Vec<Value> {
        site.pools[1].spec.json_mut()["storage"]["volumes"].as_array_mut().unwrap()
    }
    let site = Site::new();
    let shrink = |site: &mut Site| site.pools[1].spec.json_mut()["replicas"] = json!(1);
    assert_eq!(check(&site, shrink).0, [0, 0, 1, 1, 1]);
    assert_eq!(check(&site, |site| drop(site.pools.pop())).0, [0, 0, 2, 2, 2]);
    assert_eq!(check(&site, |site| site.pools[1] = pool("c", 1, &json!(["broker"]))).0, [0, 1, 2, 2, 2]);
    assert_eq!(check(&site, |site| site.pools[0].spec.json_mut()["roles"] = json!(["controller"])).0, [3, 0, 0, 3, 0]);
    assert_eq!(check(&site, |site| drop(volumes(site).pop())).0, [2, 0, 0, 1, 2]);
    let spare = |site: &mut Site| {
        shrink(site);
        volumes(site)[1]["deleteClaim"] = json!(false);
    };
    let (counts, effects) = check(&site, spare);
    assert_eq!((counts, effects.verdict()), ([0, 0, 1, 1, 0], Verdict::Harmless));
}

#[test]
fn a_loss_of_records_and_an_impossible_change_are_named() {
    let mut site = Site::new();
    let forced = site.forecast_of(|site| {
        site.pools.pop();
        annotate(&mut site.kafka, "strimzi.io/skip-broker-scaledown-check", "true");
    });
    assert!(subjects(&forced.1, Kind::Delete).contains("partition orders-3"), "{:#?}", forced.1);

    let (_, effects) = site.forecast_of(|site| site.spec()["listeners"][0]["port"] = json!("abc"));
    assert!(lines(&effects, Kind::Refuse)[0].contains("spec.kafka.listeners[0].port"), "{effects:#?}");
    site.namespace.partitions[0].replicas = (0..5).map(NodeId).collect();
    let (_, effects) = site.forecast_of(|site| drop(site.pools.pop()));
    assert_eq!(subjects(&effects, Kind::Refuse), ["partition orders-0".to_owned()].into());

    let (_, effects) = site.forecast_of(|site| annotate(&mut site.kafka, "strimzi.io/pause-reconciliation", "true"));
    assert_eq!(effects.verdict(), Verdict::Incomplete);
    let deleted = subjects(&forecast::predict_deletion(&site.kafka, &site.namespace.world), Kind::Delete);
    let expected = ["Kafka streams/my-cluster", "volume data-1-my-cluster-b-3", "volume data-1-my-cluster-b-4"];
    assert_eq!(Vec::from_iter(deleted), expected);
}

#[test]
fn a_restart_that_erases_the_only_copy_is_destructive() {
    let mut site = Site { namespace: Namespace::default(), kafka: pooled(), pools: Site::new().pools };
    site.pools.iter_mut().for_each(|pool| pool.status = Value::Null.into());
    site.pools[1].spec.json_mut()["storage"] = json!({"type": "ephemeral"});
    site.namespace.converge(&mut site.kafka, &mut site.pools);
    for (name, replicas) in [("lone-0", vec![NodeId(3)]), ("safe-0", vec![NodeId(3), NodeId(4)])] {
        let (name, in_sync) = (name.to_owned(), replicas.clone());
        site.namespace.partitions.push(ObservedPartition { name, replicas, in_sync, in_sync_min: 1 });
    }
    let (_, effects) = site.forecast_of(|site| site.spec()["image"] = json!("example.com/broker:2"));
    assert_eq!(subjects(&effects, Kind::Delete), ["partition lone-0".to_owned()].into());
}

#[test]
fn a_commit_is_blamed_for_no_earlier_refusal_unless_it_edits_that_spec() {
    let mut site = Site::new();
    site.spec()["listeners"][0]["port"] = json!("abc");
    assert_eq!(site.forecast_of(|site| annotate(&mut site.kafka, "note", "a")).1, Effects::default());
    assert_eq!(site.forecast_of(|site| site.spec()["image"] = json!("other")).1.verdict(), Verdict::Refused);
}

#[test]
fn a_manifest_removes_its_own_annotations_and_leaves_those_of_others() {
    let manifest =
        json!({"kind": "KafkaConnect", "metadata": {"namespace": "n", "name": "c"}, "spec": {"replicas": 1}});
    let mut present = manifest.clone();
    present["metadata"]["labels"] = json!({"kustomize.toolkit.fluxcd.io/name": "apps"});
    present["metadata"]["annotations"] = json!({"by-hand": "a"});
    let by_hand = json!({"fieldsV1": {"f:metadata": {"f:annotations": {"f:by-hand": {}}}}});
    let by_tool = json!({"fieldsV1": {"f:spec": {}, "f:metadata": {"f:annotations": {"f:dropped": {}}}}});
    present["metadata"]["managedFields"] = json!([by_hand, by_tool]);
    let commit = |present: &Value| Commit::new(vec![present.clone()], vec![manifest.clone()], |_| false, NOW);
    assert_eq!(commit(&present).effects(), Effects::default());

    let expected = present.clone();
    present["metadata"]["annotations"]["dropped"] = json!("b");
    assert_eq!(commit(&present).wanted.0[&title_of(&present)], expected);
    assert_eq!(commit(&present).effects().verdict(), Verdict::Incomplete, "workers are not predicted");
}

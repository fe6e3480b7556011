//! The brake for a large prune, and the warning about volumes that are too full for the trash.

use ottla_config::trash::{RETENTION, USED_PERCENT_MAX};
use ottla_crds::raw::Kafka;
use ottla_model::{Object, ObjectKind, names};
use ottla_plan::prune::{self, APPROVE, CANCEL, Prune, Waiting};
use ottla_plan::trash::{Fate, Retention};
use ottla_vocabulary::Timestamp;
use serde_json::json;

use crate::support::{annotate, built, smallest, state, with};

fn warning(kafka: &Kafka, reason: &str) -> Option<String> {
    let found = kafka.status.json()["conditions"].as_array()?.iter().find(|one| one["reason"] == reason)?;
    Some(found["message"].as_str()?.to_owned())
}

#[test]
fn a_prune_waits_from_twenty_topics_and_more_than_half() {
    for (pruned, staying, waits) in [(19, 0, false), (20, 0, true), (20, 19, true), (20, 20, false), (5000, 15, true)] {
        assert_eq!(prune::needs_approval(pruned, staying), waits, "{pruned} go, and {staying} stay");
    }
}

#[test]
fn a_prune_ends_with_a_pause_or_with_younger_resources() {
    let began = Prune::new(Timestamp(1_000));
    for last in [began.after_deleting(19, Timestamp(30_000)), began.after_stopping(Timestamp(30_000))] {
        for (created, now, stops) in
            [(Some(0), 89_999, true), (None, 89_999, true), (Some(0), 90_000, false), (Some(2_000), 31_000, false)]
        {
            let prune = Prune::of_batch(Some(last), created.map(Timestamp), Timestamp(now));
            assert_eq!(prune.stops(1, 5), stops, "{last:?} {created:?} {now}");
        }
    }
}

#[test]
fn the_kafka_shows_a_waiting_prune_and_passes_its_answers_on() {
    let (mut namespace, mut kafka) = built(&with(&smallest(), "/entityOperator", json!({"topicOperator": {}})));
    let mut labels = names::labels("my-cluster");
    labels.insert(names::TOPICS_OF.to_owned(), "my-cluster".to_owned());
    // The owner and a tenant have a part of the prune each.
    for (name, count) in [("summary", 4000), ("shop.summary", 1000)] {
        let metadata = json!({"name": name, "labels": labels, "ownerReferences": [{"uid": kafka.metadata.uid}]});
        let data = Waiting { prunes: ["p1".to_owned()].into(), count }.data();
        namespace.world.insert(Object::new(ObjectKind::ConfigMap, &json!({"metadata": metadata, "data": data})));
    }
    namespace.converge(&mut kafka, &mut []);
    let message = warning(&kafka, "PruneWaiting").unwrap();
    let command = format!("`kubectl annotate kafka my-cluster -n {} --overwrite", kafka.namespace());
    assert!(message.starts_with("5000 topics wait"), "{message}");
    assert!([APPROVE, CANCEL].iter().all(|key| message.contains(&format!("{command} {key}=p1`"))), "{message}");
    assert!(state(kafka.status.json()).starts_with("Ready"));

    annotate(&mut kafka, APPROVE, "p1, p2");
    annotate(&mut kafka, CANCEL, "p2");
    let answers = namespace.plan(&kafka, &[]).topics.unwrap().prunes;
    assert_eq!((answers.approved, answers.cancelled), (["p1".to_owned()].into(), ["p2".to_owned()].into()));
}

#[test]
fn the_kafka_warns_while_a_volume_is_too_full_for_the_trash() {
    let (mut namespace, mut kafka) = built(&smallest());
    let mut fill = |kafka: &mut Kafka, free: u64, silence: Option<&str>| {
        namespace.space.insert("my-cluster-kafka-0".to_owned(), (1000, free));
        namespace.silence = silence.map(str::to_owned);
        match silence {
            Some(_) => drop(namespace.reconcile(kafka, &mut [])),
            None => drop(namespace.converge(kafka, &mut [])),
        }
        (warning(kafka, "TrashFull").is_some(), Fate::of(Retention::Unset, kafka))
    };
    assert_eq!(fill(&mut kafka, 200, None), (false, Fate::Kept));
    assert_eq!(fill(&mut kafka, 199, None), (true, Fate::Evicted));
    assert_eq!(fill(&mut kafka, 500, Some("timed out")), (true, Fate::Evicted), "silence is no good news");
    assert_eq!(fill(&mut kafka, 500, None), (false, Fate::Kept));
    for (key, value) in [(USED_PERCENT_MAX, 90), (RETENTION, 0)] {
        kafka = with(&kafka, "/kafka/config", json!({key: value}));
        assert!(!fill(&mut kafka, 150, None).0, "{key}");
    }
}

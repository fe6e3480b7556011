//! The brake for a large prune, and the events for deletions.

use std::ops::Range;

use ottla_plan::prune::Answers;
use ottla_plan::tenancy::Tenants;

use super::*;

pub(super) struct Site {
    pub(super) server: Server,
    pub(super) broker: Broker,
    tenants: Tenants,
}

pub(super) fn name(number: usize) -> String {
    format!("t{number:04}")
}

impl Site {
    /// Returns a cluster with this many KafkaTopics, whose topics have records.
    pub(super) async fn with(count: usize) -> Site {
        Site::with_tenants(count, &[]).await
    }

    /// Like [`Site::with`], and each tenant has that many too.
    async fn with_tenants(count: usize, tenants: &[&str]) -> Site {
        let spec = json!({
            "kafka": {"authorization": {"type": "simple"}},
            "entityOperator": {"topicOperator": {}, "userOperator": {}},
            "tenants": Vec::from_iter(tenants.iter().map(|tenant| json!({"namespace": tenant}))),
        });
        let kafka = json!({"metadata": {"name": "my-cluster", "namespace": NAMESPACE, "uid": "k"}, "spec": spec});
        let tenants = Tenants::of(&ottla_crds::raw::Kafka::new(NAMESPACE, "my-cluster", spec)).unwrap();
        let site = Site { server: Server::start().await, broker: Broker::start().await, tenants };
        site.broker.state().port = site.broker.address.rsplit(':').next().and_then(|port| port.parse().ok());
        site.server.state().fixed.insert("GET kafkas/my-cluster".to_owned(), kafka);
        site.operate(Answers::default(), site.apply(0..count)).await;
        site
    }

    /// Runs a new operator until `work` completes.
    pub(super) async fn operate(&self, prunes: Answers, work: impl Future<Output = ()>) {
        let (context, mut link) = (Arc::new(self.server.context()), link(&self.broker.address));
        link.topics = link.topics.map(|topics| TopicController { prunes, tenants: self.tenants.clone(), ..topics });
        context.clusters.learn(NAMESPACE, "my-cluster", link);
        tokio::select! {
            () = Box::pin(run(context, None, std::future::pending())) => panic!("the controller stopped unexpectedly"),
            done = tokio::time::timeout(Duration::from_secs(600), Box::pin(work)) => done.expect("it takes too long"),
        }
    }

    /// Applies a KafkaTopic in each namespace, and returns their names. They start with the prefixes of the tenants.
    fn apply_everywhere(&self, name: &str, annotations: &Value) -> Vec<String> {
        let owner = (NAMESPACE, name.to_owned());
        let places = self.tenants.namespaces().map(|tenant| (tenant, format!("{tenant}.{name}"))).chain([owner]);
        let apply = |(namespace, name): (&str, String)| {
            let labels = json!({names::CLUSTER_NAMESPACE: NAMESPACE});
            let metadata = json!({"namespace": namespace, "labels": labels, "annotations": annotations});
            self.server.state().apply(&name, &json!({"metadata": metadata, "spec": {"partitions": 1, "replicas": 1}}));
            name
        };
        places.map(apply).collect()
    }

    async fn apply(&self, numbers: Range<usize>) {
        let names = Vec::from_iter(numbers.flat_map(|number| self.apply_everywhere(&name(number), &Value::Null)));
        self.server.until(|state| names.iter().all(|name| is_ready(state, name))).await;
    }

    /// Returns once the operator has seen all earlier changes, and has finished a pass in each namespace since.
    pub(super) async fn catch_up(&self) {
        for _ in 0..2 {
            let marker = format!("marker-{}", self.server.state().version());
            let markers = self.apply_everywhere(&marker, &json!({names::MANAGED: "false"}));
            self.server.until(|state| markers.iter().all(|marker| state.condition(marker).0 == "True")).await;
        }
    }

    /// Deletes KafkaTopics whose names have this prefix, and returns when the operator has seen that.
    async fn delete(&self, prefix: &str, numbers: Range<usize>) {
        self.catch_up().await;
        numbers.for_each(|number| self.server.state().delete(&format!("{prefix}{}", name(number))));
        self.catch_up().await;
    }

    /// Deletes KafkaTopics, and returns when the operator has handled that.
    async fn prune(&self, numbers: Range<usize>) {
        self.delete("", numbers).await;
        wait_for_grace().await;
        self.catch_up().await;
    }

    fn topics(&self) -> usize {
        self.broker.state().topics.len()
    }

    /// Returns the name of the waiting prune, and the number of its topics.
    pub(super) fn waiting(&self) -> Option<(String, usize)> {
        let state = self.server.state();
        let summaries = Vec::from_iter(state.configs.iter().filter(|(name, _)| name.ends_with("-prune")));
        let entries = |key: &str| Vec::from_iter(summaries.iter().map(|(_, one)| one["data"][key].as_str().unwrap()));
        let count = entries("topics").into_iter().map(|count| count.parse::<usize>().unwrap()).sum();
        (0 < count).then(|| (Vec::from_iter(BTreeSet::from_iter(entries("prunes"))).join(","), count))
    }

    fn notes(&self, reason: &str) -> Vec<String> {
        let state = self.server.state();
        let events =
            state.published.iter().filter(|one| one["reason"] == reason && one["regarding"]["kind"] == "Kafka");
        events.map(|event| event["note"].as_str().unwrap().to_owned()).collect()
    }
}

fn approving(prune: &str) -> Answers {
    Answers { approved: [prune.to_owned()].into(), ..Answers::default() }
}

#[tokio::test]
async fn a_large_prune_waits_through_restarts_for_its_own_approval() {
    let site = Site::with(45).await;
    site.operate(Answers::default(), site.prune(0..23)).await;
    assert_eq!(site.topics(), 45);
    let (prune, count) = site.waiting().unwrap();
    let [note] = &site.notes("PruneWaiting")[..] else { panic!("one event is enough") };
    assert!(count == 23 && note.starts_with("23 topics wait") && note.contains(&format!("approve-prune={prune}`")));

    site.operate(approving("p0"), site.prune(0..0)).await;
    assert_eq!((site.topics(), site.waiting()), (45, Some((prune.clone(), 23))));

    // A client has recreated one topic, and a KafkaTopic returns together with the approval.
    site.broker.state().topics.remove(&name(0));
    site.broker.state().create(&name(0), BTreeMap::new());
    site.server.state().apply(&name(1), &json!({"spec": {}}));
    site.operate(approving(&prune), site.catch_up()).await;
    assert_eq!((site.topics(), site.waiting()), (24, None));
    assert!([0, 1].iter().all(|number| site.broker.state().topics.contains_key(&name(*number))));
    let [note] = &site.notes("TopicsDeleted")[..] else { panic!("one event is enough") };
    assert!(note.starts_with("Deleted 21 topics"), "{note}");

    site.operate(approving(&prune), site.prune(23..45)).await;
    assert_eq!((site.topics(), site.waiting().unwrap().1), (24, 22), "an approval that stays in Git approves nothing");
}

#[tokio::test]
async fn a_revert_cancels_a_prune_and_its_remainder_is_not_taken_for_a_small_one() {
    let site = Site::with(24).await;
    site.operate(Answers::default(), async {
        // A resource that is replaced just before the prune leaves twice, and its topic counts once.
        site.catch_up().await;
        site.server.state().delete(&name(0));
        site.apply(0..1).await;
        site.prune(0..21).await;
        assert_eq!(site.waiting().unwrap().1, 21);
        site.apply(0..19).await;
        site.prune(0..0).await;
        assert_eq!((site.topics(), site.waiting().unwrap().1), (24, 2));
        site.apply(19..21).await;
        site.catch_up().await;
        assert_eq!((site.topics(), site.waiting()), (24, None));
        site.prune(0..1).await;
    })
    .await;
    assert_eq!(site.topics(), 23);
}

#[tokio::test]
async fn the_batches_of_a_prune_add_up_and_a_late_one_voids_an_approval() {
    let site = Site::with(30).await;
    let mut first = String::new();
    site.operate(Answers::default(), async {
        site.prune(0..10).await;
        site.prune(10..22).await;
        assert_eq!((site.topics(), site.waiting().unwrap().1), (20, 12));
        first = site.waiting().unwrap().0;
        site.prune(22..24).await;
    })
    .await;
    // The prune goes on while no operator runs.
    site.server.state().delete(&name(24));
    site.operate(approving(&first), site.prune(0..0)).await;
    assert_eq!((site.topics(), site.waiting().unwrap().1), (20, 15));
}

#[tokio::test]
async fn a_prune_is_counted_whole_wherever_the_operator_is_killed() {
    let site = Site::with(30).await;
    site.operate(Answers::default(), site.delete("", 0..8)).await;
    (8..16).for_each(|number| site.server.state().delete(&name(number)));
    site.operate(Answers::default(), site.prune(16..24)).await;
    assert_eq!((site.topics(), site.waiting().unwrap().1), (30, 24));
}

#[tokio::test]
async fn a_prune_is_counted_whole_while_the_watch_lags() {
    let site = Site::with(30).await;
    site.operate(Answers::default(), async {
        site.catch_up().await;
        let unheard = Vec::from_iter((3..24).filter_map(|n| site.server.state().resources.remove_entry(&name(n))));
        site.prune(0..3).await;
        assert_eq!((site.topics(), site.waiting()), (30, None));
        site.server.state().resources.extend(unheard);
        site.prune(3..24).await;
    })
    .await;
    assert_eq!((site.topics(), site.waiting().unwrap().1), (30, 24));
}

#[tokio::test]
async fn resources_that_a_finalizer_holds_count_for_their_prune() {
    let site = Site::with(30).await;
    let held = json!({"metadata": {"finalizers": ["other/finalizer"], "deletionTimestamp": "2026-01-01T00:00:00Z"}});
    (0..24).for_each(|number| site.server.state().apply(&name(number), &held));
    site.operate(Answers::default(), site.prune(0..3)).await;
    assert_eq!((site.topics(), site.waiting().unwrap().1), (30, 3));
}

#[tokio::test]
async fn a_prune_that_takes_the_namespace_along_keeps_its_topics_and_asks_nothing() {
    let site = Site::with(20).await;
    site.server.state().metadata.insert("namespaces", json!({"deletionTimestamp": "2026-01-01T00:00:00Z"}));
    site.operate(Answers::default(), site.prune(0..20)).await;
    assert_eq!((site.topics(), site.waiting(), entries(&site.server.state())), (20, None, 0));
}

#[tokio::test]
async fn a_prune_of_several_small_tenants_waits_for_one_approval() {
    let site = Site::with_tenants(8, &["bank", "lab", "shop"]).await;
    site.operate(Answers::default(), async {
        for prefix in ["bank.", "lab.", "shop."] {
            site.delete(prefix, 0..8).await;
        }
        site.prune(0..0).await;
    })
    .await;
    let (prune, count) = site.waiting().unwrap();
    let [note] = &site.notes("PruneWaiting")[..] else { panic!("one event is enough") };
    assert!(note.starts_with("24 topics wait") && note.contains(&format!("approve-prune={prune}`")), "{note}");
    assert_eq!((site.topics(), count), (32, 24));
    site.operate(approving(&prune), site.catch_up()).await;
    assert_eq!((site.topics(), site.waiting()), (8, None));
}

#[tokio::test]
async fn a_tenant_that_has_at_most_half_of_the_topics_deletes_them_without_an_approval() {
    let site = Site::with_tenants(20, &["shop"]).await;
    site.operate(Answers::default(), async {
        site.delete("shop.", 0..20).await;
        site.prune(0..0).await;
    })
    .await;
    assert_eq!((site.topics(), site.waiting()), (20, None));
}

#[tokio::test]
async fn only_topics_with_records_count() {
    // The KafkaTopics, those that are pruned, the empty topics, and the topics that remain.
    for (count, pruned, empty, remaining) in [(21, 20, 0..1, 1), (40, 20, 0..0, 20), (40, 20, 39..40, 40)] {
        let site = Site::with(count).await;
        site.broker.state().empty = empty.map(name).collect();
        site.operate(Answers::default(), site.prune(0..pruned)).await;
        assert_eq!(site.topics(), remaining, "{pruned} of {count}");
    }
}

#[tokio::test]
async fn five_thousand_topics_wait_and_a_cancellation_releases_them() {
    let site = Site::with(0).await;
    let (context, cluster) = (site.server.context(), (NAMESPACE.to_owned(), "my-cluster".to_owned()));
    let origin = Origin::read(&context, &cluster, NAMESPACE, None).await.unwrap().unwrap();
    for number in 0..5000 {
        site.broker.state().create(&name(number), BTreeMap::new());
    }
    let topics = site.broker.state().topics.clone();
    let taken = topics.iter().map(|(name, topic)| (name.as_str(), name.as_str(), Control::Take(topic.id)));
    Record::load(&context, cluster, origin).await.unwrap().write(&context, taken).await.unwrap();

    site.operate(Answers::default(), site.prune(0..0)).await;
    let (prune, count) = site.waiting().unwrap();
    assert_eq!((count, site.server.state().published.len()), (5000, 1));
    site.operate(Answers { cancelled: [prune].into(), ..Answers::default() }, site.catch_up()).await;
    assert_eq!((site.topics(), site.waiting(), entries(&site.server.state())), (5000, None, 0));
}

#[tokio::test]
async fn each_deletion_says_how_its_topic_is_restored() {
    let site = Site::with(0).await;
    site.operate(Answers::default(), async {
        for (number, millis) in [7_200_000, 0].into_iter().enumerate() {
            let spec = json!({"spec": {"config": {ottla_config::trash::RETENTION: millis}}});
            site.server.state().apply(&name(number), &spec);
            site.prune(number..number + 1).await;
        }
    })
    .await;
    let [kept, erased] = &site.notes("TopicsDeleted")[..] else { panic!("each has an event") };
    let restore = "`kubectl ottla topics restore t0000 -n a --kafka my-cluster`";
    assert!(kept.contains("for 2 hours") && kept.ends_with(restore), "{kept}");
    assert!(erased.contains("only a backup can restore it"), "{erased}");
}

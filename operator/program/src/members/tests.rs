//! Tests of which resources are due, without a real watch or clock.

use kube::runtime::watcher::Event;
use ottla_plan::Access;
use serde_json::{Value, json};

use super::*;

type Topics = Members<ottla_crds::KafkaTopic, ()>;

fn topic(name: &str, cluster: &str, spec: &Value) -> CompactResource<ottla_crds::KafkaTopic> {
    let metadata = json!({"name": name, "namespace": "a", "uid": name, "labels": {"strimzi.io/cluster": cluster}});
    serde_json::from_value(json!({"metadata": metadata, "spec": spec})).unwrap()
}

/// Returns the members after an initial list of `topics`.
fn listed(topics: Vec<CompactResource<ottla_crds::KafkaTopic>>, now: Instant) -> Topics {
    let mut members = Topics::default();
    members.on_event(Event::Init, now);
    for topic in topics {
        members.on_event(Event::InitApply(topic), now);
        assert!(members.take(now).is_none(), "half a list tells nothing");
    }
    members.on_event(Event::InitDone, now);
    members
}

/// Runs all due batches, and returns the names in each.
fn work(members: &mut Topics, now: Instant) -> Vec<Vec<String>> {
    let mut batches = Vec::new();
    while let Some(batch) = members.take(now) {
        let gone = batch.gone.iter().map(|gone| format!("gone {}", gone.name()));
        let names: Vec<String> = batch.members.iter().map(|member| member.compact.name().to_owned()).collect();
        let next = names.iter().map(|name| (name.clone(), Duration::from_secs(100))).collect();
        batches.push(names.into_iter().chain(gone).collect());
        members.settle(Done { key: batch.key, memory: (), next, gone: Vec::new(), again: None }, now);
    }
    batches
}

#[test]
fn a_change_costs_one_topic_and_a_list_that_says_nothing_new_costs_none() {
    let now = Instant::now();
    let all = || (0..450).map(|number| topic(&format!("t{number:03}"), "one", &Value::Null)).collect::<Vec<_>>();
    let mut members = listed(all(), now);
    assert_eq!(work(&mut members, now).iter().map(Vec::len).collect::<Vec<_>>(), [200, 200, 50]);

    members.on_event(Event::Apply(topic("t007", "one", &json!({"partitions": 2}))), now);
    assert_eq!(work(&mut members, now), [["t007"]]);
    let mut told = topic("t007", "one", &json!({"partitions": 2}));
    told.meta_mut().resource_version = Some("8".to_owned());
    members.on_event(Event::Apply(told), now);
    assert_eq!(work(&mut members, now), Vec::<Vec<String>>::new(), "a status was written, probably by us");

    members.on_event(Event::Init, now);
    all().into_iter().for_each(|topic| members.on_event(Event::InitApply(topic), now));
    members.on_event(Event::InitDone, now);
    assert_eq!(work(&mut members, now), [["t007"]], "the only one that is not as it was");
    assert_eq!(members.next(), Some(now + Duration::from_secs(100)));
}

#[test]
fn one_pass_at_a_time_works_on_a_cluster_and_changes_meanwhile_are_not_lost() {
    let now = Instant::now();
    let mut members = listed(vec![topic("x", "one", &Value::Null), topic("y", "two", &Value::Null)], now);
    let first = members.take(now).unwrap();
    assert_eq!(members.take(now).unwrap().key.1, "two", "another cluster does not wait");
    members.on_event(Event::Apply(topic("x", "one", &json!({"partitions": 2}))), now);
    assert!(members.take(now).is_none());
    let next = vec![("x".to_owned(), Duration::from_secs(100))];
    members.settle(Done { key: first.key, memory: (), next, gone: Vec::new(), again: None }, now);
    assert_eq!(work(&mut members, now), [["x"]]);
}

#[test]
fn whoever_claims_the_same_topic_is_known_and_woken() {
    let now = Instant::now();
    let shared = json!({"topicName": "shared"});
    let mut members = listed(vec![topic("x", "one", &shared), topic("y", "one", &Value::Null)], now);
    work(&mut members, now);
    members.on_event(Event::Apply(topic("z", "one", &shared)), now);
    let batch = members.take(now).unwrap();
    let siblings =
        |member: &Member<ottla_crds::KafkaTopic>| member.siblings.iter().map(|other| other.name().to_owned()).collect();
    let seen: Vec<(&str, Vec<String>)> =
        batch.members.iter().map(|member| (member.compact.name(), siblings(member))).collect();
    assert_eq!(seen, [("x", vec!["z".to_owned()]), ("z", vec!["x".to_owned()])]);
    members.settle(Done { key: batch.key, memory: (), next: Vec::new(), gone: Vec::new(), again: None }, now);
    members.on_event(Event::Delete(topic("x", "one", &Value::Null)), now);
    assert_eq!(work(&mut members, now), [["z"]], "the heir");
}

#[test]
fn departed_resources_are_due_after_the_grace_period_however_they_left() {
    let now = Instant::now();
    let names = ["deleted", "moved", "replaced", "unlisted"];
    let mut members = listed(names.iter().map(|name| topic(name, "one", &Value::Null)).collect(), now);
    work(&mut members, now);
    members.on_event(Event::Delete(topic("deleted", "one", &Value::Null)), now);
    members.on_event(Event::Apply(topic("moved", "two", &Value::Null)), now);
    let mut replaced = topic("replaced", "one", &Value::Null);
    replaced.meta_mut().uid = Some("another".to_owned());
    members.on_event(Event::Init, now);
    members.on_event(Event::InitApply(replaced), now);
    members.on_event(Event::InitApply(topic("moved", "two", &Value::Null)), now);
    members.on_event(Event::InitDone, now);
    assert_eq!(work(&mut members, now), [["replaced"], ["moved"]]);
    let links = BTreeMap::from([(
        ("a".to_owned(), "one".to_owned()),
        Arc::new(Link::new(Access::plaintext("a:1"), None, true)),
    )]);
    members.follow(&links, now);
    assert_eq!(work(&mut members, now), [["replaced"]], "a change of the cluster does not shorten the time");
    let gone = work(&mut members, now + GRACE);
    assert_eq!(gone, [["gone deleted", "gone moved", "gone replaced", "gone unlisted"]]);
    assert_eq!(members.uids(&("a".to_owned(), "one".to_owned())), BTreeSet::from(["another".to_owned()]));
}

#[test]
fn a_prune_or_a_revert_that_arrives_slowly_is_handed_out_whole() {
    let (mut now, step) = (Instant::now(), GRACE - Duration::from_secs(1));
    let numbered = |number: usize| topic(&format!("t{number:04}"), "one", &Value::Null);
    let gone =
        |members: &mut Topics, now| work(members, now).concat().iter().filter(|it| it.starts_with("gone")).count();
    let mut members = listed((0..1300).map(numbered).collect(), now);
    let link = Arc::new(Link::new(Access::plaintext("a:1"), None, true));
    members.follow(&BTreeMap::from([(("a".to_owned(), "one".to_owned()), link)]), now);
    for number in 0..1100 {
        members.on_event(Event::Delete(numbered(number)), now);
        if number % 100 == 99 {
            now += step;
            assert_eq!(gone(&mut members, now), 0);
        }
    }
    members.on_event(Event::Apply(numbered(0)), now);
    assert_eq!(gone(&mut members, now + step), 0);
    now += GRACE;
    assert_eq!(gone(&mut members, now), 1100);

    let began = now;
    let mut endless = (1100..1300).map(|number| {
        members.on_event(Event::Delete(numbered(number)), now);
        now += step;
        (gone(&mut members, now), now - began)
    });
    let (_, waited) = endless.find(|(count, _)| 0 < *count).unwrap();
    assert!((POSTPONED_MAX..=POSTPONED_MAX + GRACE + step).contains(&waited), "{waited:?}");
}

#[test]
fn a_deletion_postpones_those_of_its_cluster_in_other_namespaces() {
    let (now, step) = (Instant::now(), GRACE - Duration::from_secs(1));
    let link = Arc::new(Link::new(Access::plaintext("a:1"), None, true));
    // Each watched namespace has a queue of its own.
    let mut queues = [now, now + step].map(|deleted_at| {
        let mut members = listed(vec![topic("x", "one", &Value::Null)], now);
        members.follow(&BTreeMap::from([(("a".to_owned(), "one".to_owned()), Arc::clone(&link))]), now);
        work(&mut members, now);
        members.on_event(Event::Delete(topic("x", "one", &Value::Null)), deleted_at);
        members
    });
    assert_eq!(queues[0].next(), Some(now + step + GRACE));
    assert_eq!(work(&mut queues[0], now + step + GRACE), [["gone x"]]);
}

#[test]
fn only_resources_of_a_changed_cluster_are_due() {
    let now = Instant::now();
    let mut members = listed(vec![topic("x", "one", &Value::Null), topic("y", "two", &Value::Null)], now);
    let link = || Arc::new(Link::new(Access::plaintext("a:1"), None, true));
    let key = |cluster: &str| ("a".to_owned(), cluster.to_owned());
    let mut links = BTreeMap::from([(key("one"), link()), (key("two"), link())]);
    members.follow(&links, now);
    work(&mut members, now);
    members.follow(&links, now);
    assert_eq!(work(&mut members, now), Vec::<Vec<String>>::new());
    links.insert(key("two"), link());
    links.insert(key("empty"), link());
    members.follow(&links, now);
    assert_eq!(work(&mut members, now), [vec![], vec!["y"]], "a cluster without resources may have lost them");
    links.clear();
    members.follow(&links, now);
    assert_eq!(work(&mut members, now), [vec![], vec!["x"], vec!["y"]]);
}

//! Resources that would damage each other: which of two is refused, and what it is told.

use ottla_connect_plan::validate;
use ottla_crds::Kind;
use ottla_plan::Settings;
use ottla_plan::platform::Platform;
use serde_json::{Value, json};

use crate::support::{lines, merge, minimal, resource};

/// Returns the findings about conflicts for each of two resources. The first is older, and has the later name.
fn check(mut older: Value, mut newer: Value) -> [String; 2] {
    merge(&mut older, &json!({"metadata": {"name": "older", "creationTimestamp": "2026-01-01T00:00:00Z"}}));
    merge(&mut newer, &json!({"metadata": {"name": "newer", "creationTimestamp": "2026-01-02T00:00:00Z"}}));
    let both = [&resource(&older), &resource(&newer)];
    both.map(|resource| {
        let text = lines(&validate::workers(resource, &both, &Platform::Kubernetes, &Settings::default()).1);
        text.lines().filter(|line| !line.contains("DeprecatedObjects")).collect()
    })
}

/// Returns the findings of the newer resource. The older one must have none.
fn of_newer(older: Value, newer: Value) -> String {
    let [of_older, of_newer] = check(older, newer);
    assert_eq!(of_older, "");
    of_newer
}

fn connect(fragment: &str) -> Value {
    minimal(Kind::KafkaConnect, fragment)
}

/// Returns a mirror with a group and topics of its own.
fn mirror(id: &str, [source, target]: [&str; 2], topics: &str, keeps_names: bool) -> Value {
    let policy = if keeps_names { "Identity" } else { "Default" };
    let mut mirror = minimal(Kind::KafkaMirrorMaker2, "{}");
    let spec = json!({
        "target": {
            "alias": "target",
            "bootstrapServers": format!("{target}-kafka-bootstrap:9092"),
            "groupId": id,
            "configStorageTopic": format!("__{id}-configs"),
            "offsetStorageTopic": format!("__{id}-offsets"),
            "statusStorageTopic": format!("__{id}-status"),
        },
        "mirrors": [{
            "source": {"alias": "source", "bootstrapServers": format!("{source}-kafka-bootstrap:9092")},
            "topicsPattern": topics,
            "sourceConnector": {"config": {
                "replication.policy.class": format!("org.apache.kafka.connect.mirror.{policy}ReplicationPolicy"),
            }},
        }],
    });
    merge(&mut mirror["spec"], &spec);
    mirror
}

#[test]
fn workers_conflict_only_on_the_same_cluster() {
    for (fragment, conflicts) in [
        ("{}", true),
        ("spec: {bootstrapServers: 'West-kafka-bootstrap.streams.svc.cluster.local:9093'}", true),
        ("{metadata: {namespace: other}, spec: {bootstrapServers: 'a:1,west-kafka-brokers.streams:9092'}}", true),
        ("metadata: {namespace: other}", false),
        ("spec: {bootstrapServers: 'east-kafka-bootstrap:9092'}", false),
        ("spec: {groupId: a, configStorageTopic: b, offsetStorageTopic: c, statusStorageTopic: d}", false),
        ("spec: {groupId: a, configStorageTopic: b, offsetStorageTopic: c}", true),
        ("spec: {replicas: 0}", false),
    ] {
        let findings = of_newer(connect("{}"), connect(fragment));
        assert_eq!(findings.starts_with("refused ResourceConflict"), conflicts, "{fragment}: {findings}");
    }
    let on_port = |port: u16| connect(&format!("spec: {{bootstrapServers: 'localhost:{port}'}}"));
    assert_eq!(of_newer(on_port(9092), on_port(9192)), "");
    assert_eq!(of_newer(connect("spec: {replicas: 0}"), connect("{}")), "");
    let still_running = connect("{spec: {replicas: 0}, status: {replicas: 3}}");
    assert!(of_newer(still_running, connect("{}")).starts_with("refused ResourceConflict"));
}

#[test]
fn an_edit_does_not_push_aside_a_resource_that_runs() {
    let state = |generation: i64, condition: &str| {
        connect(&format!(
            "{{metadata: {{generation: {generation}}}, status: {{observedGeneration: 1, conditions: [{condition}]}}}}"
        ))
    };
    let (ready, lost) = ("{type: Ready}", "{type: NotReady, reason: ResourceConflict}");
    let refused = |older: Value, newer: Value| check(older, newer).map(|findings| !findings.is_empty());
    assert_eq!(refused(state(2, ready), state(1, ready)), [true, false]);
    // Once the older resource has lost, an edit of the winner does not reverse that.
    assert_eq!(refused(state(1, lost), state(2, ready)), [true, false]);
    assert_eq!(refused(state(2, ready), state(1, lost)), [false, true]);
    assert_eq!(refused(state(1, ready), state(1, ready)), [false, true]);
    let paused = "{type: ReconciliationPaused, status: 'True'}";
    assert_eq!(refused(state(1, paused), state(1, ready)), [true, false]);
    assert_eq!(refused(state(2, ready), state(1, paused)), [false, true], "it has never had workers");
    let mut running = state(1, paused);
    running["status"]["replicas"] = json!(1);
    assert_eq!(refused(state(2, ready), running), [true, false]);
}

#[test]
fn a_reverse_mirror_waits_until_the_other_has_really_stopped() {
    let mut there = mirror("one", ["east", "west"], ".*", true);
    there["spec"]["mirrors"][0]["sourceConnector"]["state"] = json!("stopped");
    for (state, is_refused) in [("RUNNING", true), ("STOPPED", false)] {
        let connector = json!({"name": "source->target.MirrorSourceConnector", "connector": {"state": state}});
        there["status"] = json!({"replicas": 1, "connectors": [connector]});
        let findings = of_newer(there.clone(), mirror("two", ["west", "east"], ".*", true));
        assert_eq!(findings.contains("back and forth"), is_refused, "{findings}");
    }
}

#[test]
fn opposite_mirrors_fail_back_only_as_a_pair() {
    for keeps_names in [true, false] {
        let one_way = |id: &str, clusters: [&str; 2], [source, target, home]: [&str; 3]| {
            let mut mirror = mirror(id, clusters, "orders", keeps_names);
            mirror["spec"]["target"]["alias"] = json!(target);
            let entry =
                json!({"source": {"alias": source}, "sourceConnector": {"config": {"ottla.failback.to": home}}});
            merge(&mut mirror["spec"]["mirrors"][0], &entry);
            mirror
        };
        for (there, is_refused) in
            [(["e", "w", "e"], false), (["e", "w", ""], true), (["e", "w", "w"], true), (["e", "x", "e"], true)]
        {
            let back = one_way("two", ["west", "east"], ["w", "e", "e"]);
            let findings = of_newer(one_way("one", ["east", "west"], there), back);
            assert_eq!(findings.contains("the same two aliases"), is_refused, "{there:?}: {findings}");
            assert_eq!(findings.is_empty(), !is_refused, "{findings}");
        }
    }
}

#[test]
fn mirrors_of_different_topics_or_under_different_names_do_not_conflict() {
    let there = |topics: &str, keeps_names: bool| mirror("one", ["east", "west"], topics, keeps_names);
    let mut excluding = there(".*", true);
    excluding["spec"]["mirrors"][0]["topicsExcludePattern"] = json!("west-.*");
    let mut stopped = there(".*", true);
    stopped["spec"]["mirrors"][0]["sourceConnector"]["state"] = json!("stopped");
    for (older, newer) in [
        (there("orders.*", false), mirror("two", ["east", "west"], "payments,refunds", false)),
        (there(".*", false), mirror("two", ["east", "west"], ".*", true)),
        (there(".*", true), mirror("two", ["east", "north"], ".*", true)),
        (there(".*", false), mirror("two", ["west", "east"], ".*", false)),
        (excluding, mirror("two", ["west", "east"], "west-.*", true)),
        (stopped, mirror("two", ["west", "east"], ".*", true)),
    ] {
        assert_eq!(of_newer(older, newer), "");
    }
}

#[test]
fn a_conflict_names_the_other_resource_the_cause_and_the_remedy() {
    let there = |topics: &str, keeps_names: bool| mirror("one", ["east", "west"], topics, keeps_names);
    let mut twice = there("orders", true);
    let mut second = twice["spec"]["mirrors"][0].clone();
    second["source"]["alias"] = json!("again");
    twice["spec"]["mirrors"].as_array_mut().unwrap().push(second);
    let findings = [
        of_newer(there(".*", false), connect("spec: {groupId: one, offsetStorageTopic: __one-status}")),
        of_newer(there(".*", false), mirror("two", ["east", "west"], r"payments|shop\.orders-[0-9]+", false)),
        of_newer(there("orders", false), mirror("two", ["north", "west"], ".*", false)),
        of_newer(there("orders", true), mirror("two", ["north", "west"], ".*", true)),
        of_newer(there("orders.*", true), mirror("two", ["west", "east"], ".*", true)),
        of_newer(minimal(Kind::KafkaMirrorMaker, "{}"), there("orders", true)),
        of_newer(connect("{}"), twice),
    ];
    assert!(findings.iter().all(|text| text.contains("ResourceConflict")), "{findings:#?}");
    insta::assert_snapshot!("conflicts", findings.join("\n"));
}

#[test]
fn a_mirror_does_not_write_to_storage_topics() {
    let copied = |topics: &str, other: &str| {
        let mut own = mirror("one", ["east", "west"], topics, true);
        own["spec"]["target"]["offsetStorageTopic"] = json!("own.offsets");
        let (own, other) = (resource(&own), resource(&connect(other)));
        let (workers, findings) = validate::workers(&own, &[&other], &Platform::Kubernetes, &Settings::default());
        let settings = ottla_mirroring::Settings::parse(&workers.unwrap().connectors[0].config).unwrap();
        let names = ["own.offsets", "own-offsets", "connect-cluster-offsets", "a.replica"];
        let names: Vec<&str> = names.into_iter().filter(|name| settings.mirrored_name(name).is_some()).collect();
        (names.join(" "), lines(&findings).contains("does not copy the topic connect-cluster-offsets"))
    };
    let (standby, elsewhere) = ("spec: {replicas: 0}", "spec: {bootstrapServers: 'north:9092'}");
    assert_eq!(copied(".*", "{}"), ("own-offsets".to_owned(), true));
    assert_eq!(copied(".*", standby), ("own-offsets".to_owned(), true));
    assert_eq!(copied(".*", elsewhere), ("own-offsets connect-cluster-offsets".to_owned(), false));
    assert_eq!(copied("connect-cluster-offsets", "{}"), (String::new(), true));
    assert_eq!(copied("connect-cluster-offsets", standby), ("connect-cluster-offsets".to_owned(), false));
}

//! The grants of a cluster, and the topics and users that they admit. `tests/kubernetes` has them with a real broker.

use ottla_crds::Marker;
use ottla_crds::raw::{Kafka, KafkaTopic, KafkaUser, RawResource};
use ottla_model::tenancy::TENANTS;
use ottla_model::{ObjectKind, names};
use ottla_plan::model::TopicController;
use ottla_plan::tenancy::Tenants;
use ottla_plan::topics::replicas::Change;
use ottla_plan::topics::tenant::plan_served_topic;
use ottla_plan::topics::usage::Usage;
use ottla_plan::topics::{Control, ObservedTopic, TopicCommand, plan_topic};
use ottla_plan::users::UserChange;
use ottla_plan::users::tenant::confine;
use ottla_vocabulary::Uuid;
use serde_json::{Value, json};

use crate::support::users::{Cluster, words};
use crate::support::{NOW, Namespace, built, messages, smallest, with};

fn yaml(text: &str) -> Value {
    serde_yaml::from_str(text).expect("it is YAML")
}

fn granting(tenants: &str) -> Kafka {
    let mut kafka = with(&smallest(), "/tenants", yaml(tenants));
    kafka.spec.json_mut()["kafka"]["authorization"] = yaml("{type: simple, superUsers: [CN=root, CN=shop/boss]}");
    kafka.spec.json_mut()["entityOperator"] = yaml("{topicOperator: {}, userOperator: {secretPrefix: db-}}");
    kafka
}

fn controller(tenants: &str) -> TopicController {
    TopicController { tenants: Tenants::of(&granting(tenants)).expect("they are valid"), ..TopicController::default() }
}

fn cluster(tenants: &str) -> Cluster {
    let controller = Namespace::default().plan(&granting(tenants), &[]).users.expect("it is accepted");
    Cluster { controller, ..Cluster::default() }
}

fn resource<K: Marker>(namespace: &str, name: &str, spec: &str) -> RawResource<K> {
    let mut resource = RawResource::new(namespace, name, yaml(spec));
    resource.metadata.generation = Some(1);
    resource.metadata.uid = Some(name.to_owned());
    resource.metadata.labels =
        Some(names::keys([(names::CLUSTER, "my-cluster"), (names::CLUSTER_NAMESPACE, "streams")]));
    resource
}

/// Asserts that a status has a message with this text, or none at all if the text is empty.
#[track_caller]
fn assert_says(status: Option<Value>, expected: &str) {
    let found = status.map(|status| messages(&status).concat()).unwrap_or_default();
    assert!(found.contains(expected) && found.is_empty() == expected.is_empty(), "{found:?} lacks {expected:?}");
}

#[test]
fn grants_that_cannot_keep_tenants_apart_are_refused() {
    let check = |kafka: Kafka, expected: &str| {
        let plan = Namespace::default().plan(&kafka, &[]);
        assert!(!plan.refusals.is_empty() && Tenants::of(&kafka).is_none(), "{expected}");
        assert_says(Some(plan.status), expected);
    };
    for (tenants, expected) in [
        ("[{namespace: a}, {namespace: a, prefix: b.}]", "[1].namespace must be unique"),
        ("[{namespace: b, prefix: a.b.}, {namespace: a-b}, {namespace: a}]", "[0].prefix must not overlap"),
        ("[{namespace: a}, {namespace: b, prefix: a_}]", "[1].prefix must not overlap"),
        ("[{namespace: a, prefix: ''}]", "[0].prefix must be"),
        ("[{namespace: a, prefix: __}]", "[0].prefix must be"),
        ("[{namespace: a, prefix: shop}]", "[0].prefix must be"),
        ("[{namespace: '*'}]", "[0].namespace must be"),
        ("[{namespace: streams}]", "[0].namespace must be"),
        ("[{namespace: a, maxPartition: 1}]", "did you mean maxPartitions?"),
        ("[{namespace: a, maxStorage: 1GB}]", "maxStorage must be a quantity"),
        ("[{namespace: a, maxStorage: 1Gi, allowTopicAdmin: true}]", "maxStorage cannot be enforced"),
        ("[{namespace: a, topicConfig: [{name: retention}]}]", "must name a setting"),
        ("[{namespace: a, topicConfig: [{name: cleanup.policy, max: 1}]}]", "is no number"),
        ("[{namespace: a, topicConfig: [{name: segment.ms, min: 2, max: 1}]}]", "a min of at most 1"),
        ("{namespace: a}", "spec.tenants must be"),
    ] {
        check(granting(tenants), expected);
    }
    for (pointer, value, expected) in [
        ("/kafka/authorization", "null", "enforce ACLs"),
        ("/kafka/authorization/superUsers", "[ANONYMOUS]", "remove ANONYMOUS"),
        ("/kafka/config", "{allow.everyone.if.no.acl.found: true}", "deny by default"),
        ("/entityOperator/userOperator", "null", "needs spec.entityOperator.userOperator"),
        ("/entityOperator/topicOperator", "{watchedNamespace: b}", "without another watchedNamespace"),
    ] {
        check(with(&granting("[{namespace: a}]"), pointer, yaml(value)), expected);
    }
}

#[test]
fn an_annotation_grants_the_same_and_a_slip_in_it_withdraws_nothing() {
    let (grants, mut kafka) = ("- {namespace: shop, maxStorage: 1Gi, maxUsers: 3}", granting("null"));
    kafka.metadata.annotations.get_or_insert_default().insert(TENANTS.to_owned(), grants.to_owned());
    assert_eq!(Tenants::of(&with(&kafka, "/tenants", json!([]))), None, "it has both");
    let (namespace, mut kafka) = built(&kafka);
    for slip in ["[{", "- {namespace: shop, maxUser: 3}"] {
        kafka.metadata.annotations.get_or_insert_default().insert(TENANTS.to_owned(), slip.to_owned());
        let plan = namespace.plan(&kafka, &[]);
        assert_eq!(plan.users.unwrap().tenants, controller(grants).tenants);
        assert_says(Some(plan.status), "metadata.annotations[\"ottla.io/tenants\"]");
    }
}

#[test]
fn a_grant_restarts_no_pod() {
    let (mut namespace, kafka) = built(&granting("null"));
    let plans = namespace.converge(&mut with(&kafka, "/tenants", yaml("[{namespace: shop}]")), &mut []);
    assert_eq!(crate::support::restarted(&plans), [""; 0]);
}

#[test]
fn metrics_are_closed_to_other_namespaces_unless_published_and_even_then_to_tenants() {
    let tenants = "[{namespace: shop}, {namespace: bank}]";
    for (tenants, is_published, scraper, expected) in [
        ("[]", false, None, "{operator: In, values: [kafka, ottla]}"),
        (tenants, false, None, "{operator: In, values: [kafka, ottla]}"),
        ("[]", true, None, "null"),
        (tenants, true, None, "{operator: NotIn, values: [bank, shop]}"),
        ("[]", false, Some("monitoring"), "{operator: In, values: [monitoring]}"),
        (tenants, true, Some("monitoring"), "{operator: In, values: [monitoring]}"),
    ] {
        let (mut namespace, mut kafka) = (Namespace::default(), granting(tenants));
        namespace.settings.metrics_namespaces.extend(scraper.map(str::to_owned));
        if is_published {
            kafka = with(&kafka, "/kafka/metricsConfig", yaml("{type: strimziMetricsReporter}"));
        }
        let mut expected = yaml(&expected.replace("kafka", kafka.namespace()));
        if !expected.is_null() {
            expected["key"] = json!("kubernetes.io/metadata.name");
            expected["values"].as_array_mut().unwrap().sort_by_key(Value::to_string);
            expected = json!([{"namespaceSelector": {"matchExpressions": [expected]}}]);
        }
        let objects = namespace.plan(&kafka, &[]).objects;
        let policy = objects.iter().find(|object| object.key.kind == ObjectKind::NetworkPolicy).unwrap();
        let mut rules = policy.body["spec"]["ingress"].as_array().unwrap().iter();
        assert_eq!(rules.find(|rule| rule["ports"][0]["port"] == 9404).unwrap()["from"], expected);
    }
}

#[test]
fn a_topic_stays_within_the_names_and_settings_of_its_namespace() {
    let listed = "[{name: retention.ms, max: 1000}, {name: min.insync.replicas, min: 2}, {name: flush.ms}]";
    let controller = controller(&format!("[{{namespace: shop, topicConfig: {listed}}}, {{namespace: bank}}]"));
    for (namespace, spec, expected) in [
        ("shop", "{config: {retention.ms: 1000, flush.ms: 1, min.insync.replicas: 2}}", ""),
        ("shop", "{config: {retention.ms: 1000}}", "min.insync.replicas\"] is missing"),
        ("shop", "{topicName: bank.a}", "spec.topicName must start with \"shop.\""),
        ("shop", "{topicName: shop_a}", "must start with"),
        ("shop", "{topicName: __consumer_offsets}", "must start with"),
        ("shop", "{config: {retention.ms: -1}}", "must be at most 1000"),
        ("shop", "{config: {min.insync.replicas: 1}}", "must be at least 2"),
        ("shop", "{config: {segment.ms: 1}}", "must be at least 600000"),
        ("shop", "{config: {min.cleanable.dirty.ratio: 0d}}", "in this namespace"),
        ("shop", "{config: {remote.storage.enable: true}}", "is not granted"),
        ("shop", "{config: {diskless.enable: true}}", "is not granted"),
        ("shop", "{config: {file.delete.delay.ms: 99999999999}}", "is not granted"),
        ("bank", "{}", "metadata.name must start with \"bank.\""),
        ("other", "{}", "has no grant for the namespace other"),
        ("streams", "{}", "must not have the prefix of the tenant shop"),
    ] {
        let mut topic: KafkaTopic = resource(namespace, "shop.a", spec);
        topic.status = json!({"topicId": Uuid([7; 16]).to_string()}).into();
        let plan = plan_served_topic(&topic, &[], None, &controller, NOW);
        assert_eq!((plan.depends_on_topic, plan.has_changes()), (expected.is_empty(), expected.is_empty()), "{spec}");
        assert!(!matches!(plan.control, Control::Take(_)), "{spec}: the id in the status counts");
        assert_says(plan.status, expected);
    }
}

#[test]
fn a_tenant_may_be_granted_diskless_topics() {
    let controller = controller("[{namespace: shop, topicConfig: [{name: diskless.enable}]}]");
    let topic = resource("shop", "shop.a", "{config: {diskless.enable: true}}");
    let config = names::keys([("diskless.enable", "true")]);
    let create = TopicCommand::Create { partitions: None, replication_factor: None, config };
    assert_eq!(plan_served_topic(&topic, &[], None, &controller, NOW).commands, [create]);
}

#[test]
fn a_tenant_needs_a_grant_to_change_the_protection_or_the_trash_and_never_gets_the_trail() {
    for (key, value) in [("ottla.deletion.protection", "false"), ("ottla.trash.retention.ms", "0")] {
        let granted = format!("[{{namespace: shop, topicConfig: [{{name: {key}}}]}}]");
        for (tenants, expected) in [("[{namespace: shop}]", "is not granted"), (granted.as_str(), "")] {
            let topic = resource("shop", "shop.a", &format!("{{config: {{{key}: {value}}}}}"));
            assert_says(plan_served_topic(&topic, &[], None, &controller(tenants), NOW).status, expected);
        }
    }
    let trail = resource("shop", "trail", "{topicName: __ottla_audit}");
    let plan = plan_served_topic(&trail, &[], None, &controller("[{namespace: shop, allowTopicAdmin: true}]"), NOW);
    assert!(!plan.has_changes() && plan.control == Control::Release, "{plan:?}");
}

#[test]
fn a_tenant_cannot_remove_a_setting_that_it_could_not_set() {
    let config = names::keys([("confluent.value.schema.validation", "true"), ("segment.ms", "1")]);
    let observed = ObservedTopic { id: Uuid::default(), partitions: 1, replication_factors: [1].into(), config };
    let plan = plan_served_topic(
        &resource("shop", "shop.a", "{}"),
        &[],
        Some(&observed),
        &controller("[{namespace: shop}]"),
        NOW,
    );
    assert_eq!(plan.commands, [TopicCommand::Configure { set: [].into(), remove: ["segment.ms".to_owned()].into() }]);
}

#[test]
fn tenants_get_no_credentials_until_the_last_broker_checks_rights() {
    let wanted = with(&granting("[{namespace: shop}]"), "/kafka/replicas", json!(3));
    let (mut namespace, mut kafka) = built(&with(&smallest(), "/kafka/replicas", json!(3)));
    crate::support::write(&mut kafka, &wanted);
    let plans = namespace.converge(&mut kafka, &mut []);
    let mut cluster = Cluster::default();
    let first = plans.iter().position(|plan| {
        cluster.controller = plan.users.clone().unwrap();
        cluster.plan(&resource("shop", "app", "authentication: {type: scram-sha-512}")).secret.is_some()
    });
    assert_eq!(crate::support::restarted(&plans[..first.unwrap()]).len(), 3);
}

#[test]
fn a_tenant_is_not_told_whose_partition_its_replicas_wait_for() {
    let pending = || Change::Pending("bank.a-0 is below min.insync.replicas".to_owned());
    assert_eq!(pending().shown_to(&resource("streams", "a", "{}")), pending());
    assert!(!format!("{:?}", pending().shown_to(&resource("shop", "shop.a", "{}"))).contains("bank"));
}

#[test]
fn only_growth_beyond_a_cap_is_refused() {
    let controller = controller("[{namespace: shop, maxPartitions: 6, maxStorage: 12Mi}]");
    let sized = |partitions: i32, replicas: i16, mebibytes: i64| {
        let config =
            format!("cleanup.policy: delete, segment.bytes: 1048576, retention.bytes: {}", (mebibytes - 1) << 20);
        format!("{{partitions: {partitions}, replicas: {replicas}, config: {{{config}}}}}")
    };
    // The spec from which `shop.a` was created, and the topic and the spec that are asked for.
    for (present, name, spec, expected) in [
        (sized(2, 1, 2), "shop.b", sized(4, 1, 2), ""),
        (sized(2, 1, 2), "shop.b", sized(5, 1, 1), "within 6 partitions (got 5, for a total of 7)"),
        (sized(2, 1, 2), "shop.a", sized(6, 1, 2), ""),
        (sized(2, 1, 2), "shop.a", sized(i32::MAX, i16::MAX, 0), "within 6 partitions"),
        (sized(2, 1, 2), "shop.a", sized(2, 4, 2), "within 12582912 bytes"),
        (sized(2, 1, 2), "shop.a", sized(2, 1, 7), "within 12582912 bytes"),
        (sized(2, 1, 6), "shop.a", sized(4, 1, 3), "within 12582912 bytes"),
        (sized(2, 1, 2), "shop.a", sized(2, 1, 0), "must have retention.bytes"),
        (sized(2, 1, 2), "shop.a", "{}".to_owned(), "must have retention.bytes"),
        (sized(2, 1, 2), "shop.a", sized(2, 1, 2).replace("delete", "compact"), "must have retention.bytes"),
        (sized(2, 1, 2), "shop.b", "{}".to_owned(), "spec.partitions is missing"),
        (sized(2, 1, 2), "shop.b", "{partitions: 1}".to_owned(), "spec.replicas is missing"),
        (sized(2, 1, 0), "shop.b", sized(1, 1, 1), "the topic shop.a has no bound"),
        (sized(2, 1, 1).replace("1048576", "2097152"), "shop.a", sized(2, 1, 1), "must stay at least 2097152"),
        (sized(9, 1, 0), "shop.a", sized(9, 1, 9), ""),
    ] {
        let creation = plan_topic(&resource("shop", "shop.a", &present), &[], None, NOW).commands.remove(0);
        let TopicCommand::Create { partitions: Some(partitions), config, .. } = creation else { panic!("{present}") };
        let present = ObservedTopic { id: Uuid::default(), partitions, replication_factors: [1].into(), config };
        let (topic, observed) = (resource("shop", name, &spec), (name == "shop.a").then_some(&present));
        let (plan, mut usage) = (plan_topic(&topic, &[], observed, NOW), Usage::default());
        usage.add("shop.a", &present);
        let refusal = usage.reserve(controller.tenants.get("shop").unwrap(), &topic, observed, &plan, NOW);
        assert!(
            plan.has_changes()
                && refusal.as_ref().is_none_or(|plan| !plan.has_changes() && plan.control == Control::Keep),
            "{spec}"
        );
        assert_says(refusal.and_then(|plan| plan.status), expected);
    }
}

fn allowing(target: &str, operations: &str) -> String {
    format!("authorization: {{type: simple, acls: [{{resource: {{type: {target}}}, operations: [{operations}]}}]}}")
}

#[test]
fn a_user_gets_nothing_if_it_asks_for_more_than_its_grant() {
    let mut cluster = cluster("[{namespace: shop, quotas: {producerByteRate: 100}}]");
    let check = |cluster: &Cluster, user: KafkaUser, expected: &str| {
        let plan = cluster.plan(&user);
        assert_eq!((plan.change, plan.secret), (UserChange::default(), None), "{expected}");
        assert_says(plan.status, expected);
    };
    for (spec, expected) in [
        (allowing("topic, name: '*'", "Read"), "acls[0].resource.name must start with \"shop.\""),
        (allowing("topic, name: shop, patternType: prefix", "Read"), "must start with"),
        (allowing("group, name: bank.a", "Read"), "must start with"),
        (allowing("transactionalId, name: bank.a", "Write"), "must start with"),
        (allowing(&format!("group, name: shop.{}", "a".repeat(245)), "Read"), "at most 249 bytes"),
        (allowing("topic, name: shop.a", "Read, Create"), "(got Create)"),
        (allowing("topic, name: shop.a", "Alter"), "(got Alter)"),
        (allowing("topic, name: shop.a", "AlterConfigs"), "(got AlterConfigs)"),
        (allowing("topic, name: shop.a", "All"), "(got All)"),
        (allowing("group, name: shop.a", "AlterConfigs"), "(got AlterConfigs)"),
        (allowing("cluster", "Describe"), "(got Describe)"),
        (allowing("topic, name: shop.a", &"Read,".repeat(201)), "at most 200 operations"),
        ("quotas: {producerByteRate: 101}".to_owned(), "producerByteRate must be at most 100"),
        ("quotas: {consumerByteRate: 1}".to_owned(), "consumerByteRate is not granted"),
        ("authentication: {type: tls, validityDays: 366}".to_owned(), "validityDays must be at most 365"),
    ] {
        check(&cluster, resource("shop", "app", &spec), expected);
    }
    let certified = "authentication: {type: tls}";
    check(&cluster, resource("shop", "boss", certified), "must not name a super user");
    check(&cluster, resource("shop", &"a".repeat(60), certified), "65 characters with its namespace");
    check(&cluster, resource("bank", "app", certified), "has no grant for the namespace bank");
    cluster.has_authorizer = false;
    check(&cluster, resource("shop", "app", certified), "check no rights yet");
}

#[test]
fn a_user_has_its_namespace_in_its_name_and_loses_what_a_narrower_grant_lacks() {
    let mut cluster = cluster("[{namespace: shop, allowTopicAdmin: true, quotas: {producerByteRate: 100}}]");
    let spec = format!("{{authentication: {{type: tls}}, {}}}", allowing("topic, name: shop.a", "Read, Create"));
    let mut user = resource("shop", "root", &spec);
    cluster.settle(&mut user);
    assert_eq!([&user.status.json()["username"], &user.status.json()["secret"]], ["CN=shop/root", "root"]);
    assert_eq!(json!(cluster.quotas), json!({"CN=shop/root": {"producer_byte_rate": 100.0}}));

    let under = |tenants: &Tenants| confine(tenants.get("shop").unwrap(), Some(&cluster.rules), Some(&cluster.quotas));
    assert_eq!(under(&cluster.controller.tenants), UserChange::default());
    let narrower = controller("[{namespace: shop, quotas: {producerByteRate: 7, consumerByteRate: 8}}]").tenants;
    let change = under(&narrower);
    assert_eq!(
        Vec::from_iter(change.delete.iter().map(words)),
        ["Allow Create Topic shop.a to User:CN=shop/root from *"]
    );
    assert_eq!(json!(change.quotas), json!({"CN=shop/root": {"producer_byte_rate": 7.0, "consumer_byte_rate": 8.0}}));

    cluster.controller.tenants = narrower;
    cluster.pass(350);
    let plan = cluster.settle(&mut user);
    assert_eq!((plan.change, plan.issued.is_some()), (change, true), "its own plan agrees, and renews its certificate");
    assert_says(plan.status, "(got Create)");
}

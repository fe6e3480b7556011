//! Plans for clusters that the tests cannot start, such as vendors'. Nothing here opens a connection.

use std::collections::BTreeMap;

use clap::FromArgMatches;
use ottla_client::admin::quotas::user_entity;
use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_config::Properties;
use ottla_local::manifests::{self, Level, Sources};
use ottla_mirror::rights::{Acls, Rights};
use ottla_mirroring::Config;
use ottla_mirroring::arrival::TopicConfig;

use super::survey::{NewCluster, OldCluster, TopicFacts, listener_names, listener_properties};
use super::*;
use crate::migrate::source::RegistryAccess;

const IAM: &str = "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n\
    sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;\n\
    sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler";

/// Returns two clusters with authorizers and without rules. The old one has the topic `orders`.
fn both(old_login: &str) -> Survey {
    let rights = Rights {
        acls: Acls::Rules(BTreeSet::new()),
        foreign: Vec::new(),
        authorizer: None,
        quotas: Ok(BTreeMap::new()),
        allows_everyone: Some(false),
        super_users: Some(BTreeSet::new()),
        naming: BTreeSet::new(),
    };
    let old = OldCluster {
        properties: Properties::parse(&format!("bootstrap.servers=old:9092\n{old_login}")).unwrap(),
        address: "old-1:9092".to_owned(),
        listeners: BTreeSet::new(),
        rights: rights.clone(),
        topics: BTreeMap::from([("orders".to_owned(), topic("", ""))]),
        skipped_topics: BTreeSet::new(),
        groups: BTreeMap::new(),
        skipped_groups: BTreeSet::new(),
        replicas_max: 3,
        bytes: Some(1 << 30),
        passwords: BTreeMap::new(),
    };
    let new = NewCluster {
        kafka: "shop".to_owned(),
        properties: listener("tls"),
        user: None,
        rights,
        broker_count: 5,
        default_replicas: 1,
        topic_defaults: config("min.insync.replicas=2 retention.ms=7 segment.ms=7"),
        moved: BTreeMap::new(),
    };
    Survey { has_begun: false, old, new, registries: None }
}

/// Parses words of `key=value`.
fn config(words: &str) -> Config {
    let entries = words.split(' ').filter_map(|word| word.split_once('='));
    entries.map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

fn topic(inherited: &str, own: &str) -> TopicFacts {
    let config = TopicConfig { effective: config(&format!("{inherited} {own}")), overrides: config(own) };
    TopicFacts { partitions: 3, config }
}

fn listener(login: &str) -> Properties {
    let open = json!({"type": "internal", "port": 9092, "tls": false});
    let secured = json!({"type": "internal", "port": 9093, "tls": true, "authentication": {"type": login}});
    listener_properties("shop", &json!({"kafka": {"listeners": [open, secured]}})).unwrap()
}

fn acls(permission: Permission, operation: Operation, users: &str) -> Acls {
    let rule = |user: &str| Rule {
        pattern: Pattern {
            resource_type: ResourceType::Topic,
            pattern_type: PatternType::Prefixed,
            name: "ord".to_owned(),
        },
        principal: format!("User:{user}"),
        host: "*".to_owned(),
        operation,
        permission,
    };
    Acls::Rules(users.split(' ').map(rule).collect())
}

fn arguments(options: &str) -> Arguments {
    let words = ["plan", "--from", "unread"].into_iter().chain(options.split_whitespace());
    let matches = Arguments::augment_args(clap::Command::new("plan")).try_get_matches_from(words).unwrap();
    Arguments::from_arg_matches(&matches).unwrap()
}

fn planned(survey: &Survey, options: &str) -> (Vec<Value>, Findings) {
    let arguments = arguments(options);
    let mut findings = Findings::default();
    let resources = plan(&arguments, &mirror::settings(&arguments).unwrap(), survey, &mut findings);
    (resources, findings)
}

fn text(findings: &Findings, wanted: Kind) -> String {
    let rows = findings.rows.iter().filter(|(kind, ..)| *kind == wanted);
    rows.map(|(_, subject, detail)| format!("{subject}: {detail}")).collect::<Vec<_>>().join("\n")
}

/// Asserts that an obstacle has these words, or that there is none if they are empty.
#[track_caller]
fn check(survey: &Survey, options: &str, words: &str) {
    let obstacles = text(&planned(survey, options).1, Kind::Obstacle);
    assert!(obstacles.contains(words) && obstacles.is_empty() == words.is_empty(), "{obstacles}");
}

#[test]
fn the_manifests_for_every_login_are_valid_and_have_no_secret() {
    let scram = "security.protocol=sasl_ssl\nsasl.mechanism=SCRAM-SHA-256\nssl.truststore.location=a.jks\n\
        ssl.truststore.password=hunter2\nsasl.jaas.config=M required username=a password=hunter2;";
    let oauth = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.jaas.config=M required a=hunter2;\n\
        sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler\n\
        sasl.oauthbearer.token.endpoint.url=https://login.invalid/token?key=hunter2\n\
        sasl.oauthbearer.client.credentials.client.secret=hunter2";
    for (old, new, options, entry) in [
        (scram, "tls", "--fence", "ca.crt"),
        (oauth, "scram-sha-512", "", "sasl.oauthbearer.client.credentials.client.secret"),
        ("security.protocol=SSL\nssl.keystore.key=hunter2", "scram-sha-512", "--no-users", "user.key"),
        (IAM, "oauth", "--without-rights", "sasl.jaas.config"),
    ] {
        let mut survey = both(old);
        survey.new.properties = listener(new);
        survey.old.rights.acls = acls(Permission::Deny, Operation::Read, "ada CN=bob");
        survey.registries = Some(["old", "new"].map(|host| RegistryAccess {
            url: format!("https://{host}.invalid"),
            user_info: Some("a:hunter2".to_owned()),
            ..RegistryAccess::default()
        }));
        let (resources, findings) = planned(&survey, options);
        let yaml = resources.iter().map(ottla_yaml::write).collect::<Vec<_>>().join("---\n");
        assert!(!format!("{yaml}{findings:?}").contains("hunter2"), "{yaml}");
        assert!(text(&findings, Kind::Secret).contains(&format!("migration-old: needs the entry {entry}:")));
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("move.yaml");
        std::fs::write(&file, &yaml).unwrap();
        let read = manifests::survey(&Sources::new(&[file], None));
        let remarks = ottla_local::check::check(&read, &ottla_plan::Settings::default()).unwrap().remarks;
        assert_eq!(read.count(), resources.len());
        assert!(remarks.iter().all(|remark| remark.level == Level::Note), "{yaml}{remarks:#?}");
    }
}

#[test]
fn rights_that_cannot_be_read_are_an_obstacle_until_the_owner_takes_them_over() {
    let mut unreadable = both("");
    unreadable.old.rights.acls = Acls::Unreadable("refused".to_owned());
    let mut vendor = both("");
    vendor.old.rights.authorizer = Some("com.example.Roles".to_owned());
    for (survey, words) in [(unreadable, "cannot be read"), (vendor, "com.example.Roles"), (both(IAM), "IAM policies")]
    {
        check(&survey, "", words);
        check(&survey, "--without-rights", "");
    }
    check(&both(IAM), "--without-rights --fence", "leave out --fence");
}

#[test]
fn a_more_permissive_target_is_an_obstacle() {
    let mut survey = both("");
    survey.old.rights.acls = acls(Permission::Allow, Operation::Read, "ada");
    for (target, words) in [
        (acls(Permission::Allow, Operation::Read, "ada console"), ""),
        (acls(Permission::Allow, Operation::Write, "ada"), "only the new cluster"),
        (acls(Permission::Allow, Operation::Read, "*"), "only the new cluster"),
        (Acls::NoAuthorizer, "rights: "),
    ] {
        survey.new.rights.acls = target;
        check(&survey, "", words);
    }
}

#[test]
fn a_mapping_of_names_that_stays_behind_is_named() {
    let mut survey = both("");
    let mapping = "ssl.principal.mapping.rules=RULE:^CN=([^,]+).*$/$1/";
    survey.old.rights.acls = acls(Permission::Deny, Operation::Read, "ada");
    survey.old.rights.naming.insert(mapping.to_owned());
    check(&survey, "", "");
    assert!(text(&planned(&survey, "").1, Kind::Note).contains(&format!("only the source has {mapping}")));
}

#[test]
fn a_second_plan_takes_a_revoked_permission_from_its_kafka_user() {
    let mut survey = Survey { has_begun: true, ..both("") };
    survey.old.rights.acls = acls(Permission::Allow, Operation::Read, "ada");
    survey.new.rights.acls = acls(Permission::Allow, Operation::Write, "ada");
    check(&survey, "", "");
    check(&survey, "--no-users", "only the new cluster");
    survey.new.rights.acls = acls(Permission::Allow, Operation::Write, "*");
    check(&survey, "", "only the new cluster");
}

#[test]
fn no_rule_or_quota_is_dropped_because_a_kafka_user_cannot_have_it() {
    let mut survey = both("");
    for (operation, users, words) in [
        (Operation::Read, "shop/orders", "not a valid name"),
        (Operation::Read, "ada CN=ada", "share the KafkaUser ada"),
        (Operation::Read, "migration-mirror", "share the KafkaUser migration-mirror"),
        (Operation::TwoPhaseCommit, "ada", "no KafkaUser can have its rule"),
        (Operation::Read, "CN=Ada,O=shop ANONYMOUS svc_Orders", ""),
    ] {
        survey.old.rights.acls = acls(Permission::Deny, operation, users);
        check(&survey, "", words);
        check(&survey, "--no-users", "");
    }
    let quotas = BTreeMap::from([("request_percentage".to_owned(), 0.5)]);
    survey.old.rights.quotas = Ok(BTreeMap::from([(user_entity(Some("ada")), quotas)]));
    check(&survey, "", "request_percentage=0.5");
}

#[test]
fn a_denial_for_everyone_needs_a_mirror_that_is_a_super_user() {
    let mut survey = both("");
    survey.old.rights.acls = acls(Permission::Deny, Operation::Write, "*");
    check(&survey, "", "make User:CN=migration-mirror a super user");
    survey.new.rights.super_users = Some(BTreeSet::from(["User:CN=migration-mirror".to_owned()]));
    check(&survey, "", "");
}

#[test]
fn copies_keep_their_replicas_and_settings_that_stay_behind_are_named() {
    let mut survey = both("");
    let logs = topic("", "redpanda.remote.write=true message.format.version=0.10.2-IV0");
    survey.old.topics.insert("logs".to_owned(), logs);
    let (resources, findings) = planned(&survey, "");
    assert_eq!(resources[0]["spec"]["mirrors"][0]["sourceConnector"]["config"]["replication.factor"], "3");
    let notes = text(&findings, Kind::Note);
    for words in ["redpanda.remote.write: is not copied", "before 0.11: logs", "3.00 GiB", "tiered storage: logs"] {
        assert!(notes.contains(words), "{words}: {notes}");
    }
}

#[test]
fn old_clients_are_found_in_the_metrics() {
    for (page, expected) in [
        (r#"requests_total{request="Produce",version="2",} 5.0"#, Some(Kind::Obstacle)),
        (r#"Count{name="RequestsPerSec", version="3", request="FetchConsumer"} 1e3 17"#, Some(Kind::Obstacle)),
        ("a{request=\"Produce\",version=\"2\"} 0\na{request=\"Produce\",version=\"3\"} 1", None),
        ("requests_total{request=\"Produce\"} 5\n}{\n<html>", Some(Kind::Note)),
    ] {
        let mut findings = Findings::default();
        clients::inspect(page, &mut findings);
        assert_eq!(findings.rows.first().map(|(kind, ..)| *kind), expected, "{page}");
    }
}

#[test]
fn a_restricted_user_does_not_become_a_super_user() {
    let mut survey = both("");
    survey.new.rights.super_users = Some(BTreeSet::from(["User:ada".to_owned()]));
    check(&survey, "", "");
    survey.old.rights.acls = acls(Permission::Allow, Operation::Read, "ada");
    check(&survey, "", "User:ada: is a super user");
    survey.new.user = Some("ada".to_owned());
    check(&survey, "", "");
    survey.old.rights.acls = acls(Permission::Deny, Operation::Write, "ada");
    check(&survey, "--no-users", "give it another login");
}

#[test]
fn iam_is_judged_by_the_cluster_and_not_by_the_login() {
    const MSK: &str = "b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com:9096";
    for (address, broker, words) in [
        (MSK, "", "do not show their listeners"),
        ("b-1.shop.abc123.c2.kafka.cn-north-1.amazonaws.com.cn:9096", "", "do not show their listeners"),
        (MSK, "listeners=CLIENT_SASL_SCRAM://:9096,CLIENT_IAM://:9098", "the listener CLIENT_IAM"),
        ("own.example:9001", "advertised.listeners=CLIENT_IAM_PUBLIC://a:9198", "the listener CLIENT_IAM_PUBLIC"),
        (MSK, "listeners=CLIENT_SASL_SCRAM://:9096,REPLICATION://:9093", ""),
        ("kafka-1.elb.eu-west-1.amazonaws.com:9096", "", ""),
    ] {
        let mut survey = both("security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512");
        (survey.old.address, survey.old.listeners) = (address.to_owned(), listener_names(&config(broker)));
        check(&survey, "", words);
        check(&survey, "--without-rights --fence", words);
        check(&survey, "--without-rights", "");
        check(&survey, "--fence --no-iam-clients", "");
    }
    check(&both(&format!("bootstrap.servers=a:1,{MSK}")), "--without-rights --fence", "leave out --fence");
    check(&both(IAM), "--without-rights --fence --no-iam-clients", "logs in with IAM");
}

#[test]
fn the_groups_of_confluent_stay_behind() {
    let settings = mirror::settings(&arguments("")).unwrap();
    let ids = ["_confluent-controlcenter-7-9-0-1", "ConfluentTelemetryReporterSampler--42", "confluent-fans"];
    assert_eq!(ids.map(|id| settings.groups.selects(id)), [false, false, true]);
}

#[test]
fn deleting_or_pruning_the_manifests_deletes_no_topic() {
    let copy = topic("segment.ms=7", "retention.ms=99 ottla.hold=fence leader.replication.throttled.replicas=*");
    let mut survey = both("");
    for moved in [BTreeMap::new(), BTreeMap::from([("orders".to_owned(), copy.clone())])] {
        survey.new.moved = moved;
        // Even an unmanaged one would take the owner's KafkaTopic of the same name along.
        assert!(planned(&survey, "").0.iter().all(|one| one["kind"] != "KafkaTopic"));
    }
    let resource = topics::render("shop", "orders", &copy);
    assert_eq!(resource["metadata"], json!({"name": "orders", "labels": {"strimzi.io/cluster": "shop"}}));
    assert_eq!(
        resource["spec"],
        json!({"partitions": 3, "config": config("retention.ms=99 ottla.deletion.protection=true")})
    );
    assert!(ottla_plan::topics::asks_for_protection(&serde_json::from_value(resource).unwrap()));
}

#[test]
fn every_topic_gets_a_kafka_topic_with_a_valid_name_of_its_own() {
    let long = "X".repeat(249);
    let names = ["a-b", "a_b", "A_b", "a..b", "a.-b", "_", "-a", "a.b", long.as_str()];
    let form = regex_lite::Regex::new(r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$").unwrap();
    let mut topics = BTreeMap::new();
    for one in names.map(|name| topics::render("shop", name, &topic("", ""))) {
        let name = one["metadata"]["name"].as_str().unwrap();
        assert!(form.is_match(name) && name.len() <= 253, "{name}");
        topics.insert(name.to_owned(), one["spec"]["topicName"].as_str().unwrap_or(name).to_owned());
    }
    assert_eq!(BTreeSet::from_iter(topics.values().map(String::as_str)), BTreeSet::from(names));
}

#[test]
fn every_copy_with_a_weaker_guarantee_is_named() {
    let mut survey = both("");
    for name in ["a", "b", "c", "d", "e", "f"] {
        survey.old.topics.insert(name.to_owned(), topic("", "min.insync.replicas=1"));
    }
    survey.old.topics.insert("inherits".to_owned(), topic("min.insync.replicas=1", ""));
    survey.old.topics.insert("synced".to_owned(), topic("write.caching=false segment.ms=-1 flush.bytes=1", ""));
    let notes = |survey: &Survey| text(&planned(survey, "").1, Kind::Note) + "\n";
    for words in [
        "min.insync.replicas: will be 1, which is weaker than the new cluster's default of 2; this affects a, b, c, d, e, f\n",
        "ottla.journal.bytes; this affects synced\n",
        "segment.ms: is not copied",
    ] {
        assert!(notes(&survey).contains(words), "{words}: {}", notes(&survey));
    }
    survey.new.topic_defaults.extend(config("flush.messages=1"));
    assert!(!notes(&survey).contains("write.caching") && !notes(&survey).contains("flush.bytes"));
}

#[test]
fn an_outline_of_a_secret_is_refused_until_it_is_filled_in() {
    let mut survey = both("security.protocol=SASL_SSL\nssl.keystore.key=k\nsasl.mechanism=PLAIN\nsasl.jaas.config=j");
    survey.old.passwords = ["ada", "007"].map(|name| (name.to_owned(), BTreeSet::new())).into();
    let lines = secrets::outline(&planned(&survey, "").1.secrets);
    assert!(lines.iter().all(|line| line.starts_with('#')), "{lines:#?}");
    let outline = Vec::from_iter(lines.iter().filter_map(|line| line.strip_prefix("# "))).join("\n");
    let filled = regex_lite::Regex::new(r"\[.*\]").unwrap().replace_all(&outline, "value").into_owned();
    let folder = tempfile::tempdir().unwrap();
    for (yaml, is_valid) in [(&outline, false), (&filled, true)] {
        let file = folder.path().join("secrets.yaml");
        std::fs::write(&file, yaml).unwrap();
        let read = manifests::survey(&Sources::new(&[file], None));
        let remarks = ottla_local::check::check(&read, &ottla_plan::Settings::default()).unwrap().remarks;
        assert_eq!(remarks.iter().all(|remark| remark.level != Level::Error), is_valid, "{yaml}{remarks:#?}");
    }
    let entries = Vec::from_iter(ottla_yaml::values(&filled).unwrap().iter().map(|one| one["stringData"].clone()));
    assert!(outline.contains(r#"plain.PlainLoginModule required username="USER" password="PASSWORD";]"#), "{outline}");
    assert_eq!(
        entries,
        [
            json!({"sasl.jaas.config": "value", "user.crt": "value", "user.key": "value"}),
            json!({"007": "value", "ada": "value"})
        ]
    );
}

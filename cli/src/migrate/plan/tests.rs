//! Plans for clusters that the tests cannot start, such as vendors'. Nothing here opens a connection.

use std::collections::BTreeMap;

use clap::FromArgMatches;
use ottla_client::admin::quotas::user_entity;
use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::{ConfigEntry, ConfigSource};
use ottla_config::Properties;
use ottla_local::manifests::{self, Level, Sources};
use ottla_mirror::rights::{Acls, Rights};

use super::survey::{NewCluster, OldCluster, listener_properties};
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
        rights: rights.clone(),
        topics: BTreeMap::from([("orders".to_owned(), BTreeMap::new())]),
        skipped_topics: BTreeSet::new(),
        groups: BTreeMap::new(),
        skipped_groups: BTreeSet::new(),
        replicas_max: 3,
        bytes: Some(1 << 30),
        passwords: BTreeMap::new(),
    };
    let properties = listener("tls");
    let new =
        NewCluster { kafka: "shop".to_owned(), properties, user: None, rights, broker_count: 5, default_replicas: 1 };
    Survey { has_begun: false, old, new, registries: None }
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

fn planned(survey: &Survey, options: &str) -> (Vec<Value>, Findings) {
    let words = ["plan", "--from", "unread"].into_iter().chain(options.split_whitespace());
    let matches = Arguments::augment_args(clap::Command::new("plan")).try_get_matches_from(words).unwrap();
    let arguments = Arguments::from_arg_matches(&matches).unwrap();
    let mut findings = Findings::default();
    let resources = plan(&arguments, &mirror::settings(&arguments).unwrap(), survey, &mut findings);
    (resources, findings)
}

fn text(findings: &Findings, wanted: Kind) -> String {
    let rows = findings.0.iter().filter(|(kind, ..)| *kind == wanted);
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
        sasl.oauthbearer.token.endpoint.url=https://login.invalid\n\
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
    let entries = [("redpanda.remote.write", "true"), ("message.format.version", "0.10.2-IV0")];
    let entry = |value: &str| ConfigEntry { value: Some(value.to_owned()), source: ConfigSource::Topic };
    survey.old.topics.insert("logs".to_owned(), entries.map(|(key, value)| (key.to_owned(), entry(value))).into());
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
        assert_eq!(findings.0.first().map(|(kind, ..)| *kind), expected, "{page}");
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

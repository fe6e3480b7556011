//! A copy takes the place of its source: it keeps as much, is open to no one else, and has the offsets of sink connectors.

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::admin::quotas::user_entity;
use ottla_client::admin::{acls, configs};
use ottla_client::{ConfigChange, Effect, NewRecord, Producer};
use ottla_mirror::Kind;
use ottla_mirror::rights::{Acls, Rights, extra_permissions, group_configs, openness};
use ottla_mirroring::migration::{Hold, Stage, fence};
use ottla_mirroring::settings::{KAFKA_USERS, MIGRATION, REVOKE_ACLS};

use crate::moving::{request, shows};
use crate::pair::{Cluster, Connector, OFFSETS, Pair, until};
use crate::sharing::at;

const RUNS: &str = "mm2-offset-runs.a.internal";
const SECURED: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS";

async fn secured() -> Pair {
    let settings = "sync.topic.acls.interval.seconds=1";
    Pair::of(Cluster::with_property(SECURED).await, with_offsets(SECURED).await, settings)
}

/// Starts a target that has the worker's offset topic.
async fn with_offsets(property: &str) -> Cluster {
    let mut target = Cluster::with_property(property).await;
    target.create(OFFSETS, 3, &[("cleanup.policy", "compact")]).await;
    target
}

fn rule(pattern_type: PatternType, name: &str, principal: &str, permission: Permission) -> Rule {
    Rule {
        pattern: Pattern { resource_type: ResourceType::Topic, pattern_type, name: name.into() },
        principal: principal.into(),
        host: "*".into(),
        operation: Operation::Read,
        permission,
    }
}

fn reader(topic: &str, user: &str) -> Rule {
    rule(PatternType::Literal, topic, &format!("User:{user}"), Permission::Allow)
}

/// Waits until exactly these users have rules.
async fn has_users(cluster: &mut Cluster, users: &[&str]) {
    until(&format!("rules for {users:?}"), async || {
        let rules = cluster.admin.acls(&acls::ALL).await.ok()?;
        let mut found = Vec::from_iter(rules.iter().map(|rule| rule.principal.trim_start_matches("User:")));
        found.sort_unstable();
        (found == users).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_user_who_moves_to_the_target_keeps_the_permission_while_revocation_is_turned_off() {
    let mut pair = secured().await;
    pair.config.insert(REVOKE_ACLS.to_owned(), "false".to_owned());
    pair.source.create("pay", 1, &[]).await;
    pair.source.admin.create_acls(&[reader("pay", "ann")]).await.unwrap();
    let connector = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["ann"]).await;
    pair.source.admin.delete_acls(&[acls::ALL]).await.unwrap();
    // The second new rule shows that a whole sync has followed the revocation.
    for (user, all) in [("bob", &["ann", "bob"][..]), ("eve", &["ann", "bob", "eve"])] {
        pair.source.admin.create_acls(&[reader("pay", user)]).await.unwrap();
        has_users(&mut pair.target, all).await;
    }

    drop(connector);
    pair.config.remove(REVOKE_ACLS);
    let _connector = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["bob", "eve"]).await;
}

#[tokio::test]
async fn a_revoked_permission_leaves_the_target_whoever_has_created_it_and_a_denial_stays() {
    let mut pair = secured().await;
    pair.source.create("pay", 1, &[]).await;
    let denial = rule(PatternType::Literal, "pay", "User:kim", Permission::Deny);
    pair.source.admin.create_acls(&[denial]).await.unwrap();
    pair.source.admin.create_acls(&["ann", "bob", "eve"].map(|user| reader("pay", user))).await.unwrap();
    pair.target.admin.create_acls(&["ann", "joe"].map(|user| reader("a.pay", user))).await.unwrap();
    has_users(&mut pair.target, &["ann", "joe"]).await;
    let connector = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["ann", "bob", "eve", "joe", "kim"]).await;
    pair.source.admin.delete_acls(&[acls::exactly(&reader("pay", "eve"))]).await.unwrap();
    has_users(&mut pair.target, &["ann", "bob", "joe", "kim"]).await;
    let ledger = async || pair.target.read(OFFSETS, 3).await.filter(|all| 4 <= all.concat().len());
    until("three permissions and a revocation", ledger).await;

    drop(connector);
    pair.source.admin.delete_acls(&[acls::ALL]).await.unwrap();
    pair.target.admin.create_acls(&[reader("a.pay", "eve")]).await.unwrap();
    let _connector = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["eve", "joe", "kim"]).await;
}

#[tokio::test]
async fn a_mirror_that_cannot_write_its_runs_follows_the_revocations_of_its_downtime() {
    let mut pair = secured().await;
    pair.target.create(RUNS, 1, &[("max.message.bytes", "1")]).await;
    pair.source.create("pay", 1, &[]).await;
    pair.source.admin.create_acls(&[reader("pay", "ann")]).await.unwrap();
    let killed = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["ann"]).await;
    drop(killed);
    pair.source.admin.delete_acls(&[acls::ALL]).await.unwrap();
    pair.source.admin.create_acls(&[reader("pay", "bob")]).await.unwrap();
    let _connector = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["bob"]).await;
}

#[tokio::test]
async fn a_permission_that_the_runs_topic_of_version_1_0_lists_is_revoked() {
    let mut pair = secured().await;
    pair.source.create("pay", 1, &[]).await;
    pair.target.create(RUNS, 1, &[]).await;
    let key = b"\xff\xff\x03\x03\0\x05a.pay\0\x08User:ann\0\x01*".to_vec();
    let id = pair.source.admin.topic("pay").await.unwrap().unwrap().id;
    let note = NewRecord { key: Some(key), value: Some(id.0.0.to_vec()), ..NewRecord::default() };
    Producer::connect(&pair.target.bootstrap, Default::default()).await.unwrap().send(RUNS, &[note]).await.unwrap();
    pair.target.admin.create_acls(&["ann", "joe"].map(|user| reader("a.pay", user))).await.unwrap();
    has_users(&mut pair.target, &["ann", "joe"]).await;
    let _connector = pair.connector(Kind::Source);
    has_users(&mut pair.target, &["joe"]).await;
}

#[tokio::test]
async fn a_permission_never_arrives_without_the_denials_that_limit_it() {
    let mut pair = secured().await;
    let rules = [
        rule(PatternType::Literal, "hr.pay", "User:*", Permission::Allow),
        rule(PatternType::Prefixed, "hr.", "User:intern", Permission::Deny),
        rule(PatternType::Literal, "*", "User:guest", Permission::Deny),
    ];
    pair.source.admin.create_acls(&rules).await.unwrap();
    until("the rules", async || pair.source.admin.acls(&acls::ALL).await.ok().filter(|all| all.len() == 3)).await;
    let _connector = pair.connector(Kind::Source);
    let copies = rules.map(|one| rule(PatternType::Literal, "a.hr.pay", &one.principal, one.permission));
    let permitted = async || pair.target.admin.acls(&acls::ALL).await.ok().filter(|all| all.contains(&copies[0]));
    let found = until("the permission", permitted).await;
    assert!(copies.iter().all(|copy| found.contains(copy)), "{found:?}");
}

#[tokio::test]
async fn a_denial_for_a_prefix_is_the_first_rule_of_a_copy_only_if_that_is_closed_anyway() {
    for (is_open, users) in [(true, &["ann"][..]), (false, &["ann", "kim"])] {
        let target = with_offsets(&format!("{SECURED}\nallow.everyone.if.no.acl.found={is_open}")).await;
        let mut pair = Pair::of(Cluster::with_property(SECURED).await, target, "");
        pair.source.create("hr.pay", 1, &[]).await;
        // Permissions are created last, so this one shows that the denials are complete.
        let rules = [rule(PatternType::Prefixed, "hr.", "User:kim", Permission::Deny), reader("other", "ann")];
        pair.source.admin.create_acls(&rules).await.unwrap();
        has_users(&mut pair.source, &["ann", "kim"]).await;
        let _connector = pair.connector(Kind::Source);
        has_users(&mut pair.target, users).await;
    }
}

#[tokio::test]
async fn a_default_of_the_target_applies_only_if_it_keeps_as_much_as_the_source() {
    let source = Cluster::with_property("log.retention.hours=-1\nlog.cleanup.policy=compact").await;
    let target = Cluster::with_property("log.retention.bytes=9\nlog.cleaner.delete.retention.ms=999999999").await;
    let mut pair = Pair::of(source, target, "sync.topic.configs.enabled=false");
    pair.source.create("orders", 1, &[]).await;
    pair.connector(Kind::Source).first_task().await;
    until("the configuration", async || {
        let config = pair.target.admin.topic_config("a.orders").await.ok()?;
        let keys = ["cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms"];
        (keys.map(|key| config[key].value.as_deref().unwrap()) == ["compact", "-1", "-1", "999999999"]).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_lowered_default_of_the_target_never_takes_a_copy_below_its_source() {
    let source = Cluster::with_property("log.retention.ms=5000").await;
    let mut pair = Pair::of(source, Cluster::with_property("log.retention.ms=9000").await, "");
    pair.source.create("orders", 1, &[]).await;
    pair.target.create("witness", 1, &[]).await;
    pair.connector(Kind::Source).first_task().await;
    let lowered =
        ["log.retention.ms", "log.retention.bytes"].map(|key| (key.to_owned(), ConfigChange::Set("1".into())));
    pair.target.admin.alter_config((configs::ResourceType::Broker, ""), &lowered.into(), Effect::Apply).await.unwrap();
    let mut limits = async |topic| {
        let config = pair.target.admin.topic_config(topic).await.unwrap();
        ["retention.ms", "retention.bytes"].map(|key| config[key].value.clone().unwrap())
    };
    until("the new defaults", async || (limits("witness").await == ["1", "1"]).then_some(())).await;
    assert_eq!(limits("a.orders").await, ["9000", "-1"]);
}

#[tokio::test]
async fn a_copy_that_cannot_get_the_retention_of_its_source_is_a_problem() {
    let source = Cluster::with_property("log.retention.hours=-1").await;
    let open = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
        allow.everyone.if.no.acl.found=true";
    let mut pair = Pair::of(source, Cluster::with_property(open).await, "sync.topic.configs.interval.seconds=1");
    let all = Rule { operation: Operation::All, ..reader("a.orders", "*") };
    let rules = [Rule { operation: Operation::AlterConfigs, permission: Permission::Deny, ..all.clone() }, all];
    pair.target.admin.create_acls(&rules).await.unwrap();
    has_rules(&mut pair.target, &rules).await;
    pair.source.create("orders", 1, &[]).await;
    let connector = pair.connector(Kind::Source);
    connector.running.wait_for_problem("cannot set retention.ms of topic a.orders").await;
    pair.target.admin.delete_acls(&[acls::exactly(&rules[0])]).await.unwrap();
    until("the end of the problem", async || connector.running.report.problem().borrow().is_none().then_some(())).await;
}

#[tokio::test]
async fn the_groups_of_sink_connectors_move_with_identical_offsets() {
    let mut pair = Pair::start("ottla.identical.offsets=true").await;
    pair.source.create("orders", 1, &[]).await;
    for group in ["billing", "connect-warehouse", "console-consumer-1"] {
        pair.source.admin.set_group_offsets(group, &at("orders", 0)).await.unwrap();
    }
    let task = pair.connector(Kind::Checkpoint).first_task().await;
    assert_eq!(task["task.assigned.groups"], "billing,connect-warehouse");
}

fn migrate(pair: &mut Pair) -> Connector {
    pair.config.insert(MIGRATION.to_owned(), "true".to_owned());
    pair.connector(Kind::Source)
}

async fn has_rules(cluster: &mut Cluster, rules: &[Rule]) {
    let wanted = BTreeSet::from_iter(rules.iter().cloned());
    let found = async || (BTreeSet::from_iter(cluster.admin.acls(&acls::ALL).await.ok()?) == wanted).then_some(());
    until(&format!("{rules:?}"), found).await;
}

async fn has_settings(cluster: &mut Cluster, topic: &str, settings: &[(&str, &str)]) {
    until(&format!("{settings:?}"), async || {
        let config = cluster.admin.topic_config(topic).await.ok()?;
        let value_of = |key: &str| config.get(key).and_then(|entry| entry.value.as_deref());
        settings.iter().all(|(key, value)| value_of(key) == Some(*value)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_migration_copies_all_rights_but_fences_and_those_of_kafka_users() {
    let mut pair = secured().await;
    let mut denial = rule(PatternType::Prefixed, "hr.", "User:ann", Permission::Deny);
    denial.pattern.resource_type = ResourceType::Group;
    let writer = Rule { operation: Operation::Write, ..reader("*", "CN=bob,O=shop") };
    let mut rules = vec![denial.clone(), writer.clone(), reader("pay", "ann")];
    rules.extend(fence(ResourceType::Topic, "pay"));
    let limit = BTreeMap::from([("producer_byte_rate".to_owned(), Some(1e9))]);
    let quotas = BTreeMap::from([None, Some("ann")].map(|name| (user_entity(name), limit.clone())));
    assert!(pair.source.admin.alter_quotas(&quotas, Effect::Apply).await.unwrap().is_empty());
    pair.source.admin.create_acls(&rules).await.unwrap();
    has_rules(&mut pair.source, &rules).await;
    pair.config.insert(KAFKA_USERS.to_owned(), "true".to_owned());
    let connector = migrate(&mut pair);
    let mut copied = vec![denial, writer];
    has_rules(&mut pair.target, &copied).await;
    let limited = until("a quota", async || pair.target.admin.quotas().await.ok().filter(|all| !all.is_empty())).await;
    assert_eq!(Vec::from_iter(limited.into_keys()), [user_entity(None)]);

    drop(connector);
    pair.source.admin.delete_acls(&[acls::exactly(&rules[0]), acls::exactly(&rules[1])]).await.unwrap();
    has_rules(&mut pair.source, &rules[2..]).await;
    pair.config.remove(KAFKA_USERS);
    let _connector = migrate(&mut pair);
    copied[1] = reader("pay", "ann");
    has_rules(&mut pair.target, &copied).await;
    until("both quotas", async || pair.target.admin.quotas().await.ok().filter(|all| all.len() == 2)).await;
}

#[tokio::test]
async fn a_migration_revokes_the_permissions_that_it_copied_unless_their_topics_have_moved() {
    let mut pair = secured().await;
    for topic in ["held", "moved"] {
        pair.source.create(topic, 1, &[]).await;
    }
    let prefixed = |prefix: &str| rule(PatternType::Prefixed, prefix, "User:bob", Permission::Allow);
    let mut transactional = reader("shop", "bob");
    transactional.pattern.resource_type = ResourceType::TransactionalId;
    let mut member = reader("moved", "bob");
    member.pattern.resource_type = ResourceType::Group;
    let rules = [reader("held", "ann"), prefixed("mov"), transactional, prefixed("hel"), member];
    pair.source.admin.create_acls(&rules).await.unwrap();
    pair.target.admin.create_acls(&rules[..1]).await.unwrap();
    has_users(&mut pair.target, &["ann"]).await;
    let connector = migrate(&mut pair);
    has_rules(&mut pair.target, &rules).await;
    shows(&pair, "readiness", |status| status.summary.is_ready).await;
    request(&mut pair, "moved", Hold::Confirm).await;
    shows(&pair, "the cut-over", |status| status.topics["moved"].stage == Stage::Moved).await;

    drop(connector);
    pair.source.admin.delete_acls(&[acls::ALL]).await.unwrap();
    has_rules(&mut pair.source, &[]).await;
    let _connector = migrate(&mut pair);
    shows(&pair, "the kept one", |status| status.summary.notes.concat().contains("Topic prefix mov")).await;
    has_rules(&mut pair.target, &rules[..3]).await;
}

#[tokio::test]
async fn a_revoked_permission_of_a_kafka_user_is_a_problem_until_the_owner_removes_it() {
    let mut pair = secured().await;
    pair.config.insert(KAFKA_USERS.to_owned(), "true".to_owned());
    pair.source.create("pay", 1, &[]).await;
    for cluster in [&mut pair.source, &mut pair.target] {
        cluster.admin.create_acls(&[reader("pay", "ann")]).await.unwrap();
        has_users(cluster, &["ann"]).await;
    }
    let connector = migrate(&mut pair);
    shows(&pair, "readiness", |status| status.summary.is_ready && !status.grants.is_empty()).await;
    pair.source.admin.delete_acls(&[acls::ALL]).await.unwrap();
    shows(&pair, "the problem", |status| status.summary.problems.concat().contains("migrate plan` again")).await;
    request(&mut pair, "pay", Hold::Confirm).await;
    shows(&pair, "the cut-over", |status| status.topics["pay"].stage == Stage::Moved).await;

    drop(connector);
    let connector = migrate(&mut pair);
    connector.running.wait_for_problem("Allow User:ann Read on Topic pay").await;
    has_users(&mut pair.target, &["ann"]).await;
    shows(&pair, "the problem", |status| !status.summary.problems.is_empty()).await;
    pair.target.admin.delete_acls(&[acls::exactly(&reader("pay", "ann"))]).await.unwrap();
    shows(&pair, "no problem", |status| status.summary.problems.is_empty()).await;
}

#[tokio::test]
async fn no_topic_migrates_to_a_target_that_is_more_open() {
    let mut source = Cluster::with_property(SECURED).await;
    source.create("pay", 1, &[]).await;
    source.admin.create_acls(&[rule(PatternType::Literal, "pay", "User:ann", Permission::Deny)]).await.unwrap();
    has_users(&mut source, &["ann"]).await;
    let open = format!("{SECURED}\nallow.everyone.if.no.acl.found=true");
    let exempt = format!("{SECURED};User:ann");
    for (property, problem) in [
        ("num.partitions=1", "has no authorizer"),
        (open.as_str(), "target has allow.everyone"),
        (exempt.as_str(), "who is a super user"),
    ] {
        let mut pair = Pair::of(source.share().await, Cluster::with_property(property).await, "");
        let connector = migrate(&mut pair);
        connector.running.wait_for_problem(problem).await;
        connector.running.wait_for_problem("no new topic is copied").await;
        assert_eq!(pair.target.admin.topic("pay").await.unwrap(), None);
    }
}

#[tokio::test]
async fn no_topic_migrates_to_a_target_on_which_a_denied_user_has_another_name() {
    let mapping = "ssl.principal.mapping.rules=RULE:^CN=([^,]+).*$/$1/";
    let mut source = Cluster::with_property(&format!("{SECURED}\nlistener.name.plaintext.{mapping}")).await;
    source.create("pay", 1, &[]).await;
    let rules = [reader("pay", "*"), rule(PatternType::Literal, "pay", "User:ann", Permission::Deny)];
    source.admin.create_acls(&rules).await.unwrap();
    has_rules(&mut source, &rules).await;
    let mut pair = Pair::of(source.share().await, Cluster::with_property(SECURED).await, "");
    migrate(&mut pair).running.wait_for_problem(&format!("only the source has {mapping}, so User:ann")).await;
    assert_eq!(pair.target.admin.topic("pay").await.unwrap(), None);

    let mut pair = Pair::of(source.share().await, Cluster::with_property(&format!("{SECURED}\n{mapping}")).await, "");
    let _connector = migrate(&mut pair);
    has_settings(&mut pair.target, "pay", &[("ottla.hold", "wait")]).await;
}

#[tokio::test]
async fn a_migration_carries_effective_settings_and_leaves_the_targets_own_topics_alone() {
    let source = Cluster::with_property("log.message.timestamp.type=LogAppendTime").await;
    let mut pair = Pair::of(source, Cluster::ottla().await, "sync.topic.configs.interval.seconds=1");
    let set = |key: &str, value: &str| BTreeMap::from([(key.to_owned(), ConfigChange::Set(value.to_owned()))]);
    let reset = set("share.auto.offset.reset", "earliest");
    pair.source.admin.alter_config((configs::ResourceType::Group, "jobs"), &reset, Effect::Apply).await.unwrap();
    for topic in ["orders", "own"] {
        pair.source.create(topic, 2, &[]).await;
    }
    pair.target.create("own", 1, &[]).await;
    let connector = migrate(&mut pair);
    let held = [("ottla.import", "true"), ("ottla.hold", "wait"), ("message.timestamp.type", "LogAppendTime")];
    has_settings(&mut pair.target, "orders", &held).await;
    pair.source.admin.alter_topic_config("orders", &set("segment.ms", "700000")).await.unwrap();
    has_settings(&mut pair.target, "orders", &[("segment.ms", "700000")]).await;
    has_settings(&mut pair.target, "own", &[("message.timestamp.type", "CreateTime")]).await;
    assert_eq!(pair.target.admin.topic("own").await.unwrap().unwrap().partitions.len(), 1);
    let group = until("the group", async || group_configs(&mut pair.target.admin).await.ok()?.remove("jobs")).await;
    assert_eq!(group["share.auto.offset.reset"], "earliest");

    // A restarted mirror cannot tell which cluster's value has changed.
    drop(connector);
    let reset = set("share.auto.offset.reset", "latest");
    pair.source.admin.alter_config((configs::ResourceType::Group, "jobs"), &reset, Effect::Apply).await.unwrap();
    until("the change", async || group_configs(&mut pair.source.admin).await.ok().filter(|all| all["jobs"] != group))
        .await;
    let _connector = migrate(&mut pair);
    shows(&pair, "the note", |status| status.summary.notes.concat().contains("group jobs has another share.auto"))
        .await;
}

#[test]
fn rights_that_go_beyond_the_source_are_found() {
    let side = |rules: &[Rule], super_user: &str| Rights {
        acls: Acls::Rules(rules.iter().cloned().collect()),
        foreign: Vec::new(),
        authorizer: None,
        quotas: Ok(BTreeMap::new()),
        allows_everyone: Some(false),
        super_users: Some([super_user.to_owned()].into()),
        naming: BTreeSet::new(),
    };
    let denying = |principal| side(&[rule(PatternType::Literal, "hr", principal, Permission::Deny)], "User:root");
    let extra = ["*", "ann", "mirror"].map(|user| reader("pay", user));
    let target = side(&extra, "User:ann");
    for (principal, count) in [("User:bob", 0), ("User:ann", 1), ("Group:interns", 1)] {
        assert_eq!(openness(&denying(principal), &target).len(), count, "{principal}");
    }
    let source = denying("User:bob");
    let open = Rights { allows_everyone: Some(true), ..source.clone() };
    for (source, target, words) in [
        (&source, Rights { super_users: None, ..target.clone() }, "allow Alter"),
        (&source, Rights { authorizer: Some("Keycloak".to_owned()), ..target.clone() }, "overrule"),
        (&open, open.clone(), "allow.everyone"),
        (&side(&[], "User:root"), Rights { acls: Acls::NoAuthorizer, ..target.clone() }, "no authorizer"),
    ] {
        assert!(openness(source, &target).concat().contains(words), "{words}");
    }
    assert_eq!(extra_permissions(&denying("User:ann"), &target), (extra[..2].to_vec(), extra[2..].to_vec()));
}

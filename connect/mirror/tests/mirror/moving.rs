//! The topics and groups of a migration change clusters, and find the way back.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_authorization::{Operation, Permission, ResourceType, Rule};
use ottla_client::admin::{acls, configs};
use ottla_client::{
    ClientError, ConfigChange, Effect, ErrorCode, GroupConsumer, Offset, Producer, TransactionSettings,
    TransactionalProducer,
};
use ottla_config::catalogue::HOLD_KEY;
use ottla_mirror::Kind;
use ottla_mirroring::migration::fencing::{MARKER_SEAL, SEAL_KEY};
use ottla_mirroring::migration::{Hold, Stage, Status, fence, fences, status_topic};

use crate::pair::{Cluster, Connector, Pair, Running, until};
use crate::sharing::{IDENTITY, at};
use crate::{FOREVER, records};

const AUTHORIZER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
                          allow.everyone.if.no.acl.found=true";

/// Returns clusters whose source has five records in `orders`, of which the group `readers` has read three.
async fn prepare(source: Cluster, settings: &str) -> Pair {
    let mut pair = Pair::of(source, Cluster::ottla().await, &format!("ottla.migration=true\n{settings}"));
    pair.source.create("orders", 1, &[FOREVER]).await;
    write(&pair.source, 0..5).await.unwrap();
    pair.source.admin.set_group_offsets("readers", &at("orders", 3)).await.unwrap();
    pair
}

/// Like [`prepare`], with a source whose ACLs cover the topic and the group.
async fn prepare_fence() -> Pair {
    let settings = "ottla.migration.fence=true\nsync.topic.acls.enabled=false";
    let mut pair = prepare(Cluster::with_property(AUTHORIZER).await, settings).await;
    let rules = [fence(ResourceType::Topic, "orders"), fence(ResourceType::Group, "readers")];
    let rules = rules.map(|[_, rule]| Rule { operation: Operation::All, permission: Permission::Allow, ..rule });
    pair.source.admin.create_acls(&rules).await.unwrap();
    until("the rules", async || pair.source.admin.acls(&acls::ALL).await.ok().filter(|all| all.len() == 2)).await;
    pair
}

async fn start(pair: &Pair) -> (Connector, Running) {
    let mut connector = pair.connector(Kind::Source);
    let task = pair.task(Kind::Source, connector.first_task().await);
    shows(pair, "readiness", |status| status.summary.is_ready).await;
    (connector, task)
}

async fn write(cluster: &Cluster, numbers: Range<usize>) -> Result<Option<Offset>, ClientError> {
    let mut producer = Producer::connect(&cluster.bootstrap, Default::default()).await?;
    Ok(producer.send("orders", &records(0, numbers, 9)).await?[0].offset)
}

pub(crate) async fn shows(pair: &Pair, what: &str, is_reached: impl Fn(&Status) -> bool) -> Status {
    until(what, async || {
        let mut status = Status::default();
        for record in pair.target.read(&status_topic("a"), 1).await?.remove(0) {
            status.replay(&record.key?, &record.value?);
        }
        is_reached(&status).then_some(status)
    })
    .await
}

fn says(text: Option<&str>, part: &str) -> bool {
    text.is_some_and(|text| text.contains(part))
}

fn mark(hold: Hold) -> BTreeMap<String, ConfigChange> {
    BTreeMap::from([(HOLD_KEY.to_owned(), ConfigChange::Set(hold.name().to_owned()))])
}

pub(crate) async fn request(pair: &mut Pair, topic: &str, hold: Hold) {
    pair.target.admin.alter_topic_config(topic, &mark(hold)).await.unwrap();
}

async fn request_group(pair: &mut Pair, id: &str, hold: Hold) {
    pair.target.admin.alter_config((configs::ResourceType::Group, id), &mark(hold), Effect::Apply).await.unwrap();
}

async fn release_group(pair: &mut Pair, id: &str) {
    request_group(pair, id, Hold::Confirm).await;
    shows(pair, "the hand-over", |status| status.groups[id].stage == Stage::Moved).await;
}

async fn reaches(cluster: &mut Cluster, id: &str, offset: i64) {
    until(id, async || cluster.admin.group_offsets(id).await.ok().filter(|all| *all == at("orders", offset))).await;
}

async fn has_mark(cluster: &mut Cluster, id: &str, hold: Hold) {
    until(id, async || {
        cluster.admin.group_values(&[id], HOLD_KEY).await.ok()?.remove(id).filter(|mark| mark == hold.name())
    })
    .await;
}

async fn is_refused(pair: &mut Pair, topic: &str, reason: &str) {
    shows(pair, reason, |status| says(status.topics[topic].refusal.as_deref(), reason)).await;
    let admin = &mut pair.target.admin;
    until("the mark", async || admin.topic_values(&[topic], HOLD_KEY).await.ok().filter(|all| all[topic] == "wait"))
        .await;
}

fn join(cluster: &Cluster, group: &str) -> GroupConsumer {
    GroupConsumer::join(&cluster.bootstrap, Default::default(), group, &["orders"])
}

async fn next_offset(member: &mut GroupConsumer) -> i64 {
    until("a record", async || Some(member.next().await.ok()?.first()?.offset.0)).await
}

/// Waits for a status while a member tries to join, and checks that the member reads nothing.
async fn waits(pair: &Pair, member: &mut GroupConsumer, group: &str, reason: &str) {
    tokio::select! {
        offset = Box::pin(next_offset(member)) => panic!("a held group has read offset {offset}"),
        _ = Box::pin(shows(pair, reason, |status| says(status.groups[group].delay.as_deref(), reason))) => {}
    }
}

async fn measures(connector: &Connector, name: &str, value: f64) {
    let report = &connector.running.report;
    until(name, async || report.samples().into_iter().find(|one| one.name == name && one.value == value)).await;
}

#[tokio::test]
async fn a_topic_is_fenced_only_on_request_waits_for_a_transaction_and_can_go_back() {
    let mut pair = Box::pin(prepare_fence()).await;
    pair.source.create("open", 1, &[]).await;
    let (connector, task) = start(&pair).await;
    request(&mut pair, "open", Hold::Fence).await;
    is_refused(&mut pair, "open", "no ACL of the source covers it").await;
    assert_eq!(pair.source.admin.acls(&acls::ALL).await.unwrap().len(), 2, "a quiet topic is left alone");

    let settings = TransactionSettings { timeout: std::time::Duration::from_secs(600), ..Default::default() };
    let mut writer = TransactionalProducer::connect(&pair.source.bootstrap, settings, "writer").await.unwrap();
    writer.send("orders", &records(0, 5..7, 9)).await.unwrap();
    request(&mut pair, "orders", Hold::Fence).await;
    let reason = "open transaction at offset 5 of partition 0";
    shows(&pair, reason, |status| says(status.topics["orders"].delay.as_deref(), reason)).await;
    assert_eq!(write(&pair.source, 0..1).await.unwrap_err().code(), Some(ErrorCode::TopicAuthorizationFailed));
    drop(connector);
    let connector = pair.connector(Kind::Source);
    writer.commit().await.unwrap();
    let status = shows(&pair, "the cut-over", |status| status.topics["orders"].stage == Stage::Moved).await;
    assert_eq!(status.topics["orders"].ends, [8]);
    assert_eq!(write(&pair.target, 7..9).await.unwrap(), Some(Offset(8)));
    request_group(&mut pair, "readers", Hold::Fence).await;
    shows(&pair, "the hand-over", |status| status.groups["readers"].stage == Stage::Moved).await;
    pair.target.admin.set_group_offsets("readers", &at("orders", 9)).await.unwrap();

    drop(connector);
    until("the last save", async || pair.store.offset("orders", 0).filter(|offset| *offset == 7)).await;
    task.stop().await;
    assert_eq!(pair.source.admin.topic_values(&["orders"], SEAL_KEY).await.unwrap()["orders"], MARKER_SEAL);
    ottla_mirror::seals::unseal(&mut pair.source.admin).await.unwrap();
    let ours = fences(&pair.source.admin.acls(&acls::ALL).await.unwrap());
    pair.source.admin.delete_acls(&Vec::from_iter(ours.iter().map(acls::exactly))).await.unwrap();
    let settings = format!("{IDENTITY}\nottla.failback.to=a\ntopics=orders\nsync.group.offsets.enabled=true");
    let mut back = Pair::of(pair.source, pair.target, &settings);
    back.turn();
    let mut connector = back.connector(Kind::Source);
    let _task = back.task(Kind::Source, connector.first_task().await);
    let all = until("the way back", async || back.target.read("orders", 1).await.filter(|all| 9 <= all[0].len())).await;
    assert!(all[0].iter().map(|one| &one.key).eq(records(0, 0..9, 9).iter().map(|one| &one.key)));
    let _groups = back.task(Kind::Checkpoint, [("task.assigned.groups".to_owned(), "readers".to_owned())].into());
    reaches(&mut back.target, "readers", all[0][8].offset.0).await;
}

#[tokio::test]
async fn a_confirmed_topic_is_fenced_where_possible_and_then_does_not_lapse() {
    let mut pair = Box::pin(prepare_fence()).await;
    pair.source.create("open", 1, &[]).await;
    let (connector, _task) = start(&pair).await;
    drop(connector);
    write(&pair.source, 5..6).await.unwrap();
    request(&mut pair, "orders", Hold::Confirm).await;
    request(&mut pair, "open", Hold::Confirm).await;
    let _connector = pair.connector(Kind::Source);
    for (topic, is_fenced) in [("orders", true), ("open", false)] {
        let status = shows(&pair, topic, |status| status.topics[topic].stage == Stage::Moved).await;
        assert_eq!(status.topics[topic].is_fenced, is_fenced);
    }
    assert_eq!(write(&pair.source, 6..7).await.unwrap_err().code(), Some(ErrorCode::TopicAuthorizationFailed));
}

#[tokio::test]
async fn a_topic_is_fenced_only_while_its_copy_advances_and_the_status_names_a_failure() {
    let mut pair = Box::pin(prepare_fence()).await;
    let (mut connector, task) = start(&pair).await;
    task.stop().await;
    write(&pair.source, 5..6).await.unwrap();
    let settings = TransactionSettings { timeout: std::time::Duration::from_secs(600), ..Default::default() };
    let mut writer = TransactionalProducer::connect(&pair.source.bootstrap, settings, "writer").await.unwrap();
    writer.send("orders", &records(0, 6..7, 9000)).await.unwrap();
    let limit = |bytes: &str| BTreeMap::from([(SEAL_KEY.to_owned(), ConfigChange::Set(bytes.to_owned()))]);
    pair.source.admin.alter_topic_config("orders", &limit("5000")).await.unwrap();
    let admin = &mut pair.target.admin;
    until("the limit", async || {
        admin.topic_values(&["orders"], SEAL_KEY).await.ok().filter(|all| all["orders"] == "5000")
    })
    .await;
    request(&mut pair, "orders", Hold::Fence).await;
    shows(&pair, "the wait", |status| says(status.topics["orders"].delay.as_deref(), "it is not fenced")).await;
    assert_eq!(fences(&pair.source.admin.acls(&acls::ALL).await.unwrap()), []);

    let _task = pair.task(Kind::Source, connector.first_task().await);
    shows(&pair, "the fence", |status| status.topics["orders"].is_fenced).await;
    writer.commit().await.unwrap();
    let status = shows(&pair, "the failure", |status| {
        let topic = &status.topics["orders"];
        says(topic.failure.as_deref(), "offset 6 is too large") && !topic.is_fenced && !status.summary.is_ready
    });
    assert!(status.await.summary.problems.concat().contains("the copy of topic orders has failed"));
    until("a write to the source", async || write(&pair.source, 7..8).await.ok()).await;

    pair.source.admin.alter_topic_config("orders", &limit("50000")).await.unwrap();
    let is_over = |status: &Status| status.topics["orders"].stage == Stage::Moved && status.summary.is_ready;
    assert_eq!(shows(&pair, "the cut-over", is_over).await.topics["orders"].ends, [9]);
}

#[tokio::test]
async fn a_transaction_that_does_not_end_costs_a_topic_its_fence() {
    let mut pair = Box::pin(prepare_fence()).await;
    let _mirror = start(&pair).await;
    let settings = TransactionSettings { timeout: std::time::Duration::from_secs(600), ..Default::default() };
    let mut writer = TransactionalProducer::connect(&pair.source.bootstrap, settings, "writer").await.unwrap();
    writer.send("orders", &records(0, 5..7, 9)).await.unwrap();
    request(&mut pair, "orders", Hold::Fence).await;
    shows(&pair, "the fence", |status| status.topics["orders"].is_fenced).await;
    shows(&pair, "its removal", |status| says(status.topics["orders"].delay.as_deref(), "it is not fenced")).await;
    until("a write to the source", async || write(&pair.source, 7..8).await.ok()).await;
    writer.commit().await.unwrap();
    let status = shows(&pair, "the cut-over", |status| status.topics["orders"].stage == Stage::Moved).await;
    assert!(status.topics["orders"].is_fenced && status.topics["orders"].ends == [9]);
}

#[tokio::test]
async fn a_fence_that_would_let_super_users_pass_needs_a_confirmation() {
    let mut pair = Box::pin(prepare_fence()).await;
    let [_, denial] = fence(ResourceType::Topic, "orders");
    pair.source.admin.create_acls(&[Rule { operation: Operation::AlterConfigs, ..denial }]).await.unwrap();
    let _mirror = start(&pair).await;
    request(&mut pair, "orders", Hold::Fence).await;
    is_refused(&mut pair, "orders", "a super user could still write").await;
    // A refused topic goes back to its old producers.
    until("a write to the source", async || write(&pair.source, 5..6).await.ok()).await;
    request(&mut pair, "orders", Hold::Confirm).await;
    shows(&pair, "the cut-over", |status| status.topics["orders"].stage == Stage::Moved).await;
}

#[tokio::test]
async fn a_write_ends_a_confirmation_and_a_late_one_raises_the_alarm() {
    let mut pair = Box::pin(prepare(Cluster::ottla().await, "")).await;
    let (connector, task) = start(&pair).await;
    // Without its task the copy stays behind, however long the next steps take.
    task.stop().await;
    write(&pair.source, 5..6).await.unwrap();
    request(&mut pair, "orders", Hold::Fence).await;
    is_refused(&mut pair, "orders", "ottla.migration.fence").await;
    request(&mut pair, "orders", Hold::Confirm).await;
    shows(&pair, "a reading", |status| says(status.topics["orders"].delay.as_deref(), "ends at offset 6")).await;
    drop(connector);
    write(&pair.source, 6..7).await.unwrap();
    let mirror = start(&pair).await;
    is_refused(&mut pair, "orders", "after the confirmation").await;

    request(&mut pair, "orders", Hold::Confirm).await;
    shows(&pair, "the cut-over", |status| status.topics["orders"].stage == Stage::Moved).await;
    drop(mirror);
    write(&pair.target, 20..25).await.unwrap();
    write(&pair.source, 7..9).await.unwrap();
    pair.source.admin.set_group_offsets("readers", &at("orders", 9)).await.unwrap();
    let connector = pair.connector(Kind::Source);
    measures(&connector, "ottla_migration_late_records", 2.0).await;
    connector.running.wait_for_problem("after their cut-over: orders").await;
    reaches(&mut pair.target, "readers", 7).await;
    release_group(&mut pair, "readers").await;
    assert_eq!(next_offset(&mut join(&pair.target, "readers")).await, 7, "no record of the target is skipped");

    let _returned = join(&pair.source, "readers");
    measures(&connector, "ottla_migration_groups_in_both", 1.0).await;
    assert!(pair.source.admin.topics().await.unwrap().iter().all(|one| one.is_internal || one.name == "orders"));
}

#[tokio::test]
async fn a_group_continues_on_the_target_once_its_last_member_has_left_the_source() {
    let mut pair = Box::pin(prepare_fence()).await;
    let mut old = join(&pair.source, "readers");
    assert_eq!(next_offset(&mut old).await, 3);
    let mirror = start(&pair).await;
    let mut new = join(&pair.target, "readers");
    waits(&pair, &mut new, "readers", "members on the source").await;

    drop(mirror);
    old.commit().await.unwrap();
    old.leave().await.unwrap();
    write(&pair.source, 5..8).await.unwrap();
    let _mirror = start(&pair).await;
    assert_eq!(next_offset(&mut new).await, 5);
    let denied = pair.source.admin.set_group_offsets("readers", &at("orders", 0)).await.unwrap_err();
    assert_eq!(denied.code(), Some(ErrorCode::GroupAuthorizationFailed));
}

#[tokio::test]
async fn a_group_without_a_fence_stays_held_until_a_confirmation_that_no_member_disproves() {
    let mut pair = Box::pin(prepare(Cluster::ottla().await, "")).await;
    let _mirror = start(&pair).await;
    let command = "`ottla migrate release --group 'readers' --confirm`";
    let mut new = join(&pair.target, "readers");
    waits(&pair, &mut new, "readers", command).await;

    let mut old = join(&pair.source, "readers");
    assert_eq!(next_offset(&mut old).await, 3);
    request_group(&mut pair, "readers", Hold::Confirm).await;
    // The hand-over of another group takes as long as this one's would.
    for other in ["first", "second"] {
        pair.source.admin.set_group_offsets(other, &at("orders", 3)).await.unwrap();
        shows(&pair, "the hold", |status| status.groups.contains_key(other)).await;
    }
    release_group(&mut pair, "first").await;
    old.commit().await.unwrap();
    old.leave().await.unwrap();
    release_group(&mut pair, "second").await;
    waits(&pair, &mut new, "readers", command).await;
    assert_eq!(pair.target.admin.group_values(&["readers"], HOLD_KEY).await.unwrap()["readers"], "wait");

    write(&pair.source, 5..8).await.unwrap();
    release_group(&mut pair, "readers").await;
    assert_eq!(next_offset(&mut new).await, 5);
}

#[tokio::test]
async fn a_commit_ends_a_confirmation_that_the_mirror_has_missed() {
    let mut pair = Box::pin(prepare(Cluster::ottla().await, "")).await;
    drop(start(&pair).await);
    request_group(&mut pair, "readers", Hold::Confirm).await;
    has_mark(&mut pair.target, "readers", Hold::Confirm).await;
    pair.source.admin.set_group_offsets("readers", &at("orders", 4)).await.unwrap();
    let _mirror = start(&pair).await;
    has_mark(&mut pair.target, "readers", Hold::Wait).await;
    release_group(&mut pair, "readers").await;
}

#[tokio::test]
async fn a_member_without_commits_ends_a_confirmation_while_the_rights_are_pending() {
    let mut pair = Pair::of(Cluster::with_property(AUTHORIZER).await, Cluster::ottla().await, "ottla.migration=true");
    pair.source.create("orders", 1, &[]).await;
    // The target has no authorizer, so this denial never arrives.
    let [_, denial] = fence(ResourceType::Topic, "secret");
    pair.source.admin.create_acls(&[denial]).await.unwrap();
    until("the rule", async || pair.source.admin.acls(&acls::ALL).await.ok()?.pop()).await;
    let _old = join(&pair.source, "readers");
    let connector = pair.connector(Kind::Source);
    connector.running.wait_for_problem("has no authorizer").await;
    shows(&pair, "the member", |status| status.groups.get("readers").is_some_and(|one| !one.members.is_empty())).await;
    drop(connector);
    request_group(&mut pair, "readers", Hold::Confirm).await;
    has_mark(&mut pair.target, "readers", Hold::Confirm).await;
    let _connector = pair.connector(Kind::Source);
    has_mark(&mut pair.target, "readers", Hold::Wait).await;
}

#[tokio::test]
async fn confirmations_are_backdated_while_the_marks_are_unreadable() {
    let settings = "ottla.migration=true\nsync.topic.acls.enabled=false";
    let mut pair = Pair::of(Cluster::ottla().await, Cluster::with_property(AUTHORIZER).await, settings);
    pair.source.create("orders", 1, &[]).await;
    pair.source.admin.set_group_offsets("readers", &at("orders", 0)).await.unwrap();
    let _mirror = start(&pair).await;
    let rules = [fence(ResourceType::Topic, "orders"), fence(ResourceType::Group, "readers")];
    let rules = rules.map(|[_, rule]| Rule { operation: Operation::DescribeConfigs, ..rule });
    let are_backdated =
        |status: &Status| [status.topics["orders"].confirmed_total.is_some(), status.groups["readers"].is_confirmed()];
    pair.target.admin.create_acls(&rules).await.unwrap();
    shows(&pair, "the totals", |status| are_backdated(status) == [true; 2]).await;
    pair.target.admin.delete_acls(&Vec::from_iter(rules.iter().map(acls::exactly))).await.unwrap();
    let status = shows(&pair, "no totals", |status| are_backdated(status) == [false; 2]).await;
    assert_eq!(status.groups["readers"].stage, Stage::Held);
}

#[tokio::test]
async fn a_release_after_a_restart_keeps_the_commit_of_a_reader_without_members() {
    let mut pair = Box::pin(prepare(Cluster::ottla().await, "")).await;
    let mirror = start(&pair).await;
    shows(&pair, "the commit", |status| status.groups["readers"].written.get("orders") == Some(&vec![3])).await;
    drop(mirror);
    pair.target.admin.set_group_offsets("readers", &at("orders", 4)).await.unwrap();
    let _mirror = start(&pair).await;
    release_group(&mut pair, "readers").await;
    assert_eq!(pair.target.admin.group_offsets("readers").await.unwrap(), at("orders", 4));
}

#[tokio::test]
async fn a_share_group_with_unfinished_records_stays_held_until_it_is_forced() {
    let mut pair = Box::pin(prepare(Cluster::ottla().await, "")).await;
    pair.source.admin.set_offsets_of_group("workers", true, &at("orders", 2)).await.unwrap();
    let _mirror = start(&pair).await;
    // A hold treats all kinds of members alike.
    waits(&pair, &mut join(&pair.target, "workers"), "workers", "from offset 2 on").await;
    request_group(&mut pair, "workers", Hold::Confirm).await;
    shows(&pair, "the confirmation", |status| status.groups["workers"].is_confirmed()).await;
    // The hand-over of another group takes as long as this one's would.
    release_group(&mut pair, "readers").await;
    let command = "`ottla migrate release --group 'workers' --force`";
    shows(&pair, command, |status| says(status.groups["workers"].delay.as_deref(), command)).await;

    let force = BTreeMap::from([(HOLD_KEY.to_owned(), ConfigChange::Delete)]);
    pair.target.admin.alter_config((configs::ResourceType::Group, "workers"), &force, Effect::Apply).await.unwrap();
    shows(&pair, "the move", |status| status.groups["workers"].stage == Stage::Moved).await;
    assert_eq!(pair.target.admin.offsets_of_group("workers", true).await.unwrap(), at("orders", 2));
}

#[tokio::test]
async fn a_group_waits_for_the_state_that_it_left_but_not_for_later_records() {
    // The second group has no commits in mirrored topics, like the workers of Kafka Connect.
    for (group, topic, policy) in [("readers", "readers-counts-changelog", "delete"), ("workers", "offsets", "compact")]
    {
        let mut pair = Box::pin(prepare(Cluster::ottla().await, "")).await;
        pair.source.create(topic, 1, &[FOREVER, ("cleanup.policy", policy)]).await;
        pair.source.create("a.replica", 1, &[]).await;
        pair.source.admin.set_group_offsets("workers", &at("a.replica", 0)).await.unwrap();
        pair.source.admin.set_group_offsets("read", &at("orders", 3)).await.unwrap();
        let (mut connector, task) = start(&pair).await;
        reaches(&mut pair.target, "readers", 3).await;
        task.stop().await;
        let mut producer = Producer::connect(&pair.source.bootstrap, Default::default()).await.unwrap();
        producer.send(topic, &records(0, 1..5, 9)).await.unwrap();
        request_group(&mut pair, group, Hold::Confirm).await;
        let reason = format!("topic {topic} has reached offset 4");
        shows(&pair, &reason, |status| says(status.groups[group].delay.as_deref(), &reason)).await;
        release_group(&mut pair, "read").await;

        // An open transaction keeps the copy behind the source's end.
        let settings = TransactionSettings { timeout: std::time::Duration::from_secs(600), ..Default::default() };
        let mut other = TransactionalProducer::connect(&pair.source.bootstrap, settings, "other").await.unwrap();
        other.send(topic, &records(0, 5..7, 9)).await.unwrap();
        let _task = pair.task(Kind::Source, connector.first_task().await);
        shows(&pair, "the hand-over", |status| status.groups[group].stage == Stage::Moved).await;
    }
}

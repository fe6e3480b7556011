//! The findings of `ottla migrate status`, for visitors who may read a migration's status topic.
//!
//! These visitors share one copy of the status, which a request extends over its own visitor's connection.

use std::time::Duration;

use ottla_advice::{Finding, Report};
use ottla_console_cluster::{Call, Operation, Problem, Tried, View, now};
use ottla_observer::gap;
use ottla_observer::migration::{Migration, alias_of, inspect};
use ottla_search::Masks;
use ottla_vocabulary::TopicId;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

/// The longest wait of a page for all migrations. A later request continues.
const WAIT_MAX: Duration = Duration::from_secs(3);
/// The pause between two readings. The mirror publishes its survey at this interval.
const PAUSE: Duration = Duration::from_secs(5);
/// The facts of one finding. The command lists all.
const FACTS_MAX: usize = 50;

struct Followed {
    topic: TopicId,
    migration: Migration,
    due: Instant,
    findings: Vec<Finding>,
}

/// Returns the report about the cluster, with the findings of its migrations.
pub(crate) async fn report(call: &Call, view: &View) -> Report {
    let mut report = view.report();
    let deadline = Instant::now() + WAIT_MAX;
    let shared = call.cluster.part::<Mutex<Vec<Followed>>>();
    for (topic, alias) in readable(call, view) {
        let mut all = shared.lock().await;
        all.retain(|one| one.topic == topic || one.migration.alias != alias);
        let index = all.iter().position(|one| one.topic == topic).unwrap_or(all.len());
        if index == all.len() {
            all.push(Followed { topic, migration: Migration::new(&alias), due: Instant::now(), findings: Vec::new() });
        }
        let followed = &mut all[index];
        if followed.due <= Instant::now() {
            let read = timeout_at(deadline, Box::pin(catch_up(call, &mut followed.migration))).await;
            followed.findings = match read {
                Ok(Ok(())) => inspect(&followed.migration, now(), FACTS_MAX).findings,
                Ok(Err(problem)) => unchecked(&alias, &problem.answer),
                Err(_) => unchecked(&alias, "its status is still being read"),
            };
            followed.due = Instant::now() + PAUSE;
        }
        report.add(&followed.findings);
    }
    report
}

/// Returns the id and the alias of each status topic that the visitor may read without a mask.
fn readable(call: &Call, view: &View) -> Vec<(TopicId, String)> {
    let topics = view.topics().filter_map(|topic| {
        let alias = alias_of(&topic.name)?;
        let is_plain = Masks::of_topic(&call.cluster.settings().masks, &topic.name, &[]).is_empty();
        (is_plain && view.operations(topic).contains(Operation::Read)).then(|| (topic.id, alias.to_owned()))
    });
    topics.collect()
}

async fn catch_up(call: &Call, migration: &mut Migration) -> Result<(), Problem> {
    let mut admin = call.visitor.admin().await?;
    migration.catch_up(&mut admin).await.tried("read the status of the migration")
}

fn unchecked(alias: &str, error: &str) -> Vec<Finding> {
    Vec::from_iter(Finding::of_gaps([&gap(&format!("the migration from {alias}"), error)]))
}

#[cfg(test)]
mod tests {
    use ottla_advice::Kind;
    use ottla_client::authorization::{Pattern, PatternType, Permission, ResourceType, Rule};
    use ottla_client::{NewRecord, NewTopic, Producer, ProducerSettings};
    use ottla_console_cluster::services::Services;
    use ottla_console_cluster::{Cluster, ClusterSettings, Connection, Visitor};
    use ottla_harness::ottla_broker::OttlaBroker;

    use super::*;
    use crate::topics::tests::post;

    const TOPIC: &str = "mm2-migration.old.internal";

    /// Waits until a new visitor sees the status topic, and gets such a report.
    async fn await_report(call: &mut Call, connection: &Connection, is_expected: fn(&Report) -> bool) {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            call.visitor = Visitor::new("User:ANONYMOUS".to_owned(), connection.clone());
            let view = call.view().await.unwrap();
            let found = report(call, &view).await;
            if view.topic(TOPIC).is_ok() && is_expected(&found) {
                return;
            }
            assert!(Instant::now() < deadline, "{found}");
            call.cluster.refresh().await;
        }
    }

    #[tokio::test]
    async fn a_visitor_needs_rights_to_see_a_migration_and_the_workers() {
        let folder = tempfile::tempdir().unwrap();
        let properties = [
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found=true",
        ];
        let broker = OttlaBroker::start_configured(folder.path(), &properties.map(str::to_owned)).unwrap();
        let connection = Connection { bootstrap: vec![broker.bootstrap.clone()], ..Connection::default() };
        let mut admin = connection.admin().await.unwrap();
        admin.create_topic(&NewTopic { name: TOPIC.to_owned(), ..NewTopic::default() }).await.unwrap();
        let value = Some(r#"{"stage": "moved", "late": 2}"#.into());
        let record = NewRecord { key: Some("topic/orders".into()), value, ..NewRecord::default() };
        let mut producer = Producer::connect(&connection.bootstrap, ProducerSettings::default()).await.unwrap();
        producer.send(TOPIC, &[record]).await.unwrap();
        let [port] = ottla_harness::ports::free().unwrap();
        let keys = [("connect", "dead".to_owned()), ("connect.dead.url", format!("http://127.0.0.1:{port}"))];
        let services = Services::read(&keys.into_iter().collect()).unwrap();
        let cluster = Cluster::start(ClusterSettings { services, ..ClusterSettings::default() }, connection.clone());
        let mut call = post(&cluster, "today", &serde_json::Value::Null);
        let has_alarm = |found: &Report| found.to_string().contains("topic orders: the old cluster has 2 offsets");
        Box::pin(await_report(&mut call, &connection, has_alarm)).await;

        let only_describe = Rule {
            pattern: Pattern {
                resource_type: ResourceType::Topic,
                pattern_type: PatternType::Literal,
                name: TOPIC.into(),
            },
            principal: "User:ANONYMOUS".into(),
            host: "*".into(),
            operation: Operation::Describe,
            permission: Permission::Allow,
        };
        admin.create_acls(std::slice::from_ref(&only_describe)).await.unwrap();
        let is_silent = |found: &Report| {
            found.findings.iter().all(|one| one.kind != Kind::Migration && !one.what.contains("migration"))
        };
        Box::pin(await_report(&mut call, &connection, is_silent)).await;

        let has_workers = |found: &Report| found.findings.iter().any(|one| one.kind == Kind::ServiceAway);
        Box::pin(await_report(&mut call, &connection, has_workers)).await;
        let name = "kafka-cluster".into();
        let pattern = Pattern { resource_type: ResourceType::Cluster, pattern_type: PatternType::Literal, name };
        admin.create_acls(&[Rule { pattern, permission: Permission::Deny, ..only_describe }]).await.unwrap();
        Box::pin(await_report(&mut call, &connection, |found| !found.to_string().contains("dead"))).await;
    }
}

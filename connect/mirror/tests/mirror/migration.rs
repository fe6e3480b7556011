//! A copy takes the place of its source: it keeps as much, is open to no one else, and has the offsets of sink connectors.

use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::admin::acls;
use ottla_mirror::Kind;

use crate::pair::{Cluster, Pair, until};
use crate::sharing::at;

#[tokio::test]
async fn a_permission_never_arrives_without_the_denials_that_limit_it() {
    const SECURED: &str =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS";
    let mut pair = Pair::of(Cluster::with_property(SECURED).await, Cluster::with_property(SECURED).await, "");
    let rule = |pattern_type, name: &str, principal: &str, permission| Rule {
        pattern: Pattern { resource_type: ResourceType::Topic, pattern_type, name: name.into() },
        principal: principal.into(),
        host: "*".into(),
        operation: Operation::Read,
        permission,
    };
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
async fn the_groups_of_sink_connectors_move_with_identical_offsets() {
    let mut pair = Pair::start("ottla.identical.offsets=true").await;
    pair.source.create("orders", 1, &[]).await;
    for group in ["billing", "connect-warehouse", "console-consumer-1"] {
        pair.source.admin.set_group_offsets(group, &at("orders", 0)).await.unwrap();
    }
    let task = pair.connector(Kind::Checkpoint).first_task().await;
    assert_eq!(task["task.assigned.groups"], "billing,connect-warehouse");
}

//! The two ends of a migration: `--unfence` reopens the old cluster, and `--finish` cleans up the new one.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use ottla_advice::{count, list};
use ottla_client::admin::acls::{ALL, exactly};
use ottla_client::authorization::Rule;
use ottla_client::{Admin, ErrorCode};
use ottla_mirror::rights::describe;
use ottla_mirror::seals::unseal;
use ottla_mirroring::migration::{fences, status_topic};
use ottla_observer::migration::Migration;
use ottla_observer::now;
use serde_json::json;
use tokio::time::Instant;

use super::{Arguments, leftovers, marks};
use crate::migrate::source;
use crate::migrate::status::connect;
use crate::migrate::verify::REGISTRY_URL;
use crate::print::one_line;

/// The rules of one request. ZooKeeper deletes them one by one, and must finish within the timeout.
const CHUNK: usize = 100;

/// Deletes the mirror's fences on the old cluster, and leaves the owner's denials.
pub(super) async fn unfence(state: &Path, file: &Path, arguments: &Arguments) -> Result<()> {
    let mut old = Box::pin(source::connect(file)).await?;
    match connect(state, &arguments.target).await {
        Ok(mut admin) => {
            if let (Some(mut migration), _) = arguments.which.one(&mut admin).await? {
                await_silence(&mut admin, &mut migration, arguments).await?;
            }
        }
        // The way back must not depend on the new cluster.
        Err(_) if arguments.confirm => {}
        Err(error) => {
            return Err(
                error.context("cannot check that the mirror has stopped (if the new cluster is lost, add --confirm)")
            );
        }
    }
    // A denial that outlived its tag would pass for the owner's.
    let (denials, tags): (Vec<_>, Vec<_>) =
        fences(&rules(&mut old.admin).await?).into_iter().partition(|rule| rule.host == "*");
    if !tags.is_empty() {
        Box::pin(unseal(&mut old.admin)).await.context("cannot restore max.message.bytes of the fenced topics")?;
    }
    delete(&mut old.admin, &denials).await?;
    delete(&mut old.admin, &tags).await?;
    let sentence = format!("removed {} from the old cluster", count(denials.len(), "fence"));
    arguments.output.done(&sentence, &json!({"fences": denials.len()}));
    Ok(())
}

/// Opens the registry, and deletes the mirror's topics. The status topic is last, so that an interrupted run can be repeated.
pub(super) async fn finish(
    admin: &mut Admin,
    found: Option<Migration>,
    others: Vec<Migration>,
    state: &Path,
    arguments: &Arguments,
) -> Result<()> {
    // With `--source`, a migration whose status topic was deleted can be finished too.
    let Some(mut migration) = found.or_else(|| arguments.which.source.as_deref().map(Migration::new)) else {
        arguments.output.done("there is no migration to finish", &json!({"finished": null}));
        return Ok(());
    };
    let topic = status_topic(&migration.alias);
    let has_topic = admin.topic(&topic).await?.is_some();
    await_silence(admin, &mut migration, arguments).await?;
    let aliases = Vec::from_iter(others.iter().map(|other| other.alias.clone()));
    let mut held = marks::read_all(admin, &migration.status, others).await?;
    held.retain(|_, mark| mark.is_some());
    ensure!(
        held.is_empty(),
        "the migration still holds {}\nhint: start the mirror and run `ottla migrate release --all`, or add --force to that",
        list(held.keys())
    );
    let config = &migration.status.summary.config;
    let url = config.get(REGISTRY_URL).map(String::as_str).filter(|url| !url.is_empty());
    // The mode of a registry that took no part is its owner's choice.
    if (url.is_some() || !has_topic)
        && let Some(registry) = arguments.registry.open(state, &arguments.target, url)?
    {
        let opened = Box::pin(registry.open()).await.map_err(anyhow::Error::msg);
        opened.context("cannot open the new registry for writes (--registry names another address)")?;
    }
    let mut topics = Box::pin(leftovers::delete(admin, &migration.status, &aliases)).await?;
    if has_topic {
        admin.delete_topic(&topic).await.with_context(|| format!("cannot delete topic {topic}"))?;
        topics.deleted.push(topic);
    }
    for (name, why) in &topics.kept {
        arguments.output.remark(&one_line(&format!("kept topic {name}, because {why}")));
    }
    let deleted = count(topics.deleted.len(), "topic");
    let sentence = format!("the migration from {} is finished; deleted {deleted} of its mirror", migration.alias);
    arguments
        .output
        .done(&sentence, &json!({"finished": migration.alias, "deleted": topics.deleted, "kept": topics.kept}));
    Ok(())
}

/// Waits until the status is stale. A running mirror would undo the changes.
async fn await_silence(admin: &mut Admin, migration: &mut Migration, arguments: &Arguments) -> Result<()> {
    let began = Instant::now();
    if !migration.status.summary.is_stale(now().0) {
        arguments.output.remark("waiting until the mirror has been silent for 30 s");
    }
    while !migration.status.summary.is_stale(now().0) {
        ensure!(began.elapsed() < arguments.timeout, "the mirror still reports; delete it first");
        tokio::time::sleep(Duration::from_secs(1)).await;
        migration.catch_up(admin).await?;
    }
    Ok(())
}

async fn rules(admin: &mut Admin) -> Result<Vec<Rule>> {
    match admin.acls(&ALL).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled) => Ok(Vec::new()),
        read => read.context("cannot read the ACLs"),
    }
}

async fn delete(admin: &mut Admin, rules: &[Rule]) -> Result<()> {
    for chunk in rules.chunks(CHUNK) {
        let filters: Vec<_> = chunk.iter().map(exactly).collect();
        for (rule, answer) in chunk.iter().zip(admin.delete_acls(&filters).await?) {
            answer.with_context(|| format!("cannot delete the ACL {}", one_line(&describe(rule))))?;
        }
    }
    Ok(())
}

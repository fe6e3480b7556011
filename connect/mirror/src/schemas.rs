//! Copies the schemas of a migration from one registry to another over HTTP, under their ids and version numbers.
//!
//! The target is read-only, or in the mode `IMPORT` while a round writes. In neither mode does it give out an id, which
//! the source could use later, and in both a serializer finds a known schema. So a round may end at any point.

pub mod catalogue;
pub mod pace;
mod registry;
mod watch;

use std::time::Duration;

use ottla_client::ClientError;
use ottla_mirroring::client::Role;
use tokio::time::Instant;

pub use self::catalogue::{Catalogue, Differences};
pub use self::registry::Registry;
use self::watch::Watch;
use crate::endpoint::LazyAdmin;
use crate::report::Failure;
use crate::{Config, Context, Report, SettingError};

/// The subject of problems and notes.
const SCHEMAS: &str = "schemas";
/// The note until the first complete round.
const PENDING: &str = "the schemas have not been copied yet";
/// The start of the note after it.
const COPIED: &str = "the new registry has all";
/// The pause between rounds. A new schema is unknown to the target for about this long.
const PAUSE: Duration = Duration::from_secs(5);
/// The time after which the target is compared again, although the source has not changed.
const COMPARISON_AGE_MAX: Duration = Duration::from_secs(300);

/// Copies schemas until the future is dropped. Returns at once if the connector names no registries.
pub(crate) async fn run(context: &Context) -> Result<(), SettingError> {
    if !context.settings.migrates {
        return Ok(());
    }
    let Some(source) = configured(&context.config, "source")? else { return Ok(()) };
    let Some(target) = configured(&context.config, "target")? else { return Ok(()) };
    if source.url == target.url {
        let message = "must differ from the source's, because the target becomes read-only";
        return Err(SettingError::new("ottla.migration.target.registry.url", message));
    }
    context.report.note(SCHEMAS, vec![PENDING.to_owned()]);
    let mut cluster = LazyAdmin::new(context.endpoint(Role::SourceAdmin)?);
    let (source, target) = (source.with_rate(context.settings.registry_rate), target.unpaced());
    let (mut watch, mut copied) = (Watch::new(), None);
    loop {
        let result = match Box::pin(find_unlisted(context, &mut cluster)).await {
            Ok(unlisted) => Box::pin(copy(&source, &target, &unlisted, &mut watch, &mut copied)).await,
            Err(error) => Err(Failure::of("list the topics whose subjects may be aliases", &error)),
        };
        if context.report.outcome(SCHEMAS, result).is_some() {
            if !watch.is_complete {
                continue;
            }
            let note = format!(
                "{COPIED} {} schema versions, and is read-only until `ottla migrate release --finish`; \
                 register new schemas in the old registry",
                watch.known.versions()
            );
            context.report.note(SCHEMAS, vec![note]);
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Returns the subjects that serializers look up for these topics by default.
pub fn subjects_of<'a>(topics: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    topics.into_iter().flat_map(|topic| [format!("{topic}-key"), format!("{topic}-value")]).collect()
}

/// Returns whether a moved application could miss a schema, or get the wrong one.
pub(crate) fn are_pending(report: &Report) -> bool {
    report.is_problem(SCHEMAS) || are_unread(report)
}

/// Returns whether this connector has yet to complete its first round.
pub(crate) fn are_unread(report: &Report) -> bool {
    report.has_note(SCHEMAS, PENDING)
}

/// Returns whether the connector that has left these notes had completed a round.
pub(crate) fn were_copied(notes: &[String]) -> bool {
    notes.iter().any(|note| note.starts_with(COPIED))
}

fn configured(config: &Config, side: &str) -> Result<Option<Registry>, SettingError> {
    let key = |name: &str| format!("ottla.migration.{side}.registry.{name}");
    let value = |name: &str| config.get(&key(name)).map(|value| value.trim()).filter(|value| !value.is_empty());
    let registry = value("url").map(|url| Registry::new(url, value("user.info"), value("certificates")));
    registry.transpose().map_err(|why| SettingError::new(key("url"), why))
}

/// Returns the subjects that may have only a configuration.
async fn find_unlisted(context: &Context, source: &mut LazyAdmin) -> Result<Vec<String>, ClientError> {
    let topics = source.get().await?.topics().await?;
    Ok(subjects_of(
        topics.iter().map(|topic| &topic.name).filter(|name| context.settings.mirrored_name(name).is_some()),
    ))
}

/// Runs one round. `copied` is the catalogue that the target had at some time, unless that is in doubt.
async fn copy(
    source: &Registry,
    target: &Registry,
    unlisted: &[String],
    watch: &mut Watch,
    copied: &mut Option<(Catalogue, Instant)>,
) -> Result<(), Failure> {
    let earlier = copied.take();
    target.set_mode("READONLY").await.map_err(Failure::transient)?;
    watch.round(source, unlisted).await.map_err(Failure::transient)?;
    let known = &watch.known;
    *copied = earlier.filter(|(catalogue, since)| catalogue == known && since.elapsed() < COMPARISON_AGE_MAX);
    if copied.is_some() {
        return Ok(());
    }
    let plan = known.plan(&target.read(&known.subjects()).await.map_err(Failure::transient)?);
    let mut refusal = None;
    if !plan.steps.is_empty() {
        target.set_mode("IMPORT").await.map_err(Failure::transient)?;
        for step in &plan.steps {
            // One refused schema must not keep back the others, but a registry that is down ends the round.
            if let Err(why) = target.apply(step).await {
                refusal = refusal.or(Some(why));
                target.set_mode("IMPORT").await.map_err(Failure::transient)?;
            }
        }
        target.set_mode("READONLY").await.map_err(Failure::transient)?;
    }
    let conflict = plan.conflicts.into_iter().next().map(Failure::lasting);
    conflict.or(refusal.map(Failure::transient)).map_or(Ok(()), Err)?;
    *copied = Some((known.clone(), Instant::now()));
    Ok(())
}

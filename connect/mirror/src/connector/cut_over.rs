//! The cut-over of a mirror with identical offsets: opens a target topic for producers once its copy is complete.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::{Admin, ClientError, ConfigChange, ConfigEntry, Edge, Offset, OffsetQuery};
use ottla_mirroring::client::Role;
use ottla_mirroring::identical::{Delay, IMPORT, decide_cut_over};

use crate::endpoint::LazyAdmin;
use crate::report::Failure;
use crate::{Context, SettingError};

/// How long a source topic must get no records before it is cut over.
const IDLE_MIN: Duration = Duration::from_secs(5);

struct CutOver<'a> {
    context: &'a Context,
    source: LazyAdmin,
    target: LazyAdmin,
    /// The ends of the waiting source topics in the previous round.
    earlier: BTreeMap<String, Vec<Offset>>,
}

/// Cuts over the topics that the settings name, until the future is dropped.
pub(super) async fn run(context: &Context) -> Result<(), SettingError> {
    if context.settings.cut_over.is_none() {
        return Ok(());
    }
    let source = LazyAdmin::new(context.endpoint(Role::SourceAdmin)?);
    let target = LazyAdmin::new(context.endpoint(Role::TargetAdmin)?);
    let mut cut_over = CutOver { context, source, target, earlier: BTreeMap::new() };
    loop {
        context.report.outcome("cut-over", cut_over.round().await);
        tokio::time::sleep(IDLE_MIN).await;
    }
}

/// Returns whether a topic with this configuration accepts imports.
pub(crate) fn imports(config: &BTreeMap<String, ConfigEntry>) -> bool {
    config.get(IMPORT).is_some_and(|entry| entry.value.as_deref() == Some("true"))
}

impl CutOver<'_> {
    /// Tries every topic, and returns the first failure.
    async fn round(&mut self) -> Result<(), Failure> {
        let (settings, failure) = (&self.context.settings, |error| Failure::of("find the topics to cut over", &error));
        let mut topics = async { self.source.get().await?.topics().await }.await.map_err(failure)?;
        topics.retain(|topic| settings.is_cut_over(&topic.name) && settings.mirrored_name(&topic.name).is_some());
        let copies: Vec<String> = topics.iter().map(|topic| settings.policy.remote_topic(&topic.name)).collect();
        let copies: Vec<&str> = copies.iter().map(String::as_str).collect();
        let mut configs = async { self.target.get().await?.topic_configs(&copies).await }.await.map_err(failure)?;
        let mut result = Ok(());
        for (topic, copy) in topics.iter().zip(copies) {
            let outcome = match configs.remove(copy) {
                Some(Ok(config)) if imports(&config) => self.try_topic(&topic.name, copy, topic.partitions.len()).await,
                Some(Err(error)) => Err(error),
                Some(Ok(_)) | None => continue,
            };
            result = result.and(match outcome {
                Ok(None) => Ok(()),
                Ok(Some(delay)) => Err(Failure::transient(format!("cannot cut over topic {copy} yet: {delay}"))),
                Err(error) => Err(Failure::of(format_args!("cut over topic {copy}"), &error)),
            });
        }
        result
    }

    /// Cuts a topic over, or returns why it must wait.
    async fn try_topic(&mut self, topic: &str, copy: &str, partitions: usize) -> Result<Option<Delay>, ClientError> {
        let target = self.target.get().await?;
        let target_ends = ends(target, copy, partitions).await?;
        let source_ends = ends(self.source.get().await?, topic, partitions).await?;
        let earlier = self.earlier.remove(topic).unwrap_or_default();
        if let Err(delay) = decide_cut_over(&earlier, &source_ends, &target_ends) {
            self.earlier.insert(topic.to_owned(), source_ends);
            return Ok(Some(delay));
        }
        target.alter_topic_config(copy, &BTreeMap::from([(IMPORT.to_owned(), ConfigChange::Delete)])).await?;
        tracing::info!(topic = copy, "cut over a topic; producers can write to it");
        Ok(None)
    }
}

/// Returns the ends of a topic's partitions, including open transactions.
async fn ends(admin: &mut Admin, topic: &str, partitions: usize) -> Result<Vec<Offset>, ClientError> {
    let names: Vec<_> = (0..partitions as i32).map(|number| (topic.to_owned(), number)).collect();
    Ok(admin.offsets(&names, OffsetQuery::Edge(Edge::End)).await?.into_values().collect())
}

//! Decides which requested topics may be fenced. Behind a fence, producers have neither cluster until the copy is complete.
//! So a fence waits until the copy has caught up once, and is removed again if the copy fails or stands still.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_client::{ClientError, Edge, Isolation, Offset, OffsetQuery};
use ottla_mirroring::migration::Hold;
use ottla_mirroring::migration::topics::decide_fence;
use tokio::time::Instant;

use super::super::{Ends, ends_of, partitions, read_ends};
use super::{CutOver, FAILED, LEADERLESS, NOT_MIRRORED, Seal};

/// How long an incomplete copy may stand still behind a fence, as it does at a hanging transaction. It is the default
/// timeout of a transaction, and half that of a producer's delivery.
const STANDSTILL_MAX: Duration = Duration::from_secs(60);

/// How near a request is to its fence.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Approach {
    Begun,
    /// The copy must reach these offsets.
    Behind(Vec<Offset>),
    Arrived,
}

impl CutOver<'_> {
    /// Returns those of the requested topics that may have a fence now.
    pub(super) async fn admit(&mut self, mut names: Vec<String>) -> Result<Vec<String>, ClientError> {
        if !self.migration.context.settings.may_fence {
            return Ok(names);
        }
        let doubtful = Vec::from_iter(names.extract_if(.., |name| self.is_doubtful(name)));
        let target = read_ends(&mut self.clusters.target, &doubtful).await?;
        let source = read_ends(&mut self.clusters.source, &doubtful).await;
        let source = source.inspect_err(|error| self.delay_all(&doubtful, error))?;
        let mut failed = BTreeSet::new();
        let mut aimless = Vec::new();
        for name in doubtful {
            let (has_failed, is_fenced) = self.standing(&name);
            let Some(request) = self.requests.get_mut(&name) else { continue };
            let Some((ends, copied)) = ends_of(&source, &name).zip(ends_of(&target, &name)) else {
                request.refusal = (!source.contains_key(&name)).then(|| NOT_MIRRORED.to_owned());
                self.delay(&name, LEADERLESS);
                continue;
            };
            // If no fence is possible after all, a write since the confirmation must cancel it.
            if request.hold == Hold::Confirm && !is_fenced {
                self.migration.change_topic(&name, |topic| _ = topic.check_growth(ends));
            }
            let goal = if let Approach::Behind(goal) = &request.approach { goal.as_slice() } else { ends };
            match decide_fence(goal, ends, copied) {
                _ if has_failed && ends != copied => {
                    if is_fenced || request.approach == Approach::Arrived {
                        failed.insert(name.clone());
                    }
                    self.delay(&name, FAILED);
                }
                Ok(()) => {
                    request.approach = Approach::Arrived;
                    names.push(name);
                }
                Err(delay) => {
                    if request.approach == Approach::Begun {
                        aimless.extend(partitions(&name, ends.len()));
                    }
                    self.delay(&name, &format!("{delay}; until then it is not fenced"));
                }
            }
        }
        Box::pin(self.aim(&aimless)).await;
        Box::pin(self.unfence(&failed)).await?;
        Ok(names)
    }

    /// Unfences those topics whose copies stand still. They get no fence again until the copy has reached these ends.
    pub(super) async fn unfence_stalled(&mut self, source: &Ends, target: &Ends) -> Result<(), ClientError> {
        let mut stalled = BTreeSet::new();
        for (name, request) in &mut self.requests {
            let Some((ends, copied)) = ends_of(source, name).zip(ends_of(target, name)) else { continue };
            request.copied.take_if(|(earlier, _)| earlier != copied || ends == copied || !request.is_fenced);
            let (_, since) = request.copied.get_or_insert_with(|| (copied.to_vec(), Instant::now()));
            if request.seal == Seal::Missing && STANDSTILL_MAX <= since.elapsed() {
                stalled.insert(name.clone());
            }
        }
        self.unfence(&stalled).await?;
        for name in &stalled {
            if let Some((request, ends)) = self.requests.get_mut(name).zip(ends_of(source, name)) {
                request.approach = Approach::Behind(ends.to_vec());
            }
        }
        Ok(())
    }

    fn is_doubtful(&self, name: &str) -> bool {
        let (has_failed, is_fenced) = self.standing(name);
        self.requests.get(name).is_some_and(|request| {
            // A seal follows a complete copy.
            request.seal == Seal::Missing && (has_failed || !(is_fenced || request.approach == Approach::Arrived))
        })
    }

    /// Returns whether the copy of a topic has failed, and whether the topic is fenced.
    fn standing(&self, name: &str) -> (bool, bool) {
        let state = self.migration.state.lock();
        state.status.topics.get(name).map(|topic| (topic.failure.is_some(), topic.is_fenced)).unwrap_or_default()
    }

    /// Makes the last stable offsets of these partitions the goals of their topics. The next round repeats a failure.
    async fn aim(&mut self, partitions: &[(String, i32)]) {
        if partitions.is_empty() {
            return;
        }
        let Ok(source) = self.clusters.source.get().await else { return };
        let stable = source.visible_offsets(partitions, OffsetQuery::Edge(Edge::End), Isolation::ReadCommitted).await;
        let stable = stable.unwrap_or_default();
        for own in partitions.chunk_by(|one, other| one.0 == other.0) {
            let goal: Option<Vec<Offset>> = own.iter().map(|name| stable.get(name).copied()).collect();
            if let Some((request, goal)) = self.requests.get_mut(&own[0].0).zip(goal) {
                request.approach = Approach::Behind(goal);
            }
        }
    }

    /// Gives topics back to their producers on the source.
    pub(super) async fn unfence(&mut self, names: &BTreeSet<String>) -> Result<(), ClientError> {
        if names.is_empty() {
            return Ok(());
        }
        self.fencer.lift(&mut self.clusters.source, names).await?;
        for name in names {
            tracing::warn!(topic = %name, "removed the fence of a topic that cannot open");
            self.migration.change_topic(name, |topic| topic.is_fenced = false);
            if let Some(request) = self.requests.get_mut(name) {
                (request.approach, request.is_fenced, request.earlier) = (Approach::Begun, false, None);
            }
        }
        Ok(())
    }
}

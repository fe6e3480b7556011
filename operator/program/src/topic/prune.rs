//! Deletes the topics of departed KafkaTopics, unless [the brake](ottla_plan::prune) makes them wait, and carries out the
//! answer to a prune that waits.
//!
//! A waiting topic keeps its entry in the record, marked with the name of its prune. It never leaves that state by
//! itself: what remains of a prune that is being reverted must not pass for a small one.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use kube::Resource;
use ottla_administration::topics;
use ottla_client::{Admin, ClientError};
use ottla_plan::model::TopicController;
use ottla_plan::prune::{self, Answers, Prune, Waiting};
use ottla_plan::topics::Control;

use super::census::Census;
use super::departure::{self, Departure, Orphan};
use super::record::Record;
use super::{Gone, RETRY, events};
use crate::clusters::Key;
use crate::compact::CompactTopic;
use crate::context::{Context, lock, now};
use crate::error::Error;
use crate::members::GRACE;
use crate::session::Departures;

/// The deletions of one pass. It holds the cluster's session, so no other pass deletes topics meanwhile.
pub(super) struct Deletions<'a> {
    pub(super) context: &'a Context,
    pub(super) key: &'a Key,
    pub(super) controller: &'a TopicController,
    pub(super) record: &'a mut Record,
    pub(super) admin: &'a mut Admin,
    pub(super) departures: &'a Mutex<Departures>,
    /// Whether the batch joins any prune that waits.
    pub(super) may_be_rest: &'a mut bool,
}

/// The reason why a batch was not finished.
enum Failure {
    Brokers(ClientError),
    Kubernetes(Error),
    /// The watch has not reported all deletions or returns yet, so the size of the prune is unknown.
    WatchLags,
}

/// Returns whether an answer names a prune that waits.
pub(super) fn is_answered(record: &Record, answers: &Answers) -> bool {
    record.waiting().any(|(_, _, prune)| answers.approved.contains(prune) || answers.cancelled.contains(prune))
}

impl Deletions<'_> {
    /// Carries out the answers, and then handles `gone`.
    pub(super) async fn run(mut self, gone: &[Arc<CompactTopic>]) -> Result<Gone, ClientError> {
        let done = async { Ok((self.answer().await?, self.handle(gone).await?)) };
        match Box::pin(done).await {
            Ok((of_approved, refused)) => {
                let left = gone.iter().filter(|seen| refused.contains(uid(seen))).cloned().collect();
                Ok((left, (!of_approved.is_empty() || !refused.is_empty()).then_some(RETRY)))
            }
            Err(Failure::WatchLags) => Ok((gone.to_vec(), Some(GRACE))),
            Err(Failure::Brokers(error)) => Err(error),
            Err(Failure::Kubernetes(error)) => {
                let (namespace, cluster) = self.key;
                tracing::warn!(namespace, cluster, %error, "the deletion of topics will be tried again");
                // Retry with the final states. Without them, the next load of the record would delete unmanaged topics too.
                Ok((gone.to_vec(), Some(RETRY)))
            }
        }
    }

    /// Releases the topics of cancelled prunes, and deletes those of approved ones. Returns the uids for which the
    /// brokers have refused that.
    async fn answer(&mut self) -> Result<BTreeSet<String>, Failure> {
        let answers = &self.controller.prunes;
        let named = |names: &BTreeSet<String>| {
            let waiting = self.record.waiting().filter(|(_, _, prune)| names.contains(*prune));
            Vec::from_iter(waiting.map(|(uid, entry, _)| departure::recorded(self.key, uid, entry)))
        };
        let (cancelled, approved) = (named(&answers.cancelled), named(&answers.approved));
        self.release(&cancelled, &BTreeSet::new()).await?;
        // Days may have passed, so every precondition is read again.
        let Departure { orphans, .. } = self.depart(&approved).await?;
        let refused = self.delete(&Vec::from_iter(&orphans)).await?;
        self.release(&approved, &refused).await?;
        Ok(refused)
    }

    /// Deletes the topics of a batch, or makes them wait. Returns the uids for which the brokers have refused.
    async fn handle(&mut self, gone: &[Arc<CompactTopic>]) -> Result<BTreeSet<String>, Failure> {
        // An earlier attempt may have stopped a part of the batch.
        let is_open = |seen: &&Arc<CompactTopic>| self.record.entry(uid(seen)).is_none_or(|it| it.prune.is_none());
        let gone = &Vec::from_iter(gone.iter().filter(is_open).cloned());
        if gone.is_empty() {
            return Ok(BTreeSet::new());
        }
        let Departure { orphans, existing, is_reverting } = self.depart(gone).await?;
        // A revert that began during this pass has postponed nothing, and its rest would pass for a small prune.
        if is_reverting && !orphans.is_empty() {
            return Err(Failure::WatchLags);
        }
        let (protected, leaving): (Vec<&Orphan>, Vec<&Orphan>) = orphans.iter().partition(|orphan| orphan.is_protected);
        // The census must not count the topics that stay for another reason.
        self.release(gone, &leaving.iter().map(|orphan| orphan.uid.clone()).collect()).await?;
        events::protected(self.context, self.record, &protected).await;
        let refused = if leaving.is_empty() { BTreeSet::new() } else { self.judge(&leaving, &existing).await? };
        *self.may_be_rest = false;
        Ok(refused)
    }

    /// Applies the brake to topics that nothing else keeps. `existing` has the uids in a fresh list of the KafkaTopics.
    async fn judge(&mut self, leaving: &[&Orphan], existing: &BTreeSet<String>) -> Result<BTreeSet<String>, Failure> {
        let watched = self.context.topic_caches.live_uids(self.key).unwrap_or_default();
        if watched.difference(existing).any(|uid| self.record.entry(uid).is_some()) {
            return Err(Failure::WatchLags);
        }
        let census = Census::take(self.context, self.controller, self.key, self.record);
        let census = Box::pin(census).await.map_err(Failure::Kubernetes)?;
        let prune = self.prune_of(leaving, &census);
        let Some(filled) = self.count_unless_stopped(prune, leaving, &census).await.map_err(Failure::Brokers)? else {
            lock(self.departures).prune = Some(prune.after_stopping(now()));
            return self.stop(leaving, &census).await.map(|()| BTreeSet::new());
        };
        let refused = self.delete(leaving).await?;
        lock(self.departures).prune = Some(prune.after_deleting(filled.difference(&refused).count(), now()));
        self.release(&Vec::from_iter(leaving.iter().map(|orphan| Arc::clone(&orphan.last))), &refused).await?;
        Ok(refused)
    }

    /// Returns the prune that a batch belongs to.
    fn prune_of(&self, leaving: &[&Orphan], census: &Census) -> Prune {
        // While a prune keeps its name, no KafkaTopic has left since it was stopped, however late this batch comes.
        if census.has_waiting && (*self.may_be_rest || lock(self.departures).name.is_some()) {
            return Prune::new(now()).after_stopping(now());
        }
        // A prune that was reverted or answered is over.
        let last = lock(self.departures).prune.filter(|last| !last.is_waiting() || census.has_waiting);
        Prune::of_batch(last, leaving.iter().map(|orphan| orphan.created_at()).min().flatten(), now())
    }

    /// Returns the uids in a batch whose topics have records, or `None` if the batch must wait. The topics that stay are
    /// looked at only if they matter.
    async fn count_unless_stopped(
        &mut self,
        prune: Prune,
        leaving: &[&Orphan],
        census: &Census,
    ) -> Result<Option<BTreeSet<String>>, ClientError> {
        if prune.is_waiting() {
            return Ok(None);
        }
        let filled = topics::with_records(self.admin, &census.leaving).await?;
        if prune.stops(filled.len(), 0)
            && prune.stops(filled.len(), topics::with_records(self.admin, &census.staying).await?.len())
        {
            return Ok(None);
        }
        Ok(Some(leaving.iter().filter(|one| filled.contains(&one.id)).map(|one| one.uid.clone()).collect()))
    }

    /// Adds topics to those that wait. All in this namespace get a new name, so that an approval covers only what its author
    /// has seen. The other namespaces of the prune share that name, and its event.
    async fn stop(&mut self, leaving: &[&Orphan], census: &Census) -> Result<(), Failure> {
        *self.may_be_rest = true;
        let earlier = BTreeSet::from_iter(self.record.waiting().map(|(uid, _, _)| uid.to_owned()));
        let uids = BTreeSet::from_iter(earlier.iter().chain(leaving.iter().map(|orphan| &orphan.uid)).cloned());
        let shared = lock(self.departures).name.clone();
        let name = match shared.filter(|name| self.record.waiting().all(|(_, _, prune)| prune != name)) {
            Some(name) => name,
            None => {
                let name = prune::name(&uids);
                lock(self.departures).name = Some(name.clone());
                let waiting = Waiting { prunes: [name.clone()].into(), count: earlier.len() + census.leaving.len() };
                events::waiting(self.context, self.record, &waiting).await;
                name
            }
        };
        self.record.mark(self.context, &uids, &name).await.map_err(Failure::Kubernetes)
    }

    async fn depart(&self, gone: &[Arc<CompactTopic>]) -> Result<Departure, Failure> {
        departure::topics_to_delete(self.context, self.key, self.record, gone).await.map_err(Failure::Kubernetes)
    }

    async fn delete(&mut self, orphans: &[&Orphan]) -> Result<BTreeSet<String>, Failure> {
        let deleted = departure::delete(self.context, self.key, self.record, self.admin, orphans);
        Box::pin(deleted).await.map_err(Failure::Brokers)
    }

    /// Removes resources from the record, except those with the uids in `kept`.
    async fn release(&mut self, gone: &[Arc<CompactTopic>], kept: &BTreeSet<String>) -> Result<(), Failure> {
        let uids = gone.iter().map(|seen| uid(seen)).filter(|uid| !kept.contains(*uid));
        let released = Vec::from_iter(uids.map(|uid| (uid, "", Control::Release)));
        self.record.write(self.context, released).await.map_err(Failure::Kubernetes)
    }
}

fn uid(seen: &CompactTopic) -> &str {
    seen.meta().uid.as_deref().unwrap_or_default()
}

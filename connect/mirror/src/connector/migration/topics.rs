//! Cuts over the topics whose marks ask for it: fences and seals the source, compares the ends, stores them, and opens the copy.
//! `approach` keeps a topic unfenced until its copy is known to advance.

mod approach;

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_authorization::ResourceType;
use ottla_client::{ClientError, ConfigChange, Edge, Isolation, Offset, OffsetQuery, Offsets};
use ottla_config::catalogue::HOLD_KEY;
use ottla_mirroring::identical::{Delay, IMPORT};
use ottla_mirroring::migration::fencing::SEAL_KEY;
use ottla_mirroring::migration::topics::{Verdict, decide_request, decide_status};
use ottla_mirroring::migration::{Hold, METADATA_DELAY_MAX, Stage, TopicStatus};
use tokio::time::Instant;

use self::approach::Approach;
use super::fence::{Fencer, Fencing, SPREADING};
use super::survey::{is_copy, mark_of};
use super::{Clusters, Migration, POLL_INTERVAL, borrowed, ends_of, marking, read_ends};
use crate::rights::settled;
use crate::seals::seal;

/// How long a copy may be behind an idle source before an open transaction is looked for.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);
const LAPSED: &str = "the source got records just before or after the confirmation; stop its producers, and release \
                      the topic again";
const FAILED: &str = "its copy has failed; waiting until the cause is corrected";
const LEADERLESS: &str = "waiting until its partitions have leaders in both clusters";
const NOT_MIRRORED: &str = "the source no longer has the topic, or the mirror excludes it; delete the copy, or open it \
                            as it is with `ottla migrate release --force`";

struct CutOver<'a> {
    migration: &'a Migration<'a>,
    clusters: Clusters,
    fencer: Fencer,
    requests: BTreeMap<String, Request>,
}

/// The progress of a topic whose mark is not `wait`.
struct Request {
    hold: Hold,
    approach: Approach,
    /// True if every source broker had the fence at the last check.
    is_fenced: bool,
    seal: Seal,
    /// The source's ends, and when they were first read.
    earlier: Option<(Vec<Offset>, Instant)>,
    /// The ends of a fenced topic's incomplete copy, and when they were first read.
    copied: Option<(Vec<Offset>, Instant)>,
    refusal: Option<String>,
    /// When the mark was set back to `wait`.
    withdrawn: Option<Instant>,
}

/// Whether a fenced topic also stops super users.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Seal {
    /// Some source broker lacked the seal at the last check.
    Missing,
    Standing,
    /// The source refuses it, and the owner has confirmed that the producers have stopped.
    Waived,
}

/// Serves requests until the future is dropped.
pub(super) async fn run(migration: &Migration<'_>, clusters: Clusters) {
    let fencer = Fencer::new(ResourceType::Topic, migration.context.settings.may_fence);
    let mut cut_over = CutOver { migration, clusters, fencer, requests: BTreeMap::new() };
    loop {
        let result = Box::pin(cut_over.round()).await;
        if result.is_err() || migration.common_delay().is_some() {
            for name in cut_over.asking_for(Hold::Confirm) {
                migration.change_topic(&name, TopicStatus::backdate_confirmation);
            }
        }
        migration.report("cut topics over", result);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl CutOver<'_> {
    async fn round(&mut self) -> Result<(), ClientError> {
        self.read_requests().await?;
        if let Some(delay) = self.migration.common_delay() {
            self.requests.keys().for_each(|name| self.delay(name, delay));
            return Ok(());
        }
        let compared = match Box::pin(self.fence()).await {
            Ok(due) => Box::pin(self.compare(&due)).await,
            Err(error) => Err(error),
        };
        let refused = Box::pin(self.withdraw_refused()).await;
        compared.and(refused)
    }

    async fn read_requests(&mut self) -> Result<(), ClientError> {
        let migration = self.migration;
        let held: Vec<String> = (migration.state.lock().status.topics.iter())
            .filter(|(_, topic)| topic.stage == Stage::Held)
            .map(|(name, _)| name.clone())
            .collect();
        let found = self.clusters.topic_settings(&held, &[IMPORT, HOLD_KEY]).await.inspect_err(|_| {
            // Any topic may be confirmed meanwhile. The next reading clears the others.
            migration.state.lock().status.topics.values_mut().for_each(TopicStatus::backdate_confirmation);
        })?;
        let mut known = std::mem::take(&mut self.requests);
        known.retain(|_, request| request.withdrawn.is_none_or(|since| since.elapsed() < METADATA_DELAY_MAX));
        for (name, settings) in found {
            if mark_of(&settings) != Some(Hold::Confirm) {
                migration.change_topic(&name, |topic| topic.confirmed_total = None);
            }
            let Some(hold) = mark_of(&settings).filter(|hold| *hold != Hold::Wait && is_copy(&settings)) else {
                migration.change_topic(&name, |topic| topic.delay = None);
                continue;
            };
            let request = known.remove(&name).filter(|request| request.hold == hold).unwrap_or_else(|| {
                migration.change_topic(&name, |topic| topic.refusal = None);
                let refusal =
                    migration.context.settings.mirrored_name(&name).is_none().then(|| NOT_MIRRORED.to_owned());
                Request {
                    hold,
                    approach: Approach::Begun,
                    is_fenced: false,
                    seal: Seal::Missing,
                    earlier: None,
                    copied: None,
                    refusal,
                    withdrawn: None,
                }
            });
            self.requests.insert(name, request);
        }
        Ok(())
    }

    fn asking_for(&self, hold: Hold) -> Vec<String> {
        let asking = self.requests.iter().filter(|(_, request)| request.hold == hold && request.refusal.is_none());
        asking.map(|(name, _)| name.clone()).collect()
    }

    /// Returns the topics whose fence stands, and the confirmed ones that cannot have one. A fence is checked in every
    /// round, since others can delete it.
    async fn fence(&mut self) -> Result<Vec<String>, ClientError> {
        let names = [self.asking_for(Hold::Fence), self.asking_for(Hold::Confirm)].concat();
        let names = Box::pin(self.admit(names)).await?;
        let mut due = Vec::new();
        let states = self.fencer.raise(&mut self.clusters.source, &names).await;
        for (name, state) in states.inspect_err(|error| self.delay_all(&names, error))? {
            let is_fenced = state == Fencing::Standing;
            self.migration.change_topic(&name, |topic| topic.is_fenced = is_fenced);
            let Some(request) = self.requests.get_mut(&name) else { continue };
            if request.is_fenced != is_fenced {
                request.is_fenced = is_fenced;
                request.earlier = None;
            }
            match state {
                Fencing::Standing => due.push(name),
                Fencing::Pending => self.delay(&name, SPREADING),
                Fencing::Refused(_) if request.hold == Hold::Confirm => due.push(name),
                Fencing::Refused(reason) => {
                    request.refusal = Some(format!("{reason}; without a fence, stop its producers and add --confirm"));
                }
            }
        }
        Box::pin(self.check_seals(&due)).await.inspect_err(|error| self.delay_all(&due, error))?;
        Ok(due)
    }

    /// Reads the seals of the fenced topics among `due`. The silence of a source counts only from its seal on.
    async fn check_seals(&mut self, due: &[String]) -> Result<(), ClientError> {
        let mut names = borrowed(due);
        names.retain(|name| self.requests.get(*name).is_some_and(|one| one.is_fenced && one.seal != Seal::Waived));
        let sealed = self.fencer.find_sealed(&names).await?;
        for name in names {
            let seal = if sealed.contains(name) { Seal::Standing } else { Seal::Missing };
            if let Some(request) = self.requests.get_mut(name).filter(|request| request.seal != seal) {
                (request.seal, request.earlier) = (seal, None);
            }
        }
        Ok(())
    }

    /// Seals topics. If the source refuses that, only a confirmation lets a topic move.
    async fn seal(&mut self, names: &[String]) -> Result<(), ClientError> {
        if names.is_empty() {
            return Ok(());
        }
        let sealed = seal(self.clusters.source.get().await?, &borrowed(names)).await;
        let answers = settled(sealed).inspect_err(|error| self.delay_all(names, error))?;
        for name in names {
            self.delay(name, SPREADING);
            let error = match answers.as_ref().map(|all| all.get(name)) {
                Err(error) | Ok(Some(Err(error))) if !error.is_retriable() => error,
                _ => continue,
            };
            let Some(request) = self.requests.get_mut(name) else { continue };
            if request.hold == Hold::Confirm {
                request.seal = Seal::Waived;
            } else {
                request.refusal = Some(format!(
                    "a super user could still write to it, because the source does not let the mirror lower its \
                     {SEAL_KEY} ({error}); allow AlterConfigs on the topic, or stop such producers and add --confirm"
                ));
            }
        }
        Ok(())
    }

    /// Opens those topics that are copied completely.
    async fn compare(&mut self, due: &[String]) -> Result<(), ClientError> {
        let target = read_ends(&mut self.clusters.target, due).await?;
        let asked = Instant::now();
        let source = read_ends(&mut self.clusters.source, due).await.inspect_err(|error| self.delay_all(due, error))?;
        let mut complete = Vec::new();
        let mut unsealed = Vec::new();
        let mut stalled = Offsets::new();
        let mut delays = BTreeMap::new();
        for name in due {
            let Some(request) = self.requests.get_mut(name) else { continue };
            let Some((ends, copied)) = ends_of(&source, name).zip(ends_of(&target, name)) else {
                request.refusal = (!source.contains_key(name)).then(|| NOT_MIRRORED.to_owned());
                delays.insert(name.clone(), LEADERLESS.to_owned());
                continue;
            };
            // Sealing waits for a complete copy, which shows that the source's followers have all larger batches.
            if request.is_fenced && request.seal == Seal::Missing && ends == copied {
                unsealed.push(name.clone());
                continue;
            }
            let (earlier, since) = request.earlier.take().unwrap_or_else(|| (ends.to_vec(), Instant::now()));
            request.earlier = Some((ends.to_vec(), if earlier == ends { since } else { Instant::now() }));
            let age = asked.saturating_duration_since(since);
            // A confirmation that lapsed behind a fence would leave producers with neither cluster.
            let hold = if request.is_fenced { Hold::Fence } else { request.hold };
            let mut verdict = decide_request(hold, (earlier.as_slice(), age), ends, copied);
            self.migration.change_topic(name, |topic| {
                if hold == Hold::Confirm && topic.check_growth(ends) {
                    verdict = Verdict::Lapse;
                }
            });
            match verdict {
                Verdict::Open => {
                    self.migration.change_topic(name, |topic| topic.ends = ends.iter().map(|end| end.0).collect());
                    self.migration.state.lock().opened.insert(name.clone(), Instant::now());
                    complete.push(name.clone());
                }
                Verdict::Lapse => request.refusal = Some(LAPSED.to_owned()),
                Verdict::Wait(delay) => {
                    if let Delay::Behind(index, end, _) = delay
                        && CATCH_UP_MAX <= age
                    {
                        stalled.insert((name.clone(), index as i32), end);
                    }
                    delays.insert(name.clone(), delay.to_string());
                }
            }
        }
        let opened = self.open(&complete).await;
        delays.extend(Box::pin(self.find_transactions(&stalled)).await.unwrap_or_default());
        delays.iter().for_each(|(name, delay)| self.delay(name, delay));
        let sealed = Box::pin(self.seal(&unsealed)).await;
        opened.and(sealed).and(Box::pin(self.unfence_stalled(&source, &target)).await)
    }

    async fn open(&mut self, names: &[String]) -> Result<(), ClientError> {
        if names.is_empty() {
            return Ok(());
        }
        // Once producers write, nothing else tells where the copied records end.
        self.migration.save().await?;
        let mut changes = marking(None);
        changes.insert(IMPORT.to_owned(), ConfigChange::Delete);
        let answers = self.clusters.alter_topics(names, &changes).await?;
        for (name, _) in answers.iter().filter(|(_, answer)| answer.is_ok()) {
            tracing::info!(topic = %name, "cut over a topic; producers can write to it");
            self.migration.change_topic(name, |topic| *topic = decide_status(Some(&*topic), false, None, None));
            self.migration.state.lock().opened.insert(name.clone(), Instant::now());
        }
        self.migration.save().await?;
        answers.into_values().collect()
    }

    /// Returns a delay for each topic in which an open transaction precedes one of these ends.
    async fn find_transactions(&mut self, ends: &Offsets) -> Result<Vec<(String, String)>, ClientError> {
        if ends.is_empty() {
            return Ok(Vec::new());
        }
        let names = Vec::from_iter(ends.keys().cloned());
        let source = self.clusters.source.get().await?;
        let mut stable = source.visible_offsets(&names, OffsetQuery::Edge(Edge::End), Isolation::ReadCommitted).await?;
        stable.retain(|name, offset| ends.get(name).is_some_and(|end| *offset < *end));
        let delays = stable.into_iter().map(|((topic, number), offset)| {
            (topic, format!("waiting for an open transaction at offset {offset} of partition {number} on the source"))
        });
        Ok(delays.collect())
    }

    /// Stores the refusals, and then sets their marks back. A command that sees the mark can thus read the reason.
    /// A refused topic will not open, so it first loses a fence that has no seal yet.
    async fn withdraw_refused(&mut self) -> Result<(), ClientError> {
        let mut names = Vec::new();
        for (name, request) in &self.requests {
            if request.refusal.is_some() && request.withdrawn.is_none() {
                self.migration.change_topic(name, |topic| topic.refusal.clone_from(&request.refusal));
                names.push(name.clone());
            }
        }
        if names.is_empty() {
            return Ok(());
        }
        let is_unsealed = |one: &Request| one.is_fenced && one.seal == Seal::Missing;
        let fenced = names.iter().filter(|name| self.requests.get(*name).is_some_and(is_unsealed)).cloned().collect();
        self.unfence(&fenced).await?;
        self.migration.save().await?;
        let answers = self.clusters.alter_topics(&names, &marking(Some(Hold::Wait))).await?;
        for (name, request) in &mut self.requests {
            if answers.get(name).is_some_and(Result::is_ok) {
                request.withdrawn = Some(Instant::now());
                self.migration.change_topic(name, |topic| topic.confirmed_total = None);
            }
        }
        answers.into_values().collect()
    }

    fn delay(&self, name: &str, reason: &str) {
        self.migration.change_topic(name, |topic| {
            topic.delay = Some(if topic.failure.is_some() { FAILED } else { reason }.to_owned());
        });
    }

    fn delay_all(&self, names: &[String], error: &ClientError) {
        let reason = format!("waiting for the source: {error}");
        names.iter().for_each(|name| self.delay(name, &reason));
    }
}

//! Holds the source's groups on the target, and hands each over once it is wanted there and has left the source.
//!
//! A group is fenced only when nothing else delays it. The next round then reads its members and commits again.
//! Without a fence it needs the owner's confirmation, because an old instance may only be restarting.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_authorization::ResourceType;
use ottla_client::ClientError;
use ottla_config::catalogue::HOLD_KEY;
use ottla_mirroring::migration::groups::{Confirmation, Occasion, decide_hold, release_command};
use ottla_mirroring::migration::{GroupStatus, Hold, METADATA_DELAY_MAX, Stage};
use tokio::time::Instant;

use super::census::{may_be_live, read_members};
use super::commits::Committer;
use super::fence::{Fencer, Fencing, SPREADING};
use super::stores::{Stores, delay_incomplete};
use super::{CHUNK_ITEMS_MAX, Clusters, Migration, POLL_INTERVAL, REFRESH_INTERVAL, borrowed, marking};

/// How long a group without a fence must have no members after its confirmation, so that a mistaken one can show.
const EMPTY_MIN: Duration = Duration::from_secs(5);
const HAS_MEMBERS: &str = "waiting until its members on the source have left";

struct HandOver<'a> {
    migration: &'a Migration<'a>,
    clusters: Clusters,
    fencer: Fencer,
    committer: Committer<'a>,
    /// The groups that had a mark when they were last read.
    held: BTreeMap<String, Held>,
    /// When this process first saw each held group. Another broker may not know the mark that early.
    first_seen: BTreeMap<String, Instant>,
    /// The state of the groups that the last round saw without members. Any other may have changed its state since.
    stores: BTreeMap<String, Stores>,
}

#[derive(Default)]
struct Held {
    is_requested: bool,
    /// Since when it has been confirmed, and seen without members on the source.
    empty_since: Option<Instant>,
    /// Since when it has had no use for a fence.
    idle_since: Option<Instant>,
    fencing: Fencing,
}

/// Holds groups and hands them over until the future is dropped.
pub(super) async fn run(migration: &Migration<'_>, clusters: Clusters) {
    let mut groups = HandOver {
        migration,
        clusters,
        fencer: Fencer::new(ResourceType::Group, migration.context.settings.may_fence),
        committer: Committer::new(migration),
        held: BTreeMap::new(),
        first_seen: BTreeMap::new(),
        stores: BTreeMap::new(),
    };
    // Any group may have been confirmed meanwhile. The first reading of the marks clears the others.
    groups.backdate_confirmations(&[None, Some(Confirmation::Given)]);
    let mut next_refresh = Instant::now();
    loop {
        if next_refresh <= Instant::now() {
            Box::pin(groups.refresh()).await;
            next_refresh = Instant::now() + REFRESH_INTERVAL;
        }
        let result = Box::pin(groups.round()).await;
        migration.report("hand groups over", result);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

impl HandOver<'_> {
    async fn refresh(&mut self) {
        let marked = Box::pin(self.hold()).await;
        // The marks are unknown, as at the start. No group is handed over until they have been read again.
        if marked.is_err() && self.held.is_empty() {
            self.backdate_confirmations(&[None, Some(Confirmation::Given)]);
        }
        self.migration.report("hold groups on the target", marked);
        let lifted = Box::pin(self.lift_fences()).await;
        self.migration.report("delete the fences of groups that stay on the source", lifted);
        let held = Vec::from_iter(self.held.keys().cloned());
        let followed = Box::pin(self.committer.follow(&mut self.clusters, &held)).await;
        self.migration.report("copy the commits of groups", followed);
        self.backdate_confirmations(&[Some(Confirmation::Given)]);
    }

    /// Ties confirmations in these states to the last copied commits, because the source was not read in time.
    fn backdate_confirmations(&self, states: &[Option<Confirmation>]) {
        for group in self.migration.state.lock().status.groups.values_mut() {
            if group.stage == Stage::Held && states.contains(&group.confirmation) {
                let offsets = group.written.values().flatten().copied().filter(|offset| 0 <= *offset);
                group.confirmation = Some(Confirmation::Total(offsets.fold(0, i64::wrapping_add)));
            }
        }
    }

    /// Reads the marks, derives the stages, and corrects the marks.
    async fn hold(&mut self) -> Result<(), ClientError> {
        // If the marks cannot be read, no group is known to be held, and none is written.
        let mut earlier = std::mem::take(&mut self.held);
        let listed = self.migration.state.lock().listed.clone().unwrap_or_default();
        let known: BTreeMap<String, Stage> =
            self.migration.state.lock().status.groups.iter().map(|(id, group)| (id.clone(), group.stage)).collect();
        let ids = Vec::from_iter(BTreeSet::from_iter(listed.keys().chain(known.keys()).cloned()));
        let target = self.clusters.target.get().await?;
        let mut marks = BTreeMap::new();
        for chunk in ids.chunks(CHUNK_ITEMS_MAX) {
            marks.extend(target.group_values(&borrowed(chunk), HOLD_KEY).await?);
        }
        // Listed after the marks, so that a member who joined just before its group's mark is seen.
        let has_new = listed.keys().any(|id| known.get(id).is_none_or(|stage| *stage == Stage::Conflict));
        let on_target = if has_new { target.groups().await? } else { BTreeMap::new() };
        let mut unmarked = Vec::new();
        let mut leftover = Vec::new();
        for id in ids {
            let mark = marks.get(&id).and_then(|value| Hold::parse(value));
            let before = known.get(&id).copied();
            if before == Some(Stage::Held) {
                let since = self.first_seen.entry(id.clone()).or_insert_with(Instant::now);
                if mark.is_none() && since.elapsed() < METADATA_DELAY_MAX {
                    continue;
                }
            }
            let (stage, needs_mark) = match before {
                Some(Stage::Conflict) if !listed.contains_key(&id) => (mark.and(before), false),
                Some(Stage::Held) if !self.migration.selects_group(&id) => (mark.and(before), false),
                _ => decide_hold(before, mark.is_some(), on_target.get(&id).is_some_and(may_be_live)),
            };
            self.set_stage(&id, stage, listed.get(&id).copied());
            match (mark, needs_mark) {
                (None, true) => unmarked.push(id),
                (Some(_), false) => leftover.push(id),
                (Some(mark), true) => {
                    self.migration.change_group(&id, |group| {
                        let confirmation = group.confirmation.unwrap_or(Confirmation::Given);
                        group.confirmation = (mark == Hold::Confirm).then_some(confirmation);
                    });
                    if mark == Hold::Confirm && !self.migration.is_confirmed(&id) {
                        unmarked.push(id); // the confirmation has lapsed
                        continue;
                    }
                    let held = Held { is_requested: mark != Hold::Wait, ..earlier.remove(&id).unwrap_or_default() };
                    self.held.insert(id, held);
                }
                (None, false) => {}
            }
        }
        let mut answers = self.clusters.alter_groups(&unmarked, &marking(Some(Hold::Wait))).await?;
        for (id, _) in answers.iter().filter(|(_, answer)| answer.is_ok()) {
            self.migration.change_group(id, |group| group.confirmation = None);
        }
        answers.extend(self.clusters.alter_groups(&leftover, &marking(None)).await?);
        answers.into_values().collect()
    }

    fn set_stage(&self, id: &str, stage: Option<Stage>, is_share: Option<bool>) {
        let mut state = self.migration.state.lock();
        let Some(stage) = stage else {
            state.status.groups.remove(id);
            return;
        };
        let group = state.status.groups.entry(id.to_owned()).or_default();
        group.is_share = is_share.unwrap_or(group.is_share);
        if group.stage != stage {
            *group = GroupStatus {
                stage,
                members: Vec::new(),
                written: BTreeMap::new(),
                is_waiting: false,
                confirmation: None,
                delay: None,
                ..*group
            };
        }
    }

    /// Lets held groups use the source again if they have members there, or their hand-over has stalled.
    async fn lift_fences(&mut self) -> Result<(), ClientError> {
        let mut ids = BTreeSet::new();
        for (id, group) in &self.migration.state.lock().status.groups {
            let Some(held) = self.held.get_mut(id) else { continue };
            if !group.members.is_empty() || held.idle_since.is_some_and(|since| METADATA_DELAY_MAX <= since.elapsed()) {
                held.fencing = Fencing::Pending;
                ids.insert(id.clone());
            }
        }
        let fenced = self.fencer.lift(&mut self.clusters.source, &ids).await?;
        for (id, group) in &mut self.migration.state.lock().status.groups {
            group.is_fenced = fenced.contains(id);
        }
        Ok(())
    }

    async fn round(&mut self) -> Result<(), ClientError> {
        let stores = std::mem::take(&mut self.stores);
        if self.held.is_empty() {
            return Ok(());
        }
        let waiting = self.clusters.target.get().await?.waiting_groups().await?;
        let asked = Instant::now();
        let empty = self.find_empty(&waiting).await;
        if empty.is_empty() {
            return Ok(());
        }
        let (mut finals, limits) = Box::pin(self.committer.read_finals(&mut self.clusters, &empty)).await?;
        self.stores = Box::pin(delay_incomplete(self.migration, &mut self.clusters, &mut finals, stores)).await?;
        let mut unfenced = Vec::new();
        let mut complete = Vec::new();
        for (id, commits) in finals {
            let Some(held) = self.held.get_mut(&id) else { continue };
            // An idle group asks for its fence again, since the owner may have corrected the source's ACLs.
            let is_refused = matches!(held.fencing, Fencing::Refused(_));
            held.idle_since = held.idle_since.filter(|_| commits.is_err() || is_refused);
            let is_quiet = held.empty_since.is_some_and(|since| since + EMPTY_MIN <= asked);
            let delay = match (commits, held.fencing.clone()) {
                (Err(delay), _) => Some(delay),
                (Ok(_), Fencing::Pending) => {
                    unfenced.push(id);
                    continue;
                }
                (Ok(_), Fencing::Refused(reason)) if !self.migration.is_confirmed(&id) => Some(format!(
                    "it has no fence: {reason}; once its old instances have stopped for good, run `{}`",
                    release_command(&id, "--confirm")
                )),
                (Ok(_), Fencing::Refused(reason)) if !is_quiet => {
                    Some(format!("waiting until it has had no members for {} s: {reason}", EMPTY_MIN.as_secs()))
                }
                (Ok(commits), _) => {
                    let occasion = if waiting.contains(&id) { Occasion::Join } else { Occasion::Follow };
                    let written = self.committer.write(&mut self.clusters, &id, (&commits, &limits), occasion).await;
                    complete.extend(written.is_ok().then(|| id.clone()));
                    written.err().map(|error| format!("cannot commit its offsets on the target: {error}"))
                }
            };
            self.migration.change_group(&id, |group| group.delay = delay);
        }
        let released = self.release(&complete).await;
        for (id, fencing) in self.fencer.raise(&mut self.clusters.source, &unfenced).await? {
            self.migration.change_group(&id, |group| {
                group.is_fenced = fencing == Fencing::Standing;
                if fencing == Fencing::Pending {
                    group.delay = Some(SPREADING.to_owned());
                }
            });
            self.held.entry(id).and_modify(|held| held.fencing = fencing);
        }
        released
    }

    /// Returns the groups that are wanted on the target, and have no members according to their coordinators.
    async fn find_empty(&mut self, waiting: &BTreeSet<String>) -> Vec<String> {
        let migration = self.migration;
        let mut empty = Vec::new();
        for (id, held) in &mut self.held {
            let is_waiting = waiting.contains(id);
            migration.change_group(id, |group| group.is_waiting = is_waiting);
            let is_live = migration.state.lock().status.groups.get(id).is_some_and(|group| !group.members.is_empty());
            held.idle_since.get_or_insert_with(Instant::now);
            let is_confirmed = migration.is_confirmed(id);
            let common_delay = migration.common_delay().map(str::to_owned);
            let delay = if !is_waiting && !held.is_requested {
                None
            } else if common_delay.is_some() && !is_confirmed {
                common_delay
            } else if is_live && !is_waiting && !is_confirmed {
                Some(HAS_MEMBERS.to_owned())
            } else {
                let members = read_members(&mut self.clusters.source, id).await;
                if let Ok(members) = &members {
                    migration.change_group(id, |group| group.note_members(members.clone()));
                }
                match members {
                    Ok(members) if !members.is_empty() => Some(HAS_MEMBERS.to_owned()),
                    Ok(_) if common_delay.is_some() => common_delay,
                    Ok(_) => {
                        held.empty_since = is_confirmed.then(|| held.empty_since.unwrap_or_else(Instant::now));
                        empty.push(id.clone());
                        continue;
                    }
                    Err(error) => Some(format!("cannot read its members on the source: {error}")),
                }
            };
            held.empty_since = None;
            held.fencing = Fencing::Pending;
            migration.change_group(id, |group| group.delay = delay);
        }
        empty
    }

    async fn release(&mut self, ids: &[String]) -> Result<(), ClientError> {
        if ids.is_empty() {
            return Ok(());
        }
        // A group with neither a record nor a mark would be held again.
        self.migration.save().await?;
        // A request that fails may have taken effect, so only the next reading of the marks brings these back.
        for id in ids {
            self.held.remove(id);
        }
        let answers = self.clusters.alter_groups(ids, &marking(None)).await?;
        for (id, _) in answers.iter().filter(|(_, answer)| answer.is_ok()) {
            tracing::info!(group = %id, "handed a group over; members can join it");
            self.set_stage(id, Some(Stage::Moved), None);
        }
        self.migration.save().await?;
        answers.into_values().collect()
    }
}

//! Copies the commits of held groups: continuously for readers without members, and exactly at the hand-over.

use std::collections::{BTreeMap, BTreeSet};

use ottla_client::{Admin, Answers, ClientError, Edge, ErrorCode, Offset, OffsetQuery, Offsets};
use ottla_mirroring::PartitionName;
use ottla_mirroring::identical::IMPORT;
use ottla_mirroring::migration::Stage;
use ottla_mirroring::migration::groups::{
    Commits, Delay, Limit, Occasion, Span, decide_hand_over, plan_commits, release_command,
};
use tokio::time::Instant;

use super::survey::is_copy;
use super::{Clusters, Ends, Migration, POLL_INTERVAL, ends_of, partitions, read_ends};
use crate::report::now;

pub(super) type Limits = BTreeMap<PartitionName, Limit>;
/// Each group's last commits, or why it must wait.
pub(super) type Finals = BTreeMap<String, Result<Commits, String>>;

/// Reads commits on the source, and writes them on the target.
pub(super) struct Committer<'a> {
    migration: &'a Migration<'a>,
    groups: BTreeMap<String, Followed>,
}

#[derive(Default)]
struct Followed {
    /// The last reading of the source.
    source: Option<Commits>,
    /// Since when the group has been queued for a write.
    due: Option<Instant>,
}

impl<'a> Committer<'a> {
    pub(super) fn new(migration: &'a Migration<'a>) -> Committer<'a> {
        Committer { migration, groups: BTreeMap::new() }
    }

    /// Copies the changed commits of the held groups, the oldest first. It stops early, so that hand-overs do not wait.
    pub(super) async fn follow(&mut self, clusters: &mut Clusters, held: &[String]) -> Result<(), ClientError> {
        let mut result = Ok(());
        let mut queue = BTreeMap::new();
        for (id, answer) in self.read_source(clusters, held, false).await? {
            let Ok(commits) = answer.map_err(|error| result = Err(error)) else { continue };
            let group = self.groups.entry(id.clone()).or_default();
            if group.source.as_ref() != Some(&commits) {
                group.due.get_or_insert_with(Instant::now);
                if group.source.replace(commits.clone()).is_some() {
                    self.migration.change_group(&id, |group| group.committed_ms = Some(now().0));
                }
            }
            queue.extend(group.due.map(|due| ((due, id), commits)));
        }
        let topics = topics_of(queue.values());
        let limits = Box::pin(read_limits(self.migration, clusters, &topics)).await?;
        let began = Instant::now();
        for ((_, id), commits) in queue {
            let written = self.write(clusters, &id, (&commits, &limits), Occasion::Follow).await;
            let is_whole =
                commits.iter().all(|(name, commit)| limits.get(name).is_some_and(|one| one.admits(commit.0)));
            self.groups.entry(id).or_default().due = (written.is_err() || !is_whole).then(Instant::now);
            result = result.and(written);
            if POLL_INTERVAL <= began.elapsed() {
                break;
            }
        }
        result
    }

    /// Reads the commits with which groups without members continue.
    pub(super) async fn read_finals(
        &self,
        clusters: &mut Clusters,
        ids: &[String],
    ) -> Result<(Finals, Limits), ClientError> {
        let answers = self.read_source(clusters, ids, true).await?;
        let topics = topics_of(answers.values().flatten());
        let ends = read_ends(&mut clusters.source, &topics).await?;
        let names =
            Vec::from_iter(ends.iter().flat_map(|(topic, ends)| partitions(topic, ends.as_ref().map_or(0, Vec::len))));
        let mut starts = Offsets::new();
        if !names.is_empty() {
            starts = Box::pin(clusters.source.get().await?.offsets(&names, OffsetQuery::Edge(Edge::Beginning))).await?;
        }
        let limits = Box::pin(read_limits(self.migration, clusters, &topics)).await?;
        let decide = |id: &str, answer: Result<Commits, ClientError>| -> Result<Commits, String> {
            let commits = answer.map_err(|error| match error.code() {
                Some(ErrorCode::UnstableOffsetCommit) => "waiting for an open transaction on the source".to_owned(),
                _ => format!("cannot read its commits on the source: {error}"),
            })?;
            let spans =
                spans(&commits, &starts, &ends).ok_or("waiting until its partitions have leaders on the source")?;
            decide_hand_over(&commits, &spans, &limits, self.is_share(id)).map_err(|delay| explain(id, &delay))
        };
        let finals: Finals = answers.into_iter().map(|(id, answer)| (id.clone(), decide(&id, answer))).collect();
        Ok((finals, limits))
    }

    /// Writes a group's commits to the target, within the limits.
    pub(super) async fn write(
        &self,
        clusters: &mut Clusters,
        id: &str,
        (commits, limits): (&Commits, &Limits),
        occasion: Occasion,
    ) -> Result<(), ClientError> {
        if !commits.keys().any(|name| limits.contains_key(name)) {
            return Ok(());
        }
        let is_share = self.is_share(id);
        let target = clusters.target.get().await?;
        let current = Box::pin(read_group(target, id, is_share)).await?;
        let known = self.migration.state.lock().status.groups.get(id).cloned().unwrap_or_default();
        let mut planned = plan_commits(commits, (&current, &known), limits, occasion);
        let written = planned.clone();
        planned.retain(|name, commit| current.get(name) != Some(&*commit));
        if is_share && !planned.is_empty() {
            let offsets: Offsets = planned.into_iter().map(|(name, commit)| (name, commit.0)).collect();
            Box::pin(target.set_offsets_of_group(id, true, &offsets)).await?;
        } else if !planned.is_empty() {
            Box::pin(target.set_group_commits(id, &planned)).await?;
        }
        self.migration.change_group(id, |group| group.note_written(&written));
        Ok(())
    }

    /// Returns the commits of groups in mirrored topics. A stable reading fails while a transaction may change them.
    async fn read_source(
        &self,
        clusters: &mut Clusters,
        ids: &[String],
        is_stable: bool,
    ) -> Result<Answers<Commits>, ClientError> {
        let (shared, others): (Vec<String>, Vec<String>) = ids.iter().cloned().partition(|id| self.is_share(id));
        let source = clusters.source.get().await?;
        let mut answers = match is_stable {
            true => Box::pin(source.stable_commits_of_groups(&others)).await?,
            false => Box::pin(source.commits_of_groups(&others)).await?,
        };
        for id in shared {
            let answer = Box::pin(read_group(source, &id, true)).await;
            answers.insert(id, answer);
        }
        let mut mirrored = BTreeSet::from_iter(topics_of(answers.values().flatten()));
        mirrored.retain(|topic| self.migration.context.settings.mirrored_name(topic).is_some());
        for (id, answer) in &mut answers {
            let Ok(commits) = answer else { continue };
            commits.retain(|name, _| mirrored.contains(&name.0));
            self.migration.change_group(id, |group| group.check_commits(commits));
        }
        Ok(answers)
    }

    fn is_share(&self, id: &str) -> bool {
        self.migration.state.lock().status.groups.get(id).is_some_and(|group| group.is_share)
    }
}

/// Returns the limits of the partitions that are copies.
pub(super) async fn read_limits(
    migration: &Migration<'_>,
    clusters: &mut Clusters,
    topics: &[String],
) -> Result<Limits, ClientError> {
    let target = read_ends(&mut clusters.target, topics).await?;
    let settings = clusters.topic_settings(topics, &[IMPORT]).await?;
    let state = migration.state.lock();
    let mut limits = Limits::new();
    for name in target.keys() {
        let Some(topic) = state.status.topics.get(name).filter(|topic| topic.stage != Stage::Conflict) else {
            continue;
        };
        let is_final = topic.stage == Stage::Moved;
        if !is_final && !settings.get(name).is_some_and(is_copy) {
            continue; // it was opened after the last survey, so its end may include its producers' records
        }
        for (index, end) in ends_of(&target, name).unwrap_or_default().iter().enumerate() {
            let end = if is_final { Offset(topic.ends.get(index).copied().unwrap_or(0)) } else { *end };
            limits.insert((name.clone(), index as i32), Limit { end, is_final });
        }
    }
    Ok(limits)
}

/// Returns the text of a group's delay, with the command that overrides it for a share group.
fn explain(id: &str, delay: &Delay) -> String {
    let force = release_command(id, "--force");
    match delay {
        Delay::Unfinished(..) => {
            format!("{delay}; let it finish on the source, or accept repeated records with `{force}`")
        }
        Delay::Behind(..) => delay.to_string(),
    }
}

/// Returns a group's commits, or a share group's start offsets.
async fn read_group(admin: &mut Admin, id: &str, is_share: bool) -> Result<Commits, ClientError> {
    let commits = if is_share {
        let offsets = admin.offsets_of_group(id, true).await;
        offsets.map(|offsets| Commits::from_iter(offsets.into_iter().map(|(name, at)| (name, (at, String::new())))))
    } else {
        admin.group_commits(id).await
    };
    match commits {
        Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => Ok(Commits::new()),
        commits => commits,
    }
}

fn topics_of<'a>(commits: impl IntoIterator<Item = &'a Commits>) -> Vec<String> {
    let topics: BTreeSet<&String> = commits.into_iter().flat_map(BTreeMap::keys).map(|name| &name.0).collect();
    topics.into_iter().cloned().collect()
}

/// Returns all partitions of a group's topics that the source still has, or `None` if an offset is unknown.
fn spans(commits: &Commits, starts: &Offsets, ends: &Ends) -> Option<BTreeMap<PartitionName, Span>> {
    let mut spans = BTreeMap::new();
    for topic in topics_of([commits]).iter().filter(|&topic| ends.contains_key(topic)) {
        let ends = ends_of(ends, topic)?;
        for (name, end) in partitions(topic, ends.len()).into_iter().zip(ends) {
            let span = Span { start: *starts.get(&name)?, end: *end };
            spans.insert(name, span);
        }
    }
    Some(spans)
}

//! Reads the facts about a consumer group.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_advice::group::{LastRebalance, Member, OpenTransaction, Position, Quota, Sample, Unread};
use ottla_advice::{Gap, GroupFacts, Observed, PartitionName, Seen};
use ottla_client::admin::quotas::{CLIENT_ID, USER};
use ottla_client::admin::transactions::TransactionFilter;
use ottla_client::{ClientError, Edge, Isolation};
use tokio::time::Instant;

use crate::{Observer, gap, observed, or_gap, seen};

/// A group is sampled so many times while it is watched, whatever the duration.
const SAMPLES: u32 = 30;

/// The open transactions that are looked up. A finding names only the first.
const TRANSACTIONS_MAX: usize = 20;

/// Connect's workers and schema registries name these protocols in place of an assignor.
const COORDINATION_PROTOCOLS: [&str; 5] = ["sessioned", "compatible", "default", "ottla-mirror-1", "v0"];

type Unreads = BTreeMap<PartitionName, Seen<Option<Unread>>>;

impl Observer {
    /// Reads the facts about a group at one moment. Returns `None` if there is no such group.
    ///
    /// # Errors
    /// If its coordinator does not answer.
    pub async fn observe_group(&mut self, id: &str) -> Result<Option<GroupFacts>, ClientError> {
        let mut gaps = Vec::new();
        let Some(latest) = self.sample(id, &mut gaps).await? else { return Ok(None) };
        Ok(Some(self.complete(id, (Vec::new(), latest), Unreads::new(), gaps).await))
    }

    /// Like [`Observer::observe_group`], but fetches a first unread record again only if its offset has moved.
    ///
    /// # Errors
    /// If its coordinator does not answer.
    pub async fn observe_group_again(&mut self, before: &GroupFacts) -> Result<Option<GroupFacts>, ClientError> {
        let (mut gaps, mut known) = (Vec::new(), before.unread.clone());
        let Some(latest) = self.sample(&before.id, &mut gaps).await? else { return Ok(None) };
        known.retain(|name, unread| {
            let place = |sample: &Seen<Sample>| sample.value.partitions.get(name).map(|one| (one.committed, one.start));
            unread.value.is_some() && place(&before.latest) == place(&latest)
        });
        Ok(Some(self.complete(&before.id, (Vec::new(), latest), known, gaps).await))
    }

    /// Watches how a group moves for some time, and returns the new facts.
    ///
    /// # Errors
    /// If its coordinator does not answer.
    pub async fn watch_group(&mut self, facts: GroupFacts, duration: Duration) -> Result<GroupFacts, ClientError> {
        let GroupFacts { id, mut earlier, mut latest, .. } = facts;
        let (began, mut gaps) = (Instant::now(), Vec::new());
        while began.elapsed() < duration {
            tokio::time::sleep(duration / SAMPLES).await;
            gaps.clear();
            let sample = self.sample(&id, &mut gaps).await?;
            let deleted = || seen(Sample { state: "Dead".to_owned(), ..Sample::default() });
            earlier.push(std::mem::replace(&mut latest, sample.unwrap_or_else(deleted)));
        }
        Ok(self.complete(&id, (earlier, latest), Unreads::new(), gaps).await)
    }

    /// Reads only the members and the positions of a group. Returns `None` if there is no such group.
    ///
    /// # Errors
    /// If its coordinator does not answer.
    pub async fn sample(&mut self, id: &str, gaps: &mut Vec<Gap>) -> Result<Option<Seen<Sample>>, ClientError> {
        let Some(group) = self.admin.group(id).await? else { return Ok(None) };
        // The commits come first, so that none is beyond the end that is read later.
        let commits = self.admin.offsets_of_group(id, group.is_share()).await?;
        let assigned = group.members.iter().flat_map(|member| &member.partitions);
        let mut names: BTreeSet<PartitionName> = commits.keys().chain(assigned).cloned().collect();
        let is_for_coordination =
            names.is_empty() && group.kind == "classic" && COORDINATION_PROTOCOLS.contains(&group.assignor.as_str());
        let topics: BTreeSet<String> = names.iter().map(|name| name.0.clone()).collect();
        self.relay.refresh(&Vec::from_iter(topics.iter().map(String::as_str))).await?;
        // A consumer that fails on the first record of a partition leaves no commit there.
        for topic in topics {
            let count = self.relay.topic(&topic).map_or(0, |(_, count)| count as i32);
            names.extend((0..count).map(|number| (topic.clone(), number)));
        }
        let mut starts = self.relay.edges(&names, Edge::Beginning, Isolation::ReadUncommitted).await;
        // A leader that has not answered is not asked again.
        let answered = || starts.iter().filter(|(_, start)| start.is_ok()).map(|(name, _)| name);
        let mut ends = self.relay.edges(answered(), Edge::End, Isolation::ReadUncommitted).await;
        let mut stables = self.relay.edges(answered(), Edge::End, Isolation::ReadCommitted).await;
        let (mut partitions, mut unmeasured) = (BTreeMap::new(), BTreeMap::new());
        for name in &names {
            let committed = commits.get(name).copied().filter(|offset| 0 <= offset.0);
            let mut read = || {
                let [start, end, stable] = [&mut starts, &mut ends, &mut stables].map(|found| {
                    found.remove(name).map_or(Err("its leader did not answer".to_owned()), |one| {
                        one.map_err(|error| error.to_string())
                    })
                });
                let (start, end, stable) = (start?, end?, stable?);
                let leader = self.relay.route(name).map_err(|error| error.to_string())?.leader;
                Ok::<_, String>(Position { leader, committed, start, stable: stable.min(end), end })
            };
            match read() {
                Ok(position) => drop(partitions.insert(name.clone(), position)),
                Err(error) => {
                    unmeasured.insert(name.clone(), committed);
                    gaps.push(gap(&format!("partition {}-{}", name.0, name.1), error));
                }
            }
        }
        let members = (group.members.into_iter())
            .map(|one| (one.id, Member { client_id: one.client_id, host: one.host, partitions: one.partitions }));
        let (state, members) = (group.state, members.collect());
        Ok(Some(seen(Sample { state, is_for_coordination, members, partitions, unmeasured })))
    }

    /// Adds the facts that could explain the lag in the latest sample.
    async fn complete(
        &mut self,
        id: &str,
        (earlier, latest): (Vec<Seen<Sample>>, Seen<Sample>),
        mut unread: Unreads,
        mut gaps: Vec<Gap>,
    ) -> GroupFacts {
        let lagging = latest.value.partitions.iter().filter(|(_, position)| position.next() < position.end);
        let lagging: BTreeMap<&PartitionName, &Position> = lagging.collect();
        let (mut topics, mut quotas) = (Observed::default(), Observed::default());
        let mut unknown = lagging.clone();
        unknown.retain(|name, _| !unread.contains_key(*name));
        unread.extend(Box::pin(self.first_unread(&unknown, &mut gaps)).await);
        if !lagging.is_empty() {
            let names: BTreeSet<&str> = lagging.keys().map(|name| name.0.as_str()).collect();
            topics = observed("the settings of topics", self.topic_settings(&Vec::from_iter(names)).await);
            quotas = observed("the quotas", self.quotas().await);
        }
        let mut held: Vec<_> = lagging.into_iter().filter(|(_, position)| position.stable < position.end).collect();
        held.sort_by_key(|(_, position)| position.stable.0.abs_diff(position.next().0));
        let held = held.into_iter().take(TRANSACTIONS_MAX).map(|(name, _)| name.clone()).collect();
        let transactions = Box::pin(self.open_transactions(&held)).await;
        let transactions = or_gap("the open transactions", transactions, &mut gaps).unwrap_or_default();
        let last = or_gap("the last rebalance", Box::pin(self.admin.last_rebalance(id)).await, &mut gaps).flatten();
        let last_rebalance = last.map(|last| LastRebalance { at: last.at, reason: last.reason });
        GroupFacts { id: id.to_owned(), earlier, latest, unread, topics, transactions, quotas, last_rebalance, gaps }
    }

    async fn quotas(&mut self) -> Result<Vec<Quota>, ClientError> {
        let quotas = self.admin.quotas().await?.into_iter().filter_map(|(entity, limits)| {
            let bytes_per_second = *limits.get("consumer_byte_rate")?;
            Some(Quota { user: entity.get(USER).cloned(), client_id: entity.get(CLIENT_ID).cloned(), bytes_per_second })
        });
        Ok(quotas.collect())
    }

    async fn open_transactions(
        &mut self,
        partitions: &BTreeSet<PartitionName>,
    ) -> Result<BTreeMap<PartitionName, Seen<OpenTransaction>>, ClientError> {
        let mut found = BTreeMap::new();
        if partitions.is_empty() {
            return Ok(found);
        }
        let producers = self.admin.producers(partitions).await?.into_iter().filter_map(|(name, producers)| {
            Some((name, producers.iter().filter_map(|one| Some((one.transaction_start?, one.id))).min()?.1))
        });
        let producers: Vec<_> = producers.collect();
        let filter =
            TransactionFilter { producers: producers.iter().map(|(_, id)| *id).collect(), ..Default::default() };
        let listed = if producers.is_empty() { BTreeMap::new() } else { self.admin.transactions(&filter).await? };
        for (name, producer) in producers {
            let mut open = OpenTransaction { producer, transactional_id: None, started: None };
            if let Some((id, _)) = listed.iter().find(|(_, one)| one.producer_id == producer) {
                // A transaction that its coordinator does not have on this partition hangs. Fencing would not end it.
                let current = self.admin.transaction(id).await?.filter(|one| one.partitions.contains(&name));
                (open.transactional_id, open.started) =
                    current.map_or((None, None), |one| (Some(id.clone()), one.started));
            }
            found.insert(name, seen(open));
        }
        Ok(found)
    }
}

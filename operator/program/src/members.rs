//! The cache and work queue for KafkaTopics and KafkaUsers, which name their cluster by a label. Tracks which resources
//! exist, which claim the same topic, and which are due.
//!
//! Takes watch events and times, and hands out batches, one at a time per cluster. The cost of a change therefore does
//! not depend on the number of resources. [`crate::passes`] drives it with a real watch and a real clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, MutexGuard};
use std::time::Duration;

use kube::Resource;
use kube::runtime::watcher::Event;
use ottla_crds::{Kind, Marker};
use tokio::time::Instant;

use crate::clusters::{Key, Link};
use crate::compact::CompactResource;
use crate::context::lock;
use crate::session::Departures;

/// The most resources in a batch, and so in one request to a broker. 200 topic descriptions take half a megabyte.
const BATCH_MAX: usize = 200;
/// The most deleted users in a batch. It is larger because all of them share one fresh list of the existing resources.
/// Deleted topics are never split, so that a prune gets one name and one event.
const GONE_MAX: usize = 1000;
/// The delay before a deletion is acted on. Some tools replace a resource by deleting and recreating it, and the
/// deletion of a namespace or CRD takes a moment to become visible.
pub(crate) const GRACE: Duration = Duration::from_secs(5);
/// The longest time for which further deletions of KafkaTopics postpone the first. A prune of thousands takes minutes at
/// most, and a cluster that never stops deleting must still lose its topics.
const POSTPONED_MAX: Duration = Duration::from_secs(600);

/// The resources of one kind. `M` is the per-cluster state that is kept between passes.
pub(crate) struct Members<K: Marker, M> {
    /// By namespace and name.
    known: BTreeMap<Key, Arc<CompactResource<K>>>,
    /// The names of resources whose topic name differs from their own name, by namespace and topic.
    claims: BTreeMap<Key, BTreeSet<String>>,
    /// By namespace and cluster; the cluster is empty for resources without the label.
    groups: BTreeMap<Key, Group<K, M>>,
    /// The resources seen so far in a relist.
    listing: BTreeSet<Key>,
    is_listed: bool,
}

/// The resources of one cluster.
struct Group<K: Marker, M> {
    link: Option<Arc<Link>>,
    members: DueQueue,
    /// Resources that have left the cluster, each with the time at which it is due.
    gone: Vec<(Instant, Arc<CompactResource<K>>)>,
    /// When a pass is due even if no member is.
    call: Option<Instant>,
    /// `None` while a pass is running.
    memory: Option<M>,
}

/// The input of one pass.
pub(crate) struct Batch<K: Marker, M> {
    /// The namespace of the resources, and the cluster that they name.
    pub(crate) key: Key,
    /// The cluster, if it is known.
    pub(crate) link: Option<Arc<Link>>,
    /// The state kept from the previous pass.
    pub(crate) memory: M,
    /// The resources that are due.
    pub(crate) members: Vec<Member<K>>,
    /// Resources that no longer belong to the cluster, as they were last seen.
    pub(crate) gone: Vec<Arc<CompactResource<K>>>,
}

/// A resource that is due.
pub(crate) struct Member<K: Marker> {
    /// The resource.
    pub(crate) compact: Arc<CompactResource<K>>,
    /// Other resources that claim the same topic.
    pub(crate) siblings: Vec<Arc<CompactResource<K>>>,
}

/// The result of a pass.
pub(crate) struct Done<K: Marker, M> {
    /// The key of the batch.
    pub(crate) key: Key,
    /// The state to keep for the next pass.
    pub(crate) memory: M,
    /// The delay until each resource is due again, unless it changes earlier.
    pub(crate) next: Vec<(String, Duration)>,
    /// The departed resources that still need handling.
    pub(crate) gone: Vec<Arc<CompactResource<K>>>,
    /// The delay until the next pass, which also retries `gone`.
    pub(crate) again: Option<Duration>,
}

impl<K: Marker, M> Default for Members<K, M> {
    fn default() -> Self {
        Members {
            known: BTreeMap::new(),
            claims: BTreeMap::new(),
            groups: BTreeMap::new(),
            listing: BTreeSet::new(),
            is_listed: false,
        }
    }
}

impl<K: Marker, M: Default> Members<K, M> {
    /// Handles a watch event.
    pub(crate) fn on_event(&mut self, event: Event<CompactResource<K>>, now: Instant) {
        match event {
            Event::Init => self.listing.clear(),
            Event::InitApply(compact) => {
                self.listing.insert(key_of(&compact));
                self.put(compact, now);
            }
            Event::InitDone => {
                let listed = std::mem::take(&mut self.listing);
                let unlisted: Vec<Key> = self.known.keys().filter(|key| !listed.contains(key)).cloned().collect();
                unlisted.iter().for_each(|key| self.remove(key, None, now));
                self.is_listed = true;
            }
            Event::Apply(compact) => self.put(compact, now),
            Event::Delete(compact) => self.remove(&key_of(&compact), Some(compact), now),
        }
    }

    /// Makes a resource due, if it exists. `key` has its namespace and name.
    pub(crate) fn make_due(&mut self, key: &Key, now: Instant) {
        if let Some(group) = self.known.get(key).and_then(|compact| self.groups.get_mut(&group_of(compact))) {
            group.members.set(&key.1, now);
        }
    }

    /// Updates the links to clusters. When a link changes, all resources of that cluster become due.
    pub(crate) fn follow(&mut self, links: &BTreeMap<Key, Arc<Link>>, now: Instant) {
        for key in links.keys() {
            self.groups.entry(key.clone()).or_default();
        }
        for (key, group) in &mut self.groups {
            let link = links.get(key);
            if link.map(Arc::as_ptr) != group.link.as_ref().map(Arc::as_ptr) {
                group.link = link.cloned();
                group.call = Some(now);
                group.members.set_all(now);
            }
        }
    }

    /// Takes the next due batch of a cluster that has no pass running.
    pub(crate) fn take(&mut self, now: Instant) -> Option<Batch<K, M>> {
        if !self.is_listed {
            return None;
        }
        let is_due = |group: &Group<K, M>| group.next().is_some_and(|next| next <= now);
        let (key, group) = self.groups.iter_mut().find(|(_, group)| is_due(group))?;
        let memory = group.memory.take()?;
        group.call = group.call.filter(|call| now < *call);
        let gone = group.take_gone(now);
        let (key, link, names) = (key.clone(), group.link.clone(), group.members.take(now, BATCH_MAX));
        let members = names.iter().filter_map(|name| self.member(&key.0, name)).collect();
        Some(Batch { key, link, memory, members, gone })
    }

    /// Returns when the next batch is due.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.groups.values().filter_map(Group::next).min().filter(|_| self.is_listed)
    }

    /// Records the result of a pass.
    pub(crate) fn settle(&mut self, done: Done<K, M>, now: Instant) {
        let Some(group) = self.groups.get_mut(&done.key) else { return };
        group.memory = Some(done.memory);
        // Do not reschedule resources that were removed during the pass.
        let next = done.next.into_iter().filter(|(name, _)| group.members.by_name.contains_key(name));
        let next: Vec<(String, Duration)> = next.collect();
        next.into_iter().for_each(|(name, wait)| group.members.set(&name, now + wait));
        let again = done.again.map(|wait| now + wait);
        group.gone.extend(done.gone.into_iter().map(|compact| (again.unwrap_or(now), compact)));
        group.call = group.call.into_iter().chain(again).min();
        if group.link.is_none() && group.members.by_name.is_empty() && group.gone.is_empty() {
            self.groups.remove(&done.key);
        }
    }

    /// Returns the uids of a cluster's resources, including departed ones that still need handling.
    pub(crate) fn uids(&self, key: &Key) -> BTreeSet<String> {
        let gone = self.groups.get(key).into_iter().flat_map(|group| &group.gone).map(|(_, compact)| compact);
        self.of_group(key).chain(gone).filter_map(|compact| compact.meta().uid.clone()).collect()
    }

    /// Returns the uids of a cluster's resources that are not being deleted, or `None` before the first list.
    pub(crate) fn live_uids(&self, key: &Key) -> Option<BTreeSet<String>> {
        let live = self.of_group(key).map(|compact| compact.meta()).filter(|meta| meta.deletion_timestamp.is_none());
        self.is_listed.then(|| live.filter_map(|meta| meta.uid.clone()).collect())
    }

    /// Returns the names of a cluster's resources, including departed ones that still need handling.
    pub(crate) fn names(&self, key: &Key) -> BTreeSet<String> {
        let Some(group) = self.groups.get(key) else { return BTreeSet::new() };
        let gone = group.gone.iter().map(|(_, compact)| compact.name().to_owned());
        group.members.by_name.keys().cloned().chain(gone).collect()
    }

    /// Returns all resources.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &CompactResource<K>> {
        self.known.values().map(|compact| &**compact)
    }

    fn of_group(&self, key: &Key) -> impl Iterator<Item = &Arc<CompactResource<K>>> {
        let names = self.groups.get(key).into_iter().flat_map(|group| group.members.by_name.keys());
        names.filter_map(|name| self.known.get(&(key.0.clone(), name.clone())))
    }

    fn put(&mut self, compact: CompactResource<K>, now: Instant) {
        let key = key_of(&compact);
        let compact = Arc::new(compact);
        let old = self.known.insert(key.clone(), Arc::clone(&compact));
        if old.as_ref().is_some_and(|old| old.has_same_desired_state(&compact)) {
            return;
        }
        if let Some(old) = old {
            let is_same = old.meta().uid == compact.meta().uid;
            let group = group_of(&old);
            if !is_same || group != group_of(&compact) {
                // The resource was recreated, or moved to another cluster.
                self.leave(&group, &key.1, Arc::clone(&old), now);
            }
            self.release_claim(&old, now);
        }
        let group = self.groups.entry(group_of(&compact)).or_default();
        let is_new = !group.members.by_name.contains_key(&key.1);
        group.members.set(&key.1, now);
        if let Some(topic) = compact.topic() {
            // In the middle of a revert, the resources that are still missing would pass for a small prune.
            if is_new && group.gone.iter().any(|(_, last)| last.topic() == Some(topic)) {
                group.postpone(now);
            }
            let claim = (key.0, topic.to_owned());
            self.wake(&claim, now);
            if claim.1 != key.1 {
                self.claims.entry(claim).or_default().insert(key.1);
            }
        }
    }

    /// Removes a deleted resource. `last` is its final state, if known.
    fn remove(&mut self, key: &Key, last: Option<CompactResource<K>>, now: Instant) {
        let Some(old) = self.known.remove(key) else { return };
        self.release_claim(&old, now);
        let last = last.map_or_else(|| Arc::clone(&old), Arc::new);
        self.leave(&group_of(&old), &key.1, last, now);
    }

    fn leave(&mut self, group: &Key, name: &str, last: Arc<CompactResource<K>>, now: Instant) {
        let Some(group) = self.groups.get_mut(group) else { return };
        group.members.remove(name);
        group.gone.push((now + GRACE, last));
        group.postpone(now);
    }

    fn release_claim(&mut self, old: &CompactResource<K>, now: Instant) {
        let Some(topic) = old.topic() else { return };
        let claim = (old.namespace().to_owned(), topic.to_owned());
        if let Some(names) = self.claims.get_mut(&claim) {
            names.remove(old.name());
            if names.is_empty() {
                self.claims.remove(&claim);
            }
        }
        self.wake(&claim, now);
    }

    /// Makes all claimants of a topic due, because its owner may have changed.
    fn wake(&mut self, claim: &Key, now: Instant) {
        for compact in self.claimants(claim) {
            if let Some(group) = self.groups.get_mut(&group_of(&compact)) {
                group.members.set(compact.name(), now);
            }
        }
    }

    /// Returns the resources that claim a topic.
    fn claimants(&self, claim: &Key) -> Vec<Arc<CompactResource<K>>> {
        let same_name = self.known.get(claim).filter(|compact| compact.topic() == Some(&claim.1));
        let others = self.claims.get(claim).into_iter().flatten();
        let others = others.filter_map(|name| self.known.get(&(claim.0.clone(), name.clone())));
        same_name.into_iter().chain(others).cloned().collect()
    }

    fn member(&self, namespace: &str, name: &str) -> Option<Member<K>> {
        let compact = self.known.get(&(namespace.to_owned(), name.to_owned())).cloned()?;
        let claim = compact.topic().map(|topic| (namespace.to_owned(), topic.to_owned()));
        let mut siblings = claim.map_or_else(Vec::new, |claim| self.claimants(&claim));
        siblings.retain(|other| other.name() != name);
        Some(Member { compact, siblings })
    }
}

impl<K: Marker, M: Default> Default for Group<K, M> {
    fn default() -> Self {
        Group { link: None, members: DueQueue::default(), gone: Vec::new(), call: None, memory: Some(M::default()) }
    }
}

impl<K: Marker, M> Group<K, M> {
    /// Returns when the next pass is due; `None` while one is running.
    fn next(&self) -> Option<Instant> {
        self.memory.as_ref()?;
        self.call.into_iter().chain(self.members.first()).chain(self.gone_due()).min()
    }

    /// Returns when the first departed resource is due.
    fn gone_due(&self) -> Option<Instant> {
        let first = self.gone.iter().map(|(due, _)| *due).min()?;
        let quiet_at = self.departures().and_then(|departures| departures.quiet_at);
        Some(quiet_at.unwrap_or(first).clamp(first, first + POSTPONED_MAX))
    }

    /// Takes the departed resources that are due.
    fn take_gone(&mut self, now: Instant) -> Vec<Arc<CompactResource<K>>> {
        if self.gone_due().is_none_or(|due| now < due) {
            return Vec::new();
        }
        let count_max = if K::KIND == Kind::KafkaTopic { usize::MAX } else { GONE_MAX };
        self.gone.extract_if(.., |(due, _)| *due <= now).take(count_max).map(|(_, compact)| compact).collect()
    }

    /// Restarts the grace period of the departed KafkaTopics of the whole cluster.
    fn postpone(&self, now: Instant) {
        if let Some(mut departures) = self.departures() {
            departures.postpone(now + GRACE);
        }
    }

    /// Returns `None` for users, which lose their rights without waiting for each other.
    fn departures(&self) -> Option<MutexGuard<'_, Departures>> {
        self.link.as_ref().filter(|_| K::KIND == Kind::KafkaTopic).map(|link| lock(&link.sessions.departures))
    }
}

/// A queue of names, ordered by when each is due.
#[derive(Default)]
struct DueQueue {
    /// `None` while the resource is being reconciled.
    by_name: BTreeMap<String, Option<Instant>>,
    order: BTreeSet<(Instant, String)>,
}

impl DueQueue {
    /// Schedules a name at `at`, unless it is already due earlier.
    fn set(&mut self, name: &str, at: Instant) {
        let due = self.by_name.entry(name.to_owned()).or_default();
        if due.is_some_and(|due| due <= at) {
            return;
        }
        if let Some(later) = due.replace(at) {
            self.order.remove(&(later, name.to_owned()));
        }
        self.order.insert((at, name.to_owned()));
    }

    fn set_all(&mut self, at: Instant) {
        self.order = self.by_name.keys().map(|name| (at, name.clone())).collect();
        self.by_name.values_mut().for_each(|due| *due = Some(at));
    }

    fn remove(&mut self, name: &str) {
        if let Some(Some(due)) = self.by_name.remove(name) {
            self.order.remove(&(due, name.to_owned()));
        }
    }

    fn take(&mut self, now: Instant, count_max: usize) -> Vec<String> {
        let mut names = Vec::new();
        while names.len() < count_max && self.first().is_some_and(|first| first <= now) {
            let (_, name) = self.order.pop_first().expect("there is a first one");
            self.by_name.insert(name.clone(), None);
            names.push(name);
        }
        names
    }

    fn first(&self) -> Option<Instant> {
        self.order.first().map(|(at, _)| *at)
    }
}

fn key_of<K: Marker>(compact: &CompactResource<K>) -> Key {
    (compact.namespace().to_owned(), compact.name().to_owned())
}

fn group_of<K: Marker>(compact: &CompactResource<K>) -> Key {
    (compact.namespace().to_owned(), compact.cluster().unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests;

//! The work queue of [`crate::connect`] and of [`crate::servers`]: which pass runs next.
//!
//! An item is queued at most once and never runs twice at the same time, so the queue is bounded by the number of
//! resources and connectors. Time is an argument.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::time::Instant;

use crate::kafka;
use crate::owner::Reference;

/// The number of connectors of one KafkaConnect that are reconciled at the same time. So many would have to hang at once
/// to delay another. Each holds a connection and one of the 200 request threads of a worker.
const CONNECTORS_MAX: usize = 64;

/// How long running passes may take after a stop signal. A call that hangs must not keep the lease from the next
/// operator, and any pass can be repeated.
pub(crate) const STOP_MAX: Duration = Duration::from_secs(5);

/// One unit of work.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Item {
    /// The resource of the workers or servers. For a connector, the KafkaConnect that its label names, which need not exist.
    pub(crate) cluster: Reference,
    /// The part to reconcile.
    pub(crate) part: Part,
}

/// A part of a cluster of workers or servers that is reconciled independently.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Part {
    /// The Kubernetes objects and the status. It never calls a worker.
    Workers,
    /// The lists of plugins and connectors of a KafkaConnect, all connectors of a mirror, or all Schemas of a registry.
    Api,
    /// One connector of a KafkaConnect.
    Connector(String),
}

impl Item {
    /// Returns whether two items may write the same resource. A KafkaConnector whose label has changed has an item in
    /// both clusters, and a late status from the old one must not replace that of the new one.
    fn overlaps(&self, other: &Item) -> bool {
        match self.part {
            Part::Connector(_) => self.part == other.part && self.cluster.namespace == other.cluster.namespace,
            Part::Workers | Part::Api => self == other,
        }
    }
}

/// The items that wait or run.
#[derive(Default)]
pub(crate) struct Queue {
    due: BTreeMap<Item, Instant>,
    /// The entries of `due`, ordered by time.
    order: BTreeSet<(Instant, Item)>,
    running: BTreeSet<Item>,
    running_workers: usize,
    /// The number of running connectors, for each cluster that has any.
    running_connectors: BTreeMap<Reference, usize>,
}

impl Queue {
    /// Queues an item, unless it is due earlier. An item that is running will run again.
    pub(crate) fn schedule(&mut self, item: Item, at: Instant) {
        if let Some(&old) = self.due.get(&item) {
            if old <= at {
                return;
            }
            self.order.remove(&(old, item.clone()));
        }
        self.due.insert(item.clone(), at);
        self.order.insert((at, item));
    }

    /// Returns when the next item can start, if any can before a running one finishes.
    pub(crate) fn next(&self) -> Option<Instant> {
        self.first().map(|(at, _)| *at)
    }

    /// Starts the item that has been due longest, among those that can start.
    pub(crate) fn start(&mut self, now: Instant) -> Option<Item> {
        let entry = self.first().filter(|(at, _)| *at <= now)?.clone();
        self.order.remove(&entry);
        let (_, item) = entry;
        self.due.remove(&item);
        match item.part {
            Part::Workers => self.running_workers += 1,
            Part::Api => {}
            Part::Connector(_) => *self.running_connectors.entry(item.cluster.clone()).or_default() += 1,
        }
        self.running.insert(item.clone());
        Some(item)
    }

    /// Records that an item has finished, and when it is due again.
    pub(crate) fn finish(&mut self, item: Item, again_at: Option<Instant>) {
        assert!(self.running.remove(&item), "only a running item can finish");
        match (&item.part, self.running_connectors.get_mut(&item.cluster)) {
            (Part::Workers, _) => self.running_workers -= 1,
            (Part::Api, _) => {}
            (Part::Connector(_), Some(count @ 2..)) => *count -= 1,
            (Part::Connector(_), _) => drop(self.running_connectors.remove(&item.cluster)),
        }
        if let Some(at) = again_at {
            self.schedule(item, at);
        }
    }

    fn first(&self) -> Option<&(Instant, Item)> {
        let has_room = |item: &Item| match item.part {
            Part::Workers => self.running_workers < usize::from(kafka::CONCURRENT_MAX),
            Part::Api => true,
            Part::Connector(_) => {
                self.running_connectors.get(&item.cluster).is_none_or(|count| *count < CONNECTORS_MAX)
            }
        };
        self.order.iter().find(|(_, item)| has_room(item) && !self.running.iter().any(|other| other.overlaps(item)))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ottla_crds::Kind;

    use super::*;
    use crate::owner::reference;

    fn item(cluster: &str, part: Part) -> Item {
        Item { cluster: reference(Kind::KafkaConnect, "a", cluster), part }
    }

    #[test]
    fn an_item_that_is_woken_while_it_runs_runs_again_afterwards() {
        let (mut queue, now, item) = (Queue::default(), Instant::now(), item("c", Part::Api));
        let later = now + Duration::from_secs(30);
        queue.schedule(item.clone(), later);
        assert_eq!((queue.start(now), queue.next()), (None, Some(later)));
        queue.schedule(item.clone(), now);
        assert_eq!(queue.start(now), Some(item.clone()));
        queue.schedule(item.clone(), now);
        assert_eq!((queue.start(later), queue.next()), (None, None));
        queue.finish(item.clone(), Some(later));
        assert_eq!(queue.start(now), Some(item.clone()));
        queue.finish(item, None);
        assert_eq!(queue.next(), None);
    }

    #[test]
    fn a_connector_that_moves_is_not_reconciled_in_both_clusters_at_once() {
        let (mut queue, now) = (Queue::default(), Instant::now());
        let [old, new] = ["old", "new"].map(|cluster| item(cluster, Part::Connector("x".to_owned())));
        queue.schedule(old.clone(), now);
        assert_eq!(queue.start(now), Some(old.clone()));
        queue.schedule(new.clone(), now);
        assert_eq!(queue.start(now), None);
        queue.finish(old, None);
        assert_eq!(queue.start(now), Some(new));
    }

    #[test]
    fn a_cluster_whose_connectors_all_hang_delays_neither_its_pods_nor_another_cluster() {
        let (mut queue, now) = (Queue::default(), Instant::now());
        (0..500).for_each(|number| queue.schedule(item("hung", Part::Connector(number.to_string())), now));
        let mut hanging: Vec<Item> = std::iter::from_fn(|| queue.start(now)).collect();
        assert_eq!((hanging.len(), queue.next()), (CONNECTORS_MAX, None));
        for free in [item("hung", Part::Workers), item("other", Part::Connector("x".to_owned()))] {
            queue.schedule(free.clone(), now);
            assert_eq!(queue.start(now), Some(free));
        }
        queue.finish(hanging.remove(0), None);
        assert_eq!(std::iter::from_fn(|| queue.start(now)).count(), 1);
    }
}

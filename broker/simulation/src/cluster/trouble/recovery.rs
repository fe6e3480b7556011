//! The end of a run: the faults stop, and the cluster must recover within time limits.

use ottla_vocabulary::Duration;

use super::Run;
use crate::broken;
use crate::cluster::Cluster;
use crate::cluster::records::{Ledger, PARTITIONS};
use crate::model::Kept;

/// Longest time for a healed cluster to serve again. A restarted broker may have to wait for its old session to expire, and several
/// elections may fail.
const SERVED_WITHIN_MS: u64 = 120_000;

impl Run {
    /// Ends all faults, and checks that the cluster recovers with everything that it acknowledged.
    pub(super) fn heal(&mut self) -> Kept {
        self.recover()?;
        self.audit()?;
        self.await_sync()
    }

    /// Ends all faults, and waits until all nodes serve.
    pub(super) fn recover(&mut self) -> Kept {
        self.cluster.heal();
        self.cluster.pass(2000)?; // until the nodes have noticed their disk failures
        self.cluster.restart_refused();
        self.cluster.start_all();
        let serve = |cluster: &Cluster| (0..cluster.len()).all(|place| cluster.serves(place));
        if !self.cluster.until(SERVED_WITHIN_MS, serve)? {
            let silent = (0..self.cluster.len()).filter(|place| !self.cluster.serves(*place));
            let silent: Vec<String> = silent.map(|place| self.cluster.describe(place)).collect();
            let layout = self.scenario.layout;
            broken!("{silent:?} of {layout:?} do not serve {SERVED_WITHIN_MS} ms after all trouble ended");
        }
        for broker in self.brokers() {
            // Fenced brokers return with their next heartbeats.
            let until = self.cluster.now().instant + Duration::from_secs(30);
            while !self.create(broker, &format!("healed-{broker}"), 10_000)? {
                if until <= self.cluster.now().instant {
                    broken!("no topic can be created by asking {broker} of a healed cluster");
                }
                self.cluster.pass(500)?;
            }
        }
        self.let_all_vote()?;
        let completes = |cluster: &Cluster| (0..cluster.len()).all(|place| !Ledger::is_reassigning(cluster, place));
        if !self.cluster.until(60_000, completes)? {
            broken!("a partition is still being reassigned a minute after all trouble ended");
        }
        Ok(())
    }

    /// Waits until all replicas are in sync, and all nodes know all topics.
    pub(super) fn await_sync(&mut self) -> Kept {
        let asked = self.brokers().start;
        if !self.cluster.until(SERVED_WITHIN_MS, |cluster| Ledger::is_in_sync(cluster, asked))? {
            broken!("a replica stays out of sync after all trouble ended, although no node reported a failure");
        }
        let reported = self.reported.clone();
        let know_all = |cluster: &Cluster| {
            let knows = |place| {
                let image = cluster.image(place)?;
                Some(reported.iter().all(|topic| image.topics.by_text(topic).is_some()))
            };
            (0..cluster.len()).all(|place| knows(place) == Some(true))
        };
        if !self.cluster.until(10_000, know_all)? {
            broken!("a topic is missing whose creation was acknowledged");
        }
        Ok(())
    }

    /// Adds back the controllers that were removed from the voters.
    fn let_all_vote(&mut self) -> Kept {
        let until = self.cluster.now().instant + Duration::from_secs(60);
        for place in 0..self.scenario.layout.controllers {
            let votes = |cluster: &Cluster| cluster.node(place).is_some_and(|node| node.controller.metrics().is_voter);
            while !votes(&self.cluster) {
                if until <= self.cluster.now().instant {
                    broken!(
                        "a controller of a healed cluster does not become a voter: {}",
                        self.cluster.describe(place)
                    );
                }
                self.change_voters(place, true)?;
                self.cluster.pass(500)?;
            }
        }
        Ok(())
    }

    /// Checks that everything acknowledged is there, and that new records can be written.
    fn audit(&mut self) -> Kept {
        let (asked, until) = (self.brokers().start, self.cluster.now().instant + Duration::from_secs(60));
        for partition in 0..PARTITIONS {
            while !self.ledger.produce(&mut self.cluster, asked, partition, 5000)? {
                if until <= self.cluster.now().instant {
                    broken!("nothing can be produced to partition {partition} of a healed cluster");
                }
                self.cluster.pass(200)?;
            }
        }
        while !self.ledger.audit(&mut self.cluster, asked)? {
            if until <= self.cluster.now().instant {
                broken!("nothing can be consumed from a healed cluster");
            }
            self.cluster.pass(200)?;
        }
        while let Some(group) = &mut self.commits
            && !group.check(&mut self.cluster, asked)?
        {
            if until <= self.cluster.now().instant {
                broken!("nobody coordinates the group of a healed cluster");
            }
            self.cluster.pass(200)?;
        }
        if let Some(namesakes) = &mut self.namesakes {
            namesakes.check(&mut self.cluster, asked)?;
            self.tally.outlived = namesakes.outlived;
        }
        if let Some(copiers) = &mut self.copiers {
            copiers.audit(&mut self.cluster)?;
            self.tally.transactions = copiers.committed() as u64;
        }
        self.tally.acknowledged = self.ledger.acknowledged;
        Ok(())
    }
}

//! The faults that a test causes in a cluster: in its processes, its disks, its clocks and its network.

use std::sync::Arc;

use ottla_node::Node;
use ottla_vocabulary::{Duration, Timestamp};
use ottla_wire::ApiKey;

use super::{Cluster, DIRECTORIES, Death, NetworkFaults};

impl Cluster {
    /// Begins a controlled shutdown (SIGTERM). The process ends by itself.
    pub fn stop(&mut self, place: usize) {
        self.members[place].stop();
    }

    /// Ends a process immediately.
    pub fn end(&mut self, place: usize, death: Death) {
        let seed = self.random.number();
        self.members[place].end(death, seed);
        self.on_end(place, death);
        self.network.lock().forget(self.members[place].id);
    }

    pub(super) fn on_end(&mut self, place: usize, death: Death) {
        self.agreement.on_end(self.members[place].id);
        // After a kill, the kernel closes the connections. After a power loss, nothing does.
        if death == Death::Kill {
            self.disconnect_from_controllers(place);
        } else {
            self.network.lock().to_controllers.take(|open| open.from == self.members[place].id);
        }
    }

    /// Closes a node's connections to the controllers at both ends, as a proxy may.
    pub fn disconnect_from_controllers(&mut self, place: usize) {
        // The end of a connection must not overtake a heartbeat that has arrived on it.
        let holder = self.network.lock().holder_of_heartbeat(self.members[place].id);
        if let Some(controller) = self.members.iter().find(|member| Some(member.id) == holder && !member.is_frozen) {
            controller.runtime.run();
        }
        let own = self.network.lock().to_controllers.take(|open| open.from == self.members[place].id);
        own.into_iter().for_each(|open| open.close(&self.members));
    }

    /// Kills a process and replaces its disk with one that is formatted without initial voters.
    pub fn lose_disk(&mut self, place: usize) {
        self.end(place, Death::Kill);
        self.agreement.on_disk_lost(self.members[place].id);
        self.members[place].lose_disk(&mut self.random, self.now);
        self.network.lock().forget_votes(self.members[place].id);
    }

    /// Fails the disk of one log directory. After a restart it works again, with its earlier contents.
    pub fn break_directory(&mut self, place: usize, directory: &str) {
        self.members[place].break_directory(directory);
    }

    /// Ends a process and removes its metadata log. Its data stays.
    pub fn lose_metadata(&mut self, place: usize) {
        self.end(place, Death::Kill);
        self.members[place].lose_metadata();
    }

    /// Pauses or resumes a process (SIGSTOP, SIGCONT).
    pub fn freeze(&mut self, place: usize, is_frozen: bool) {
        self.members[place].is_frozen = is_frozen;
    }

    /// Blocks or unblocks the network from one node to another, in this direction only.
    pub fn cut(&mut self, from: usize, to: usize, is_cut: bool) {
        let (from, to) = (self.members[from].id, self.members[to].id);
        self.network.lock().cut(from, to, is_cut);
    }

    /// Restores the network, resumes frozen processes, and clears hangs, capacity limits and sync failures on all
    /// disks.
    pub fn heal(&mut self) {
        self.network.lock().heal();
        for member in &mut self.members {
            member.is_frozen = false;
            member.hang_syncs(false);
            (0..DIRECTORIES.len()).for_each(|directory| member.hang_directory(directory, false));
            member.disk.set_capacity(None);
            member.disk.set_syncs_fail(false);
        }
    }

    /// Restarts the nodes that report a failure, as an administrator would, and those whose disk only a restart repairs.
    pub fn restart_refused(&mut self) {
        for place in 0..self.len() {
            let is_unhealthy = |node: &Arc<Node>| {
                node.failure().is_some() || node.replicas.directories().iter().any(|one| one.failure().is_some())
            };
            if self.members[place].disk.is_broken() || self.node(place).is_some_and(is_unhealthy) {
                self.end(place, Death::Kill);
                self.start(place);
            }
        }
    }

    /// Makes the syncs of a node hang, or resumes them.
    pub fn hang_syncs(&mut self, place: usize, hang: bool) {
        self.members[place].hang_syncs(hang);
    }

    /// Makes a log directory hang on the work that requests wait for, or resumes it.
    pub fn hang_directory(&mut self, place: usize, directory: usize, hang: bool) {
        self.members[place].hang_directory(directory, hang);
    }

    /// Stops the threads that read old records for consumers.
    pub fn hang_consumers(&mut self, place: usize) {
        self.members[place].hang_consumers();
    }

    /// Stops or resumes the background work on a log directory.
    pub fn hang_upkeep(&mut self, place: usize, directory: usize, hang: bool) {
        self.members[place].hang_upkeep(directory, hang);
    }

    /// Stops or resumes the opening and deleting of logs in a log directory.
    pub fn hang_arranging(&mut self, place: usize, directory: usize, hang: bool) {
        self.members[place].hang_arranging(directory, hang);
    }

    /// Stops or resumes a node's replay of the metadata log.
    pub fn hang_replay(&mut self, place: usize, hang: bool) {
        self.members[place].hang_replay(hang);
    }

    /// Sets the offset of a node's wall clock from the cluster's time.
    pub fn set_clock(&mut self, place: usize, ahead_ms: i64) {
        let wall = Timestamp(self.now.wall.0 + ahead_ms);
        self.members[place].runtime.set_wall(wall);
    }

    /// Sets the faults of the network.
    pub fn set_network_faults(&mut self, faults: NetworkFaults) {
        self.network.lock().faults = faults;
    }

    /// Delays all inter-node requests of one API by `millis`.
    pub fn hold(&mut self, api: ApiKey, millis: u64) {
        self.network.lock().held_api = Some((api, Duration::from_millis(millis)));
    }
}

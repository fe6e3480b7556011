//! Reacts to a failed log directory: either the controller is told and moves its leaderships (KIP-858), or the broker
//! terminates. While a disk merely hangs, the broker hands over its leaderships and later recovers by itself.
//!
//! The crate `replicas` detects the failure, and heartbeats ([`crate::broker`]) report it.

use std::sync::Arc;

use ottla_vocabulary::{Duration, Offset};
use ottla_waiting::{Work, before};

use crate::boot::metadata_directory;
use crate::broker::{Broker, Life};
use crate::node::Node;

/// How long a disk may make no progress before other brokers should lead its partitions.
const HANGING: Duration = Duration::from_secs(10);

impl Broker {
    /// Waits until a log directory fails, and reports it to the controller.
    ///
    /// As in Kafka, the broker terminates if it cannot do so in time. It would otherwise remain the leader of
    /// partitions that it cannot write.
    pub(crate) async fn report_failure(self: Arc<Self>, place: usize) {
        let directory = &self.replicas.directories()[place];
        directory.fails().await;
        self.replicas.folders.forget_incarnations();
        if let Some(why) = self.fatal_failure() {
            return self.end(why);
        }
        // A directory that did not open at startup is not registered.
        let Some(id) = directory.id else { return };
        self.change(|life| {
            life.offline.insert(id, false);
        });
        self.view.registered().await;
        let timeout = self.view.config().log.dir_failure_timeout;
        let reported = self.life.until(Offset::ZERO, |life, _| (life.offline.get(&id) == Some(&true)).then_some(()));
        if before(self.disks.sleep(timeout), reported).await.is_none() {
            let (directory, millis) = (directory.path.display(), timeout.as_millis());
            self.end(format!(
                "log directory {directory} failed, and the controller could not be told within {millis} ms"
            ));
        }
    }

    /// Detects when the disk of a log directory hangs, until the task is dropped.
    pub(crate) async fn watch_disk(self: Arc<Self>, place: usize) {
        let directory = &self.replicas.directories()[place];
        loop {
            self.disks.sleep(HANGING / 2).await;
            let mut done = self.disks.later(directory.disk, Work::Serve, || ());
            let hangs = loop {
                let served = self.disks.served(directory.disk);
                match before(self.disks.sleep(HANGING), &mut done).await {
                    Some(()) => break false,
                    None if self.disks.served(directory.disk) == served => break true,
                    // The disk has finished other jobs, so its queue is only long.
                    None => {}
                }
            };
            if !hangs {
                continue;
            }
            tracing::error!(directory = %directory.path.display(), "the disk hangs; handing over its leaderships where possible");
            self.change(|life| {
                life.hanging.insert(place);
            });
            done.await;
            tracing::warn!(directory = %directory.path.display(), "the disk works again");
            self.change(|life| {
                life.hanging.remove(&place);
            });
        }
    }

    /// Returns why the broker cannot continue with its remaining directories, if it cannot.
    fn fatal_failure(&self) -> Option<String> {
        let (directories, metadata) = (self.replicas.directories(), metadata_directory(&self.view.config()));
        let of_metadata = directories.iter().find(|directory| directory.path == metadata);
        if let Some(why) = of_metadata.and_then(|directory| directory.failure()) {
            return Some(format!("log directory {} failed, which has the metadata log: {why}", metadata.display()));
        }
        let mut kept = directories.iter().filter(|directory| directory.keeps_partitions);
        let have_failed = kept.all(|directory| directory.failure().is_some());
        have_failed.then(|| "all log directories have failed".to_owned())
    }

    /// Completes [`Node::fails`].
    pub(crate) fn end(&self, why: String) {
        tracing::error!("the broker must terminate: {why}");
        self.change(|life| {
            life.ending.get_or_insert(why);
        });
    }
}

impl Node {
    /// Waits until disk failures make the node unusable, and returns the reason. The caller should then terminate the
    /// node.
    pub async fn fails(&self) -> String {
        let log = async {
            let why = self.controller.fails().await;
            self.broker.end(format!("the metadata log can no longer be written: {why}"));
        };
        let ending = self.broker.life.until(Offset::ZERO, |life: &mut Life, _| life.ending.clone());
        match before(log, ending).await {
            Some(why) => why,
            None => self.broker.life.read(|life| life.ending.clone()).unwrap_or_default(),
        }
    }
}

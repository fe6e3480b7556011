//! The administrator, who changes the features of topics at random. The cluster refuses the combinations that it does
//! not permit.

use ottla_commit_log::Files;
use ottla_vocabulary::Offset;
use ottla_wire::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::{CreateTopicsRequest, DeleteRecordsRequest, DeleteRecordsResponse, FindCoordinatorRequest};

use super::{Mixed, SEGMENT_BYTES, TOPICS};
use crate::broken;
use crate::cluster::diskless::{BROKER_RESOURCE, TOPIC_RESOURCE, set};
use crate::cluster::records::Ledger;
use crate::cluster::transactions::TRANSACTIONS;
use crate::cluster::{Cluster, DIRECTORIES, Death, copy};
use crate::model::Kept;

/// A kind of change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Compaction,
    Tiering,
    Diskless,
    RetentionByTime,
    RetentionBySize,
    Defaults,
    DeleteRecords,
    BrokerMove,
    DirectoryMove,
    /// A broker is stopped cleanly, and started again.
    Restart,
    /// The same, and in between somebody removes the oldest segment of a topic that was never tiered.
    SegmentRemoval,
}

impl Change {
    pub(super) const ALL: [Change; 11] = [
        Change::Tiering,
        Change::Compaction,
        Change::Diskless,
        Change::RetentionByTime,
        Change::RetentionBySize,
        Change::Defaults,
        Change::DeleteRecords,
        Change::BrokerMove,
        Change::DirectoryMove,
        Change::Restart,
        Change::SegmentRemoval,
    ];

    /// Returns the percentage of seeds that enable it. Deletions are rarer, because they also delete the evidence of bugs.
    pub(super) fn percent(self) -> u64 {
        match self {
            Change::RetentionByTime
            | Change::RetentionBySize
            | Change::DeleteRecords
            | Change::SegmentRemoval
            | Change::Defaults => 40,
            _ => 70,
        }
    }

    /// Returns the settings from which it draws. An empty value removes a setting.
    fn settings(self) -> &'static [&'static str] {
        match self {
            Change::Compaction => &[
                "cleanup.policy=compact",
                "cleanup.policy=compact,delete",
                "cleanup.policy=compact remote.storage.enable=false remote.log.delete.on.disable=true",
                "cleanup.policy=",
            ],
            Change::Tiering => &[
                "remote.storage.enable=true remote.log.copy.disable= local.retention.ms=1000 cleanup.policy=",
                "remote.storage.enable=true remote.log.copy.disable= local.retention.ms=1000 cleanup.policy=delete",
                "remote.storage.enable=true remote.log.copy.disable= local.retention.bytes=900 cleanup.policy=",
                "remote.log.copy.disable=true local.retention.ms= local.retention.bytes=",
                "remote.storage.enable=false remote.log.delete.on.disable=true",
            ],
            Change::Diskless => &["diskless.enable=true", "diskless.enable=true", "diskless.enable=false"],
            Change::RetentionByTime => &["retention.ms=5000", "retention.ms=12000", "retention.ms=-1", "retention.ms="],
            Change::RetentionBySize => {
                &["retention.bytes=1500", "retention.bytes=4000", "retention.bytes=-1", "retention.bytes="]
            }
            Change::Defaults => &[
                "log.cleanup.policy=compact",
                "log.cleanup.policy=compact,delete",
                "log.retention.ms=8000",
                "log.retention.bytes=3000",
                "log.cleanup.policy= log.retention.ms= log.retention.bytes=",
            ],
            _ => &[],
        }
    }
}

impl Mixed {
    /// Creates the topics and that of the transaction coordinator, and draws the first settings.
    pub(super) fn create_topics(&mut self, cluster: &mut Cluster) -> Kept {
        self.create(cluster, &TOPICS)?;
        for change in self.changes.clone().into_iter().filter(|change| !change.settings().is_empty()) {
            (0..TOPICS.len()).try_for_each(|topic| self.change(cluster, change, topic))?;
        }
        Ok(())
    }

    /// Creates topics without features of their own.
    pub(super) fn create(&self, cluster: &mut Cluster, names: &[&'static str]) -> Kept {
        let asked = self.brokers.start;
        let configs = [("min.insync.replicas", 2), ("internal.segment.bytes", SEGMENT_BYTES)]
            .map(|(name, value)| CreatableTopicConfig { name: name.into(), value: Some(value.to_string().into()) });
        let topics = names.iter().map(|&name| CreatableTopic {
            name: name.into(),
            num_partitions: 1,
            replication_factor: self.brokers.len().min(3) as i16,
            configs: configs.to_vec().into(),
            ..CreatableTopic::default()
        });
        let create = CreateTopicsRequest { topics: topics.collect(), timeout_ms: 5000, validate_only: false };
        let find = FindCoordinatorRequest { key: "mixer".into(), key_type: 1, ..Default::default() };
        let mut attempts = 0..100;
        while names.iter().chain(&[TRANSACTIONS]).any(|topic| Ledger::leader_of(cluster, asked, topic, 0).is_none()) {
            if attempts.next().is_none() {
                broken!("a cluster without faults creates no topics");
            }
            cluster.ask(asked, &create, 7, 6000)?;
            cluster.ask(asked, &find, 3, 1000)?;
            cluster.pass(200)?;
        }
        Ok(())
    }

    pub(super) fn change(&mut self, cluster: &mut Cluster, change: Change, topic: usize) -> Kept {
        let name = TOPICS[topic];
        let broker = self.any_broker();
        tracing::info!(ms = cluster.now().instant.as_millis(), ?change, name, node = broker + 1, "change");
        match change {
            Change::DeleteRecords => self.delete_records(cluster, topic, broker),
            Change::BrokerMove => {
                let mut left: Vec<i32> = self.brokers.clone().map(|place| place as i32 + 1).collect();
                let count = left.len().min(if self.random.percent(35) { 2 } else { 3 });
                let to = (0..count).map(|_| left.swap_remove(self.random.index(left.len()))).collect();
                Ledger::reassign_throttled(cluster, broker, (name, 0), Some(to), 0).map(drop)
            }
            Change::DirectoryMove => Ledger::relocate_of(cluster, broker, name, 0, DIRECTORIES[self.random.index(2)]),
            Change::Restart | Change::SegmentRemoval if !cluster.serves(broker) => Ok(()),
            Change::Restart | Change::SegmentRemoval => {
                let stable =
                    cluster.agreement.witnesses[topic].replicas.get(&broker).map(|replica| replica.last_stable);
                cluster.stop(broker);
                if !cluster.until(3000, |cluster| cluster.node(broker).is_none())? {
                    cluster.end(broker, Death::Kill);
                } else if let Some(stable) = stable.filter(|_| change == Change::SegmentRemoval) {
                    remove_segment(cluster, topic, broker, stable);
                }
                cluster.start(broker);
                Ok(())
            }
            _ => {
                let resource = if change == Change::Defaults { (BROKER_RESOURCE, "") } else { (TOPIC_RESOURCE, name) };
                configure(cluster, broker, resource, change.settings()[self.random.index(change.settings().len())])
                    .map(drop)
            }
        }
    }

    fn delete_records(&mut self, cluster: &mut Cluster, topic: usize, asked: usize) -> Kept {
        let Some((leader, _)) = Ledger::leader_of(cluster, asked, TOPICS[topic], 0) else { return Ok(()) };
        let witness = &mut cluster.agreement.witnesses[topic];
        let count = self.random.below(40) as i64;
        let offset = Offset(witness.chronicle.start.0 + count).min(witness.chronicle.end());
        witness.deletion_requested = witness.deletion_requested.max(offset);
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: offset.0 }].into();
        let topics = vec![DeleteRecordsTopic { name: TOPICS[topic].into(), partitions }].into();
        let Some(bytes) = cluster.ask(leader, &DeleteRecordsRequest { topics, timeout_ms: 1000 }, 2, 1100)? else {
            return Ok(());
        };
        let response: DeleteRecordsResponse<'_> = cluster.read(&bytes, 2)?;
        // A full disk acknowledges without a checkpoint, because deleting records is the way to free it.
        let is_durable = self.brokers.clone().all(|place| cluster.disk(place).volume().is_none());
        if is_durable && response.topics.iter().all(|topic| topic.partitions.iter().all(|one| one.error_code == 0)) {
            tracing::info!(name = TOPICS[topic], offset = offset.0, "records deleted");
            cluster.agreement.witnesses[topic].deletion_acknowledged = offset;
        }
        Ok(())
    }
}

/// Changes settings that are written as `key=value key=value`. Returns whether that was acknowledged.
pub(super) fn configure(cluster: &mut Cluster, asked: usize, resource: (i8, &str), settings: &str) -> Kept<bool> {
    let configs: Vec<_> = settings.split(' ').filter_map(|pair| pair.split_once('=')).collect();
    let is_accepted = set(cluster, asked, resource, &configs)?;
    tracing::info!(ms = cluster.now().instant.as_millis(), name = resource.1, settings, is_accepted, "configure");
    Ok(is_accepted)
}

/// Removes the files of a stopped replica's oldest segment, if all its records are before `stable`.
fn remove_segment(cluster: &mut Cluster, topic: usize, place: usize, stable: Offset) {
    let disk = &cluster.members[place].disk;
    let witness = &mut cluster.agreement.witnesses[topic];
    let folder = disk.inspect(|image| copy::folder(image, &format!("{}-0", TOPICS[topic])));
    let bases: Vec<i64> = disk.inspect(|image| copy::segments(image, &folder).map(|(base, _)| base).collect());
    let [base, end, ..] = bases[..] else { return };
    if stable.0 < end || Offset::ZERO < witness.policies.end_of(|policy| policy.is_tiered) {
        return;
    }
    tracing::info!(name = TOPICS[topic], base, end, "a segment is removed by hand");
    witness.removed_end = witness.removed_end.max(Offset(end));
    for suffix in ["log", "index", "timeindex", "txnindex", "snapshot"] {
        let _may_be_absent = disk.remove(&folder.join(format!("{base:020}.{suffix}")));
    }
    disk.sync_folder(&folder).expect("the end of a process ends the faults of its disk");
}

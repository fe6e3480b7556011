//! Committing a group's offsets in a transaction. The group's partition of `__consumer_offsets` is enlisted like any other.

use ottla_groups::Reply;
use ottla_groups::request::OffsetCommit;
use ottla_replicas::partition::{FirstBatch, Partition, Verification};
use ottla_transactions::{Producer, TransactionVersion, TransactionalId};
use ottla_vocabulary::{PartitionIndex, Principal, Sequence};
use ottla_wire::ErrorCode;

use super::{Enlistment, Transactions};

impl Transactions {
    /// Commits offsets as part of a transaction. `index` is the group's partition; `None` while its topic does not exist.
    ///
    /// # Errors
    /// Kafka's code, when the group is not coordinated here, or the transaction does not admit the write.
    pub async fn commit_offsets(
        &self,
        id: TransactionalId,
        producer: Producer,
        version: TransactionVersion,
        index: Option<PartitionIndex>,
        commit: OffsetCommit,
        client: Principal,
    ) -> Result<Reply, ErrorCode> {
        let (groups, disks) = (&self.shared.groups, &self.shared.disks);
        let partition = index.and_then(|index| groups.partition(index)).ok_or(ErrorCode::NotCoordinator)?;
        let mut verification = Verification::Unchecked;
        if self.enlists(version) {
            let (first, now) = (FirstBatch { producer, sequence: Sequence(0), version }, disks.runtime().now().instant);
            let asked = partition.soon(disks, move |partition: &Partition| partition.verification(first, now));
            verification = asked.get().await.map_err(|_| ErrorCode::NotCoordinator)?;
        }
        if let Verification::Guarded(_) = verification {
            let (partitions, adds) = (vec![partition.name.clone()], version.bumps_epoch().then_some(version));
            match self.enlist(Enlistment { id, producer, partitions, adds }).await[0] {
                ErrorCode::None => {}
                // The client retries this code without looking for the group's coordinator again.
                ErrorCode::NetworkException => return Err(ErrorCode::CoordinatorLoadInProgress),
                ErrorCode::UnknownTopicOrPartition => return Err(ErrorCode::CoordinatorNotAvailable),
                code => return Err(code),
            }
        }
        groups.commit_in_transaction(partition.index(), producer, verification, commit, client).await
    }
}

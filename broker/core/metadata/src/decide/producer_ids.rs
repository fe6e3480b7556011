//! AllocateProducerIds: hands out disjoint blocks of producer ids.

use ottla_vocabulary::{BrokerEpoch, NodeId, ProducerId};
use ottla_wire::{ErrorCode, ProducerIdsRecord};

use super::{Context, Outcome, Record, Refusal, outcome};

/// The number of ids in a block, as in Kafka. A broker that restarts loses the unused rest of its block.
pub const BLOCK_IDS: i32 = 1000;

/// A block of consecutive producer ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerIdBlock {
    /// The first id.
    pub first: ProducerId,
    /// The number of ids.
    pub count: i32,
}

/// Allocates the next block to a broker.
pub fn decide_allocate_producer_ids(
    context: Context<'_>,
    broker: NodeId,
    epoch: BrokerEpoch,
) -> Outcome<ProducerIdBlock> {
    outcome(allocate(context, broker, epoch))
}

fn allocate(
    context: Context<'_>,
    broker: NodeId,
    epoch: BrokerEpoch,
) -> Result<(Vec<Record>, ProducerIdBlock), Refusal> {
    context.broker_in_epoch(broker, epoch)?;
    let first = context.image.next_producer_id.map_or(0, |id| id.0);
    let next = first.checked_add(i64::from(BLOCK_IDS)).ok_or_else(|| {
        Refusal::new(
            ErrorCode::UnknownServerError,
            "Exhausted all producerIds as the next block's end producerId has exceeded the int64 type limit",
        )
    })?;
    let record = ProducerIdsRecord { broker_id: broker.0, broker_epoch: epoch.0, next_producer_id: next };
    Ok((vec![record.into()], ProducerIdBlock { first: ProducerId(first), count: BLOCK_IDS }))
}

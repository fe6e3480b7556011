//! Hands out producer ids from a block that the controller allocates to this broker.

use std::sync::Arc;

use ottla_controller::{Controller, ControllerThread};
use ottla_metadata::decide::producer_ids::ProducerIdBlock;
use ottla_peers::{ClusterView, PeerAnswer, accepted};
use ottla_vocabulary::{Offset, ProducerId};
use ottla_waiting::{Disks, MaybeReady, Watched, ranks};
use ottla_wire::{AllocateProducerIdsRequest, AllocateProducerIdsResponse, ErrorCode};

/// The remaining ids of the current block.
#[derive(Debug)]
pub struct ProducerIds {
    block: Watched<Block>,
    view: Arc<ClusterView>,
    controller: Arc<ControllerThread>,
    disks: Disks,
}

#[derive(Debug, Default)]
struct Block {
    next: i64,
    left: i64,
    /// A request for the next block is in flight.
    is_requested: bool,
    /// The number of failed requests.
    failures: u64,
}

impl ProducerIds {
    pub(crate) fn new(view: Arc<ClusterView>, controller: Arc<ControllerThread>, disks: Disks) -> ProducerIds {
        ProducerIds { block: Watched::new(ranks::TABLE, Block::default(), Offset::ZERO), view, controller, disks }
    }

    /// Returns an unused producer id, immediately unless the block is exhausted.
    pub fn next(self: &Arc<Self>) -> MaybeReady<Result<ProducerId, ErrorCode>> {
        if let Some(id) = self.take() {
            return MaybeReady::Now(Ok(id));
        }
        let this = Arc::clone(self);
        MaybeReady::Later(Box::pin(async move {
            loop {
                this.wait_for_producer_ids().await?;
                if let Some(id) = this.take() {
                    return Ok(id);
                }
            }
        }))
    }

    /// Takes an id without waiting. If the block is exhausted, requests the next one.
    pub(crate) fn take_producer_id(self: &Arc<Self>) -> Option<ProducerId> {
        let id = self.take();
        if id.is_none() {
            self.request_producer_ids();
        }
        id
    }

    /// Waits for a new block, which other callers may exhaust immediately. If the allocation fails, the client is told
    /// to retry, as while a coordinator loads.
    pub(crate) async fn wait_for_producer_ids(self: &Arc<Self>) -> Result<(), ErrorCode> {
        let failures = self.block.read(|block| block.failures);
        self.request_producer_ids();
        let is_decided = |block: &mut Block, _| match block.left {
            0 if block.failures != failures => Some(Err(ErrorCode::CoordinatorLoadInProgress)),
            0 if block.is_requested => None,
            _ => Some(Ok(())),
        };
        self.block.until(Offset::ZERO, is_decided).await
    }

    /// Requests the next block, unless ids are left or a request is in flight.
    fn request_producer_ids(self: &Arc<Self>) {
        if !self.block.update(|block| block.left == 0 && !std::mem::replace(&mut block.is_requested, true)) {
            return;
        }
        let this = Arc::clone(self);
        // A separate task, because others wait for the block even if this client disconnects.
        self.disks.runtime().spawn(Box::pin(async move {
            let allocated = this.allocate_producer_ids().await;
            drop(this.block.update_and_wake(|block| {
                block.is_requested = false;
                match allocated {
                    Ok(ProducerIdBlock { first, count }) => (block.next, block.left) = (first.0, count.into()),
                    Err(_) => block.failures += 1,
                }
            }));
        }));
    }

    async fn allocate_producer_ids(&self) -> Result<ProducerIdBlock, ErrorCode> {
        let epoch = self.view.broker_epoch().ok_or(ErrorCode::BrokerIdNotRegistered)?;
        let request = AllocateProducerIdsRequest { broker_id: self.view.identity.node_id.0, broker_epoch: epoch.0 };
        let read = |answer: &PeerAnswer| {
            let response: AllocateProducerIdsResponse = answer.read()?;
            let first = ProducerId(response.producer_id_start);
            Ok(accepted(response.error_code).map(|()| ProducerIdBlock { first, count: response.producer_id_len }))
        };
        self.controller.call_active(request, Controller::allocate, read).await
    }

    /// Takes the next id, if there is one.
    fn take(&self) -> Option<ProducerId> {
        self.block.update(|block| {
            if block.left == 0 {
                return None;
            }
            block.left -= 1;
            block.next += 1;
            Some(ProducerId(block.next - 1))
        })
    }
}

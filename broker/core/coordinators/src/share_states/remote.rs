//! Requests to the share coordinators of other brokers. They share a message if they have the same group and kind.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem::discriminant;

use ottla_peers::network::Address;
use ottla_share_state::{Request, ShareKey, ShareState};
use ottla_wire::ErrorCode;

use super::messages::exchange;
use crate::batcher::{Batcher, Call, Queued};

/// The number of partitions in a message. The receiver works on as many at once, so it waits for only one commit.
const BATCH_PARTITIONS_MAX: usize = 100;

impl Call for (ShareKey, Request) {
    type Reply = Result<ShareState, ErrorCode>;

    /// Takes the oldest request, and those that can share its message.
    fn take_batch(waiting: &mut VecDeque<Queued<Self>>) -> Vec<Queued<Self>> {
        waiting.retain(|(_, reply)| !reply.is_canceled());
        let Some(((oldest, request), _)) = waiting.front() else { return Vec::new() };
        let (group, kind) = (oldest.group.clone(), discriminant(request));
        let (mut batch, mut keys) = (Vec::new(), BTreeSet::new());
        for ((key, request), reply) in std::mem::take(waiting) {
            let fits = batch.len() < BATCH_PARTITIONS_MAX && key.group == group && discriminant(&request) == kind;
            if fits && keys.insert(key.clone()) {
                batch.push(((key, request), reply));
            } else {
                waiting.push_back(((key, request), reply));
            }
        }
        batch
    }

    async fn exchange(batcher: &Batcher<Self>, to: &Address, batch: Vec<Queued<Self>>) {
        let mut batch = BTreeMap::from_iter(batch.into_iter().map(|((key, request), reply)| (key, (request, reply))));
        let requests: Vec<_> = batch.iter().map(|(key, (request, _))| (key, request)).collect();
        let results = exchange(&batcher.peers, to, &requests, batcher.timeout).await;
        let results = results.inspect_err(|error| tracing::debug!(broker = %to, "call the share coordinator: {error}"));
        for (key, result) in results.unwrap_or_default() {
            if let Some((_, reply)) = batch.remove(&key) {
                let _nobody_waits = reply.send(result);
            }
        }
    }
}

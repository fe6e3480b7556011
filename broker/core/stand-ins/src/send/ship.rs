//! Uploads the queued batches once per window, and announces them to all replicas, which then download at the same time.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_metadata::Image;
use ottla_parcels::Pointer;
use ottla_vocabulary::{Duration, NodeId};
use ottla_waiting::{BoxFuture, all, before};

use crate::outbox::{Outbox, Ticket};
use crate::pace::REACTION_MAX;
use crate::produce::Batch;
use crate::stand_ins::StandIns;
use crate::{choice, messages};

/// Deliveries wait for the answers to the announcements, which follow the downloads, for as long as the upload took or for
/// this long. A pointer that arrives earlier delays the records behind it, or even costs a second download. Downloads are
/// faster than uploads, so a replica that does not answer delays little.
const ANNOUNCEMENT_WAIT_MIN: Duration = Duration::from_millis(50);

impl StandIns {
    /// The first window is short if its producer is blocked. The last task has ended with an empty window, so uploads are
    /// still a window apart.
    pub(super) async fn ship_until_idle(self: Arc<Self>, mut is_blocked: bool) {
        loop {
            let window = self.view.config().ottla.diskless.window;
            self.disks.sleep(if std::mem::take(&mut is_blocked) { window.min(REACTION_MAX) } else { window }).await;
            let Some(batches) = self.outbox.update(Outbox::take_collected) else { return };
            self.spawn(Arc::clone(&self).ship(batches));
        }
    }

    async fn ship(self: Arc<Self>, batches: Vec<(Ticket, Batch)>) {
        let image = self.view.image();
        let addressed = batches.into_iter().map(|(ticket, batch)| (receivers(&image, &batch), ticket, batch.bytes));
        let mut batches = Vec::from_iter(addressed);
        // The batches that one broker needs then lie together, and it downloads few ranges.
        batches.sort_by(|one, other| one.0.cmp(&other.0));
        let began = self.now();
        let pointers = self.courier.ship(batches.iter().map(|(.., bytes)| bytes.clone()).collect()).await;
        let (mut shipped, mut kept, mut announced) = (Vec::new(), Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for ((receivers, ticket, bytes), pointer) in batches.into_iter().zip(pointers) {
            shipped.push((ticket, pointer));
            let Some(pointer) = pointer else { continue };
            kept.extend((ticket.leader != self.own()).then_some((pointer, bytes)));
            for node in receivers.into_iter().filter(|node| *node != self.own()) {
                announced.entry(node).or_default().push(pointer);
            }
        }
        self.courier.keep(kept);
        let announcements = announced.iter().map(|(node, pointers)| self.announce(*node, pointers)).collect();
        before(self.disks.sleep(self.now().since(began).max(ANNOUNCEMENT_WAIT_MIN)), all(announcements)).await;
        drop(self.outbox.update_and_wake(|outbox| outbox.on_shipped(shipped)));
    }

    /// Tells a broker what to download. Dropping the future does not cancel that.
    fn announce(self: &Arc<Self>, node: NodeId, pointers: &[Pointer]) -> BoxFuture<()> {
        let (this, request) = (Arc::clone(self), messages::announcement(self.own(), pointers));
        let (running, ended) = oneshot::channel::<()>();
        self.spawn(async move {
            if let Err(error) = this.ask(node, &request, this.view.config().ottla.diskless.timeout * 2).await {
                tracing::debug!("announce a parcel to broker {node}: {error}");
            }
            drop(running);
        });
        Box::pin(async { _ = ended.await })
    }
}

/// Returns the brokers that take a batch from its parcel, sorted. Followers in the leader's zone get the bytes.
fn receivers(image: &Image, batch: &Batch) -> Vec<NodeId> {
    let partition = image.topics.get(batch.topic).and_then(|topic| topic.partition(batch.index));
    let Some(partition) = partition else { return Vec::new() };
    let mut nodes = Vec::from_iter(choice::candidates(image, partition).map(|(node, _)| node).chain(partition.leader));
    nodes.sort();
    nodes
}

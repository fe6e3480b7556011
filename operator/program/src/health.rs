//! Asks the brokers of each cluster for their health between passes, and wakes a cluster whose status is outdated.
//!
//! Partitions and the quorum change without any event in Kubernetes. Passes at this rate would cost a plan, handshakes and
//! reads of Secrets each. A monitor sends two requests on an open connection, and none to the API server.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures::channel::mpsc::{self, UnboundedReceiver, UnboundedSender};
use ottla_administration::HealthProbe;
use ottla_plan::Access;
use ottla_plan::question::Health;
use tokio::sync::watch;
use tokio::time::timeout;

use crate::context::lock;
use crate::owner::Reference;

/// The time between two questions. The question, the plan from the cache and the fresh plan may each wait three seconds for
/// a broker, and the status is to be current within 15.
const INTERVAL: Duration = Duration::from_secs(5);

/// The monitors of the clusters that have a broker.
pub(crate) struct Monitors {
    /// The health that each cluster's last plan saw. A monitor ends when its entry is removed.
    planned: Mutex<BTreeMap<Reference, watch::Sender<(Access, Health)>>>,
    wake: UnboundedSender<Reference>,
    interval: Duration,
}

impl Monitors {
    /// Returns no monitors yet, and the stream of the clusters to wake. Each monitor adds at most one per interval.
    pub(crate) fn new() -> (Monitors, UnboundedReceiver<Reference>) {
        let (wake, woken) = mpsc::unbounded();
        (Monitors { planned: Mutex::default(), wake, interval: INTERVAL }, woken)
    }

    /// Records the health that a plan saw. `None` ends the cluster's monitor.
    pub(crate) fn follow(&self, id: &Reference, health: Option<(Access, Health)>) {
        let mut planned = lock(&self.planned);
        let Some(health) = health else {
            planned.remove(id);
            return;
        };
        if let Some(sender) = planned.get(id) {
            sender.send_replace(health);
            return;
        }
        let (sender, receiver) = watch::channel(health);
        planned.insert(id.clone(), sender);
        tokio::spawn(monitor(id.clone(), receiver, self.wake.clone(), self.interval));
    }
}

async fn monitor(
    id: Reference,
    mut planned: watch::Receiver<(Access, Health)>,
    wake: UnboundedSender<Reference>,
    interval: Duration,
) {
    let mut probe = HealthProbe::default();
    loop {
        match timeout(interval, planned.changed()).await {
            // A pass has just asked.
            Ok(Ok(())) => {}
            Ok(Err(_)) => return,
            Err(_) => {
                let (access, shown) = planned.borrow().clone();
                if probe.ask(&access).await != shown && wake.unbounded_send(id.clone()).is_err() {
                    return;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;

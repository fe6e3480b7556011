//! Lists the zones and addresses of all Nodes. Clusters share the result, because the list can be large.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::Node;
use kube::api::{Api, ListParams};
use kube::{Client, ResourceExt};
use ottla_plan::rules::client_zones::MachineNetwork;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::error::{Attempt, Error};

/// The Nodes in one response. Each takes tens of kilobytes of memory until its addresses are extracted.
const PAGE_SIZE: u32 = 100;
/// How long a list is reused, for each of its Nodes. The API server thus sends at most 50 Nodes per second on average.
const REUSE_PER_NODE: Duration = Duration::from_millis(20);

/// The latest list for each label, with its expiry.
static LISTS: Mutex<BTreeMap<String, (Instant, Vec<MachineNetwork>)>> = Mutex::const_new(BTreeMap::new());

/// Returns the Nodes that have the label.
pub(crate) async fn list(client: &Client, label: &str) -> Result<Vec<MachineNetwork>, Error> {
    let mut lists = LISTS.lock().await;
    lists.retain(|_, (expiry, _)| Instant::now() < *expiry);
    if let Some((_, machines)) = lists.get(label) {
        return Ok(machines.clone());
    }
    let (mut machines, mut request) = (Vec::new(), ListParams::default().labels(label).limit(PAGE_SIZE));
    loop {
        let page = Api::<Node>::all(client.clone()).list(&request).await.attempt(|| "list nodes".to_owned())?;
        machines.extend(page.items.into_iter().map(|node| network(node, label)));
        request.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if request.continue_token.is_none() {
            break;
        }
    }
    let expiry = Instant::now() + REUSE_PER_NODE * u32::try_from(machines.len()).unwrap_or(u32::MAX);
    lists.insert(label.to_owned(), (expiry, machines.clone()));
    Ok(machines)
}

fn network(node: Node, label: &str) -> MachineNetwork {
    let zone = node.labels().get(label).cloned().unwrap_or_default();
    let own = node.status.and_then(|status| status.addresses).into_iter().flatten().map(|one| one.address);
    let of_pods = node.spec.and_then(|spec| spec.pod_cidrs).unwrap_or_default();
    MachineNetwork { zone, addresses: own.chain(of_pods).collect() }
}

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
/// The time limit of a list, and how long its failure is reused. Passes wait for it, and have more urgent work.
const TIMEOUT: Duration = Duration::from_secs(20);
const REUSE_OF_FAILURE: Duration = Duration::from_secs(120);

type Listed = Result<Vec<MachineNetwork>, String>;

/// The latest result for each label, with its expiry.
static LISTS: Mutex<BTreeMap<String, (Instant, Listed)>> = Mutex::const_new(BTreeMap::new());

/// Returns the Nodes that have the label, or the reason for a warning.
pub(crate) async fn list(client: &Client, label: &str) -> Listed {
    let mut lists = LISTS.lock().await;
    lists.retain(|_, (expiry, _)| Instant::now() < *expiry);
    if let Some((_, listed)) = lists.get(label) {
        return listed.clone();
    }
    let listed = match tokio::time::timeout(TIMEOUT, read_pages(client, label)).await {
        Ok(listed) => listed.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no response within {TIMEOUT:?}")),
    };
    let reuse = listed.as_ref().map_or(REUSE_OF_FAILURE, |machines| REUSE_PER_NODE * machines.len() as u32);
    lists.insert(label.to_owned(), (Instant::now() + reuse, listed.clone()));
    listed
}

async fn read_pages(client: &Client, label: &str) -> Result<Vec<MachineNetwork>, Error> {
    let (mut machines, mut request) = (Vec::new(), ListParams::default().labels(label).limit(PAGE_SIZE));
    loop {
        let page = Api::<Node>::all(client.clone()).list(&request).await.attempt(|| "list nodes".to_owned())?;
        machines.extend(page.items.into_iter().map(|node| network(node, label)));
        request.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if request.continue_token.is_none() {
            return Ok(machines);
        }
    }
}

fn network(node: Node, label: &str) -> MachineNetwork {
    let zone = node.labels().get(label).cloned().unwrap_or_default();
    let own = node.status.and_then(|status| status.addresses).into_iter().flatten().map(|one| one.address);
    let of_pods = node.spec.and_then(|spec| spec.pod_cidrs).unwrap_or_default();
    MachineNetwork { zone, addresses: own.chain(of_pods).collect() }
}

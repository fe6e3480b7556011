//! Sends a request to the trash of every broker, and combines the responses.

use std::cell::RefCell;

use anyhow::Result;
use futures::future::join_all;
use ottla_archive::trash::Trash;
use ottla_client::relay::{Relay, TrashRequest};

use crate::Cluster;

/// Asks all registered brokers at once. The result lists those that are down as silent.
pub(crate) async fn ask(cluster: &Cluster, request: TrashRequest<'_>) -> Result<Trash> {
    let brokers = cluster.admin().await?.registered_brokers().await?;
    let mut relay = Relay::new(&cluster.bootstrap, cluster.settings.clone());
    Box::pin(relay.refresh(&[])).await?;
    let combined = &RefCell::new(Trash::default());
    let calls = brokers.iter().map(|broker| {
        let id = broker.id;
        let mut link = relay.lend(id);
        async move { link.call_trash(request, |response| combined.borrow_mut().on_response(id, response)).await }
    });
    let results = join_all(calls).await;
    let mut trash = combined.take();
    for (broker, result) in brokers.iter().zip(results) {
        match result {
            Err(error) if error.is_retriable() => trash.silent.push(broker.id),
            settled => settled?,
        }
    }
    trash.silent.sort();
    Ok(trash)
}

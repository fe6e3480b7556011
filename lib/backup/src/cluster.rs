//! Connections to a cluster, and retries that outlast a change of leaders.

use std::cell::RefCell;
use std::time::Duration;

use anyhow::Result;
use futures::future::try_join_all;
use ottla_archive::manifest::{Log, Topics};
use ottla_client::admin::members::PartitionName;
use ottla_client::relay::Relay;
use ottla_client::{Admin, ClientError, Edge, Isolation, OffsetQuery, Offsets, Settings};

/// The pauses between attempts. Together they exceed the time in which a dead broker is fenced.
const PAUSES_MS: [u64; 10] = [50, 200, 500, 1000, 2000, 4000, 8000, 15_000, 15_000, 15_000];

/// How to reach a cluster.
#[derive(Debug)]
pub struct Cluster {
    /// The bootstrap addresses.
    pub bootstrap: Vec<String>,
    /// TLS and the login.
    pub settings: Settings,
}

impl Cluster {
    /// Returns the cluster of an admin client, with the same login.
    pub fn of(admin: &Admin) -> Cluster {
        let (bootstrap, settings) = admin.endpoint();
        Cluster { bootstrap: bootstrap.to_vec(), settings: settings.clone() }
    }

    pub(crate) async fn admin(&self) -> Result<Admin> {
        Ok(Admin::connect(&self.bootstrap, self.settings.clone()).await?)
    }

    /// Works on several items at a time, until all are done or one fails.
    pub(crate) async fn for_each<T>(
        &self,
        workers: usize,
        items: impl Iterator<Item = T>,
        work: impl AsyncFn(&mut Relay, T) -> Result<()>,
    ) -> Result<()> {
        let items = RefCell::new(items);
        let next = || items.borrow_mut().next();
        let worker = async |_| {
            let mut relay = Relay::new(&self.bootstrap, self.settings.clone());
            while let Some(item) = next() {
                Box::pin(work(&mut relay, item)).await?;
            }
            Ok(())
        };
        try_join_all((0..workers).map(&worker)).await.map(drop)
    }
}

/// Repeats an idempotent step while the cluster returns retriable errors.
pub(crate) async fn retry<T>(step: impl AsyncFnMut() -> Result<T>) -> Result<T> {
    retry_if(ClientError::is_retriable, step).await
}

/// Repeats an idempotent step while the cluster's errors are of some kind.
pub(crate) async fn retry_if<T>(
    is_transient: fn(&ClientError) -> bool,
    mut step: impl AsyncFnMut() -> Result<T>,
) -> Result<T> {
    let mut pauses = PAUSES_MS.into_iter().map(Duration::from_millis);
    loop {
        match (Box::pin(step()).await, pauses.next()) {
            (Err(error), Some(pause)) if error.downcast_ref().is_some_and(is_transient) => {
                tokio::time::sleep(pause).await;
            }
            (settled, _) => return settled,
        }
    }
}

/// Returns the logs of all topics.
pub(crate) fn logs(topics: &Topics) -> impl Iterator<Item = (PartitionName, &Log)> {
    topics.iter().flat_map(|(name, topic)| (0..).zip(&topic.logs).map(|(number, log)| ((name.clone(), number), log)))
}

/// Returns one end of every partition of these topics.
pub(crate) async fn edges(admin: &mut Admin, topics: &Topics, edge: Edge, isolation: Isolation) -> Result<Offsets> {
    let names: Vec<_> = logs(topics).map(|(name, _)| name).collect();
    Ok(Box::pin(admin.visible_offsets(&names, OffsetQuery::Edge(edge), isolation)).await?)
}

//! Reports on the KafkaNodePools whose Kafka does not exist. All other pools get their statuses from its plan.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use kube::Resource;
use ottla_crds::raw::KafkaNodePool;
use ottla_crds::{Kind, Status};
use ottla_model::names;
use ottla_plan::kafka::pool_unserved;
use tokio::time::Instant;

use crate::clusters::Key;
use crate::compact::CompactPool;
use crate::context::{Context, now};
use crate::error::Error;
use crate::watched::Watched;
use crate::{observe, owner, report};

/// How often the cached pools are examined. That takes no request for a pool whose cluster this operator runs.
const INTERVAL: Duration = Duration::from_secs(3);

/// The pause after a write or a failed request. It keeps a denied one from filling the log.
const RETRY: Duration = Duration::from_secs(10);

/// When each Kafka that this operator does not run may be looked for again.
type Searches = BTreeMap<Key, Instant>;

/// Reports on the pools of one namespace, or of all, until `stop` completes.
pub(crate) async fn run(context: Arc<Context>, watched: Arc<Watched>, stop: impl Future<Output = ()>) {
    let work = async {
        let mut searches = Searches::new();
        loop {
            tokio::time::sleep(INTERVAL).await;
            examine(&context, &watched.pools.state(), &mut searches).await;
        }
    };
    tokio::select! {
        () = stop => {}
        () = work => {}
    }
}

async fn examine(context: &Context, pools: &[Arc<CompactPool>], searches: &mut Searches) {
    let is_run = |(namespace, cluster): &Key| context.clusters.tenants(namespace, cluster).is_some();
    searches.retain(|key, next| !is_run(key) && Instant::now() < *next);
    let mut due: BTreeMap<Key, Vec<KafkaNodePool>> = BTreeMap::new();
    for pool in pools {
        let cluster = pool.meta().labels.as_ref().and_then(|labels| labels.get(names::CLUSTER));
        let key = (pool.namespace().to_owned(), cluster.cloned().unwrap_or_default());
        if !is_run(&key) && !searches.contains_key(&key) {
            due.entry(key).or_default().push(pool.resource());
        }
    }
    for (key, pools) in due {
        let pause = report_missing(context, &key, &pools).await.unwrap_or_else(|error| {
            tracing::warn!(namespace = key.0, cluster = key.1, %error, "failed to determine who serves these KafkaNodePools");
            RETRY
        });
        searches.insert(key, Instant::now() + pause);
    }
}

/// Writes the statuses of the pools that name a Kafka, unless it exists. Returns the pause until the next search.
async fn report_missing(context: &Context, key: &Key, pools: &[KafkaNodePool]) -> Result<Duration, Error> {
    let (namespace, cluster) = key;
    let why = super::why_missing(namespace, cluster);
    let is_told = |pool: &KafkaNodePool| pool.status.conditions().iter().any(|it| it.message() == Some(why.as_str()));
    if pools.iter().all(is_told) {
        return Ok(Duration::ZERO);
    }
    // An invalid name must not become part of a URL.
    if names::is_valid(cluster) {
        let kafka = observe::any(&context.client, &owner::reference(Kind::Kafka, namespace, cluster)).await?;
        if kafka.is_some_and(|kafka| kafka.meta().deletion_timestamp.is_none()) {
            return Ok(context.settings.full_interval);
        }
    }
    for pool in pools {
        report::status(&context.client, pool.into(), &pool_unserved(pool, &why, now())).await?;
    }
    // The cache needs a moment to show the new statuses.
    Ok(RETRY)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::fake_api::{NAMESPACE, Server};

    #[tokio::test]
    async fn a_pool_loses_its_readiness_with_its_kafka_and_no_other_is_touched() {
        let server = Server::start().await;
        let pool = |cluster: &str| {
            let metadata = json!({"name": cluster, "namespace": NAMESPACE, "labels": {names::CLUSTER: cluster}});
            json!({"metadata": metadata, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
        };
        let absent = json!({"kind": "Status", "status": "Failure", "code": 404, "reason": "NotFound"});
        server.state().fixed.extend([
            ("GET kafkas/deleted".to_owned(), absent),
            ("PATCH kafkanodepools/deleted/status".to_owned(), pool("deleted")),
        ]);
        let pools = ["deleted", "foreign"].map(|cluster| Arc::new(serde_json::from_value(pool(cluster)).unwrap()));
        let (context, mut searches) = (server.context(), Searches::new());
        for _ in 0..2 {
            examine(&context, &pools, &mut searches).await;
            let state = server.state();
            assert_eq!((state.count("GET kafkas"), state.count("PATCH kafkanodepools/status")), (2, 1));
        }
    }
}

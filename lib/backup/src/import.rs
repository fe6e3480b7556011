//! Writes the records of a restore at their original offsets. Each partition continues at its current end.

use std::cell::Cell;
use std::sync::Arc;

use anyhow::{Context, Result};
use futures::{StreamExt, stream};
use ottla_archive::cut::Transactions;
use ottla_archive::manifest::{Log, Manifest};
use ottla_archive::point;
use ottla_client::admin::members::PartitionName;
use ottla_client::relay::Relay;
use ottla_client::{ClientError, ErrorCode, Offsets};
use ottla_records::batches;

use crate::cluster::{logs, retry_if};
use crate::store::Archive;
use crate::{Cluster, Progress, parallelism};

/// The requests that are sent without waiting. Their responses fit into the socket's buffer.
const BURST_MAX: usize = 64;

/// Imports the records into partitions that have reached `ends`. Returns the size of the chunks that it needed.
/// `only` selects one topic of the plan, and gives its new name.
pub(crate) async fn records(
    cluster: &Cluster,
    archive: &Archive<'_>,
    plan: &Manifest,
    transactions: &Transactions,
    ends: &Offsets,
    only: Option<(&str, &str)>,
    progress: Progress<'_>,
) -> Result<u64> {
    let mut selected = Vec::from_iter(logs(&plan.topics).enumerate());
    if let Some((old, new)) = only {
        selected.retain(|(_, (name, _))| name.0 == old);
        selected.iter_mut().for_each(|(_, (name, _))| name.0 = new.to_owned());
    }
    let total: u64 = selected.iter().map(|(_, (_, log))| size(log)).sum();
    let done = Cell::new(0);
    let read = Cell::new(0);
    let work = async |relay: &mut Relay, (index, (name, log)): (usize, (PartitionName, &Log))| {
        let mut cut = transactions.cut(index, log);
        let restored = cut.resume(ends[&name]);
        let importing = async {
            for (chunk, sources) in point::steps(log) {
                if restored.0 < chunk.end {
                    let mut stored = Vec::new();
                    for source in sources {
                        stored.push(archive.chunk(source).await?);
                    }
                    let mut imports = Vec::new();
                    for batch in point::merge(&stored, chunk.end)? {
                        imports.extend(cut.on_batch(&batch)?.map(Arc::new));
                    }
                    drop(stored);
                    send(relay, &name, &imports).await?;
                    read.set(read.get() + chunk.bytes);
                }
                done.set(done.get() + chunk.bytes);
                progress(done.get(), total);
            }
            send(relay, &name, cut.finish().map(Arc::new).as_slice()).await
        };
        importing.await.with_context(|| format!("cannot restore {}-{}", name.0, name.1))
    };
    cluster.for_each(workers(plan), selected.into_iter(), work).await?;
    Ok(read.get())
}

/// Reads the markers beyond the settled offsets of all partitions.
pub(crate) async fn read_transactions(archive: &Archive<'_>, plan: &Manifest) -> Result<Transactions> {
    let chunks = logs(&plan.topics).enumerate().flat_map(|(index, (_, log))| {
        log.chunks
            .iter()
            .chain(&log.tail)
            .filter(|chunk| chunk.has_markers && log.settled < chunk.end)
            .map(move |chunk| (index, log, chunk))
    });
    let mut read = stream::iter(chunks)
        .map(|(index, log, chunk)| async move { (index, log, archive.chunk(chunk).await) })
        .buffered(workers(plan));
    let mut markers = plan.markers();
    while let Some((index, log, bytes)) = read.next().await {
        for batch in batches(&bytes?) {
            markers.on_batch(index, log, batch?.header());
        }
    }
    Ok(markers.decide())
}

/// Returns the size of all chunks of a log.
pub(crate) fn size(log: &Log) -> u64 {
    log.chunks.iter().chain(&log.tail).map(|chunk| chunk.bytes).sum()
}

fn workers(plan: &Manifest) -> usize {
    parallelism(plan.chunks().map(|chunk| chunk.bytes).max().unwrap_or(0))
}

/// Sends imports in bursts. A burst with any failure is repeated batch by batch; the leader ignores duplicates.
pub(crate) async fn send(relay: &mut Relay, name: &PartitionName, imports: &[Arc<Vec<u8>>]) -> Result<()> {
    for burst in imports.chunks(BURST_MAX) {
        if let Ok(route) = relay.route(name) {
            let mut link = relay.lend(route.leader);
            let results = link.produce(&[(route, burst.to_vec())]).await;
            relay.take_back(link);
            if results.is_ok_and(|results| results.iter().flatten().all(Result::is_ok)) {
                continue;
            }
        }
        // The leader learns a moment after the controller that the topic imports.
        let is_early = |error: &ClientError| error.code() == Some(ErrorCode::PolicyViolation);
        for batch in burst {
            retry_if(is_early, async || Ok(relay.import(name, batch.to_vec()).await?)).await?;
        }
    }
    Ok(())
}

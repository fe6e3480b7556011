//! A broker's memory, from our tagged fields of DescribeLogDirs. It is read as the visitor, while the page is open.

use ottla_client::admin::check;
use ottla_client::any_broker::AnyBroker;
use ottla_client::connection::Answer;
use ottla_client::wire::{
    Array, DescribeClusterRequest, DescribeClusterResponse, DescribeLogDirsRequest, DescribeLogDirsResponse,
};
use ottla_client::{ClientError, address};
use ottla_console_cluster::{Call, Connection, Exact, Problem, Reply, Tried};
use serde::Serialize;
use ts_rs::TS;

/// The answer to `brokers/<id>/memory`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct BrokerMemory {
    limit_bytes: Option<Exact>,
    /// Empty if the broker does not report them, or the visitor may not describe the cluster.
    parts: Vec<MemoryRow>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct MemoryRow {
    /// The label `part` of the metrics.
    name: String,
    bytes: Exact,
    budget_bytes: Option<Exact>,
    refusals: Exact,
}

pub(super) async fn read(call: &Call, id: &str) -> Result<Reply, Problem> {
    let Connection { bootstrap, settings } = call.visitor.connection();
    let attempt = || format!("read the memory of broker {id}");
    let mut any = AnyBroker::new(&bootstrap, settings.clone());
    let found = any.call(i16::MAX, &DescribeClusterRequest::default(), |answer| find_address(answer, id)).await;
    let address = found.tried(attempt())?.ok_or_else(|| Problem::not_found("broker", id))?;
    let request = DescribeLogDirsRequest { topics: Some(Array::default()), include_load: true, ..Default::default() };
    let memory = AnyBroker::new(&[address], settings).call(i16::MAX, &request, read_memory).await;
    Ok(Reply::json(&memory.tried(attempt())?))
}

/// Returns the broker's address on the visitor's listener, which may not be the console's.
fn find_address(answer: &Answer<'_>, id: &str) -> Result<Option<String>, ClientError> {
    let response: DescribeClusterResponse<'_> = answer.read()?;
    check("DescribeCluster", response.error_code, response.error_message.as_deref())?;
    Ok(response.brokers.iter().find(|one| id.parse() == Ok(one.broker_id)).map(|one| address(&one.host, one.port)))
}

fn read_memory(answer: &Answer<'_>) -> Result<BrokerMemory, ClientError> {
    let response: DescribeLogDirsResponse<'_> = answer.read()?;
    let bound = |bytes: i64| (0 < bytes).then_some(Exact(bytes));
    let parts = response.memory_parts.iter().map(|part| MemoryRow {
        name: part.name.into_owned(),
        bytes: Exact(part.reserved_bytes),
        budget_bytes: bound(part.budget_bytes),
        refusals: Exact(part.refusals),
    });
    Ok(BrokerMemory { limit_bytes: bound(response.memory_limit), parts: parts.collect() })
}

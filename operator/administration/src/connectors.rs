//! Reconciles connectors with KafkaConnector and KafkaMirrorMaker2 resources, through Connect's REST API.
//!
//! `ottla-connect-plan` decides every call. Passes share no lock and no queue, so a connector whose calls hang delays
//! no other; see [`MirrorPasses`] for those of one mirror. They never fail: every error ends up in the status.

mod mirror;
mod rest;
#[cfg(test)]
mod tests;

use std::time::Duration;

use futures::future::{join, select_ok};
use ottla_connect_plan::connector::{self, Context, Outcome, Pass, Report};
use ottla_connect_plan::model::Connector;
use ottla_crds::raw::KafkaConnector;
use ottla_vocabulary::Timestamp;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

pub use self::mirror::MirrorPasses;
pub use self::rest::{READ_MAX, RestApi};
pub use ottla_connect_plan::connector::{Call, Redaction, RestError, instances, trace_summary};

/// The deadline for a response from the source of a mirror. It allows for two lost packets.
const SOURCE_CONNECT_MAX: Duration = Duration::from_secs(4);
/// An ApiVersions request of version 0, which brokers answer before a login: its size, key, version, id and client id.
const API_VERSIONS: &[u8] = b"\0\0\0\x0f\0\x12\0\0\0\0\0\0\0\x05ottla";

/// Makes one pass over the connector of a KafkaConnector. A paused or invalid resource causes no call.
///
/// The resource must have its latest status and annotations; otherwise a restart may be repeated.
pub async fn reconcile_connector(
    api: &RestApi,
    resource: &KafkaConnector,
    context: &Context,
    now: impl Fn() -> Timestamp,
) -> Outcome {
    match connector::begin(resource, context, now()) {
        Ok(pass) => {
            let report = drive(api, pass, &now).await;
            connector::conclude(resource, &report, context, now())
        }
        Err(outcome) => *outcome,
    }
}

/// Makes a pass over a connector of a mirror, and meanwhile probes its source.
async fn drive_and_probe(api: &RestApi, pass: Pass, wanted: &Connector, now: &impl Fn() -> Timestamp) -> Report {
    let addresses = connector::source_addresses(wanted);
    let mut protocols =
        wanted.config.iter().filter(|(key, _)| key.ends_with("security.protocol") && !key.starts_with("target."));
    let is_plaintext = protocols.all(|(_, protocol)| protocol.ends_with("PLAINTEXT"));
    let (mut report, is_down) = join(Box::pin(drive(api, pass, now)), is_unreachable(&addresses, is_plaintext)).await;
    if is_down {
        report.source_unreachable(&addresses);
    }
    report
}

/// Returns whether there are addresses, and none of them responds in time.
async fn is_unreachable(addresses: &[&str], is_plaintext: bool) -> bool {
    let mut attempts = Vec::new();
    for address in addresses {
        attempts.push(Box::pin(probe((*address).to_owned(), is_plaintext)));
    }
    !attempts.is_empty() && !matches!(timeout(SOURCE_CONNECT_MAX, select_ok(attempts)).await, Ok(Ok(_)))
}

/// Waits for a sign of life. The kernel accepts connections even for a broker that hangs.
async fn probe(address: String, is_plaintext: bool) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address).await?;
    if is_plaintext {
        stream.write_all(API_VERSIONS).await?;
        stream.read_u8().await?;
    }
    // A handshake without the mirror's certificate would count as a failed login. A running broker closes or resets its side.
    let _ = stream.shutdown().await;
    let _ = tokio::io::copy(&mut stream, &mut tokio::io::sink()).await;
    Ok(())
}

async fn drive(api: &RestApi, mut pass: Pass, now: &impl Fn() -> Timestamp) -> Report {
    while let Some(call) = pass.next_call(now()) {
        let reply = api.call(pass.name(), &call).await;
        match &reply {
            Ok(_) if call.is_write() => tracing::info!(connector = pass.name(), "done: {call}"),
            // The message may quote a Secret. The status has it in redacted form.
            Err(RestError::Refused { status, .. }) => {
                tracing::debug!(connector = pass.name(), "could not {call}: HTTP status {status}");
            }
            Err(error) => tracing::debug!(connector = pass.name(), "could not {call}: {error}"),
            Ok(_) => {}
        }
        pass.on_reply(&call, reply, now());
    }
    pass.finish(now())
}

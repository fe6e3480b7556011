//! Connects to brokers with limits on response time and size, so that a broker cannot stall the operator or exhaust its
//! memory.

use std::sync::Arc;
use std::time::Duration;

use ottla_client::{Admin, ClientError, Settings, Tls};
use ottla_plan::{Access, Credentials};

/// The client id of requests that are sent for no single resource.
pub(crate) const CLIENT_ID: &str = "ottla-operator";

/// Connects to brokers to manage topics and users. The size limit allows for topic descriptions of a few hundred
/// kilobytes each, and for all ACLs, at about 50 bytes each, in one response.
///
/// # Errors
/// When the certificates in `access` are unusable, or no broker responds.
pub async fn connect(access: &Access) -> Result<Admin, ClientError> {
    connect_within(access, Duration::from_secs(10), 32 * 1024 * 1024).await
}

/// Connects to brokers for one question or action of a cluster's plan. The timeout is short, because the cluster's
/// reconciliation is blocked meanwhile and a healthy broker responds immediately. The largest response describes all
/// partitions, at about 100 bytes each.
pub(crate) async fn connect_for_plan(access: &Access) -> Result<Admin, ClientError> {
    connect_within(access, Duration::from_secs(3), 32 * 1024 * 1024).await
}

async fn connect_within(access: &Access, timeout: Duration, answer_bytes_max: usize) -> Result<Admin, ClientError> {
    let tls = |credentials: &Arc<Credentials>| Tls::new(&credentials.authorities, Some(&credentials.identity));
    let tls = access.credentials.as_ref().map(tls).transpose()?;
    let client_id = CLIENT_ID.to_owned();
    let settings = Settings { client_id, timeout, answer_bytes_max, tls, ..Settings::default() };
    let addresses: Vec<String> = access.address.split(',').map(str::to_owned).collect();
    Admin::connect(&addresses, settings).await
}

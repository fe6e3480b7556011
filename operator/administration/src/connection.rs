//! Connects to brokers with limits on response time and size, so that a broker cannot stall the operator or exhaust its
//! memory.

use std::time::Duration;

use ottla_client::{Admin, ClientError, Settings, Tls, TlsError};
use ottla_plan::Access;

/// The client id of requests that are sent for no single resource.
pub(crate) const CLIENT_ID: &str = "ottla-operator";

/// Connects to brokers to manage topics and users. The size limit allows for topic descriptions of a few hundred
/// kilobytes each, and for all ACLs, at about 50 bytes each, in one response.
///
/// # Errors
/// When the certificates in `access` are missing or unusable, or no broker responds.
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
    let tls = match &access.credentials {
        Some(credentials) => Some(Tls::new(&credentials.authorities, Some(&credentials.identity))?),
        None if access.is_plaintext => None,
        None => return Err(TlsError::NoAuthority.into()),
    };
    let client_id = CLIENT_ID.to_owned();
    let settings = Settings { client_id, timeout, answer_bytes_max, tls, ..Settings::default() };
    let addresses: Vec<String> = access.address.split(',').map(str::to_owned).collect();
    Admin::connect(&addresses, settings).await
}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;
    use std::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_cluster_is_not_dialled_while_the_operator_has_no_certificate() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let address = listener.local_addr().unwrap().to_string();
        assert!(connect_for_plan(&Access { address, credentials: None, is_plaintext: false }).await.is_err());
        assert_eq!(listener.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    }
}

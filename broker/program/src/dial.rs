//! Opens TCP connections to other nodes, within `socket.connection.setup.timeout.ms`.
//!
//! After a pod's restart, DNS caches keep its old address for a while, and packets to that address vanish. Each attempt
//! resolves the name anew, so a short timeout finds the new address soon after DNS has it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, anyhow};
use ottla_peers::network::Address;
use parking_lot::Mutex;
use tokio::net::{TcpStream, lookup_host};

/// Remembers the last timeout of each node that has been silent since its last connection. Clones share that.
#[derive(Clone, Debug, Default)]
pub(crate) struct Dialer(Arc<Mutex<BTreeMap<Address, Duration>>>);

impl Dialer {
    /// Tries each address of a node. The timeout starts at `first`, and doubles with each silent attempt up to `max`.
    ///
    /// The lookup does not count, because a resolver may take five seconds to turn to its second server.
    pub(crate) async fn dial(&self, to: &Address, first: Duration, max: Duration) -> Result<TcpStream> {
        let limit = self.0.lock().get(to).map_or(first, |last| last.saturating_mul(2)).min(max);
        let (mut failure, mut is_silent) = (anyhow!("the host has no address"), false);
        for address in lookup_host((to.host.as_str(), to.port)).await? {
            match tokio::time::timeout(limit, TcpStream::connect(address)).await {
                Ok(Ok(stream)) => {
                    self.0.lock().remove(to);
                    return Ok(stream);
                }
                Ok(Err(error)) => failure = error.into(),
                Err(_) => {
                    let millis = limit.as_millis();
                    failure = anyhow!("{address} is silent after {millis} ms (socket.connection.setup.timeout.ms)");
                    is_silent = true;
                }
            }
        }
        if is_silent {
            self.0.lock().insert(to.clone(), limit);
        }
        Err(failure)
    }
}

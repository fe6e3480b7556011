//! Reports a mirror whose source cluster does not respond to the operator.
//!
//! Apache's tasks stay `RUNNING` while their source is down, so the REST API does not show it. The operator's network
//! may differ from the workers', so a failed connection alone is only a warning.

use ottla_model::condition::Trouble;

use super::Report;
use super::diagnosis::{self, Warning};
use crate::model::{Connector, State};

const REASON: &str = "SourceUnreachable";
/// The most addresses that are tried. They are tried at the same time, and each needs a socket.
const ADDRESSES_MAX: usize = 16;

/// Returns the addresses, as `host:port`, of which one should accept a connection. There are none unless the connector
/// should be copying records, or if only the workers can resolve them, because they have a placeholder.
pub fn source_addresses(wanted: &Connector) -> Vec<&str> {
    let is_copying = wanted.class().ends_with("MirrorSourceConnector") && wanted.state == State::Running;
    let list = diagnosis::source(wanted).filter(|list| is_copying && !list.contains("${")).unwrap_or_default();
    let addresses = list.split(',').map(|entry| entry.split_once("://").map_or(entry, |(_, rest)| rest).trim());
    addresses.filter(|address| !address.is_empty()).take(ADDRESSES_MAX).collect()
}

impl Report {
    /// Records that none of the [`source_addresses`] has responded. A connector without tasks is then not ready.
    pub fn source_unreachable(&mut self, addresses: &[&str]) {
        let message = format!(
            "the operator gets no response from the source cluster at {}; check that the cluster runs, and the source's \
             bootstrapServers. This is the operator's view: the workers' network may differ",
            addresses.join(",")
        );
        let has_tasks = self.status.as_ref().is_some_and(|status| diagnosis::instances(status).nth(1).is_some());
        if !has_tasks && self.problem.as_ref().is_none_or(Trouble::is_underway) {
            self.problem = Some(Trouble::passing(REASON, format!("nothing is mirrored, and {message}")));
        }
        self.warnings.push(Warning { reason: REASON, message });
    }
}

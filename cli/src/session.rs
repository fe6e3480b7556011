//! An admin client, and the means to send other requests to the same cluster.

use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::{Admin, Settings};

/// A cluster that has answered.
pub(crate) struct Session {
    pub(crate) admin: Admin,
    pub(crate) addresses: Vec<String>,
    pub(crate) settings: Settings,
}

impl Session {
    /// Returns a connection for the requests that [`Admin`] has no method for.
    pub(crate) fn connection(&self) -> Connection {
        Connection::new(self.addresses.clone(), self.settings.clone())
    }

    /// Returns the bounds of such a request.
    pub(crate) fn bounds(&self, version_max: i16) -> Bounds {
        Bounds { version_max, timeout: self.settings.timeout }
    }
}

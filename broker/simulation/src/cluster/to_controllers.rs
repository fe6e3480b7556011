//! The connections to controllers. Unlike others, each has its own port, and its end is reported: a controller takes that
//! as a sign of a broker's death.

use futures_channel::oneshot;
use ottla_api::ListenerRole;

use super::member::Member;
use super::network::peer;

/// A connection that its controller believes to be open.
pub(super) struct Open {
    pub(super) from: i32,
    pub(super) to: i32,
    pub(super) port: u16,
    /// Dropping either end of the channel closes the connection.
    closer: oneshot::Sender<()>,
}

impl Open {
    /// Returns whether the node that connected has closed its end.
    pub(super) fn is_abandoned(&self) -> bool {
        self.closer.is_canceled()
    }

    /// Closes both ends.
    pub(super) fn close(self, members: &[Member]) {
        let controller = members.iter().find(|member| member.id == self.to && !member.is_frozen);
        if let Some(apis) = controller.and_then(|member| member.apis.as_ref()) {
            apis.on_closed(&peer(self.from, self.port, ListenerRole::Controller));
        }
    }
}

#[derive(Default)]
pub(super) struct ToControllers {
    open: Vec<Open>,
    newest_port: u16,
}

impl ToControllers {
    /// Returns the port of a new connection, and a channel that ends with it.
    pub(super) fn connect(&mut self, from: i32, to: i32) -> (u16, oneshot::Receiver<()>) {
        let (closer, closed) = oneshot::channel();
        self.newest_port = self.newest_port.wrapping_add(1);
        self.open.push(Open { from, to, port: self.newest_port, closer });
        (self.newest_port, closed)
    }

    /// Removes connections without telling their controllers.
    pub(super) fn take(&mut self, test: impl Fn(&Open) -> bool) -> Vec<Open> {
        self.open.extract_if(.., |open| test(open)).collect()
    }
}

//! The seam to the network: connections to other nodes that carry frames. The server implements it with sockets and TLS, the
//! simulator with messages that can be delayed or lost.

use std::fmt;
use std::task::{Context, Poll};

use ottla_waiting::BoxFuture;

/// The address of another node.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    /// The name of its listener, which selects the security settings in this node's configuration.
    pub listener: String,
    /// Host name or address.
    pub host: String,
    /// Port.
    pub port: u16,
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}://{}:{}", self.listener, self.host, self.port)
    }
}

/// Why a connection or an exchange failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Lost(pub String);

/// Connects to other nodes.
pub trait Network: fmt::Debug + Send + Sync + 'static {
    /// Connects to a node. It gives up on a silent address, and the caller limits the whole time.
    fn connect(&self, to: &Address) -> BoxFuture<Result<Box<dyn Link>, Lost>>;
}

/// A response frame, and the connection for the next exchange.
pub type Exchanged = (Vec<u8>, Box<dyn Link>);

/// A connection to another node that carries one exchange at a time.
pub trait Link: Send {
    /// Sends a frame with its length prefix, and returns the response without one. The connection is closed on failure
    /// or when the future is dropped, so a late response is never matched with the next request.
    fn exchange(self: Box<Self>, frame: Vec<u8>) -> BoxFuture<Result<Exchanged, Lost>>;

    /// Polls for the end of the connection between two exchanges. Once that is ready, the link must be dropped.
    fn poll_closed(&mut self, context: &mut Context<'_>) -> Poll<()>;
}

/// The network of an isolated node, on which every connection fails.
#[derive(Clone, Copy, Debug, Default)]
pub struct Alone;

impl Network for Alone {
    fn connect(&self, to: &Address) -> BoxFuture<Result<Box<dyn Link>, Lost>> {
        let lost = Lost(format!("cannot reach {to}"));
        Box::pin(async { Err(lost) })
    }
}

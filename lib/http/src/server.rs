//! A listener: accepts connections, starts a task for each, and ends them when it is told to stop.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::FutureExt;
use futures::future::BoxFuture;
use rustix::net::sockopt;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;

use crate::connection;
use crate::connection_set::ConnectionSet;
use crate::cors::Cors;
use crate::counters::Counters;
use crate::limits::Limits;
use crate::message::{Request, Response};
use crate::tls::Tls;

/// The idle time before the first keepalive probe, and between unanswered ones. Load balancers forget connections after a few idle minutes,
/// and the kernel's default is two hours.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// The queue of connections that are not accepted yet, which is the most that Linux allows by default. With the standard
/// library's 128, a burst of clients would wait a second for their retransmissions.
const BACKLOG: u32 = 4096;
/// The pause after a failed accept. Its usual cause is a lack of file descriptors, so an immediate retry would spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The settings of a listener.
#[derive(Clone, Debug)]
pub struct Server {
    /// The limits.
    pub limits: Limits,
    /// The certificates, if the listener uses TLS. They are reloaded while it serves.
    pub tls: Option<Arc<Tls>>,
    /// The origins from which browsers may call. `None` leaves all requests to the handler.
    pub cors: Option<Arc<Cors>>,
    /// The media type of the server's own [errors](crate::error).
    pub error_type: &'static str,
    /// The counters, which several listeners may share.
    pub counters: Arc<Counters>,
}

/// A request to stop, shared by its clones.
#[derive(Clone, Debug, Default)]
pub struct Stop(watch::Sender<bool>);

/// What all connections of a listener share.
pub(crate) struct Listener {
    pub(crate) server: Server,
    pub(crate) stop: Stop,
    pub(crate) handler: Box<dyn Fn(Request) -> BoxFuture<'static, Response> + Send + Sync>,
}

/// Opens a socket. Without a host, it accepts IPv4 and, if the machine has it, IPv6.
///
/// # Errors
/// If the host is unknown or the port is taken.
pub fn bind(host: Option<&str>, port: u16) -> Result<TcpListener> {
    let failed = || format!("listen on {}:{port}", host.unwrap_or_default());
    let addresses: Vec<SocketAddr> = match host {
        Some(host) => (host.trim_matches(['[', ']']), port).to_socket_addrs().with_context(failed)?.collect(),
        None => vec![(Ipv6Addr::UNSPECIFIED, port).into(), (Ipv4Addr::UNSPECIFIED, port).into()],
    };
    let listen = |address: SocketAddr| {
        let socket = if address.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        socket.set_reuseaddr(true)?;
        // Connections inherit these.
        socket.set_keepalive(true)?;
        sockopt::set_tcp_keepidle(&socket, KEEPALIVE_IDLE)?;
        sockopt::set_tcp_keepintvl(&socket, KEEPALIVE_INTERVAL)?;
        socket.bind(address)?;
        socket.listen(BACKLOG)
    };
    let none = Err(std::io::ErrorKind::AddrNotAvailable.into());
    addresses.into_iter().fold(none, |bound, address| bound.or_else(|_| listen(address))).with_context(failed)
}

impl Default for Server {
    fn default() -> Server {
        let (limits, counters) = (Limits::default(), Arc::default());
        Server { limits, tls: None, cors: None, error_type: "application/json", counters }
    }
}

impl Server {
    /// Serves until `stop` is requested, and then until the requests in progress have ended. Dropping the future closes
    /// all connections at once.
    ///
    /// A handler's future is dropped when its client disconnects, so work that must be completed needs a task of its own.
    pub async fn serve<Responding>(
        self,
        socket: TcpListener,
        stop: Stop,
        handler: impl Fn(Request) -> Responding + Send + Sync + 'static,
    ) where
        Responding: Future<Output = Response> + Send + 'static,
    {
        let handler = Box::new(move |request| handler(request).boxed());
        Box::pin(run(Arc::new(Listener { server: self, stop, handler }), socket)).await;
    }
}

impl Stop {
    /// Requests the stop.
    pub fn request(&self) {
        self.0.send_replace(true);
    }

    /// Returns whether the stop has been requested.
    pub fn is_requested(&self) -> bool {
        *self.0.borrow()
    }

    /// Waits until the stop has been requested.
    pub async fn requested(&self) {
        // This value is a sender itself, so the channel cannot close.
        let _ = self.0.subscribe().wait_for(|is_requested| *is_requested).await;
    }
}

/// Closes all connections when the server's future ends or is dropped.
struct Closing(Arc<ConnectionSet>);

impl Drop for Closing {
    fn drop(&mut self) {
        self.0.close_all();
    }
}

async fn run(listener: Arc<Listener>, socket: TcpListener) {
    let Server { limits, counters, tls, .. } = &listener.server;
    let connections = Closing(Arc::new(ConnectionSet::new(*limits, Arc::clone(counters))));
    let reloading = async {
        match tls {
            Some(tls) => tls.keep_reloading().await,
            None => std::future::pending().await,
        }
    };
    tokio::select! {
        () = accept(&listener, socket, &connections.0) => {}
        () = reloading => {}
        () = listener.stop.requested() => {}
    }
    if tokio::time::timeout(limits.stop_time_max, connections.0.drain()).await.is_err() {
        tracing::warn!("closing the connections whose requests did not end within {:?}", limits.stop_time_max);
    }
}

async fn accept(listener: &Arc<Listener>, socket: TcpListener, connections: &Arc<ConnectionSet>) {
    loop {
        match socket.accept().await {
            Ok((stream, client)) => {
                let Some(place) = connections.admit(client.ip()).await else { continue };
                let link = Arc::clone(&place.link);
                link.set_task(&tokio::spawn(connection::serve(Arc::clone(listener), place, stream, client)));
            }
            Err(error) => {
                tracing::warn!("cannot accept an HTTP connection: {error}");
                connections.close_longest_waiting(None);
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn accepted_connections_send_keepalive_probes() {
        let socket = bind(Some("127.0.0.1"), 0).unwrap();
        let _client = std::net::TcpStream::connect(socket.local_addr().unwrap()).unwrap();
        let (stream, _) = socket.accept().await.unwrap();
        assert!(sockopt::socket_keepalive(&stream).unwrap());
        assert_eq!(sockopt::tcp_keepidle(&stream).unwrap(), Duration::from_secs(30));
    }
}

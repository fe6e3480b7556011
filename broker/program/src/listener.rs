//! Binds the listening sockets and accepts connections within the configured limits.

use std::convert::Infallible;
use std::future::poll_fn;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, ToSocketAddrs};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::task::Poll;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use ottla_api::Listener;
use ottla_config::broker::sections::NetworkConfig;
use ottla_config::memory::Part;
use ottla_config::{BrokerConfig, Endpoint};
use rustix::net::sockopt;
use tokio::net::{TcpListener, TcpSocket, TcpStream, lookup_host};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

use crate::connection::{Limits, refused, serve};
use crate::connection_rate::RateLimits;
use crate::connection_set::{Admission, ConnectionSet, Counted};
use crate::login_memory::LoginMemory;
use crate::memory::{Caller, TLS_CONNECTION_BYTES};
use crate::security::{Admitted, Security};
use crate::shell::Shell;
use crate::socket::{Reading, Socket};

/// How many connections over their address's quota a listener keeps open at a time. Each takes a file descriptor.
const THROTTLED_MAX: usize = 256;
/// The idle time before the first keepalive probe, and between unanswered ones. Load balancers forget connections after a few idle minutes,
/// and the kernel's default is two hours.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
/// How long connections queue for a starting broker. Most starts take far less, and clients wait 30 seconds by default.
const QUEUE_TIME_MAX: Duration = Duration::from_secs(10);
/// The connections that may queue for a socket that `socket.listen.backlog.size` does not apply to.
const OTHER_BACKLOG: u32 = 128;
/// The pause after a failed `accept`. The process is most likely out of file descriptors, so a retry would spin.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A listener of this process.
#[derive(Debug)]
pub(crate) struct Served {
    /// The name and role that request handlers see.
    pub(crate) listener: Arc<Listener>,
    /// How its connections are secured.
    pub(crate) security: Security,
    /// The number of open connections.
    pub(crate) connections: AtomicI64,
    /// Set when the listener is removed from the configuration. Its connections then close.
    pub(crate) is_removed: AtomicBool,
    login_memory: LoginMemory,
}

/// A listener with its socket.
pub(crate) type Bound = (Arc<Served>, TcpListener);

impl Served {
    pub(crate) fn new(listener: Listener, security: Security) -> Arc<Served> {
        Arc::new(Served {
            listener: Arc::new(listener),
            security,
            connections: AtomicI64::new(0),
            is_removed: AtomicBool::new(false),
            login_memory: LoginMemory::default(),
        })
    }
}

/// Returns whether this is the inter-broker listener and clients have another one. As in Kafka, it is then protected:
/// too many clients must not cut a broker off from its cluster.
fn is_protected(config: &BrokerConfig, listener: &str) -> bool {
    config.listeners.inter_broker == listener && 1 < config.listeners.advertised_broker.len()
}

pub(crate) fn is_for_clients(config: &BrokerConfig, listener: &str) -> bool {
    !is_protected(config, listener) && !config.listeners.is_controller(listener)
}

/// Returns the limits on the rate of a listener's connections. Listeners between nodes have only their own.
fn rate_limits(config: &BrokerConfig, listener: &str) -> RateLimits {
    let is_for_clients = is_for_clients(config, listener);
    let own = config.network.connection_rate_max_of.iter().find(|(name, _)| name.eq_ignore_ascii_case(listener));
    RateLimits {
        all: is_for_clients.then_some(config.network.connection_rate_max),
        of_listener: own.map(|(_, max)| *max),
        of_address: config.ottla.connection_rate_per_ip_max.filter(|_| is_for_clients).map(u32::from),
    }
}

/// Returns the limits on the number of a listener's connections.
fn admission(config: &BrokerConfig, listener: &str, address: Option<IpAddr>) -> Admission {
    let network = &config.network;
    Admission {
        is_protected: is_protected(config, listener),
        all_max: network.connections_max as usize,
        of_listener_max: connections_max_of(network, listener).unwrap_or(usize::MAX),
        of_address_max: address.map_or(usize::MAX, |address| of_address_max(network, address)),
        pending_max: if is_for_clients(config, listener) {
            login_bytes(config) / TLS_CONNECTION_BYTES
        } else {
            usize::MAX
        },
    }
}

/// Returns a listener's own `max.connections`.
pub(crate) fn connections_max_of(network: &NetworkConfig, listener: &str) -> Option<usize> {
    let own = network.connections_max_of.iter().find(|(name, _)| name.eq_ignore_ascii_case(listener));
    own.map(|(_, max)| *max as usize)
}

/// Returns the memory for a listener's unfinished logins. It comes out of the part of the limit that has no budget.
fn login_bytes(config: &BrokerConfig) -> usize {
    (config.memory_budget(Part::Connections) / 5) as usize
}

/// Returns the connection limit of an address: its entry in `max.connections.per.ip.overrides`, or else
/// `max.connections.per.ip`. An override names an address or `localhost`; other names are not resolved, because that
/// would delay every new connection.
fn of_address_max(network: &NetworkConfig, address: IpAddr) -> usize {
    let address = address.to_canonical();
    let own = network.connections_per_ip_overrides.iter().find(|(host, _)| is_host(host, address));
    own.map_or(network.connections_per_ip_max, |(_, max)| *max) as usize
}

fn is_host(host: &str, address: IpAddr) -> bool {
    host.parse::<IpAddr>().is_ok_and(|host| host == address) || (host == "localhost" && address.is_loopback())
}

/// Returns the address that a listener binds. Only a host name needs a blocking thread; an empty host or an IP address
/// is resolved at once.
///
/// # Errors
/// If the host has no address.
pub(crate) async fn resolve(endpoint: &Endpoint) -> Result<SocketAddr> {
    first_address(endpoint, lookup_host(host_and_port(endpoint)).await)
}

/// Like [`resolve`], for a thread that may block.
///
/// # Errors
/// If the host has no address.
pub(crate) fn resolve_blocking(endpoint: &Endpoint) -> Result<SocketAddr> {
    first_address(endpoint, host_and_port(endpoint).to_socket_addrs())
}

fn host_and_port(Endpoint { host, port, .. }: &Endpoint) -> (&str, u16) {
    (if host.is_empty() { "0.0.0.0" } else { host.as_str() }, *port)
}

fn first_address(
    Endpoint { name, host, .. }: &Endpoint,
    found: std::io::Result<impl Iterator<Item = SocketAddr>>,
) -> Result<SocketAddr> {
    let mut found = found.with_context(|| format!("find the address {host} of listener {name}"))?;
    found.next().with_context(|| format!("{host} of listener {name} has no address"))
}

/// Binds a listener's socket, with the backlog and the buffers of `network`. Connections inherit those buffers. The port
/// can be reused immediately after a shutdown.
///
/// # Errors
/// If the address is in use or not local. The message names the `setting` that changes it.
pub(crate) fn bind(
    name: &str,
    address: SocketAddr,
    setting: &str,
    network: Option<&NetworkConfig>,
) -> Result<TcpListener> {
    let bound = socket_for(address).and_then(|(socket, address)| {
        socket.set_reuseaddr(true)?;
        // Connections inherit this. Without an idle timeout, nothing else ends those whose peer has vanished.
        socket.set_keepalive(true)?;
        sockopt::set_tcp_keepidle(&socket, KEEPALIVE_IDLE)?;
        sockopt::set_tcp_keepintvl(&socket, KEEPALIVE_INTERVAL)?;
        if let Some(bytes) = network.and_then(|network| network.send_buffer_bytes) {
            socket.set_send_buffer_size(bytes)?;
        }
        if let Some(bytes) = network.and_then(|network| network.receive_buffer_bytes) {
            socket.set_recv_buffer_size(bytes)?;
        }
        socket.bind(address)?;
        socket.listen(network.map_or(OTHER_BACKLOG, |network| network.listen_backlog))
    });
    bound.map_err(|error| match error.kind() {
        ErrorKind::AddrInUse => anyhow!(
            "listener {name}: {address} is in use by another process; stop that process, or set another address with \
             {setting}"
        ),
        _ => anyhow!("listener {name}: cannot listen on {address}: {error}; set another address with {setting}"),
    })
}

/// Creates a socket for an address, and returns it with the address to bind. As in Java, `0.0.0.0` and `::` both stand
/// for all addresses of both families, unless the kernel has no IPv6.
fn socket_for(address: SocketAddr) -> std::io::Result<(TcpSocket, SocketAddr)> {
    if address.ip().is_unspecified()
        && let Ok(socket) = TcpSocket::new_v6()
        && sockopt::set_ipv6_v6only(&socket, false).is_ok()
    {
        return Ok((socket, SocketAddr::from((Ipv6Addr::UNSPECIFIED, address.port()))));
    }
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    Ok((socket, address))
}

/// Accepts one connection. A dual-stack socket reports an IPv4 peer as `::ffff:a.b.c.d`, but quotas, limits and group
/// descriptions need its IPv4 address.
async fn next_connection(socket: &TcpListener) -> std::io::Result<(TcpStream, SocketAddr)> {
    let (stream, address) = socket.accept().await?;
    Ok((stream, SocketAddr::new(address.ip().to_canonical(), address.port())))
}

/// Closes the connections to a broker whose start takes long, until the future is dropped. Their clients then try another
/// bootstrap address instead of waiting for a timeout.
///
/// Listening later would refuse them too, but only a listening socket keeps other processes from binding its port.
pub(crate) async fn reject_during_slow_start(sockets: &[Bound]) -> Infallible {
    tokio::time::sleep(QUEUE_TIME_MAX).await;
    loop {
        let accepted = poll_fn(|context| {
            let mut polled = sockets.iter().map(|(_, socket)| socket.poll_accept(context));
            polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
        });
        if accepted.await.is_err() {
            tokio::time::sleep(ACCEPT_PAUSE).await;
        }
    }
}

/// Adds the task that accepts a listener's connections. As in Kafka, the controller's listener has its own
/// `connection_set`, so that clients cannot block access to the controller.
pub(crate) fn begin_accepting(
    shell: &Arc<Shell>,
    (served, socket): Bound,
    connection_set: &Arc<ConnectionSet>,
    tasks: &mut JoinSet<()>,
) {
    if let Ok(address) = socket.local_addr() {
        tracing::info!(listener = %served.listener.name, %address, "listening");
    }
    let limits = Limits::of(&shell.node.config());
    tasks.spawn(accept(Arc::clone(shell), (served, socket), limits, Arc::clone(connection_set)));
}

async fn accept(shell: Arc<Shell>, (served, socket): Bound, limits: Limits, connection_set: Arc<ConnectionSet>) {
    let name = &served.listener.name;
    let throttled = Arc::new(Semaphore::new(THROTTLED_MAX));
    loop {
        connection_set.rate.wait(name, rate_limits(&shell.node.config(), name)).await;
        connection_set.room(name, || admission(&shell.node.config(), name, None)).await;
        match next_connection(&socket).await {
            Ok((stream, address)) => {
                // The configuration may have changed while waiting for a connection.
                let rates = rate_limits(&shell.node.config(), name);
                let rates = match charge_address(&shell, name, address.ip()) {
                    None => rates,
                    // An address's quota overrides the default limit per address.
                    Some(Ok(())) => RateLimits { of_address: None, ..rates },
                    Some(Err(throttle)) => {
                        refused(&shell, address, name, "its address exceeds its connection_creation_rate quota");
                        close_after(stream, throttle, &throttled);
                        continue;
                    }
                };
                if !connection_set.rate.count(name, address.ip(), rates) {
                    refused(&shell, address, name, "its address exceeds ottla.max.connection.creation.rate.per.ip");
                    continue;
                }
                let admission = admission(&shell.node.config(), name, Some(address.ip()));
                let Some(counted) = connection_set.enter(name, address.ip(), admission) else {
                    refused(&shell, address, name, "its address has reached max.connections.per.ip");
                    continue;
                };
                // A new connection counts as recently active.
                counted.activity.last_request.store(shell.node.requests_handled(), Ordering::Relaxed);
                tokio::spawn(connection(Arc::clone(&shell), stream, address, Arc::clone(&served), limits, counted));
            }
            Err(error) => {
                tracing::warn!(listener = %name, "accept a connection: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

/// Counts a connection against the quota of its address, if that has one and the listener is for clients.
fn charge_address(shell: &Shell, listener: &str, address: IpAddr) -> Option<Result<(), Duration>> {
    let node = &shell.node;
    let charge = || node.usage.admit_connection(&node.image(), address, shell.clocks.now().instant);
    is_for_clients(&node.config(), listener).then(charge)?
}

/// Closes a connection after its throttle time, so that its client does not reconnect at once (KIP-612). Closes it
/// immediately if no slot is free.
fn close_after(stream: TcpStream, throttle: Duration, slots: &Arc<Semaphore>) {
    if let Ok(slot) = Arc::clone(slots).try_acquire_owned() {
        tokio::spawn(async move {
            tokio::time::sleep(throttle).await;
            drop((stream, slot));
        });
    }
}

async fn connection(
    shell: Arc<Shell>,
    stream: TcpStream,
    address: SocketAddr,
    served: Arc<Served>,
    limits: Limits,
    counted: Counted,
) {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!("set TCP_NODELAY: {error}");
    }
    served.connections.fetch_add(1, Ordering::Relaxed);
    let (claim, revoked) = served.login_memory.claim(login_bytes(&shell.node.config()));
    let is_client = is_for_clients(&shell.node.config(), &served.listener.name);
    let (activity, socket) = (&counted.activity, Socket::new(stream, Reading::Charged(claim)));
    let unless_removed =
        |why: &'static str| if served.is_removed.load(Ordering::Acquire) { "its listener was removed" } else { why };
    let admitted = tokio::select! {
        admitted = async {
            let login = pin!(served.security.admit(&shell, socket, address, &served.listener));
            shell.scheduler.run(|| is_client.then(Caller::default), login).await
        } => admitted,
        Ok(()) = revoked => {
            let why = "the memory for unfinished logins is used up, and this one was the oldest";
            Err(Some(why.into()))
        }
        () = activity.evicted.notified() => {
            let why = unless_removed("a limit on connections is reached, and this one had not authenticated yet");
            Err(Some(why.into()))
        }
    };
    match admitted {
        Ok(Admitted { mut stream, peer, session }) => {
            counted.on_authenticated();
            stream.on_authenticated();
            tokio::select! {
                () = async {
                    let requests = pin!(serve(&shell, &mut stream, &peer, session, limits, activity));
                    let user = Caller::of(&peer.principal);
                    shell.scheduler.run(|| is_client.then(|| activity.caller(user)), requests).await;
                } => {}
                () = activity.evicted.notified() => {
                    let why = if activity.is_revoked.load(Ordering::Acquire) {
                        *shell.traffic.expired.lock().entry(served.listener.name.clone()).or_default() += 1;
                        "its user was deleted, or its delegation token is no longer valid"
                    } else {
                        "max.connections is reached, and the least recently active client makes room for a broker"
                    };
                    shell.audit.on_closed(address, &served.listener.name, unless_removed(why));
                }
            }
            shell.apis.on_closed(&peer);
            stream.close().await;
        }
        Err(None) => {}
        Err(Some(reason)) => refused(&shell, address, &served.listener.name, &reason),
    }
    served.connections.fetch_sub(1, Ordering::Relaxed);
    drop(counted);
}

#[cfg(test)]
mod tests {
    use ottla_api::ListenerRole;
    use ottla_config::SecurityProtocol;
    use ottla_config::broker::listeners;
    use tokio::io::AsyncReadExt;

    use super::*;
    use crate::tls::Stores;

    fn listen_on(address: &str) -> TcpListener {
        bind("A", address.parse().unwrap(), "", None).unwrap()
    }

    #[tokio::test]
    async fn the_wildcard_address_serves_both_families_and_peers_keep_their_own() {
        let socket = listen_on("0.0.0.0:0");
        let port = socket.local_addr().unwrap().port();
        let has_ipv6 = std::net::TcpListener::bind("[::1]:0").is_ok();
        for host in ["127.0.0.1"].into_iter().chain(has_ipv6.then_some("::1")) {
            let client = TcpStream::connect((host, port)).await.unwrap();
            assert_eq!(next_connection(&socket).await.unwrap().1, client.local_addr().unwrap());
        }
    }

    #[tokio::test]
    async fn accepted_connections_send_keepalive_probes() {
        let socket = listen_on("127.0.0.1:0");
        let _client = TcpStream::connect(socket.local_addr().unwrap()).await.unwrap();
        let (stream, _) = next_connection(&socket).await.unwrap();
        assert!(sockopt::socket_keepalive(&stream).unwrap());
        assert_eq!(sockopt::tcp_keepidle(&stream).unwrap(), Duration::from_secs(30));
    }

    #[tokio::test(start_paused = true)]
    async fn connections_queue_for_a_short_start_and_are_closed_during_a_long_one() {
        let endpoint = Endpoint { name: "A".to_owned(), host: String::new(), port: 0 };
        let configured = listeners::Listener { endpoint, protocol: SecurityProtocol::Plaintext };
        let security = Security::of(&configured, &Stores::default()).unwrap();
        let served = Served::new(Listener { name: "A".to_owned(), role: ListenerRole::Broker }, security);
        let sockets = [(); 2].map(|()| (Arc::clone(&served), listen_on("127.0.0.1:0")));
        let mut client = TcpStream::connect(sockets[1].1.local_addr().unwrap()).await.unwrap();
        let start = tokio::time::Instant::now();
        tokio::select! {
            never = reject_during_slow_start(&sockets) => match never {},
            read = client.read_u8() => assert_eq!(read.unwrap_err().kind(), ErrorKind::UnexpectedEof),
        }
        assert!(QUEUE_TIME_MAX <= start.elapsed());
    }

    #[test]
    fn a_listener_that_is_not_advertised_takes_no_clients_from_the_one_between_brokers() {
        let text = "process.roles=broker,controller\nnode.id=1\n\
                    listeners=PLAINTEXT://:9092,EXTRA://:9091,CONTROLLER://:9093\nadvertised.listeners=PLAINTEXT://h:9092\n\
                    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,EXTRA:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:9093";
        let config = BrokerConfig::load(&ottla_config::Properties::parse(text).unwrap()).unwrap().0;
        assert!(is_for_clients(&config, "PLAINTEXT"));
    }

    #[test]
    fn listeners_and_addresses_may_have_limits_of_their_own() {
        let text = "process.roles=broker,controller\nnode.id=1\n\
                    listeners=PLAIN://:9092,BROKERS://:9091,CONTROLLER://:9093\ninter.broker.listener.name=BROKERS\n\
                    listener.security.protocol.map=PLAIN:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT\n\
                    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=localhost:9093\n\
                    advertised.listeners=PLAIN://h:9092,BROKERS://h:9091,CONTROLLER://h:9093\n\
                    max.connections=9\nlistener.name.plain.max.connections=3\n\
                    max.connection.creation.rate=6\nlistener.name.brokers.max.connection.creation.rate=5\n\
                    ottla.max.connection.creation.rate.per.ip=4\n\
                    max.connections.per.ip=7\nmax.connections.per.ip.overrides=10.0.0.1:2,localhost:3";
        let config = BrokerConfig::load(&ottla_config::Properties::parse(text).unwrap()).unwrap().0;
        for (listener, of_listener_max, is_protected) in
            [("PLAIN", 3, false), ("BROKERS", usize::MAX, true), ("CONTROLLER", usize::MAX, false)]
        {
            let found = admission(&config, listener, None);
            assert_eq!((found.all_max, found.of_listener_max, found.is_protected), (9, of_listener_max, is_protected));
        }
        let rates = ["PLAIN", "BROKERS", "CONTROLLER"].map(|listener| rate_limits(&config, listener));
        let rates = rates.map(|rate| [rate.all, rate.of_listener, rate.of_address]);
        assert_eq!(rates, [[Some(6), None, Some(4)], [None, Some(5), None], [None; 3]]);
        let of = |address: &str| admission(&config, "PLAIN", address.parse().ok()).of_address_max;
        assert_eq!((of("10.0.0.1"), of("::ffff:10.0.0.1"), of("10.0.0.2"), of("::1")), (2, 2, 7, 3));
    }
}

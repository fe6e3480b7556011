//! Implements the node's [`Network`]: connections to other nodes, in plaintext or over TLS, with a SASL login where
//! configured.
//!
//! The name of the other node's listener selects the security protocol, the certificates and the account from this node's
//! configuration.
//! Deliberately not here: requests, their timeouts and retries, which belong to the node.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};

use anyhow::{Context, Result, anyhow, ensure};
use ottla_config::{BrokerConfig, SecurityProtocol};
use ottla_peers::network::{Address, Exchanged, Link, Lost, Network};
use ottla_sasl::{LoginError, Next, PendingLogin};
use ottla_vocabulary::Login;
use ottla_waiting::BoxFuture;
use ottla_wire::exchange::Exchange;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt, ReadBuf};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_rustls::{TlsConnector, TlsStream};

use crate::dial::Dialer;
use crate::random::random_bytes;
use crate::socket::{ReadAhead, Reading, Socket};
use crate::stream::Stream;
use crate::tls::{Stores, explain};

/// The size limit for a response. Fetch responses are the largest: they contain at least one whole batch, and
/// `socket.request.max.bytes` (100 MiB by default) limits the batches that clients can produce.
const ANSWER_BYTES_MAX: usize = 512 << 20;
/// A response buffer up to this size is allocated at once, so that records are not copied as it grows. Its pages take
/// memory only when bytes arrive.
const FIRST_BYTES_MAX: usize = 40 << 20;
/// A response up to this size is read together with its length.
const SMALL_BYTES: usize = 16 << 10;

/// Connects to other nodes over TCP.
#[derive(Clone, Debug)]
pub struct TcpNetwork {
    /// The current configuration, so that a new connection logs in with the current account.
    config: watch::Receiver<Arc<BrokerConfig>>,
    stores: Stores,
    dialer: Dialer,
}

impl TcpNetwork {
    /// Creates a network that takes protocols from `listener.security.protocol.map`, and certificates from this node's
    /// listener of the same name.
    pub fn new(config: watch::Receiver<Arc<BrokerConfig>>, stores: Stores) -> TcpNetwork {
        TcpNetwork { config, stores, dialer: Dialer::default() }
    }

    fn protocol(&self, listener: &str) -> Result<SecurityProtocol> {
        let protocol = self.config.borrow().listeners.protocols.get(listener).copied();
        protocol.with_context(|| format!("listener.security.protocol.map has no entry for listener {listener}"))
    }

    /// Connects without logging in.
    pub(crate) async fn open(&self, to: &Address) -> Result<Stream> {
        let mut tls = None;
        if self.protocol(&to.listener)?.uses_tls() {
            let client = self.stores.of(&to.listener).and_then(|tls| tls.in_force().client.clone());
            tls = Some(client.with_context(|| format!("there are no certificates for listener {}", to.listener))?);
        }
        let config = Arc::clone(&self.config.borrow());
        let socket = self.dialer.dial(to, config.network.connect_timeout, config.network.connect_timeout_max).await?;
        // Each request waits for the previous response, so delaying small packets gains nothing.
        socket.set_nodelay(true)?;
        let Some(tls) = tls else { return Ok(Stream::Plain(socket.into())) };
        let host = ServerName::try_from(to.host.clone()).context("the host is neither a name nor an address")?;
        let socket = Socket::new(socket, Reading::Ahead(ReadAhead::default()));
        let handshake = TlsConnector::from(tls).connect(host, socket).await;
        let stream = handshake.map_err(|error| anyhow::Error::msg(explain(&error)))?;
        Ok(Stream::Tls(Box::new(TlsStream::Client(stream))))
    }

    async fn link(&self, to: &Address) -> Result<TcpLink> {
        let login = if self.protocol(&to.listener)?.uses_sasl() {
            let login = self.config.borrow().sasl.get(&to.listener).and_then(|sasl| sasl.login.clone());
            Some(login.with_context(|| format!("there is no account for listener {}", to.listener))?)
        } else {
            None
        };
        let mut stream = self.open(to).await?;
        let session = match login {
            Some(login) => Some(Session::begin(login, &mut stream).await?),
            None => None,
        };
        Ok(TcpLink { stream, to: to.clone(), session })
    }
}

impl Network for TcpNetwork {
    fn connect(&self, to: &Address) -> BoxFuture<Result<Box<dyn Link>, Lost>> {
        let (network, to) = (self.clone(), to.clone());
        Box::pin(async move {
            match network.link(&to).await {
                Ok(link) => Ok(Box::new(link) as Box<dyn Link>),
                Err(error) => Err(Lost(format!("cannot connect to {to}: {error:#}"))),
            }
        })
    }
}

struct TcpLink {
    stream: Stream,
    to: Address,
    session: Option<Session>,
}

impl Link for TcpLink {
    fn exchange(mut self: Box<Self>, frame: Vec<u8>) -> BoxFuture<Result<Exchanged, Lost>> {
        Box::pin(async move {
            let asked = async {
                if let Some(session) = self.session.as_mut().filter(|session| session.is_due()) {
                    session.log_in(&mut self.stream).await?;
                }
                exchange(&mut self.stream, &frame).await
            };
            match asked.await {
                Ok(answer) => Ok((answer, self as Box<dyn Link>)),
                Err(error) => Err(Lost(format!("the connection to {} broke: {error:#}", self.to))),
            }
        })
    }

    fn poll_closed(&mut self, context: &mut task::Context<'_>) -> Poll<()> {
        // A byte that no request has asked for makes the connection useless too.
        Pin::new(&mut self.stream).poll_read(context, &mut ReadBuf::new(&mut [0])).map(drop)
    }
}

/// This node's login over one connection.
struct Session {
    login: Login,
    exchange: Exchange,
    /// When to log in again.
    renew_at: Option<Instant>,
}

impl Session {
    async fn begin(login: Login, stream: &mut Stream) -> Result<Session> {
        let mut versions = Exchange::new("login");
        let (frame, asked) = versions.introduce()?;
        versions.introduced(&exchange(stream, &frame).await?, asked)?;
        let mut session = Session { login, exchange: versions, renew_at: None };
        session.log_in(stream).await?;
        Ok(session)
    }

    fn is_due(&self) -> bool {
        self.renew_at.is_some_and(|renew_at| renew_at <= Instant::now())
    }

    async fn log_in(&mut self, stream: &mut Stream) -> Result<()> {
        let refused = |error: LoginError| anyhow!("the login as {} failed: {error}", self.login.user);
        let begun = PendingLogin::begin(&self.login, &mut self.exchange, random_bytes()?);
        let (mut frame, mut pending) = begun.map_err(refused)?;
        loop {
            let answer = exchange(stream, &frame).await?;
            match pending.next(&mut self.exchange, &answer).map_err(refused)? {
                Next::Send(next, rest) => (frame, pending) = (next, rest),
                Next::Done { renew_after } => {
                    self.renew_at = renew_after.map(|after| Instant::now() + after);
                    return Ok(());
                }
            }
        }
    }
}

async fn exchange(stream: &mut Stream, frame: &[u8]) -> Result<Vec<u8>> {
    let explained = |error: std::io::Error| anyhow::Error::msg(explain(&error));
    stream.write_all(frame).await.map_err(explained)?;
    stream.flush().await.map_err(explained)?;
    // A read that leaves room in its buffer tells the runtime that the socket is drained, which saves the next call.
    let mut answer = Vec::with_capacity(SMALL_BYTES);
    while answer.len() < 4 {
        ensure!(0 < stream.read_buf(&mut answer).await.map_err(explained)?, "it was closed before the response");
    }
    let length = u32::from_be_bytes([answer[0], answer[1], answer[2], answer[3]]) as usize;
    ensure!(length <= ANSWER_BYTES_MAX, "a response must have at most {ANSWER_BYTES_MAX} bytes (got {length})");
    answer.drain(..4);
    answer.reserve_exact((length.min(FIRST_BYTES_MAX) + 1).saturating_sub(answer.len()));
    while answer.len() < length {
        let read = stream.read_buf(&mut answer).await.map_err(explained)?;
        ensure!(0 < read, "the response ended after {} of {length} bytes", answer.len());
    }
    ensure!(answer.len() == length, "more than the response's {length} bytes arrived");
    Ok(answer)
}

#[cfg(test)]
mod tests {
    use tokio::net::{TcpListener, TcpSocket};

    use super::*;

    /// Returns the network of a node that uses listener A, and knows the protocols of S and T.
    fn network() -> TcpNetwork {
        network_with("")
    }

    fn network_with(more: &str) -> TcpNetwork {
        let text = "process.roles=broker\nnode.id=1\nlisteners=A://h:1\ninter.broker.listener.name=A\n\
                    controller.listener.names=C\ncontroller.quorum.bootstrap.servers=h:3\n\
                    listener.security.protocol.map=A:PLAINTEXT,C:PLAINTEXT,S:SASL_PLAINTEXT,T:SSL";
        let (config, _) =
            BrokerConfig::load(&ottla_config::Properties::parse(&format!("{text}\n{more}")).unwrap()).unwrap();
        TcpNetwork::new(watch::channel(Arc::new(config)).1, Stores::default())
    }

    /// Sends a request to a peer that responds with these bytes and disconnects.
    async fn ask(answer: &'static [u8]) -> Result<Vec<u8>, String> {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = socket.local_addr().unwrap().port();
        tokio::spawn(async move {
            let mut stream = socket.accept().await.unwrap().0;
            stream.read_exact(&mut [0; 6]).await.unwrap();
            stream.write_all(answer).await.unwrap();
        });
        let to = Address { listener: "A".to_owned(), host: "127.0.0.1".to_owned(), port };
        let link = network().connect(&to).await.unwrap();
        link.exchange(b"\0\0\0\x02hi".to_vec()).await.map(|(answer, _)| answer).map_err(|Lost(why)| why)
    }

    #[tokio::test]
    async fn an_answer_comes_whole_or_not_at_all() {
        assert_eq!(ask(b"\0\0\0\x05hello").await, Ok(b"hello".to_vec()));
        assert_eq!(ask(b"\0\0\0\0").await, Ok(Vec::new()));
        for (answer, expected) in [
            (&b"\0\0\0\x05hell"[..], "the response ended after 4 of 5 bytes"),
            (b"\x7f\xff\xff\xffhello", "(got 2147483647)"),
            (b"\0\0", "broke"),
            (b"\0\0\0\x02hello", "more than the response's 2 bytes"),
        ] {
            let why = ask(answer).await.unwrap_err();
            assert!(why.contains(expected) && why.contains("A://127.0.0.1"), "{why}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_address_is_given_up_after_the_setup_timeout() {
        // The kernel drops the packets for a listener whose queue is full.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let socket = socket.listen(0).unwrap();
        let _queued = std::net::TcpStream::connect(socket.local_addr().unwrap()).unwrap();
        let port = socket.local_addr().unwrap().port();
        let to = Address { listener: "A".to_owned(), host: "127.0.0.1".to_owned(), port };
        for (more, expected) in [
            ("", [1, 3, 4]),
            ("socket.connection.setup.timeout.max.ms=-1", [1, 3, 4]),
            ("socket.connection.setup.timeout.ms=10000\nsocket.connection.setup.timeout.max.ms=30000", [10, 20, 30]),
            ("socket.connection.setup.timeout.max.ms=3000", [1, 3, 3]),
        ] {
            let network = network_with(more);
            for seconds in expected {
                let began = Instant::now();
                let ended = tokio::time::timeout(std::time::Duration::from_secs(60), network.connect(&to)).await;
                assert!(matches!(ended, Ok(Err(Lost(why))) if why.contains("is silent")), "{more}");
                assert_eq!(began.elapsed().as_secs(), seconds, "{more}");
            }
        }
    }

    #[tokio::test]
    async fn an_idle_connection_notices_that_it_is_closed() {
        let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = socket.local_addr().unwrap().port();
        let to = Address { listener: "A".to_owned(), host: "127.0.0.1".to_owned(), port };
        let mut link = network().connect(&to).await.unwrap();
        let accepted = socket.accept().await.unwrap();
        assert!(link.poll_closed(&mut task::Context::from_waker(task::Waker::noop())).is_pending());
        drop(accepted);
        let closed = std::future::poll_fn(|context| link.poll_closed(context));
        tokio::time::timeout(std::time::Duration::from_secs(60), closed).await.unwrap();
    }

    #[tokio::test]
    async fn a_listener_without_protocol_or_credentials_is_not_contacted() {
        let network = network();
        for (listener, expected) in [("S", "no account"), ("T", "no certificates"), ("U", "has no entry")] {
            let to = Address { listener: listener.to_owned(), host: "127.0.0.1".to_owned(), port: 1 };
            let Err(Lost(why)) = network.connect(&to).await else { panic!("it was connected") };
            assert!(why.contains(expected), "{why}");
        }
    }
}

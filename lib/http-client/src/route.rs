//! Opens one connection to a server: TCP, a tunnel if there is a proxy, and TLS.
//!
//! Through a proxy, only HTTPS uses a tunnel. Plain HTTP is forwarded instead, because proxies commonly allow tunnels only to
//! port 443.

use std::error::Error;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::anyhow;
use hyper::Uri;
use hyper::body::Body;
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tower_service::Service;

use crate::proxy::{Proxy, authority};

type PendingAddress = Pin<Box<dyn Future<Output = io::Result<Option<SocketAddr>>> + Send>>;
type Resolver = Box<dyn Fn(String) -> PendingAddress + Send + Sync>;

static RESOLVER: OnceLock<Resolver> = OnceLock::new();

/// The way to one server.
#[derive(Debug)]
pub struct Route<'a> {
    /// The server's name or address, without the brackets of an IPv6 address.
    pub host: &'a str,
    /// The server's port.
    pub port: u16,
    /// The TLS settings, for HTTPS.
    pub tls: Option<Arc<ClientConfig>>,
    /// The proxy. Without TLS, each request must then have the whole URL as its target, and carry the proxy's login.
    pub proxy: Option<&'a Proxy>,
    /// The time limit for the TCP connection, which the addresses of a host share, and again for a tunnel. The caller
    /// bounds the whole, including the name lookup and the handshake.
    pub step_time_max: Option<Duration>,
}

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub enum ConnectError {
    /// The server or its proxy does not answer. The root cause says why.
    #[error(transparent)]
    Unreachable(anyhow::Error),
    /// The proxy does not grant a tunnel.
    #[error(transparent)]
    Tunnel(anyhow::Error),
    /// The TLS handshake has failed. Unless the connection broke, the error wraps one of rustls.
    #[error(transparent)]
    Tls(io::Error),
}

/// A connection with or without TLS.
pub(crate) trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

/// Asks `resolve` for the address of `host:port` before each connection of this process, for example to enter a tunnel.
/// `None` leaves the name to the system, and TLS still verifies the host. Only the first call has an effect.
pub fn set_resolver<F>(resolve: impl Fn(String) -> F + Send + Sync + 'static)
where
    F: Future<Output = io::Result<Option<SocketAddr>>> + Send + 'static,
{
    let resolver: Resolver = Box::new(move |address: String| -> PendingAddress { Box::pin(resolve(address)) });
    RESOLVER.get_or_init(|| resolver);
}

impl Route<'_> {
    /// Opens a connection outside any pool. It closes when the sender and the last response are dropped.
    ///
    /// # Errors
    /// See [`ConnectError`].
    pub async fn open<B>(self) -> Result<SendRequest<B>, ConnectError>
    where
        B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + 'static,
    {
        let opened = http1::handshake(TokioIo::new(self.connect().await?)).await;
        let (sender, connection) = opened.map_err(|error| ConnectError::Unreachable(error.into()))?;
        // An error of this task also fails the request.
        tokio::spawn(connection.with_upgrades());
        Ok(sender)
    }

    pub(crate) async fn connect(self) -> Result<Box<dyn Socket>, ConnectError> {
        let mut tcp = self.connect_tcp().await.map_err(ConnectError::Unreachable)?;
        let Some(tls) = self.tls else { return Ok(Box::new(tcp)) };
        if let Some(proxy) = self.proxy {
            let limit = self.step_time_max.unwrap_or(Duration::MAX);
            let late = |_| ConnectError::Unreachable(anyhow!("it opened no tunnel within {limit:?}"));
            let opened = tokio::time::timeout(limit, proxy.tunnel(&mut tcp, self.host, self.port)).await;
            opened.map_err(late)?.map_err(ConnectError::Tunnel)?;
        }
        let name = ServerName::try_from(self.host.to_owned());
        let name = name.map_err(|error| ConnectError::Tls(io::Error::other(error)))?;
        Ok(Box::new(TlsConnector::from(tls).connect(name, tcp).await.map_err(ConnectError::Tls)?))
    }

    async fn connect_tcp(&self) -> anyhow::Result<TcpStream> {
        let mut address = self.proxy.map_or_else(|| authority(self.host, self.port), ToString::to_string);
        if let Some(resolve) = RESOLVER.get()
            && let Some(found) = resolve(address.clone()).await?
        {
            address = found.to_string();
        }
        let url: Uri = format!("http://{address}").parse()?;
        let mut connector = HttpConnector::new();
        connector.set_nodelay(true);
        connector.set_connect_timeout(self.step_time_max);
        Ok(connector.call(url).await?.into_inner())
    }
}

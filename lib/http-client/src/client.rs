//! A client with a pool of connections. Through a proxy, HTTPS uses a tunnel. Plain HTTP is forwarded instead, because
//! proxies commonly allow tunnels only to port 443.

use std::error::Error;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use hyper::body::{Body, Incoming};
use hyper::header::{HeaderValue, PROXY_AUTHORIZATION, USER_AGENT};
use hyper::{Request, Response, Uri};
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::{Connected, Connection, HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::ClientConfig;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tower_service::Service;

use crate::proxy::{Proxies, destination};

/// The statuses by which a proxy says that it has not reached the server.
const PROXY_FAILURES: [u16; 4] = [407, 502, 503, 504];

/// An HTTP/1.1 client for requests with bodies of type `B`. Clones share their connections.
#[derive(Debug)]
pub struct Client<B> {
    pool: legacy::Client<HttpsConnector<Connector>, B>,
    proxies: Arc<Proxies>,
}

impl<B> Clone for Client<B> {
    fn clone(&self) -> Client<B> {
        Client { pool: self.pool.clone(), proxies: Arc::clone(&self.proxies) }
    }
}

impl<B> Client<B>
where
    B: Body<Data: Send, Error: Into<Box<dyn Error + Send + Sync>>> + Send + Unpin + 'static,
{
    /// Creates a client that closes connections that were idle for `idle_max`.
    pub fn new(tls: ClientConfig, proxies: Proxies, connect_max: Duration, idle_max: Duration) -> Client<B> {
        let mut tcp = HttpConnector::new();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(connect_max));
        let proxies = Arc::new(proxies);
        let connector = HttpsConnector::from((Connector { tcp, proxies: Arc::clone(&proxies), connect_max }, tls));
        let mut builder = legacy::Client::builder(TokioExecutor::new());
        Client { pool: builder.pool_timer(TokioTimer::new()).pool_idle_timeout(idle_max).build(connector), proxies }
    }

    /// Sends a request with an absolute URL, and waits for the headers of the response.
    ///
    /// # Errors
    /// If the server or the proxy cannot be reached. The error names the proxy.
    pub async fn send(&self, mut request: Request<B>) -> Result<Response<Incoming>> {
        request.headers_mut().entry(USER_AGENT).or_insert(HeaderValue::from_static(crate::USER_AGENT));
        let Some(proxy) = self.proxies.for_service(request.uri())? else {
            return Ok(self.pool.request(request).await?);
        };
        let (is_tls, host, _) = destination(request.uri());
        let route = proxy.route_to(host);
        // Inside a tunnel, the server would get the proxy's password.
        if let Some(login) = proxy.authorization().filter(|_| !is_tls) {
            request.headers_mut().insert(PROXY_AUTHORIZATION, login.try_into()?);
        }
        let response = self.pool.request(request).await.with_context(|| route.clone())?;
        let status = response.status();
        ensure!(is_tls || !PROXY_FAILURES.contains(&status.as_u16()), "{route}: HTTP status {status}");
        Ok(response)
    }
}

/// Opens the connection below TLS.
#[derive(Clone)]
struct Connector {
    tcp: HttpConnector,
    proxies: Arc<Proxies>,
    connect_max: Duration,
}

impl Connector {
    async fn connect(mut self, url: Uri) -> Result<Stream> {
        let Some(proxy) = self.proxies.for_service(&url)? else {
            return Ok(Stream { tcp: self.tcp.call(url).await?.into_inner(), is_forwarded: false });
        };
        let (is_tls, host, port) = destination(&url);
        let address: Uri = format!("http://{proxy}").parse()?;
        let mut tcp = self.tcp.call(address).await?.into_inner();
        if is_tls {
            let opened = tokio::time::timeout(self.connect_max, proxy.tunnel(&mut tcp, host, port)).await;
            opened.map_err(|_| anyhow!("it opened no tunnel within {:?}", self.connect_max))??;
        }
        Ok(Stream { tcp, is_forwarded: !is_tls })
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<Stream>;
    type Error = anyhow::Error;
    type Future = Pin<Box<dyn Future<Output = Result<TokioIo<Stream>>> + Send>>;

    fn poll_ready(&mut self, _: &mut task::Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let connector = self.clone();
        Box::pin(async move { connector.connect(url).await.map(TokioIo::new) })
    }
}

/// A connection that tells hyper whether its requests need the whole URL as their target.
struct Stream {
    tcp: TcpStream,
    is_forwarded: bool,
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new().proxy(self.is_forwarded)
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_read(cx, into)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut task::Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.tcp).poll_write_vectored(cx, parts)
    }

    /// Returns true for TCP. Otherwise hyper would copy every body into its own buffer.
    fn is_write_vectored(&self) -> bool {
        self.tcp.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(cx)
    }
}

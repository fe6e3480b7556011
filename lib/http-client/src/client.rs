//! A client with a pool of connections, which chooses the route of each by the environment's proxies.

use std::error::Error;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{self, Poll};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use hyper::body::{Body, Incoming};
use hyper::header::{HeaderValue, PROXY_AUTHORIZATION, USER_AGENT};
use hyper::{Request, Response, Uri};
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use rustls::ClientConfig;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tower_service::Service;

use crate::proxy::{Proxies, destination};
use crate::route::{Route, Socket};

/// The statuses by which a proxy says that it has not reached the server.
const PROXY_FAILURES: [u16; 4] = [407, 502, 503, 504];

/// An HTTP/1.1 client for requests with bodies of type `B`. Clones share their connections.
#[derive(Debug)]
pub struct Client<B> {
    pool: legacy::Client<Router, B>,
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
        let proxies = Arc::new(proxies);
        let router = Router { tls: Arc::new(tls), proxies: Arc::clone(&proxies), connect_max };
        let mut builder = legacy::Client::builder(TokioExecutor::new());
        Client { pool: builder.pool_timer(TokioTimer::new()).pool_idle_timeout(idle_max).build(router), proxies }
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

/// Opens the connections of the pool.
#[derive(Clone)]
struct Router {
    tls: Arc<ClientConfig>,
    proxies: Arc<Proxies>,
    connect_max: Duration,
}

impl Router {
    async fn connect(self, url: Uri) -> Result<Stream> {
        let scheme = url.scheme_str().unwrap_or_default();
        ensure!(matches!(scheme, "http" | "https"), "unsupported scheme {scheme}");
        let ((is_tls, host, port), proxy) = (destination(&url), self.proxies.for_service(&url)?);
        let route = Route { host, port, tls: is_tls.then_some(self.tls), proxy, step_time_max: Some(self.connect_max) };
        Ok(Stream { socket: route.connect().await?, is_forwarded: proxy.is_some() && !is_tls })
    }
}

impl Service<Uri> for Router {
    type Response = TokioIo<Stream>;
    type Error = anyhow::Error;
    type Future = Pin<Box<dyn Future<Output = Result<TokioIo<Stream>>> + Send>>;

    fn poll_ready(&mut self, _: &mut task::Context<'_>) -> Poll<Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, url: Uri) -> Self::Future {
        let router = self.clone();
        Box::pin(async move { router.connect(url).await.map(TokioIo::new) })
    }
}

/// A connection that tells hyper whether its requests need the whole URL as their target.
struct Stream {
    socket: Box<dyn Socket>,
    is_forwarded: bool,
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new().proxy(self.is_forwarded)
    }
}

impl AsyncRead for Stream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(cx, into)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut task::Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.socket).poll_write_vectored(cx, parts)
    }

    /// Returns true for TCP and TLS. Otherwise hyper would copy every body into its own buffer.
    fn is_write_vectored(&self) -> bool {
        self.socket.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(cx)
    }
}

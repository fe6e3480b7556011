//! A connection that is opened on demand.
//!
//! If it breaks, the next request opens a new one. A failed request may have taken effect, so it is retried only if the
//! caller declares it repeatable.

use std::time::Duration;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use ottla_wire::Message;
use ottla_wire::exchange::Asked;
use tokio::time::Instant;

use crate::admin::Settings;
use crate::consumer::tail::Stalls;
use crate::error::ClientError;
use crate::socket::{Bounds, Socket};

/// How long an address may take before the next one is tried beside it.
const HEAD_START: Duration = Duration::from_secs(2);

/// A connection to the first of some addresses that answers.
#[derive(Debug)]
pub struct Connection {
    addresses: Vec<String>,
    settings: Settings,
    socket: Option<Socket>,
    /// The end of the throttle time, until which the broker does not read from this connection (KIP-219).
    muted_until: Option<Instant>,
    /// The size of the last response to [`Connection::call_if`], which predicts the next.
    pub(crate) expected_bytes: usize,
    pub(crate) stalls: Stalls,
}

impl Connection {
    /// Creates the connection without opening it.
    pub fn new(addresses: Vec<String>, settings: Settings) -> Connection {
        Connection { addresses, settings, socket: None, muted_until: None, expected_bytes: 0, stalls: Stalls::new() }
    }

    /// Returns the addresses to try, in order.
    pub fn addresses(&self) -> &[String] {
        &self.addresses
    }

    /// Replaces the addresses. An open socket stays open.
    pub(crate) fn set_addresses(&mut self, addresses: Vec<String>) {
        self.addresses = addresses;
    }

    /// Changes the client id of later requests. An open socket stays open.
    pub(crate) fn set_client_id(&mut self, client_id: &str) {
        client_id.clone_into(&mut self.settings.client_id);
        if let Some(socket) = &mut self.socket {
            socket.set_client_id(client_id);
        }
    }

    /// Returns the timeout to put into requests. It is shorter than the client's, so that the broker responds first.
    pub(crate) fn server_timeout(&self) -> i32 {
        i32::try_from(self.settings.timeout.as_millis() * 3 / 4).unwrap_or(i32::MAX)
    }

    /// Records the throttle time of the response just received.
    pub(crate) fn on_throttle(&mut self, throttle_time_ms: i32) {
        let millis = u64::try_from(throttle_time_ms).ok().filter(|millis| 0 < *millis);
        self.muted_until = millis.map(|millis| Instant::now() + Duration::from_millis(millis));
    }

    /// Returns whether the last response had a throttle time.
    pub(crate) fn is_muted(&self) -> bool {
        self.muted_until.is_some()
    }

    /// Returns whether the socket is open, and its broker serves a request in this version or a newer one.
    pub(crate) fn is_serving<'a, Request: Message<'a>>(&self, version: i16) -> bool {
        self.socket.as_ref().is_some_and(|socket| socket.serves::<Request>(version))
    }

    /// Waits until the throttle time is over, but at most `wait_max`. A request that is sent earlier may time out unread.
    pub(crate) async fn wait_until_unmuted(&mut self, wait_max: Duration) {
        if let Some(until) = self.muted_until.take() {
            tokio::time::sleep(until.saturating_duration_since(Instant::now()).min(wait_max)).await;
        }
    }

    /// Sends a request in the newest common version and waits for the response.
    pub(crate) async fn call<'a, Request: Message<'a>>(
        &mut self,
        request: &Request,
    ) -> Result<Answer<'_>, ClientError> {
        self.call_up_to_version(i16::MAX, request).await
    }

    /// Sends a request in a version up to `version_max` and waits for the response.
    pub(crate) async fn call_up_to_version<'a, Request: Message<'a>>(
        &mut self,
        version_max: i16,
        request: &Request,
    ) -> Result<Answer<'_>, ClientError> {
        self.call_within(Bounds { version_max, timeout: self.settings.timeout }, request).await
    }

    /// Sends a request within these bounds. The socket is closed if the exchange fails or is cancelled.
    pub(crate) async fn call_within<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        request: &Request,
    ) -> Result<Answer<'_>, ClientError> {
        let asked = self.exchange(bounds, request).await?;
        Ok(Answer { socket: self.socket.as_mut().expect("it is connected"), asked })
    }

    /// Like [`Connection::call_up_to_version`], but discards the response unless `admit` accepts its size.
    pub(crate) async fn call_if<'a, Request: Message<'a>>(
        &mut self,
        version_max: i16,
        request: &Request,
        admit: impl FnOnce(usize) -> bool,
    ) -> Result<Option<Answer<'_>>, ClientError> {
        self.expected_bytes = 0;
        self.socket().await?;
        let mut socket = self.socket.take().expect("it is connected");
        let bounds = Bounds { version_max, timeout: self.settings.timeout };
        let admit = |bytes| {
            self.expected_bytes = bytes;
            admit(bytes)
        };
        let asked = socket.call_if(bounds, request, admit).await?;
        let socket = self.socket.insert(socket);
        Ok(asked.map(|asked| Answer { socket, asked }))
    }

    /// Sends an idempotent request, and retries once if the socket was already open: the broker may have closed it as
    /// idle. The timeout includes connecting.
    pub async fn call_idempotent<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        request: &Request,
    ) -> Result<Answer<'_>, ClientError> {
        let asking = async {
            let was_open = self.socket.is_some();
            match self.exchange(bounds, request).await {
                Err(ClientError::Broken { .. }) if was_open => self.exchange(bounds, request).await,
                done => done,
            }
        };
        let asked = tokio::time::timeout(bounds.timeout, asking).await;
        let late = |_| {
            let (address, millis) = (self.addresses.join(","), bounds.timeout.as_millis());
            ClientError::Timeout { address, request: Request::NAME, millis }
        };
        let asked = asked.map_err(late)??;
        Ok(Answer { socket: self.socket.as_mut().expect("it is connected"), asked })
    }

    /// Pipelines requests; see [`Socket::call_all`]. The socket is closed if the exchange fails or is cancelled.
    pub(crate) async fn call_all<'a, Request: Message<'a>>(
        &mut self,
        version_max: i16,
        requests: &[Request],
        read: impl FnMut(&Socket, Asked) -> Result<Duration, ClientError>,
    ) -> Result<(), ClientError> {
        self.socket().await?;
        let mut socket = self.socket.take().expect("it is connected");
        socket.call_all(Bounds { version_max, timeout: self.settings.timeout }, requests, read).await?;
        self.socket = Some(socket);
        Ok(())
    }

    async fn exchange<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        request: &Request,
    ) -> Result<Asked, ClientError> {
        self.socket().await?;
        let mut socket = self.socket.take().expect("it is connected");
        let asked = socket.call_within(bounds, request).await?;
        self.socket = Some(socket);
        Ok(asked)
    }

    /// Returns the socket, connecting if necessary.
    pub(crate) async fn socket(&mut self) -> Result<&Socket, ClientError> {
        self.socket.take_if(Socket::is_closed);
        if self.socket.is_none() {
            self.socket = Some(self.connected().await?);
        }
        Ok(self.socket.as_ref().expect("it is connected"))
    }

    /// Tries the addresses in order, without waiting long for a silent one. A refused login outweighs other failures.
    async fn connected(&self) -> Result<Socket, ClientError> {
        let (mut attempts, mut failure) = (FuturesUnordered::new(), None);
        for turn in 0.. {
            if let Some(address) = self.addresses.get(turn) {
                attempts.push(Socket::connect(address, &self.settings));
            }
            let is_refused = matches!(failure, Some(ClientError::Login { .. }));
            match tokio::time::timeout(HEAD_START, attempts.next()).await {
                Ok(Some(Ok(socket))) => return Ok(socket),
                Ok(Some(Err(error))) => {
                    tracing::debug!(%error, "cannot connect to a broker");
                    failure = failure.filter(|_| is_refused).or(Some(error));
                }
                Err(_) if !is_refused || turn + 1 < self.addresses.len() => {}
                Err(_) | Ok(None) => break,
            }
        }
        Err(failure.unwrap_or_else(ClientError::no_address))
    }
}

/// A received response. Dropping it frees the buffer of a large response.
#[derive(Debug)]
pub struct Answer<'s> {
    socket: &'s mut Socket,
    asked: Asked,
}

impl Answer<'_> {
    /// Decodes the response. Its arrays are decoded while they are iterated.
    pub fn read<'a, Response: Message<'a>>(&'a self) -> Result<Response, ClientError> {
        self.socket.answer(self.asked)
    }
}

impl Drop for Answer<'_> {
    fn drop(&mut self) {
        self.socket.rest();
    }
}

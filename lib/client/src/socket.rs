//! One connection to a broker, in plaintext or over TLS, with an optional SASL login. Each exchange has a timeout and a
//! limit on the response size.

mod login;

use std::collections::VecDeque;
use std::time::Duration;

use futures::FutureExt;
use ottla_wire::Message;
use rustix::net::sockopt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, timeout_at};

use crate::admin::Settings;
use crate::backoff::Backoff;
use crate::dial::dial;
use crate::error::{ClientError, OtherProtocol};
use crate::traffic::Counted;
use ottla_wire::exchange::{Asked, Exchange, ReadError};

/// The buffer capacity that an idle connection keeps, so that typical responses need no allocation.
const IDLE_BYTES_MAX: usize = 64 * 1024;

/// TCP keepalive settings. They detect a broker whose machine has vanished during a request that may block for minutes.
const KEEPALIVE_IDLE: Duration = Duration::from_secs(30);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);
const KEEPALIVE_COUNT: u32 = 3;

/// A plaintext or TLS stream.
pub(crate) trait Stream: AsyncRead + AsyncWrite + std::fmt::Debug + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + std::fmt::Debug + Send + Sync + Unpin> Stream for T {}

/// The bounds of one request.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// The newest version that may be used.
    pub version_max: i16,
    /// The response timeout.
    pub timeout: Duration,
}

/// A connection that has negotiated API versions. It must not be used after an error.
#[derive(Debug)]
pub struct Socket {
    pub(crate) stream: Box<dyn Stream>,
    address: String,
    exchange: Exchange,
    /// Boxed, because the futures of requests hold a socket.
    settings: Box<Settings>,
    pub(crate) answer: Vec<u8>,
    /// When the login has to be renewed.
    renew_at: Option<Instant>,
    /// When the login was last renewed.
    renewed_at: Option<Instant>,
    /// The certificates that the broker presented, in DER.
    certificates: Vec<Vec<u8>>,
    counted: Counted,
}

impl Socket {
    /// Connects to `host:port`, negotiates API versions, and logs in. The limits in `settings` also apply to later
    /// exchanges.
    ///
    /// # Errors
    /// If the connection fails or times out, the peer is not a broker, or the login fails.
    pub async fn connect(address: &str, settings: &Settings) -> Result<Socket, ClientError> {
        let (began, mut backoff) = (Instant::now(), Backoff::new());
        loop {
            match Socket::connect_once(address, settings).await {
                Err(error) if login::is_throttled(&error) && began.elapsed() < settings.timeout => {}
                connected => return connected,
            }
            backoff.wait().await;
        }
    }

    async fn connect_once(address: &str, settings: &Settings) -> Result<Socket, ClientError> {
        let timeout = settings.timeout;
        let unreachable = |error| ClientError::Unreachable { address: address.to_owned(), error };
        let connecting = tokio::time::timeout(timeout, open(address, settings));
        let (stream, certificates) = connecting.await.map_err(|late| unreachable(late.into()))?.map_err(unreachable)?;
        let mut socket = Socket {
            stream,
            address: address.to_owned(),
            exchange: Exchange::new(&settings.client_id),
            settings: Box::new(settings.clone()),
            answer: Vec::new(),
            renew_at: None,
            renewed_at: None,
            certificates,
            counted: Counted::open(&settings.traffic),
        };
        let request = "ApiVersionsRequest";
        let (frame, asked) = socket.exchange.introduce().map_err(|error| socket.too_old(request, error))?;
        socket.round(request, &frame, timeout).await?;
        let introduced = socket.exchange.introduced(&socket.answer, asked);
        introduced.map_err(|error| socket.garbled(request, error))?;
        socket.log_in().await?;
        Ok(socket)
    }

    /// Returns whether the broker has closed this idle connection, as it does after `connections.max.idle.ms`.
    pub(crate) fn is_closed(&mut self) -> bool {
        self.stream.read(&mut [0]).now_or_never().is_some()
    }

    /// Returns the `host:port` that was connected to.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Changes the client id of later requests.
    pub(crate) fn set_client_id(&mut self, client_id: &str) {
        client_id.clone_into(&mut self.settings.client_id);
        self.exchange.set_client_id(client_id);
    }

    /// Returns the certificates that the broker presented, in DER and its own first; none without TLS.
    pub fn certificates(&self) -> &[Vec<u8>] {
        &self.certificates
    }

    /// Returns whether a request would be sent in this version or a newer one.
    pub fn serves<'a, Request: Message<'a>>(&self, version: i16) -> bool {
        self.exchange.version::<Request>(i16::MAX).is_some_and(|newest| newest >= version)
    }

    /// Sends a request in the newest common version and waits for the response, which [`Socket::answer`] then decodes.
    ///
    /// # Errors
    /// If there is no common version, the request times out, or the response belongs to another request.
    pub async fn call<'a, Request: Message<'a>>(&mut self, request: &Request) -> Result<Asked, ClientError> {
        self.call_within(Bounds { version_max: i16::MAX, timeout: self.settings.timeout }, request).await
    }

    /// Like [`Socket::call`], within these bounds.
    ///
    /// # Errors
    /// See [`Socket::call`].
    pub async fn call_within<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        request: &Request,
    ) -> Result<Asked, ClientError> {
        self.renew_login().await?;
        let (frame, asked) = self.frame(bounds, request)?;
        let sent = Instant::now();
        self.round(Request::NAME, &frame, bounds.timeout).await?;
        self.counted.on_answered(Request::KEY, sent.elapsed());
        asked.body(&self.answer).map_err(|error| self.garbled(Request::NAME, error))?;
        Ok(asked)
    }

    /// Like [`Socket::call_within`], but discards the response while it arrives unless `admit` accepts its size.
    pub(crate) async fn call_if<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        request: &Request,
        admit: impl FnOnce(usize) -> bool,
    ) -> Result<Option<Asked>, ClientError> {
        self.renew_login().await?;
        let (frame, asked) = self.frame(bounds, request)?;
        let sent = Instant::now();
        let exchange = async {
            self.write_from(&frame, &mut 0).await?;
            self.read_if(admit).await
        };
        let exchanged = tokio::time::timeout(bounds.timeout, exchange).await;
        let millis = bounds.timeout.as_millis();
        let late = |_| ClientError::Timeout { address: self.address.clone(), request: Request::NAME, millis };
        let broken = |error| ClientError::Broken { address: self.address.clone(), error };
        if !exchanged.map_err(late)?.map_err(broken)? {
            return Ok(None);
        }
        self.counted.on_answered(Request::KEY, sent.elapsed());
        asked.body(&self.answer).map_err(|error| self.garbled(Request::NAME, error))?;
        Ok(Some(asked))
    }

    /// Sends several requests without waiting in between, and passes each response to `read`, in order. `read` returns
    /// the response's throttle time. The broker reads no request during that time, so it does not count as a delay.
    pub(crate) async fn call_all<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        requests: &[Request],
        mut read: impl FnMut(&Socket, Asked) -> Result<Duration, ClientError>,
    ) -> Result<(), ClientError> {
        self.renew_login().await?;
        let (address, millis) = (self.address.clone(), bounds.timeout.as_millis());
        let broken = |error| ClientError::Broken { address: address.clone(), error };
        let late = || ClientError::Timeout { address: address.clone(), request: Request::NAME, millis };
        let mut deadline = Instant::now() + bounds.timeout;
        let (mut unsent, mut unanswered) = (requests.iter(), VecDeque::new());
        // The frame that is being written, and the number of its bytes that are out.
        let mut writing = None;
        loop {
            if writing.is_none()
                && let Some(request) = unsent.next()
            {
                writing = Some((self.frame(bounds, request)?, 0));
            }
            if let Some(((frame, asked), sent)) = &mut writing {
                // If a write stalls, an unread response may say that the broker throttles.
                let stalled = if unanswered.is_empty() { deadline } else { Instant::now() + bounds.timeout / 4 };
                if let Ok(written) = timeout_at(stalled.min(deadline), self.write_from(frame, sent)).await {
                    written.map_err(broken)?;
                    unanswered.push_back(*asked);
                    writing = None;
                    continue;
                }
            }
            let Some(asked) = unanswered.pop_front() else {
                return if writing.is_none() { Ok(()) } else { Err(late()) };
            };
            timeout_at(deadline, self.read()).await.map_err(|_| late())?.map_err(broken)?;
            let throttle = read(self, asked)?;
            if !throttle.is_zero() {
                deadline = deadline.max(Instant::now() + throttle + bounds.timeout);
            }
        }
    }

    fn frame<'a, Request: Message<'a>>(
        &mut self,
        bounds: Bounds,
        request: &Request,
    ) -> Result<(Vec<u8>, Asked), ClientError> {
        let version =
            self.exchange.version::<Request>(bounds.version_max).ok_or_else(|| ClientError::NoCommonVersion {
                address: self.address.clone(),
                request: Request::NAME,
                theirs: self.exchange.served(Request::KEY),
                ours: (Request::VERSION_MIN, Request::VERSION_MAX),
            })?;
        self.exchange.frame(request, version).map_err(|error| self.too_old(Request::NAME, error))
    }

    /// Decodes the response to the last request.
    ///
    /// # Errors
    /// If the response is malformed.
    pub fn answer<'a, Response: Message<'a>>(&'a self, asked: Asked) -> Result<Response, ClientError> {
        asked.read(&self.answer).map_err(|error| self.garbled(Response::NAME, error))
    }

    /// Frees the buffer of a large response after it has been read.
    pub fn rest(&mut self) {
        if IDLE_BYTES_MAX < self.answer.capacity() {
            self.answer = Vec::new();
        }
    }

    async fn round(&mut self, request: &'static str, frame: &[u8], timeout: Duration) -> Result<(), ClientError> {
        let exchanged = tokio::time::timeout(timeout, self.write_and_read(frame)).await;
        let late = |_| ClientError::Timeout { address: self.address.clone(), request, millis: timeout.as_millis() };
        exchanged.map_err(late)?.map_err(|error| ClientError::Broken { address: self.address.clone(), error })
    }

    async fn write_and_read(&mut self, frame: &[u8]) -> std::io::Result<()> {
        self.write_from(frame, &mut 0).await?;
        self.read().await
    }

    /// Writes a frame from the byte `sent` on, and advances `sent`. So a cancelled write can be continued.
    async fn write_from(&mut self, frame: &[u8], sent: &mut usize) -> std::io::Result<()> {
        while *sent < frame.len() {
            match self.stream.write(&frame[*sent..]).await? {
                0 => return Err(std::io::ErrorKind::WriteZero.into()),
                count => *sent += count,
            }
        }
        // The TLS layer may buffer writes.
        self.stream.flush().await?;
        self.counted.on_sent(frame.len());
        Ok(())
    }

    async fn read(&mut self) -> std::io::Result<()> {
        self.read_if(|_| true).await.map(drop)
    }

    /// Reads a response, and returns whether it was kept.
    async fn read_if(&mut self, admit: impl FnOnce(usize) -> bool) -> std::io::Result<bool> {
        let length = self.stream.read_u32().await? as usize;
        let most = self.settings.answer_bytes_max;
        if most < length {
            if let Some(other) = OtherProtocol::recognize((length as u32).to_be_bytes()) {
                return Err(std::io::Error::new(std::io::ErrorKind::InvalidData, other));
            }
            let text = format!("the response has {length} bytes, and the limit is {most}");
            return Err(std::io::Error::new(std::io::ErrorKind::InvalidData, text));
        }
        // Grow the buffer as bytes arrive instead of trusting the announced length.
        self.answer.clear();
        let mut body = (&mut self.stream).take(length as u64);
        let is_kept = admit(length);
        let received = match is_kept {
            true => body.read_to_end(&mut self.answer).await?,
            false => tokio::io::copy(&mut body, &mut tokio::io::sink()).await? as usize,
        };
        self.counted.on_received(size_of::<u32>() + received);
        if received < length {
            return Err(std::io::ErrorKind::UnexpectedEof.into());
        }
        Ok(is_kept)
    }

    fn garbled(&self, request: &'static str, error: ReadError) -> ClientError {
        ClientError::Garbled { address: self.address.clone(), request, error }
    }

    fn too_old(&self, request: &'static str, error: ottla_wire::WireError) -> ClientError {
        ClientError::TooOld { address: self.address.clone(), request, error }
    }
}

/// Connects, and returns the stream with the broker's certificates.
async fn open(address: &str, settings: &Settings) -> std::io::Result<(Box<dyn Stream>, Vec<Vec<u8>>)> {
    let stream = dial(address, settings.resolver.as_deref()).await?;
    stream.set_nodelay(true)?;
    sockopt::set_socket_keepalive(&stream, true)?;
    sockopt::set_tcp_keepidle(&stream, KEEPALIVE_IDLE)?;
    sockopt::set_tcp_keepintvl(&stream, KEEPALIVE_INTERVAL)?;
    sockopt::set_tcp_keepcnt(&stream, KEEPALIVE_COUNT)?;
    let Some(tls) = &settings.tls else { return Ok((Box::new(stream), Vec::new())) };
    let stream = tls.connect(stream, address).await?;
    let certificates = stream.get_ref().1.peer_certificates().into_iter().flatten().map(|one| one.to_vec()).collect();
    Ok((Box::new(stream), certificates))
}

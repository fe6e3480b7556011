//! Requests and responses as handlers see them.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt, StreamExt};
use hyper::header::{AsHeaderName, CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::{Method, StatusCode, Uri};
use parking_lot::Mutex;
use percent_encoding::percent_decode_str;
use tokio::sync::oneshot;

use crate::stream::Stream;

/// A request that has been received completely.
#[derive(Clone, Debug)]
pub struct Request {
    /// The method.
    pub method: Method,
    /// The target, as it was sent.
    pub uri: Uri,
    /// The headers.
    pub headers: HeaderMap,
    /// The body.
    pub body: Bytes,
    /// The client's address.
    pub client: SocketAddr,
    /// Whether the connection uses TLS.
    pub is_tls: bool,
    /// The subject of the client's verified certificate, as Kafka writes it.
    pub subject: Option<Arc<str>>,
}

/// A response.
pub type Response = hyper::Response<Body>;

/// The body of a response.
pub enum Body {
    /// A body that is in memory.
    Whole(Bytes),
    /// A body that is produced as fast as the client reads it. An error closes the connection. The stream is dropped
    /// when the client disconnects.
    Stream(BoxStream<'static, std::io::Result<Bytes>>),
}

/// An extension of a response: the template of the request's path, such as `/topics/{name}`, for the metrics.
#[derive(Clone, Copy, Debug)]
pub struct Route(pub &'static str);

/// An extension of a response that the server takes out. Extensions must be cloneable, and these values are not.
pub(crate) struct Once<T>(Arc<Mutex<Option<T>>>);

/// What runs on a connection after its upgrade.
pub(crate) type Upgrade = Box<dyn FnOnce(Stream) -> BoxFuture<'static, ()> + Send>;

/// Builds a response with a body.
pub fn response(status: StatusCode, content_type: &'static str, body: impl Into<Body>) -> Response {
    let mut response = empty(status).map(|_| body.into());
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

/// Builds a response without a body.
pub fn empty(status: StatusCode) -> Response {
    let mut response = Response::default();
    *response.status_mut() = status;
    response
}

/// Builds the error that the APIs of Kafka's ecosystem share: `{"error_code": <status>, "message": ...}`.
pub fn error(status: StatusCode, content_type: &'static str, message: &str) -> Response {
    response(status, content_type, error_body(status, message))
}

pub(crate) fn error_body(status: StatusCode, message: &str) -> String {
    serde_json::json!({ "error_code": status.as_u16(), "message": message }).to_string()
}

/// Gives a response the status 101, and hands its connection to `speak` once it is written. The caller sets the headers.
/// The connection still counts against the limits, and `speak` is dropped when the server has stopped.
pub fn upgrade<Speaking>(response: &mut Response, speak: impl FnOnce(Stream) -> Speaking + Send + 'static)
where
    Speaking: Future<Output = ()> + Send + 'static,
{
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    Once::<Upgrade>::put(response, Box::new(|stream| speak(stream).boxed()));
}

/// Returns a receiver that succeeds once the socket has taken the whole response, and fails if that never happens.
pub fn when_written(response: &mut Response) -> oneshot::Receiver<()> {
    let (sender, receiver) = oneshot::channel::<()>();
    Once::put(response, sender);
    receiver
}

impl Request {
    /// Returns the decoded segments of the path, without empty ones.
    pub fn segments(&self) -> Vec<String> {
        let segments = self.uri.path().split('/').filter(|segment| !segment.is_empty());
        segments.map(|segment| percent_decode_str(segment).decode_utf8_lossy().into_owned()).collect()
    }

    /// Returns the decoded parameters of the query, in order.
    pub fn query(&self) -> Vec<(String, String)> {
        form_urlencoded::parse(self.uri.query().unwrap_or_default().as_bytes()).into_owned().collect()
    }

    /// Returns the first value of a header, unless it is missing or not ASCII.
    pub fn header(&self, name: impl AsHeaderName) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }
}

impl Body {
    /// Creates a body from a stream of chunks.
    pub fn stream(chunks: impl futures::Stream<Item = Bytes> + Send + 'static) -> Body {
        Body::Stream(chunks.map(Ok).boxed())
    }

    /// Reads the whole body.
    ///
    /// # Errors
    /// If a stream fails or has more than `bytes_max` bytes.
    pub async fn collect(self, bytes_max: usize) -> std::io::Result<Bytes> {
        let mut chunks = match self {
            Body::Whole(bytes) => return Ok(bytes),
            Body::Stream(chunks) => chunks,
        };
        let mut whole = Vec::new();
        while let Some(chunk) = chunks.next().await.transpose()? {
            if bytes_max < whole.len() + chunk.len() {
                return Err(std::io::Error::other(format!("the body has more than {bytes_max} bytes")));
            }
            whole.extend_from_slice(&chunk);
        }
        Ok(whole.into())
    }
}

impl Default for Body {
    fn default() -> Body {
        Body::Whole(Bytes::new())
    }
}

impl<T: Into<Bytes>> From<T> for Body {
    fn from(bytes: T) -> Body {
        Body::Whole(bytes.into())
    }
}

impl fmt::Debug for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Body::Whole(bytes) => write!(f, "Whole({} bytes)", bytes.len()),
            Body::Stream(_) => f.write_str("Stream"),
        }
    }
}

impl<T: Send + 'static> Once<T> {
    fn put(response: &mut Response, value: T) {
        response.extensions_mut().insert(Once(Arc::new(Mutex::new(Some(value)))));
    }

    pub(crate) fn take(response: &mut Response) -> Option<T> {
        response.extensions_mut().remove::<Once<T>>().and_then(|once| once.0.lock().take())
    }
}

impl<T> Clone for Once<T> {
    fn clone(&self) -> Once<T> {
        Once(Arc::clone(&self.0))
    }
}

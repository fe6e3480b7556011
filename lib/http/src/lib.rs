//! The HTTP/1.1 server of the bridge, the registry and the native Connect worker, with what surrounds it in a program.
//!
//! A handler gets a [`Request`] whose body has arrived completely, and returns a [`Response`], which may be a stream or
//! an [`upgrade`]. Everything that depends on the speed of a client is bounded here by [`Limits`]. Deliberately not
//! here: routes, which handlers match on [`Request::segments`].
//!
//! Reading order: `message`, `limits`, `server`, `connection`, `exchange`, `stream`, `connection_set`; then `tls`, `cors`,
//! `counters`, [`fair`], [`login`] and `peers`; and for a whole program [`program`], `keys` and [`management`].
//!
//! ```no_run
//! use ottla_http::{Request, Server, StatusCode, Stop, bind, response};
//!
//! # async fn example() -> anyhow::Result<()> {
//! let greet = |request: Request| async move { response(StatusCode::OK, "text/plain", request.segments().join(" ")) };
//! Server::default().serve(bind(Some("127.0.0.1"), 8080)?, Stop::default(), greet).await;
//! # Ok(())
//! # }
//! ```

mod connection;
mod connection_set;
mod cors;
mod counters;
mod exchange;
pub mod fair;
mod keys;
mod limits;
pub mod login;
pub mod management;
mod message;
mod peers;
pub mod program;
mod server;
mod stream;
mod tls;

pub use bytes::Bytes;
pub use hyper::header::{self, HeaderMap, HeaderValue};
pub use hyper::{Method, StatusCode, Uri};
pub use ottla_cgroup::budget;
pub use ottla_config::Properties;
pub use ottla_config::broker::tls::ClientAuth;
pub use ottla_endpoint::Endpoint;
pub use ottla_http_client::set_resolver;

pub use crate::cors::Cors;
pub use crate::counters::Counters;
pub use crate::keys::Keys;
pub use crate::limits::Limits;
pub use crate::message::{Body, Request, Response, Route, empty, error, response, upgrade, when_written};
pub use crate::peers::{ForwardError, Origin, Peers};
pub use crate::server::{Server, Stop, bind};
pub use crate::stream::Stream;
pub use crate::tls::{Tls, TlsSettings};

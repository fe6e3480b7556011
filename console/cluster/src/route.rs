//! A route takes a [`Call`], and returns a [`Reply`] or a [`Problem`].
//!
//! ```no_run
//! use ottla_console_cluster::{Call, Page, Problem, Reply, Verb};
//!
//! async fn route(call: &Call) -> Result<Reply, Problem> {
//!     match (call.verb, call.path().as_slice()) {
//!         (Verb::Get, []) => {
//!             let (view, window) = (call.view().await?, call.window(&["name", "partitions"])?);
//!             let topics = view.topics().filter(|topic| window.admits(&topic.name)).collect();
//!             let page: Page<String> = match window.sort {
//!                 "partitions" => window.page_by_key(topics, |topic| topic.partitions.len()),
//!                 _ => window.page_by_key(topics, |topic| topic.name.clone()),
//!             }
//!             .map(|topic| topic.name.to_string());
//!             Ok(Reply::json(&page))
//!         }
//!         _ => Err(call.unknown()),
//!     }
//! }
//! ```

use std::str::FromStr;
use std::sync::Arc;

use futures::stream::BoxStream;
use futures::{Stream, StreamExt};
use ottla_http::{Body, Bytes, HeaderValue, Method, Request, Response, StatusCode, header};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{Cluster, Problem, View, Visitor, Zone};

pub(crate) const JSON: &str = "application/json";

/// The header in which the page names its time zone, such as `Europe/Prague`.
const ZONE_HEADER: &str = "x-ottla-zone";

/// A request of a visitor who is logged in, for `/api/clusters/<cluster>/<screen>/<path>`.
#[derive(Clone)]
pub struct Call {
    /// The method.
    pub verb: Verb,
    /// The screen, such as `topics`.
    pub screen: String,
    /// The cluster.
    pub cluster: Arc<Cluster>,
    /// The visitor.
    pub visitor: Arc<Visitor>,
    /// The time zone in which the visitor types times.
    pub zone: Zone,
    path: Vec<String>,
    query: Vec<(String, String)>,
    body: Bytes,
}

/// The methods of routes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verb {
    /// Reads, and never changes anything.
    Get,
    /// Carries JSON.
    Post,
}

/// The result of a route. A stream is dropped when the visitor disconnects.
pub enum Reply {
    /// A JSON document.
    Json(Vec<u8>),
    /// JSON documents, each followed by a line break.
    Lines(BoxStream<'static, Bytes>),
    /// Server-sent events, already framed.
    Events(BoxStream<'static, Bytes>),
    /// A file to save. The browser never displays it.
    Download {
        /// The suggested name.
        name: String,
        /// The content.
        body: Body,
    },
}

impl Call {
    /// Reads a request. `segments` are those of the path after the cluster's name.
    ///
    /// # Errors
    /// If the method is neither GET nor POST, or the time zone is unknown.
    pub fn new(
        request: &Request,
        segments: &[String],
        cluster: Arc<Cluster>,
        visitor: Arc<Visitor>,
    ) -> Result<Call, Problem> {
        let verb = match request.method {
            Method::GET => Verb::Get,
            Method::POST => Verb::Post,
            ref other => {
                let answer = format!("The method must be GET or POST; got {other}.");
                return Err(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "answer", answer, "Use one of the two."));
            }
        };
        let zone = request.header(ZONE_HEADER).map(Zone::named).transpose()?.unwrap_or_default();
        let (screen, path) = segments.split_first().map(|(one, rest)| (one.clone(), rest.to_vec())).unwrap_or_default();
        Ok(Call { verb, screen, cluster, visitor, zone, path, query: request.query(), body: request.body.clone() })
    }

    /// Returns whether this is the step of an action that makes its change.
    pub fn is_applying(&self) -> bool {
        #[derive(serde::Deserialize)]
        struct Head {
            step: crate::Step,
        }
        serde_json::from_slice::<Head>(&self.body).is_ok_and(|head| head.step == crate::Step::Apply)
    }

    /// Returns the decoded segments of the path after the screen.
    pub fn path(&self) -> Vec<&str> {
        self.path.iter().map(String::as_str).collect()
    }

    /// Returns a parameter of the query, unless it is missing or empty.
    pub fn query(&self, name: &str) -> Option<&str> {
        self.query.iter().find(|(key, value)| key == name && !value.is_empty()).map(|(_, value)| value.as_str())
    }

    /// Returns a parameter that must be there.
    ///
    /// # Errors
    /// If it is missing or empty.
    pub fn required(&self, name: &str) -> Result<&str, Problem> {
        self.query(name).ok_or_else(|| Problem::invalid(name, "must be given", "", "Add it to the address."))
    }

    /// Returns a parameter that is a whole number.
    ///
    /// # Errors
    /// If it is something else, or out of the type's range.
    pub fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Problem> {
        let invalid = |text| Problem::invalid(name, "must be a whole number in range", text, "Correct the address.");
        self.query(name).map(|text| text.parse().map_err(|_| invalid(text))).transpose()
    }

    /// Returns the body.
    ///
    /// # Errors
    /// If it is not JSON of this type.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        serde_json::from_slice(&self.body).map_err(|error| {
            let answer = format!("Its body is not the expected JSON: {error}.");
            Problem::new(StatusCode::BAD_REQUEST, "read the request", answer, "Reload the page, and try again.")
        })
    }

    /// Returns the latest image of the cluster, as far as the visitor may see it. It may be stale, and then says so.
    ///
    /// # Errors
    /// If the cluster has never answered the console or the visitor.
    pub async fn view(&self) -> Result<View, Problem> {
        self.cluster.view(&self.visitor).await
    }

    /// Like [`Call::view`]. If the topic is missing, it first observes the cluster again, since the topic may be new.
    ///
    /// # Errors
    /// As for [`Call::view`].
    pub async fn view_with_topic(&self, name: &str) -> Result<View, Problem> {
        let view = self.view().await?;
        if view.topic(name).is_ok() || view.freshness().problem.is_some() {
            return Ok(view);
        }
        self.cluster.look_again().await;
        self.view().await
    }

    /// Returns the problem for a path that no route matches.
    pub fn unknown(&self) -> Problem {
        let answer = format!("There is no route {}/{}.", self.screen, self.path.join("/"));
        Problem::new(StatusCode::NOT_FOUND, "answer", answer, "Reload the page: the console may have been upgraded.")
    }
}

impl Reply {
    /// Returns a JSON document.
    pub fn json(value: &impl Serialize) -> Reply {
        Reply::Json(Reply::encode(value))
    }

    /// Returns a stream of JSON lines.
    pub fn lines<T: Serialize>(values: impl Stream<Item = T> + Send + 'static) -> Reply {
        let line = |value: T| {
            let mut line = Reply::encode(&value);
            line.push(b'\n');
            Bytes::from(line)
        };
        Reply::Lines(values.map(line).boxed())
    }

    /// Returns the HTTP response.
    pub fn into_response(self) -> Response {
        let ok = |content_type, body: Body| ottla_http::response(StatusCode::OK, content_type, body);
        let stream = |content_type, chunks| {
            let mut response = ok(content_type, Body::stream(chunks));
            // Otherwise nginx holds a stream back until its buffer is full.
            response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
            response
        };
        match self {
            Reply::Json(bytes) => ok(JSON, bytes.into()),
            Reply::Lines(lines) => stream("application/x-ndjson", lines),
            Reply::Events(events) => stream("text/event-stream", events),
            Reply::Download { name, body } => {
                let name = name.replace(|one: char| !one.is_ascii_alphanumeric() && !"._-".contains(one), "_");
                let disposition = HeaderValue::from_str(&format!("attachment; filename=\"{name}\""));
                let mut response = ok("application/octet-stream", body);
                response.headers_mut().insert(header::CONTENT_DISPOSITION, disposition.expect("the name is ASCII"));
                response
            }
        }
    }

    pub(crate) fn encode(value: &impl Serialize) -> Vec<u8> {
        serde_json::to_vec(value).expect("the keys of a reply's maps are strings or numbers")
    }
}

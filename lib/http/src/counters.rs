//! The counters of a server, and their rows on a page of metrics. No label has a value that a client chooses.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use hyper::{Method, StatusCode};
use ottla_metrics::Page;
use parking_lot::Mutex;

use crate::limits::Limits;

const METHODS: [&str; 7] = ["GET", "POST", "PUT", "DELETE", "HEAD", "OPTIONS", "PATCH"];

/// The counters of one or more listeners.
#[derive(Debug, Default)]
pub struct Counters {
    pub(crate) connections: AtomicU64,
    pub(crate) active_requests: AtomicU64,
    pub(crate) bytes_read: AtomicU64,
    pub(crate) bytes_written: AtomicU64,
    /// By status, method and route.
    requests: Mutex<BTreeMap<(u16, &'static str, &'static str), u64>>,
    limits: [AtomicU64; Limit::ALL.len()],
}

/// A limit that a client can hit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Limit {
    Connections,
    HeadBytes,
    BodyBytes,
    BufferedBytes,
    IdleTime,
    HeadTime,
    BodyTime,
    WriteStall,
}

impl Counters {
    /// Adds these metrics, each after `prefix`: `_active_connections`, `_active_requests`, `_bytes_read_total`,
    /// `_bytes_written_total`, `_requests_total{code, method, path}` and `_limit_hits_total{limit}`.
    pub fn add_to(&self, page: &mut Page, prefix: &str) {
        for (name, value) in [
            ("active_connections", &self.connections),
            ("active_requests", &self.active_requests),
            ("bytes_read_total", &self.bytes_read),
            ("bytes_written_total", &self.bytes_written),
        ] {
            page.add(&format!("{prefix}_{name}"), &[], value.load(Relaxed));
        }
        let requests = self.requests.lock().clone();
        for ((status, method, route), count) in requests {
            page.add(&format!("{prefix}_requests_total"), &[&status.to_string(), method, route], count);
        }
        for (limit, name) in Limit::ALL {
            page.add(&format!("{prefix}_limit_hits_total"), &[name], self.limits[limit as usize].load(Relaxed));
        }
    }

    /// Returns the number of open connections.
    pub fn connections(&self) -> u64 {
        self.connections.load(Relaxed)
    }

    pub(crate) fn on_response(&self, status: StatusCode, method: &Method, route: &'static str) {
        let method = METHODS.into_iter().find(|known| *known == method.as_str()).unwrap_or("OTHER");
        *self.requests.lock().entry((status.as_u16(), method, route)).or_default() += 1;
    }

    /// Counts a hit, and returns the new count.
    pub(crate) fn on_limit(&self, limit: Limit) -> u64 {
        self.limits[limit as usize].fetch_add(1, Relaxed) + 1
    }
}

impl Limit {
    const ALL: [(Limit, &str); 8] = [
        (Limit::Connections, "connections"),
        (Limit::HeadBytes, "head_bytes"),
        (Limit::BodyBytes, "body_bytes"),
        (Limit::BufferedBytes, "buffered_bytes"),
        (Limit::IdleTime, "idle_time"),
        (Limit::HeadTime, "head_time"),
        (Limit::BodyTime, "body_time"),
        (Limit::WriteStall, "write_stall"),
    ];

    /// Returns the status of a request that hits this limit.
    pub(crate) fn status(self) -> StatusCode {
        match self {
            Limit::Connections | Limit::BufferedBytes => StatusCode::SERVICE_UNAVAILABLE,
            Limit::HeadBytes => StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            Limit::BodyBytes => StatusCode::PAYLOAD_TOO_LARGE,
            Limit::IdleTime | Limit::HeadTime | Limit::BodyTime | Limit::WriteStall => StatusCode::REQUEST_TIMEOUT,
        }
    }

    /// Returns the rule with its value.
    pub(crate) fn describe(self, limits: &Limits) -> String {
        match self {
            Limit::Connections => format!("at most {} connections may be open", limits.connections_max),
            Limit::HeadBytes => {
                format!("the request line and the headers must have at most {} bytes", limits.head_bytes_max)
            }
            Limit::BodyBytes => format!("the body must have at most {} bytes", limits.body_bytes_max),
            Limit::BufferedBytes => format!(
                "the requests and responses in progress may hold at most {} bytes; try again later",
                limits.buffered_bytes_max
            ),
            Limit::IdleTime => format!("a connection may be idle for at most {:?}", limits.idle_time_max),
            Limit::HeadTime => format!("the headers must arrive within {:?}", limits.head_time_max),
            Limit::BodyTime => format!("the body must arrive within {:?}", limits.body_time_max),
            Limit::WriteStall => format!("a response must be read within {:?}", limits.write_stall_max),
        }
    }
}

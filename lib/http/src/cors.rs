//! Cross-origin requests of browsers, answered as Strimzi's bridge does: 204 for a preflight, 403 for a foreign origin.

use anyhow::{Context, Result};
use futures::future::BoxFuture;
use hyper::header::{
    ACCESS_CONTROL_ALLOW_HEADERS, ACCESS_CONTROL_ALLOW_METHODS, ACCESS_CONTROL_ALLOW_ORIGIN,
    ACCESS_CONTROL_REQUEST_METHOD, HeaderValue, ORIGIN, VARY,
};
use hyper::{Method, StatusCode};
use regex_lite::Regex;

use crate::message::{Request, Response, empty, error};

/// The origins, methods and headers that browsers may use.
#[derive(Debug)]
pub struct Cors {
    origins: Vec<Allowed>,
    methods: HeaderValue,
    headers: HeaderValue,
}

#[derive(Debug)]
enum Allowed {
    Any,
    Exactly(String),
    Matching(Regex),
}

impl Cors {
    /// Reads three lists separated by commas. An origin is `*`, a plain origin, or a regular expression.
    ///
    /// # Errors
    /// If a regular expression is invalid, or a list cannot be sent as a header.
    pub fn new(origins: &str, methods: &str, headers: &str) -> Result<Cors> {
        let allowed = |text: &str| match text {
            "*" => Ok(Allowed::Any),
            // As a pattern, the dots of a host name would also match other hosts.
            _ if text.chars().all(|one| one.is_ascii_alphanumeric() || ":/.-_".contains(one)) => {
                Ok(Allowed::Exactly(text.to_owned()))
            }
            _ => Regex::new(&format!("^(?:{text})$"))
                .map(Allowed::Matching)
                .with_context(|| format!("an origin must be *, a URL or a regular expression (got {text:?})")),
        };
        let header = |list: &str| HeaderValue::from_str(list).with_context(|| format!("cannot send {list:?}"));
        let origins = origins.split(',').map(str::trim).filter(|text| !text.is_empty()).map(allowed);
        Ok(Cors { origins: origins.collect::<Result<_>>()?, methods: header(methods)?, headers: header(headers)? })
    }

    /// Returns whether `*` is among the origins. Browsers then send no credentials, except with a WebSocket.
    pub fn allows_any(&self) -> bool {
        self.origins.iter().any(|allowed| matches!(allowed, Allowed::Any))
    }

    /// Answers a preflight or a foreign origin, and passes other requests to the handler.
    pub(crate) async fn apply(
        &self,
        request: Request,
        error_type: &'static str,
        handler: &(impl Fn(Request) -> BoxFuture<'static, Response> + Sync),
    ) -> Response {
        let Some(origin) = request.headers.get(ORIGIN).cloned() else { return handler(request).await };
        let text = origin.to_str().unwrap_or_default();
        let allowed = self.origins.iter().find_map(|allowed| match allowed {
            Allowed::Any => Some(HeaderValue::from_static("*")),
            Allowed::Exactly(exact) => exact.eq_ignore_ascii_case(text).then(|| origin.clone()),
            Allowed::Matching(pattern) => pattern.is_match(text).then(|| origin.clone()),
        });
        let Some(allowed) = allowed else {
            return error(
                StatusCode::FORBIDDEN,
                error_type,
                &format!("Origin: must be an allowed origin (got {text:?})"),
            );
        };
        let is_preflight =
            request.method == Method::OPTIONS && request.headers.contains_key(ACCESS_CONTROL_REQUEST_METHOD);
        let mut response = if is_preflight { empty(StatusCode::NO_CONTENT) } else { handler(request).await };
        let headers = response.headers_mut();
        if is_preflight {
            headers.insert(ACCESS_CONTROL_ALLOW_METHODS, self.methods.clone());
            headers.insert(ACCESS_CONTROL_ALLOW_HEADERS, self.headers.clone());
        }
        headers.insert(ACCESS_CONTROL_ALLOW_ORIGIN, allowed);
        headers.append(VARY, HeaderValue::from_static("origin"));
        response
    }
}

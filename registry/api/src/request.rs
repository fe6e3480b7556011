//! From the head of an HTTP request to a [`Call`]: the route, its parameters, and the media type of the response. The
//! request's body is read later, as a [`Body`].

use percent_encoding::percent_decode_str;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use crate::response::{Code, Failure, MEDIA_TYPES, Response, excerpt};
use crate::routes::{Kind, ROUTES, Route};

/// The number of names and values in a body, of which 1,000 references need 7,000. As a tree, small values take up to a
/// hundred times the memory of their text.
const PARTS_MAX: usize = 65_536;

/// The head of an HTTP request.
#[derive(Clone, Copy, Debug, Default)]
pub struct Request<'a> {
    /// The method.
    pub method: &'a str,
    /// The path, still percent-encoded.
    pub path: &'a str,
    /// The query without its `?`, still percent-encoded.
    pub query: &'a str,
    /// The header `Content-Type`.
    pub content_type: Option<&'a str>,
    /// The header `Accept`.
    pub accept: Option<&'a str>,
}

/// A request for an endpoint that exists.
#[derive(Clone, Debug)]
pub struct Call {
    pub(crate) route: &'static Route,
    /// The context that a path prefix `/contexts/{context}` names.
    pub(crate) context: Option<String>,
    /// The media type of the response.
    pub(crate) media_type: &'static str,
    parameters: Vec<(&'static str, String)>,
    query: Vec<(String, String)>,
}

/// The JSON object in a request. Unknown fields are ignored, because clients send those of newer registries.
pub(crate) struct Body(pub(crate) Map<String, Value>);

/// Finds the endpoint of a request.
///
/// # Errors
/// The response to send, if there is no such endpoint or the request's media types do not fit it.
pub fn route(request: &Request<'_>) -> Result<Call, Response> {
    let mut segments = decode_path(request.path)?;
    let context = if 2 < segments.len() && segments[0] == "contexts" {
        let context = context_name(&segments[1])?;
        segments.drain(..2);
        Some(context)
    } else {
        None
    };
    let route = find_route(request.method, &segments)?;
    // Health checks send any Accept header, and read only the status.
    let media_type = negotiate(request.accept).or((route.kind == Kind::Public).then_some(MEDIA_TYPES[0]));
    let media_type = media_type.ok_or_else(|| Response::error(Code::NotAcceptable, "HTTP 406 Not Acceptable"))?;
    if route.body.is_some() && !request.content_type.is_none_or(is_readable) {
        return Err(Response::error(Code::UnsupportedMediaType, "HTTP 415 Unsupported Media Type"));
    }
    let named = |(part, segment): (&'static str, String)| Some((part.strip_prefix('{')?.strip_suffix('}')?, segment));
    let parameters = route.parts().zip(segments).filter_map(named).collect();
    let query = form_urlencoded::parse(request.query.as_bytes()).into_owned().collect();
    Ok(Call { route, context, media_type, parameters, query })
}

impl Call {
    /// Returns the path with placeholders, such as `/schemas/ids/{id}`, as a label for metrics.
    pub fn template(&self) -> &'static str {
        self.route.template
    }

    /// Returns whether the call can change the registry.
    pub fn may_write(&self) -> bool {
        self.route.kind == Kind::Write
    }

    /// Returns whether the call parses schemas or walks the state, so that it should not run on a thread that does I/O.
    pub fn may_be_slow(&self) -> bool {
        matches!(self.route.kind, Kind::Search | Kind::Write) || self.value("format").is_some()
    }

    /// Returns whether the call needs no login. Its response reveals nothing about schemas.
    pub fn is_public(&self) -> bool {
        self.route.kind == Kind::Public
    }

    /// Returns a parameter of the path.
    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.iter().find(|(key, _)| *key == name).map(|(_, value)| value.as_str())
    }

    /// Returns all values of a query parameter. A route only has the parameters that its OpenAPI document lists.
    pub(crate) fn values(&self, name: &'static str) -> impl Iterator<Item = &str> {
        let query = if self.route.query.contains(&name) { self.query.as_slice() } else { &[] };
        query.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Returns the first value of a query parameter, unless it is empty.
    pub(crate) fn value(&self, name: &'static str) -> Option<&str> {
        self.values(name).next().filter(|value| !value.is_empty())
    }

    pub(crate) fn flag(&self, name: &'static str) -> bool {
        self.value(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    /// Returns the items that `offset` and `limit` select, and at most `count_max` of them.
    pub(crate) fn page<T>(&self, items: impl IntoIterator<Item = T>, count_max: usize) -> Result<Vec<T>, Failure> {
        let invalid = |name: &str, rule: &str, text: &str| {
            Code::BadRequest.because(format!("{name}: must be {rule}; got {:?}", excerpt(text)))
        };
        let offset = match self.value("offset") {
            Some(text) => text.parse().map_err(|_| invalid("offset", "an integer that is not negative", text))?,
            None => 0,
        };
        let limit: i64 = match self.value("limit") {
            Some(text) => text.parse().map_err(|_| invalid("limit", "an integer", text))?,
            None => -1,
        };
        let limit = usize::try_from(limit).ok().filter(|&limit| 0 < limit).unwrap_or(count_max);
        Ok(items.into_iter().skip(offset).take(limit.min(count_max)).collect())
    }

    /// Returns the version number in the path, or `None` for the latest version.
    pub(crate) fn version(&self) -> Result<Option<i32>, Failure> {
        let text = self.parameter("version").expect("the route has a version");
        match text.trim().parse() {
            Ok(number @ 1..) => Ok(Some(number)),
            Ok(-1) => Ok(None),
            _ if text.trim().eq_ignore_ascii_case("latest") => Ok(None),
            _ => Err(Code::InvalidVersion.because(format!(
                "The specified version '{}' is not a valid version id. \
                 Allowed values are between [1, 2^31-1] and the string \"latest\"",
                excerpt(text)
            ))),
        }
    }
}

impl Body {
    pub(crate) fn parse(bytes: &[u8]) -> Result<Body, Failure> {
        let text = ottla_text::unmarked(if bytes.is_empty() { b"null" } else { bytes });
        let text =
            text.map_err(|why| Code::BadRequest.because(format!("The request body is not valid JSON: {why}")))?;
        if PARTS_MAX < count_parts(&text) {
            return Err(Code::BadRequest.because(format!(
                "The request body exceeds the limit of {PARTS_MAX} JSON names and values; send less metadata or fewer rules"
            )));
        }
        match serde_json::from_slice(&text) {
            Ok(Value::Object(fields)) => Ok(Body(fields)),
            Ok(other) => {
                let found = excerpt(&other.to_string());
                Err(Code::Unprocessable.because(format!("The request body must be a JSON object; got {found}")))
            }
            Err(error) => Err(Code::BadRequest.because(format!("The request body is not valid JSON: {error}"))),
        }
    }

    /// Removes a field and returns its value. `code` is the error for a value of the wrong shape.
    pub(crate) fn take<T: DeserializeOwned>(&mut self, name: &str, code: Code) -> Result<Option<T>, Failure> {
        let value = self.0.remove(name).unwrap_or_default();
        serde_json::from_value(value).map_err(|error| code.because(format!("{name}: {}", excerpt(&error.to_string()))))
    }

    /// Applies a field to a setting: a value replaces the setting, `null` removes it, and a missing field leaves it.
    pub(crate) fn update<T: DeserializeOwned>(
        &mut self,
        name: &str,
        code: Code,
        setting: &mut Option<T>,
    ) -> Result<(), Failure> {
        if self.0.contains_key(name) {
            *setting = self.take(name, code)?;
        }
        Ok(())
    }
}

/// Counts the names and values in JSON text, by the signs that follow them.
fn count_parts(text: &[u8]) -> usize {
    let (mut count, mut is_in_string, mut bytes) = (0, false, text.iter());
    while let Some(byte) = bytes.next() {
        match byte {
            b'"' => is_in_string = !is_in_string,
            b'\\' => _ = bytes.next(),
            b',' | b':' | b']' | b'}' if !is_in_string => count += 1,
            _ => {}
        }
    }
    count
}

/// Returns the context that a path names. Its leading dot and the colons around it are optional.
pub(crate) fn context_name(segment: &str) -> Result<String, Failure> {
    let name = segment.strip_prefix(':').unwrap_or(segment);
    let name = name.strip_suffix(':').unwrap_or(name);
    if name.contains(':') {
        return Err(Code::BadRequest.because(format!("context: must not contain a colon; got {:?}", excerpt(name))));
    }
    Ok(format!(".{}", name.strip_prefix('.').unwrap_or(name)))
}

fn decode_path(path: &str) -> Result<Vec<String>, Failure> {
    let decode = |segment: &str| match percent_decode_str(segment).decode_utf8() {
        Ok(text) => Ok(text.into_owned()),
        Err(_) => Err(Code::BadRequest.because(format!("path: must be UTF-8; got {:?}", excerpt(segment)))),
    };
    path.split('/').filter(|segment| !segment.is_empty()).map(decode).collect()
}

fn find_route(method: &str, segments: &[String]) -> Result<&'static Route, Response> {
    let matches = |route: &&Route| {
        let mut parts = route.parts();
        let mut fits = |segment: &String| parts.next().is_some_and(|part| part.starts_with('{') || part == segment);
        segments.iter().all(&mut fits) && parts.next().is_none()
    };
    let wanted = if method == "HEAD" { "GET" } else { method };
    if let Some(route) = ROUTES.iter().filter(|route| route.method == wanted).find(matches) {
        return Ok(route);
    }
    let methods: Vec<&str> = ROUTES.iter().filter(matches).map(|route| route.method).collect();
    if methods.is_empty() {
        // Serializers probe for newer endpoints, and fall back only after a 404.
        return Err(Response::error(Code::NotFound, "HTTP 404 Not Found"));
    }
    let response = match method {
        "OPTIONS" => Response::empty(),
        _ => Response::error(Code::MethodNotAllowed, "HTTP 405 Method Not Allowed"),
    };
    Err(Response { allow: Some(methods.join(", ")), ..response })
}

/// Returns the media type that an `Accept` header prefers.
fn negotiate(accept: Option<&str>) -> Option<&'static str> {
    let Some(accept) = accept.filter(|accept| !accept.trim().is_empty()) else { return Some(MEDIA_TYPES[0]) };
    let mut best = (0.0, None);
    for media_type in MEDIA_TYPES {
        for range in accept.split(',') {
            let mut parts = range.split(';').map(str::trim);
            let name = parts.next().unwrap_or_default();
            let is_wildcard = name.starts_with('*') || name.eq_ignore_ascii_case("application/*");
            let quality = parts.find_map(|part| part.strip_prefix("q=")?.parse::<f32>().ok()).unwrap_or(1.0);
            if (is_wildcard || name.eq_ignore_ascii_case(media_type)) && best.0 < quality {
                best = (quality, Some(media_type));
            }
        }
    }
    best.1
}

fn is_readable(content_type: &str) -> bool {
    let name = content_type.split(';').next().unwrap_or_default().trim();
    MEDIA_TYPES.iter().chain(&["application/octet-stream", ""]).any(|known| name.eq_ignore_ascii_case(known))
}

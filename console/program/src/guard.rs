//! Keeps other sites out: checks where a request comes from, and tells the browser what the page may do.
//!
//! A page of another origin cannot set our header without a CORS preflight, which is never granted. A name that an
//! attacker has pointed at a loopback address (DNS rebinding) is the same origin to the browser, so it is refused by `Host`.

use std::net::IpAddr;

use ottla_http::{HeaderValue, Method, Request, Response, header};

use crate::config::Config;

/// The header that every POST of the page has.
const OWN_HEADER: &str = "x-ottla-console";
/// The path to which browsers report violations. They send it without our header.
pub(crate) const REPORT_PATH: &str = "/api/csp-report";
/// The page has no inline script or style, so the policy needs no nonce.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; img-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; report-uri /api/csp-report";
const HEADERS: [(&str, &str); 5] = [
    ("content-security-policy", POLICY),
    ("x-content-type-options", "nosniff"),
    // Addresses hold search terms.
    ("referrer-policy", "no-referrer"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
];

/// Returns whether a host, given without a port, is this machine for every browser.
pub(crate) fn is_loopback(host: &str) -> bool {
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    host.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

/// Splits `host[:port]`.
pub(crate) fn split_authority(authority: &str) -> (&str, Option<u16>) {
    match authority.rsplit_once(':').map(|(host, port)| (host, port.parse())) {
        Some((host, Ok(port))) => (host, Some(port)),
        _ => (authority, None),
    }
}

/// Returns whether the console answers to the name in a request's `Host`. Any port is accepted, because it may be forwarded.
pub(crate) fn is_own_host(config: &Config, request: &Request) -> bool {
    let (host, _) = split_authority(request.header(header::HOST).unwrap_or_default());
    match &config.public_url {
        _ if is_loopback(host) => true,
        Some(url) => url.host.eq_ignore_ascii_case(host),
        // With TLS the browser has checked the name against the certificate.
        None => request.is_tls,
    }
}

/// Checks that a request to the API comes from the console's own page, or from a program. The error is the broken rule.
pub(crate) fn check_origin(request: &Request) -> Result<(), &'static str> {
    // "none" is an address that the visitor has typed or bookmarked.
    if request.header("sec-fetch-site").is_some_and(|site| site != "same-origin" && site != "none") {
        return Err("The request comes from another site.");
    }
    if request.method == Method::GET {
        return Ok(());
    }
    let media_type = request.header(header::CONTENT_TYPE).and_then(|text| text.split(';').next()).map(str::trim);
    match request.method == Method::POST && media_type == Some("application/json") {
        true if request.headers.contains_key(OWN_HEADER) => Ok(()),
        _ => Err("A request is a GET, or a POST with JSON and the header X-Ottla-Console."),
    }
}

/// Adds the headers that every response has. A response is not stored unless it says otherwise.
pub(crate) fn protect(response: &mut Response) {
    let headers = response.headers_mut();
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::config::tests::read;

    pub(crate) fn request(method: Method, headers: &[(&'static str, &str)]) -> Request {
        Request {
            method,
            uri: "/api/session".parse().unwrap(),
            headers: headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect(),
            body: ottla_http::Bytes::new(),
            client: ([127, 0, 0, 1], 1).into(),
            is_tls: false,
            subject: None,
        }
    }

    #[test]
    fn a_name_that_only_resolves_to_loopback_is_refused() {
        let (local, public) = (read("").unwrap(), read("login=password\npublic.url=https://Console.example").unwrap());
        for (host, expected) in [
            ("localhost:9000", [true, true]),
            ("127.0.0.1", [true, true]),
            ("[::1]:8080", [true, true]),
            ("[::1]", [true, true]),
            ("console.example", [false, true]),
            ("evil.example:8080", [false, false]),
            ("localhost.evil.example", [false, false]),
            ("127.0.0.1.evil.example", [false, false]),
            ("", [false, false]),
        ] {
            let request = request(Method::GET, &[("host", host)]);
            assert_eq!([&local, &public].map(|config| is_own_host(config, &request)), expected, "{host}");
        }
    }

    #[test]
    fn only_the_own_page_or_a_program_may_call_the_api() {
        let (json, own) = (("content-type", "application/json; charset=utf-8"), (OWN_HEADER, "1"));
        let site = |site| ("sec-fetch-site", site);
        for (method, headers, is_allowed) in [
            (Method::POST, &[json, own, site("same-origin")][..], true),
            (Method::POST, &[json, own], true),
            (Method::GET, &[site("none")], true),
            (Method::POST, &[json], false),
            (Method::POST, &[("content-type", "text/plain"), own], false),
            // Another port of the same host is the same site.
            (Method::POST, &[json, own, site("same-site")], false),
            (Method::GET, &[site("cross-site")], false),
            (Method::DELETE, &[json, own], false),
            (Method::OPTIONS, &[], false),
        ] {
            assert_eq!(check_origin(&request(method.clone(), headers)).is_ok(), is_allowed, "{method} {headers:?}");
        }
    }
}

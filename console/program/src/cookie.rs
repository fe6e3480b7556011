//! The console's cookies, and the random secrets in them.

use std::time::Duration;

use aws_lc_rs::digest::{SHA256, SHA256_OUTPUT_LEN, digest};
use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use ottla_client::Secret;
use ottla_http::{HeaderValue, Request, Response, header};

use crate::config::Config;
use crate::guard::{is_loopback, split_authority};

/// The hash of a secret. Only hashes are stored, and they can be compared in variable time.
pub(crate) type Fingerprint = [u8; SHA256_OUTPUT_LEN];

/// A cookie of the console.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cookie {
    /// Identifies a session.
    Session,
    /// Ties the response of an identity provider to the browser that went there.
    Attempt,
    /// Shows that a user has logged in by password from this browser before. It grants nothing.
    Browser,
}

impl Cookie {
    pub(crate) fn read(self, config: &Config, request: &Request) -> Option<Secret> {
        let name = self.name(config, request);
        let lines = request.headers.get_all(header::COOKIE).into_iter();
        // Other sites of the domain may have set cookies with any bytes.
        let cookies = lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
        let mut pairs = cookies.filter_map(|pair| str::from_utf8(pair).ok()?.trim_ascii().split_once('='));
        pairs.find(|(key, _)| *key == name).map(|(_, value)| Secret::new(value))
    }

    /// Sets the cookie. Without a lifetime it lasts until the browser is closed.
    pub(crate) fn set(
        self,
        config: &Config,
        request: &Request,
        response: &mut Response,
        value: &str,
        lifetime: Option<Duration>,
    ) {
        let age = lifetime.map(|lifetime| format!("; Max-Age={}", lifetime.as_secs())).unwrap_or_default();
        // Safari drops a `Secure` cookie that arrives over HTTP, even from loopback.
        let secure = if is_plain_loopback(config, request) { "" } else { "; Secure" };
        let line = format!("{}={value}; Path=/; HttpOnly; SameSite=Lax{secure}{age}", self.name(config, request));
        let mut line = HeaderValue::try_from(line).expect("the name and the value are ASCII");
        line.set_sensitive(true);
        response.headers_mut().append(header::SET_COOKIE, line);
    }

    pub(crate) fn clear(self, config: &Config, request: &Request, response: &mut Response) {
        self.set(config, request, response, "", Some(Duration::ZERO));
    }

    /// Cookies are shared by all ports of a host, so the port in the name keeps two consoles apart.
    fn name(self, config: &Config, request: &Request) -> String {
        let prefix = if is_plain_loopback(config, request) { "" } else { "__Host-" };
        let (_, port) = split_authority(request.header(header::HOST).unwrap_or_default());
        let purpose = match self {
            Cookie::Session => "session",
            Cookie::Attempt => "attempt",
            Cookie::Browser => "browser",
        };
        format!("{prefix}ottla-{purpose}{}", port.map(|port| format!("-{port}")).unwrap_or_default())
    }
}

/// Returns 256 random bits as text that is safe in a cookie and in an address.
pub(crate) fn random_secret() -> Secret {
    let mut bytes = [0; 32];
    aws_lc_rs::rand::fill(&mut bytes).expect("the system has randomness");
    Secret::new(BASE64_URL_SAFE_NO_PAD.encode(bytes))
}

pub(crate) fn fingerprint(secret: &Secret) -> Fingerprint {
    digest(&SHA256, secret.reveal().as_bytes()).as_ref().try_into().expect("the length is that of SHA-256")
}

/// Returns whether the browser uses HTTP, which it does only on loopback. Elsewhere the console or a proxy provides TLS.
/// A proxy may put its loopback target into `Host`, so the public address counts too.
fn is_plain_loopback(config: &Config, request: &Request) -> bool {
    let is_proxied = config.public_url.as_ref().is_some_and(|url| url.is_tls);
    !request.is_tls && !is_proxied && is_loopback(split_authority(request.header(header::HOST).unwrap_or_default()).0)
}

#[cfg(test)]
mod tests {
    use ottla_http::Method;

    use super::*;
    use crate::config::tests::read;
    use crate::guard::tests::request;

    #[test]
    fn a_cookie_is_bound_to_its_host_wherever_browsers_allow_that() {
        let proxied = "login=password\npublic.url=https://console.example";
        for (settings, host, expected) in [
            ("", "console.example", "__Host-ottla-session=x; Path=/; HttpOnly; SameSite=Lax; Secure"),
            ("", "localhost:8080", "ottla-session-8080=x; Path=/; HttpOnly; SameSite=Lax"),
            (proxied, "localhost:8080", "__Host-ottla-session-8080=x; Path=/; HttpOnly; SameSite=Lax; Secure"),
        ] {
            let config = read(settings).unwrap();
            let mut response = Response::default();
            Cookie::Session.set(&config, &request(Method::POST, &[("host", host)]), &mut response, "x", None);
            assert_eq!(response.headers()[header::SET_COOKIE], expected);
            let sent = format!("ottla-session=planted; {}", expected.split(';').next().unwrap());
            let read = Cookie::Session.read(&config, &request(Method::GET, &[("host", host), ("cookie", &sent)]));
            assert_eq!(read, Some(Secret::new("x")));
        }
    }

    #[test]
    fn the_cookies_of_other_sites_neither_hide_nor_replace_the_session() {
        let sent = "city=Plze\u{148}; \u{2000}__Host-ottla-session=planted; __Host-ottla-session=x";
        let request = request(Method::GET, &[("host", "console.example"), ("cookie", sent)]);
        assert_eq!(Cookie::Session.read(&read("").unwrap(), &request), Some(Secret::new("x")));
    }
}

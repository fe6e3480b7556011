//! `http` and `https` URLs. They are displayed without their login and query, which often hold secrets.

use std::fmt;

use anyhow::{Context, Result, ensure};
use percent_encoding::percent_decode_str;
use url::Position;

use crate::credentials::Login;

/// An absolute URL. The inner type is hidden, because its `Display` and `Debug` print secrets.
#[derive(Clone)]
pub(crate) struct Url(url::Url);

impl Url {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        Self::parse_any_scheme(text)?.require_http()
    }

    pub(crate) fn parse_any_scheme(text: &str) -> Result<Self> {
        // The parser skips line breaks, but curl's configuration gets the original text.
        let is_one_word = !text.contains(|letter: char| letter == ' ' || letter.is_ascii_control());
        ensure!(is_one_word, "must be a URL, with spaces written as %20");
        // The parser takes a backslash for a slash, which would move the login `DOMAIN\user:password` into the path.
        url::Url::parse(&text.replace('\\', "%5C"))
            .map(Self)
            .context("must be a URL that starts with https:// or http://")
    }

    /// Resolves the value of a `Location` header.
    pub(crate) fn join(&self, location: &str) -> Result<Self> {
        let joined = self.0.join(&location.replace('\\', "%5C")).map(Self).context("must be a URL");
        joined.and_then(Self::require_http).context("the server's Location header")
    }

    /// Returns the URL with `pairs` added to its query.
    pub(crate) fn with_query(&self, pairs: &[(&str, &str)]) -> Self {
        let mut url = self.clone();
        url.0.query_pairs_mut().extend_pairs(pairs);
        url
    }

    /// Returns whether a login for this URL may be sent to `other`.
    pub(crate) fn has_origin_of(&self, other: &Self) -> bool {
        self.0.origin() == other.0.origin()
    }

    /// Returns whether both URLs have the same host and, whatever their schemes, the same port or none.
    pub(crate) fn has_authority_of(&self, other: &Self) -> bool {
        self.host() == other.host() && (self.port() == other.port() || self.0.port() == other.0.port())
    }

    pub(crate) fn login(&self) -> Option<Login> {
        let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let login = Login { user: decode(self.0.username()), password: decode(self.0.password().unwrap_or_default()) };
        self.0.authority().contains('@').then_some(login)
    }

    pub(crate) fn scheme(&self) -> &str {
        self.0.scheme()
    }

    pub(crate) fn is_tls(&self) -> bool {
        self.scheme() == "https"
    }

    /// Returns the host, without the brackets of an IPv6 address.
    pub(crate) fn host(&self) -> &str {
        self.0[Position::BeforeHost..Position::AfterHost].trim_matches(['[', ']'])
    }

    pub(crate) fn port(&self) -> u16 {
        self.0.port_or_known_default().expect("HTTP and HTTPS have default ports")
    }

    /// Returns the host, and the port unless it is the scheme's default.
    pub(crate) fn authority(&self) -> &str {
        &self.0[Position::BeforeHost..Position::AfterPort]
    }

    pub(crate) fn origin(&self) -> String {
        self.0.origin().ascii_serialization()
    }

    /// Returns the path and the query.
    pub(crate) fn target(&self) -> &str {
        &self.0[Position::BeforePath..Position::AfterQuery]
    }

    fn require_http(self) -> Result<Self> {
        // In `token:secret@host`, the token would be shown as the scheme.
        let scheme = if self.0.has_authority() { self.scheme() } else { "" };
        ensure!(matches!(scheme, "https" | "http"), "must start with https:// or http://; got the scheme {scheme:?}");
        Ok(self)
    }
}

impl fmt::Display for Url {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", self.origin(), self.0.path())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_not_displayed_and_locations_are_resolved() {
        let url = Url::parse("https://me:p%40ss@[::1]:8443/a/b.jar?token=secret").unwrap();
        assert_eq!(url.to_string(), "https://[::1]:8443/a/b.jar");
        assert_eq!((url.host(), url.login().unwrap().password.as_str()), ("::1", "p@ss"));
        for (location, expected) in [
            ("c d.jar", "https://[::1]:8443/a/c%20d.jar"),
            ("../c", "https://[::1]:8443/c"),
            ("/c?next=http://x", "https://[::1]:8443/c"),
            ("//example.com/c", "https://example.com/c"),
            ("http://example.com", "http://example.com/"),
        ] {
            assert_eq!(url.join(location).unwrap().to_string(), expected);
        }
        assert!(url.join("file:///c").is_err());
    }

    #[test]
    fn odd_logins_stay_out_of_messages() {
        let shown = |text| Url::parse(text).map_or_else(|error| format!("{error:#}"), |url| url.to_string());
        for text in [r"https://corp\me:secret@a/b", "secret:x@a/b", "https://me:secret/x@a/b", "https://secret@a/b"] {
            assert!(!shown(text).contains("secret"), "{text}");
        }
    }

    #[test]
    fn line_breaks_are_refused() {
        assert!(Url::parse_any_scheme("ftp://a/b#\nc").is_err());
    }

    #[test]
    fn a_signed_query_is_sent_unchanged() {
        let url = Url::parse("https://a/b%2Fc+d?sig=e%2f+=#part").unwrap();
        assert_eq!(url.with_query(&[("digest", "f:0")]).target(), "/b%2Fc+d?sig=e%2f+=&digest=f%3A0");
    }
}

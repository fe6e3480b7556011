//! `http` and `https` URLs. They are displayed without their login and query, which often hold secrets.

use std::fmt;

use anyhow::{Context, Result, bail};
use hyper::Uri;
use percent_encoding::percent_decode_str;

use crate::credentials::Login;

/// An absolute URL.
#[derive(Clone, Debug)]
pub(crate) struct Url {
    pub(crate) is_tls: bool,
    /// The host, and the port if one was given.
    pub(crate) authority: String,
    /// The host, without the brackets of an IPv6 address.
    pub(crate) host: String,
    pub(crate) port: u16,
    /// The path and the query.
    pub(crate) target: String,
    pub(crate) login: Option<Login>,
}

impl Url {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let uri: Uri = text.parse().context("must be a URL, with spaces written as %20")?;
        let (is_tls, authority) = match (uri.scheme_str(), uri.authority()) {
            (Some("https"), Some(authority)) => (true, authority),
            (Some("http"), Some(authority)) => (false, authority),
            (scheme, _) => {
                bail!("must start with https:// or http://; got the scheme {:?}", scheme.unwrap_or_default())
            }
        };
        let (user_info, address) = match authority.as_str().rsplit_once('@') {
            Some((user_info, address)) => (Some(user_info), address),
            None => (None, authority.as_str()),
        };
        let login = user_info.map(|text| {
            let (user, password) = text.split_once(':').unwrap_or((text, ""));
            let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
            Login { user: decode(user), password: decode(password) }
        });
        Ok(Self {
            is_tls,
            authority: address.to_owned(),
            host: authority.host().trim_matches(['[', ']']).to_owned(),
            port: authority.port_u16().unwrap_or(if is_tls { 443 } else { 80 }),
            target: uri.query().map_or_else(|| uri.path().to_owned(), |query| format!("{}?{query}", uri.path())),
            login,
        })
    }

    /// Resolves the value of a `Location` header.
    pub(crate) fn join(&self, location: &str) -> Result<Self> {
        let location = location.replace(' ', "%20");
        let absolute = if location.starts_with("http://") || location.starts_with("https://") {
            location
        } else if location.starts_with("//") {
            format!("{}:{location}", self.scheme())
        } else if location.starts_with('/') {
            format!("{}{location}", self.origin())
        } else {
            let directory = self.path().rsplit_once('/').map_or("", |(directory, _)| directory);
            format!("{}{directory}/{location}", self.origin())
        };
        Self::parse(&absolute).context("the server's Location header")
    }

    /// Returns the URL with `pairs` added to its query.
    pub(crate) fn with_query(&self, pairs: &[(&str, &str)]) -> Self {
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
        let separator = if self.target.contains('?') { '&' } else { '?' };
        Self { target: format!("{}{separator}{query}", self.target), ..self.clone() }
    }

    /// Returns whether a login for this URL may be sent to `other`.
    pub(crate) fn has_origin_of(&self, other: &Self) -> bool {
        (self.is_tls, self.port) == (other.is_tls, other.port) && self.host.eq_ignore_ascii_case(&other.host)
    }

    /// Returns the key under which credentials for this URL are looked up.
    pub(crate) fn place(&self) -> String {
        format!("{}{}", self.authority, self.path())
    }

    pub(crate) fn origin(&self) -> String {
        format!("{}://{}", self.scheme(), self.authority)
    }

    fn scheme(&self) -> &'static str {
        if self.is_tls { "https" } else { "http" }
    }

    fn path(&self) -> &str {
        self.target.split_once('?').map_or(&self.target, |(path, _)| path)
    }
}

impl fmt::Display for Url {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}{}", self.origin(), self.path())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_not_displayed_and_locations_are_resolved() {
        let url = Url::parse("https://me:p%40ss@[::1]:8443/a/b.jar?token=secret").unwrap();
        assert_eq!(url.to_string(), "https://[::1]:8443/a/b.jar");
        assert_eq!((url.host.as_str(), url.login.as_ref().unwrap().password.as_str()), ("::1", "p@ss"));
        for (location, expected) in [
            ("c d.jar", "https://[::1]:8443/a/c%20d.jar"),
            ("/c?next=http://x", "https://[::1]:8443/c"),
            ("//example.com/c", "https://example.com/c"),
            ("http://example.com", "http://example.com/"),
        ] {
            assert_eq!(url.join(location).unwrap().to_string(), expected);
        }
    }
}

//! Settings of HTTP services that a node depends on: identity providers and policy engines.
//!
//! In Kafka, plug-ins read these settings themselves, so they are not in the table of keys. `Options` reads them by name and
//! rejects the names that are left over: a misspelled option may have been meant to restrict access.

use std::collections::BTreeMap;
use std::fmt;

use ottla_vocabulary::{Duration, Secret};

use super::tls::Store;

/// A read-only entry of DescribeConfigs with the current errors of the authorizer's service, or, after a listener's prefix, of that
/// listener's identity provider. It is absent while the service works.
pub const FAILURES: &str = "ottla.service.failures";

/// The address of a service, and the setting that it came from.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceUrl {
    /// An HTTP or HTTPS URL without credentials.
    pub url: String,
    /// The name of the setting, for messages.
    pub setting: String,
}

/// How a service is called.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpConfig {
    /// The trusted authorities; the public ones if `None`.
    pub truststore: Option<Store>,
    /// Whether the service's certificate must name its host.
    pub verifies_host: bool,
    /// The time limit for connecting.
    pub connect_timeout: Duration,
    /// The time limit for a response.
    pub read_timeout: Duration,
    /// The number of retries after a failure.
    pub retries: u32,
    /// The pause before each retry.
    pub retry_pause: Duration,
    /// Whether requests have an `Accept` header, which some providers reject.
    pub sends_accept: bool,
}

/// The source of a secret that a node presents to a service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecretSource {
    /// The configuration itself.
    Text(Secret),
    /// A file, which is read at each use.
    File(String),
    /// An environment variable.
    Variable(String),
}

/// An error or warning about an option. The text continues a sentence that begins with the option's name.
pub(super) struct Remark {
    pub(super) option: String,
    pub(super) text: String,
    pub(super) is_error: bool,
}

/// The options with one prefix that have not been read yet.
pub(super) struct Options {
    prefix: &'static str,
    unread: BTreeMap<String, Secret>,
    remarks: Vec<Remark>,
}

impl ServiceUrl {
    /// Checks a URL. The error continues a sentence that begins with the setting's name.
    pub(crate) fn parse(setting: &str, url: &str) -> Result<ServiceUrl, String> {
        let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
        let host = url.split("//").nth(1).unwrap_or(url).split(['/', '?']).next().unwrap_or_default();
        if host.contains('@') {
            return Err("must not contain a user name or password".to_owned());
        }
        if rest.is_none() || host.is_empty() || !url.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(format!("must be a URL that begins with https:// or http:// (got {url:?})"));
        }
        Ok(ServiceUrl { url: url.to_owned(), setting: setting.to_owned() })
    }

    /// Returns a warning if others on the network could answer in place of the service.
    pub(super) fn warning(&self) -> Option<&'static str> {
        let host = self.url.strip_prefix("http://")?.split([':', '/']).next()?;
        let is_local = host == "localhost" || host == "127.0.0.1";
        (!is_local).then_some("is not encrypted, so anyone on the network path can forge its responses; use https://")
    }
}

impl fmt::Display for ServiceUrl {
    /// Omits the query, which can hold an API key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.setting, self.url.split('?').next().unwrap_or_default())
    }
}

impl Default for HttpConfig {
    fn default() -> HttpConfig {
        HttpConfig {
            truststore: None,
            verifies_host: true,
            connect_timeout: Duration::from_secs(5),
            read_timeout: Duration::from_secs(5),
            retries: 0,
            retry_pause: Duration::ZERO,
            sends_accept: true,
        }
    }
}

impl Options {
    pub(super) fn new<'a>(prefix: &'static str, all: impl Iterator<Item = (&'a str, &'a str)>) -> Options {
        let own = all.filter_map(|(name, text)| Some((name.strip_prefix(prefix)?.to_owned(), Secret::new(text))));
        Options { prefix, unread: own.collect(), remarks: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.unread.is_empty()
    }

    /// Returns whether an option is set, and has not been read yet.
    pub(super) fn has(&self, name: &str) -> bool {
        self.unread.contains_key(name)
    }

    /// Returns the remarks, with an error for each option that was not read.
    pub(super) fn finish(mut self) -> Vec<Remark> {
        for name in std::mem::take(&mut self.unread).into_keys() {
            self.refuse(&name, "is not supported; check its spelling, or remove it");
        }
        self.remarks
    }

    pub(super) fn refuse(&mut self, name: &str, text: impl Into<String>) {
        self.remarks.push(Remark { option: self.name(name), text: text.into(), is_error: true });
    }

    pub(super) fn warn(&mut self, name: &str, text: impl Into<String>) {
        self.remarks.push(Remark { option: self.name(name), text: text.into(), is_error: false });
    }

    /// Warns about each of these options that is set.
    pub(super) fn without_effect(&mut self, names: &[&str], why: &str) {
        for name in names {
            if self.unread.remove(*name).is_some_and(|value| value.reveal() != "false") {
                self.warn(name, format!("has no effect: {why}"));
            }
        }
    }

    fn name(&self, name: &str) -> String {
        format!("{}{name}", self.prefix)
    }

    /// Returns an option. An empty one counts as unset.
    pub(super) fn text(&mut self, name: &str) -> Option<String> {
        let text = self.unread.remove(name)?.reveal().trim().to_owned();
        if text.starts_with("${") {
            self.refuse(name, "uses a configuration provider, which is not supported here; write the value itself");
        }
        Some(text).filter(|text| !text.is_empty())
    }

    pub(super) fn parsed<T>(&mut self, name: &str, parse: impl FnOnce(&str) -> Result<T, String>) -> Option<T> {
        parse(&self.text(name)?).map_err(|why| self.refuse(name, why)).ok()
    }

    pub(super) fn flag(&mut self, name: &str, default: bool) -> bool {
        let parse =
            |text: &str| text.to_lowercase().parse().map_err(|_| format!("must be true or false (got {text:?})"));
        self.parsed(name, parse).unwrap_or(default)
    }

    pub(super) fn number(&mut self, name: &str, least: u32, default: u32) -> u32 {
        let parse = |text: &str| {
            let number = text.parse().ok().filter(|number| least <= *number);
            number.ok_or_else(|| format!("must be a whole number of at least {least} (got {text:?})"))
        };
        self.parsed(name, parse).unwrap_or(default)
    }

    pub(super) fn seconds(&mut self, name: &str, least: u32, default: u32) -> Duration {
        Duration::from_secs(self.number(name, least, default).into())
    }

    pub(super) fn url(&mut self, name: &str) -> Option<ServiceUrl> {
        let text = self.text(name)?;
        Some(self.check_url(name, &text))
    }

    pub(super) fn check_url(&mut self, name: &str, text: &str) -> ServiceUrl {
        let url = ServiceUrl::parse(&self.name(name), text).map_err(|why| self.refuse(name, why)).unwrap_or_default();
        if let Some(warning) = url.warning() {
            self.warn(name, warning);
        }
        url
    }

    /// Reads a secret from `<name>` or `<name>.location`. Strimzi's placeholders for variables and files are understood.
    pub(super) fn secret(&mut self, name: &str) -> Option<SecretSource> {
        if let Some(path) = self.text(&format!("{name}.location")) {
            self.without_effect(&[name], "the secret is read from a file");
            return Some(SecretSource::File(path));
        }
        let placeholder = self.unread.get(name)?.reveal().strip_prefix("${").and_then(|rest| rest.strip_suffix('}'));
        let source = match placeholder.unwrap_or_default().split(':').collect::<Vec<_>>()[..] {
            ["strimzienv", variable] => SecretSource::Variable(variable.to_owned()),
            ["strimzidir", folder, file] => SecretSource::File(format!("{folder}/{file}")),
            _ => return self.text(name).map(|text| SecretSource::Text(Secret::new(text))),
        };
        self.unread.remove(name);
        Some(source)
    }

    /// Reads the options `<store>.<location>`, `<store>.type` and `<store>.password`.
    pub(super) fn truststore(&mut self, store: &str, location: &str) -> Option<Store> {
        let kind = format!("{store}.type");
        let is_pem = self.parsed(&kind, |name| match name.to_uppercase().as_str() {
            known @ ("PEM" | "PKCS12" | "JKS") => Ok(known == "PEM"),
            _ => Err(format!("must be PEM, PKCS12 or JKS (got {name:?})")),
        });
        let password = self.text(&format!("{store}.password")).map(Secret::new);
        let path = self.text(&format!("{store}.{location}"))?;
        Some(if is_pem == Some(true) { Store::File(path) } else { Store::Binary { path, password } })
    }

    /// Reads the HTTP options that Strimzi's plug-ins share.
    pub(super) fn http(&mut self) -> HttpConfig {
        let inline = self.text("ssl.truststore.certificates").map(|text| Store::Text(Secret::new(text)));
        let algorithm = self.unread.remove("ssl.endpoint.identification.algorithm");
        self.without_effect(&["ssl.secure.random.implementation"], "random numbers come from the operating system");
        self.without_effect(&["enable.metrics"], "calls to the service are always counted in the node's own metrics");
        HttpConfig {
            truststore: inline.or(self.truststore("ssl.truststore", "location")),
            verifies_host: algorithm.is_none_or(|name| !name.reveal().is_empty()),
            connect_timeout: self.seconds("connect.timeout.seconds", 1, 60),
            read_timeout: self.seconds("read.timeout.seconds", 1, 60),
            retries: self.number("http.retries", 0, 0),
            retry_pause: Duration::from_millis(self.number("http.retry.pause.millis", 0, 0).into()),
            sends_accept: self.flag("include.accept.header", true),
        }
    }
}

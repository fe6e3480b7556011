//! The proxies that `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` name.

use std::net::IpAddr;

use anyhow::{Context, Result, ensure};

use super::Url;

/// The proxies for both schemes, and the hosts that bypass them.
#[derive(Debug, Default)]
pub(crate) struct Proxies {
    pub(crate) http: Option<Url>,
    pub(crate) https: Option<Url>,
    /// Domains, addresses, networks or `*`.
    pub(crate) exceptions: Vec<String>,
}

impl Proxies {
    /// Reads the variables, in lower or upper case, through `variable`.
    pub(crate) fn read(variable: impl Fn(&str) -> Option<String>) -> Result<Self> {
        let value = |name: &str| variable(&name.to_lowercase()).or_else(|| variable(name)).filter(|it| !it.is_empty());
        let proxy = |name: &'static str| {
            let parse = |text: String| {
                let url = Url::parse(&if text.contains("://") { text } else { format!("http://{text}") })?;
                ensure!(!url.is_tls, "proxies that are reached over TLS are not supported; got {url}. Use http://");
                Ok(url)
            };
            value(name).map(parse).transpose().context(name)
        };
        let exceptions = value("NO_PROXY").unwrap_or_default();
        let exceptions = exceptions.split(',').map(|it| it.trim().trim_start_matches("*.").trim_start_matches('.'));
        Ok(Self {
            http: proxy("HTTP_PROXY")?,
            https: proxy("HTTPS_PROXY")?,
            exceptions: exceptions.filter(|it| !it.is_empty()).map(str::to_lowercase).collect(),
        })
    }

    /// Returns the proxy through which `url` is reached.
    pub(crate) fn for_url(&self, url: &Url) -> Option<&Url> {
        let host = url.host.to_lowercase();
        let matches = |exception: &String| {
            let is_in_domain = host.strip_suffix(exception).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
            exception == "*"
                || *exception == url.authority
                || is_in_domain
                || is_in_network(&host, exception) == Some(true)
        };
        let proxy = if url.is_tls { &self.https } else { &self.http };
        proxy.as_ref().filter(|_| !self.exceptions.iter().any(matches))
    }
}

fn is_in_network(host: &str, network: &str) -> Option<bool> {
    let (network, prefix_bits) = network.split_once('/')?;
    let equal_bits = match (host.parse().ok()?, network.parse().ok()?) {
        (IpAddr::V4(host), IpAddr::V4(network)) => (host.to_bits() ^ network.to_bits()).leading_zeros(),
        (IpAddr::V6(host), IpAddr::V6(network)) => (host.to_bits() ^ network.to_bits()).leading_zeros(),
        _ => return None,
    };
    Some(prefix_bits.parse::<u32>().ok()? <= equal_bits)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_domains_and_networks_bypass_the_proxy() {
        let proxies = Proxies::read(|name| match name {
            "HTTPS_PROXY" => Some("proxy:3128".to_owned()),
            "no_proxy" => Some(".svc, example.com,10.0.0.0/8".to_owned()),
            _ => None,
        })
        .unwrap();
        let is_proxied = |url| proxies.for_url(&Url::parse(url).unwrap()).is_some();
        assert!(["https://notexample.com/", "https://11.0.0.1/"].into_iter().all(is_proxied));
        let direct = ["https://a.b.svc/", "https://example.com/", "https://10.2.3.4/", "http://notexample.com/"];
        assert!(!direct.into_iter().any(is_proxied));
    }
}

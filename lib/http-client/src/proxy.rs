//! The proxies that `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` name, and tunnels through them.
//!
//! The matcher of hyper-util is not used, because it silently ignores a malformed proxy, and cannot list the exceptions
//! for Maven.

use std::fmt;
use std::net::IpAddr;

use anyhow::{Result, anyhow, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use hyper::Uri;
use percent_encoding::percent_decode_str;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// The largest response of a proxy to CONNECT.
const TUNNEL_RESPONSE_BYTES_MAX: usize = 16 << 10;

/// The hosts that mean something else to a proxy, or nothing: this machine, the clouds' endpoints for its credentials, and
/// the Services of Kubernetes.
const NEARBY: [&str; 11] = [
    "localhost",
    "127.0.0.0/8",
    "0.0.0.0/32",
    "::/127",
    "169.254.0.0/16",
    "fe80::/10",
    "fd00:ec2::/32",
    "fd20:ce::254/128",
    "metadata.google.internal",
    "svc",
    "cluster.local",
];

/// The proxies for both schemes, and the hosts that bypass them.
///
/// A malformed variable fails only the requests that need it, so that it cannot keep a broker from starting. The default has no proxy.
#[derive(Debug, Default)]
pub struct Proxies {
    http: Option<Result<Proxy, String>>,
    https: Option<Result<Proxy, String>>,
    /// The entries of `NO_PROXY`: domains, addresses, networks or `*`.
    pub exceptions: Vec<String>,
}

/// A proxy that is reached by plain HTTP. It is printed without its login.
#[derive(Clone)]
pub struct Proxy {
    /// The host, without the brackets of an IPv6 address.
    pub host: String,
    /// The port.
    pub port: u16,
    /// The user and the password.
    pub login: Option<(String, String)>,
}

impl Proxies {
    /// Reads the variables of this process.
    pub fn from_env() -> Proxies {
        Proxies::read(|name| std::env::var(name).ok())
    }

    /// Reads the variables, in lower or upper case, through `variable`.
    fn read(variable: impl Fn(&str) -> Option<String>) -> Proxies {
        let value = |name: &str| variable(&name.to_lowercase()).or_else(|| variable(name)).filter(|it| !it.is_empty());
        let proxy = |name: &str| Some(Proxy::parse(value(name)?.trim()).map_err(|error| format!("{name}: {error}")));
        let exceptions = value("NO_PROXY").unwrap_or_default();
        let exceptions = exceptions.split(',').map(|it| it.trim().trim_start_matches("*.").trim_start_matches('.'));
        Proxies {
            http: proxy("HTTP_PROXY"),
            https: proxy("HTTPS_PROXY"),
            exceptions: exceptions.filter(|it| !it.is_empty()).map(str::to_lowercase).collect(),
        }
    }

    /// Returns the proxy for HTTPS or for plain HTTP, whatever the host.
    ///
    /// # Errors
    /// If its variable is malformed.
    pub fn for_scheme(&self, is_tls: bool) -> Result<Option<&Proxy>> {
        let proxy = if is_tls { &self.https } else { &self.http };
        proxy.as_ref().map(|proxy| proxy.as_ref().map_err(|why| anyhow!("{why}"))).transpose()
    }

    /// Returns the proxy for a host, unless `NO_PROXY` names the host. An IPv6 address has no brackets.
    ///
    /// # Errors
    /// If the proxy's variable is malformed.
    pub fn for_host(&self, is_tls: bool, host: &str, port: u16) -> Result<Option<&Proxy>> {
        let is_exempt = self.exceptions.iter().any(|exception| covers(exception, host, port));
        if is_exempt { Ok(None) } else { self.for_scheme(is_tls) }
    }

    /// Returns the proxy for a service or a store. Nearby hosts and names without a dot need no entry in `NO_PROXY`.
    pub(crate) fn for_service(&self, url: &Uri) -> Result<Option<&Proxy>> {
        let (is_tls, host, port) = destination(url);
        let is_nearby = !host.contains(['.', ':']) || NEARBY.iter().any(|nearby| covers(nearby, host, port));
        if is_nearby { Ok(None) } else { self.for_host(is_tls, host, port) }
    }
}

impl Proxy {
    /// Returns the value of the header `Proxy-Authorization`, if the proxy has a login.
    pub fn authorization(&self) -> Option<String> {
        let (user, password) = self.login.as_ref()?;
        Some(format!("Basic {}", BASE64_STANDARD.encode(format!("{user}:{password}"))))
    }

    /// Asks the proxy at the other end of `stream` to connect it to a host.
    ///
    /// # Errors
    /// If the proxy refuses, or the connection breaks.
    pub(crate) async fn tunnel(&self, stream: &mut TcpStream, host: &str, port: u16) -> Result<()> {
        let (target, agent) = (authority(host, port), crate::USER_AGENT);
        let login = self.authorization().map(|value| format!("Proxy-Authorization: {value}\r\n")).unwrap_or_default();
        let request = format!("CONNECT {target} HTTP/1.1\r\nHost: {target}\r\nUser-Agent: {agent}\r\n{login}\r\n");
        stream.write_all(request.as_bytes()).await?;
        let mut response = Vec::new();
        while !response.ends_with(b"\r\n\r\n") {
            ensure!(response.len() < TUNNEL_RESPONSE_BYTES_MAX, "its response is too long");
            response.push(stream.read_u8().await?);
        }
        let response = String::from_utf8_lossy(&response);
        let status = response.lines().next().unwrap_or_default();
        ensure!(status.split(' ').nth(1) == Some("200"), "it responded with {status:?}");
        Ok(())
    }

    /// Describes a request to a host through this proxy, as the context of an error.
    pub fn route_to(&self, host: &str) -> String {
        format!("reach {host} through the proxy {self} (to bypass it, add the host to NO_PROXY)")
    }

    /// Parses a URL whose scheme is optional. Errors do not quote it, because it may have a password.
    fn parse(text: &str) -> Result<Proxy> {
        let (scheme, rest) = text.split_once("://").unwrap_or(("http", text));
        ensure!(scheme.eq_ignore_ascii_case("http"), "must start with http:// (got {scheme}://)");
        let (login, address) = rest.rsplit_once('@').map_or((None, rest), |(login, address)| (Some(login), address));
        let url: Uri = format!("http://{address}").parse().map_err(|_| anyhow!("must be a URL with a valid host"))?;
        let (_, host, port) = destination(&url);
        let decode = |text| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let login = login.map(|login| login.split_once(':').unwrap_or((login, "")));
        Ok(Proxy { host: host.to_owned(), port, login: login.map(|(user, password)| (decode(user), decode(password))) })
    }
}

impl fmt::Display for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&authority(&self.host, self.port))
    }
}

impl fmt::Debug for Proxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Proxy({self})")
    }
}

/// Returns whether a URL uses TLS, its host without brackets, and its port.
pub(crate) fn destination(url: &Uri) -> (bool, &str, u16) {
    let is_tls = url.scheme_str() == Some("https");
    let port = url.port_u16().unwrap_or(if is_tls { 443 } else { 80 });
    (is_tls, url.host().unwrap_or_default().trim_matches(['[', ']']), port)
}

/// Returns `host:port`, with brackets around an IPv6 address.
pub fn authority(host: &str, port: u16) -> String {
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Returns whether an entry of `NO_PROXY` applies to a host.
fn covers(exception: &str, host: &str, port: u16) -> bool {
    let host = host.trim_end_matches('.').to_lowercase();
    let domain = exception.trim_end_matches('.').trim_matches(['[', ']']);
    let is_in_domain = host.strip_suffix(domain).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'));
    exception == "*"
        || exception == authority(&host, port)
        || is_in_domain
        || is_in_network(&host, exception) == Some(true)
}

fn is_in_network(host: &str, network: &str) -> Option<bool> {
    let (network, prefix_bits) = network.split_once('/')?;
    let equal_bits = match (host.parse::<IpAddr>().ok()?.to_canonical(), network.parse().ok()?) {
        (IpAddr::V4(host), IpAddr::V4(network)) => (host.to_bits() ^ network.to_bits()).leading_zeros(),
        (IpAddr::V6(host), IpAddr::V6(network)) => (host.to_bits() ^ network.to_bits()).leading_zeros(),
        _ => return None,
    };
    Some(prefix_bits.parse::<u32>().ok()? <= equal_bits)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the proxy for each URL, `direct`, or the error. Nothing is contacted.
    fn routes(variables: &[(&str, &str)], urls: &str) -> Vec<String> {
        let proxies = Proxies::read(|name| variables.iter().find(|one| one.0 == name).map(|one| one.1.to_owned()));
        let route = |url: &str| match proxies.for_service(&url.parse().unwrap()) {
            Ok(proxy) => proxy.map_or("direct".to_owned(), ToString::to_string),
            Err(error) => error.to_string(),
        };
        urls.split_whitespace().map(route).collect()
    }

    #[test]
    fn listed_domains_and_networks_bypass_the_proxy() {
        let variables =
            [("HTTPS_PROXY", "proxy:3128"), ("no_proxy", "*.shop, example.com,10.0.0.0/8,a.test:9000,[fd01::1]")];
        assert_eq!(routes(&variables, "https://notexample.com https://11.0.0.1 https://a.test"), ["proxy:3128"; 3]);
        let direct = "https://a.b.shop https://Example.com. https://10.2.3.4 https://a.test:9000 https://[fd01::1] \
                      http://notexample.com";
        assert_eq!(routes(&variables, direct), ["direct"; 6]);
    }

    #[test]
    fn this_machine_its_credentials_and_its_cluster_need_no_exception() {
        let variables = [("HTTP_PROXY", "http://me:secret@[fd01::1]/")];
        let nearby = "http://localhost:1 http://127.0.0.2 http://[::1] http://[::ffff:127.0.0.1] http://169.254.169.254 \
                      http://169.254.170.23 http://[fd00:ec2::23] http://[fe80::1] http://metadata.google.internal \
                      http://minio:9000 http://opa.policies.svc http://opa.policies.svc.cluster.local.";
        assert_eq!(routes(&variables, nearby), ["direct"; 12]);
        let far = "http://169.255.0.1 http://10.0.0.1 http://[fd02::1] http://opa.policies http://a.svc.example.com";
        assert_eq!(routes(&variables, far), ["[fd01::1]:80"; 5]);
    }

    #[test]
    fn a_malformed_proxy_fails_only_the_requests_that_need_it() {
        let urls = "https://example.com https://sso.auth.svc http://example.com";
        assert_eq!(
            routes(&[("HTTPS_PROXY", "socks5://me:secret@proxy")], urls),
            ["HTTPS_PROXY: must start with http:// (got socks5://)", "direct", "direct"]
        );
    }
}

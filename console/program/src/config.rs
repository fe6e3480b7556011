//! The console's properties. An unknown key is an error, because a misspelled one may have been meant to restrict access.
//!
//! The keys of one cluster are in `cluster`, and those of the identity provider in `provider`.

pub(crate) mod cluster;
mod provider;

use anyhow::{Context, Result, bail, ensure};
use ottla_console_cluster::Price;
use ottla_http::{ClientAuth, Keys, Origin, Properties, TlsSettings};
use ottla_oauth::code_flow::CodeFlowConfig;
use ottla_search::MaskRule;

use crate::guard::{is_loopback, split_authority};

const METHODS: &str = "none, or a list of password, mtls and oidc";

/// The settings of a console.
#[derive(Debug)]
pub(crate) struct Config {
    /// An empty host stands for all addresses.
    pub(crate) listener: Origin,
    pub(crate) management: Option<Origin>,
    /// The address at which browsers reach the console.
    pub(crate) public_url: Option<Origin>,
    pub(crate) tls: Option<TlsSettings>,
    pub(crate) methods: Methods,
    pub(crate) is_read_only: bool,
    pub(crate) edits_connectors: bool,
    /// The masks of all clusters.
    pub(crate) masks: Vec<MaskRule>,
    /// The price of traffic between zones, for clusters that set none.
    pub(crate) zone_price: Option<Price>,
    /// The clusters that the file lists.
    pub(crate) clusters: Vec<String>,
    /// The keys after `cluster.`. They also apply to clusters that are found at run time.
    pub(crate) of_clusters: Properties,
    /// See [`Mode::resolver`](crate::Mode::resolver).
    pub(crate) resolver: Option<std::sync::Arc<dyn ottla_client::Resolver>>,
}

/// The ways to log in. Without any, the console acts as its own Kafka user.
#[derive(Debug, Default)]
pub(crate) struct Methods {
    pub(crate) has_password: bool,
    pub(crate) has_certificates: bool,
    pub(crate) provider: Option<CodeFlowConfig>,
}

impl Config {
    /// Reads the settings. The caller reads its own keys first, because any key that is left is an error.
    pub(crate) fn read(keys: &Keys, finds_clusters: bool) -> Result<Config> {
        let listener = keys.convert("listener", "http://HOST:PORT or https://HOST:PORT", Origin::parse)?;
        let listener = listener.unwrap_or_else(|| Origin { host: "127.0.0.1".to_owned(), port: 8080, is_tls: false });
        let plaintext = |text: &str| Origin::parse(text).filter(|origin| !origin.is_tls);
        let methods = Methods::read(keys)?;
        let client_auth = if methods.has_certificates { ClientAuth::Requested } else { ClientAuth::None };
        let tls = || TlsSettings::read(&keys.under("", |key, _| TlsSettings::honors(key)), client_auth);
        let config = Config {
            management: keys.convert("management.listener", "http://HOST:PORT", plaintext)?,
            public_url: keys.convert("public.url", "https://HOST[:PORT], without a path", public_url)?,
            tls: listener.is_tls.then(tls).transpose()?,
            is_read_only: keys.flag("read.only")?.unwrap_or(false),
            edits_connectors: keys.flag("connectors.editable")?.unwrap_or(false),
            masks: cluster::masks(keys)?,
            zone_price: cluster::zone_price(keys)?,
            clusters: keys
                .convert("clusters", "a list of names of letters, digits, - and _", names)?
                .unwrap_or_default(),
            of_clusters: keys.under("cluster.", |_, _| true),
            resolver: None,
            listener,
            methods,
        };
        config.check_exposure(keys.flag("login.allow.plaintext")?.unwrap_or(false))?;
        if !finds_clusters {
            config.check_clusters()?;
        }
        match keys.unused().first() {
            Some(key) => bail!("{key}: there is no such setting, or it has no effect with this listener and login"),
            None => Ok(config),
        }
    }

    /// Refuses settings with which strangers could use the console, or read its visitors' credentials.
    fn check_exposure(&self, allows_plaintext: bool) -> Result<()> {
        let Config { listener, public_url, methods, .. } = self;
        let is_local = is_loopback(&listener.host);
        let remote_url = public_url.as_ref().filter(|url| !is_loopback(&url.host));
        if let Some(url) = remote_url {
            ensure!(url.is_tls, "public.url: must begin with https://, unless it is on loopback (got {url})");
        }
        if let Some(exposed) = Some(listener).filter(|_| !is_local).or(remote_url) {
            ensure!(
                methods.is_required(),
                "login: must not be none on an address other than loopback (got {exposed}); set login to password, \
                 mtls or oidc"
            );
        }
        ensure!(
            is_local || listener.is_tls || (allows_plaintext && remote_url.is_some()),
            "listener: must use https on an address other than loopback (got {listener}); if a proxy in front of it \
             provides TLS, set public.url and login.allow.plaintext=true"
        );
        ensure!(
            listener.is_tls || !methods.has_certificates,
            "login: mtls needs a listener with https (got {listener})"
        );
        ensure!(
            is_local || public_url.is_some() || methods.provider.is_none(),
            "public.url: must be set for oidc, because the identity provider sends browsers back to it"
        );
        Ok(())
    }

    fn check_clusters(&self) -> Result<()> {
        ensure!(
            !self.clusters.is_empty(),
            "clusters: must name a cluster; set clusters=NAME and cluster.NAME.kafka.bootstrap.servers=HOST:PORT"
        );
        for (key, _) in self.of_clusters.iter() {
            let name = key.split('.').next().unwrap_or_default();
            let is_listed = self.clusters.iter().any(|listed| listed == name);
            ensure!(is_listed, "cluster.{key}: must belong to a cluster in the list clusters; add {name} there");
        }
        Ok(())
    }
}

impl Methods {
    fn read(keys: &Keys) -> Result<Methods> {
        let listed = keys.convert("login", METHODS, |text| {
            let listed: Vec<String> = text.split(',').map(|method| method.trim().to_ascii_lowercase()).collect();
            let are_known = listed.iter().all(|method| ["password", "mtls", "oidc"].contains(&method.as_str()));
            (are_known || listed == ["none"]).then_some(listed)
        })?;
        let has = |method: &str| listed.iter().flatten().any(|one| one == method);
        let provider = has("oidc").then(|| provider::read(keys)).transpose()?;
        Ok(Methods { has_password: has("password"), has_certificates: has("mtls"), provider })
    }

    /// Returns whether visitors must log in.
    pub(crate) fn is_required(&self) -> bool {
        self.has_password || self.has_certificates || self.provider.is_some()
    }
}

/// Returns a setting that has no default.
fn required<'k>(keys: &'k Keys, key: &str, meaning: &str) -> Result<&'k str> {
    keys.text(key).with_context(|| format!("{key}: must be set to {meaning}"))
}

fn public_url(text: &str) -> Option<Origin> {
    let (scheme, authority) = text.trim_end_matches('/').split_once("://")?;
    let (host, port) = split_authority(authority);
    let is_valid =
        !host.is_empty() && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-:[]".contains(&byte));
    let port = port.unwrap_or(if scheme == "https" { 443 } else { 80 });
    Origin::parse(&format!("{scheme}://{host}:{port}")).filter(|_| is_valid)
}

fn names(text: &str) -> Option<Vec<String>> {
    let is_valid = |name: &&str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_')
    };
    text.split(',').map(|name| Some(name.trim()).filter(is_valid).map(str::to_owned)).collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn read(text: &str) -> Result<Config> {
        let text = format!("clusters=a\ncluster.a.kafka.bootstrap.servers=a:1\n{text}");
        Config::read(&Keys::new(Properties::parse(&text).unwrap()), false)
    }

    #[test]
    fn a_console_behind_a_proxy_needs_a_login_and_consent() {
        let text = "listener=http://:8080\npublic.url=https://a.example/\nlogin=password\nlogin.allow.plaintext=true";
        assert_eq!(read(text).unwrap().public_url.unwrap().to_string(), "https://a.example:443");
    }

    #[test]
    fn an_unusable_or_unsafe_setting_is_named() {
        let oidc = "login=oidc\nlogin.oidc.client.id=c\nlogin.oidc.issuer";
        for (text, expected) in [
            ("listener=http://:8080", "login: must not be none on an address other than loopback"),
            ("listener=http://0.0.0.0:8080\nlogin.allow.plaintext=true", "login: must not be none"),
            ("public.url=https://a.example", "login: must not be none"),
            ("listener=http://:8080\nlogin=password", "listener: must use https"),
            ("listener=http://:8080\nlogin=password\nlogin.allow.plaintext=true", "listener: must use https"),
            ("login=password\npublic.url=http://a.example", "public.url: must begin with https://"),
            ("login=password\npublic.url=https://a.example/console", "public.url: must be https://HOST"),
            ("login=mtls", "login: mtls needs a listener with https"),
            ("login=mtls\nlistener=https://:1\nssl.keystore.location=/a", "ssl.truststore.location: must be set"),
            ("login=none,password", "login: must be none, or a list"),
            ("login=oidc", "login.oidc.issuer: must be set"),
            (&format!("{oidc}=http://a.example"), "login.oidc.issuer: must be an https:// URL"),
            (&format!("{oidc}=https://a\nlistener=https://:1\nssl.keystore.location=/a"), "public.url: must be set"),
            ("login.oidc.issuer=https://a", "login.oidc.issuer: there is no such setting, or it has no effect"),
            ("zone.price=-0.02", "zone.price: must be the dollars per GiB"),
            ("zone.price=$0.02", "zone.price: must be the dollars per GiB"),
            ("readonly=true", "readonly: there is no such setting"),
            ("cluster.b.read.only=true", "cluster.b.read.only: must belong to a cluster in the list"),
            ("clusters=a/b", "clusters: must be a list of names"),
            ("mask.cards.fields=number", "mask.cards.topics: must be set"),
            ("mask.cards.topics=*\nmask.cards.field=number", "mask.cards"),
        ] {
            let error = format!("{:#}", read(text).unwrap_err());
            assert!(error.starts_with(expected), "{text}: {error}");
        }
    }
}

//! The keys `login.oidc.*`, which register the console with an OpenID Connect provider.

use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use ottla_client::Secret;
use ottla_config::broker::oauth::ClaimRules;
use ottla_config::broker::service::{HttpConfig, ServiceUrl};
use ottla_config::claims::{ClaimCheck, ClaimPath};
use ottla_http::Keys;
use ottla_keystores::StoreSettings;
use ottla_oauth::code_flow::CodeFlowConfig;

use super::required;
use crate::guard::{is_loopback, split_authority};

const ISSUER: &str = "login.oidc.issuer";
const CLAIM: &str = "login.oidc.username.claim";
const CHECK: &str = "login.oidc.claim.check";
/// The tolerated difference between the provider's clock and ours.
const CLOCK_SKEW: Duration = Duration::from_secs(30);

pub(super) fn read(keys: &Keys) -> Result<CodeFlowConfig> {
    let issuer = required(keys, ISSUER, "the issuer of the identity provider")?;
    let is_local = |rest: &str| is_loopback(split_authority(rest.split('/').next().unwrap_or_default()).0);
    ensure!(
        issuer.starts_with("https://") || issuer.strip_prefix("http://").is_some_and(is_local),
        "{ISSUER}: must be an https:// URL, unless it is on loopback (got {issuer:?})"
    );
    let client_id = required(keys, "login.oidc.client.id", "the id under which the console is registered")?.to_owned();
    // The default is that of the brokers' OAuth listeners, so that a person is the same Kafka user on both ways.
    let claim = ClaimPath::parse(keys.text(CLAIM).unwrap_or("sub")).map_err(|why| anyhow!("{CLAIM}: {why}"))?;
    let rules = ClaimRules {
        issuer: Some(issuer.to_owned()),
        audiences: vec![client_id.clone()],
        token_type: None,
        check: keys.text(CHECK).map(ClaimCheck::parse).transpose().map_err(|why| anyhow!("{CHECK}: {why}"))?,
        names: vec![(claim, keys.text("login.oidc.username.prefix").unwrap_or_default().to_owned())],
        clock_skew: CLOCK_SKEW,
    };
    let is_trust =
        |key: &str, _: &str| key.starts_with("ssl.truststore.") && ottla_keystores::STORE_KEYS.contains(&key);
    let stores =
        StoreSettings::read(&keys.under("login.oidc.", is_trust)).map_err(|why| anyhow!("login.oidc.{why}"))?;
    Ok(CodeFlowConfig {
        issuer: ServiceUrl { url: issuer.to_owned(), setting: ISSUER.to_owned() },
        client_id,
        client_secret: keys.text("login.oidc.client.secret").map(Secret::new),
        scopes: keys.text("login.oidc.scopes").unwrap_or("openid profile email").to_owned(),
        rules,
        http: HttpConfig { truststore: stores.truststore, ..HttpConfig::default() },
    })
}

//! The keys of one cluster, given without `cluster.<name>.`. They come from the file, or from whoever found the cluster.

use std::collections::BTreeSet;

use anyhow::{Result, anyhow, bail};
use ottla_config::PrincipalRules;
use ottla_console_cluster::Price;
use ottla_console_cluster::services::Services;
use ottla_http::login::SaslListener;
use ottla_http::{Endpoint, Keys, Properties};
use ottla_search::MaskRule;

use super::{Config, required};

/// The client id of all connections, by which a quota can limit the console.
const CLIENT_ID: &str = "ottla-console";
const IDENTITIES: [(&str, Identity); 4] = [
    ("auto", Identity::Auto),
    ("token", Identity::Token),
    ("credentials", Identity::Credentials),
    ("shared", Identity::Shared),
];

/// The settings of a cluster.
#[derive(Debug)]
pub(crate) struct ClusterConfig {
    /// The console's own connection.
    pub(crate) own: Endpoint,
    /// The listener on which visitors log in, or why there is none.
    pub(crate) listener: Result<SaslListener, String>,
    pub(crate) identity: Identity,
    /// Turns the subject of a visitor's certificate into a user name.
    pub(crate) principal_rules: PrincipalRules,
    pub(crate) is_read_only: bool,
    pub(crate) edits_connectors: bool,
    pub(crate) masks: Vec<MaskRule>,
    pub(crate) zone_price: Option<Price>,
    pub(crate) services: Services,
}

/// The credentials with which the console acts for a visitor who has logged in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Identity {
    /// A token if the cluster issues one, and otherwise the visitor's credentials.
    Auto,
    /// A delegation token.
    Token,
    /// The visitor's password or access token, which stays in memory.
    Credentials,
    /// The console's own, so that all visitors have the same rights.
    Shared,
}

impl ClusterConfig {
    /// Reads the settings and the stores that they name. An error begins with a key.
    pub(crate) fn read(name: &str, properties: &Properties, console: &Config) -> Result<ClusterConfig> {
        let keys = Keys::new(properties.clone());
        let kafka = keys.under("kafka.", Endpoint::honors);
        let identity = keys.convert("visitor.identity", "auto, token, credentials or shared", |text| {
            IDENTITIES.into_iter().find(|(name, _)| *name == text).map(|(_, identity)| identity)
        })?;
        let identity = identity.unwrap_or(Identity::Auto);
        let is_shared = identity == Identity::Shared && console.methods.is_required();
        let rules = keys.text("principal.mapping.rules").map(PrincipalRules::parse).transpose();
        let mut own = Endpoint::read(&kafka, CLIENT_ID).map_err(|why| anyhow!("kafka.{why}"))?;
        own.settings.resolver.clone_from(&console.resolver);
        let config = ClusterConfig {
            own,
            listener: SaslListener::read(&keys, "visitor.kafka.", &kafka).map_err(|why| why.to_string()),
            identity,
            principal_rules: rules.map_err(|why| anyhow!("principal.mapping.rules: {why}"))?.unwrap_or_default(),
            is_read_only: keys.flag("read.only")?.unwrap_or(is_shared) || console.is_read_only,
            edits_connectors: keys.flag("connectors.editable")?.unwrap_or(console.edits_connectors),
            masks: [console.masks.clone(), masks(&keys)?].concat(),
            zone_price: zone_price(&keys)?.or(console.zone_price),
            services: Services::read(&keys.under("", |key, _| Services::honors(key)))?,
        };
        for key in keys.unused() {
            // A file that is written for Java's clients has many keys that do not concern the connection.
            if !key.starts_with("kafka.") && !key.starts_with("visitor.kafka.") {
                bail!("{key}: there is no such setting");
            }
            tracing::warn!(cluster = name, "{key}: the console does not use this client property");
        }
        Ok(config)
    }

    /// Returns why the visitors of a console cannot log in to this cluster, if that is certain.
    pub(crate) fn obstacle(&self, console: &Config) -> Option<&str> {
        let methods = &console.methods;
        let needs_listener = methods.has_password || (methods.is_required() && self.identity != Identity::Shared);
        self.listener.as_ref().err().filter(|_| needs_listener).map(String::as_str)
    }
}

/// Reads the price of traffic between zones, if it is set.
pub(super) fn zone_price(keys: &Keys) -> Result<Option<Price>> {
    keys.convert("zone.price", Price::RULE, |text| text.parse().ok())
}

/// Reads the keys `mask.<id>.*`.
pub(super) fn masks(keys: &Keys) -> Result<Vec<MaskRule>> {
    let ids = keys.unused().into_iter().filter_map(|key| Some(key.strip_prefix("mask.")?.rsplit_once('.')?.0));
    let read = |id: &str| {
        let key = |name: &str| format!("mask.{id}.{name}");
        let topics = required(keys, &key("topics"), "a list of topic patterns")?;
        let fields = required(keys, &key("fields"), "a list of fields")?;
        MaskRule::parse(topics, fields, keys.text(&key("method"))).map_err(|why| anyhow!("mask.{id}.{why}"))
    };
    ids.collect::<BTreeSet<&str>>().into_iter().map(read).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(console: &str, cluster: &str) -> Result<ClusterConfig> {
        let properties = Properties::parse(&format!("kafka.bootstrap.servers=a:1\n{cluster}")).unwrap();
        ClusterConfig::read("a", &properties, &crate::config::tests::read(console).unwrap())
    }

    #[test]
    fn visitors_who_share_a_user_may_only_read_unless_the_cluster_says_otherwise() {
        for (console, cluster, expected) in [
            ("", "", false),
            ("login=password", "", false),
            ("login=password", "visitor.identity=shared", true),
            ("login=password", "visitor.identity=shared\nread.only=false", false),
            ("read.only=true", "read.only=false", true),
        ] {
            assert_eq!(read(console, cluster).unwrap().is_read_only, expected, "{console} {cluster}");
        }
    }

    #[test]
    fn connectors_are_editable_only_on_request() {
        let on = "connectors.editable=true";
        for (console, cluster, expected) in
            [("", "", false), (on, "", true), ("", on, true), (on, "connectors.editable=false", false)]
        {
            assert_eq!(read(console, cluster).unwrap().edits_connectors, expected, "{console} {cluster}");
        }
    }

    #[test]
    fn the_price_of_a_cluster_overrides_that_of_the_console() {
        for (console, cluster, expected) in
            [("", "", ""), ("zone.price=0.01", "", "0.01"), ("zone.price=0.01", "zone.price=0", "0")]
        {
            assert_eq!(read(console, cluster).unwrap().zone_price, expected.parse().ok());
        }
        let error = read("", "zone.price=0,02").unwrap_err().to_string();
        assert!(
            error.starts_with("zone.price: must be ") && error.ends_with(r#"such as 0.02 (got "0,02")"#),
            "{error}"
        );
    }

    #[test]
    fn a_cluster_has_its_own_masks_and_those_of_the_console() {
        let mask = |id: &str| format!("mask.{id}.topics=*\nmask.{id}.fields={id}");
        assert_eq!(read(&mask("a"), &mask("b")).unwrap().masks.len(), 2);
        let misspelled = read("", &format!("{}\nmask.a.metod=hash", mask("a"))).unwrap_err();
        assert_eq!(misspelled.to_string(), "mask.a.metod: there is no such setting");
    }
}

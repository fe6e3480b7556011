//! The SASL settings of each listener: the mechanisms for clients, and the account with which this node logs in to
//! other nodes.
//!
//! As in Kafka, keys for one mechanism of a listener are `listener.name.<name>.<mechanism>.<key>`. Unsupported settings
//! are rejected rather than ignored. SCRAM credentials are not here but in the cluster's metadata.

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, Login, SaslMechanism};

use super::kerberos::KerberosConfig;
use super::keys::{Keys, Uses, read_each};
use super::listeners::Listeners;
use super::oauth::{Method, OAuthConfig};
use super::{BrokerConfig, Roles};
use crate::endpoint::SecurityProtocol;
use crate::error::{ConfigError, ConfigErrors, Warning, Warnings};
use crate::jaas::LoginModule;
use crate::layers::{listener_key, mechanism_key};
use crate::properties::Properties;
use crate::value::Secret;

/// The SASL settings of one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SaslConfig {
    /// `sasl.enabled.mechanisms`; empty if this node only connects to the listener.
    pub mechanisms: BTreeMap<SaslMechanism, MechanismConfig>,
    /// `sasl.server.max.receive.size`.
    pub receive_bytes_max: u32,
    /// The account for connections to other nodes that listen under the same name: `sasl.mechanism.inter.broker.protocol` or
    /// `sasl.mechanism.controller.protocol`, with user name and password of that mechanism's `sasl.jaas.config`.
    pub login: Option<Login>,
}

/// One mechanism of a listener.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MechanismConfig {
    /// `connections.max.reauth.ms`: the lifetime of a session; `None` if unlimited.
    pub session_max: Option<Duration>,
    /// The settings of GSSAPI.
    pub kerberos: Option<KerberosConfig>,
    /// The passwords of PLAIN by user name: the options `user_<name>` of `sasl.jaas.config`.
    pub passwords: BTreeMap<String, Secret>,
    /// The validation of access tokens: for OAUTHBEARER, and for PLAIN in place of passwords.
    pub oauth: Option<OAuthConfig>,
}

const ENABLED: &str = "sasl.enabled.mechanisms";
const JAAS: &str = "sasl.jaas.config";
const BETWEEN_BROKERS: &str = "sasl.mechanism.inter.broker.protocol";
const TO_CONTROLLERS: &str = "sasl.mechanism.controller.protocol";
const SESSION: &str = "connections.max.reauth.ms";

/// Reads the SASL settings of every listener that this node opens or connects to, by the listener's name.
pub(super) fn read(
    merged: &Properties,
    roles: Roles,
    listeners: &Listeners,
    warnings: &mut Warnings,
) -> Result<BTreeMap<String, SaslConfig>, Vec<ConfigError>> {
    let has_several_controllers = ["controller.quorum.voters", "controller.quorum.bootstrap.servers"]
        .iter()
        .any(|key| merged.get(key).is_some_and(|servers| servers.contains(',')));
    let found = read_each(merged, roles, listeners, warnings, SecurityProtocol::uses_sasl, |keys, uses| {
        keys.read_sasl(uses, roles.controller && has_several_controllers)
    })?;
    warnings.extend(unused(merged, &found));
    Ok(found)
}

/// Rejects dynamic settings that change how a listener of the file validates tokens, or that name a provider which the file
/// does not use. They would let an administrator of configurations choose which URLs a node calls, and which files it sends there.
/// Only the file can allow unsigned tokens.
pub(super) fn check_providers(changed: &BrokerConfig) -> Result<(), ConfigErrors> {
    for (listener, mechanism, oauth) in changed.oauth() {
        if matches!(oauth.method, Method::Unsigned(_))
            && !BrokerConfig::load(&changed.layers.file)?.0.oauth().any(|known| known == (listener, mechanism, oauth))
        {
            let message =
                format!("listener {listener} may accept unsigned tokens only as the node's file enables them");
            return Err(ConfigErrors(vec![ConfigError::new(ENABLED, message)]));
        }
        let names = changed.layers.broker.iter().map(|(name, _)| name);
        let dynamic: Vec<&str> = names.filter(|name| is_oauth_key(name, listener, mechanism)).collect();
        if dynamic.is_empty() {
            continue;
        }
        let (of_file, _) = BrokerConfig::load(&changed.layers.file)?;
        let why = if of_file.listeners.all.iter().any(|known| known.endpoint.name == listener) {
            let is_same = of_file.oauth().any(|known| known == (listener, mechanism, oauth));
            (!is_same).then_some("cannot be changed dynamically; change them in the node's file and restart it")
        } else {
            let is_known = of_file.oauth().any(|(_, _, known)| known.has_provider_of(oauth));
            (!is_known).then_some("must name the provider exactly as a listener in the node's file does")
        };
        if let Some(why) = why {
            let message = format!("the OAuth settings of {mechanism} on listener {listener} {why}");
            return Err(ConfigErrors(
                dynamic.into_iter().map(|name| ConfigError::new(name, message.clone())).collect(),
            ));
        }
    }
    Ok(())
}

/// Returns whether a key can affect how a mechanism of a listener validates tokens.
fn is_oauth_key(name: &str, listener: &str, mechanism: SaslMechanism) -> bool {
    let Some((_, key)) = listener_key(name).filter(|(name, _)| name.eq_ignore_ascii_case(listener)) else {
        return false;
    };
    let is_of_mechanism = |(name, bare): (&str, &str)| name.eq_ignore_ascii_case(mechanism.name()) && bare != SESSION;
    key.starts_with("sasl.oauthbearer.") || mechanism_key(key).is_some_and(is_of_mechanism)
}

impl BrokerConfig {
    /// Lists the listeners and mechanisms that validate access tokens.
    pub fn oauth(&self) -> impl Iterator<Item = (&str, SaslMechanism, &OAuthConfig)> {
        self.sasl.iter().flat_map(|(listener, sasl)| {
            let mechanisms = sasl.mechanisms.iter();
            mechanisms.filter_map(|(mechanism, enabled)| Some((listener.as_str(), *mechanism, enabled.oauth.as_ref()?)))
        })
    }
}

/// Returns warnings about accounts and other settings that no listener uses.
fn unused(merged: &Properties, found: &BTreeMap<String, SaslConfig>) -> Warnings {
    let why = |name: &str| {
        let (listener, key) = listener_key(name).unwrap_or(("", name));
        let Some((mechanism, _)) = mechanism_key(key) else {
            let example = "listener.name.secure.plain.sasl.jaas.config";
            return (key == JAAS || key == super::oauth::HANDLER).then(|| {
                format!("has no effect: a broker's logins are set for a listener and mechanism, as in {example}")
            });
        };
        let sasl = found.iter().find(|(name, _)| name.eq_ignore_ascii_case(listener)).map(|(_, sasl)| sasl);
        let Some(sasl) = sasl else { return Some(format!("has no effect: there is no listener {listener} with SASL")) };
        let used = sasl.mechanisms.keys().copied().chain(sasl.login.as_ref().map(|login| login.mechanism));
        let is_used = used.into_iter().any(|used| used.name().eq_ignore_ascii_case(mechanism));
        (!is_used).then(|| format!("has no effect: listener {listener} does not use the mechanism {mechanism}"))
    };
    merged.iter().filter_map(|(name, _)| Some(Warning::new(name, why(name)?))).collect()
}

/// Lists the mechanisms that need only a user name and a password.
fn with_password() -> String {
    let mechanisms = SaslMechanism::ALL.into_iter().filter(|one| one.uses_password());
    mechanisms.map(SaslMechanism::name).collect::<Vec<_>>().join(", ")
}

/// Returns the class of a mechanism's login module.
pub fn module_of(mechanism: SaslMechanism) -> &'static str {
    match mechanism {
        SaslMechanism::Plain => "org.apache.kafka.common.security.plain.PlainLoginModule",
        SaslMechanism::Scram(_) => "org.apache.kafka.common.security.scram.ScramLoginModule",
        SaslMechanism::OAuthBearer => "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
        SaslMechanism::Gssapi => "com.sun.security.auth.module.Krb5LoginModule",
    }
}

impl Keys<'_> {
    fn read_sasl(&mut self, uses: Uses, is_one_of_several_controllers: bool) -> SaslConfig {
        let enabled = if uses.serves { self.enabled_mechanisms() } else { Vec::new() };
        let mechanisms = enabled.into_iter().map(|mechanism| (mechanism, self.mechanism(mechanism, uses))).collect();
        let login = if uses.reaches { self.login(uses, &mechanisms, is_one_of_several_controllers) } else { None };
        // In Kafka, -1 means no limit. Kafka's default of 512 KiB is far more than any token or ticket needs.
        let key = "sasl.server.max.receive.size";
        let receive_bytes_max =
            if self.values.is_set(key) { u32::try_from(self.values.int(key)).unwrap_or(u32::MAX) } else { 64 << 10 };
        SaslConfig { mechanisms, receive_bytes_max, login }
    }

    fn enabled_mechanisms(&mut self) -> Vec<SaslMechanism> {
        let names = self.values.list(ENABLED);
        let unknown = names.iter().find(|name| SaslMechanism::named(name).is_none());
        let problem = match unknown {
            Some(name) => format!("has {name}, which is not supported"),
            None if names.is_empty() => "is empty".to_owned(),
            None => return names.iter().filter_map(|name| SaslMechanism::named(name)).collect(),
        };
        let message = format!(
            "{problem}; clients of listener {} can log in by {}",
            self.listener,
            SaslMechanism::ALL.map(SaslMechanism::name).join(", ")
        );
        self.refuse(ENABLED, &message);
        Vec::new()
    }

    fn mechanism(&mut self, mechanism: SaslMechanism, uses: Uses) -> MechanismConfig {
        let (listener, module) = (self.listener, self.login_module(mechanism));
        let own_session = self.of_mechanism(mechanism.name(), SESSION).and_then(|(_, text)| text.trim().parse().ok());
        let session_ms = own_session.unwrap_or_else(|| self.values.long(SESSION));
        let session_max = u64::try_from(session_ms).ok().filter(|ms| 0 < *ms).map(Duration::from_millis);
        if mechanism == SaslMechanism::Gssapi {
            return MechanismConfig {
                session_max,
                kerberos: self.kerberos(module.as_ref()),
                ..MechanismConfig::default()
            };
        }
        let oauth = self.oauth(mechanism, module.as_ref());
        if oauth.is_some() && !uses.protocol.uses_tls() {
            let message = format!(
                "{mechanism} is enabled on listener {listener}, which is not encrypted: whoever can read the traffic can \
                 reuse the tokens; use SASL_SSL"
            );
            self.warn(ENABLED, message);
        }
        if mechanism != SaslMechanism::Plain || oauth.is_some() {
            return MechanismConfig { session_max, oauth, ..MechanismConfig::default() };
        }
        let options = module.map(|module| module.options).unwrap_or_default();
        let passwords: BTreeMap<String, Secret> = options
            .into_iter()
            .filter_map(|(name, value)| Some((name.strip_prefix("user_")?.to_owned(), value)))
            .collect();
        let is_set = self.of_mechanism(mechanism.name(), JAAS).is_some();
        let key = self.jaas_key(mechanism);
        if !is_set {
            let message = format!(
                "is not set, and listener {listener} has PLAIN enabled; set it to `{} required user_alice=\"her password\";`",
                module_of(mechanism)
            );
            self.refuse(&key, &message);
        } else if passwords.is_empty() && self.problems.is_empty() {
            self.warn(&key, "has no option user_<name>, so nobody can log in by PLAIN");
        }
        if !uses.protocol.uses_tls() {
            let message = format!(
                "PLAIN is enabled on listener {listener}, which is not encrypted: whoever can read the traffic reads the \
                 passwords; use SASL_SSL, or a SCRAM mechanism"
            );
            self.warn(ENABLED, message);
        }
        MechanismConfig { session_max, passwords, ..MechanismConfig::default() }
    }

    /// Returns the name of a mechanism's `sasl.jaas.config`, whether it is set or not.
    pub(super) fn jaas_key(&self, mechanism: SaslMechanism) -> String {
        let own = self.of_mechanism(mechanism.name(), JAAS).map(|(base, _)| self.name(base));
        own.unwrap_or_else(|| format!("listener.name.{}.{}.{JAAS}", self.listener, mechanism.name()).to_lowercase())
    }

    /// Reads the login module of a mechanism; `None` if it is not set or not usable.
    fn login_module(&mut self, mechanism: SaslMechanism) -> Option<LoginModule> {
        let (_, text) = self.of_mechanism(mechanism.name(), JAAS)?;
        let (parsed, key) = (LoginModule::parse(text), self.jaas_key(mechanism));
        let problem = match parsed {
            Ok(module) if module.class == module_of(mechanism) => return Some(module),
            Ok(module) => format!(
                "names the login module {}; Java classes cannot be loaded, and {mechanism} supports only {}",
                module.class,
                module_of(mechanism)
            ),
            Err(problem) => problem,
        };
        self.refuse(&key, &problem);
        None
    }

    /// Returns the account for connections to other nodes.
    fn login(
        &mut self,
        uses: Uses,
        enabled: &BTreeMap<SaslMechanism, MechanismConfig>,
        is_one_of_several_controllers: bool,
    ) -> Option<Login> {
        let key = if uses.joins_brokers { BETWEEN_BROKERS } else { TO_CONTROLLERS };
        let (listener, name) = (self.listener, self.shown(key));
        let Some(mechanism) = SaslMechanism::named(&name).filter(|one| one.uses_password()) else {
            let message = format!(
                "is {name}, which is not supported; nodes can log in to each other at listener {listener} by {}",
                with_password()
            );
            self.refuse(key, &message);
            return None;
        };
        if uses.serves && !enabled.contains_key(&mechanism) && self.problems.is_empty() {
            let purpose = if uses.joins_brokers { "inter-broker" } else { "controller" };
            let message = format!("must be included in {ENABLED} when SASL is used for {purpose} communication");
            self.refuse(key, &message);
            return None;
        }
        if !uses.joins_brokers && is_one_of_several_controllers && mechanism != SaslMechanism::Plain {
            let message = format!(
                "is {name}, and several controllers cannot log in to each other by SCRAM: its credentials are in the \
                 metadata, which they can load only after logging in; use PLAIN over TLS, or a listener with SSL"
            );
            self.refuse(key, &message);
            return None;
        }
        let (module, jaas) = (self.login_module(mechanism), self.jaas_key(mechanism));
        let option = |name: &str| module.as_ref().and_then(|module| module.options.get(name)).cloned();
        match (option("username"), option("password")) {
            (Some(user), Some(password)) => Some(Login { mechanism, user: user.reveal().to_owned(), password }),
            _ if !self.problems.is_empty() => None,
            _ => {
                let message = format!(
                    "needs the options username and password: this node logs in with them to others at listener {listener}"
                );
                self.refuse(&jaas, &message);
                None
            }
        }
    }
}

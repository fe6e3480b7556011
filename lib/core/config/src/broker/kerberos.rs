//! The settings of GSSAPI on one listener: the keytab and principal of its JAAS entry, and the rules for the names of clients.

use std::path::PathBuf;

use ottla_vocabulary::SaslMechanism;

use super::keys::Keys;
use crate::jaas::LoginModule;
use crate::kerberos_rules::KerberosRules;

const SERVICE_NAME: &str = "sasl.kerberos.service.name";
const RULES: &str = "sasl.kerberos.principal.to.local.rules";
const EXAMPLE: &str = "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
                       keyTab=\"/etc/kafka.keytab\" principal=\"kafka/broker.example.com@EXAMPLE.COM\";";
/// The supported options. Those with a value are accepted only with that value, which describes what a broker does
/// anyway.
const OPTIONS: &[(&str, Option<&str>)] = &[
    ("keyTab", None),
    ("principal", None),
    ("serviceName", None),
    ("useKeyTab", Some("true")),
    ("storeKey", Some("true")),
    ("doNotPrompt", Some("true")),
    ("useTicketCache", Some("false")),
    ("isInitiator", Some("false")),
];

/// The settings of GSSAPI on one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KerberosConfig {
    /// The full name of the JAAS entry's key, for messages.
    pub jaas_key: String,
    /// The option `keyTab`.
    pub keytab: PathBuf,
    /// The first component of the option `principal`.
    pub service: String,
    /// The second component; `*` stands for every host in the keytab.
    pub host: String,
    /// The principal's realm, which is also the realm of the rule `DEFAULT`.
    pub realm: String,
    /// `sasl.kerberos.principal.to.local.rules`.
    pub rules: KerberosRules,
}

impl KerberosConfig {
    /// Returns whether the listener accepts tickets for a service principal.
    pub fn serves(&self, components: &[String], realm: &str) -> bool {
        let [service, host] = components else { return false };
        *service == self.service && (self.host == "*" || *host == self.host) && realm == self.realm
    }
}

impl Keys<'_> {
    /// Reads the settings, or reports why they are unusable.
    pub(super) fn kerberos(&mut self, module: Option<&LoginModule>) -> Option<KerberosConfig> {
        let jaas_key = self.jaas_key(SaslMechanism::Gssapi);
        let option = |name: &str| Some(module?.options.get(name)?.reveal());
        let (Some(keytab), Some(principal)) = (option("keyTab"), option("principal")) else {
            let listener = self.listener;
            let message = format!(
                "needs the options keyTab and principal, because listener {listener} has GSSAPI enabled (the default of \
                 sasl.enabled.mechanisms); choose other mechanisms, or set it to `{EXAMPLE}`"
            );
            self.refuse(&jaas_key, &message);
            return None;
        };
        let Some([service, host, realm]) = split(principal) else {
            self.refuse(&jaas_key, &format!("needs a principal of the form service/host@REALM, got {principal}"));
            return None;
        };
        let configured = self.shown(SERVICE_NAME);
        for (key, name) in [(SERVICE_NAME, &*configured), (&jaas_key, option("serviceName").unwrap_or_default())] {
            if !name.is_empty() && name != service {
                // Kafka uses this name only to log in to other brokers.
                let why = format!("clients must ask for {service}, the service of the principal {principal}");
                self.warn(key, format!("the service name {name} has no effect: {why}"));
            }
        }
        for (name, value) in &module?.options {
            let is_implied = |implied: &str| implied.eq_ignore_ascii_case(value.reveal());
            if !OPTIONS.iter().any(|(known, implied)| known == name && implied.is_none_or(is_implied)) {
                self.warn(
                    &jaas_key,
                    format!("the option {name} has no effect: brokers only check tickets against the keytab"),
                );
            }
        }
        let rules = KerberosRules::parse(self.values.list(RULES));
        let rules = rules.map_err(|why| self.refuse(RULES, &format!("is invalid: {why}"))).ok()?;
        Some(KerberosConfig { jaas_key, keytab: keytab.into(), service, host, realm, rules })
    }
}

fn split(principal: &str) -> Option<[String; 3]> {
    let (service, rest) = principal.split_once('/')?;
    let (host, realm) = rest.split_once('@')?;
    let parts = [service, host, realm];
    parts.iter().all(|part| !part.is_empty() && !part.contains(['/', '@'])).then(|| parts.map(str::to_owned))
}

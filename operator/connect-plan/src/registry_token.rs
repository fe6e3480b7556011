//! Lets a migration log in to a SchemaRegistry of its own namespace, which demands a login if its Kafka does, and trust
//! the certificate that the operator has issued to it.
//!
//! The mirror gets the operator's token, because that works with every kind of login. This gives its author no new right:
//! whoever writes a mirror can read all Secrets of the namespace.

use ottla_crds::Kind;
use ottla_plan::platform::Platform;

use crate::model::Properties;
use crate::names::{self, Names};
use crate::references::References;

/// The end of the name of a registry's Service, and of its pods before their number.
const SUFFIX: &str = "-registry";

/// Adds the token and the CA of each such registry to a connector's settings, unless they have their own.
pub(crate) fn add(config: &mut Properties, namespace: &str, platform: &Platform, references: &References<'_>) {
    for side in ["source", "target"] {
        let [url, login, trust] =
            ["url", "user.info", "certificates"].map(|key| format!("ottla.migration.{side}.registry.{key}"));
        let Some(resource) = config.get(&url).and_then(|url| registry_at(url, namespace, platform)) else { continue };
        let secret = Names { kind: Kind::SchemaRegistry, resource }.credentials();
        if !config.contains_key(&login) && references.has_entry(&secret, names::REGISTRY_TOKEN_FILE) {
            config.insert(login, format!("operator:{}", names::secret_entry(&secret, names::REGISTRY_TOKEN_FILE)));
        }
        if references.has_entry(&secret, names::REGISTRY_CA_FILE) {
            config.entry(trust).or_insert(names::secret_entry(&secret, names::REGISTRY_CA_FILE));
            // The registry may have got its certificate after the mirror was written.
            config.entry(url).and_modify(|url| *url = url.replacen("http://", "https://", 1));
        }
    }
}

/// Returns the name of the SchemaRegistry in `namespace` that would have this URL.
fn registry_at<'a>(url: &'a str, namespace: &str, platform: &'a Platform) -> Option<&'a str> {
    let (host, port) = url.trim().trim_end_matches('/').split_once("://")?.1.rsplit_once(':')?;
    let port: u16 = port.parse().ok()?;
    if let Some(machine) = platform.machine() {
        let is_here = host == "localhost" || host.trim_matches(['[', ']']).parse() == Ok(machine.host);
        let (socket, _) = machine.ports.iter().find(|(_, assigned)| is_here && **assigned == port)?;
        return socket.pod.rsplit_once('-')?.0.strip_suffix(SUFFIX);
    }
    let (service, domain) = host.split_once('.').unwrap_or((host, namespace));
    let is_own = domain.strip_prefix(namespace).is_some_and(|rest| ["", ".svc", ".svc.cluster.local"].contains(&rest));
    service.strip_suffix(SUFFIX).filter(|name| is_own && ottla_model::names::is_valid(name))
}

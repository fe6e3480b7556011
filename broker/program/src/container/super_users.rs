//! Finds controllers that would deny each other's votes.
//!
//! A new controller knows no ACLs before the first election, so it allows only super users. Brokers with ZooKeeper had no
//! such rule. The missing super user is not added, because clients may have the same principal.

use ottla_config::BrokerConfig;
use ottla_vocabulary::Principal;

use crate::environment::Environment;

/// Returns the problem and its remedy, if this node is one of several voters that are known to be no super users.
pub(super) fn inspect(environment: &Environment, config: &BrokerConfig) -> Option<String> {
    let authorization = config.authorization.as_ref().filter(|authorization| authorization.policy.is_none())?;
    let has_peers = 1 < config.quorum.voters.len()
        || environment.get("KAFKA_INITIAL_CONTROLLERS").is_some_and(|voters| voters.contains(','));
    let name = config.listeners.controller_names.first().filter(|_| has_peers && config.roles.controller)?;
    let protocol = config.listeners.all.iter().find(|listener| listener.endpoint.name == *name)?.protocol;
    let file = &config.layers.file;
    let client_auth = file.get(&format!("listener.name.{}.ssl.client.auth", name.to_lowercase()));
    let client_auth = client_auth.or(file.get("ssl.client.auth")).unwrap_or("none");
    let principal = if protocol.uses_sasl() {
        let login = config.sasl.get(name).and_then(|sasl| sasl.login.as_ref());
        login.filter(|login| login.mechanism.uses_password()).map(|login| Principal::new("User", &login.user))
    } else {
        (!protocol.uses_tls() || client_auth.trim().eq_ignore_ascii_case("none")).then(Principal::anonymous)
    };
    let missing = match principal {
        Some(principal) if authorization.super_users.contains(&principal) => return None,
        Some(principal) if principal == Principal::anonymous() => {
            format!("{principal}, which also exempts every client without a login from the ACLs")
        }
        Some(principal) => principal.to_string(),
        None if authorization.super_users.is_empty() => {
            "the principals of the nodes' certificates or logins".to_owned()
        }
        None => return None,
    };
    Some(format!(
        "super.users must include the nodes as they connect to listener {name}, or new controllers deny each other's votes, \
         even with allow.everyone.if.no.acl.found. Name only one voter, or extend KAFKA_SUPER_USERS on all nodes with {missing}"
    ))
}

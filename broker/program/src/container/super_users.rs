//! Finds controllers that would deny each other's votes.
//!
//! A new controller knows no ACLs before the first election, so it allows only super users. Brokers with ZooKeeper had no
//! such rule. The missing super user is not added, because clients may have the same principal.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Result, ensure};
use ottla_commit_log::layout::META_PROPERTIES;
use ottla_config::BrokerConfig;
use ottla_peers::network::{Address, Network};
use ottla_vocabulary::Principal;
use ottla_wire::exchange::Exchange;
use tokio::task::JoinSet;

use crate::environment::Environment;
use crate::format::voter;

/// The wait for controllers that start together with this one. A longer one would delay the error of a new cluster.
const WAIT_MAX: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(250);

/// Warns of a missing super user. The votes may still be allowed by the ACLs of an existing quorum.
///
/// # Errors
/// If the node is empty, was written for ZooKeeper, and finds no running controller.
pub(crate) async fn check(environment: &Environment, config: &BrokerConfig, network: Arc<dyn Network>) -> Result<()> {
    let Some(problem) = inspect(environment, config) else { return Ok(()) };
    tracing::warn!("{problem}");
    let is_empty = matches!(Path::new(&config.quorum.metadata_log_dir).join(META_PROPERTIES).try_exists(), Ok(false));
    if !is_empty || !super::read(environment, &mut Vec::new())?.contains("zookeeper.connect") {
        return Ok(());
    }
    // A node responds only after this check, so neither this one nor the other voters of a new cluster do.
    let mut responses = JoinSet::new();
    for address in controllers(environment, config)? {
        let network = Arc::clone(&network);
        responses.spawn(async move {
            while ask_versions(network.as_ref(), &address).await.is_err() {
                tokio::time::sleep(RETRY_PAUSE).await;
            }
        });
    }
    let first = tokio::time::timeout(WAIT_MAX, responses.join_next()).await;
    ensure!(
        matches!(first, Ok(Some(Ok(())))),
        "{problem}. No other controller has responded within {WAIT_MAX:?}; to join a quorum whose ACLs allow the votes, \
         start its controllers first, or remove zookeeper.connect"
    );
    Ok(())
}

/// Returns the problem and its remedy, if this node is one of several voters that are known to be no super users.
fn inspect(environment: &Environment, config: &BrokerConfig) -> Option<String> {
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

/// Returns the addresses of the voters and bootstrap servers, which may include this node.
fn controllers(environment: &Environment, config: &BrokerConfig) -> Result<Vec<Address>> {
    let listener = config.listeners.controller_names.first().cloned().unwrap_or_default();
    let address = |host, port| Address { listener: listener.clone(), host, port };
    let configured = config.quorum.voters.iter().map(|one| &one.address).chain(&config.quorum.bootstrap_servers);
    let mut all: Vec<_> = configured.map(|one| address(one.host.clone(), one.port)).collect();
    if let Some(named) = environment.get("KAFKA_INITIAL_CONTROLLERS").filter(|_| config.quorum.voters.is_empty()) {
        for text in named.split(',') {
            let one = voter(text)?;
            all.push(address(one.host, one.port));
        }
    }
    Ok(all)
}

/// Waits for the response to ApiVersions, which needs no ACL. A connection proves nothing, because nodes bind their ports first.
async fn ask_versions(network: &dyn Network, address: &Address) -> Result<()> {
    let (frame, _) = Exchange::new("ottla-start").introduce()?;
    let link = network.connect(address).await?;
    link.exchange(frame).await?;
    Ok(())
}

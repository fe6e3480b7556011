//! Finds reasons why a registry may be unable to use a listener. These are doubts only: another NetworkPolicy may admit the
//! servers, and the operator knows neither their addresses nor the labels of their namespace.

use ottla_connect_plan::validate::WORKERS;
use ottla_crds::shared::{LabelSelector, Peer, Scalar, SelectorTerm};
use ottla_model::finding::{Findings, Reason};
use ottla_model::names::{self, Keys};
use ottla_pki::{Certificate, Name};
use ottla_plan::binding::ClientListener;
use serde_json::Value;

use crate::model::Servers;

/// Returns why the servers may not get through to a listener. `has_policies` is false if its peers have no effect.
pub(super) fn about(listener: &ClientListener, servers: &Servers, has_policies: bool) -> Option<&'static str> {
    if has_policies && !listener.peers.is_empty() && !listener.peers.iter().any(|peer| admits(peer, servers)) {
        return Some("its networkPolicyPeers may not admit the registry's pods");
    }
    (listener.has_own_certificate && !can_be_verified(listener))
        .then_some("its own certificate may lack the name of the bootstrap Service, or its issuer")
}

/// Reports the doubts about the listeners that the operator has chosen for a registry and for the logins of its callers.
pub(super) fn warn(
    kafka: &str,
    own: &ClientListener,
    of_callers: Option<&ClientListener>,
    doubt: impl Fn(&ClientListener) -> Option<&'static str>,
    findings: &mut Findings,
) {
    if let Some(why) = doubt(own) {
        let message = format!(
            "the registry uses listener {} of Kafka {kafka}, although {why}; set spec.listener to confirm it, or to choose another",
            own.name
        );
        findings.warn(WORKERS, Reason::Configuration, message);
    }
    if let Some(other) = of_callers.filter(|other| other.name != own.name)
        && let Some(why) = doubt(other)
    {
        let message = format!(
            "the registry checks logins on listener {} of Kafka {kafka}, although {why}; if logins work, set spec.listener \
             to {} to end this warning",
            other.name, own.name
        );
        findings.warn(WORKERS, Reason::Configuration, message);
    }
}

fn admits(peer: &Value, servers: &Servers) -> bool {
    let Ok(peer) = serde_json::from_value::<Peer>(peer.clone()) else { return false };
    let mut of_pods = servers.given_metadata().labels;
    of_pods.extend(servers.names().labels());
    let of_namespace = names::keys([("kubernetes.io/metadata.name", &servers.namespace)]);
    peer.ip_block.is_none()
        && selects(&peer.namespace_selector.unwrap_or_default(), &of_namespace)
        && selects(&peer.pod_selector.unwrap_or_default(), &of_pods)
}

/// Returns whether a selector matches an object that has at least these labels. An empty selector does.
fn selects(selector: &LabelSelector, labels: &Keys) -> bool {
    let has = |key: &str, value: &str| labels.get(key).is_some_and(|own| own == value);
    let holds = |expression: &SelectorTerm| {
        let key = expression.key.as_deref().unwrap_or_default();
        match expression.operator.as_deref() {
            Some("In") => expression.values.iter().flatten().any(|value| has(key, value)),
            Some("Exists") => labels.contains_key(key),
            _ => false,
        }
    };
    selector.match_labels.iter().flatten().all(|(key, value)| matches!(value, Scalar::String(text) if has(key, text)))
        && selector.match_expressions.iter().flatten().all(holds)
}

/// Returns whether the first certificate in a listener's status names the bootstrap host, and its issuer is in the chain.
fn can_be_verified(listener: &ClientListener) -> bool {
    let chain = Certificate::read_all(listener.certificates.as_bytes()).unwrap_or_default();
    let host = listener.bootstrap.as_deref().and_then(|list| list.split(',').next()?.rsplit_once(':'));
    let Some((own, (host, _))) = chain.first().zip(host) else { return false };
    let wildcard = host.split_once('.').map(|(_, domain)| format!("*.{domain}")).unwrap_or_default();
    let is_named =
        [host, wildcard.as_str()].iter().any(|text| text.parse::<Name>().is_ok_and(|name| own.names.contains(&name)));
    is_named && chain.iter().any(|issuer| own.is_signed_by(issuer))
}

//! Decides how callers log in to a registry whose spec does not say. They must log in if the clients of its Kafka must,
//! because they would otherwise act with the registry's own login. If the brokers accept credentials only over TLS, the
//! registry gets a [`certificate`].
//!
//! If no method is possible, the servers accept only the operator's token. A refusal would leave running servers open.

use ottla_connect_plan::client;
use ottla_connect_plan::validate::WORKERS;
use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason};
use ottla_plan::binding::ClientListener;
use ottla_plan::platform::Platform;
use ottla_plan::question::Inquiry;

use crate::certificate;
use crate::model::{Role, Servers};
use crate::plan::Inputs;

/// The setting that makes callers log in.
pub(crate) const METHOD: &str = "authentication.method";
/// The setting that accepts credentials without TLS.
pub(crate) const PLAINTEXT: &str = "authentication.method.allow.plaintext";
/// The methods that need no further settings, each with the type of listener that checks it.
const METHODS: [(&str, &str); 2] = [("basic", "scram-sha-512"), ("bearer", "oauth")];

/// A method that the brokers can check.
#[derive(Clone, Copy)]
struct Offer {
    method: &'static str,
    /// Whether the brokers accept these credentials only over TLS.
    needs_tls: bool,
}

/// Follows the Kafka that the registry's label names. Returns the chosen method. The error says what the servers have to
/// wait for.
pub(crate) fn follow_listeners(
    servers: &mut Servers,
    kafka: &Kafka,
    inputs: &Inputs<'_>,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) -> Result<Option<&'static str>, String> {
    let (offers, platform) = (offers(kafka), &inputs.world.platform);
    let needs_tls = offers.iter().flatten().next().is_some_and(|offer| offer.needs_tls) && !is_loopback(platform);
    // A registry keeps its certificate when the need ends, because applications have its URL.
    let held = certificate::held(servers, inquiry);
    if servers.role.https.is_none() && (needs_tls || held.is_some()) {
        servers.role.issued = match certificate::decide(servers, held.clone(), kafka, inputs, inquiry) {
            Ok(None) => return Err(format!("waiting for the cluster CA of Kafka {}", kafka.name())),
            Ok(issued) => issued,
            Err(why) => {
                let message = format!(
                    "the cluster CA of Kafka {} cannot issue or renew the registry's certificate ({why}); set spec.http.tls",
                    kafka.name()
                );
                findings.warn(WORKERS, Reason::Configuration, message);
                held
            }
        };
    }
    let Some(offers) = offers else { return Ok(None) };
    Ok(require(&mut servers.role, &offers, platform, findings))
}

/// Returns the methods that a Kafka can check, the preferred one first, or `None` if its clients need no login.
fn offers(kafka: &Kafka) -> Option<Vec<Offer>> {
    let all = ClientListener::all(kafka);
    let authorization = kafka.spec.cluster().authorization.as_ref();
    let is_anonymous = |user: &String| user.strip_prefix("User:").unwrap_or(user) == "ANONYMOUS";
    let allows_anonymous = authorization.is_none_or(|rules| rules.super_users.iter().flatten().any(is_anonymous));
    // Through such a listener, everybody can change the topic of the schemas anyway.
    let is_open = |one: &ClientListener| allows_anonymous && one.authentication.is_none() && one.peers.is_empty();
    if all.iter().any(is_open) || all.iter().all(|one| one.authentication.is_none()) {
        return None;
    }
    let offer = |(method, kind)| {
        let checking = all.iter().filter(|listener| listener.accepts(Some(kind)));
        Some(Offer { method, needs_tls: checking.map(|listener| listener.has_tls).min()? })
    };
    Some(METHODS.into_iter().filter_map(offer).collect())
}

/// Follows the registry's own login at the brokers of `spec.bootstrapServers`.
pub(crate) fn follow_connection(role: &mut Role, platform: &Platform, findings: &mut Findings) {
    if role.connection.authentication.is_none() {
        return;
    }
    let own = client::properties(&role.connection, None);
    let mechanism = own.get("sasl.mechanism").filter(|_| own["security.protocol"].starts_with("SASL"));
    let method = mechanism.map(|name| if name.trim().eq_ignore_ascii_case("OAUTHBEARER") { "bearer" } else { "basic" });
    let offer = method.map(|method| Offer { method, needs_tls: role.connection.tls.is_some() });
    require(role, offer.as_slice(), platform, findings);
}

/// Demands a login, by the first method whose credentials would be as well protected as on their way to the brokers.
fn require(role: &mut Role, offers: &[Offer], platform: &Platform, findings: &mut Findings) -> Option<&'static str> {
    role.has_login = true;
    let is_private = role.has_tls() || is_loopback(platform);
    if let Some(Offer { method, .. }) = offers.iter().find(|offer| is_private || !offer.needs_tls) {
        role.properties.insert(METHOD.to_owned(), (*method).to_owned());
        role.properties.extend((!role.has_tls()).then(|| (PLAINTEXT.to_owned(), "true".to_owned())));
        return Some(*method);
    }
    let remedy = match offers.first() {
        Some(Offer { method, .. }) => format!(
            "their credentials would be sent unencrypted; set spec.http.tls, or set spec.http.authentication to \
             {{type: {method}, allowPlaintext: true}}"
        ),
        None => "the brokers can check neither their passwords nor their access tokens; use a listener of type \
                 scram-sha-512 or oauth, or set spec.http.authentication.type to none and name the applications in \
                 spec.http.networkPolicyPeers"
            .to_owned(),
    };
    let message = format!("the registry refuses applications, because its Kafka demands a login and {remedy}");
    findings.warn(WORKERS, Reason::Configuration, message);
    None
}

fn is_loopback(platform: &Platform) -> bool {
    platform.machine().is_some_and(|machine| !machine.is_exposed())
}

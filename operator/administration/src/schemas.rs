//! Registers the Schemas of one registry through its API. `ottla_http_plan::schema` decides each call.

use std::collections::BTreeMap;
use std::time::Duration;

use hyper::Method;
use ottla_crds::raw::SchemaResource;
use ottla_crds::{CommonStatus, Part, Status};
use ottla_http::Peers;
use ottla_http_plan::schema::{Call, OUT_OF_TURN, Pass, REFUSED, REGISTRY_NOT_READY, subject_of};
use ottla_http_plan::{RegistryApi, Trust};
use ottla_plan::World;
use ottla_vocabulary::{Secret, Timestamp};
use serde_json::{Value, json};

use crate::rest::{RestClient, RestError, escaped};

/// The deadline of a call. Registering waits for the registry's leader and its brokers.
const CALL_MAX: Duration = Duration::from_secs(15);
/// The most rounds over refused Schemas. Each resolves one more level of references, and the next pass goes on.
const ROUNDS_MAX: usize = 10;

/// Reconciles Schemas in the order given, and returns their statuses. `api` is `None` while the registry is not ready.
/// `world` has the ConfigMaps that the Schemas name.
pub async fn reconcile(
    api: Option<&RegistryApi>,
    resources: &[&SchemaResource],
    world: &World,
    now: fn() -> Timestamp,
) -> Vec<Value> {
    let mut registry = api.ok_or_else(|| "it is not ready, and its status says why".to_owned()).and_then(client);
    let (mut statuses, mut open) = (vec![Value::Null; resources.len()], Vec::from_iter(0..resources.len()));
    // Only the Schemas of one subject concern each other. Comparing all pairs would take quadratic time.
    let mut by_subject: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
    open.iter().for_each(|&index| by_subject.entry(subject_of(resources[index])).or_default().push(index));
    for _ in 0..ROUNDS_MAX {
        for &index in &open {
            let earlier = by_subject[subject_of(resources[index])].iter().take_while(|other| **other < index);
            let (earlier, theirs): (Vec<_>, Vec<_>) =
                earlier.map(|&other| (resources[other], statuses[other].clone())).unzip();
            statuses[index] = match Pass::start(resources[index], &earlier, world, now()) {
                Ok(mut pass) => {
                    pass.follow(&earlier, &theirs);
                    drive(pass, &mut registry, now).await
                }
                Err(status) => status,
            };
        }
        // A reference of a refused Schema may have been registered after it.
        let has_progressed = open.iter().any(|&index| CommonStatus::decode(&statuses[index]).holds("Ready"));
        open.retain(|&index| [REFUSED, OUT_OF_TURN].iter().any(|reason| has_reason(&statuses[index], reason)));
        if open.is_empty() || !has_progressed {
            break;
        }
    }
    statuses
}

/// Returns whether a Schema with this status waits for an answer from its registry.
pub fn is_unanswered(status: &Value) -> bool {
    has_reason(status, REGISTRY_NOT_READY)
}

/// Returns whether a Schema with this status waits for its ConfigMap, or for an entry of it.
pub fn lacks_config_map(status: &Value) -> bool {
    has_reason(status, ottla_model::finding::Reason::MissingResource.name())
}

fn has_reason(status: &Value, reason: &str) -> bool {
    CommonStatus::decode(status).condition("NotReady").is_some_and(|unready| unready.reason() == reason)
}

/// Makes the calls of one pass. A registry that does not respond is not asked again, so that it costs only one timeout.
async fn drive(mut pass: Pass<'_>, registry: &mut Result<RestClient, String>, now: fn() -> Timestamp) -> Value {
    let subject = escaped(&pass.subject);
    loop {
        let (method, path, body) = match &pass.call {
            Call::ReadLevel => (Method::GET, format!("/config/{subject}"), None),
            Call::SetLevel(level) => (Method::PUT, format!("/config/{subject}"), Some(json!({"compatibility": level}))),
            Call::RemoveLevel => (Method::DELETE, format!("/config/{subject}"), None),
            Call::LookUp => (Method::POST, format!("/subjects/{subject}"), Some(pass.body.clone())),
            Call::Register => (Method::POST, format!("/subjects/{subject}/versions"), Some(pass.body.clone())),
        };
        let reply = match &*registry {
            Ok(registry) => registry.send(method, &path, body.as_ref(), CALL_MAX).await,
            Err(why) => Err(RestError::Unanswered(why.clone())),
        };
        match &reply {
            Err(RestError::Unanswered(why)) => *registry = Err(why.clone()),
            Ok(_) if pass.call == Call::Register => tracing::info!("registered a schema under {}", pass.subject),
            _ => {}
        }
        if let Some(status) = pass.on_reply(reply, now()) {
            return status;
        }
    }
}

fn client(api: &RegistryApi) -> Result<RestClient, String> {
    let peers = match &api.trust {
        Some(Trust::Pinned(pem)) => {
            Peers::pinned(pem.as_bytes()).map_err(|why| format!("spec.http.tls.certificateAndKey: {why}"))?
        }
        Some(Trust::Authorities(pem)) => {
            let tls = ottla_client::Tls::new(pem.as_bytes(), None);
            Peers::trusting(&tls.map_err(|why| format!("the cluster CA cannot be used: {why}"))?)
        }
        None => Peers::default(),
    };
    Ok(RestClient::new(&api.url, peers, api.token.as_ref().map(|token| Secret::new(format!("Bearer {token}")))))
}

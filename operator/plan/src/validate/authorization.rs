//! Validates `spec.kafka.authorization`. An unsupported authorizer is refused if the cluster already has one; otherwise all
//! listeners are closed.

use ottla_config::broker::authorization::{CLASS, STANDARD};
use ottla_config::broker::policy::{KEYCLOAK, OPA};
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;

use super::configured;
use super::services::{Fields, HTTP, Service, trial_load};
use crate::model::{Authorization, Listener};
use crate::world::World;

const OPA_FIELDS: &Fields = &[
    ("url", "url"),
    ("allowOnError", "allow.on.error"),
    ("maximumCacheSize", "cache.maximum.size"),
    ("initialCacheCapacity", "cache.initial.capacity"),
    ("enableMetrics", "metrics.enabled"),
];

const KEYCLOAK_FIELDS: &Fields = &[
    ("tokenEndpointUri", "token.endpoint.uri"),
    ("delegateToKafkaAcls", "delegate.to.kafka.acl"),
    ("grantsRefreshPeriodSeconds", "grants.refresh.period.seconds"),
    ("grantsRefreshPoolSize", "grants.refresh.pool.size"),
    ("grantsMaxIdleTimeSeconds", "grants.max.idle.time.seconds"),
    ("grantsGcPeriodSeconds", "grants.gc.period.seconds"),
];

/// Reads the authorization of a cluster, and closes all listeners if it is unsupported.
pub(super) fn read(
    cluster: &str,
    place: &Place<'_>,
    world: &World,
    listeners: &mut Vec<Listener>,
    findings: &mut Findings,
) -> Option<Authorization> {
    let authorization = match place.field("type").text()? {
        "simple" => Authorization::default(),
        "opa" => by_service(OPA, opa(place), findings),
        "keycloak" => by_service(KEYCLOAK, keycloak(cluster, place), findings),
        _ => by_class(place, world, listeners, findings)?,
    };
    let users = place.field("superUsers").elements();
    let super_users = users.iter().filter_map(|user| read_user(user, findings)).collect();
    Some(Authorization { super_users, ..authorization })
}

fn opa<'a>(place: &Place<'a>) -> Service<'a> {
    let mut service = Service::new(place, "opa.authorizer.");
    service.read(OPA_FIELDS);
    service.read_truststore("truststore", "path", names::AUTHORIZATION_TRUSTSTORE.to_owned());
    service.set(
        "expireAfterMs",
        "cache.expire.after.seconds",
        place.field("expireAfterMs").whole().map(|ms| ms / 1000),
    );
    service
}

fn keycloak<'a>(cluster: &str, place: &Place<'a>) -> Service<'a> {
    let mut service = Service::new(place, "strimzi.authorization.");
    service.read(HTTP);
    service.read(KEYCLOAK_FIELDS);
    service.read_host_verification();
    service.read_truststore("ssl.truststore", "location", names::AUTHORIZATION_TRUSTSTORE.to_owned());
    service.set("type", "kafka.cluster.name", Some(cluster));
    service.set("grantsAlwaysLatest", "reuse.grants", place.field("grantsAlwaysLatest").flag().map(|latest| !latest));
    service
}

/// Validates the settings of OPA or Keycloak. An invalid setting refuses the resource, so that a running cluster keeps
/// its authorization.
fn by_service(class: &str, mut service: Service<'_>, findings: &mut Findings) -> Authorization {
    service.settings.insert(CLASS.to_owned(), class.to_owned());
    match trial_load(service.settings.clone()) {
        Ok(warnings) => {
            for message in warnings.iter().filter_map(|one| service.translate(&format!("{} {}", one.key, one.message)))
            {
                findings.warn(&Subject::Kafka, Reason::Configuration, message);
            }
        }
        Err(problem) => {
            let message = service.translate(&problem.message).unwrap_or(problem.message);
            findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
            return Authorization::default();
        }
    }
    Authorization { super_users: Vec::new(), settings: service.settings, files: service.files }
}

/// Reads the type `custom`, whose further settings are in `spec.kafka.config`.
fn by_class(
    place: &Place<'_>,
    world: &World,
    listeners: &mut Vec<Listener>,
    findings: &mut Findings,
) -> Option<Authorization> {
    let field = place.field("authorizerClass");
    let class = field.text().unwrap_or_default();
    if [STANDARD, OPA, KEYCLOAK].contains(&class) {
        place.field("supportsAdminApi").take(); // for the controller of users: see `manages_acls`
        return Some(Authorization {
            settings: [(CLASS.to_owned(), class.to_owned())].into(),
            ..Authorization::default()
        });
    }
    place.take();
    let fault = format!("must be one of the built-in classes {STANDARD}, {OPA} and {KEYCLOAK} (got {class:?})");
    if configured::has_authorizer(world) {
        // Controllers restart first. Without an authorizer they would accept whatever the brokers still forward.
        findings.refuse(&Subject::Kafka, field.path(), fault);
        return None;
    }
    let message = format!("{} {fault}: no listener is opened rather than one without authorization", field.path());
    findings.warn(&Subject::Kafka, Reason::ListenerNotOpened, message);
    listeners.clear();
    None
}

/// Reads the name of a super user.
fn read_user(place: &Place<'_>, findings: &mut Findings) -> Option<String> {
    let name = place.text()?;
    if name.is_empty() {
        findings.warn(
            &Subject::Kafka,
            Reason::UnsupportedFields,
            format!("{} has no effect: it is empty", place.path()),
        );
        return None;
    }
    if name.contains(';') {
        let why = format!(
            "must be the name of one user, without a semicolon, which would add further super users (got {name:?})"
        );
        findings.refuse(&Subject::Kafka, place.path(), why);
        return None;
    }
    Some(name.to_owned())
}

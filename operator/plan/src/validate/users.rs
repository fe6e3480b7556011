//! Reads the user controller from `entityOperator.userOperator`. The cluster settings that it needs are read here too,
//! so that planning for users needs no plan of the cluster.

use std::collections::BTreeSet;

use ottla_crds::kafka::{ClusterSpec, Entities};
use ottla_crds::raw::Kafka;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::users::{IGNORED_USERS, manages_acls, name_of};

use super::entity_variables::Variables;
use super::{authority, interval_ms, watched_namespace};
use crate::model::UserController;
use crate::settings::{KeyPattern, Settings};
use crate::tenancy::Tenants;

/// Reads the user controller.
pub(crate) fn read(
    kafka: &Kafka,
    spec: &Place<'_>,
    settings: &Settings,
    findings: &mut Findings,
) -> Option<UserController> {
    let section = spec.field("entityOperator").field("userOperator");
    let section = Some(section).filter(Place::is_present)?.enter();
    // Errors in the CAs and the maintenance windows are reported where the CAs are read.
    let reported = &mut Findings::default();
    let clients_ca = authority::read(&spec.field("clientsCa"), reported);
    let cluster = kafka.spec.cluster();
    let namespace = watched_namespace(kafka, &section, Entities::Users, settings, findings)?;
    let mut variables = Variables::of(spec, "userOperatorContainer");
    let mut ignored = ignored(&mut variables, settings, findings);
    let password_length = variables.password_length(findings);
    variables.warn_of_rest(findings);
    let watched = section.field("watchedNamespace");
    if let Some(other) = watched.text().filter(|other| *other != namespace) {
        // The brokers' users belong to KafkaUsers that the operator does not look at.
        ignored = spare_all(format!("{} is {other}, whose KafkaUsers are not served", watched.path()), findings);
    }
    let cluster_ca = authority::read(&spec.field("clusterCa"), reported);
    let has_certificates = cluster_ca.cert_manager.is_some() && namespace == kafka.namespace();
    Some(UserController {
        namespace,
        interval_ms: interval_ms(&section),
        tenants: Tenants::of(kafka).unwrap_or_default(),
        tenants_wait: false,
        secret_prefix: secret_prefix(&section.field("secretPrefix"), findings),
        password_length,
        ignored,
        super_users: super_users(cluster),
        has_authorization: spec.field("kafka").field("authorization").is_present(),
        manages_acls: manages_acls(cluster),
        term: clients_ca.term,
        restored: None,
        trust: BTreeSet::new(),
        issuer: clients_ca.cert_manager.as_ref().map(|manager| manager.issuer.clone()),
        certified_cluster: has_certificates.then(|| kafka.name().to_owned()),
        maintenance: authority::maintenance(&spec.field("maintenanceTimeWindows"), reported),
    })
}

/// Reads the prefix of the names of users' Secrets.
fn secret_prefix(place: &Place<'_>, findings: &mut Findings) -> String {
    let prefix = place.text().unwrap_or_default();
    if !names::is_valid(&format!("{prefix}a")) {
        let why = format!("must be the start of a valid Secret name, such as kafka- (got {prefix:?})");
        findings.refuse(&Subject::Kafka, place.path(), why);
    }
    prefix.to_owned()
}

/// Reads the pattern of ignored users. In Strimzi it is an environment variable of the user operator's container.
fn ignored(variables: &mut Variables<'_>, settings: &Settings, findings: &mut Findings) -> Option<KeyPattern> {
    let Some((place, variable)) = variables.take(IGNORED_USERS) else { return settings.ignored_users.clone() };
    let path = place.path();
    if !variable["valueFrom"].is_null() {
        return spare_all(format!("{path} must set {IGNORED_USERS} with value (got valueFrom)"), findings);
    }
    let text = variable["value"].as_str().unwrap_or_default();
    if text.is_empty() {
        return None;
    }
    KeyPattern::read(text).unwrap_or_else(|error| {
        let why = format!("{path} sets {IGNORED_USERS} to \"{text}\", which is no regular expression ({error})");
        spare_all(why, findings)
    })
}

/// Warns that it is unknown which users may be removed, and returns the pattern that ignores all.
fn spare_all(why: String, findings: &mut Findings) -> Option<KeyPattern> {
    findings.warn(&Subject::Kafka, Reason::UnsupportedFields, why + ": no user without a KafkaUser is removed");
    KeyPattern::read(".*").expect("it is a regular expression")
}

fn super_users(cluster: &ClusterSpec) -> BTreeSet<String> {
    let named = cluster.authorization.iter().flat_map(|authorization| authorization.super_users.iter().flatten());
    named.map(String::as_str).filter_map(name_of).map(str::to_owned).collect()
}

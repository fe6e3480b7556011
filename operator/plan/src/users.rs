//! One KafkaUser: what brokers are to know of it, and the Secret by which its clients prove who they are.
//!
//! Only the resource is the truth: rights, quotas and passwords that were changed by hand are changed back, and brokers forget users without a
//! KafkaUser ([`UserController::forgets`]). The operator puts no finalizer on KafkaUsers: what remains of a deleted one is found by comparing
//! what brokers know with the KafkaUsers that there are.
//!
//! The shell reads the Secrets that [`secrets`] names, has the brokers take [`UserPlan::change`], and writes the Secret last. So the password in
//! a Secret is always one that brokers accept, wherever the shell stops.

mod asked;
mod clients_ca;
mod secret;

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::Rule;
use ottla_crds::{KafkaUser, Kind};
use ottla_pki::{CryptoError, PrivateKey, random_password};
use ottla_vocabulary::{Secret, Timestamp};
use serde_json::{Value, json};

use self::asked::{Asked, Authentication, PasswordSource};
pub use self::clients_ca::ClientsCa;
use self::secret::{Contents, OwnPassword};
use crate::certificates;
use crate::difference::is_as_wanted;
use crate::finding::{Finding, Findings, Reason, Subject};
use crate::model::UserController;
use crate::names;
use crate::object::{Object, ObjectKey, ObjectKind};
use crate::plan::Action;
use crate::quotas::{self, QuotaChanges, Quotas};
use crate::settings::Settings;
use crate::status::{dated, unready, warnings};
use crate::validate;
use crate::world;

/// What all users of a cluster share.
#[derive(Clone, Copy, Debug)]
pub struct Circumstances<'a> {
    /// What the cluster says of its users.
    pub controller: &'a UserController,
    /// The authority that issues certificates.
    pub clients_ca: &'a ClientsCa,
    /// The operator's settings.
    pub settings: &'a Settings,
    /// Where new keys and passwords come from.
    pub fresh: Fresh,
}

/// Makes keys and passwords that nobody else has.
#[derive(Clone, Copy, Debug)]
pub struct Fresh {
    /// Makes a private key.
    pub key: fn() -> Result<PrivateKey, CryptoError>,
    /// Makes a password.
    pub password: fn() -> Result<String, CryptoError>,
}

impl Fresh {
    /// From the system's random source. Keys are elliptic: thousands of RSA keys would take minutes.
    pub const RANDOM: Fresh = Fresh { key: PrivateKey::elliptic, password: random_password };
}

/// A user as it is.
#[derive(Clone, Copy, Debug)]
pub struct ObservedUser<'a> {
    /// The first Secret that [`secrets`] names.
    pub secret: Option<&'a Object>,
    /// The second one.
    pub own_password: Option<&'a Object>,
    /// The access rules under any of its names; `None` where brokers have no authorizer.
    pub rules: Option<&'a BTreeSet<Rule>>,
    /// Whether brokers have a password of it, or why they do not say.
    pub has_password: Result<bool, &'a str>,
    /// The quotas under any of its names; `None` where brokers do not support quotas.
    pub quotas: Option<&'a UserQuotas>,
}

/// Quotas by the name that brokers have for a user, such as `CN=alice` or `alice`.
pub type UserQuotas = BTreeMap<String, Quotas>;

/// What brokers are to change of one user.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UserChange {
    /// Access rules to be created.
    pub create: BTreeSet<Rule>,
    /// Access rules to be deleted after that.
    pub delete: BTreeSet<Rule>,
    /// The change to its password, if there is any.
    pub password: Option<PasswordChange>,
    /// The changes to the quotas under each of its names.
    pub quotas: BTreeMap<String, QuotaChanges>,
}

/// A change to a password for SCRAM-SHA-512.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasswordChange {
    /// There is this one from now on.
    Set {
        /// The password.
        password: Secret,
        /// Random text that makes equal passwords look different.
        salt: String,
    },
    /// There is none any more.
    Delete,
}

/// What is to be done for one KafkaUser.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UserPlan {
    /// What to have brokers do first.
    pub change: UserChange,
    /// What to do with the Secret after that: an [`Action::Apply`] or [`Action::Delete`].
    pub secret: Option<Action>,
    /// Why a certificate was issued, if one was.
    pub issued: Option<String>,
    /// The status to write in the end; none for a resource that is about to be gone.
    pub status: Option<Value>,
    /// Whether something is awaited that may come soon.
    pub is_waiting: bool,
}

/// The Secrets that have to be read for a user: its own, and that with a password of the user's choice, if it names one.
pub fn secrets(resource: &KafkaUser, controller: &UserController) -> (ObjectKey, Option<ObjectKey>) {
    let own = ObjectKind::Secret.named(format!("{}{}", controller.secret_prefix, resource.name()));
    let source = &resource.spec["authentication"]["password"]["valueFrom"]["secretKeyRef"]["name"];
    (own, source.as_str().filter(|name| names::is_valid(name)).map(|name| ObjectKind::Secret.named(name)))
}

/// The name that the KafkaUser of a principal has: `alice` for `User:alice`, `CN=alice` and `User:CN=alice`. Nothing for principals that are
/// no KafkaUser's, such as those with a longer distinguished name.
pub fn name_of(principal: &str) -> Option<&str> {
    let name = principal.strip_prefix("User:").unwrap_or(principal);
    let name = name.strip_prefix("CN=").unwrap_or(name);
    (!name.is_empty() && !name.contains(['=', ',', ':', '*'])).then_some(name)
}

impl UserController {
    /// Whether brokers forget the rights, the quotas and the password of a user that has no KafkaUser.
    pub fn forgets(&self, name: &str) -> bool {
        let is_ignored = self.ignored.as_ref().is_some_and(|pattern| pattern.matches(name));
        !is_ignored && !self.super_users.contains(name) && name != "ANONYMOUS"
    }
}

/// Plans for one KafkaUser.
pub fn plan_user(
    resource: &KafkaUser,
    observed: ObservedUser<'_>,
    around: &Circumstances<'_>,
    now: Timestamp,
) -> UserPlan {
    if resource.metadata.deletion_timestamp.is_some() {
        return UserPlan::default();
    }
    if resource.annotation(names::PAUSE) == Some("true") {
        let paused = vec![json!({"type": "ReconciliationPaused", "status": "True"})];
        return UserPlan { status: Some(status(resource, paused, now)), ..UserPlan::default() };
    }
    let mut findings = Findings::default();
    validate::check_schema(resource, Kind::KafkaUser, &Subject::User, &mut findings);
    if !findings.refusals.is_empty() {
        return refused(resource, &findings, now);
    }
    let asked = asked::read(resource, around.controller, &mut findings);
    if !findings.refusals.is_empty() {
        return refused(resource, &findings, now);
    }
    let mut change = UserChange::default();
    let quotas = limits(&asked, observed, &mut findings);
    let decided = rules(resource, &asked, observed, around, &mut findings).and_then(|(create, delete)| {
        change = UserChange { create, delete, password: None, quotas };
        credentials(resource, &asked, observed, around, &mut findings, now)
    });
    let plan = match decided {
        Ok((secret, issued, password)) => {
            UserPlan { change: UserChange { password, ..change }, secret, issued, ..UserPlan::default() }
        }
        Err(finding) => {
            findings.refusals.push(finding);
            // An established user can still log in, so a revoked right must not wait for its credentials.
            let change =
                if resource.status["username"] == asked.username.as_str() { change } else { UserChange::default() };
            // Somebody may have created meanwhile what is missing.
            return UserPlan { change, is_waiting: true, ..refused(resource, &findings, now) };
        }
    };
    let mut conditions = vec![json!({"type": "Ready", "status": "True"})];
    conditions.extend(warnings(&findings.warnings, &Subject::User));
    let mut status = status(resource, conditions, now);
    status["username"] = json!(asked.username);
    match asked.authentication {
        Authentication::Certificate(_) | Authentication::Password(_) => {
            status["secret"] = json!(secrets(resource, around.controller).0.name);
        }
        _ => drop(status.as_object_mut().map(|fields| fields.remove("secret"))),
    }
    UserPlan { status: Some(status), is_waiting: observed.quotas.is_none() && !asked.quotas.is_empty(), ..plan }
}

/// The status of a KafkaUser whose changes brokers refused, or could not be asked for.
pub fn user_failed(resource: &KafkaUser, message: &str, now: Timestamp) -> Value {
    status(resource, unready(false, "KafkaError", message), now)
}

/// The status of a KafkaUser that no cluster serves, with the reason.
pub fn user_unserved(resource: &KafkaUser, message: &str, now: Timestamp) -> Value {
    status(resource, unready(true, "NotServed", message), now)
}

type Decided<T> = Result<T, Finding>;

fn refusal(reason: Reason, message: String) -> Finding {
    Finding { subject: Subject::User, reason, message }
}

/// Returns the changes that leave the user with the quotas that it asks for, under its current name only.
fn limits(asked: &Asked, observed: ObservedUser<'_>, findings: &mut Findings) -> BTreeMap<String, QuotaChanges> {
    let Some(present) = observed.quotas else {
        if !asked.quotas.is_empty() {
            let message = "spec.quotas takes effect once the brokers have been upgraded to support quotas".to_owned();
            findings.warn(&Subject::User, Reason::UnsupportedFields, message);
        }
        return BTreeMap::new();
    };
    let none = Quotas::new();
    let changes = present.keys().chain([&asked.username]).map(|name| {
        let wanted = if *name == asked.username { &asked.quotas } else { &none };
        (name.clone(), quotas::changes(present.get(name).unwrap_or(&none), wanted))
    });
    changes.filter(|(_, changes)| !changes.is_empty()).collect()
}

/// The access rules to create and to delete.
fn rules(
    resource: &KafkaUser,
    asked: &Asked,
    observed: ObservedUser<'_>,
    around: &Circumstances<'_>,
    findings: &mut Findings,
) -> Decided<(BTreeSet<Rule>, BTreeSet<Rule>)> {
    if !around.controller.manages_acls {
        if !asked.rules.is_empty() {
            let why = if around.controller.has_authorization {
                "has an authorizer that does not use ACLs: grant the rights there, or set delegateToKafkaAcls (keycloak) or \
                 supportsAdminApi (custom) in spec.kafka.authorization"
            } else {
                "has no spec.kafka.authorization and lets everybody do everything: add `authorization: {type: simple}` to its spec.kafka"
            };
            let cluster = resource.label(names::CLUSTER).unwrap_or_default();
            let message = format!("spec.authorization has no effect, since Kafka {cluster} {why}");
            findings.warn(&Subject::User, Reason::NoAuthorization, message);
        }
        return Ok(Default::default());
    }
    match observed.rules {
        Some(present) => Ok((&asked.rules - present, present - &asked.rules)),
        None if asked.rules.is_empty() => Ok(Default::default()),
        None => {
            let message =
                "the brokers check no rights yet: they begin to when all have restarted with spec.kafka.authorization";
            Err(refusal(Reason::NoAuthorization, message.to_owned()))
        }
    }
}

/// Returns the change to the Secret, the reason for a new certificate, and the change to the password on the brokers.
fn credentials(
    resource: &KafkaUser,
    asked: &Asked,
    observed: ObservedUser<'_>,
    around: &Circumstances<'_>,
    findings: &mut Findings,
    now: Timestamp,
) -> Decided<(Option<Action>, Option<String>, Option<PasswordChange>)> {
    let (key, _) = secrets(resource, around.controller);
    let present = observed.secret.map(|secret| &secret.body);
    let is_own = present.is_some_and(|secret| is_made_for(secret, resource));
    let stored = certificates::secret(&key.name, present.filter(|_| is_own));
    let stored = stored.map_err(|why| refusal(Reason::InvalidResource, why))?;
    let unusable = |why| refusal(Reason::CertificateAuthority, why);
    let contents = match &asked.authentication {
        Authentication::Certificate(term) => {
            Some(secret::with_certificate(resource.name(), *term, &stored, around, now).map_err(unusable)?)
        }
        Authentication::Password(source) => {
            let own =
                source.as_ref().map(|source| own_password(source, observed.own_password, findings)).transpose()?;
            Some(secret::with_password(resource.name(), own, &stored, around).map_err(unusable)?)
        }
        Authentication::ForeignCertificate | Authentication::Other => None,
    };
    let Some(contents) = contents else {
        let uid = present.filter(|secret| is_own && !world::is_terminating(secret)).map(world::uid);
        let delete = uid.map(|uid| Action::Delete { key, uid: uid.to_owned() });
        return Ok((delete, None, observed.has_password.ok().filter(|has| *has).map(|_| PasswordChange::Delete)));
    };
    if present.is_some() && !is_own {
        let message = format!(
            "{key} exists and was not made for this KafkaUser: delete it, or have the names of users' Secrets begin with something else, by \
             spec.entityOperator.userOperator.secretPrefix of the Kafka resource"
        );
        return Err(refusal(Reason::ForeignObject, message));
    }
    if let Some(complaint) = &contents.complaint {
        let message = format!("the certificate in {key} is due, and cannot be renewed: {complaint}");
        findings.warn(&Subject::User, Reason::CertificateAuthority, message);
    }
    let wanted = secret::render(resource, &asked.template, &contents, &stored, around);
    // Brokers may have taken a password that never reached the Secret, and the change may have been taken back since.
    let vouching = present.filter(|_| !may_have_failed(resource));
    let password = password_change(&wanted, &contents, &stored.data, vouching, observed.has_password, around.fresh)?;
    let is_written = present.is_some_and(|present| is_as_wanted(&wanted, present));
    Ok(((!is_written).then_some(Action::Apply(wanted)), contents.issued, password))
}

/// Returns whether a user has a status that does not say `Ready`.
fn may_have_failed(resource: &KafkaUser) -> bool {
    resource.status["conditions"].is_array() && crate::status::condition(&resource.status, "Ready").is_none()
}

/// Returns the change to the password on the brokers. It is set before the Secret is written, so they know the one of a Secret that we wrote for
/// this cluster. What others have written, they may not know.
fn password_change(
    wanted: &Object,
    contents: &Contents,
    stored: &BTreeMap<String, Vec<u8>>,
    present: Option<&Value>,
    has_password: Result<bool, &str>,
    fresh: Fresh,
) -> Decided<Option<PasswordChange>> {
    let Some(password) = contents.data.get(secret::PASSWORD) else {
        return Ok(has_password.ok().filter(|has| *has).map(|_| PasswordChange::Delete));
    };
    let has_password = has_password
        .map_err(|why| refusal(Reason::NotSupported, format!("the brokers keep no passwords of users: {why}")))?;
    let is_of_cluster = |present: &Value| {
        world::annotation(present, names::APPLIED).is_some()
            && world::label(present, names::CLUSTER) == world::label(&wanted.body, names::CLUSTER)
    };
    // Others may have added entries.
    let is_stored = contents.data.iter().all(|(entry, value)| stored.get(entry) == Some(value));
    if has_password && is_stored && present.is_some_and(is_of_cluster) {
        return Ok(None);
    }
    let salt = (fresh.password)().map_err(|error| refusal(Reason::NotSupported, error.to_string()))?;
    Ok(Some(PasswordChange::Set { password: Secret::new(String::from_utf8_lossy(password)), salt }))
}

/// The password that a user has chosen.
fn own_password(source: &PasswordSource, secret: Option<&Object>, findings: &mut Findings) -> Decided<OwnPassword> {
    let PasswordSource { path, secret: name, entry } = source;
    let wrong = |why: &str| refusal(Reason::InvalidResource, format!("{path} names {why}"));
    let Some(secret) = secret else {
        return Err(wrong(&format!(
            "the Secret {name}, which does not exist in this namespace: create it with the key {entry}"
        )));
    };
    let mut stored =
        certificates::secret(name, Some(&secret.body)).map_err(|why| refusal(Reason::InvalidResource, why))?;
    let text = stored.data.remove(entry);
    let text = text.ok_or_else(|| wrong(&format!("the key {entry}, which the Secret {name} does not have: add it")))?;
    let text = String::from_utf8(text).ok().filter(|text| !text.is_empty());
    let text = text.ok_or_else(|| {
        wrong(&format!("the key {entry} of the Secret {name}, which holds no text: write the password there"))
    })?;
    // The password is copied into the user's Secret, which applications mount. That must not expose the key of a CA.
    if text.contains("PRIVATE KEY-----") {
        return Err(wrong(&format!(
            "the key {entry} of the Secret {name}, which holds a private key: name a password"
        )));
    }
    if text.ends_with('\n') {
        let message = format!(
            "{path}: the password ends with a line break, which is part of it: was it written with `echo` without -n?"
        );
        findings.warn(&Subject::User, Reason::UnsupportedFields, message);
    }
    Ok(OwnPassword { text, consent: stored.annotations.remove(names::ALLOW_ACCESS_FROM).unwrap_or_default() })
}

/// Whether a Secret was made for this KafkaUser, or for one of its name that is gone, or by Strimzi for it.
pub(crate) fn is_made_for(secret: &Value, resource: &KafkaUser) -> bool {
    let uid = resource.metadata.uid.as_deref().unwrap_or_default();
    let mut owners = secret["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    let is_of_name = |owner: &Value| owner["kind"] == Kind::KafkaUser.name() && owner["name"] == resource.name();
    world::is_owned_by(secret, uid)
        || (world::label(secret, names::KIND) == Some(Kind::KafkaUser.name()) && owners.all(is_of_name))
}

fn refused(resource: &KafkaUser, findings: &Findings, now: Timestamp) -> UserPlan {
    let texts: Vec<&str> = findings.refusals.iter().map(|finding| finding.message.as_str()).collect();
    let reason = findings.refusals.first().map_or(Reason::InvalidResource, |finding| finding.reason);
    let mut conditions = unready(true, reason.name(), &texts.join("; "));
    conditions.extend(warnings(&findings.warnings, &Subject::User));
    UserPlan { status: Some(status(resource, conditions, now)), ..UserPlan::default() }
}

fn status(resource: &KafkaUser, conditions: Vec<Value>, now: Timestamp) -> Value {
    let mut status = resource.status.as_object().cloned().unwrap_or_default();
    status.insert("conditions".to_owned(), dated(conditions, &resource.status, now));
    status.insert("observedGeneration".to_owned(), json!(resource.metadata.generation.unwrap_or(0)));
    Value::Object(status)
}

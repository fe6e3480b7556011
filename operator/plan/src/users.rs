//! Plans for one KafkaUser: its state on the brokers, and the Secret with its credentials.
//!
//! The resource is the source of truth: manual changes to ACLs, quotas and passwords are reverted, and users without a
//! KafkaUser are removed from the brokers ([`UserController::forgets`]). Denials are the exception; see `rights`.
//! KafkaUsers have no finalizer. The remains of a deleted user are found by comparing the brokers' users with the existing KafkaUsers.
//!
//! The shell reads the Secrets that [`secrets`] names, sends [`UserPlan::change`] to the brokers, and writes the Secret
//! last. So a password appears in a Secret only after the brokers have accepted it, wherever the shell stops.

mod asked;
mod borrowed;
mod cert_manager;
mod clients_ca;
mod rights;
mod secret;
pub mod tenant;

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::Rule;
use ottla_crds::raw::KafkaUser;
use ottla_crds::{Kind, Status};
use ottla_model::finding::{Finding, Findings, Reason, Subject};
use ottla_model::tenancy::{cluster_of, login_of, tenant_of};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, condition, names};
use ottla_pki::{CryptoError, PrivateKey, random_password};
use ottla_vocabulary::{Secret, Timestamp};
use serde_json::Value;

use self::asked::{Asked, Authentication, PasswordSource};
use self::cert_manager::Issuance;
pub use self::cert_manager::{Requested, requested};
pub use self::clients_ca::ClientsCa;
pub(crate) use self::rights::entry as describe_rule;
use self::secret::{Contents, OwnPassword};
use crate::difference::is_up_to_date;
use crate::model::UserController;
use crate::plan::{Action, Event};
use crate::quotas::{self, QuotaChanges, Quotas};
use crate::rules::certificates;
use crate::settings::Settings;
use crate::tenancy::why_ungranted;
use crate::validate;

/// The time for which a deleted KafkaUser keeps its access. Some tools replace a resource by deleting and recreating it.
const GRACE_MS: i64 = 5000;

/// The inputs that all users of a cluster share.
#[derive(Clone, Copy, Debug)]
pub struct Inputs<'a> {
    /// The cluster's settings for users.
    pub controller: &'a UserController,
    /// The CA that issues certificates.
    pub clients_ca: &'a ClientsCa,
    /// The operator's settings.
    pub settings: &'a Settings,
    /// The source of new keys and passwords.
    pub fresh: Fresh,
}

/// Generators of new keys and passwords.
#[derive(Clone, Copy, Debug)]
pub struct Fresh {
    /// Generates a private key.
    pub key: fn() -> Result<PrivateKey, CryptoError>,
    /// Generates a password.
    pub password: fn() -> Result<String, CryptoError>,
}

impl Fresh {
    /// Uses the system's random source. Keys are elliptic, because thousands of RSA keys would take minutes.
    pub const RANDOM: Fresh = Fresh { key: PrivateKey::elliptic, password: random_password };
}

/// The observed state of a user.
#[derive(Clone, Copy, Debug)]
pub struct ObservedUser<'a> {
    /// The first Secret that [`secrets`] names.
    pub secret: Option<&'a Object>,
    /// The second one.
    pub own_password: Option<&'a Object>,
    /// Its objects of cert-manager.
    pub requested: &'a Requested,
    /// The access rules under any of its names; `None` if brokers have no authorizer.
    pub rules: Option<&'a BTreeSet<Rule>>,
    /// Whether brokers have a password for it, or why they cannot tell.
    pub has_password: Result<bool, &'a str>,
    /// The quotas under any of its names; `None` if brokers do not support quotas.
    pub quotas: Option<&'a UserQuotas>,
}

/// Quotas by the name that brokers have for a user, such as `CN=alice` or `alice`.
pub type UserQuotas = BTreeMap<String, Quotas>;

/// The changes to one user on the brokers.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UserChange {
    /// The access rules to create.
    pub create: BTreeSet<Rule>,
    /// The access rules to delete afterwards.
    pub delete: BTreeSet<Rule>,
    /// The change to its password, if there is any.
    pub password: Option<PasswordChange>,
    /// The changes to the quotas under each of its names.
    pub quotas: BTreeMap<String, QuotaChanges>,
}

/// A change to a password for SCRAM-SHA-512.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PasswordChange {
    /// Set the password.
    Set {
        /// The password.
        password: Secret,
        /// The random salt.
        salt: String,
    },
    /// Delete the password.
    Delete,
}

/// The plan for one KafkaUser.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct UserPlan {
    /// The changes to send to the brokers first.
    pub change: UserChange,
    /// The change to its Certificate of cert-manager, which precedes that of the Secret.
    pub certificate: Option<Action>,
    /// The change to the Secret afterwards: an [`Action::Apply`] or [`Action::Delete`].
    pub secret: Option<Action>,
    /// Why a certificate was issued, if one was.
    pub issued: Option<String>,
    /// The event for credentials that the change to the Secret replaces.
    pub event: Option<Event>,
    /// The status to write last. `None` if the resource is being deleted.
    pub status: Option<Value>,
    /// Whether the user waits for something that may arrive soon.
    pub is_waiting: bool,
}

/// Returns the Secrets to read for a user: its own, and the one with a user-provided password, if any.
pub fn secrets(resource: &KafkaUser, controller: &UserController) -> (ObjectKey, Option<ObjectKey>) {
    // With a prefix, the cluster's owner could choose which of a tenant's Secrets lends its password.
    let prefix = if tenant_of(resource).is_some() { "" } else { &controller.secret_prefix };
    let own = ObjectKind::Secret.named(format!("{prefix}{}", resource.name()));
    (
        own,
        resource.spec.password_secret().filter(|name| names::is_valid(name)).map(|name| ObjectKind::Secret.named(name)),
    )
}

/// Plans for one KafkaUser.
pub fn plan_user(resource: &KafkaUser, observed: ObservedUser<'_>, around: &Inputs<'_>, now: Timestamp) -> UserPlan {
    if let Some(deleted) = &resource.metadata.deletion_timestamp {
        return plan_deleted(resource, Timestamp(deleted.0.as_millisecond()), observed, around.controller, now);
    }
    if names::is_true(resource.annotation(names::PAUSE)) {
        let paused = vec![condition::paused()];
        return UserPlan { status: Some(condition::with_conditions(resource, paused, now)), ..UserPlan::default() };
    }
    if let Some(tenant) = tenant_of(resource).filter(|tenant| around.controller.tenants.get(tenant).is_none()) {
        let why = why_ungranted(tenant, cluster_of(resource).unwrap_or_default());
        return UserPlan { status: Some(user_unserved(resource, &why, now)), ..UserPlan::default() };
    }
    let mut findings = Findings::default();
    validate::check_schema(resource, Kind::KafkaUser, &Subject::User, &mut findings);
    tenant::check_size(resource, &mut findings);
    if !findings.refusals.is_empty() {
        return refused(resource, &findings, now);
    }
    let asked = asked::read(resource, around.controller, &mut findings);
    if !findings.refusals.is_empty() {
        return refused(resource, &findings, now);
    }
    if let Err(finding) = rights::check_enforced(resource, &asked, around.controller) {
        findings.refusals.push(finding);
        // The password may date from a time with authorization. It stays in the Secret, and is set again from there.
        let password = (observed.has_password == Ok(true)).then_some(PasswordChange::Delete);
        return UserPlan {
            change: UserChange { password, ..UserChange::default() },
            ..refused(resource, &findings, now)
        };
    }
    let mut change = UserChange::default();
    let quotas = limits(&asked, observed, &mut findings);
    let name_check = cert_manager::check_name(resource, &asked, observed, around, &mut findings);
    let (certificate, issuance) = match name_check {
        Ok(()) => cert_manager::decide(resource, &asked, observed.requested, around, now),
        Err(_) => (None, None),
    };
    let decided =
        rights::decide(resource, &asked, observed, around.controller, &mut findings).and_then(|(create, delete)| {
            change = UserChange { create, delete, password: None, quotas };
            name_check?;
            credentials(resource, &asked, issuance.as_ref(), observed, around, &mut findings, now)
        });
    let plan = match decided {
        Ok((secret, issued, password)) => {
            UserPlan { change: UserChange { password, ..change }, certificate, secret, issued, ..UserPlan::default() }
        }
        Err(finding) => {
            let is_underway =
                finding.reason == Reason::CertificateAuthority && issuance.is_some_and(|one| one.is_underway);
            let underway = is_underway.then(|| condition::underway("Creating", &finding.message));
            findings.refusals.push(finding);
            let status = match underway {
                Some(conditions) => Some(condition::with_conditions(resource, conditions, now)),
                None => refused(resource, &findings, now).status,
            };
            // An established user can still log in, so a revoked right must not wait for its credentials.
            let change =
                if resource.status.username.as_ref() == Some(&asked.username) { change } else { UserChange::default() };
            // The missing object may be created soon.
            return UserPlan { change, certificate, status, is_waiting: true, ..UserPlan::default() };
        }
    };
    let is_waiting = plan.certificate.is_some() || (observed.quotas.is_none() && !asked.quotas.is_empty());
    let was_lost = resource.status.secret.is_some() && observed.secret.or(observed.own_password).is_none();
    let event = secret::describe_rotation(&plan, observed.secret, was_lost);
    UserPlan { status: Some(ready(resource, asked, &findings, around.controller, now)), is_waiting, event, ..plan }
}

/// Plans for a deleted KafkaUser that a finalizer holds, which must not prolong the user's access.
fn plan_deleted(
    resource: &KafkaUser,
    deleted: Timestamp,
    observed: ObservedUser<'_>,
    controller: &UserController,
    now: Timestamp,
) -> UserPlan {
    let is_waiting = now.0 < deleted.0.saturating_add(GRACE_MS);
    let (login, was_ready) = (login_of(resource), resource.status.username.is_some());
    if is_waiting || !(controller.forgets(&login) || (was_ready && controller.is_revocable_super_user(&login))) {
        return UserPlan { is_waiting, ..UserPlan::default() };
    }
    let change = controller.removal(observed.rules, observed.has_password == Ok(true), observed.quotas);
    UserPlan { change, ..UserPlan::default() }
}

fn ready(
    resource: &KafkaUser,
    asked: Asked,
    findings: &Findings,
    controller: &UserController,
    now: Timestamp,
) -> Value {
    let mut conditions = vec![condition::ready()];
    conditions.extend(condition::warnings(&findings.warnings, &Subject::User));
    let mut status = condition::observed(resource, conditions, now);
    let has_secret = matches!(asked.authentication, Authentication::Certificate(_) | Authentication::Password(_));
    status.secret = has_secret.then(|| secrets(resource, controller).0.name);
    status.applied_denials = rights::applied_denials(&asked, controller);
    status.username = Some(asked.username);
    status.encode_over(resource.status.json())
}

/// Returns the status of a KafkaUser whose changes were refused or could not be sent.
pub fn user_failed(resource: &KafkaUser, message: &str, now: Timestamp) -> Value {
    condition::with_conditions(resource, condition::unready(false, "KafkaError", message), now)
}

/// Returns the status of a KafkaUser whose brokers cannot be reached, as while its cluster is created.
pub fn user_waiting(resource: &KafkaUser, message: &str, now: Timestamp) -> Value {
    condition::with_conditions(resource, condition::underway("KafkaError", message), now)
}

/// Returns the status of a KafkaUser that no cluster serves.
pub fn user_unserved(resource: &KafkaUser, message: &str, now: Timestamp) -> Value {
    condition::with_conditions(resource, condition::unready(true, "NotServed", message), now)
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

/// Returns the change to the Secret, the reason for a new certificate, and the change to the password on the brokers.
fn credentials(
    resource: &KafkaUser,
    asked: &Asked,
    issuance: Option<&Issuance>,
    observed: ObservedUser<'_>,
    around: &Inputs<'_>,
    findings: &mut Findings,
    now: Timestamp,
) -> Decided<(Option<Action>, Option<String>, Option<PasswordChange>)> {
    let (key, _) = secrets(resource, around.controller);
    let present = observed.secret.map(|secret| &secret.body);
    let is_own = present.is_some_and(|secret| {
        is_made_for(secret, resource) && Meta::of(secret).annotation(names::BORROWED_BY).is_none()
    });
    let lender = observed.secret.filter(|_| !is_own && matches!(asked.authentication, Authentication::Password(_)));
    let lent = lender.and_then(|secret| borrowed::source(secret, resource));
    let stored = certificates::secret(&key.name, present.filter(|_| is_own || lent.is_some()));
    let stored = stored.map_err(|why| refusal(Reason::InvalidResource, why))?;
    let unusable = |why| refusal(Reason::CertificateAuthority, why);
    let contents = match &asked.authentication {
        Authentication::Certificate(term) => Some(match issuance {
            Some(issuance) => secret::with_issued(resource.name(), issuance, &stored, around, now).map_err(unusable)?,
            None => secret::with_certificate(&login_of(resource), *term, &stored, around, now).map_err(unusable)?,
        }),
        Authentication::Password(source) => {
            let named = source.as_ref().map(|source| (source, observed.own_password));
            let source = named.or_else(|| lent.as_ref().map(|source| (source, observed.secret)));
            let own = source.map(|(source, secret)| own_password(source, secret, findings)).transpose()?;
            Some(secret::with_password(&login_of(resource), own, &stored, around).map_err(unusable)?)
        }
        Authentication::ForeignCertificate | Authentication::Other => None,
    };
    let Some(contents) = contents else {
        asked.ignore_template("only users of the types tls and scram-sha-512 have a Secret", findings);
        let uid =
            present.filter(|secret| is_own && !Meta::of(secret).is_terminating()).map(|body| Meta::of(body).uid());
        let delete = uid.map(|uid| Action::Delete { key, uid: uid.to_owned() });
        return Ok((delete, None, observed.has_password.ok().filter(|has| *has).map(|_| PasswordChange::Delete)));
    };
    let is_borrowed = lent.is_some() && stored.data.get(secret::PASSWORD) == contents.data.get(secret::PASSWORD);
    if !is_own && !is_borrowed && present.is_some_and(|secret| !borrowed::is_placeholder(secret)) {
        return Err(foreign_secret(resource, &key));
    }
    if let Some(problem) = &contents.complaint {
        let due = if issuance.is_some() { "" } else { " is due, and" };
        let message = format!("the certificate in {key}{due} cannot be renewed: {problem}");
        findings.warn(&Subject::User, Reason::CertificateAuthority, message);
    }
    if is_borrowed {
        asked.ignore_template(&format!("{key} was not made by the operator; set its metadata there"), findings);
    }
    let wanted = secret::render(resource, &asked.template, &contents, &stored, around);
    let wanted = if is_borrowed { borrowed::reduce(&wanted, resource) } else { wanted };
    // Brokers may have accepted a password that never reached the Secret, and the change may have been reverted since.
    let vouching = present.filter(|_| !may_have_failed(resource));
    let password = password_change(&wanted, &contents, &stored.data, vouching, observed.has_password, around.fresh)?;
    let is_written = present
        .is_some_and(|present| is_up_to_date(&wanted, present) || (is_borrowed && !borrowed::is_writable(present)));
    Ok(((!is_written).then_some(Action::Apply(wanted)), contents.issued, password))
}

fn foreign_secret(resource: &KafkaUser, key: &ObjectKey) -> Finding {
    let otherwise = match tenant_of(resource) {
        Some(_) => "give the KafkaUser another name",
        None => {
            "have the names of users' Secrets begin with something else, by \
             spec.entityOperator.userOperator.secretPrefix of the Kafka resource"
        }
    };
    let message = format!(
        "{key} exists and was not made for this KafkaUser, and its entries would be lost: delete it, or {otherwise}"
    );
    refusal(Reason::ForeignObject, message)
}

/// Returns whether a user has a status that does not say `Ready`.
fn may_have_failed(resource: &KafkaUser) -> bool {
    resource.status.conditions.is_some() && !resource.status.holds("Ready")
}

/// Returns the change to the password on the brokers. The password is set before the Secret is written, so brokers know
/// the password in any Secret that we wrote for this cluster. They may not know one that someone else wrote.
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
    // A restored cluster may have the name of its source, and an older password.
    let restored = Meta::of(&wanted.body).annotation(names::PASSWORD_SENT_TO);
    // The Secret of an earlier KafkaUser may come from such a source.
    let owner = wanted.body["metadata"]["ownerReferences"][0]["uid"].as_str().filter(|uid| !uid.is_empty());
    let is_of_cluster = |present: &Value| {
        Meta::of(present).annotation(names::APPLIED).is_some()
            && owner.is_none_or(|uid| Meta::of(present).is_owned_by(uid))
            && (restored.is_none() || Meta::of(present).annotation(names::PASSWORD_SENT_TO) == restored)
            && [names::CLUSTER, names::CLUSTER_NAMESPACE]
                .iter()
                .all(|key| Meta::of(present).label(key) == Meta::of(&wanted.body).label(key))
    };
    // Others may have added entries.
    let is_stored = contents.data.iter().all(|(entry, value)| stored.get(entry) == Some(value));
    if has_password && is_stored && present.is_some_and(is_of_cluster) {
        return Ok(None);
    }
    let salt = (fresh.password)().map_err(|error| refusal(Reason::NotSupported, error.to_string()))?;
    Ok(Some(PasswordChange::Set { password: Secret::new(String::from_utf8_lossy(password)), salt }))
}

/// Reads a user-provided password.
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
    let text = ottla_text::decode_secret(&text).ok().filter(|text| !text.is_empty()).map(String::from);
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
    if text.starts_with('\u{feff}') {
        let message =
            format!("{path}: the password begins with a byte order mark, which is part of it: save it without one");
        findings.warn(&Subject::User, Reason::UnsupportedFields, message);
    }
    Ok(OwnPassword { text, consent: stored.annotations.remove(names::ALLOW_ACCESS_FROM).unwrap_or_default() })
}

/// Returns whether a Secret was created, by us or by Strimzi, for this KafkaUser or a deleted one of the same name,
/// or is borrowed by it.
pub(crate) fn is_made_for(secret: &Value, resource: &KafkaUser) -> bool {
    if let Some(user) = Meta::of(secret).annotation(names::BORROWED_BY) {
        return user == resource.name();
    }
    let uid = resource.metadata.uid.as_deref().unwrap_or_default();
    let mut owners = secret["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    let is_of_name = |owner: &Value| owner["kind"] == Kind::KafkaUser.name() && owner["name"] == resource.name();
    Meta::of(secret).is_owned_by(uid)
        || (Meta::of(secret).label(names::KIND) == Some(Kind::KafkaUser.name()) && owners.all(is_of_name))
}

fn refused(resource: &KafkaUser, findings: &Findings, now: Timestamp) -> UserPlan {
    let texts: Vec<&str> = findings.refusals.iter().map(|finding| finding.message.as_str()).collect();
    let reason = findings.refusals.first().map_or(Reason::InvalidResource, |finding| finding.reason);
    let mut conditions = condition::unready(true, reason.name(), &texts.join("; "));
    conditions.extend(condition::warnings(&findings.warnings, &Subject::User));
    UserPlan { status: Some(condition::with_conditions(resource, conditions, now)), ..UserPlan::default() }
}

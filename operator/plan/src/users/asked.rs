//! Validates the spec of a KafkaUser: authentication, access rules and quotas. All errors are reported at once, each
//! with the field, the rule and a remedy.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ottla_authorization::{Code, Operation, Pattern, PatternType, Permission, Resource, ResourceType, Rule, host};
use ottla_crds::Path;
use ottla_crds::raw::KafkaUser;
use ottla_model::document::{Document, Place};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::tenancy::login_of;
use ottla_pki::Term;

use super::tenant;
use crate::model::{Metadata, UserController};
use crate::quotas::{self, Quotas};
use crate::tenancy::Grant;
use crate::validate;

/// The maximum length of a certificate's common name (RFC 5280).
const COMMON_NAME_MAX: usize = 64;

/// How a user authenticates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Authentication {
    /// By a certificate from the clients CA, with this validity.
    Certificate(Term),
    /// By an externally issued certificate.
    ForeignCertificate,
    /// By a password: user-provided, or else random.
    Password(Option<PasswordSource>),
    /// By a method that does not involve the operator.
    Other,
}

/// The location of a user-provided password.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PasswordSource {
    /// The path of the field that refers to it.
    pub(super) path: Path,
    /// The Secret.
    pub(super) secret: String,
    /// Its entry.
    pub(super) entry: String,
}

/// The validated spec of a user.
#[derive(Clone, Debug)]
pub(super) struct Asked {
    pub(super) authentication: Authentication,
    /// Its name on the brokers.
    pub(super) username: String,
    /// Its access rules.
    pub(super) rules: BTreeSet<Rule>,
    /// Its quotas.
    pub(super) quotas: Quotas,
    /// The template for its Secret.
    pub(super) template: Metadata,
}

impl Asked {
    /// Warns that the template is not applied, if there is one.
    pub(super) fn ignore_template(&self, why: &str, findings: &mut Findings) {
        if self.template != Metadata::default() {
            warn(&validate::field(&["spec", "template", "secret"]), &format!("has no effect: {why}"), findings);
        }
    }
}

/// Reads a resource that has passed its schema check. The result is usable only if nothing was refused.
pub(super) fn read(resource: &KafkaUser, controller: &UserController, findings: &mut Findings) -> Asked {
    let document = Document::new("spec", resource.spec.json());
    let spec = document.place();
    let authentication = authentication(resource, &spec.field("authentication").enter(), controller, findings);
    let username = match authentication {
        Authentication::Certificate(_) | Authentication::ForeignCertificate => format!("CN={}", login_of(resource)),
        Authentication::Password(_) | Authentication::Other => login_of(resource),
    };
    let authorization = spec.field("authorization").enter();
    authorization.field("type").take();
    let grant = controller.tenants.grant_of(resource);
    let mut asked = Asked {
        authentication,
        rules: rules(resource, &authorization.field("acls"), &format!("User:{username}"), grant, findings),
        username,
        quotas: quotas::read(&spec.field("quotas"), &Subject::User, findings),
        template: validate::metadata(&spec.field("template").field("secret"), &Subject::User, findings),
    };
    if let Some(grant) = grant {
        tenant::restrict(grant, resource, &mut asked, controller, findings);
    }
    for path in document.unread() {
        let is_unknown = findings.warnings.iter().any(|finding| finding.message.starts_with(&path.to_string()));
        if !is_unknown {
            warn(&path, "has no effect together with the other fields here", findings);
        }
    }
    asked
}

fn warn(path: &Path, why: &str, findings: &mut Findings) {
    findings.warn(&Subject::User, Reason::UnsupportedFields, format!("{path} {why}"));
}

fn authentication(
    resource: &KafkaUser,
    place: &Place<'_>,
    controller: &UserController,
    findings: &mut Findings,
) -> Authentication {
    match place.field("type").text() {
        Some("tls") => {
            let length = login_of(resource).chars().count();
            let counted = if resource.name().len() < length { " with its namespace" } else { "" };
            if COMMON_NAME_MAX < length {
                let why = format!(
                    "has {length} characters{counted}, and the name in a certificate at most {COMMON_NAME_MAX}: create the KafkaUser under a \
                     shorter name, or with spec.authentication.type: scram-sha-512"
                );
                findings.refuse(&Subject::User, &validate::field(&["metadata", "name"]), why);
            }
            let days = |name: &str| place.field(name).whole().map(|days| u32::try_from(days).unwrap_or(u32::MAX));
            let term = controller.term.with(days("validityDays"), days("renewalDays"));
            Authentication::Certificate(term.unwrap_or_else(|error| {
                findings.refuse_as(&Subject::User, Reason::InvalidResource, format!("{}.{error}", place.path()));
                controller.term
            }))
        }
        Some("tls-external") => Authentication::ForeignCertificate,
        Some("scram-sha-512") => {
            let password = place.field("password");
            Authentication::Password(password.is_present().then(|| source(&password, findings)))
        }
        _ => Authentication::Other,
    }
}

fn source(password: &Place<'_>, findings: &mut Findings) -> PasswordSource {
    let key = password.field("valueFrom").field("secretKeyRef");
    let mut part = |name: &str| {
        let place = key.field(name);
        let text = place.text().unwrap_or_default();
        if text.is_empty() {
            findings.refuse(
                &Subject::User,
                place.path(),
                "is missing: it takes the name of a Secret and the key of its entry",
            );
        }
        text.to_owned()
    };
    PasswordSource { secret: part("name"), entry: part("key"), path: key.path().clone() }
}

/// Reads the access rules of a principal. Rules that can never match are still created, with a warning.
fn rules(
    user: &KafkaUser,
    listed: &Place<'_>,
    principal: &str,
    grant: Option<&Grant>,
    findings: &mut Findings,
) -> BTreeSet<Rule> {
    let mut rules = BTreeSet::new();
    for place in listed.elements() {
        let Some(pattern) = pattern(&place.field("resource"), findings) else { continue };
        let host = place.field("host");
        let from = host.text().unwrap_or(host::ALL_HOSTS);
        if !is_host(from) {
            let why = format!("is {from}, and never matches: brokers identify clients by IP address");
            warn(host.path(), &why, findings);
        }
        let permission = if place.field("type").text() == Some("deny") { Permission::Deny } else { Permission::Allow };
        for (path, operation) in operations(&place, findings) {
            let known = resource_of(&pattern).operations();
            if operation != Operation::All && !known.contains(&operation) {
                let known: Vec<String> = known.iter().map(|operation| format!("{operation:?}")).collect();
                let kind = place.field("resource").field("type");
                let why = format!(
                    "is {operation:?}, which does not apply to a {}: the valid operations are {}",
                    kind.text().unwrap_or_default(),
                    known.join(", ")
                );
                warn(&path, &why, findings);
            }
            let (principal, host, pattern) = (principal.to_owned(), from.to_owned(), pattern.clone());
            let rule = Rule { pattern, principal, host, operation, permission };
            if grant.is_none_or(|grant| tenant::admits(grant, user, &rule, place.path(), findings)) {
                rules.insert(rule);
            }
        }
    }
    rules
}

/// Reads the operations of a rule with their paths: `operations`, or the single `operation` used until 2022.
fn operations(rule: &Place<'_>, findings: &mut Findings) -> Vec<(Path, Operation)> {
    let named = |place: &Place<'_>| {
        let word = place.text().unwrap_or_default();
        let found = Operation::ALL.iter().find(|operation| format!("{operation:?}") == word);
        (place.path().clone(), *found.expect("the schema has the same words"))
    };
    let (one, several) = (rule.field("operation"), rule.field("operations"));
    if one.is_present() == several.is_present() {
        let why = "must have either operations, such as [Read], or a single operation";
        findings.refuse(&Subject::User, rule.path(), why);
        return Vec::new();
    }
    one.peek().iter().map(|_| named(&one)).chain(several.elements().iter().map(named)).collect()
}

fn pattern(resource: &Place<'_>, findings: &mut Findings) -> Option<Pattern> {
    let resource_type = match resource.field("type").text() {
        Some("group") => ResourceType::Group,
        Some("cluster") => ResourceType::Cluster,
        Some("transactionalId") => ResourceType::TransactionalId,
        _ => ResourceType::Topic,
    };
    if resource_type == ResourceType::Cluster {
        let name = Resource::Cluster.name().to_owned();
        return Some(Pattern { resource_type, pattern_type: PatternType::Literal, name });
    }
    let is_prefix = resource.field("patternType").text() == Some("prefix");
    let pattern_type = if is_prefix { PatternType::Prefixed } else { PatternType::Literal };
    let place = resource.field("name");
    let name = place.text().filter(|name| !name.is_empty());
    if name.is_none() {
        findings.refuse(&Subject::User, place.path(), "is missing: \"*\" stands for all names");
    }
    Some(Pattern { resource_type, pattern_type, name: name?.to_owned() })
}

fn resource_of(pattern: &Pattern) -> Resource<'_> {
    match pattern.resource_type {
        ResourceType::Group => Resource::Group(&pattern.name),
        ResourceType::Cluster => Resource::Cluster,
        ResourceType::TransactionalId => Resource::TransactionalId(&pattern.name),
        _ => Resource::Topic(&pattern.name),
    }
}

/// Returns whether a rule's host can match a client address.
pub(super) fn is_host(host: &str) -> bool {
    host == host::ALL_HOSTS || host.parse::<IpAddr>().is_ok() || host::Range::parse(host).is_ok()
}

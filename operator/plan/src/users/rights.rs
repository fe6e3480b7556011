//! Decides which access rules a user gets and loses.
//!
//! A denial may limit a permission for `User:*`, and a certificate or a token outlives its KafkaUser. So a denial is deleted
//! only when the KafkaUser that had it drops it. The status records those denials; if that record is lost, they stay.

use std::collections::BTreeSet;

use ottla_authorization::{Code, Permission, Rule};
use ottla_crds::raw::KafkaUser;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::tenancy::{split, tenant_of};

use super::asked::Asked;
use super::{Decided, ObservedUser, PasswordChange, UserChange, UserQuotas, refusal, tenant};
use crate::model::UserController;
use crate::quotas::{self, Quotas};

impl UserController {
    /// Returns whether the permissions, quotas and password of this user are removed if it has no KafkaUser.
    pub fn forgets(&self, name: &str) -> bool {
        !self.ignores(name) && !self.super_users.contains(name)
    }

    /// Returns whether this is a super user that is removed with its KafkaUser. One that never had any is left alone.
    pub fn is_revocable_super_user(&self, login: &str) -> bool {
        split(login).0.is_none() && self.super_users.contains(login) && !self.ignores(login)
    }

    /// Returns the change that removes a user from the brokers. Keeps its denials, and all ACLs if the operator does not
    /// manage them.
    pub fn removal(
        &self,
        rules: Option<&BTreeSet<Rule>>,
        has_password: bool,
        quotas: Option<&UserQuotas>,
    ) -> UserChange {
        let rules = rules.filter(|_| self.manages_acls).into_iter().flatten();
        let quotas = quotas.into_iter().flatten();
        UserChange {
            create: BTreeSet::new(),
            delete: rules.filter(|rule| !is_denial(rule)).cloned().collect(),
            password: has_password.then_some(PasswordChange::Delete),
            quotas: quotas.map(|(name, present)| (name.clone(), quotas::changes(present, &Quotas::new()))).collect(),
        }
    }

    fn ignores(&self, name: &str) -> bool {
        ottla_model::users::name_of(name).is_none()
            || self.ignored.as_ref().is_some_and(|pattern| pattern.matches(name))
            || ["ANONYMOUS", ottla_model::console::USER].contains(&name)
    }
}

/// Refuses a user with rules whose cluster would let it do everything.
pub(super) fn check_enforced(resource: &KafkaUser, asked: &Asked, controller: &UserController) -> Decided<()> {
    if controller.has_authorization || asked.rules.is_empty() {
        return Ok(());
    }
    let message = format!(
        "spec.authorization needs spec.kafka.authorization, without which Kafka {} lets every user do everything: add \
         `authorization: {{type: simple}}` there, or remove these rules. Until then, the user gets no certificate, and no \
         password is valid",
        resource.label(names::CLUSTER).unwrap_or_default()
    );
    Err(refusal(Reason::NoAuthorization, message))
}

/// Returns the access rules to create and to delete.
pub(super) fn decide(
    resource: &KafkaUser,
    asked: &Asked,
    observed: ObservedUser<'_>,
    controller: &UserController,
    findings: &mut Findings,
) -> Decided<(BTreeSet<Rule>, BTreeSet<Rule>)> {
    if !controller.manages_acls {
        if !asked.rules.is_empty() {
            let message = format!(
                "spec.authorization has no effect, since Kafka {} has an authorizer that does not use ACLs: grant the rights \
                 there, or set delegateToKafkaAcls (keycloak) or supportsAdminApi (custom) in spec.kafka.authorization",
                resource.label(names::CLUSTER).unwrap_or_default()
            );
            findings.warn(&Subject::User, Reason::NoAuthorization, message);
        }
        return Ok(Default::default());
    }
    // A tenant gets no credentials while they would open everything.
    let is_tenant = tenant_of(resource).is_some();
    let Some(present) = observed.rules.filter(|_| !(is_tenant && controller.tenants_wait)) else {
        if asked.rules.is_empty() && !is_tenant {
            return Ok(Default::default());
        }
        let message =
            "the brokers check no rights yet: they begin to when all have restarted with spec.kafka.authorization";
        return Err(refusal(Reason::NoAuthorization, message.to_owned()));
    };
    let principal = format!("User:{}", asked.username);
    let was_own = |rule: &Rule| {
        rule.principal == principal
            && resource.status.username.as_ref() == Some(&asked.username)
            && resource.status.applied_denials.as_ref().is_some_and(|applied| applied.contains(&entry(rule)))
    };
    let (kept, delete): (BTreeSet<Rule>, _) =
        present.difference(&asked.rules).cloned().partition(|rule| is_denial(rule) && !was_own(rule));
    let create = &asked.rules - present;
    if is_tenant && create.iter().any(is_denial) {
        tenant::check_denials(kept.len())?;
    }
    let binding = Vec::from_iter(kept.iter().filter(|rule| rule.principal == principal).map(entry));
    if let Some(first) = binding.first() {
        let message = format!(
            "spec.authorization.acls omits {} of the user's denials, such as {first}, and they stay in force: add them, or \
             delete them with `ottla acls remove`",
            binding.len()
        );
        findings.warn(&Subject::User, Reason::OmittedDenials, message);
    }
    Ok((create, delete))
}

/// Returns the record for the status: the denials that the user has because its resource asks for them.
pub(super) fn applied_denials(asked: &Asked, controller: &UserController) -> Option<Vec<String>> {
    let denials = Vec::from_iter(asked.rules.iter().filter(|rule| is_denial(rule)).map(entry));
    (controller.manages_acls && !denials.is_empty()).then_some(denials)
}

fn is_denial(rule: &Rule) -> bool {
    rule.permission == Permission::Deny
}

/// Describes a rule without its principal. Statuses store this text.
pub(crate) fn entry(Rule { pattern, host, operation, .. }: &Rule) -> String {
    let (kind, pattern_type) = (pattern.resource_type.constant(), pattern.pattern_type.constant());
    format!("{} on {kind}:{pattern_type}:{} from {host}", operation.constant(), pattern.name)
}

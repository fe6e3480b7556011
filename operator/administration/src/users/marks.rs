//! Records on the brokers which super users have their password from a KafkaUser. Such a password is deleted with its
//! KafkaUser, even if no operator saw the deletion. Any other password of a super user is an administrator's, and stays.
//!
//! The mark is the SCRAM credential of another name, with a password that nobody knows. It is set and deleted by the
//! same request as the user's password (docs/internals/design/planning.md#users).

use std::collections::BTreeMap;

use ottla_client::admin::credentials::MARK_PREFIX;
use ottla_crds::raw::KafkaUser;
use ottla_model::tenancy::login_of;
use ottla_plan::model::UserController;
use ottla_plan::users::{Fresh, PasswordChange, UserChange, UserPlan};
use ottla_vocabulary::Secret;

use super::KnownUsers;

/// Returns whether a user's password comes from a KafkaUser that was a super user.
pub(super) fn is_marked(known: &KnownUsers, login: &str) -> bool {
    known.has_password(&format!("{MARK_PREFIX}{login}")) == Ok(true)
}

/// Returns the changes to the marks that go with the `changes` to the users.
pub(super) fn plan(
    known: &KnownUsers,
    planned: &[(KafkaUser, UserPlan)],
    changes: &BTreeMap<String, UserChange>,
    controller: &UserController,
) -> Vec<(String, UserChange)> {
    let change_of = |login: &str| changes.get(login).and_then(|change| change.password.as_ref());
    let keeps_password = |login: &str| change_of(login).is_none() && known.has_password(login) == Ok(true);
    let gets_password = |login: &str| matches!(change_of(login), Some(PasswordChange::Set { .. }));
    let mut marks = Vec::new();
    for mark in known.names(MARK_PREFIX) {
        let login = &mark[MARK_PREFIX.len()..];
        if !keeps_password(login) && !gets_password(login) {
            marks.push((mark.to_owned(), PasswordChange::Delete));
        }
    }
    for (user, _) in planned {
        let login = login_of(user);
        if !controller.is_revocable_super_user(&login) || is_marked(known, &login) {
            continue;
        }
        // A KafkaUser that was never ready has not replaced the password that it found.
        let owns_password = gets_password(&login) || (keeps_password(&login) && user.status.username.is_some());
        // If the random source fails, the next pass tries again.
        if owns_password && let (Ok(password), Ok(salt)) = ((Fresh::RANDOM.password)(), (Fresh::RANDOM.password)()) {
            let password = Secret::new(password);
            marks.push((format!("{MARK_PREFIX}{login}"), PasswordChange::Set { password, salt }));
        }
    }
    let change = |password| UserChange { password: Some(password), ..UserChange::default() };
    marks.into_iter().map(|(mark, password)| (mark, change(password))).collect()
}

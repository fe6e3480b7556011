//! The part of `kafka-configs` for users, client ids and addresses: their quotas and SCRAM passwords.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use ottla_client::admin::quotas::{CLIENT_ID, IP, QuotaChanges, QuotaEntity, USER};
use ottla_client::{Admin, Effect, ScramMechanism};
use ottla_sasl::{ITERATIONS_MAX, ITERATIONS_MIN};

use super::configs::DEFAULT;
use super::joined;
use crate::print::{one_line, print_line};
use crate::session::Session;

/// Prints the quotas and credentials of the entities with exactly these types. A type without a name matches every name.
pub(super) async fn describe(admin: &mut Admin, types: &[String], names: &[String]) -> Result<()> {
    let wanted = entity(types, names);
    for (found, values) in admin.quotas().await? {
        let has_types = found.len() == types.len() && types.iter().all(|word| found.contains_key(kind(word)));
        if has_types && wanted.iter().all(|(kind, name)| found.get(kind) == Some(name)) {
            let parts = found.iter().rev().map(|(kind, name)| {
                let kind = if kind == USER { "user-principal" } else { kind.as_str() };
                name.as_ref().map_or_else(|| format!("the default {kind}"), |name| format!("{kind} '{name}'"))
            });
            let values = joined(values.iter().map(|(key, value)| format!("{key}={}", as_in_java(*value))), ", ");
            print_line(&one_line(&format!("Quota configs for {} are {values}", joined(parts, ", "))));
        }
    }
    if *types == ["users"] {
        let mut users: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (user, mechanism, credential) in admin.stored_credentials().await? {
            users.entry(user).or_default().push(format!("{mechanism}=iterations={}", credential.iterations));
        }
        for (user, own) in users.into_iter().filter(|(user, _)| names.is_empty() || names.contains(user)) {
            let line = format!("SCRAM credential configs for user-principal '{user}' are {}", own.join(", "));
            print_line(&one_line(&line));
        }
    }
    Ok(())
}

/// Changes quotas and passwords. It reads all values before it sends the first.
pub(super) async fn alter(
    session: &mut Session,
    types: &[String],
    names: &[String],
    changes: &BTreeMap<String, Option<String>>,
) -> Result<()> {
    let mut quotas = QuotaChanges::new();
    let mut passwords = Vec::new();
    for (key, value) in changes {
        if let Some(mechanism) = ScramMechanism::ALL.into_iter().find(|one| one.name() == key.as_str()) {
            ensure!(*types == ["users"] && names[0] != DEFAULT, "{key} is only for one user, without a client id");
            passwords.push((mechanism, value.as_deref().map(|text| password(key, text)).transpose()?));
        } else {
            // The message omits the value, which is a password if the mechanism is misspelled.
            let rule = || format!("{key} must be a quota with a number, or SCRAM-SHA-256 or SCRAM-SHA-512");
            quotas.insert(
                key.clone(),
                value.as_deref().map(|text| crate::values::quota(key, text).with_context(rule)).transpose()?,
            );
        }
    }
    if !quotas.is_empty() {
        let request = BTreeMap::from([(entity(types, names), quotas)]);
        if let Some(error) = session.admin.alter_quotas(&request, Effect::Apply).await?.into_values().next() {
            bail!("cannot change the quotas: {error}");
        }
    }
    if !passwords.is_empty() {
        crate::users::change(session, &names[0], passwords).await?;
    }
    Ok(())
}

fn kind(entity_type: &str) -> &'static str {
    match entity_type {
        "users" => USER,
        "clients" => CLIENT_ID,
        _ => IP,
    }
}

fn entity(types: &[String], names: &[String]) -> QuotaEntity {
    let pairs = types.iter().zip(names);
    pairs.map(|(word, name)| (kind(word).to_owned(), (name != DEFAULT).then(|| name.clone()))).collect()
}

/// Formats a quota as Java's `Double.toString` does.
fn as_in_java(value: f64) -> String {
    let text = if value < 1e7 { format!("{value:?}") } else { format!("{value:E}") };
    if text.contains('.') { text } else { text.replace('E', ".0E") }
}

/// Reads `iterations=8192,password=secret`, in which the iterations are optional. No error quotes the password.
fn password<'t>(key: &str, text: &'t str) -> Result<(u32, &'t str)> {
    let (iterations, rest) = match text.strip_prefix("iterations=").and_then(|rest| rest.split_once(',')) {
        Some(("-1", rest)) => (Some(ITERATIONS_MIN), rest),
        Some((number, rest)) => (number.parse::<u32>().ok(), rest),
        None => (Some(ITERATIONS_MIN), text),
    };
    let iterations = iterations.filter(|count| (ITERATIONS_MIN..=ITERATIONS_MAX).contains(count));
    let password = rest.strip_prefix("password=").filter(|password| !password.is_empty());
    iterations.zip(password).with_context(|| {
        format!("{key} must be [password=TEXT] or [iterations=N,password=TEXT], with N from {ITERATIONS_MIN} to {ITERATIONS_MAX}")
    })
}

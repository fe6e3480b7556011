//! AlterUserScramCredentials: sets and deletes passwords, separately for each user.
//!
//! A password that is deleted or replaced takes the user's delegation tokens with it. Kafka keeps them, so there a token
//! that was created with a stolen password stays valid.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use ottla_sasl::{Credential, ITERATIONS_MAX, ITERATIONS_MIN};
use ottla_vocabulary::ScramMechanism;
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use ottla_wire::{ErrorCode, MetadataRecord, RemoveUserScramCredentialRecord};

use super::memory::Estimates;
use super::tokens::revoke_tokens;
use super::{Context, Decision, Record, Refusal};
use crate::image::Account;
use crate::image::credentials::credential_record;

/// The result for each user in a request.
pub type Results = BTreeMap<String, Result<(), Refusal>>;

/// Deletes and sets credentials. A user that is named twice is not changed at all.
///
/// The records need not be appended as one batch, but in their order: tokens are removed before their password.
pub fn decide_alter_scram_credentials(
    context: Context<'_>,
    deletions: &[ScramCredentialDeletion<'_>],
    upsertions: &[ScramCredentialUpsertion<'_>],
) -> Decision<Results> {
    let mut decided: BTreeMap<&str, Result<Record, Refusal>> = BTreeMap::new();
    for deletion in deletions {
        decide_once(&mut decided, &deletion.name, || delete(context, deletion));
    }
    for upsertion in upsertions {
        decide_once(&mut decided, &upsertion.name, || set(context, upsertion));
    }
    let mut records = Vec::new();
    let mut estimates = Estimates::new(context);
    let mut admit = |record| estimates.add_settings(std::slice::from_ref(&record)).map(|()| records.push(record));
    let results = decided.into_iter().map(|(user, made)| (user.to_owned(), made.and_then(&mut admit))).collect();
    let users = records.iter().filter_map(|record| user_losing_password(context, record)).collect();
    let mut revocations = revoke_tokens(&context.image.tokens, &users);
    revocations.extend(records);
    Decision::new(revocations, results)
}

/// Returns the user whose password a record ends. A restore sets the same credential again, which ends nothing.
fn user_losing_password<'a>(context: Context<'_>, record: &'a Record) -> Option<&'a str> {
    match record {
        MetadataRecord::RemoveUserScramCredential(removed) => Some(&removed.name),
        MetadataRecord::UserScramCredential(new) => {
            let account = Account { user: new.name.to_string(), mechanism: new.mechanism };
            let old = context.image.credentials.get(&account)?;
            (*old.stored_key != *new.stored_key).then_some(&new.name)
        }
        _ => None,
    }
}

fn decide_once<'a>(
    decided: &mut BTreeMap<&'a str, Result<Record, Refusal>>,
    user: &'a str,
    decide: impl FnOnce() -> Result<Record, Refusal>,
) {
    match decided.entry(user) {
        Entry::Vacant(free) => drop(free.insert(decide())),
        // If the first change is invalid, its error is kept.
        Entry::Occupied(mut taken) if taken.get().is_ok() => {
            let message = "A user credential cannot be altered twice in the same request";
            *taken.get_mut() = Err(Refusal::new(ErrorCode::DuplicateResource, message));
        }
        Entry::Occupied(_) => {}
    }
}

fn delete(context: Context<'_>, deletion: &ScramCredentialDeletion<'_>) -> Result<Record, Refusal> {
    let mechanism = check(context, &deletion.name, deletion.mechanism)?;
    if context.image.credentials.get(&Account::new(&deletion.name, mechanism)).is_none() {
        let message = "Attempt to delete a user credential that does not exist";
        return Err(Refusal::new(ErrorCode::ResourceNotFound, message));
    }
    let name = deletion.name.to_string().into();
    Ok(RemoveUserScramCredentialRecord { name, mechanism: mechanism.code() }.into())
}

fn set(context: Context<'_>, upsertion: &ScramCredentialUpsertion<'_>) -> Result<Record, Refusal> {
    let mechanism = check(context, &upsertion.name, upsertion.mechanism)?;
    let refuse = |why: &'static str| Err(Refusal::new(ErrorCode::UnacceptableCredential, why));
    let iterations = match u32::try_from(upsertion.iterations) {
        Ok(iterations) if ITERATIONS_MAX < iterations => return refuse("Too many iterations"),
        Ok(iterations) if ITERATIONS_MIN <= iterations => iterations,
        _ => return refuse("Too few iterations"),
    };
    // A restore sets the keys themselves, because the salted password cannot be derived from them.
    let has_keys = !upsertion.stored_key.is_empty() || !upsertion.server_key.is_empty();
    if upsertion.salted_password.is_empty() && !has_keys {
        return refuse("The salted password must not be empty");
    }
    let (salted, salt) = (&upsertion.salted_password, upsertion.salt.to_vec());
    let mut credential = Credential::of_salted_password(mechanism, salted, salt, iterations);
    if has_keys {
        let keys = [&upsertion.stored_key, &upsertion.server_key];
        if !salted.is_empty() || keys.iter().any(|key| key.len() != credential.stored_key.len()) {
            return refuse(
                "Both keys must have the length of the mechanism's hash, and come without a salted password",
            );
        }
        [credential.stored_key, credential.server_key] = keys.map(|key| key.to_vec());
    }
    Ok(credential_record(&Account::new(&upsertion.name, mechanism), &credential).into())
}

fn check(context: Context<'_>, user: &str, mechanism: i8) -> Result<ScramMechanism, Refusal> {
    if !context.metadata_version().has_scram() {
        let message = "The current metadata.version does not support SCRAM";
        return Err(Refusal::new(ErrorCode::UnsupportedVersion, message));
    }
    if user.is_empty() {
        return Err(Refusal::new(ErrorCode::UnacceptableCredential, "Username must not be empty"));
    }
    let mechanism = ScramMechanism::from_code(mechanism);
    mechanism.ok_or_else(|| Refusal::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"))
}

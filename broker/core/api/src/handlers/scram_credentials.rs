//! DescribeUserScramCredentials and AlterUserScramCredentials: which users have SCRAM credentials, and changes to them.
//! They need Describe and Alter on the cluster.
//!
//! Our tagged field `IncludeKeys` adds the stored keys, for backups. They allow guessing passwords offline, so it is
//! obeyed only for a peer that could be a node, and could read them in the metadata log.

use std::borrow::Cow;
use std::collections::BTreeMap;

use ottla_controller::Controller;
use ottla_metadata::decide::scram::{Results, decide_alter_scram_credentials};
use ottla_metadata::decide::{RECORDS_MAX, Refusal};
use ottla_wire::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;
use ottla_wire::describe_user_scram_credentials_response::{CredentialInfo, DescribeUserScramCredentialsResult};
use ottla_wire::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, DescribeUserScramCredentialsRequest,
    DescribeUserScramCredentialsResponse, ErrorCode,
};

use crate::call::{Context, Decided, Encoded, Failure, Head, Operation, Resource, error_fields};

pub(crate) fn describe<'a>(
    context: &Context<'a>,
    request: &DescribeUserScramCredentialsRequest<'a>,
) -> Result<Encoded, Failure> {
    if !context.allows(Operation::Describe, Resource::Cluster) {
        let code = ErrorCode::ClusterAuthorizationFailed;
        return context.head.encode(&DescribeUserScramCredentialsResponse {
            throttle_time_ms: context.head.throttle(),
            error_code: code.code(),
            error_message: Some(code.message().into()),
            ..DescribeUserScramCredentialsResponse::default()
        });
    }
    let shows_keys = request.include_keys
        && context.is_between_nodes()
        && context.allows(Operation::ClusterAction, Resource::Cluster);
    let mut known: BTreeMap<&str, Vec<CredentialInfo<'_>>> = BTreeMap::new();
    for (account, credential) in context.view.image.credentials.sorted() {
        let iterations = i32::try_from(credential.iterations).unwrap_or(i32::MAX);
        let keys = [&credential.salt, &credential.stored_key, &credential.server_key];
        let [salt, stored_key, server_key] = keys.map(|key| if shows_keys { key.into() } else { Cow::default() });
        let info = CredentialInfo { mechanism: account.mechanism, iterations, salt, stored_key, server_key };
        known.entry(&account.user).or_default().push(info);
    }
    let named = request.users.as_ref().filter(|users| !users.is_empty());
    let results = match named {
        None => known.into_iter().map(|(user, credentials)| described(user.into(), credentials)).collect(),
        Some(users) => {
            // Count the occurrences of each user, because a repeated user is refused.
            let mut counts: BTreeMap<Cow<'a, str>, usize> = BTreeMap::new();
            users.iter().for_each(|user| *counts.entry(user.name).or_default() += 1);
            let describe = |(user, count): (Cow<'a, str>, usize)| match known.get(&*user) {
                _ if 1 < count => refused(
                    ErrorCode::DuplicateResource,
                    format!("Cannot describe SCRAM credentials for the same user twice in a single request: {user}"),
                    user,
                ),
                Some(credentials) => described(user, credentials.clone()),
                None => refused(
                    ErrorCode::ResourceNotFound,
                    format!("Attempt to describe a user credential that does not exist: {user}"),
                    user,
                ),
            };
            counts.into_iter().map(describe).collect()
        }
    };
    context.head.encode(&DescribeUserScramCredentialsResponse {
        throttle_time_ms: context.head.throttle(),
        error_code: ErrorCode::None.code(),
        error_message: None,
        results,
    })
}

fn described<'a>(user: Cow<'a, str>, credentials: Vec<CredentialInfo<'a>>) -> DescribeUserScramCredentialsResult<'a> {
    DescribeUserScramCredentialsResult {
        user,
        error_code: ErrorCode::None.code(),
        error_message: None,
        credential_infos: credentials.into(),
    }
}

fn refused(code: ErrorCode, message: String, user: Cow<'_, str>) -> DescribeUserScramCredentialsResult<'_> {
    let (error_code, error_message) = (code.code(), Some(message.into()));
    DescribeUserScramCredentialsResult { user, error_code, error_message, credential_infos: Vec::new().into() }
}

pub(crate) fn alter(
    controller: &mut Controller,
    context: &Context<'_>,
    request: &AlterUserScramCredentialsRequest<'_>,
) -> Result<Decided, Failure> {
    let (deletions, upsertions) = (Vec::from_iter(&request.deletions), Vec::from_iter(&request.upsertions));
    let names = deletions.iter().map(|one| &one.name).chain(upsertions.iter().map(|one| &one.name));
    let all = |refusal: &Refusal| names.clone().map(|name| (name.to_string(), Err(refusal.clone()))).collect();
    let head = context.head;
    if !context.allows(Operation::Alter, Resource::Cluster) {
        return encode(head, all(&Refusal::of(ErrorCode::ClusterAuthorizationFailed))).map(Decided::from);
    }
    if RECORDS_MAX < deletions.len() + upsertions.len() {
        let message = format!("A request can alter at most {RECORDS_MAX} credentials.");
        return encode(head, all(&Refusal::new(ErrorCode::PolicyViolation, message))).map(Decided::from);
    }

    let decision = controller
        .decide(context.view.config, |cluster, _| decide_alter_scram_credentials(cluster, &deletions, &upsertions));
    let decision = decision.ok_or(Failure::NoController)?;

    let reply = encode(head, decision.reply.clone())?;
    // A user must not prevent its deletion by having more tokens than fit into a batch.
    let commit_point = controller.append_independent(&decision.records, context.now);
    let timeout = context.view.config.network.request_timeout;
    Ok(Decided::once(commit_point, timeout, reply, move |code| {
        // A user that was already refused keeps its error. But a credential may be missing because of an earlier deletion
        // that is not committed either.
        let results = decision.reply.into_iter().map(|(user, result)| {
            let refusal = result.err().filter(|refusal| refusal.code != ErrorCode::ResourceNotFound);
            (user, Err(refusal.unwrap_or_else(|| Refusal::of(code))))
        });
        encode(head, results.collect())
    }))
}

fn encode(head: Head, results: Results) -> Result<Encoded, Failure> {
    let result = |(user, result): (String, Result<(), Refusal>)| {
        let (error_code, error_message) = error_fields(result.as_ref().err());
        AlterUserScramCredentialsResult { user: user.into(), error_code, error_message }
    };
    let results = results.into_iter().map(result).collect();
    head.encode(&AlterUserScramCredentialsResponse { throttle_time_ms: head.throttle(), results })
}

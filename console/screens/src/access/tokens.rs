//! Lists and revokes delegation tokens. A token's password never leaves this file.
//!
//! A visitor whose session is a token may not ask about tokens. The console then asks with its own credentials, and shows
//! the visitor's own tokens, or all to one who may alter the cluster and so could grant that right to themselves.

use ottla_client::admin::delegation::DescribedToken;
use ottla_client::{Admin, ErrorCode};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::{Action, Call, Operation, Page, Preview, Problem, Reply, Severity, Time, Tried, command};
use serde::Serialize;
use ts_rs::TS;

use super::{LOOK_PAUSE, LOOKS_MAX};

/// The answer to `tokens`.
#[derive(Debug, Serialize, TS)]
pub(super) struct Tokens {
    #[serde(flatten)]
    page: Page<TokenRow>,
    /// The reason why there can be none.
    absence: Option<&'static str>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct TokenRow {
    id: String,
    owner: String,
    requester: String,
    issued: Time,
    expires: Time,
    /// True if it is the visitor's session.
    is_session: bool,
}

/// The tokens that a visitor may see, and the connection that has listed them.
struct Listing {
    admin: Admin,
    tokens: Vec<DescribedToken>,
    absence: Option<&'static str>,
}

pub(super) async fn list(call: &Call) -> Result<Reply, Problem> {
    let window = call.window(&["-issued", "owner", "expires"])?;
    let Listing { mut tokens, absence, .. } = Box::pin(listing(call)).await?;
    tokens.retain(|one| window.admits(&one.token.owner) || window.admits(&one.token.id));
    let page = match window.sort {
        "owner" => window.page_by_key(tokens, |one| one.token.owner.clone()),
        "expires" => window.page_by_key(tokens, |one| one.token.expiry),
        _ => window.page_by_key(tokens, |one| one.issued),
    };
    let page = page.map(|DescribedToken { token, requester, issued }| TokenRow {
        is_session: is_session(call, &token.id),
        id: token.id,
        owner: token.owner,
        requester,
        issued: issued.into(),
        expires: token.expiry.into(),
    });
    Ok(Reply::json(&Tokens { page, absence }))
}

pub(super) async fn revoke(call: &Call) -> Result<Reply, Problem> {
    let action: Action<String> = call.json()?;
    let Listing { mut admin, tokens, .. } = Box::pin(listing(call)).await?;
    let found = tokens.into_iter().map(|one| one.token).find(|token| token.id == action.input);
    let token = found.ok_or_else(|| Problem::not_found("token", &action.input))?;
    let line = command(["ottla", "tokens", "revoke", &token.id]);
    let mut preview = Preview::new(call, format!("Revoke a token of {}", token.owner))
        .command(&line)
        .consequence(Severity::Look, "Clients and console sessions that use it are refused from then on.")
        .consequence(Severity::Note, "This cannot be put back. The user's password or certificate stays valid.");
    if is_session(call, &token.id) {
        preview = preview.consequence(Severity::Look, "It is the token of your own session, so you must log in again.");
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    match admin.expire_delegation_token(&token.password).await {
        Err(error) if error.code() == Some(ErrorCode::DelegationTokenOwnerMismatch) => {
            let remedy =
                "Only its owner and its renewers can revoke a token. Ask the owner, or deny the owner by a rule.";
            return Err(Problem::of_client("revoke the token", &error).with_remedy(remedy));
        }
        result => result.tried("revoke the token")?,
    }
    let what = format!("Revoked a token of {}.", token.owner);
    let entry = Change::new(Subject::Access(format!("User:{}", token.owner)), &what).with_command(line);
    call.cluster.journal().record(call.visitor.principal(), entry.irreversible("A revoked token is gone.")).await;
    for _ in 0..LOOKS_MAX {
        match admin.all_delegation_tokens().await {
            Ok(all) if all.iter().any(|one| one.token.id == token.id) => tokio::time::sleep(LOOK_PAUSE).await,
            _ => break,
        }
    }
    Ok(preview.done(what, ()))
}

fn is_session(call: &Call, id: &str) -> bool {
    let settings = call.visitor.connection().settings;
    settings.is_token_login && settings.login.is_some_and(|login| login.user == id)
}

async fn listing(call: &Call) -> Result<Listing, Problem> {
    let (mut admin, mut sees_all) = (call.visitor.admin().await?, true);
    if call.visitor.connection().settings.is_token_login {
        sees_all = admin.cluster_operations().await.tried("check your rights")?.contains(Operation::Alter);
        admin = call.cluster.connection().admin().await?;
    }
    let (mut tokens, absence) = match admin.all_delegation_tokens().await {
        Err(error) if error.code() == Some(ErrorCode::DelegationTokenAuthDisabled) => {
            (Vec::new(), Some("The brokers issue no tokens. To turn them on, set `delegation.token.secret.key`."))
        }
        Err(error) if error.code() == Some(ErrorCode::DelegationTokenRequestNotAllowed) => {
            (Vec::new(), Some("The brokers list tokens only for a client that has logged in, and the console has not."))
        }
        listed => (listed.tried("list the tokens")?, None),
    };
    tokens.retain(|one| sees_all || call.visitor.principal().strip_prefix("User:") == Some(&one.token.owner));
    Ok(Listing { admin, tokens, absence })
}

//! `ottla tokens`: lists and revokes delegation tokens. It never prints a token's password.

use anyhow::{Context, Result};
use clap::Subcommand;
use ottla_client::Admin;
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::values::shown;

pub(crate) const EXAMPLES: Examples = &[("Show the tokens, and as whom they act", "ottla tokens list")];

/// The subcommands of `ottla tokens`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// List the tokens that you may see (the default).
    #[command(alias = "describe")]
    List,
    /// Revoke a token. You must be its owner, or one of its renewers.
    Revoke {
        /// The token's id.
        #[arg(allow_hyphen_values = true)]
        id: String,
    },
}

/// Runs a subcommand.
pub(crate) async fn run(admin: &mut Admin, action: Option<Action>, output: Output) -> Result<()> {
    let tokens = admin.all_delegation_tokens().await?;
    match action.unwrap_or(Action::List) {
        Action::List => {
            let rows = tokens.iter().map(|one| {
                json!([one.token.id, one.token.owner, one.requester, shown(one.issued), shown(one.token.expiry)])
            });
            output
                .table(&Table::new("id owner requester issued expires", rows), "there are no tokens that you may see");
        }
        Action::Revoke { id } => {
            let found = tokens.iter().find(|one| one.token.id == id);
            let found = found.with_context(|| format!("there is no token {id} that you may see"))?;
            admin.expire_delegation_token(&found.token.password).await?;
            output.done(&format!("revoked the token {id} of {}", found.token.owner), &json!({"revoked": id}));
        }
    }
    Ok(())
}

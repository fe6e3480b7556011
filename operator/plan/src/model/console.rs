//! The web console's part of a cluster.

use std::collections::BTreeSet;

use ottla_authorization::Rule;

use super::Listener;

/// The console's part of a cluster.
#[derive(Clone, Debug)]
pub(crate) struct Console {
    /// The listener on which the console and its visitors log in.
    pub(crate) listener: Listener,
    /// False if the resource sets its own key for delegation tokens.
    pub(crate) needs_token_key: bool,
    /// The ACLs of the console's user; `None` if brokers take no ACLs.
    pub(crate) rules: Option<BTreeSet<Rule>>,
    /// True if the spec asks brokers to refuse whatever nobody has allowed.
    pub(crate) is_guarded: bool,
}

//! The web console's part of a cluster.

use std::collections::BTreeSet;

use ottla_authorization::Rule;
use ottla_vocabulary::Secret;

use super::Listener;

/// The console's part of a cluster.
#[derive(Clone, Debug)]
pub struct Console {
    /// The listener on which the console and its visitors log in.
    pub(crate) listener: Listener,
    /// False if the resource sets its own key for delegation tokens.
    pub(crate) needs_token_key: bool,
    /// That key, once it has been read or generated.
    pub(crate) token_key: Option<Secret>,
    /// The ACLs of the console's user; `None` if brokers take no ACLs.
    pub(crate) rules: Option<BTreeSet<Rule>>,
    /// True if brokers refuse whatever nobody has allowed.
    pub(crate) is_guarded: bool,
}

//! Decides whether a permission that the source has dropped must leave the target too.
//!
//! Before a move, that is a revocation. Afterwards the owner may be cleaning up the source, which must lock nobody out.

use ottla_authorization::{ResourceType, Rule};
use serde::{Deserialize, Serialize};

use super::fencing::covers;

/// The record of a permission that has come from the source.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Grant {
    /// True if the mirror created this ACL, and therefore may delete it.
    pub is_copied: bool,
    /// `None` while the source has it. It is decided once, so that a later move does not excuse a revocation.
    pub fate: Option<Fate>,
}

/// What becomes of a permission that only the target has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Fate {
    /// It must go.
    Revoked,
    /// Clients that have moved may need it.
    Kept,
}

/// Decides on a permission, given the topics and groups that have `moved`.
///
/// Any moved client may need one for the cluster or a transactional id. The same goes for a KafkaUser's that was never
/// seen on the source: it was either revoked before the mirror started, or added for the target.
pub fn decide_fate(rule: &Rule, was_seen: bool, moved: &[(ResourceType, String)]) -> Fate {
    let is_specific = was_seen && matches!(rule.pattern.resource_type, ResourceType::Topic | ResourceType::Group);
    let is_needed = moved.iter().any(|(kind, name)| !is_specific || covers(&rule.pattern, *kind, name));
    if is_needed { Fate::Kept } else { Fate::Revoked }
}

//! Keeps members out of a group with `ottla.hold`, which may still run in another cluster, and remembers that they wait.
//!
//! Only joins are held. The mirror, tools and readers without members still commit and fetch offsets.

use std::collections::BTreeMap;

use ottla_config::catalogue::HOLD_KEY;
use ottla_metadata::image::{Resource, ResourceType};
use ottla_vocabulary::{Duration, GroupId, Instant};
use ottla_waiting::{Lock, Rank};
use ottla_wire::ErrorCode;

use super::context::Context;

/// How long a refused member counts as waiting. It must exceed the pause between a client's attempts.
const REMEMBERED: Duration = Duration::from_secs(15);

/// The number of remembered groups, in about a megabyte. Others are held too, and are noted once there is room.
const GROUPS_MAX: usize = 10_000;

/// The time of each group's last refused join. No other lock is taken while this one is held.
#[derive(Debug)]
pub(crate) struct HeldGroups(Lock<BTreeMap<GroupId, Instant>>);

impl Default for HeldGroups {
    fn default() -> HeldGroups {
        HeldGroups(Lock::new(Rank(u8::MAX), BTreeMap::new()))
    }
}

impl HeldGroups {
    /// Refuses the join of a held group with a code that clients retry. The join must be authorized, because a waiting
    /// member starts the group's hand-over.
    pub(crate) fn admit(&self, context: &Context<'_>, group: &str) -> Result<(), ErrorCode> {
        if !is_held(context, group) {
            return Ok(());
        }
        let group = GroupId::new(group);
        let now = context.now.instant;
        self.0.with(|refused| {
            if refused.remove(&group).is_none() {
                refused.retain(|_, at| now < *at + REMEMBERED);
            }
            if refused.len() < GROUPS_MAX {
                refused.insert(group, now);
            }
        });
        Err(ErrorCode::CoordinatorLoadInProgress)
    }

    /// Returns the held groups that a member has recently tried to join.
    pub(crate) fn waiting(&self, context: &Context<'_>) -> Vec<GroupId> {
        self.0.with(|refused| {
            refused.retain(|group, at| context.now.instant < *at + REMEMBERED && is_held(context, group.as_str()));
            refused.keys().cloned().collect()
        })
    }
}

fn is_held(context: &Context<'_>, group: &str) -> bool {
    let group = Resource::new(ResourceType::GROUP, group);
    context.view.image.configs.value(&group, HOLD_KEY).is_some_and(|mark| !mark.trim().is_empty())
}

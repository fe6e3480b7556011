//! The rules for the nodes and objects of a cluster. `crate::running` calls them in order. All have one shape:
//!
//! ```text
//! fn decide(pass: &Pass, <earlier results>, findings: &mut Findings) -> (<results>, Steps)
//! ```
//!
//! A rule changes none of its inputs, and leaves out the parts that it does not need. Its parameters name the rules
//! that must run before it. If it completes an earlier result, it takes that by value. A rule that only adds findings is
//! called `inspect`. The exceptions are `founding::decide` and `copies::complete`, which validation calls to complete the spec.
//!
//! Findings are reported in the order in which the rules run. Steps are returned instead, because the order of a plan's
//! actions is another one.
//!
//! | subject | rules |
//! |---|---|
//! | nodes that join or leave | `founding`, `leftovers`, `removal`, `orphans`, `detached`, `internal_topics`, `copies` |
//! | volumes | `add_volume`, `remove_volume`, [`growth`], `resizing`, `new_disks`, `retention` |
//! | healing and rebalances | `absences`, [`lost_disks`], `capacities` |
//! | access for clients | `addresses`, `hosts`, `certificates`, `guards`, `default_quotas`, [`client_zones`], [`console`] |
//! | changes without a restart | `pods`, `reconfigure`, `resources`, [`relabel`], [`racks`], [`logging`], [`metrics`] |
//! | restarts and drains | [`roll`], `evictions`, [`settling`], [`upgrade`] |
//! | metadata for other programs | [`pod_identity`] |
//! | other objects | [`backup`], `controllers`, `pruning` |
//! | refusals and warnings | `checks`, `ownership`, `quorums`, `pool_size`, `tiered`, `failure_domains`, `services`, `metadata_version` |

pub(crate) mod absences;
pub(crate) mod add_volume;
pub(crate) mod addresses;
pub mod backup;
pub(crate) mod capacities;
pub(crate) mod certificates;
pub(crate) mod checks;
pub mod client_zones;
pub mod console;
pub(crate) mod controllers;
pub(crate) mod copies;
pub(crate) mod default_quotas;
pub mod detached;
pub(crate) mod evictions;
pub(crate) mod failure_domains;
pub(crate) mod founding;
pub mod growth;
pub(crate) mod guards;
pub mod hosts;
pub(crate) mod internal_topics;
pub(crate) mod leftovers;
pub mod logging;
pub mod lost_disks;
pub(crate) mod metadata_version;
pub mod metrics;
pub(crate) mod new_disks;
pub(crate) mod orphans;
pub(crate) mod ownership;
pub mod pod_identity;
pub(crate) mod pods;
pub mod pool_size;
pub(crate) mod pruning;
pub(crate) mod quorums;
pub mod racks;
pub(crate) mod reconfigure;
pub mod relabel;
pub(crate) mod removal;
pub mod remove_volume;
pub(crate) mod resizing;
pub mod resources;
pub(crate) mod retention;
pub mod roll;
pub(crate) mod services;
pub mod settling;
pub(crate) mod tiered;
pub mod upgrade;

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKey;
use ottla_vocabulary::Timestamp;

pub use self::reconfigure::is_without_restart;
use crate::plan::{Action, Plan, Wait};
use crate::question::Inquiry;
use crate::settings::Settings;
use crate::world::World;

/// The inputs of one plan for a Kafka resource.
#[derive(Clone, Copy)]
pub(crate) struct Pass<'a> {
    pub(crate) kafka: &'a Kafka,
    /// The pools that define its nodes.
    pub(crate) pools: &'a [&'a KafkaNodePool],
    /// The facts known so far.
    pub(crate) world: &'a World,
    /// Collects the questions for the facts that `world` lacks.
    pub(crate) inquiry: &'a Inquiry<'a>,
    pub(crate) settings: &'a Settings,
    pub(crate) now: Timestamp,
}

/// The contribution of one rule to a plan.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    pub(crate) actions: Vec<Action>,
    pub(crate) waits: Vec<Wait>,
    /// Objects that are not rendered, and must not be pruned yet.
    pub(crate) held: BTreeSet<ObjectKey>,
    /// When to plan again, even if no change has been observed.
    pub(crate) again_at: Option<Timestamp>,
}

impl Steps {
    /// Returns steps that consist of actions.
    pub(crate) fn of(actions: impl IntoIterator<Item = Action>) -> Steps {
        Steps { actions: Vec::from_iter(actions), ..Steps::default() }
    }

    /// Asks for another plan at this time, or earlier.
    pub(crate) fn look_at(&mut self, time: Option<Timestamp>) {
        self.again_at = self.again_at.into_iter().chain(time).min();
    }

    /// Adds steps after these.
    pub(crate) fn append(&mut self, later: Steps) {
        self.actions.extend(later.actions);
        self.waits.extend(later.waits);
        self.held.extend(later.held);
        self.look_at(later.again_at);
    }

    /// Drops the actions if the `others` restart a pod, so that no second node goes down.
    pub(crate) fn unless_restarting(mut self, others: &[Action]) -> Steps {
        if others.iter().any(|action| matches!(action, Action::RestartPod { .. })) {
            self.actions.clear();
        }
        self
    }
}

impl FromIterator<Steps> for Steps {
    fn from_iter<I: IntoIterator<Item = Steps>>(all: I) -> Steps {
        let mut joined = Steps::default();
        all.into_iter().for_each(|steps| joined.append(steps));
        joined
    }
}

impl Plan {
    /// Adds steps after those that the plan has.
    pub(crate) fn append(&mut self, steps: Steps) {
        self.actions.extend(steps.actions);
        self.waits.extend(steps.waits);
        self.again_at = self.again_at.into_iter().chain(steps.again_at).min();
    }
}

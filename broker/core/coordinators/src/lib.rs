//! The group, transaction and share coordinators of a node: one for each partition of an internal topic that it leads.
//!
//! The protocols are in the crates `groups`, `transactions` and `share-state`. This crate runs their state machines on partitions of
//! `replicas`, and sends the requests between coordinators and the leaders of other partitions.
//!
//! Reading order: [`Coordinators`] follows the leaderships. `host` keeps a table of coordinators, `hosted` runs one of
//! them, `load` replays its partition and `writer` appends to it. These work for any kind of shard, and
//! [`GroupCoordinators`], [`Transactions`] and [`ShareStates`] adapt theirs to them. [`ProducerIds`] hands out producer ids.
//! [`ShareGroups`] connects the coordinator of a share group with those of its state. A [`Pool`] sizes the budget of their state.

mod batcher;
mod groups;
mod host;
mod hosted;
mod leadership;
mod load;
mod metrics;
mod pool;
mod producer_ids;
mod share_groups;
mod share_states;
mod transactions;
mod writer;

pub use groups::{GroupCoordinators, OFFSETS_TOPIC};
pub use leadership::Coordinators;
pub use metrics::{CoordinatorMetrics, CoordinatorTimers};
pub use pool::Pool;
pub use producer_ids::ProducerIds;
pub use share_groups::{ShareGroups, ShareProgress};
pub use share_states::{SHARE_STATE_TOPIC, ShareStateMetrics, ShareStates};
pub use transactions::{Enlistment, TRANSACTIONS_TOPIC, TransactionMetrics, Transactions};

//! The classic group protocol. Members join, the group rebalances, and members sync, send heartbeats, and finally leave
//! or time out.

mod heartbeat;
mod join;
mod leave;
mod rebalance;
mod sync;

pub(crate) use join::StaticRejoin;

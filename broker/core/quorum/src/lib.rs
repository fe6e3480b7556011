//! KRaft without I/O: elects the leader of the metadata log and determines its high watermark.
//!
//! This is Raft with Kafka's pull-based replication: followers fetch, and their fetch offsets tell the leader what they
//! have (KIP-595). The voter set is stored in the log, with each voter's directory id (KIP-853). A replica bumps the
//! epoch only after a majority has granted a pre-vote (KIP-996).
//!
//! There are no bytes, files, sockets or clocks here. `controller` turns the actions into file writes and requests, and
//! incoming messages into events. This crate does not change the voter set either; it obeys the one in the log.
//!
//! Reading order: [`voters`], [`log_view`] (the interface to the log), [`election`] (persistent state), [`event`],
//! [`action`], [`role`], [`quorum`] (the state machine), [`describe`].
//!
//! While a replica is a follower, or an observer without a leader, the shell runs its own fetch loop and reports the
//! responses. That loop needs no decisions, so there is no action for it.

pub mod action;
pub mod describe;
pub mod election;
pub mod event;
pub mod log_view;
pub mod quorum;
pub mod role;
pub mod voters;

pub use action::{Action, Answer, EpochStart};
pub use describe::{Description, ReplicaState};
pub use election::ElectionState;
pub use event::{EpochState, Event, FetchAnswer, FetchRequest, Refusal, VoteAnswer, VoteRequest};
pub use log_view::{Continuity, LogEnd, LogView};
pub use quorum::{Quorum, Timeouts};
pub use role::Role;
pub use voters::{Endpoint, ReplicaKey, Voter, Voters};

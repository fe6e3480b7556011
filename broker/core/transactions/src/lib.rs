//! The transaction coordinator (KIP-98, KIP-360, KIP-890). One [`Shard`] coordinates the transactional ids of one partition of
//! `__transaction_state`.
//!
//! A request is decided into the next [`Transaction`] of its id, which is appended as a record and replayed. A transaction ends in
//! two records: one that prepares the commit or abort, and one that completes it after every partition has its marker.
//!
//! Deliberately not here: the log, sending markers and the partitions' checks (`node`), authorization (`api`), and the offsets of
//! transactions (`groups`).
//!
//! Reading order: [`transaction`], [`request`], [`shard`], the decisions in `init`, `add` and `end`, [`table`], [`record`],
//! [`settings`]. `tests/scenarios` tells the protocol as scripts.

pub mod transaction;

pub mod request;
pub mod shard;

mod add;
mod end;
mod init;

pub mod record;
pub mod settings;
pub mod table;

pub use record::Record;
pub use request::{Reply, Request};
pub use settings::Settings;
pub use shard::{Ending, Host, Shard};
pub use transaction::{Outcome, Producer, State, Transaction, TransactionVersion, TransactionalId};

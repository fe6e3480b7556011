//! The transaction coordinator (KIP-98, KIP-360, KIP-890). One [`Shard`] coordinates the transactional ids of one partition of
//! `__transaction_state`.
//!
//! Deciding a request yields the next [`Transaction`] state of its id, which is appended as a record and replayed.
//! Ending a transaction takes two records: one prepares the commit or abort, and one completes it after every partition
//! has its marker.
//!
//! Deliberately not here: the log and sending markers (`coordinators`), the partitions' checks (`replicas`),
//! authorization (`api`), and the offsets of transactions (`groups`).
//!
//! Reading order: [`transaction`], [`request`], [`shard`], the decisions in `init`, `add` and `end`, [`table`],
//! [`record`], [`settings`]. `tests/scenarios` documents the protocol as scripts.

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
pub use shard::{Ending, Host, ProducerEvent, Shard};
pub use transaction::{Outcome, Producer, State, Transaction, TransactionVersion, TransactionalId};

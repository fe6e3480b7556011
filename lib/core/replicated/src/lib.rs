//! The pattern of all replicated state: a request is *decided* into records and a reply, and only the *replay* of
//! records changes state.
//!
//! One rule keeps this safe and simple. A reply that saw uncommitted state waits until the log is committed up to the
//! end that it saw, or fails with Kafka's error code at a deadline. Reads of committed state never wait. State
//! therefore never needs a rollback: when leadership is lost, it is dropped and rebuilt by replay.
//!
//! The log, its commits (`quorum`, `controller`, `coordinators`) and the meaning of records are in other crates.
//!
//! Reading order: [`machine`] (the state), [`decision`] (the result of a request), [`shards`] (a copy-on-write map for
//! such state), [`harness`] (tests the invariant).
//!
//! ```
//! use ottla_replicated::{Decision, Machine};
//! use ottla_vocabulary::Offset;
//!
//! #[derive(Default)]
//! struct Sum(i64);
//! impl Machine for Sum {
//!     type Record<'a> = i64;
//!     type Refusal = core::convert::Infallible;
//!     fn replay(&mut self, _offset: Offset, record: &i64) -> Result<(), Self::Refusal> {
//!         self.0 += record;
//!         Ok(())
//!     }
//! }
//! fn decide_add(sum: &Sum, number: i64) -> Decision<i64, i64> {
//!     Decision::new(vec![number], sum.0 + number)
//! }
//! let decision = decide_add(&Sum::default(), 7);
//! assert_eq!((decision.records, decision.reply), (vec![7], 7));
//! ```

pub mod decision;
pub mod harness;
pub mod machine;
pub mod shards;

pub use decision::Decision;
pub use machine::Machine;

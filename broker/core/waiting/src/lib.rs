//! Runtime-independent waiting: every request that cannot be answered yet is a future.
//!
//! A future waits for one of three things: a change to a shared value ([`Watched`]), a point in time, or work on a disk
//! ([`Disks`]). Time and threads come from an implementation of [`Runtime`]. The server uses tokio. Tests and the
//! simulator use [`simulation::Simulated`], which derives every scheduling decision from a seed.
//!
//! This crate knows nothing about partitions or requests, except that [`ranks`] lists the broker's locks in one place.
//!
//! Reading order: [`lock`], [`watched`], [`wake_together`], [`Due`], [`runtime`], [`blocking`], [`Team`], [`join`], `vacancies`, [`account`], [`Usage`], [`fairness`], [`Budget`], [`backlog`], [`Entropy`], [`WallClock`], [`Timer`], [`LogLimit`], [`simulation`].
//!
//! ```
//! use ottla_vocabulary::Offset;
//! use ottla_waiting::simulation::Simulated;
//! use ottla_waiting::{Rank, Watched};
//!
//! let log = Watched::new(Rank(1), "a partition", Offset(0));
//! let runtime = Simulated::new(7);
//! let committed = runtime.start(async move {
//!     log.advance(Offset(5), |_| ());
//!     log.until(Offset(4), |name, mark| (Offset(4) < mark).then_some(*name)).await
//! });
//! runtime.run();
//! assert_eq!(committed.take(), Some("a partition"));
//! ```

pub mod account;
pub mod backlog;
mod blocking;
mod budget;
mod due;
mod entropy;
pub mod fairness;
mod histogram;
pub mod join;
pub mod lock;
mod log_limit;
mod on_drop;
pub mod ranks;
pub mod runtime;
mod shelves;
pub mod simulation;
mod team;
mod timer;
mod together;
mod usage;
mod vacancies;
mod wall_clock;
pub mod watched;

pub use account::Account;
pub use blocking::{HandOver, blocking, set_hand_over};
pub use budget::{Budget, Lease};
pub use due::Due;
pub use entropy::Entropy;
pub use fairness::{Priority, Tally};
pub use histogram::Histogram;
pub use join::all;
pub use lock::{Lock, Rank};
pub use log_limit::{LogLimit, clipped};
pub use on_drop::OnDrop;
pub use runtime::{BoxFuture, Disk, Disks, Job, MaybeReady, Runtime, Work, before};
pub use shelves::{Shards, Shelves};
pub use team::Team;
pub use timer::{Timer, Timings};
pub use together::wake_together;
pub use usage::{Charge, Usage};
pub use wall_clock::WallClock;
pub use watched::{Inbox, Seen, Ticket, Watched, Woken};

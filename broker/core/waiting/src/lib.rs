//! How a broker waits, without a runtime: every request that cannot be answered yet is a future.
//!
//! A future waits for one of three things: a value that somebody else changes ([`Watched`]), a point in time, or work on
//! a disk ([`Disks`]). Time and threads belong to whoever runs the core, who implements [`Runtime`]: the server with
//! tokio, tests and the simulator with [`simulation::Simulated`], which chooses every order from a seed.
//!
//! Deliberately not here: what is waited for. Nothing in this crate knows a partition or a request.
//!
//! Reading order: [`lock`], [`watched`], [`runtime`], [`wanted`], [`account`], [`simulation`].
//!
//! ```
//! use ottla_vocabulary::Offset;
//! use ottla_waiting::simulation::Simulated;
//! use ottla_waiting::{Rank, Watched};
//!
//! let log = Watched::new(Rank(1), "a partition", Offset(0));
//! let runtime = Simulated::new(7);
//! let committed = runtime.start(async move {
//!     log.rise(Offset(5), |_| ());
//!     log.until(Offset(4), |name, mark| (Offset(4) < mark).then_some(*name)).await
//! });
//! runtime.run();
//! assert_eq!(committed.take(), Some("a partition"));
//! ```

pub mod account;
pub mod lock;
pub mod runtime;
pub mod simulation;
pub mod wanted;
pub mod watched;

pub use account::Account;
pub use lock::{Lock, Rank};
pub use runtime::{BoxFuture, Disk, Disks, Job, Runtime, Soon, Work, all, before};
pub use wanted::{Claim, Wanted};
pub use watched::{Inbox, Seen, Ticket, Watched, Woken};

//! Connects the planner to a cluster: [`observe`] reads its facts, and [`apply`] carries out a step of the planner's executor.
//! The operator and `ottla balance` both use it. All decisions are in `ottla-balance`.
//!
//! ```no_run
//! # async fn example(admin: &mut ottla_client::Admin, now: ottla_vocabulary::Timestamp) -> Result<(), ottla_client::ClientError> {
//! use ottla_administration::balancing::{apply, observe};
//! use ottla_balance::{Mode, Progress, Request, step};
//!
//! let (request, progress) = (Request::new(Mode::Full), Progress::default());
//! let observation = observe(admin).await?;
//! let step = step(&observation.world, &request, &observation.signals(), &progress, now);
//! for warning in apply(admin, &observation, &step, Some(50_000_000)).await? {
//!     println!("{warning}");
//! }
//! // Repeat with `step.progress` until `step.status` is final.
//! # Ok(())
//! # }
//! ```

mod loads;
mod observation;
mod world;

pub(crate) mod emptied;
mod steps;
pub mod throttle;

pub use observation::{Observation, observe};
pub use steps::apply;
pub(crate) use steps::start;

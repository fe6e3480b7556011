//! The parts that all screens of the console share.
//!
//! A [`Cluster`] observes one Kafka cluster for all viewers, and keeps its latest compact image. A [`Visitor`] acts as one
//! person. A [`View`] is the image, restricted to what the brokers show that person. A route takes a [`Call`] and returns
//! a [`Reply`] or a [`Problem`]; one that changes something is an [`Action`]. Deliberately not here: the routes
//! (`console/screens`), sessions (`console/program`) and the wording of findings (`console/advice`).
//!
//! Reading order: `route`, `problem`, `action`, `window`, `exact`, `phrase`; then [`image`], `view`, `visitor`,
//! `cluster`, and below them `survey` and `history`.

mod action;
mod cluster;
mod exact;
mod history;
pub mod image;
pub mod journal;
pub mod kubernetes;
mod phrase;
mod problem;
mod route;
pub mod services;
mod survey;
mod view;
mod visitor;
mod window;

pub use action::{Action, Basis, Consequence, Outcome, Preview, Refusal, Step, command};
pub use cluster::{Cluster, ClusterSettings, Connection};
pub use exact::{Exact, Time};
pub use history::Series;
pub use ottla_advice::zones::Price;
pub use ottla_advice::{Finding, Report, Severity};
pub use ottla_client::admin::delegation::Operations;
pub use ottla_client::authorization::Operation;
pub use ottla_observer::now;
pub use phrase::{Period, Zone};
pub use problem::{Problem, Tried, sentence};
pub use route::{Call, Reply, Verb};
pub use view::{Freshness, GroupLag, Traffic, View};
pub use visitor::{Visitor, WatchedGroup};
pub use window::{Page, Window};

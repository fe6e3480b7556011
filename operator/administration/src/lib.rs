//! The operator's admin client: answers a plan's questions about brokers, carries out its actions on them, and
//! reconciles topics and users with their KafkaTopic and KafkaUser resources. It also reconciles connectors, through the
//! REST API of Kafka Connect, and registers schemas.
//!
//! Deliberately not here: decisions, which `ottla-plan` makes; Kubernetes, so that plans can be carried out without it;
//! and the clock, which callers pass in.
//!
//! Reading order: [`answer`], [`execute`], [`topics`], [`users`], [`balancing`], [`balancer`], [`connect`], [`rest`], [`connectors`], [`schemas`].
//!
//! ```no_run
//! # async fn example(access: ottla_plan::Access) -> Result<(), ottla_client::ClientError> {
//! use std::sync::Arc;
//! use ottla_administration::topics::{self, Task};
//!
//! let orders = ottla_crds::raw::KafkaTopic::new("streams", "orders", serde_json::json!({"partitions": 3}));
//! let mut open = vec![Task { resource: Arc::new(orders), siblings: Vec::new() }];
//! let mut settled = Vec::new();
//! let mut admin = ottla_administration::connect(&access).await?;
//! let now = || ottla_vocabulary::Timestamp(0);
//! topics::reconcile(&mut admin, &mut None, None, &Default::default(), &mut open, &mut settled, now).await?;
//! for verdict in settled {
//!     println!("{}: {:?}", verdict.resource.name(), verdict.status);
//! }
//! # Ok(())
//! # }
//! ```

mod actions;
pub mod balancer;
pub mod balancing;
mod connection;
pub mod connectors;
mod health;
mod questions;
pub mod rest;
pub mod schemas;
pub mod topics;
pub mod users;

pub use actions::execute;
pub use connection::connect;
pub use health::HealthProbe;
pub use questions::{answer, answer_as};

//! The operator as a function: custom resources and the observed world in, a [`Plan`] out.
//!
//! Deliberately not here: any client of Kubernetes or Kafka, any clock, thread or randomness. The shell
//! (`operator/process`) observes, carries out the plan's actions in their order, and writes the statuses.
//!
//! Reading order: [`kafka`] is the whole pipeline on one page; [`document`], `validate` and [`model`] are the way in;
//! [`names`], `render` and [`inspect`] the objects; `ownership`, `difference` and [`roll`] what of them is done now,
//! `founding`, `removal`, `widen` and `narrow` where the order matters most, `reconfigure`, `relabel` and `racks` what changes without a restart;
//! `addresses` finds where clients from outside reach brokers, and `hosts` the machines of node ports; `certificates` issues what nodes need
//! to trust each other, and [`window`] says when it may be renewed;
//! `status` what is reported; [`plan`] what comes out, [`question`] what it may have to ask first, and [`progress`]
//! what becomes of it. [`topics`] is the same for one KafkaTopic, [`users`] for one KafkaUser, and [`binding`] for one KafkaAccess.
//!
//! ```
//! use ottla_plan::{Settings, World, plan_kafka};
//! let kafka = ottla_crds::Kafka::new("streams", "my-cluster", serde_json::json!({"kafka": {
//!     "replicas": 1,
//!     "listeners": [{"name": "plain", "port": 9092, "type": "internal", "tls": false}],
//!     "storage": {"type": "ephemeral"},
//! }}));
//! let plan = plan_kafka(&kafka, &[], &World::default(), &Settings::default(), Default::default());
//! assert!(plan.objects.iter().any(|object| object.key.to_string() == "StatefulSet my-cluster-kafka"));
//! assert_eq!(plan.status["conditions"][0]["reason"], "Creating");
//! ```

mod accepted;
mod access;
mod addresses;
pub mod binding;
mod certificates;
mod copies;
mod difference;
pub mod document;
mod effect;
pub mod finding;
mod fingerprint;
mod founding;
pub mod ground;
mod hosts;
pub mod inspect;
pub mod kafka;
pub mod model;
pub mod names;
mod narrow;
mod new_disks;
pub mod object;
mod orphans;
mod ownership;
pub mod placement;
pub mod plan;
pub mod progress;
mod quantity;
pub mod question;
pub mod quotas;
mod racks;
mod reconfigure;
mod relabel;
mod removal;
mod render;
pub mod roll;
mod services;
pub mod settings;
mod standing;
mod status;
pub mod topics;
mod upgrade;
pub mod users;
mod validate;
mod widen;
pub mod window;
pub mod world;

pub use access::{Access, Credentials};
pub use difference::{admitted, first_difference, is_as_wanted, with_additions};
pub use kafka::plan_kafka;
pub use object::{Object, ObjectKey, ObjectKind};
pub use plan::{Action, Plan, Wait};
pub use progress::{Failure, Progress};
pub use question::{Answer, Question};
pub use render::{Liveness, Standing, WantedNode, WantedVolume};
pub use settings::Settings;
pub use status::{REFUSED, not_ready};
pub use world::World;

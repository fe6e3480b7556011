//! The operator as a function: custom resources and the observed world in, a [`Plan`] out.
//!
//! This crate has no Kubernetes or Kafka client, clock, thread or randomness. The shell (`operator/program`) observes,
//! carries out the plan's actions in order, and writes the statuses.
//!
//! Reading order:
//!
//! - [`kafka`] is the whole pipeline on one page.
//! - [`validate`] and [`model`] read the resources. `layout`, `outdated` and [`image`] interpret those
//!   that were written for ZooKeeper, Kafka 3 or Strimzi's images.
//! - [`parts`], [`surroundings`], `render` and [`inspect`] build and check the objects.
//! - `ownership`, `difference` and `roll` decide what to apply and restart now.
//! - `evictions` holds drains to the checks of a roll, and `settling` spaces both.
//! - `failure_domains` warns of nodes that fail together, and `resizing` follows claims that grow.
//! - `founding`, `removal`, `add_volume` and `remove_volume` handle the changes whose order matters most.
//! - `lost_disks` replaces volumes that are gone, and [`upkeep`] lists the facts for healing and automatic rebalances.
//!   `absences` handles nodes that stay down, and `refused_healing` heals a cluster whose resource is refused.
//! - [`hibernation`] stops and wakes a whole cluster, and [`recovery`] brings a deleted one back from its volumes.
//! - [`cruise_control`] holds the settings for rebalances.
//! - `console` prepares a cluster for the web console.
//! - `reconfigure`, `relabel` and `racks` handle changes that need no restart.
//! - `addresses` finds the addresses for clients, and `hosts` those of machines for node ports.
//! - `guards` keeps a listener from opening wider before the brokers protect it.
//! - `certificates` issues certificates, and `ottla_model::window` decides when they may be renewed.
//! - `status` builds the statuses. [`plan`] is the output, [`question`] lists the facts that it may need first, and
//!   [`progress`] tracks its execution.
//! - [`topics`], [`users`] and [`binding`] plan for one KafkaTopic, KafkaUser and KafkaAccess.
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
pub mod adoption;
pub mod binding;
pub mod cruise_control;
pub mod difference;
mod effect;
pub mod hibernation;
pub mod image;
pub mod inspect;
pub mod kafka;
mod layout;
pub mod model;
mod outdated;
pub mod parts;
pub mod plan;
pub mod platform;
pub mod progress;
pub mod question;
pub mod quotas;
pub mod recovery;
mod render;
pub mod rules;
pub mod settings;
pub mod status;
pub mod surroundings;
mod suspended;
pub mod topics;
pub mod upkeep;
pub mod users;
pub mod validate;
pub mod world;

pub use access::{Access, Credentials};
pub use difference::{admitted, first_difference, is_up_to_date, with_additions};
pub use kafka::plan_kafka;
pub use plan::{Action, Plan, Wait};
pub use progress::{Failure, Progress};
pub use question::{Answer, Question};
pub use render::{Liveness, NodeState, WantedNode, WantedVolume};
pub use settings::Settings;
pub use status::REFUSED;
pub use world::World;

//! The operator as a function: custom resources and the observed world in, a [`Plan`] out.
//!
//! This crate has no Kubernetes or Kafka client, clock, thread or randomness. The shell (`operator/program`) observes,
//! carries out the plan's actions in order, and writes the statuses.
//!
//! Reading order:
//!
//! - [`kafka`] chooses the part that plans for a cluster: [`adoption`], [`hibernation`], `suspended` or `running`.
//! - [`validate`] reads the resources into the [`model`]. `layout`, `outdated` and [`image`] interpret those that were
//!   written for ZooKeeper, Kafka 3 or Strimzi's images.
//! - [`release`] chooses the release that the nodes run, and lists how older ones differ.
//! - `running` is the whole pipeline on one page. It calls the [`rules`].
//! - `render`, [`parts`], [`surroundings`] and [`inspect`] build and check the objects, and [`difference`] compares
//!   them with the [`world`].
//! - [`status`] builds the statuses. [`plan`] is the output, [`question`] lists the facts that it may need first, and
//!   [`progress`] tracks its execution.
//! - [`upkeep`] and [`cruise_control`] hold the facts and the settings for the balancer.
//! - [`recovery`] brings a deleted cluster back from its volumes.
//! - [`topics`], [`users`] and [`binding`] plan for one KafkaTopic, KafkaUser and KafkaAccess.
//! - [`prune`] decides whether the topics of deleted KafkaTopics wait for an approval, and [`trash`] says whether they can
//!   be restored.
//! - [`forecast`] predicts what these plans will do after a commit.
//! - [`tenancy`] holds the grants that confine those of other namespaces, and [`scrapers`] keeps tenants from metrics.
//!
//! ```
//! use ottla_plan::{Settings, World, plan_kafka};
//! let kafka = ottla_crds::raw::Kafka::new("streams", "my-cluster", serde_json::json!({"kafka": {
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
pub mod allow_list;
pub mod binding;
pub mod cruise_control;
pub mod difference;
pub mod effect;
pub mod forecast;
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
pub mod prune;
pub mod question;
pub mod quotas;
pub mod recovery;
pub mod release;
mod render;
pub mod rules;
mod running;
pub mod scrapers;
pub mod settings;
pub mod status;
pub mod surroundings;
mod suspended;
pub mod tenancy;
pub mod topics;
pub mod trash;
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
pub use render::{Liveness, NodeState, WantedNode, WantedVolume, write_properties};
pub use rules::certificates::cluster_ca::ClusterCa;
pub use settings::Settings;
pub use status::REFUSED;
pub use world::World;

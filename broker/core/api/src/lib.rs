//! One file for each Kafka API: authorize, check, ask the parts of the node, answer.
//!
//! [`Apis::handle`] takes a frame and gives an [`Answer`], at once or as a future. A file reads from top to bottom, and what
//! it is given shows who has the answer: the context alone (what the broker knows), the [`Apis`] with the parts of the node,
//! or the controller, on whose thread the request is then decided. Deliberately not here: how a part does its work (`node`),
//! reading and writing messages (`wire`), deciding what becomes of the cluster (`metadata`).
//!
//! To add an API: a file like its neighbours, a line in [`served`], a line in a table of `request`.
//!
//! Reading order: `apis` the way of a request, `request` the tables, `context` what every API is given, [`answer`] what
//! becomes of it; [`sasl`] the login before the first request; `describe_cluster` is answered from the context, `list_offsets` by
//! partitions, `group/heartbeat` by a coordinator, `create_partitions` by the controller, `fetch` waits.

pub mod answer;
pub mod audit;
pub mod authorizer;
mod context;
mod decided;
pub mod gssapi;
mod inquiry;
pub mod peer;
mod request;
mod response;
pub mod served;
mod throttle;
mod topics;
mod work;

mod acls;
mod alter_partition;
mod alter_partition_reassignments;
mod alter_replica_log_dirs;
mod api_versions;
mod apis;
mod auto_create;
pub mod configs;
mod create_partitions;
mod create_topics;
mod delegation_tokens;
mod delete_records;
mod delete_topics;
mod describe_cluster;
mod describe_log_dirs;
mod describe_producers;
mod describe_quorum;
mod describe_topic_partitions;
mod elect_leaders;
mod envelope;
mod fetch;
mod find_coordinator;
mod group;
mod list_offsets;
mod list_partition_reassignments;
mod metadata;
mod offset_for_leader_epoch;
mod produce;
mod quorum;
mod quotas;
mod registration;
pub mod sasl;
mod scram_credentials;
mod telemetry;
mod transaction;
mod unregister;
mod update_features;

pub use answer::{Answer, Close, DescriptorOf, Reply, Splice};
pub use apis::{Apis, Hooks};
pub use audit::{Audit, NoAudit};
pub use authorizer::{Authorizer, StandardAuthorizer};
pub use configs::{FixedLoggers, Loggers, Preflight, Reports};
pub use peer::{Listener, ListenerRole, Peer, Proof};
pub use produce::expects_no_answer;
pub use sasl::{PendingLogin, Session, Step};

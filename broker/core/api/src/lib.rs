//! One file per Kafka API. Each handler authorizes and validates its request, calls the node, and builds the response.
//!
//! [`Apis::handle`] takes a frame and returns an [`Answer`], immediately or as a future. A handler's arguments show
//! where the answer comes from: the request context alone, the [`Apis`] (which gives access to the node), or the
//! controller, in which case the handler runs on the controller thread. The work itself is in `replicas`,
//! `coordinators` and `controller`, message encoding in `wire`, and decisions about the cluster in `metadata`.
//!
//! To add an API, write a file like its neighbours, and add one line each to [`served`] and to a dispatch table in
//! `request`.
//!
//! Reading order: `apis` (entry point), `request` (dispatch), `context` (input of every handler), [`answer`] (output),
//! [`sasl`] (the login before the first request). Typical handlers: `describe_cluster` answers from the context,
//! `list_offsets` calls partitions, `group/heartbeat` calls a coordinator, `create_partitions` runs on the controller,
//! and `fetch` waits.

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
mod summary;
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
mod queue;
mod quorum;
mod quotas;
mod registration;
pub mod sasl;
mod scram_credentials;
mod share_state;
mod telemetry;
mod transaction;
mod unregister;
mod update_features;

pub use answer::{Answer, Close, DescriptorOf, Handled, Reply, Splice};
pub use apis::{Apis, Hooks};
pub use audit::{Audit, NoAudit};
pub use authorizer::{Authorizer, StandardAuthorizer};
pub use configs::{FixedLoggers, Loggers, Preflight, Reports};
pub use peer::{Listener, ListenerRole, Peer, Proof};
pub use produce::{expects_no_response, is_produce};
pub use sasl::{PendingLogin, Session, Step};
pub use summary::{Summary, trace_parent};

//! The lowest floor: the state, the input and the output that all handlers share. It knows no handler.

mod answer;
mod apis;
mod body;
mod charges;
mod context;
mod creations;
mod decided;
mod error_counts;
mod hooks;
mod inquiry;
mod metadata_cache;
mod peer;
mod referrals;
mod response;
mod summary;
mod trail;
mod work;

pub mod audit;
pub mod authorizer;
pub mod gssapi;
pub(crate) mod routing;
pub mod served;
pub(crate) mod topics;
pub mod zones;

pub use self::answer::{Answer, Close, Handled, Overlap, Reply, Splice, WEIGHT_MAX, WEIGHT_USUAL};
pub(crate) use self::answer::{Answered, CLIENT_BYTES_MAX, now};
pub use self::apis::Apis;
pub(crate) use self::apis::Submit;
pub(crate) use self::authorizer::{Operation, Resource};
pub(crate) use self::body::{Body, read, receive};
pub(crate) use self::charges::{Mutations, admit_fetch};
pub(crate) use self::context::{Context, OPERATIONS_OMITTED, OwnedContext, View, millis};
pub(crate) use self::decided::{ConditionalReply, Decided};
pub(crate) use self::error_counts::CountErrors;
pub use self::error_counts::ErrorCounts;
pub use self::hooks::{FixedLoggers, Hooks, Loggers, Preflight, Reports};
pub(crate) use self::inquiry::Inquiry;
pub(crate) use self::metadata_cache::MetadataKey;
pub(crate) use self::peer::is_node_client_id;
pub use self::peer::{Listener, ListenerRole, Peer, Proof};
pub(crate) use self::referrals::{Referral, Referrals};
pub(crate) use self::response::{Encoded, Failure, Head, error_fields};
pub use self::summary::{Summary, trace_parent};
pub(crate) use self::trail::{Target, Value};
pub(crate) use self::work::{Job, PartitionWork, TopicWork};

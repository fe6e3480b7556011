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
//! Reading order: `apis` (entry point), `request` (dispatch), `context` (input of every handler), `answer` (output),
//! [`sasl`] (the login before the first request). Typical handlers: `describe_cluster` answers from the context,
//! `list_offsets` calls partitions, `group/heartbeat` calls a coordinator, `create_partitions` runs on the controller,
//! and `fetch` waits.

mod call;
mod dispatch;
mod handlers;

pub use call::answer::{Answer, Close, DescriptorOf, Handled, Reply, Splice};
pub use call::apis::{Apis, Hooks};
pub use call::audit::{self, Audit, NoAudit};
pub use call::authorizer::{self, Authorizer, StandardAuthorizer};
pub use call::peer::{Listener, ListenerRole, Peer, Proof};
pub use call::summary::{Summary, trace_parent};
pub use call::{gssapi, served};
pub use handlers::configs::{FixedLoggers, Loggers, Preflight, Reports};
pub use handlers::produce::{expects_no_response, is_produce};
pub use handlers::sasl::{self, PendingLogin, Session, Step};

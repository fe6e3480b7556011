//! One file per Kafka API. Each handler authorizes and validates its request, calls the node, and builds the response.
//!
//! [`Apis::handle`] takes a frame and returns an [`Answer`], immediately or as a future. The crate has three floors. Each
//! uses only those below it, and no modules use each other in a circle; `cargo xtask tidy` checks both.
//!
//! | floor | holds |
//! |---|---|
//! | `dispatch` | the entry point and its tables; quotas, the width of requests, the external policy, and the way to the active controller |
//! | `handlers` | one file for each API, and the login before the first request ([`sasl`]) |
//! | `call` | the state, the input and the output that all handlers share |
//!
//! A handler's arguments show where the answer comes from: the request context alone, the [`Apis`] (which gives access
//! to the node), or the controller, in which case the handler runs on the controller thread. The work itself is in
//! `replicas`, `coordinators` and `controller`, message encoding in `wire`, and decisions about the cluster in `metadata`.
//!
//! To add an API, write a file in `handlers` like its neighbours. Add one line to `dispatch/refusals.rs`, and one to
//! a table in `dispatch/request.rs` or `dispatch/controller.rs`.
//!
//! Reading order: `dispatch/request`, `call/context` (input of every handler), `call/answer` (output). Typical handlers:
//! `describe_cluster` answers from the context, `list_offsets` calls partitions, `group/heartbeat` calls a coordinator,
//! `create_partitions` runs on the controller, and `fetch` waits.

mod dispatch;

mod handlers;

mod call;

pub use call::audit::{self, Audit, NoAudit};
pub use call::authorizer::{self, Authorizer, StandardAuthorizer};
pub use call::{
    Answer, Apis, Close, ErrorCounts, FixedLoggers, Handled, Hooks, Listener, ListenerRole, Loggers, Overlap, Peer,
    Preflight, Proof, Reply, Reports, Splice, Summary, WEIGHT_MAX, WEIGHT_USUAL, gssapi, served, trace_parent, zones,
};
pub use dispatch::cost::{Cost, REPORTS, has_node_client_id};
pub use dispatch::wide::{ENTRY_BYTES, Purpose};
pub use handlers::produce::{expects_no_response, is_produce};
pub use handlers::sasl::{self, PendingLogin, Session, Step};

/// The parts whose tests need more than the requests to a single node can show.
#[doc(hidden)]
pub mod internals {
    pub use crate::call::Head;
    pub use crate::call::topics::distinct_partitions;
    pub use crate::dispatch::refusals::REFUSABLE_KEYS;
    pub use crate::handlers::envelope::{client_of, is_forwarded, unwrap_response, wrap};
    pub use crate::handlers::group::list::merge_lists;
}

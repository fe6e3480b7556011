//! The entry point: a call and the state in, a response and records out. Nothing here changes the state; the shell
//! writes the records, and replay does.

use std::cell::Cell;
use std::sync::Arc;

use ottla_formats::Limits;
use ottla_schema_log::{Entry, Index, Level, Record, Schema, State};
use serde::Serialize;

use crate::quota;
use crate::request::Call;
use crate::response::{Code, Failure, MEDIA_TYPES, Response};
use crate::rights::{Guard, Rights};

/// The settings of a registry's process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// The compatibility level where the log has none.
    pub level: Level,
    /// Whether modes can be changed.
    pub mode_mutability: bool,
    /// The value of `validateFields` where the log has none.
    pub validate_fields: bool,
    /// The value of `validateNewSchemas` where the log has none.
    pub validate_new_schemas: bool,
    /// Whether to answer as Confluent's registry did up to version 8.1: an incompatible schema has the error code 409, and
    /// a version can be deleted permanently although a soft-deleted version refers to it.
    pub legacy_api: bool,
    /// True if the owner has asked for sensitive properties to be encrypted, which this registry cannot do.
    pub refuses_sensitive: bool,
    /// The id of the Kafka cluster.
    pub cluster_id: String,
    /// The id of the group that chooses the leader.
    pub group_id: String,
    /// The bounds on schemas and comparisons.
    pub limits: Limits,
    /// The memory that the subjects of one topic may take through callers who are not administrators.
    pub topic_quota_bytes: usize,
    /// The largest schema, with its references, that several calls have the memory to parse at once.
    pub small_bytes_max: usize,
    /// The largest one that the whole memory limit allows.
    pub parsed_bytes_max: usize,
    /// The largest list of schemas that several calls have the memory to build at once.
    pub small_list_bytes_max: usize,
}

/// All that a decision depends on, apart from the request.
#[derive(Clone, Copy, Debug)]
pub struct Registry<'a> {
    /// The replayed log.
    pub state: &'a State,
    /// The settings.
    pub settings: &'a Settings,
    /// Whether this replica knows a leader.
    pub has_leader: bool,
}

/// What the shell does next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Send this response.
    Respond(Response),
    /// Add the caller's access to each of these topics to the [`Rights`], and decide again.
    Ask(Vec<String>),
    /// Write the entries in order, wait until they are replayed, and then send the response. Only the leader may do this,
    /// and only if the state was that of the whole log. Other replicas forward the request. A write that ends early loses
    /// nothing that the request did not ask to delete.
    Write {
        /// The records.
        entries: Vec<Entry>,
        /// The response.
        response: Response,
    },
}

/// A call while it is being answered.
pub(crate) struct Exchange<'a> {
    pub(crate) state: &'a State,
    pub(crate) index: &'a Index<Arc<Schema>>,
    pub(crate) settings: &'a Settings,
    pub(crate) has_leader: bool,
    pub(crate) call: &'a Call,
    pub(crate) body: &'a [u8],
    pub(crate) guard: Guard<'a>,
    /// True if this call may handle large schemas and lists. Only one call at a time may.
    pub(crate) may_be_large: bool,
    /// True once the call has met one that it may not handle. Its result is then discarded.
    pub(crate) is_given_up: Cell<bool>,
}

/// A successful answer, and the records that make it true.
pub(crate) struct Reply {
    response: Response,
    records: Vec<Record>,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            level: Level::Backward,
            mode_mutability: true,
            validate_fields: false,
            validate_new_schemas: true,
            legacy_api: false,
            refuses_sensitive: false,
            cluster_id: String::new(),
            group_id: "schema-registry".to_owned(),
            limits: Limits::default(),
            // About 10,000 ordinary versions, or 1,000 contexts.
            topic_quota_bytes: 64 << 20,
            small_bytes_max: usize::MAX,
            parsed_bytes_max: usize::MAX,
            small_list_bytes_max: usize::MAX,
        }
    }
}

impl Registry<'_> {
    /// Answers a call.
    pub fn decide(&self, call: &Call, body: &[u8], rights: &Rights) -> Outcome {
        self.try_decide(call, body, rights, true).expect("a call that may be large is never given up")
    }

    /// Answers a call, unless its response is a large list, or one of its schemas is large together with its references.
    /// Parsing that can take hundreds of megabytes, so the shell lets such calls take turns.
    pub fn decide_if_small(&self, call: &Call, body: &[u8], rights: &Rights) -> Option<Outcome> {
        self.try_decide(call, body, rights, false)
    }

    fn try_decide(&self, call: &Call, body: &[u8], rights: &Rights, may_be_large: bool) -> Option<Outcome> {
        let Registry { state, settings, has_leader } = *self;
        let (index, guard, is_given_up) = (state.index(), Guard::new(rights, state), Cell::new(false));
        let exchange = Exchange { state, index, settings, has_leader, call, body, guard, may_be_large, is_given_up };
        let reply = (call.route.handler)(&exchange).and_then(|reply| {
            let has_quota = !rights.alters_cluster || call.flag("withinQuota");
            if has_quota { quota::check(&exchange, &reply.records).map(|()| reply) } else { Ok(reply) }
        });
        if exchange.is_given_up.get() {
            return None;
        }
        let reply = reply.unwrap_or_else(|failure| Response::from(failure).into());
        let topics = exchange.guard.unknown_topics();
        if !topics.is_empty() {
            return Some(Outcome::Ask(topics));
        }
        let Reply { mut response, records } = reply;
        if response.content_type == MEDIA_TYPES[0] {
            response.content_type = call.media_type;
        }
        Some(if records.is_empty() {
            Outcome::Respond(response)
        } else {
            Outcome::Write { entries: state.encode(&records), response }
        })
    }
}

impl Exchange<'_> {
    /// Gives the call up unless it may be large. Its answer is then discarded, whatever the handler makes of the failure.
    pub(crate) fn require_large_turn(&self) -> Result<(), Failure> {
        if self.may_be_large {
            return Ok(());
        }
        self.is_given_up.set(true);
        Err(Code::Overloaded.because("The call must wait for its turn"))
    }
}

impl Reply {
    pub(crate) fn json(body: &impl Serialize) -> Reply {
        Response::json(body).into()
    }

    /// Makes the reply depend on these records.
    pub(crate) fn after(self, records: impl IntoIterator<Item = Record>) -> Reply {
        Reply { records: records.into_iter().collect(), ..self }
    }
}

impl From<Response> for Reply {
    fn from(response: Response) -> Reply {
        Reply { response, records: Vec::new() }
    }
}

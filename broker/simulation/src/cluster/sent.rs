//! A client request in flight, for workloads that wait for several responses at a time.

use std::sync::{Arc, Weak};

use ottla_api::{Answer, Apis, Listener, ListenerRole, Peer};
use ottla_vocabulary::Principal;
use ottla_waiting::Runtime;
use ottla_waiting::simulation::Outcome;
use ottla_wire::{ApiKey, Message};

use super::{CORRELATION, Cluster};
use crate::asking;
use crate::model::Kept;

/// A request that a node is handling.
pub struct Sent {
    pub(super) place: usize,
    pub(super) process: Weak<Apis>,
    pub(super) answer: Outcome<Answer>,
}

impl Cluster {
    /// Sends a request to a node. Returns `None` if the node is not serving.
    pub fn send<'a, Request: Message<'a>>(&self, place: usize, request: &Request, version: i16) -> Option<Sent> {
        let frame = asking::frame(request, version, CORRELATION);
        let listener = match ApiKey::from_key(Request::KEY).is_some_and(|api| api.facts().on_broker) {
            true => Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker },
            false => Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller },
        };
        let peer = Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), Arc::new(listener));
        let apis = self.members[place].apis.as_ref().filter(|_| self.serves(place))?;
        let runtime = &self.members[place].runtime;
        let answer = runtime.start(apis.handle(Runtime::now(runtime), &peer, &frame).get());
        Some(Sent { place, process: Arc::downgrade(apis), answer })
    }
}

impl Sent {
    /// Returns `None` while the request is pending, `Some(None)` for a closed connection, and otherwise the response.
    ///
    /// # Errors
    /// If the response is malformed.
    pub fn answered(&self) -> Kept<Option<Option<Vec<u8>>>> {
        match self.answer.take() {
            Some(Answer::Reply(reply)) => asking::whole(&reply).map(Some),
            Some(_) => Ok(Some(None)),
            None => Ok(None),
        }
    }

    /// Returns whether the process that got the request has ended.
    pub(super) fn is_lost(&self, cluster: &Cluster) -> bool {
        cluster.members[self.place].apis.as_ref().is_none_or(|apis| Arc::as_ptr(apis) != self.process.as_ptr())
    }
}

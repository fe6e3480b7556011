//! Clients with an identity and connections of their own. Brokers route them by the first, and order their produces by
//! the second.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use ottla_api::{Answer, Handled, Listener, ListenerRole, Overlap, Peer, WEIGHT_MAX, is_produce};
use ottla_vocabulary::{Duration, Principal};
use ottla_waiting::{MaybeReady, Runtime};
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::{Message, MetadataRequest, MetadataResponse};

use super::{CORRELATION, Cluster, Sent};
use crate::model::Kept;
use crate::{asking, broken};

/// A client as brokers see it.
#[derive(Clone, Debug)]
pub struct Client {
    /// Its `client.id`.
    pub id: String,
    /// The name of the listener to which it connects.
    pub listener: &'static str,
    /// Its IP address.
    pub address: [u8; 4],
    /// Its user.
    pub principal: Principal,
}

/// The leader of a partition according to Metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Route {
    /// The place of that broker.
    pub place: usize,
    /// The leader epoch.
    pub epoch: i32,
}

/// Both ends of a connection. Like the server, it overlaps only the produces that allow it, and responds in order. Each
/// request has a label of type `T`, which returns with its response.
pub struct Connection<T> {
    place: usize,
    client_id: String,
    peer: Peer,
    unread: VecDeque<(T, Vec<u8>)>,
    /// The requests that the broker is handling, with their weights.
    owed: VecDeque<(T, Sent, usize)>,
    /// The last of them decides when a produce may begin.
    overlap: Overlap,
    is_closed: bool,
}

impl Client {
    /// Returns an anonymous client with this id.
    pub fn named(id: &str) -> Client {
        Client { id: id.to_owned(), listener: "PLAINTEXT", address: [127, 0, 0, 1], principal: Principal::anonymous() }
    }

    /// Returns a client whose id names a zone.
    pub fn in_zone(zone: &str) -> Client {
        Client::named(&format!("simulation,diskless_az={zone}"))
    }

    fn peer(&self, port: u16) -> Peer {
        let role = if self.listener == "CONTROLLER" { ListenerRole::Controller } else { ListenerRole::Broker };
        let listener = Listener { name: self.listener.to_owned(), role };
        Peer::new(self.principal.clone(), (self.address, port).into(), Arc::new(listener))
    }
}

impl Cluster {
    /// Opens a connection to a broker.
    pub fn connect<T>(&self, client: &Client, place: usize) -> Connection<T> {
        let port = &mut self.network.lock().client_port;
        *port = port.wrapping_add(1);
        let (client_id, peer, unread, owed) = (client.id.clone(), client.peer(*port), VecDeque::new(), VecDeque::new());
        Connection { place, client_id, peer, unread, owed, overlap: Overlap::Never, is_closed: false }
    }

    /// Like [`Cluster::ask`], on a new connection of a client.
    ///
    /// # Errors
    /// When the nodes contradict each other, or the response is malformed.
    pub fn ask_as<'a>(
        &mut self,
        client: &Client,
        place: usize,
        request: &impl Message<'a>,
        version: i16,
        millis_max: u64,
    ) -> Kept<Option<Vec<u8>>> {
        let (mut connection, end) = (self.connect(client, place), self.now.instant + Duration::from_millis(millis_max));
        connection.send(self, (), request, version);
        while self.now.instant < end {
            self.step(end)?;
            if let Some(((), response)) = connection.receive(self)? {
                return Ok(response);
            }
        }
        Ok(None)
    }

    /// Returns the leaders that a broker's Metadata names to a client, by partition. A broker that is down names none.
    ///
    /// # Errors
    /// If the response is malformed.
    pub fn routes(&self, client: &Client, asked: usize, topic: &str) -> Kept<BTreeMap<i32, Route>> {
        let member = &self.members[asked];
        let Some(apis) = member.apis.as_ref().filter(|_| member.serves() && !member.is_frozen) else {
            return Ok(BTreeMap::new());
        };
        let topics = Some(vec![MetadataRequestTopic { name: Some(topic.into()), ..Default::default() }].into());
        let request = MetadataRequest { topics, allow_auto_topic_creation: false, ..Default::default() };
        let frame = asking::frame_of(&client.id, &request, 12, CORRELATION);
        let reply = match apis.handle(Runtime::now(&member.runtime), &client.peer(0), &frame) {
            MaybeReady::Now(Answer::Reply(reply)) => reply,
            MaybeReady::Now(_) => return Ok(BTreeMap::new()),
            MaybeReady::Later(_) => broken!("node {} does not answer Metadata at once", member.id),
        };
        let response: MetadataResponse<'_> = self.read(&reply.bytes, 12)?;
        let partitions = response.topics.iter().flat_map(|topic| Vec::from_iter(&topic.partitions));
        let led = partitions.filter(|one| 0 < one.leader_id);
        Ok(led
            .map(|one| (one.partition_index, Route { place: one.leader_id as usize - 1, epoch: one.leader_epoch }))
            .collect())
    }
}

impl<T> Connection<T> {
    /// Sends a request.
    pub fn send<'a>(&mut self, cluster: &Cluster, label: T, request: &impl Message<'a>, version: i16) {
        self.unread.push_back((label, asking::frame_of(&self.client_id, request, version, CORRELATION)));
        self.begin_requests(cluster);
    }

    /// Returns the oldest request if it has ended. It has no response with acks=0, or if the connection is closed.
    ///
    /// # Errors
    /// If the response is malformed.
    pub fn receive(&mut self, cluster: &Cluster) -> Kept<Option<(T, Option<Vec<u8>>)>> {
        self.begin_requests(cluster);
        let Some((_, sent, _)) = self.owed.front() else {
            return Ok(self.unread.pop_front_if(|_| self.is_closed).map(|(label, _)| (label, None)));
        };
        let response = match sent.answer.take() {
            _ if self.is_closed => None,
            None => return Ok(None),
            Some(Answer::Reply(reply)) => asking::whole(&reply)?,
            Some(Answer::Silent { .. }) => None,
            Some(Answer::Close(_)) => {
                self.close();
                None
            }
        };
        Ok(self.owed.pop_front().map(|(label, ..)| (label, response)))
    }

    /// Returns the label of the oldest request in flight.
    pub fn oldest(&self) -> Option<&T> {
        self.owed.front().map(|(label, ..)| label).or(self.unread.front().map(|(label, _)| label))
    }

    /// Gives up on the requests in flight. Those that have begun continue.
    pub fn close(&mut self) {
        self.is_closed = true;
    }

    /// Returns whether either end has closed it.
    pub fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Returns the client's port, which identifies the connection.
    pub fn port(&self) -> u16 {
        self.peer.address.port()
    }

    fn begin_requests(&mut self, cluster: &Cluster) {
        let member = &cluster.members[self.place];
        let listens = member.serves() || (self.peer.listener.role == ListenerRole::Controller && member.apis.is_some());
        self.is_closed |= !listens || self.owed.front().is_some_and(|(_, sent, _)| sent.is_lost(cluster));
        let Some(apis) = member.apis.as_ref().filter(|_| !self.is_closed && !member.is_frozen) else { return };
        while let Some((label, frame)) = self.unread.pop_front_if(|(_, frame)| {
            let weight: usize = self.owed.iter().map(|(.., weight)| weight).sum();
            self.owed.is_empty() || (self.overlap.is_allowed() && is_produce(frame) && weight < WEIGHT_MAX)
        }) {
            let Handled { answer, overlap, weight, .. } =
                apis.handle_pipelined(Runtime::now(&member.runtime), &self.peer, &frame);
            let answer = member.runtime.start(answer.get());
            self.owed.push_back((label, Sent { place: self.place, process: Arc::downgrade(apis), answer }, weight));
            self.overlap = overlap;
        }
    }
}

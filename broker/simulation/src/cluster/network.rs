//! The simulated network between nodes. Requests and responses can be delayed, reordered or lost, and requests
//! duplicated.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_channel::oneshot;
use ottla_api::{Answer, Listener, ListenerRole, Peer};
use ottla_peers::network::{Address, Exchanged, Link, Lost, Network};
use ottla_vocabulary::{Duration, Instant, NodeId, PartitionIndex, Principal, TopicId};
use ottla_waiting::simulation::Outcome;
use ottla_waiting::{BoxFuture, Runtime};
use ottla_wire::{ApiKey, RequestHeader};
use parking_lot::Mutex;

use super::member::{Member, node_of};
use super::mutant::{Mutant, Truncations, api_of, pointers};
use super::to_controllers::ToControllers;
use super::votes::{Ballot, Votes};
use crate::asking;
use crate::model::Kept;
use crate::random::Random;
use crate::trace::Sum;

/// The state of the network, with all messages in flight.
pub(super) struct SimulatedNetwork {
    random: Random,
    packets: Vec<Packet>,
    /// Requests that a node is handling.
    asked: Vec<Asked>,
    answers: Vec<Written>,
    /// The blocked directions, as (from, to).
    cuts: BTreeSet<(i32, i32)>,
    /// The open listeners. Broker listeners open when the node serves, as in the server.
    pub(super) listening: BTreeSet<(i32, ListenerRole)>,
    /// The reply channels of lost messages. They are kept open so that the sender keeps waiting.
    lost: Vec<oneshot::Sender<Vec<u8>>>,
    pub(super) to_controllers: ToControllers,
    pub(super) faults: Faults,
    /// An extra delay for the requests of one API.
    pub(super) held_api: Option<(ApiKey, Duration)>,
    votes: Votes,
    pub(super) mutant: Option<Mutant>,
    truncations: Truncations,
    pub(super) now: Instant,
    /// A checksum over all messages, with their endpoints and times.
    pub(super) trace: Sum,
    /// The bytes of all messages, by sender and receiver.
    pub(super) bytes: BTreeMap<(i32, i32), u64>,
    /// The port of the newest connection of a client.
    pub(super) client_port: u16,
}

/// The probabilities of network faults, in percent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// A request or its response is lost.
    pub lost: u64,
    /// A request is delayed by up to a minute. Its sender may have timed out and retried by then.
    pub held: u64,
    /// A request is delivered a second time, up to a minute later.
    pub repeated: u64,
    /// Whether latency spikes are switched off, for tests that measure latency.
    pub is_steady: bool,
}

/// The maximum delay of a held or repeated request.
const HELD_MS_MAX: u64 = 60_000;

/// The sender's port in all connections to brokers.
const PORT: u16 = 40_000;

struct Packet {
    from: i32,
    port: u16,
    to: i32,
    role: ListenerRole,
    due: Instant,
    frame: Vec<u8>,
    /// `None` for a duplicate, whose response nobody waits for.
    reply: Option<oneshot::Sender<Vec<u8>>>,
}

struct Asked {
    from: i32,
    to: i32,
    api: ApiKey,
    answer: Outcome<Answer>,
    ballot: Option<Ballot>,
    /// Set for a fetch that accepts pointers or asks for removals, while a bug is planted.
    accepting: Option<RequestHeader<'static>>,
    reply: Option<oneshot::Sender<Vec<u8>>>,
}

struct Written {
    due: Instant,
    bytes: Vec<u8>,
    reply: oneshot::Sender<Vec<u8>>,
}

impl SimulatedNetwork {
    pub(super) fn new(seed: u64) -> SimulatedNetwork {
        SimulatedNetwork {
            random: Random::new(seed),
            packets: Vec::new(),
            asked: Vec::new(),
            answers: Vec::new(),
            cuts: BTreeSet::new(),
            listening: BTreeSet::new(),
            lost: Vec::new(),
            to_controllers: ToControllers::default(),
            faults: Faults::default(),
            held_api: None,
            votes: Votes::default(),
            mutant: None,
            truncations: Truncations::default(),
            now: Instant::default(),
            trace: Sum::default(),
            bytes: BTreeMap::new(),
            client_port: 0,
        }
    }

    pub(super) fn cut(&mut self, from: i32, to: i32, is_cut: bool) {
        if is_cut {
            self.cuts.insert((from, to));
        } else {
            self.cuts.remove(&(from, to));
        }
    }

    pub(super) fn heal(&mut self) {
        self.cuts.clear();
        self.faults = Faults::default();
        // Drop requests that are still held back.
        self.packets.retain(|packet| packet.due <= self.now + Duration::from_secs(1));
    }

    /// Closes the listeners and connections of a process that ended.
    pub(super) fn forget(&mut self, node: i32) {
        self.listening.retain(|(open, _)| *open != node);
        self.packets.retain(|packet| packet.from != node && packet.to != node);
        self.asked.retain(|asked| asked.from != node && asked.to != node);
    }

    /// Returns the controller that has received a node's heartbeat, and not answered it yet.
    pub(super) fn holder_of_heartbeat(&self, node: i32) -> Option<i32> {
        let is_heartbeat = |asked: &&Asked| asked.from == node && asked.api == ApiKey::BrokerHeartbeat;
        self.asked.iter().find(is_heartbeat).map(|asked| asked.to)
    }

    /// Forgets the votes of a node that got a new disk.
    pub(super) fn forget_votes(&mut self, node: i32) {
        self.votes.forget(node);
    }

    /// Returns when the next request or response is due.
    pub(super) fn next_due(&self) -> Option<Instant> {
        let packets = self.packets.iter().map(|packet| packet.due);
        packets.chain(self.answers.iter().map(|answer| answer.due)).min()
    }

    /// Draws a latency: usually a few milliseconds, sometimes up to 300.
    fn delay(&mut self) -> Duration {
        let millis = if !self.faults.is_steady && self.random.percent(5) {
            self.random.below(300)
        } else {
            self.random.below(4)
        };
        Duration::from_millis(millis)
    }

    fn note(&mut self, from: i32, to: i32, bytes: &[u8]) {
        self.trace.add(&self.now.as_millis().to_be_bytes());
        self.trace.add(&[from as u8, to as u8]);
        self.trace.add(bytes);
        *self.bytes.entry((from, to)).or_default() += bytes.len() as u64;
    }

    /// Sends a response. `bytes` includes the length prefix.
    fn answer(&mut self, (from, to): (i32, i32), mut bytes: Vec<u8>, reply: Option<oneshot::Sender<Vec<u8>>>) {
        self.note(from, to, &bytes);
        let Some(reply) = reply else { return };
        if self.loses(from, to) {
            self.lost.push(reply);
            return;
        }
        bytes.drain(..4);
        let due = self.now + self.delay();
        self.answers.push(Written { due, bytes, reply });
    }

    /// Schedules a duplicate of a request, with the configured probability.
    fn repeat(&mut self, packet: &Packet) {
        if packet.reply.is_some() && self.random.percent(self.faults.repeated) {
            let due = self.now + Duration::from_millis(self.random.below(HELD_MS_MAX));
            self.packets.push(Packet { due, frame: packet.frame.clone(), reply: None, ..*packet });
        }
    }

    /// Lets the mutant alter a request, or respond in place of its receiver.
    fn plant(&mut self, packet: &mut Packet, members: &[Member]) -> Option<Vec<u8>> {
        let sender = members.iter().find(|member| member.id == packet.from)?;
        let mutant = self.mutant?;
        if mutant == Mutant::CutToHighWatermark {
            let node = sender.apis.as_ref()?.node();
            let measure = |topic, partition| node.replicas.partition_metrics(TopicId(topic), PartitionIndex(partition));
            let high_watermark = |topic, partition| Some(measure(topic, partition)?.high_watermark.0);
            return self.truncations.answer(packet.from, &packet.frame, high_watermark);
        }
        let images = members.iter().filter_map(|member| Some(member.apis.as_ref()?.node().image()));
        let epochs = images.filter_map(|image| Some(image.cluster.broker(NodeId(packet.from))?.epoch.0));
        mutant.alter(&mut packet.frame, epochs.max());
        None
    }

    /// Lets the mutant alter the response to a fetch, or send a further request in the name of its follower.
    fn plant_in_response(&mut self, asked: &Asked, frame: &mut Vec<u8>, members: &[Member]) {
        let Some((mutant, header)) = self.mutant.zip(asked.accepting.as_ref()) else { return };
        let follower = members.iter().find(|member| member.id == asked.from);
        if let Some(frame) = follower.and_then(|follower| mutant.on_response(follower, header, frame)) {
            let (from, to, due) = (asked.from, asked.to, self.now + self.delay());
            self.packets.push(Packet { from, port: PORT, to, role: ListenerRole::Broker, due, frame, reply: None });
        }
    }

    /// The end of a connection arrives after its last request, and waits for a frozen process.
    fn deliver_closes(&mut self, members: &[Member]) {
        let is_sending = |port| self.packets.iter().any(|packet| packet.port == port && packet.reply.is_some());
        let reaches = |from, to| {
            !self.cuts.contains(&(from, to)) && !members.iter().any(|member| member.id == to && member.is_frozen)
        };
        let ended = self
            .to_controllers
            .take(|open| open.is_abandoned() && reaches(open.from, open.to) && !is_sending(open.port));
        ended.into_iter().for_each(|open| open.close(members));
    }

    fn loses(&mut self, from: i32, to: i32) -> bool {
        self.cuts.contains(&(from, to)) || self.random.percent(self.faults.lost)
    }
}

/// Delivers the requests and responses that are due.
///
/// # Errors
/// When voters contradict themselves.
pub(super) fn deliver_due(network: &Mutex<SimulatedNetwork>, members: &[Member]) -> Kept {
    let mut network = network.lock();
    let now = network.now;
    network.deliver_closes(members);
    let due: Vec<Packet> = network.packets.extract_if(.., |packet| packet.due <= now).collect();
    for packet in due {
        deliver(&mut network, members, packet)?;
    }
    for asked in std::mem::take(&mut network.asked) {
        let Some(answer) = asked.answer.take() else {
            network.asked.push(asked);
            continue;
        };
        let whole = match &answer {
            Answer::Reply(reply) => asking::whole(reply).ok().flatten(),
            Answer::Silent { .. } | Answer::Close(_) => None,
        };
        let Some(mut bytes) = whole else { continue }; // the connection is closed
        network.plant_in_response(&asked, &mut bytes, members);
        if let Some(ballot) = &asked.ballot {
            network.votes.answers(asked.to, ballot, &bytes)?;
        }
        network.answer((asked.to, asked.from), bytes, asked.reply);
    }
    network.votes.settle();
    let due: Vec<Written> = network.answers.extract_if(.., |answer| answer.due <= now).collect();
    network.lost.retain(|reply| !reply.is_canceled());
    drop(network);
    for Written { bytes, reply, .. } in due {
        let _gave_up = reply.send(bytes);
    }
    Ok(())
}

/// Delivers a request to its node.
fn deliver(network: &mut SimulatedNetwork, members: &[Member], mut packet: Packet) -> Kept {
    let (from, to) = (packet.from, packet.to);
    if network.loses(from, to) {
        network.lost.extend(packet.reply);
        return Ok(());
    }
    let Some(member) = members.iter().find(|member| member.id == to) else { return Ok(()) };
    let Some(apis) = member.apis.clone() else { return Ok(()) }; // the connection is refused
    if packet.role == ListenerRole::Broker && !member.serves() {
        network.packets.push(packet); // the socket is bound, but nobody accepts connections yet
        return Ok(());
    }
    network.note(from, to, &packet.frame);
    network.repeat(&packet);
    if let Some(answer) = network.plant(&mut packet, members) {
        network.answer((to, from), answer, packet.reply);
        return Ok(());
    }
    let ballot = Ballot::of(&packet.frame);
    if let Some(ballot) = &ballot {
        network.votes.asks(ballot)?;
    }
    let accepting = network.mutant.and_then(|_| pointers::accepting(&packet.frame));
    let api = api_of(&packet.frame);
    let (peer, frame) = (peer(from, packet.port, packet.role), packet.frame);
    let now = Runtime::now(&member.runtime);
    let answer = member.runtime.start(async move { apis.handle(now, &peer, &frame[4..]).get().await });
    network.asked.push(Asked { from, to, api, answer, ballot, accepting, reply: packet.reply });
    Ok(())
}

/// Returns the identity under which other nodes see a connection from this node.
pub(super) fn peer(from: i32, port: u16, role: ListenerRole) -> Peer {
    let name = if role == ListenerRole::Broker { "PLAINTEXT" } else { "CONTROLLER" };
    let listener = Arc::new(Listener { name: name.to_owned(), role });
    Peer::new(Principal::anonymous(), ([127, 0, 0, from as u8], port).into(), listener)
}

/// One node's access to the network.
pub(super) struct Endpoint {
    pub(super) from: i32,
    pub(super) network: Arc<Mutex<SimulatedNetwork>>,
}

impl std::fmt::Debug for Endpoint {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Endpoint").field("from", &self.from).finish_non_exhaustive()
    }
}

struct Connection {
    from: i32,
    port: u16,
    to: i32,
    role: ListenerRole,
    network: Arc<Mutex<SimulatedNetwork>>,
    /// Ends when a connection to a controller is closed.
    closed: Option<oneshot::Receiver<()>>,
}

impl Network for Endpoint {
    fn connect(&self, to: &Address) -> BoxFuture<Result<Box<dyn Link>, Lost>> {
        let Some((node, role)) = node_of(to) else {
            return Box::pin(async { Err(Lost("there is no such node".to_owned())) });
        };
        let (from, network) = (self.from, Arc::clone(&self.network));
        Box::pin(async move {
            let (is_cut, listens) = {
                let network = network.lock();
                (
                    network.cuts.contains(&(from, node)) || network.cuts.contains(&(node, from)),
                    network.listening.contains(&(node, role)),
                )
            };
            if is_cut {
                std::future::pending::<()>().await; // a blocked connection attempt hangs
            }
            if !listens {
                return Err(Lost("nobody listens there".to_owned()));
            }
            let (port, closed) =
                (role == ListenerRole::Controller).then(|| network.lock().to_controllers.connect(from, node)).unzip();
            let connection = Connection { from, port: port.unwrap_or(PORT), to: node, role, network, closed };
            Ok(Box::new(connection) as Box<dyn Link>)
        })
    }
}

impl Link for Connection {
    fn exchange(self: Box<Self>, frame: Vec<u8>) -> BoxFuture<Result<Exchanged, Lost>> {
        Box::pin(async move {
            let (reply, answer) = oneshot::channel();
            {
                let network = &mut *self.network.lock();
                let is_held = network.random.percent(network.faults.held);
                let held = if is_held { network.random.below(HELD_MS_MAX) } else { 0 };
                let held_api = network.held_api.filter(|(api, _)| *api == api_of(&frame));
                let held = Duration::from_millis(held) + held_api.map_or(Duration::ZERO, |(_, held)| held);
                let due = network.now + network.delay() + held;
                let Connection { from, port, to, role, .. } = *self;
                network.packets.push(Packet { from, port, to, role, due, frame, reply: Some(reply) });
            }
            match answer.await {
                Ok(bytes) => Ok((bytes, self as Box<dyn Link>)),
                Err(oneshot::Canceled) => Err(Lost("the connection was closed".to_owned())),
            }
        })
    }

    fn poll_closed(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.closed.as_mut().map_or(Poll::Pending, |closed| Pin::new(closed).poll(context).map(drop))
    }
}

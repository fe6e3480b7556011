//! The simulated network between nodes. Requests and responses can be delayed, reordered or lost, and requests
//! duplicated.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_channel::oneshot;
use ottla_api::{Answer, DescriptorOf, Listener, ListenerRole, Peer};
use ottla_node::network::{Address, Exchanged, Link, Lost, Network};
use ottla_vocabulary::{Duration, Instant, NodeId, PartitionIndex, Principal, TopicId};
use ottla_waiting::simulation::Outcome;
use ottla_waiting::{BoxFuture, Runtime};
use ottla_wire::ApiKey;
use parking_lot::Mutex;

use super::member::{Member, node_of};
use super::mutant::{Cuts, Mutant, api_of};
use super::votes::{Ballot, Votes};
use crate::asking;
use crate::disk::SimulatedDisk;
use crate::model::Kept;
use crate::random::Random;
use crate::trace::Sum;

/// The state of the network, with all messages in flight.
pub(super) struct Mail {
    random: Random,
    letters: Vec<Letter>,
    /// Requests that a node is handling.
    asked: Vec<Asked>,
    answers: Vec<Written>,
    /// The blocked directions, as (from, to).
    cuts: BTreeSet<(i32, i32)>,
    /// The open listeners. Broker listeners open when the node serves, as in the server.
    pub(super) listening: BTreeSet<(i32, ListenerRole)>,
    /// The reply channels of lost messages. They are kept open so that the sender keeps waiting.
    lost: Vec<oneshot::Sender<Vec<u8>>>,
    pub(super) faults: Faults,
    /// An extra delay for the requests of one API.
    pub(super) held_api: Option<(ApiKey, Duration)>,
    votes: Votes,
    pub(super) mutant: Option<Mutant>,
    truncations: Cuts,
    pub(super) now: Instant,
    /// A checksum over all messages, with their endpoints and times.
    pub(super) trace: Sum,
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
}

/// The maximum delay of a held or repeated request.
const HELD_MS_MAX: u64 = 60_000;

struct Letter {
    from: i32,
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
    answer: Outcome<Answer<DescriptorOf<SimulatedDisk>>>,
    ballot: Option<Ballot>,
    reply: Option<oneshot::Sender<Vec<u8>>>,
}

struct Written {
    due: Instant,
    bytes: Vec<u8>,
    reply: oneshot::Sender<Vec<u8>>,
}

impl Mail {
    pub(super) fn new(seed: u64) -> Mail {
        Mail {
            random: Random::new(seed),
            letters: Vec::new(),
            asked: Vec::new(),
            answers: Vec::new(),
            cuts: BTreeSet::new(),
            listening: BTreeSet::new(),
            lost: Vec::new(),
            faults: Faults::default(),
            held_api: None,
            votes: Votes::default(),
            mutant: None,
            truncations: Cuts::default(),
            now: Instant::default(),
            trace: Sum::default(),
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
        self.letters.retain(|letter| letter.due <= self.now + Duration::from_secs(1));
    }

    /// Closes the listeners and connections of a process that ended.
    pub(super) fn forget(&mut self, node: i32) {
        self.listening.retain(|(open, _)| *open != node);
        self.letters.retain(|letter| letter.from != node && letter.to != node);
        self.asked.retain(|asked| asked.from != node && asked.to != node);
    }

    /// Forgets the votes of a node that got a new disk.
    pub(super) fn forget_votes(&mut self, node: i32) {
        self.votes.forget(node);
    }

    /// Returns when the next request or response is due.
    pub(super) fn next_due(&self) -> Option<Instant> {
        let letters = self.letters.iter().map(|letter| letter.due);
        letters.chain(self.answers.iter().map(|answer| answer.due)).min()
    }

    /// Draws a latency: usually a few milliseconds, sometimes up to 300.
    fn delay(&mut self) -> Duration {
        let millis = if self.random.percent(5) { self.random.below(300) } else { self.random.below(4) };
        Duration::from_millis(millis)
    }

    fn note(&mut self, from: i32, to: i32, bytes: &[u8]) {
        self.trace.add(&self.now.as_millis().to_be_bytes());
        self.trace.add(&[from as u8, to as u8]);
        self.trace.add(bytes);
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
    fn repeat(&mut self, letter: &Letter) {
        if letter.reply.is_some() && self.random.percent(self.faults.repeated) {
            let due = self.now + Duration::from_millis(self.random.below(HELD_MS_MAX));
            let (from, to, role, frame) = (letter.from, letter.to, letter.role, letter.frame.clone());
            self.letters.push(Letter { from, to, role, due, frame, reply: None });
        }
    }

    /// Lets the mutant alter a request, or respond in place of its receiver.
    fn plant(&mut self, letter: &mut Letter, members: &[Member]) -> Option<Vec<u8>> {
        let sender = members.iter().find(|member| member.id == letter.from)?;
        let mutant = self.mutant?;
        if mutant == Mutant::CutToHighWatermark {
            let node = sender.apis.as_ref()?.node();
            let measure = |topic, partition| node.measure_partition(TopicId(topic), PartitionIndex(partition));
            let high_watermark = |topic, partition| Some(measure(topic, partition)?.high_watermark.0);
            return self.truncations.answer(letter.from, &letter.frame, high_watermark);
        }
        let images = members.iter().filter_map(|member| Some(member.apis.as_ref()?.node().image()));
        let epochs = images.filter_map(|image| Some(image.cluster.broker(NodeId(letter.from))?.epoch.0));
        mutant.alter(&mut letter.frame, epochs.max());
        None
    }

    fn loses(&mut self, from: i32, to: i32) -> bool {
        self.cuts.contains(&(from, to)) || self.random.percent(self.faults.lost)
    }
}

/// Delivers the requests and responses that are due.
///
/// # Errors
/// When voters contradict themselves.
pub(super) fn carry(mail: &Mutex<Mail>, members: &[Member]) -> Kept {
    let mut mail = mail.lock();
    let now = mail.now;
    let due: Vec<Letter> = mail.letters.extract_if(.., |letter| letter.due <= now).collect();
    for letter in due {
        deliver(&mut mail, members, letter)?;
    }
    for asked in std::mem::take(&mut mail.asked) {
        let Some(answer) = asked.answer.take() else {
            mail.asked.push(asked);
            continue;
        };
        let whole = match &answer {
            Answer::Reply(reply) => asking::whole(reply).ok().flatten(),
            Answer::Silent { .. } | Answer::Close(_) => None,
        };
        let Some(bytes) = whole else { continue }; // the connection is closed
        if let Some(ballot) = &asked.ballot {
            mail.votes.answers(asked.to, ballot, &bytes)?;
        }
        mail.answer((asked.to, asked.from), bytes, asked.reply);
    }
    mail.votes.settle();
    let due: Vec<Written> = mail.answers.extract_if(.., |answer| answer.due <= now).collect();
    mail.lost.retain(|reply| !reply.is_canceled());
    drop(mail);
    for Written { bytes, reply, .. } in due {
        let _gave_up = reply.send(bytes);
    }
    Ok(())
}

/// Delivers a request to its node.
fn deliver(mail: &mut Mail, members: &[Member], mut letter: Letter) -> Kept {
    let (from, to) = (letter.from, letter.to);
    if mail.loses(from, to) {
        mail.lost.extend(letter.reply);
        return Ok(());
    }
    let Some(member) = members.iter().find(|member| member.id == to) else { return Ok(()) };
    let Some(apis) = member.apis.clone() else { return Ok(()) }; // the connection is refused
    if letter.role == ListenerRole::Broker && !member.serves() {
        mail.letters.push(letter); // the socket is bound, but nobody accepts connections yet
        return Ok(());
    }
    mail.note(from, to, &letter.frame);
    mail.repeat(&letter);
    if let Some(answer) = mail.plant(&mut letter, members) {
        mail.answer((to, from), answer, letter.reply);
        return Ok(());
    }
    let ballot = Ballot::of(&letter.frame);
    if let Some(ballot) = &ballot {
        mail.votes.asks(ballot)?;
    }
    let (peer, frame) = (peer(from, letter.role), letter.frame);
    let now = Runtime::now(&member.runtime);
    let answer = member.runtime.start(async move { apis.handle(now, &peer, &frame[4..]).get().await });
    mail.asked.push(Asked { from, to, answer, ballot, reply: letter.reply });
    Ok(())
}

/// Returns the identity under which other nodes see a connection from this node.
pub(super) fn peer(from: i32, role: ListenerRole) -> Peer {
    let name = if role == ListenerRole::Broker { "PLAINTEXT" } else { "CONTROLLER" };
    let listener = Arc::new(Listener { name: name.to_owned(), role });
    Peer::new(Principal::anonymous(), ([127, 0, 0, from as u8], 40_000).into(), listener)
}

/// One node's access to the network.
pub(super) struct Post {
    pub(super) from: i32,
    pub(super) mail: Arc<Mutex<Mail>>,
}

impl std::fmt::Debug for Post {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Post").field("from", &self.from).finish_non_exhaustive()
    }
}

struct Way {
    from: i32,
    to: i32,
    role: ListenerRole,
    mail: Arc<Mutex<Mail>>,
}

impl Network for Post {
    fn connect(&self, to: &Address) -> BoxFuture<Result<Box<dyn Link>, Lost>> {
        let Some((node, role)) = node_of(to) else {
            return Box::pin(async { Err(Lost("there is no such node".to_owned())) });
        };
        let way = Way { from: self.from, to: node, role, mail: Arc::clone(&self.mail) };
        Box::pin(async move {
            let (is_cut, listens) = {
                let mail = way.mail.lock();
                (
                    mail.cuts.contains(&(way.from, node)) || mail.cuts.contains(&(node, way.from)),
                    mail.listening.contains(&(node, role)),
                )
            };
            if is_cut {
                std::future::pending::<()>().await; // a blocked connection attempt hangs
            }
            if listens { Ok(Box::new(way) as Box<dyn Link>) } else { Err(Lost("nobody listens there".to_owned())) }
        })
    }
}

impl Link for Way {
    fn exchange(self: Box<Self>, frame: Vec<u8>) -> BoxFuture<Result<Exchanged, Lost>> {
        Box::pin(async move {
            let (reply, answer) = oneshot::channel();
            {
                let mail = &mut *self.mail.lock();
                let is_held = mail.random.percent(mail.faults.held);
                let held = if is_held { mail.random.below(HELD_MS_MAX) } else { 0 };
                let held_api = mail.held_api.filter(|(api, _)| *api == api_of(&frame));
                let held = Duration::from_millis(held) + held_api.map_or(Duration::ZERO, |(_, held)| held);
                let due = mail.now + mail.delay() + held;
                let (from, to, role) = (self.from, self.to, self.role);
                mail.letters.push(Letter { from, to, role, due, frame, reply: Some(reply) });
            }
            match answer.await {
                Ok(bytes) => Ok((bytes, self as Box<dyn Link>)),
                Err(oneshot::Canceled) => Err(Lost("the connection was closed".to_owned())),
            }
        })
    }
}

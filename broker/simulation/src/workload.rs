//! The clients of a single node. An administrator creates topics and deletes records, producers write, consumers read,
//! and group members join and commit. Like a connection, each has one request in flight at a time.

use std::fmt;

use ottla_api::Answer;
use ottla_vocabulary::Instant;
use ottla_waiting::simulation::Outcome;

use crate::asking;
use crate::model::{Fate, Kept};
pub use crate::question::Question;
use crate::question::Write;
use crate::scenario::{Mutant, Scenario};
use crate::world::World;

/// A client.
#[derive(Debug)]
pub struct Client {
    /// Its role and state.
    pub role: Role,
    /// Its pending request.
    pub waits_for: Option<Waiting>,
    /// Whether it has made progress since the world was healed.
    pub is_served: bool,
}

/// A pending request.
#[derive(Debug)]
pub struct Waiting {
    /// Its correlation id.
    pub number: i32,
    /// The future response.
    pub answer: Outcome<Answer>,
    /// The request.
    pub question: Question,
    /// When it was sent.
    pub since: Instant,
    /// The knowledge when it was sent. Its response may be older than those that other clients got in the meantime.
    pub known: Known,
}

/// A snapshot of the model for one request's partition, and for the group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// The lower bound of the log end offset.
    pub end: i64,
    /// The lower bound of the log start offset.
    pub start_min: i64,
    /// The lower bound of the committed offset, for each partition of the model.
    pub committed: Vec<i64>,
    /// The lowest offset that other members were committing for the partition. Concurrent commits can apply in any
    /// order.
    pub committing: Option<i64>,
    /// The number of failed disk operations.
    pub refusals: usize,
    /// Whether the partition's log was open.
    pub is_open: bool,
    /// Whether a sync of that log had failed.
    pub is_failed: bool,
    /// Whether the coordinator had loaded its groups.
    pub is_coordinated: bool,
}

/// The role of a client.
#[derive(Clone, Debug)]
pub enum Role {
    /// Creates, describes and deletes topics, and deletes records.
    Administrator,
    /// Writes to one partition.
    Producer(Producer),
    /// Reads one partition.
    Consumer {
        /// The partition's index in the model.
        partition: usize,
        /// The next offset to read; `None` until the log start offset is known.
        position: Option<i64>,
    },
    /// Takes part in the group.
    Member(Member),
}

/// A producer.
#[derive(Clone, Debug)]
pub struct Producer {
    /// The partition's index in the model.
    pub partition: usize,
    /// Whether its batches have sequence numbers.
    pub is_idempotent: bool,
    /// Its producer id and next sequence number.
    pub id: Option<(i64, i32)>,
    /// A batch that must be retried until its outcome is known.
    pub again: Option<usize>,
    /// The batch that was acknowledged last.
    pub last: Option<usize>,
}

/// A member of the group.
#[derive(Clone, Debug, Default)]
pub struct Member {
    /// Its id, once it has one.
    pub id: String,
    /// Its stage in the group protocol.
    pub stage: Stage,
    /// Its generation.
    pub generation: i32,
    /// If it leads the group: the ids of all members.
    pub leads: Vec<String>,
}

/// A member's stage in the group protocol.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Stage {
    /// It looks for the coordinator.
    #[default]
    Lost,
    /// It must join.
    Joining,
    /// It must ask for its assignment.
    Syncing,
    /// It has its assignment.
    Stable,
}

/// The name of the group.
pub const GROUP: &str = "group";

impl Client {
    fn new(role: Role) -> Client {
        Client { role, waits_for: None, is_served: false }
    }
}

/// Creates the clients of a scenario.
pub fn clients(scenario: &Scenario) -> Vec<Client> {
    let partitions: usize = scenario.topics.iter().map(|topic| topic.partitions as usize).sum();
    let producer = |number: usize| Producer {
        partition: number % partitions,
        is_idempotent: number % 4 != 3,
        id: None,
        again: None,
        last: None,
    };
    let mut clients = vec![Client::new(Role::Administrator)];
    clients.extend((0..scenario.producers).map(|number| Client::new(Role::Producer(producer(number)))));
    let consumer = |number: usize| Role::Consumer { partition: number % partitions, position: None };
    clients.extend((0..scenario.consumers).map(|number| Client::new(consumer(number))));
    clients.extend((0..scenario.members).map(|_| Client::new(Role::Member(Member::default()))));
    clients
}

impl World {
    /// Sends a client's next request, unless one is pending.
    pub(crate) fn act(&mut self, client: usize) -> Kept {
        self.recheck_torn_log()?;
        if self.clients[client].waits_for.is_some() {
            return Ok(());
        }
        let question = match self.clients[client].role.clone() {
            Role::Administrator => self.administer(),
            Role::Producer(producer) => self.produce(client, producer),
            Role::Consumer { partition, position } => self.consume(partition, position),
            Role::Member(member) => self.act_as_member(member),
        };
        question.map_or(Ok(()), |question| self.ask(client, question))
    }

    fn administer(&mut self) -> Option<Question> {
        let leaving = self.model.topics.iter().position(|topic| topic.is_leaving);
        if let Some(topic) = leaving
            && self.random.percent(60)
        {
            return Some(self.delete(topic, true));
        }
        if !self.is_healed && self.random.below(1000) < self.scenario.deletions {
            let topic = self.random.index(self.model.topics.len());
            if self.model.topics[topic].exists {
                self.forget_topic(topic);
                return Some(self.delete(topic, false));
            }
        }
        let missing = self.model.topics.iter().position(|topic| !topic.exists && !topic.is_leaving);
        if let Some(topic) = missing
            && self.random.percent(60)
        {
            self.model.topics[topic].may_exist = true;
            return Some(Question::CreateTopic(self.scenario.topics[topic].clone(), topic));
        }
        if self.random.percent(70) {
            return Some(Question::Metadata);
        }
        let partition = self.random.index(self.model.partitions.len());
        let known = &self.model.partitions[partition];
        // Keep each producer's last batch, because the broker may forget a producer whose batches are all deleted.
        let mut end = known.end();
        for client in &self.clients {
            if let Role::Producer(producer) = &client.role
                && producer.partition == partition
            {
                let last = producer.last.map_or(0, |last| match known.batches[last].fate {
                    Fate::Acknowledged(base) => base,
                    _ => 0,
                });
                end = end.min(last);
            }
        }
        if !self.exists(partition) || end == 0 {
            return None;
        }
        let before = self.random.below(end as u64 + 1) as i64;
        let known = &mut self.model.partitions[partition];
        known.start_max = known.start_max.max(before);
        Some(Question::DeleteRecords { partition: self.place(partition), before })
    }

    fn delete(&self, topic: usize, is_again: bool) -> Question {
        Question::DeleteTopic { name: self.scenario.topics[topic].name.clone(), topic, is_again }
    }

    /// Resets the model and the clients of a topic that is about to be deleted.
    fn forget_topic(&mut self, topic: usize) {
        self.model.begin_deletion(topic);
        let is_of_topic = |partition: usize| self.model.partitions[partition].topic == topic;
        for client in &mut self.clients {
            match &mut client.role {
                Role::Producer(producer) if is_of_topic(producer.partition) => {
                    (producer.id, producer.again, producer.last) = (None, None, None);
                }
                Role::Consumer { partition, position } if is_of_topic(*partition) => *position = None,
                _ => {}
            }
        }
    }

    fn produce(&mut self, client: usize, mut producer: Producer) -> Option<Question> {
        let partition = producer.partition;
        if !self.exists(partition) {
            return None;
        }
        if producer.is_idempotent && producer.id.is_none() {
            return Some(Question::InitProducerId);
        }
        let write = match (producer.again, producer.last) {
            (Some(batch), _) => Write::Again(batch),
            (None, Some(last)) if producer.is_idempotent && self.random.percent(8) => Write::Again(last),
            (None, Some(_)) if producer.is_idempotent && self.random.percent(4) => Write::Gap,
            _ => Write::New,
        };
        let life = self.model.life;
        let known = &mut self.model.partitions[partition];
        let batch = match write {
            Write::Again(batch) => {
                if known.batches[batch].fate == Fate::Refused {
                    known.batches[batch].fate = Fate::Unknown;
                }
                batch
            }
            Write::New | Write::Gap => {
                let count = 1 + self.random.below(4) as i64;
                let gap = if write == Write::Gap { 1 + self.random.below(3) as i32 } else { 0 };
                known.send(count, producer.id.map(|(id, sequence)| (id, sequence + gap)), life)
            }
        };
        if write == Write::New && producer.is_idempotent {
            // Nothing else is sent until this batch's outcome is known.
            producer.again = Some(batch);
            producer.id = producer.id.map(|(id, sequence)| (id, sequence + known.batches[batch].count as i32));
            self.clients[client].role = Role::Producer(producer.clone());
        }
        let acks = match self.random.below(10) {
            0 if !producer.is_idempotent => 0,
            1..5 => 1,
            _ => -1,
        };
        let mut written_by = self.model.partitions[partition].batches[batch].written_by;
        let is_of_this_life = self.model.partitions[partition].batches[batch].life == self.model.life;
        if self.scenario.mutant == Some(Mutant::ProducersForgotten) && !is_of_this_life {
            written_by = None; // as a broker that forgot the producer would take it
        }
        let bytes = asking::batch(partition, batch, self.model.partitions[partition].batches[batch].count, written_by);
        Some(Question::Produce { partition: self.place(partition), batch, write, acks, bytes })
    }

    fn consume(&mut self, partition: usize, position: Option<i64>) -> Option<Question> {
        if !self.exists(partition) {
            return None;
        }
        let place = self.place(partition);
        match position {
            None => Some(Question::ListOffset { partition: place, is_latest: false }),
            Some(_) if self.random.percent(5) => Some(Question::ListOffset { partition: place, is_latest: true }),
            Some(offset) => {
                let wait_ms = [0, 50, 500][self.random.index(3)];
                let bytes_max = [100, 1000, 1 << 20][self.random.index(3)];
                Some(Question::Fetch { partition: place, offset, wait_ms, bytes_max })
            }
        }
    }

    fn act_as_member(&mut self, member: Member) -> Option<Question> {
        match member.stage {
            Stage::Lost => Some(Question::FindCoordinator),
            Stage::Joining => Some(Question::Join { member: member.id }),
            Stage::Syncing => {
                Some(Question::Sync { member: member.id, generation: member.generation, leads: member.leads })
            }
            Stage::Stable => {
                let partition = self.random.index(self.model.partitions.len());
                if !self.exists(partition) || self.random.percent(20) {
                    return Some(Question::Heartbeat { member: member.id, generation: member.generation });
                }
                if self.random.percent(25) {
                    let places = (0..self.model.partitions.len()).filter(|place| self.exists(*place));
                    return Some(Question::OffsetFetch(places.map(|place| self.place(place)).collect()));
                }
                let is_old = member.generation > 1 && self.random.percent(15);
                let committed = &mut self.model.committed[partition];
                let offset = committed.sent + 1;
                if !is_old {
                    committed.sent = offset;
                }
                let as_old = is_old && self.scenario.mutant != Some(Mutant::OldGenerationsCommit);
                let generation = member.generation - i32::from(as_old);
                let partition = self.place(partition);
                Some(Question::Commit { member: member.id, generation, partition, offset, is_old })
            }
        }
    }

    /// Returns whether clients may use a partition. One that may have lost records must be checked first.
    fn exists(&self, partition: usize) -> bool {
        let known = &self.model.partitions[partition];
        self.model.topics[known.topic].exists && !known.is_torn
    }

    /// Returns the identity of a partition for requests.
    pub(crate) fn place(&self, partition: usize) -> Place {
        let known = &self.model.partitions[partition];
        Place {
            number: partition,
            topic: self.scenario.topics[known.topic].name.clone(),
            index: known.index,
            incarnation: self.model.topics[known.topic].incarnation,
        }
    }
}

/// A partition as requests name it, with its index in the model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The index in the model.
    pub number: usize,
    /// The topic's name.
    pub topic: String,
    /// The partition index.
    pub index: i32,
    /// The incarnation of the topic with this name.
    pub incarnation: u32,
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.index)
    }
}

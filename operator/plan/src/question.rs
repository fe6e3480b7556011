//! Questions: facts that a rule needs and that the shell has not read yet.
//!
//! New private keys come in the same way: they are random, so the shell makes them, and a plan that is made again in the same
//! pass has the same ones.
//!
//! A rule looks facts up through an [`Inquiry`]. What the world does not know becomes a [`Question`] of the plan; the shell
//! answers it ([`World::learn`]) and plans again. A plan with open questions has no actions, so nothing is ever done on a
//! guess. A further kind of question is a variant here, a method of [`Inquiry`], and an answer in the shell.

use core::fmt;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use ottla_pki::{KeySize, PrivateKey};
use ottla_vocabulary::{NodeId, Uuid};
use serde_json::Value;

use crate::access::Access;
use crate::ground::Socket;
use crate::object::{Object, ObjectKey};
use crate::quotas::Quotas;
use crate::world::World;

/// How often a plan may be made again with new answers. Answers can lead to further questions, but only along the few steps
/// from a name to what it refers to; more rounds than this are a fault of a rule.
pub const ROUNDS_MAX: usize = 8;

/// A fact that a plan needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Question {
    /// Which object has this name, whatever its labels say?
    Object(ObjectKey),
    /// Which partitions are there, and which of their replicas are in sync?
    Partitions(Access),
    /// Which partitions are there, and which of them are moving? Unlike [`Question::Partitions`], this needs an active controller.
    Assignments(Access),
    /// Which brokers and voters has the cluster?
    Members(Access),
    /// Which replicas are in the log directories of the broker at this address?
    Directories(Access),
    /// Which quotas do users have by default?
    DefaultQuotas(Access),
    /// Which values of these settings are in force?
    Settings {
        /// The broker.
        broker: NodeId,
        /// Where it is reached.
        access: Access,
        /// The keys.
        keys: BTreeSet<String>,
    },
    /// Which value has this label of a machine?
    MachineLabel {
        /// The machine, which Kubernetes calls a node.
        machine: String,
        /// The label.
        key: String,
    },
    /// Which addresses has a machine?
    MachineAddresses(String),
    /// Which ports does the machine give to these nodes?
    Ports(BTreeSet<Socket>),
    /// Which private key is this one given? Only asked when one is about to be written.
    PrivateKey {
        /// Who gets it: a pod, or the Secret of an authority.
        holder: String,
        /// How large it is.
        size: KeySize,
    },
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// To [`Question::Object`]: the object, if there is one.
    Object(Option<Object>),
    /// To [`Question::Object`]: why the API server does not give the object away.
    Unreadable(String),
    /// To [`Question::Partitions`]: the partitions, or why the brokers gave no answer.
    Partitions(Result<Vec<ObservedPartition>, String>),
    /// To [`Question::Assignments`]: the assignments, or why the brokers gave no answer.
    Assignments(Result<Assignments, String>),
    /// To [`Question::Members`]: the members, or why the brokers gave no answer.
    Members(Result<Members, String>),
    /// To [`Question::Directories`]: the directories, or why the broker gave no answer.
    Directories(Result<Vec<ObservedDirectory>, String>),
    /// To [`Question::DefaultQuotas`]: the quotas, or why the brokers gave no answer.
    DefaultQuotas(Result<Quotas, String>),
    /// To [`Question::Settings`]: the settings that the broker knows, by key, or why it gave no answer.
    Settings(Result<BTreeMap<String, Setting>, String>),
    /// To [`Question::MachineLabel`]: its value, if there is such a label, or why the machine cannot be read.
    MachineLabel(Result<Option<String>, String>),
    /// To [`Question::MachineAddresses`]: the first address of each type, such as `InternalIP`, or why the machine cannot be read.
    MachineAddresses(Result<BTreeMap<String, String>, String>),
    /// To [`Question::Ports`]: a port for each.
    Ports(BTreeMap<Socket, u16>),
    /// To [`Question::PrivateKey`]: a new key, which nobody else has.
    PrivateKey(PrivateKey),
}

/// A partition as the brokers see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedPartition {
    /// Topic and number, such as `orders-3`.
    pub name: String,
    /// The brokers that hold a replica.
    pub replicas: Vec<NodeId>,
    /// Those whose replica is in sync.
    pub in_sync: Vec<NodeId>,
    /// `min.insync.replicas` of the topic.
    pub in_sync_min: usize,
}

impl ObservedPartition {
    /// The name of its topic.
    pub(crate) fn topic(&self) -> &str {
        self.name.rsplit_once('-').map_or(&self.name, |(topic, _)| topic)
    }
}

/// The partitions of a cluster and their moves, as one observation. A moving partition lists the replicas of both places, so it must not
/// be taken for a resting one because its move ended between two questions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignments {
    /// All partitions.
    pub partitions: Vec<ObservedPartition>,
    /// The names of those that were being reassigned just before or just after they were described.
    pub moving: BTreeSet<String>,
}

/// The nodes of a cluster as the brokers see them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The registered brokers.
    pub brokers: Vec<ObservedBroker>,
    /// The voters of the metadata quorum.
    pub voters: BTreeMap<NodeId, ObservedVoter>,
    /// The active controller, which leads the others.
    pub active: Option<NodeId>,
}

/// A registered broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedBroker {
    /// Its id.
    pub id: NodeId,
    /// Its rack.
    pub rack: Option<String>,
    /// Whether it is fenced: it is down, starting or shutting down.
    pub is_fenced: bool,
}

/// A controller that votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ObservedVoter {
    /// The directory by which it votes.
    pub directory: Uuid,
    /// Whether it has the metadata that the active one has, but for the last moments.
    pub is_caught_up: bool,
}

/// A log directory of a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedDirectory {
    /// Its path.
    pub path: String,
    /// Whether its disk has failed, so that nobody knows what lies in it.
    pub is_offline: bool,
    /// Whether it gets no new replicas.
    pub is_cordoned: bool,
    /// The size of its file system in bytes, and how much of that is free.
    pub space: Option<(u64, u64)>,
    /// The replicas that are in service here, by the names of their partitions, with their bytes.
    pub replicas: BTreeMap<String, u64>,
    /// Copies of replicas that are on their way here, with the bytes that have arrived.
    pub arriving: BTreeMap<String, u64>,
}

/// A setting as a broker has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Its value; nothing when it is not set and has no default.
    pub value: Option<String>,
    /// Whether it was changed while a broker ran, and not read from a file.
    pub is_dynamic: bool,
}

/// Looks facts up for one plan, and notes those that are missing.
pub(crate) struct Inquiry<'a> {
    /// What is known so far.
    pub(crate) world: &'a World,
    open: RefCell<BTreeSet<Question>>,
}

impl<'a> Inquiry<'a> {
    /// An inquiry without open questions.
    pub(crate) fn new(world: &'a World) -> Inquiry<'a> {
        Inquiry { world, open: RefCell::default() }
    }

    /// The object of this name, also one that carries no label of the cluster.
    pub(crate) fn object(&self, key: &ObjectKey) -> Option<&'a Value> {
        if !self.world.knows(key) {
            self.ask(Question::Object(key.clone()));
        }
        self.world.get(key)
    }

    /// The partitions of a cluster, or why they cannot be known; nothing while the question is open.
    pub(crate) fn partitions(&self, access: Access) -> Option<Result<&'a [ObservedPartition], &'a str>> {
        let question = Question::Partitions(access);
        let Some(Answer::Partitions(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_deref().map_err(String::as_str))
    }

    /// The partitions of a cluster with their moves, or why they cannot be known; nothing while the question is open.
    pub(crate) fn assignments(&self, access: Access) -> Option<Result<&'a Assignments, &'a str>> {
        let question = Question::Assignments(access);
        let Some(Answer::Assignments(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// The members of a cluster, or why they cannot be known; nothing while the question is open.
    pub(crate) fn members(&self, access: Access) -> Option<Result<&'a Members, &'a str>> {
        let question = Question::Members(access);
        let Some(Answer::Members(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// The log directories of a broker, or why they cannot be known; nothing while the question is open.
    pub(crate) fn directories(&self, access: Access) -> Option<Result<&'a [ObservedDirectory], &'a str>> {
        let question = Question::Directories(access);
        let Some(Answer::Directories(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_deref().map_err(String::as_str))
    }

    /// The default quotas of users, or why they cannot be known; nothing while the question is open.
    pub(crate) fn default_quotas(&self, access: Access) -> Option<Result<&'a Quotas, &'a str>> {
        let question = Question::DefaultQuotas(access);
        let Some(Answer::DefaultQuotas(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// The settings of a broker, or why they cannot be known; nothing while the question is open.
    pub(crate) fn settings(
        &self,
        broker: NodeId,
        access: Access,
        keys: BTreeSet<String>,
    ) -> Option<Result<&'a BTreeMap<String, Setting>, &'a str>> {
        let question = Question::Settings { broker, access, keys };
        let Some(Answer::Settings(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// The label of a machine, if it has one, or why that cannot be known; nothing while the question is open.
    pub(crate) fn machine_label(&self, machine: &str, key: &str) -> Option<Result<Option<&'a str>, &'a str>> {
        let question = Question::MachineLabel { machine: machine.to_owned(), key: key.to_owned() };
        let Some(Answer::MachineLabel(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_ref().map(Option::as_deref).map_err(String::as_str))
    }

    /// The addresses of a machine by type, or why they cannot be known; nothing while the question is open.
    pub(crate) fn machine_addresses(&self, machine: &str) -> Option<Result<&'a BTreeMap<String, String>, &'a str>> {
        let question = Question::MachineAddresses(machine.to_owned());
        let Some(Answer::MachineAddresses(answer)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Asks for ports. The answer becomes part of the ground that nodes run on.
    pub(crate) fn need_ports(&self, sockets: BTreeSet<Socket>) {
        if !sockets.is_empty() {
            self.ask(Question::Ports(sockets));
        }
    }

    /// A new private key for somebody; nothing while the question is open.
    pub(crate) fn private_key(&self, holder: &str, size: KeySize) -> Option<PrivateKey> {
        let question = Question::PrivateKey { holder: holder.to_owned(), size };
        let Some(Answer::PrivateKey(key)) = self.world.answer(&question) else {
            self.ask(question);
            return None;
        };
        Some(key.clone())
    }

    /// Takes back what was asked for new keys: nothing is going to be written.
    pub(crate) fn need_no_keys(&self) {
        self.open.borrow_mut().retain(|question| !matches!(question, Question::PrivateKey { .. }));
    }

    /// The questions that are open. Brokers are asked after all objects are read: the certificates by which they are reached may
    /// be among those.
    pub(crate) fn questions(self) -> Vec<Question> {
        let mut open = self.open.into_inner();
        if open.iter().any(|question| matches!(question, Question::Object(_))) {
            open.retain(|question| !question.is_for_brokers());
        }
        open.into_iter().collect()
    }

    fn ask(&self, question: Question) {
        self.open.borrow_mut().insert(question);
    }
}

/// Why a broker does not answer where there is none.
const SILENCE: &str = "no broker can be asked";
/// Why nothing is known of machines where there are none.
const ABSENCE: &str = "there is no Kubernetes that could be asked";

impl Question {
    fn is_for_brokers(&self) -> bool {
        matches!(
            self,
            Question::Partitions(_)
                | Question::Assignments(_)
                | Question::Members(_)
                | Question::Directories(_)
                | Question::DefaultQuotas(_)
                | Question::Settings { .. }
        )
    }

    /// The answer where nobody can be asked: there is nothing, and the brokers are silent. There are none for ports and
    /// private keys, which have to be found and made.
    pub fn unanswered(&self) -> Option<Answer> {
        match self {
            Question::Object(_) => Some(Answer::Object(None)),
            Question::Partitions(_) => Some(Answer::Partitions(Err(SILENCE.to_owned()))),
            Question::Assignments(_) => Some(Answer::Assignments(Err(SILENCE.to_owned()))),
            Question::Members(_) => Some(Answer::Members(Err(SILENCE.to_owned()))),
            Question::Directories(_) => Some(Answer::Directories(Err(SILENCE.to_owned()))),
            Question::DefaultQuotas(_) => Some(Answer::DefaultQuotas(Err(SILENCE.to_owned()))),
            Question::Settings { .. } => Some(Answer::Settings(Err(SILENCE.to_owned()))),
            Question::MachineLabel { .. } => Some(Answer::MachineLabel(Err(ABSENCE.to_owned()))),
            Question::MachineAddresses(_) => Some(Answer::MachineAddresses(Err(ABSENCE.to_owned()))),
            Question::Ports(_) | Question::PrivateKey { .. } => None,
        }
    }
}

impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Question::Object(key) => write!(f, "is there a {key}?"),
            Question::Settings { broker, access, keys } => {
                let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
                write!(f, "which values of {} has broker {broker} at {access}?", keys.join(", "))
            }
            Question::Partitions(access) => {
                write!(f, "which replicas are in sync, as the brokers at {access} see it?")
            }
            Question::Assignments(access) => write!(f, "which partitions are moving, as {access} sees it?"),
            Question::Members(access) => write!(f, "which brokers and voters are there, as {access} sees it?"),
            Question::Directories(access) => write!(f, "what lies in the log directories of {access}?"),
            Question::DefaultQuotas(access) => write!(f, "which default quotas do the brokers at {access} have?"),
            Question::MachineLabel { machine, key } => write!(f, "which {key} has node {machine}?"),
            Question::MachineAddresses(machine) => write!(f, "which addresses has node {machine}?"),
            Question::Ports(sockets) => write!(f, "which {} ports have the nodes?", sockets.len()),
            Question::PrivateKey { holder, .. } => write!(f, "which new private key has {holder}?"),
        }
    }
}

//! Questions: facts that a rule needs and that the shell has not read yet.
//!
//! New private keys are requested in the same way. They are random, so the shell generates them, and planning again in
//! the same pass uses the same keys.
//!
//! A rule looks facts up through an [`Inquiry`]. An unknown fact becomes a [`Question`] of the plan; the shell answers
//! it ([`World::learn`]) and plans again. A plan with open questions has no actions, so nothing is ever done on a
//! guess. A new kind of question needs a variant here, a method of [`Inquiry`], and an answer in the shell.

mod display;
mod health;
mod offline;

use std::borrow::Cow;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::ByteString;
use ottla_authorization::Rule;
use ottla_crds::raw::KafkaConnector;
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_pki::{KeySize, PrivateKey};
use ottla_vocabulary::{NodeId, Secret, Timestamp, Uuid};
use serde_json::Value;

pub use self::health::{Figures, Health};
pub(crate) use self::offline::is_unanswered;
use crate::access::Access;
use crate::adoption::Custody;
use crate::platform::Socket;
use crate::quotas::Quotas;
use crate::rules::client_zones::MachineNetwork;
use crate::rules::metrics::CheckedRules;
use crate::world::World;

/// The maximum number of planning rounds in one pass. Answers can lead to further questions, but only along short
/// chains of references, so more rounds indicate a bug in a rule.
pub const ROUNDS_MAX: usize = 8;

/// A fact that a plan needs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Question {
    /// The object with this key, whatever its labels.
    Object(ObjectKey),
    /// The partitions and their in-sync replicas.
    Partitions(Access),
    /// The partitions and their ongoing reassignments. Unlike [`Question::Partitions`], this needs an active
    /// controller.
    Assignments(Access),
    /// The brokers and voters of the cluster.
    Members(Access),
    /// The voters of the cluster, from whichever of these controllers is active.
    Quorum(Access),
    /// The figures for the status. A shell repeats this question between passes, and plans again if the answer changes.
    Health(Access),
    /// The log directories of the broker at this address, with their replicas.
    Directories(Access),
    /// The default quotas of users.
    DefaultQuotas(Access),
    /// The topics that use tiered storage.
    TieredTopics(Access),
    /// The topics that are described with a key.
    TopicValues(Access, &'static str),
    /// Those of some topics that have a value of their own for a key. It is answered like [`Question::TopicValues`].
    OwnValues(Access, &'static str, BTreeSet<String>),
    /// The state of one user.
    Login {
        /// Where the brokers are reached.
        access: Access,
        /// The user.
        name: &'static str,
        /// False if its ACLs are not needed.
        with_rules: bool,
    },
    /// The current values of some settings of a broker.
    Settings {
        /// The broker.
        broker: NodeId,
        /// Where it is reached.
        access: Access,
        /// The keys. An empty set asks for all keys.
        keys: BTreeSet<String>,
    },
    /// The value of a machine's label.
    MachineLabel {
        /// The machine, which Kubernetes calls a node.
        machine: String,
        /// The label.
        key: String,
    },
    /// The addresses of a machine.
    MachineAddresses(String),
    /// The zones and addresses of all machines that have this rack label.
    MachineNetworks(String),
    /// Whether this PersistentVolume is tied to a machine that no longer exists.
    MissingMachine(String),
    /// Why the StatefulSet with this uid cannot create pods, for example because a quota is exceeded.
    PodRefusals(String),
    /// Whether the operator has the permission to create objects of this kind in the namespace.
    MayCreate(ObjectKind),
    /// Which operator runs a Kafka.
    Custody {
        /// Its namespace.
        namespace: String,
        /// Its name.
        name: String,
    },
    /// The KafkaConnectors that name the planned resource.
    Connectors,
    /// The result of [`crate::rules::metrics::check_rules`] for this text. It is slow, so the shell remembers it.
    MetricsRules(String),
    /// The local ports that the machine assigns to these sockets.
    Ports(BTreeSet<Socket>),
    /// A new random password for this purpose.
    Password(String),
    /// A new private key. It is requested only when it is about to be written.
    PrivateKey {
        /// The holder: a pod, or the Secret of a CA.
        holder: String,
        /// The key size.
        size: KeySize,
    },
}

/// The answer to a [`Question`].
#[derive(Clone, Debug, PartialEq)]
pub enum Answer {
    /// To [`Question::Object`]: the object, if there is one.
    Object(Option<Object>),
    /// To [`Question::Object`]: why the object cannot be read.
    Unreadable(String),
    /// To [`Question::Partitions`]: the partitions, or why the brokers gave no answer.
    Partitions(Result<Vec<ObservedPartition>, String>),
    /// To [`Question::Assignments`]: the assignments, or why the brokers gave no answer.
    Assignments(Result<Assignments, String>),
    /// To [`Question::Members`] and [`Question::Quorum`]: the members, or why the nodes gave no answer.
    Members(Result<Members, String>),
    /// To [`Question::Health`].
    Health(Health),
    /// To [`Question::Directories`]: the directories, or why the broker gave no answer.
    Directories(Result<Vec<ObservedDirectory>, String>),
    /// To [`Question::DefaultQuotas`]: the quotas, or why the brokers gave no answer.
    DefaultQuotas(Result<Quotas, String>),
    /// To [`Question::TieredTopics`]: their names, or why the brokers gave no answer.
    TieredTopics(Result<Vec<String>, String>),
    /// To [`Question::TopicValues`]: the value for each topic, or why the brokers gave no answer.
    TopicValues(Result<BTreeMap<String, String>, String>),
    /// To [`Question::Login`]: the user, or why the brokers gave no answer.
    Login(Result<ObservedLogin, String>),
    /// To [`Question::Password`]: a newly generated password.
    Password(Secret),
    /// To [`Question::Settings`]: the settings that the broker knows, by key, or why it gave no answer.
    Settings(Result<BTreeMap<String, Setting>, String>),
    /// To [`Question::MachineLabel`]: its value, if there is such a label, or why the machine cannot be read.
    MachineLabel(Result<Option<String>, String>),
    /// To [`Question::MachineAddresses`]: the first address of each type, such as `InternalIP`, or why the machine cannot be read.
    MachineAddresses(Result<BTreeMap<String, String>, String>),
    /// To [`Question::MachineNetworks`]: the machines, or why they cannot be listed.
    MachineNetworks(Result<Vec<MachineNetwork>, String>),
    /// To [`Question::MissingMachine`]: that machine, if there is one, or why the volume or the machines cannot be read.
    MissingMachine(Result<Option<String>, String>),
    /// To [`Question::PodRefusals`]: the time and the message of the latest attempt for each pod, if that has failed.
    PodRefusals(BTreeMap<String, (Timestamp, String)>),
    /// To [`Question::MayCreate`].
    MayCreate(bool),
    /// To [`Question::Custody`]: `None` if there is no such Kafka, or the operator may not read it.
    Custody(Option<Custody>),
    /// To [`Question::Connectors`].
    Connectors(Vec<KafkaConnector>),
    /// To [`Question::MetricsRules`]: what the rules match, or why they are invalid.
    MetricsRules(Result<CheckedRules, String>),
    /// To [`Question::Ports`]: a port for each socket.
    Ports(BTreeMap<Socket, u16>),
    /// To [`Question::PrivateKey`]: a newly generated key.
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
    /// Returns the name of its topic.
    pub(crate) fn topic(&self) -> &str {
        self.name.rsplit_once('-').map_or(&self.name, |(topic, _)| topic)
    }
}

/// The partitions of a cluster and their reassignments, as one observation. A moving partition lists both its old and
/// new replicas, so it must not be mistaken for a stable one because its move ended between two questions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignments {
    /// All partitions.
    pub partitions: Vec<ObservedPartition>,
    /// The names of those that were being reassigned just before or just after they were described.
    pub moving: BTreeSet<String>,
    /// The names of those that have no leader.
    pub leaderless: BTreeSet<String>,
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
    /// The name of the metadata version, such as `4.3-IV0`. `None` for a level that this release does not know.
    pub metadata_version: Option<&'static str>,
    /// Whether the metadata version lets brokers cordon their log directories.
    pub can_cordon: bool,
    /// Whether the metadata log lists the voters.
    pub is_dynamic: bool,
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
    /// The directory id with which it votes.
    pub directory: Uuid,
    /// Whether it is caught up with the active controller, apart from a small lag.
    pub is_caught_up: bool,
}

/// A log directory of a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedDirectory {
    /// Its path.
    pub path: String,
    /// Whether its disk has failed, so that its contents are unknown.
    pub is_offline: bool,
    /// Whether it gets no new replicas.
    pub is_cordoned: bool,
    /// The total and free bytes of its file system. The trash counts as free, because brokers empty it for space.
    pub space: Option<(u64, u64)>,
    /// The current replicas, by partition name, with their sizes in bytes.
    pub replicas: BTreeMap<String, u64>,
    /// The replicas that are moving here, with the bytes copied so far.
    pub arriving: BTreeMap<String, u64>,
}

/// A user as the brokers see it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ObservedLogin {
    /// Its ACLs; `None` if they were not asked for, or the brokers keep none.
    pub rules: Option<BTreeSet<Rule>>,
    /// True if it has a password for SCRAM-SHA-512.
    pub has_password: bool,
}

/// A setting as a broker has it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Its value, or `None` if it is unset and has no default.
    pub value: Option<String>,
    /// True if the value was set at run time rather than read from a file.
    pub is_dynamic: bool,
    /// True if the value was set at run time for this broker, which overrides a cluster-wide value.
    pub is_per_broker: bool,
}

/// Looks facts up for one plan, and collects questions for the missing ones.
pub struct Inquiry<'a> {
    /// The facts known so far.
    pub world: &'a World,
    open: RefCell<BTreeSet<Question>>,
}

impl<'a> Inquiry<'a> {
    /// Creates an inquiry without open questions.
    pub fn new(world: &'a World) -> Inquiry<'a> {
        Inquiry { world, open: RefCell::default() }
    }

    /// Returns the first of these entries that a user's ConfigMap has. The error says what to do.
    pub(crate) fn config_map_entry(
        &self,
        name: &str,
        keys: &[&str],
        decode: fn(&[u8]) -> std::io::Result<Cow<'_, str>>,
    ) -> Result<String, String> {
        // An invalid name must not become part of a URL.
        if !ottla_model::names::is_valid(name) {
            return Err(format!("valueFrom.configMapKeyRef.name must name a ConfigMap (got {name:?}); correct it"));
        }
        let object = ObjectKind::ConfigMap.named(name);
        let found = self.object(&object).ok_or_else(|| match self.world.why_unreadable(&object) {
            Some(why) => format!("{object} cannot be read ({why}); allow the operator to get it"),
            None => format!("{object} does not exist; create it in the namespace of this resource"),
        })?;
        // kubectl puts a file that is not UTF-8 into `binaryData`.
        let text = keys.iter().find_map(|key| match found["data"][key].as_str() {
            Some(text) => Some(Ok(text.to_owned())),
            None => {
                let ByteString(bytes) = serde_json::from_value(found["binaryData"][key].clone()).ok()?;
                let text = decode(&bytes).map(Cow::into_owned);
                Some(text.map_err(|why| format!("the entry {key:?} of {object} is no text: {why}")))
            }
        });
        text.unwrap_or_else(|| Err(format!("{object} has no entry {:?}; add it", keys[0])))
    }

    /// Returns an object, even if it lacks the cluster's label.
    pub fn object(&self, key: &ObjectKey) -> Option<&'a Value> {
        if !self.world.knows(key) {
            self.ask(Question::Object(key.clone()));
        }
        self.world.get(key)
    }

    /// Returns the partitions of a cluster, or the error. Returns `None` while the question is open.
    pub(crate) fn partitions(&self, access: Access) -> Option<Result<&'a [ObservedPartition], &'a str>> {
        let Answer::Partitions(answer) = self.answer(Question::Partitions(access))? else { return None };
        Some(answer.as_deref().map_err(String::as_str))
    }

    /// Returns the partitions of a cluster with their reassignments, or the error. Returns `None` while the question is
    /// open.
    pub(crate) fn assignments(&self, access: Access) -> Option<Result<&'a Assignments, &'a str>> {
        let Answer::Assignments(answer) = self.answer(Question::Assignments(access))? else { return None };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Returns the members of a cluster, or the error. Returns `None` while the question is open.
    pub(crate) fn members(&self, access: Access) -> Option<Result<&'a Members, &'a str>> {
        let Answer::Members(answer) = self.answer(Question::Members(access))? else { return None };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Returns the log directories of a broker, or the error. Returns `None` while the question is open.
    pub(crate) fn directories(&self, access: Access) -> Option<Result<&'a [ObservedDirectory], &'a str>> {
        let Answer::Directories(answer) = self.answer(Question::Directories(access))? else { return None };
        Some(answer.as_deref().map_err(String::as_str))
    }

    /// Returns the default quotas of users, or the error. Returns `None` while the question is open.
    pub(crate) fn default_quotas(&self, access: Access) -> Option<Result<&'a Quotas, &'a str>> {
        let Answer::DefaultQuotas(answer) = self.answer(Question::DefaultQuotas(access))? else { return None };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Returns the state of a user, or the error. Returns `None` while the question is open.
    pub(crate) fn login(
        &self,
        access: Access,
        name: &'static str,
        with_rules: bool,
    ) -> Option<Result<&'a ObservedLogin, &'a str>> {
        let Answer::Login(answer) = self.answer(Question::Login { access, name, with_rules })? else { return None };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Returns a new password, or `None` while the question is open.
    pub(crate) fn password(&self, purpose: &str) -> Option<Secret> {
        let Answer::Password(password) = self.answer(Question::Password(purpose.to_owned()))? else { return None };
        Some(password.clone())
    }

    /// Returns settings of a broker, or the error. Returns `None` while the question is open.
    pub(crate) fn settings(
        &self,
        broker: NodeId,
        access: Access,
        keys: BTreeSet<String>,
    ) -> Option<Result<&'a BTreeMap<String, Setting>, &'a str>> {
        let Answer::Settings(answer) = self.answer(Question::Settings { broker, access, keys })? else { return None };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Returns a machine's label if it has one, or the error. Returns `None` while the question is open.
    pub(crate) fn machine_label(&self, machine: &str, key: &str) -> Option<Result<Option<&'a str>, &'a str>> {
        let Answer::MachineLabel(answer) =
            self.answer(Question::MachineLabel { machine: machine.to_owned(), key: key.to_owned() })?
        else {
            return None;
        };
        Some(answer.as_ref().map(Option::as_deref).map_err(String::as_str))
    }

    /// Returns a machine's addresses by type, or the error. Returns `None` while the question is open.
    pub(crate) fn machine_addresses(&self, machine: &str) -> Option<Result<&'a BTreeMap<String, String>, &'a str>> {
        let Answer::MachineAddresses(answer) = self.answer(Question::MachineAddresses(machine.to_owned()))? else {
            return None;
        };
        Some(answer.as_ref().map_err(String::as_str))
    }

    /// Returns the deleted machine that a volume is tied to, if any, or the error. Returns `None` while the question is
    /// open.
    pub(crate) fn missing_machine(&self, volume: &str) -> Option<Result<Option<&'a str>, &'a str>> {
        let Answer::MissingMachine(answer) = self.answer(Question::MissingMachine(volume.to_owned()))? else {
            return None;
        };
        Some(answer.as_ref().map(Option::as_deref).map_err(String::as_str))
    }

    /// Requests ports. The answer is stored in [`World::platform`].
    pub fn need_ports(&self, sockets: BTreeSet<Socket>) {
        if !sockets.is_empty() {
            self.ask(Question::Ports(sockets));
        }
    }

    /// Returns a new private key for `holder`, or `None` while the question is open.
    pub(crate) fn private_key(&self, holder: &str, size: KeySize) -> Option<PrivateKey> {
        let Answer::PrivateKey(key) = self.answer(Question::PrivateKey { holder: holder.to_owned(), size })? else {
            return None;
        };
        Some(key.clone())
    }

    /// Returns the KafkaConnectors of the planned resource; none while the question is open.
    pub fn connectors(&self) -> &'a [KafkaConnector] {
        if let Some(Answer::Connectors(connectors)) = self.answer(Question::Connectors) { connectors } else { &[] }
    }

    /// Withdraws all requests for keys, because nothing will be written.
    pub(crate) fn withdraw_key_requests(&self) {
        self.open.borrow_mut().retain(|question| !matches!(question, Question::PrivateKey { .. }));
    }

    /// Returns whether any question is open, so that the steps decided so far may be incomplete.
    pub(crate) fn has_questions(&self) -> bool {
        !self.open.borrow().is_empty()
    }

    /// Returns the open questions. Questions for brokers are deferred until all objects are read, because those may
    /// include the certificates needed to connect.
    pub fn questions(self) -> Vec<Question> {
        let mut open = self.open.into_inner();
        if open.iter().any(|question| matches!(question, Question::Object(_))) {
            open.retain(|question| !question.is_for_brokers());
        }
        open.into_iter().collect()
    }

    /// Returns the answer to a question, or `None` while it is open.
    pub fn answer(&self, question: Question) -> Option<&'a Answer> {
        let answer = self.world.answer(&question);
        if answer.is_none() {
            self.ask(question);
        }
        answer
    }

    fn ask(&self, question: Question) {
        self.open.borrow_mut().insert(question);
    }
}

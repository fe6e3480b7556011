//! Permissions follow the topic: who may read or write a topic may do the same with its subjects. The shell asks the
//! brokers; this file says which topics matter, and what their ACLs allow.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use ottla_schema_log::State;
use ottla_schema_log::subject::topic_of;

use crate::response::{Code, Failure};

/// What a caller may do with a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    /// Nothing.
    None,
    /// Kafka's operation `Read`.
    Read,
    /// Kafka's operation `Write`. It includes reading the subjects, because a producer must look up its schema.
    Write,
}

impl Access {
    /// Returns the access that the operations `Read` and `Write` on a topic give.
    pub fn of(may_read: bool, may_write: bool) -> Access {
        match (may_read, may_write) {
            (_, true) => Access::Write,
            (true, false) => Access::Read,
            (false, false) => Access::None,
        }
    }
}

/// What the shell knows about a caller's permissions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rights {
    /// Whether the caller has the operation `Alter` on the cluster, which allows everything.
    pub alters_cluster: bool,
    /// The topics that the brokers have been asked about.
    pub topics: BTreeMap<String, Access>,
}

impl Rights {
    /// The rights of every caller of a registry without login.
    pub const ALL: Rights = Rights { alters_cluster: true, topics: BTreeMap::new() };

    /// Returns the access to a subject.
    ///
    /// # Errors
    /// The topic that the brokers must be asked about first.
    pub fn access<'a>(&self, subject: &'a str) -> Result<Access, &'a str> {
        if self.alters_cluster {
            return Ok(Access::Write);
        }
        match topic_of(subject) {
            Some(topic) => self.topics.get(topic).copied().ok_or(topic),
            // Shared types and subjects named after records belong to no topic, and every consumer may need them.
            None => Ok(Access::Read),
        }
    }
}

/// Checks the permissions of one call. A topic that the [`Rights`] do not mention counts as forbidden and is noted, so
/// that the answer is discarded and the shell asks for it.
pub(crate) struct Guard<'a> {
    rights: &'a Rights,
    state: &'a State,
    unknown: RefCell<BTreeSet<String>>,
}

impl<'a> Guard<'a> {
    pub(crate) fn new(rights: &'a Rights, state: &'a State) -> Guard<'a> {
        Guard { rights, state, unknown: RefCell::default() }
    }

    pub(crate) fn unknown_topics(self) -> Vec<String> {
        self.unknown.into_inner().into_iter().collect()
    }

    pub(crate) fn may_read(&self, subject: &str) -> bool {
        Access::Read <= self.access(subject)
    }

    /// Returns whether the caller may read a schema that these versions share: it may read one of their subjects, or a
    /// schema that refers to them, which it could not use otherwise.
    pub(crate) fn may_read_schema<'b>(&'b self, versions: impl Iterator<Item = (&'b str, i32)> + Clone) -> bool {
        let is_readable = |subject: &str| self.rights.access(subject).is_ok_and(|access| Access::Read <= access);
        if self.rights.alters_cluster || versions.clone().any(|(subject, _)| is_readable(subject)) {
            return true;
        }
        let mut seen: BTreeSet<(&str, i32)> = versions.collect();
        let mut pending: Vec<(&str, i32)> = seen.iter().copied().collect();
        while let Some((subject, number)) = pending.pop() {
            if is_readable(subject) {
                return true;
            }
            pending.extend(self.state.referrers(subject, number).filter(|&referrer| seen.insert(referrer)));
        }
        let unknown = seen.into_iter().filter_map(|(subject, _)| self.rights.access(subject).err());
        self.unknown.borrow_mut().extend(unknown.map(str::to_owned));
        false
    }

    pub(crate) fn read(&self, subject: &str) -> Result<(), Failure> {
        if self.may_read(subject) { Ok(()) } else { Err(forbidden("Reading", subject, "Read or Write")) }
    }

    pub(crate) fn write(&self, subject: &str) -> Result<(), Failure> {
        if self.access(subject) == Access::Write { Ok(()) } else { Err(forbidden("Changing", subject, "Write")) }
    }

    /// Checks an action that affects more than one topic, such as "Changing a mode".
    pub(crate) fn administer(&self, action: &str) -> Result<(), Failure> {
        if self.rights.alters_cluster {
            return Ok(());
        }
        Err(Code::Forbidden.because(format!("{action} needs the operation Alter on the cluster")))
    }

    fn access(&self, subject: &str) -> Access {
        self.rights.access(subject).unwrap_or_else(|topic| {
            self.unknown.borrow_mut().insert(topic.to_owned());
            Access::None
        })
    }
}

/// Returns the failure for a schema that [`Guard::may_read_schema`] has refused. It names no subject.
pub(crate) fn forbidden_schema() -> Failure {
    let message = "Reading this schema needs the operation Read or Write on a topic that uses it";
    // The version that gives the caller access may not have been replayed yet.
    Failure { is_miss: true, ..Code::Forbidden.because(message) }
}

fn forbidden(action: &str, subject: &str, operations: &str) -> Failure {
    Code::Forbidden.because(match topic_of(subject) {
        Some(topic) => {
            format!("{action} the subject '{subject}' needs the operation {operations} on the topic {topic}")
        }
        None => {
            format!("{action} '{subject}' needs the operation Alter on the cluster, because it belongs to no topic")
        }
    })
}

//! Which questions need brokers, and the answers that stand in when nobody can be asked.

use std::collections::BTreeMap;

use super::{Answer, Health, Question};
use crate::rules::metrics;

/// The error for questions to brokers when none is available.
const SILENCE: &str = "no broker can be asked";
/// The error for questions about machines when there is no Kubernetes.
const ABSENCE: &str = "there is no Kubernetes that could be asked";

/// Returns whether a message is due to a question that nobody could be asked.
pub(crate) fn is_unanswered(message: &str) -> bool {
    message.contains(SILENCE) || message.contains(ABSENCE)
}

impl Question {
    pub(super) fn is_for_brokers(&self) -> bool {
        matches!(
            self,
            Question::Partitions(_)
                | Question::Assignments(_)
                | Question::Members(_)
                | Question::Quorum(_)
                | Question::Health(_)
                | Question::Directories(_)
                | Question::DefaultQuotas(_)
                | Question::TieredTopics(_)
                | Question::TopicValues(..)
                | Question::OwnValues(..)
                | Question::Login { .. }
                | Question::Settings { .. }
        )
    }

    /// Returns the answer to use offline: objects do not exist, and brokers do not answer. Returns `None` for ports,
    /// passwords and private keys, which must be allocated or generated.
    pub fn unanswered(&self) -> Option<Answer> {
        self.failed(SILENCE)
    }

    /// Like [`Question::unanswered`], with the reason why brokers do not answer.
    pub fn failed(&self, why: &str) -> Option<Answer> {
        match self {
            Question::Object(_) => Some(Answer::Object(None)),
            Question::Partitions(_) => Some(Answer::Partitions(Err(why.to_owned()))),
            Question::Assignments(_) => Some(Answer::Assignments(Err(why.to_owned()))),
            Question::Members(_) | Question::Quorum(_) => Some(Answer::Members(Err(why.to_owned()))),
            Question::Health(_) => Some(Answer::Health(Health::Unknown)),
            Question::Directories(_) => Some(Answer::Directories(Err(why.to_owned()))),
            Question::TieredTopics(_) => Some(Answer::TieredTopics(Err(why.to_owned()))),
            Question::TopicValues(..) | Question::OwnValues(..) => Some(Answer::TopicValues(Err(why.to_owned()))),
            Question::DefaultQuotas(_) => Some(Answer::DefaultQuotas(Err(why.to_owned()))),
            Question::Login { .. } => Some(Answer::Login(Err(why.to_owned()))),
            Question::Settings { .. } => Some(Answer::Settings(Err(why.to_owned()))),
            Question::MachineLabel { .. } => Some(Answer::MachineLabel(Err(ABSENCE.to_owned()))),
            Question::MachineAddresses(_) => Some(Answer::MachineAddresses(Err(ABSENCE.to_owned()))),
            Question::MachineNetworks(_) => Some(Answer::MachineNetworks(Err(ABSENCE.to_owned()))),
            Question::MissingMachine(_) => Some(Answer::MissingMachine(Err(ABSENCE.to_owned()))),
            Question::PodRefusals(_) => Some(Answer::PodRefusals(BTreeMap::new())),
            Question::MayCreate(_) => Some(Answer::MayCreate(true)),
            Question::Custody { .. } => Some(Answer::Custody(None)),
            Question::Connectors => Some(Answer::Connectors(Vec::new())),
            Question::MetricsRules(text) => Some(Answer::MetricsRules(metrics::check_rules(text))),
            Question::Ports(_) | Question::Password(_) | Question::PrivateKey { .. } => None,
        }
    }
}

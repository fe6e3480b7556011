//! The text of a question, for logs and dry runs.

use core::fmt;

use super::Question;

impl fmt::Display for Question {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Question::Object(key) => write!(f, "is there a {key}?"),
            Question::Settings { broker, access, keys } if keys.is_empty() => {
                write!(f, "which settings does broker {broker} at {access} have?")
            }
            Question::Settings { broker, access, keys } => {
                let keys: Vec<&str> = keys.iter().map(String::as_str).collect();
                write!(f, "what are the values of {} on broker {broker} at {access}?", keys.join(", "))
            }
            Question::Partitions(access) => {
                write!(f, "which replicas are in sync, as the brokers at {access} see it?")
            }
            Question::Assignments(access) => write!(f, "which partitions are moving, as {access} sees it?"),
            Question::Members(access) => write!(f, "which brokers and voters exist, as {access} sees it?"),
            Question::Quorum(access) => write!(f, "which voters are caught up, as the controllers at {access} see it?"),
            Question::Health(access) => write!(f, "how healthy is the cluster, as {access} sees it?"),
            Question::MetricsRules(_) => f.write_str("which metrics do the rules of metricsConfig match?"),
            Question::Directories(access) => write!(f, "which replicas are in the log directories of {access}?"),
            Question::DefaultQuotas(access) => write!(f, "which default quotas do the brokers at {access} have?"),
            Question::TieredTopics(access) => write!(f, "which topics are tiered, as {access} sees it?"),
            Question::TopicValues(access, key) | Question::OwnValues(access, key, _) => {
                write!(f, "which topics have {key}, as {access} sees it?")
            }
            Question::Login { access, name, .. } => write!(f, "which rights does {name} have, as {access} sees it?"),
            Question::Password(purpose) => write!(f, "which new password is there for {purpose}?"),
            Question::MachineLabel { machine, key } => write!(f, "what is the label {key} of node {machine}?"),
            Question::MachineNetworks(key) => write!(f, "which addresses do the nodes with the label {key} have?"),
            Question::MachineAddresses(machine) => write!(f, "what are the addresses of node {machine}?"),
            Question::MissingMachine(volume) => write!(f, "is volume {volume} tied to a node that is gone?"),
            Question::PodRefusals(uid) => {
                write!(f, "which pods has the StatefulSet with the uid {uid} failed to create?")
            }
            Question::MayCreate(kind) => write!(f, "may the operator create a {}?", kind.name()),
            Question::Connectors => write!(f, "which KafkaConnectors are there?"),
            Question::Custody { namespace, name } => write!(f, "which operator runs Kafka {namespace}/{name}?"),
            Question::Ports(sockets) => write!(f, "which {} ports do the nodes get?", sockets.len()),
            Question::PrivateKey { holder, .. } => write!(f, "which new private key does {holder} get?"),
        }
    }
}

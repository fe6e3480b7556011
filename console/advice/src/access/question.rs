//! A question about access, and the rights that a client needs for each task.

use std::net::IpAddr;

use ottla_authorization::Operation::{
    self, Alter, AlterConfigs, Create, Delete, Describe, IdempotentWrite, Read, Write,
};
use ottla_authorization::{Pattern, PatternType, Resource};

use super::literal;

/// A question about who may do what.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question<'a> {
    /// The principal, such as `User:billing`. The wildcard asks who may.
    pub principal: String,
    /// The client's address; `None` asks about all.
    pub address: Option<IpAddr>,
    /// The task; `None` asks for all rights of the principal.
    pub task: Option<Task<'a>>,
}

/// Something that a client wants to do. The first name is always the topic's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Task<'a> {
    /// Reads a topic, as a member of this group or without one.
    Consume(&'a str, Option<&'a str>),
    /// Writes to a topic, with this transactional id or without one.
    Produce(&'a str, Option<&'a str>),
    /// Creates a topic.
    Create(&'a str),
    /// Deletes a topic.
    Delete(&'a str),
    /// Changes a topic's settings.
    Configure(&'a str),
    /// Adds or removes rules.
    ChangeRules,
}

/// Rights of which a client needs one. A pattern of the type `Any` stands for at least one resource.
pub(super) type Need = Vec<(Operation, Pattern)>;

impl Task<'_> {
    /// Returns the task in words, such as "consume topic orders in group billing".
    pub(super) fn text(self) -> String {
        match self {
            Task::Consume(topic, Some(group)) => format!("consume topic {topic} in group {group}"),
            Task::Consume(topic, None) => format!("read topic {topic} without a group"),
            Task::Produce(topic, Some(id)) => format!("produce to topic {topic} with transactional id {id}"),
            Task::Produce(topic, None) => format!("produce to topic {topic}"),
            Task::Create(topic) => format!("create topic {topic}"),
            Task::Delete(topic) => format!("delete topic {topic}"),
            Task::Configure(topic) => format!("change the settings of topic {topic}"),
            Task::ChangeRules => "change the rules".to_owned(),
        }
    }

    /// Returns all that the brokers check when a client does this.
    pub(super) fn needs(self) -> Vec<Need> {
        let right = |operation, resource| (operation, literal(resource));
        // A client first looks up the leader or the coordinator, which takes Describe.
        let using = |operation, resource| [Describe, operation].map(|one| vec![right(one, resource)]);
        let or_cluster = |own, topic, wide| vec![right(own, Resource::Topic(topic)), right(wide, Resource::Cluster)];
        match self {
            Task::Consume(topic, group) => {
                let resources = [Resource::Topic(topic)].into_iter().chain(group.map(Resource::Group));
                resources.flat_map(|resource| using(Read, resource)).collect()
            }
            Task::Produce(topic, Some(id)) => {
                [using(Write, Resource::Topic(topic)), using(Write, Resource::TransactionalId(id))].concat()
            }
            Task::Produce(topic, None) => {
                // Producers are idempotent by default, so they ask for a producer id.
                let mut producer_id = or_cluster(Write, topic, IdempotentWrite);
                producer_id[0].1.pattern_type = PatternType::Any;
                using(Write, Resource::Topic(topic)).into_iter().chain([producer_id]).collect()
            }
            Task::Create(topic) => vec![or_cluster(Create, topic, Create)],
            Task::Delete(topic) => vec![or_cluster(Describe, topic, Delete), or_cluster(Delete, topic, Delete)],
            Task::Configure(topic) => vec![vec![right(AlterConfigs, Resource::Topic(topic))]],
            Task::ChangeRules => vec![vec![right(Alter, Resource::Cluster)]],
        }
    }
}

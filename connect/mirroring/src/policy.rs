//! MirrorMaker's two replication policies: what a topic is called on the target, and which topics are never mirrored.

/// The name of the heartbeats topic.
pub const HEARTBEATS_TOPIC: &str = "heartbeats";
/// The start of the name of every runs topic.
const RUNS_PREFIX: &str = "mm2-offset-runs";

/// Returns whether a topic has the runs of any mirror.
fn is_runs_topic(topic: &str) -> bool {
    topic.starts_with(RUNS_PREFIX) && topic.ends_with("internal")
}

/// `DefaultReplicationPolicy` or `IdentityReplicationPolicy`, for one pair of clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// The alias of the source cluster.
    pub source: String,
    /// The alias of the target cluster.
    pub target: String,
    /// Whether this is the identity policy, which renames only heartbeats and so cannot detect other cycles.
    pub keeps_names: bool,
    /// Whether the identity policy renames every topic that ends in `heartbeats`, as MirrorMaker's does.
    pub renames_heartbeats: bool,
    /// The text between an alias and a topic's name.
    pub separator: String,
    /// The separator in the names of internal topics.
    pub internal_separator: String,
    /// The alias of the cluster that applications fail back to, if an opposite mirror may copy the same topics.
    pub home: Option<String>,
}

impl Policy {
    /// Returns the name of a source topic on the target.
    pub fn remote_topic(&self, topic: &str) -> String {
        if let Some(original) = self.original(topic) {
            return original.to_owned();
        }
        if self.is_renamed(topic) { format!("{}{}{topic}", self.source, self.separator) } else { topic.to_owned() }
    }

    /// Returns whether the mirror takes part in a [failback](crate::failback).
    pub fn fails_back(&self) -> bool {
        self.home.is_some()
    }

    /// Returns the target's topic that a source topic is the copy of, if a failback returns its records and offsets there.
    pub fn original<'a>(&self, topic: &'a str) -> Option<&'a str> {
        let home = self.home.as_ref()?;
        if self.keeps_names {
            return (*home == self.target && !self.is_renamed(topic)).then_some(topic);
        }
        let original = topic.strip_prefix(&self.target)?.strip_prefix(&self.separator)?;
        (!original.is_empty() && !self.is_heartbeats(topic) && !self.is_internal(original)).then_some(original)
    }

    /// Returns whether a source topic has passed through the target cluster, and no failback returns it.
    pub fn is_cycle(&self, topic: &str) -> bool {
        if !self.is_renamed(topic) {
            return self.source == self.target;
        }
        self.original(topic).is_none() && self.hops(topic).any(|(alias, _)| alias == self.target)
    }

    /// Returns whether a topic is the heartbeats topic or a copy of one.
    pub fn is_heartbeats(&self, topic: &str) -> bool {
        self.hops(topic).last().map_or(topic, |(_, original)| original) == HEARTBEATS_TOPIC
    }

    /// Returns whether a topic belongs to Kafka or to a mirror.
    pub fn is_internal(&self, topic: &str) -> bool {
        let separator = &self.internal_separator;
        let is_ours = topic.starts_with("mm2") && topic.ends_with(&format!("{separator}internal"));
        let is_checkpoints = topic.ends_with(&format!("{separator}checkpoints{separator}internal"));
        topic.starts_with("__") || topic.starts_with('.') || is_ours || is_checkpoints
    }

    /// Returns the name of the offset syncs topic on one cluster, given the alias of the other.
    pub fn syncs_topic(&self, other: &str) -> String {
        format!("mm2-offset-syncs{0}{other}{0}internal", self.internal_separator)
    }

    /// Returns the name of the runs topic on the target. Its form makes both runtimes treat it as internal.
    pub fn runs_topic(&self) -> String {
        self.runs_topic_of(&self.source)
    }

    /// Returns the name of the opposite mirror's runs topic, which is on the source.
    pub fn opposite_runs_topic(&self) -> String {
        self.runs_topic_of(&self.target)
    }

    /// Returns whether a topic of the target has the runs of a source with another alias.
    pub fn is_other_runs_topic(&self, topic: &str) -> bool {
        is_runs_topic(topic) && topic != self.runs_topic()
    }

    /// Returns the name of the checkpoints topic on the target.
    pub fn checkpoints_topic(&self) -> String {
        format!("{1}{0}checkpoints{0}internal", self.internal_separator, self.source)
    }

    fn runs_topic_of(&self, alias: &str) -> String {
        format!("{RUNS_PREFIX}{0}{alias}{0}internal", self.internal_separator)
    }

    fn is_renamed(&self, topic: &str) -> bool {
        !self.keeps_names || (self.renames_heartbeats && topic.ends_with(HEARTBEATS_TOPIC))
    }

    /// Iterates over the clusters that a topic came from, the nearest first, each with the topic's name there.
    fn hops<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        let split = move |name: &'a str| {
            let hop = name.split_once(self.separator.as_str());
            hop.filter(|(_, rest)| !self.separator.is_empty() && !rest.is_empty())
        };
        std::iter::successors(split(topic), move |(_, rest)| split(rest))
    }
}

//! MirrorMaker's two replication policies: what a topic is called on the target, and which topics are never mirrored.

/// The name of the heartbeats topic.
pub const HEARTBEATS_TOPIC: &str = "heartbeats";
/// The start of the name of every runs topic.
const RUNS_PREFIX: &str = "mm2-offset-runs";

/// `DefaultReplicationPolicy` or `IdentityReplicationPolicy`, for one pair of clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Policy {
    /// The alias of the source cluster.
    pub source: String,
    /// The alias of the target cluster.
    pub target: String,
    /// Whether this is the identity policy, which renames only heartbeats and so cannot detect other cycles.
    pub keeps_names: bool,
    /// The text between an alias and a topic's name.
    pub separator: String,
    /// The separator in the names of internal topics.
    pub internal_separator: String,
}

impl Policy {
    /// Returns the name of a source topic on the target.
    pub fn remote_topic(&self, topic: &str) -> String {
        if self.is_renamed(topic) { format!("{}{}{topic}", self.source, self.separator) } else { topic.to_owned() }
    }

    /// Returns whether a source topic has passed through the target cluster.
    pub fn is_cycle(&self, topic: &str) -> bool {
        if !self.is_renamed(topic) {
            return self.source == self.target;
        }
        self.hops(topic).any(|(alias, _)| alias == self.target)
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
        format!("{RUNS_PREFIX}{0}{1}{0}internal", self.internal_separator, self.source)
    }

    /// Returns whether a topic of the target has the runs of a source with another alias.
    pub fn is_other_runs_topic(&self, topic: &str) -> bool {
        topic.starts_with(RUNS_PREFIX) && topic.ends_with("internal") && topic != self.runs_topic()
    }

    /// Returns the name of the checkpoints topic on the target.
    pub fn checkpoints_topic(&self) -> String {
        format!("{1}{0}checkpoints{0}internal", self.internal_separator, self.source)
    }

    fn is_renamed(&self, topic: &str) -> bool {
        !self.keeps_names || topic.ends_with(HEARTBEATS_TOPIC)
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

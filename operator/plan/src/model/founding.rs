//! How the nodes of a cluster find, or create, its metadata log.

/// The state of the creation of a cluster's metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Founding {
    /// Whether the founder may start a new metadata log.
    pub is_allowed: bool,
    /// Whether the founder is the only controller and has no disk, so that each of its pods starts a new log.
    pub is_alone: bool,
    /// Whether the other nodes of the founder's pool must stop, because they would read its permission too.
    pub must_run_alone: bool,
    /// Whether the founder's whole pool must stop before the founding, because an earlier Kafka has left it running.
    pub must_stop: bool,
    /// The name of the pod that may start a log.
    pub founder: String,
    /// The uid of the claim on which the log was started or, without claims, the uids of the pods that have the log.
    pub founded_on: Option<String>,
    /// Whether the metadata log comes from Strimzi and lists no voters. The founder's configuration lists the voter
    /// then.
    pub has_static_voter: bool,
    /// The `controller.quorum.voters` of a cluster that is being adopted.
    pub inherited_voters: Option<String>,
    /// Whether those voters must stay out of the metadata log, because the cluster may return to Strimzi.
    pub stays_static: bool,
    /// The uid of a founder pod that started without the permission to found, and must be replaced.
    pub outdated: Option<String>,
}

impl Founding {
    /// Returns whether the nodes will start on a new metadata log.
    pub fn is_due(&self) -> bool {
        self.is_allowed || self.must_stop
    }
}

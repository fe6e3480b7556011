//! The results of validation: refusals, which stop the plan; warnings, which do not; and notes, which need no action.
//! Each names the field by its path, so that users can fix it without reading our source.

use core::fmt;

use ottla_crds::Path;

/// The reason of a condition. The names are Strimzi's where it has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// The resource violates its schema or a rule.
    InvalidResource,
    /// The resource is valid, but uses a feature that this version does not support yet.
    NotSupported,
    /// A referenced resource does not exist, is not ready, or may not be used.
    MissingResource,
    /// A tenant asks for more than the owner of the cluster has granted.
    NotGranted,
    /// An object with a name that the operator needs belongs to someone else.
    ForeignObject,
    /// The resources do not fit the volumes that an earlier cluster of this name has left.
    EarlierVolumes,
    /// The controllers form more than one quorum.
    SeveralQuorums,
    /// A field of the resource has no effect.
    UnsupportedFields,
    /// A field does not exist in any version of the resource.
    UnknownFields,
    /// A declared listener is not opened.
    ListenerNotOpened,
    /// An open listener does not fully match its spec.
    ListenerIncomplete,
    /// The configuration has keys that the operator sets itself.
    ForbiddenConfiguration,
    /// The configuration has keys that brokers do not know or do not act on.
    Configuration,
    /// A storage change is impossible, or the storage can lose data.
    KafkaStorage,
    /// The Kafka version is unknown.
    KafkaVersion,
    /// The metadata version differs from the one that clusters are created with.
    KafkaMetadataVersion,
    /// An annotation has an invalid value.
    InvalidAnnotation,
    /// A webhook or policy mutates an object.
    ChangedOnAdmission,
    /// A certificate authority cannot be used.
    CertificateAuthority,
    /// The key of a certificate authority is gone, and is not replaced yet.
    CaLost,
    /// A certificate authority has a new key, which signs once clients have had time to trust it.
    CaChanging,
    /// A broker cannot learn its rack.
    Rack,
    /// All brokers are in one rack.
    SingleZone,
    /// All brokers run on one machine.
    SingleMachine,
    /// At least half of the controllers are in one rack.
    QuorumInOneZone,
    /// At least half of the controllers run on one machine.
    QuorumOnOneMachine,
    /// A pool's memory limit does not suit its roles or its settings.
    MemoryLimitTooLow,
    /// Some brokers have much less memory than others.
    UnevenMemoryLimits,
    /// A volume is smaller than its claim asks.
    Resizing,
    /// The topics of many deleted KafkaTopics wait for an approval.
    PruneWaiting,
    /// A volume is too full to keep deleted topics.
    TrashFull,
    /// The cluster cannot spare as many nodes as `maxUnavailable` says.
    DisruptionBudget,
    /// New topics have a single replica, although there are several brokers.
    DefaultReplicationFactor,
    /// Records are acknowledged while only one of several brokers has them.
    MinInSyncReplicas,
    /// A node cannot be removed, because its partitions have nowhere to go.
    ScaleDown,
    /// A problem is not healed yet, or an automatic rebalance cannot proceed.
    Healing,
    /// A setting of `cruiseControl` is invalid.
    CruiseControl,
    /// The brokers have been unevenly loaded for some time.
    UnevenLoad,
    /// Brokers do not check access rights.
    NoAuthorization,
    /// A user has denials that its KafkaUser does not list.
    OmittedDenials,
    /// Brokers cannot use an identity provider or a policy engine.
    ServiceUnavailable,
    /// The resource is of a kind that has a successor.
    DeprecatedObjects,
    /// An older resource uses the same group or topics.
    ResourceConflict,
}

impl Reason {
    /// Returns the name used in conditions.
    pub const fn name(self) -> &'static str {
        match self {
            Reason::InvalidResource => "InvalidResourceException",
            Reason::NotSupported => "NotSupported",
            Reason::MissingResource => "MissingKubernetesResource",
            Reason::NotGranted => "NotGranted",
            Reason::ForeignObject => "ForeignObject",
            Reason::EarlierVolumes => "EarlierVolumes",
            Reason::SeveralQuorums => "SeveralQuorums",
            Reason::UnsupportedFields => "UnsupportedFields",
            Reason::UnknownFields => "UnknownFields",
            Reason::ListenerNotOpened => "ListenerNotOpened",
            Reason::ListenerIncomplete => "ListenerIncomplete",
            Reason::ForbiddenConfiguration => "ForbiddenConfiguration",
            Reason::Configuration => "KafkaConfiguration",
            Reason::KafkaStorage => "KafkaStorage",
            Reason::KafkaVersion => "KafkaVersion",
            Reason::KafkaMetadataVersion => "KafkaMetadataVersion",
            Reason::InvalidAnnotation => "InvalidAnnotation",
            Reason::ChangedOnAdmission => "ChangedOnAdmission",
            Reason::CertificateAuthority => "InvalidConfigurationException",
            Reason::CaLost => "CaLost",
            Reason::CaChanging => "CaChanging",
            Reason::Rack => "RackUnknown",
            Reason::SingleZone => "SingleZone",
            Reason::SingleMachine => "SingleMachine",
            Reason::QuorumInOneZone => "QuorumInOneZone",
            Reason::QuorumOnOneMachine => "QuorumOnOneMachine",
            Reason::MemoryLimitTooLow => "MemoryLimitTooLow",
            Reason::UnevenMemoryLimits => "UnevenMemoryLimits",
            Reason::Resizing => "PvcResizingWarning",
            Reason::PruneWaiting => "PruneWaiting",
            Reason::TrashFull => "TrashFull",
            Reason::DisruptionBudget => "DisruptionBudget",
            Reason::DefaultReplicationFactor => "KafkaDefaultReplicationFactor",
            Reason::MinInSyncReplicas => "KafkaMinInsyncReplicas",
            Reason::ScaleDown => "ScaleDownPreventionCheck",
            Reason::Healing => "Healing",
            Reason::CruiseControl => "CruiseControlConfiguration",
            Reason::UnevenLoad => "UnevenLoad",
            Reason::NoAuthorization => "NoAuthorization",
            Reason::OmittedDenials => "OmittedDenials",
            Reason::ServiceUnavailable => "ServiceUnavailable",
            Reason::DeprecatedObjects => "DeprecatedObjects",
            Reason::ResourceConflict => "ResourceConflict",
        }
    }
}

/// The resource that a finding is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The Kafka resource.
    Kafka,
    /// The pool of this name.
    Pool(String),
    /// A KafkaUser. Users are validated one at a time.
    User,
    /// A KafkaAccess.
    Access,
    /// A resource that runs workers of Kafka Connect, or HTTP servers; or a Schema.
    Workers,
    /// A KafkaConnector.
    Connector,
    /// A KafkaRebalance.
    Rebalance,
}

/// A refusal, warning or note.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// The resource that it is about.
    pub subject: Subject,
    /// The reason of the condition.
    pub reason: Reason,
    /// The message, including the field's path.
    pub message: String,
}

/// All findings about a resource.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// Errors that stop the plan.
    pub refusals: Vec<Finding>,
    /// Problems that need attention but do not stop the plan.
    pub warnings: Vec<Finding>,
    /// Settings that are unnecessary here. They appear only in a printed plan.
    pub notes: Vec<Finding>,
}

impl Findings {
    /// Refuses the resource because of the value at `path`.
    pub fn refuse(&mut self, subject: &Subject, path: &Path, why: impl fmt::Display) {
        self.refuse_as(subject, Reason::InvalidResource, format!("{path} {why}"));
    }

    /// Refuses the resource with the given reason.
    pub fn refuse_as(&mut self, subject: &Subject, reason: Reason, message: String) {
        self.refusals.push(Finding { subject: subject.clone(), reason, message });
    }

    /// Notes that a setting is not needed.
    pub fn note(&mut self, subject: &Subject, message: String) {
        self.notes.push(Finding { subject: subject.clone(), reason: Reason::UnsupportedFields, message });
    }

    /// Adds a warning.
    pub fn warn(&mut self, subject: &Subject, reason: Reason, message: String) {
        self.warnings.push(Finding { subject: subject.clone(), reason, message });
    }
}

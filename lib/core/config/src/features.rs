//! The finalized features, and for each feature the levels that Kafka 4.4 has and that we implement.
//!
//! A new cluster finalizes the features that Kafka enables by default, as far as we implement them; the others stay
//! at 0. A log written by Apache Kafka keeps its levels in the image and in every snapshot. Our brokers claim to
//! support those levels so that they can register, but serve only what they implement.

use std::collections::BTreeMap;

/// The name of the feature that gates the formats of metadata records.
pub const METADATA_VERSION: &str = "metadata.version";
/// The feature that gates the quorum's own records. The quorum stores its level, not the image.
pub const KRAFT_VERSION: &str = "kraft.version";
/// The feature that selects the format of transaction records (1) and the protocol of KIP-890 (2).
pub const TRANSACTION_VERSION: &str = "transaction.version";
/// The feature that enables share groups (1, KIP-932) and their dead letter topics (2, KIP-1191).
pub const SHARE_VERSION: &str = "share.version";
/// The feature that enables streams groups (KIP-1071).
pub const STREAMS_VERSION: &str = "streams.version";
/// The feature that enables consumer groups (KIP-848).
pub const GROUP_VERSION: &str = "group.version";
/// The feature that enables eligible leader replicas.
pub const ELIGIBLE_LEADER_REPLICAS: &str = "eligible.leader.replicas.version";

/// A level of metadata.version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MetadataVersion(pub i16);

/// The name of each level from 7 on, and whether it changed the metadata format, which makes a downgrade across it
/// lossy.
const LEVELS: &[(&str, bool)] = &[
    ("3.3-IV3", true),
    ("3.4-IV0", true),
    ("3.5-IV0", false),
    ("3.5-IV1", false),
    ("3.5-IV2", true),
    ("3.6-IV0", false),
    ("3.6-IV1", true),
    ("3.6-IV2", true),
    ("3.7-IV0", true),
    ("3.7-IV1", false),
    ("3.7-IV2", true),
    ("3.7-IV3", false),
    ("3.7-IV4", false),
    ("3.8-IV0", false),
    ("3.9-IV0", false),
    ("4.0-IV0", false),
    ("4.0-IV1", true),
    ("4.0-IV2", false),
    ("4.0-IV3", false),
    ("4.1-IV0", false),
    ("4.1-IV1", false),
    ("4.2-IV0", false),
    ("4.2-IV1", false),
    ("4.3-IV0", true),
    ("4.4-IV0", false),
    ("4.4-IV1", true),
    ("4.4-IV2", true),
];

impl MetadataVersion {
    /// 3.3-IV3, the oldest version from which Kafka 4 can upgrade.
    pub const MINIMUM: MetadataVersion = MetadataVersion(7);
    /// 4.4-IV2.
    pub const LATEST: MetadataVersion = MetadataVersion(33);
    /// The highest level known to Kafka 4.4 (4.5-IV0, unreleased), which its messages mention.
    pub const LATEST_KNOWN_TO_KAFKA: MetadataVersion = MetadataVersion(34);

    /// Returns Kafka's name of the level, such as `4.4-IV2`.
    pub fn name(self) -> Option<&'static str> {
        self.row().map(|(name, _)| *name)
    }

    /// Returns the level with a name such as `4.4-IV2`, or the last level of a release such as `4.4`.
    pub fn named(name: &str) -> Option<MetadataVersion> {
        let of_release = |row: &&str| row.split_once('-').is_some_and(|(release, _)| release == name);
        let place = LEVELS.iter().rposition(|(row, _)| *row == name || of_release(row))?;
        Some(MetadataVersion(MetadataVersion::MINIMUM.0 + place as i16))
    }

    /// Returns whether a downgrade from this level to `lower` would lose metadata.
    pub fn loses_metadata_at(self, lower: MetadataVersion) -> bool {
        (lower.0 + 1..=self.0).any(|level| MetadataVersion(level).row().is_none_or(|(_, changed)| *changed))
    }

    fn row(self) -> Option<&'static (&'static str, bool)> {
        LEVELS.get(usize::try_from(self.0 - MetadataVersion::MINIMUM.0).ok()?)
    }

    /// Returns whether SCRAM credentials are supported (3.5-IV2).
    pub fn has_scram(self) -> bool {
        MetadataVersion(11) <= self
    }

    /// Returns whether delegation tokens are supported (3.6-IV2).
    pub fn has_delegation_tokens(self) -> bool {
        MetadataVersion(14) <= self
    }

    /// Returns whether the leader epoch is bumped when the ISR shrinks (before 3.6-IV0).
    pub fn bumps_leader_epoch_on_isr_shrink(self) -> bool {
        self < MetadataVersion(12)
    }

    /// Returns whether metadata transactions are supported (3.6-IV1).
    pub fn has_transactions(self) -> bool {
        MetadataVersion(13) <= self
    }

    /// Returns whether controllers register (3.7-IV0).
    pub fn has_controller_registration(self) -> bool {
        MetadataVersion(15) <= self
    }

    /// Returns whether replicas are assigned to directories (3.7-IV2).
    pub fn has_directories(self) -> bool {
        MetadataVersion(17) <= self
    }

    /// Returns whether new clusters enable consumer groups by default (4.0-IV0).
    pub fn has_consumer_groups_by_default(self) -> bool {
        MetadataVersion(22) <= self
    }

    /// Returns whether eligible leader replicas are supported (4.0-IV1).
    pub fn has_elr(self) -> bool {
        MetadataVersion(23) <= self
    }

    /// Returns whether new clusters begin with `transaction.version` 2 (4.0-IV2).
    pub fn has_epoch_bump_by_default(self) -> bool {
        MetadataVersion(24) <= self
    }

    /// Returns whether new clusters enable eligible leader replicas by default (4.1-IV0).
    pub fn has_elr_by_default(self) -> bool {
        MetadataVersion(26) <= self
    }

    /// Returns whether directories can be cordoned (4.3-IV0).
    pub fn has_cordoned_directories(self) -> bool {
        MetadataVersion(30) <= self
    }

    /// Returns whether new clusters enable streams groups by default (4.2-IV1).
    pub fn has_streams_groups_by_default(self) -> bool {
        MetadataVersion(29) <= self
    }

    /// Returns the `share.version` of new clusters: 1 from 4.2-IV0 on, and 2 from 4.4-IV0 on.
    pub fn default_share_version(self) -> i16 {
        i16::from(MetadataVersion(28) <= self) + i16::from(MetadataVersion(31) <= self)
    }

    /// Returns whether access rules can name address ranges (4.4-IV1).
    pub fn has_address_ranges(self) -> bool {
        MetadataVersion(32) <= self
    }

    /// Returns whether controllers can be unregistered (4.4-IV2).
    pub fn has_controller_unregistration(self) -> bool {
        MetadataVersion(33) <= self
    }
}

impl core::fmt::Display for MetadataVersion {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self.name() {
            Some(name) => f.write_str(name),
            None => write!(f, "unknown level {}", self.0),
        }
    }
}

/// One feature of Kafka 4.4.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Feature {
    /// Its name.
    pub name: &'static str,
    /// The lowest level that Kafka 4.4 knows.
    pub min: i16,
    /// The highest level that Kafka 4.4 knows.
    pub max: i16,
    /// The highest level that we implement. Raising it makes a feature available; UpdateFeatures then enables it.
    pub served: i16,
    /// The metadata.version that levels above 0 require.
    pub needs: MetadataVersion,
}

/// All features, sorted by name.
pub const FEATURES: &[Feature] = &[
    Feature { name: ELIGIBLE_LEADER_REPLICAS, min: 0, max: 1, served: 1, needs: MetadataVersion(23) },
    Feature { name: GROUP_VERSION, min: 0, max: 1, served: 1, needs: MetadataVersion::MINIMUM },
    Feature { name: KRAFT_VERSION, min: 0, max: 1, served: 1, needs: MetadataVersion::MINIMUM },
    Feature { name: METADATA_VERSION, min: 7, max: 33, served: 33, needs: MetadataVersion::MINIMUM },
    Feature { name: SHARE_VERSION, min: 0, max: 2, served: 2, needs: MetadataVersion::MINIMUM },
    Feature { name: STREAMS_VERSION, min: 0, max: 1, served: 1, needs: MetadataVersion::MINIMUM },
    Feature { name: TRANSACTION_VERSION, min: 0, max: 2, served: 2, needs: MetadataVersion::MINIMUM },
];

/// Returns the feature with this name.
pub fn feature(name: &str) -> Option<&'static Feature> {
    FEATURES.iter().find(|feature| feature.name == name)
}

/// The inclusive range of a feature's levels that a node supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LevelRange {
    /// The lowest.
    pub min: i16,
    /// The highest.
    pub max: i16,
}

impl LevelRange {
    /// Returns whether a level is in the range.
    pub fn contains(self, level: i16) -> bool {
        self.min <= level && level <= self.max
    }
}

/// The finalized feature levels.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Features {
    /// `None` before the first record of a log.
    pub metadata_version: Option<MetadataVersion>,
    /// All other features above level 0, except for kraft.version, which the quorum stores.
    pub levels: BTreeMap<String, i16>,
}

impl Features {
    /// Returns the level of a feature, which is 0 if it was never finalized.
    pub fn level(&self, name: &str) -> i16 {
        match name {
            METADATA_VERSION => self.metadata_version.map_or(0, |version| version.0),
            _ => self.levels.get(name).copied().unwrap_or(0),
        }
    }

    /// Returns metadata.version, or the minimum if none is finalized yet.
    pub fn metadata_version(&self) -> MetadataVersion {
        self.metadata_version.unwrap_or(MetadataVersion::MINIMUM)
    }

    /// Returns whether eligible leader replicas are enabled.
    pub fn elr_enabled(&self) -> bool {
        1 <= self.level(ELIGIBLE_LEADER_REPLICAS)
    }

    /// Returns the ranges that our nodes advertise in ApiVersions and in their registration: the levels that we
    /// implement, plus those that Apache Kafka had finalized before a migration. Features whose highest level is 0 are
    /// omitted.
    pub fn supported(&self) -> BTreeMap<String, LevelRange> {
        let served = FEATURES.iter().map(|feature| {
            let max = feature.served.max(self.level(feature.name).min(feature.max));
            (feature.name.to_owned(), LevelRange { min: feature.min, max })
        });
        served.filter(|(_, range)| 0 < range.max).collect()
    }
}

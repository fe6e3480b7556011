//! The initial metadata of a cluster: the records chosen at formatting, and the snapshot `0-0` that carries them to the
//! first leader, along with the initial voters if there are any.
//!
//! Kafka 4.4's storage tool writes that snapshot into `__cluster_metadata-0`; earlier releases wrote the same batches
//! to a file `bootstrap.checkpoint` next to it. The first leader appends the records to the log in a transaction
//! ([`crate::decide::activate`]).

use ottla_records::BuildError;
use ottla_sasl::NewUser;
use ottla_vocabulary::Timestamp;
use ottla_wire::{FeatureLevelRecord, VotersRecord};

use crate::decide::Record;
use crate::image::credentials::credential_record;
use crate::image::features::{
    ELIGIBLE_LEADER_REPLICAS, FEATURES, GROUP_VERSION, KRAFT_VERSION, METADATA_VERSION, SHARE_VERSION, STREAMS_VERSION,
    TRANSACTION_VERSION,
};
use crate::image::{Account, Features, Image, MetadataVersion};
use crate::snapshot::{Quorum, SnapshotError, SnapshotId, image_records, read_snapshot, write_snapshot};

/// Why the requested feature levels are invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LevelError {
    /// No such feature.
    #[error("Unsupported feature: {0}. Supported features are: {known}", known = known())]
    Unknown(String),
    /// The level does not exist or is not supported.
    #[error("feature {name} cannot be set to {level}: levels {min} to {max} are supported")]
    Level {
        /// The feature.
        name: &'static str,
        /// The level.
        level: i16,
        /// The lowest supported level.
        min: i16,
        /// The highest supported level.
        max: i16,
    },
    /// The level needs a newer metadata.version than the requested one.
    #[error("{name} could not be set to {level} because it depends on metadata.version level {needs}")]
    Dependency {
        /// The feature.
        name: &'static str,
        /// The level.
        level: i16,
        /// The lowest metadata.version that supports it.
        needs: i16,
    },
    /// Initial users were requested, but this metadata.version has no SCRAM records.
    #[error("SCRAM is only supported in metadata.version 3.5-IV2 or later.")]
    Scram,
}

fn known() -> String {
    FEATURES.iter().map(|feature| feature.name).collect::<Vec<_>>().join(", ")
}

/// Returns the initial records of a cluster: metadata.version, kraft.version 1, the features that Kafka enables by
/// default, and the requested features. Features that we do not implement stay at level 0.
///
/// # Errors
/// When a requested level is not supported.
pub fn bootstrap_records(asked: &[(String, i16)]) -> Result<Vec<Record>, LevelError> {
    let requested_level = |name: &str| asked.iter().rev().find(|(asked, _)| asked == name).map(|(_, level)| *level);
    let metadata_version = MetadataVersion(requested_level(METADATA_VERSION).unwrap_or(MetadataVersion::LATEST.0));
    for (name, level) in asked {
        let feature = FEATURES.iter().find(|feature| feature.name == name);
        let feature = feature.ok_or_else(|| LevelError::Unknown(name.clone()))?;
        let min = if name == KRAFT_VERSION { 1 } else { feature.min };
        if !(min..=feature.served).contains(level) {
            let (name, level, max) = (feature.name, *level, feature.served);
            return Err(LevelError::Level { name, level, min, max });
        }
        if 0 < *level && metadata_version < feature.needs {
            return Err(LevelError::Dependency { name: feature.name, level: *level, needs: feature.needs.0 });
        }
    }
    let level = |name: &str| {
        requested_level(name).unwrap_or(match name {
            METADATA_VERSION => metadata_version.0,
            KRAFT_VERSION => 1,
            SHARE_VERSION => metadata_version.default_share_version(),
            GROUP_VERSION => i16::from(metadata_version.has_consumer_groups_by_default()),
            STREAMS_VERSION => i16::from(metadata_version.has_streams_groups_by_default()),
            ELIGIBLE_LEADER_REPLICAS => i16::from(metadata_version.has_elr_by_default()),
            TRANSACTION_VERSION if metadata_version.has_epoch_bump_by_default() => 2,
            _ => 0,
        })
    };
    let record = |name: &'static str| FeatureLevelRecord { name: name.into(), feature_level: level(name) }.into();
    let others =
        FEATURES.iter().map(|feature| feature.name).filter(|name| *name != METADATA_VERSION && 0 < level(name));
    Ok([record(METADATA_VERSION)].into_iter().chain(others.map(record)).collect())
}

/// Returns the records of the initial users, which follow the feature records.
///
/// # Errors
/// When the initial metadata.version does not support SCRAM.
pub fn user_records(users: &[NewUser], features: &[Record]) -> Result<Vec<Record>, LevelError> {
    let is_too_old = |record: &Record| match record {
        Record::FeatureLevel(feature) if feature.name == METADATA_VERSION => {
            !MetadataVersion(feature.feature_level).has_scram()
        }
        _ => false,
    };
    if !users.is_empty() && features.iter().any(is_too_old) {
        return Err(LevelError::Scram);
    }
    let record = |user: &NewUser| credential_record(&Account::new(&user.name, user.mechanism), &user.credential).into();
    Ok(users.iter().map(record).collect())
}

/// Returns the bytes of the snapshot `0-0`. Without voters, the node is not an initial controller and learns the voter
/// set and kraft.version later: its quorum may be static.
///
/// # Errors
/// When a batch gets too large for the format.
pub fn bootstrap_snapshot(
    records: Vec<Record>,
    voters: Option<VotersRecord<'static>>,
    now: Timestamp,
) -> Result<Vec<u8>, BuildError> {
    let features = Features { metadata_version: Some(MetadataVersion::LATEST), ..Features::default() };
    let image = Image { features: features.into(), ..Image::default() };
    let quorum = Quorum { last_record: now, kraft_version: voters.is_some().into(), voters };
    let mut bytes = Vec::new();
    write_snapshot(SnapshotId::BOOTSTRAP, records.into_iter(), &image, &quorum, now, &mut |batch| {
        bytes.extend_from_slice(batch);
        Ok::<_, BuildError>(())
    })?;
    Ok(bytes)
}

/// Reads the snapshot `0-0`: the records for the first leader, and the voters.
///
/// # Errors
/// When the bytes are not a whole snapshot.
pub fn read_bootstrap(bytes: &[u8]) -> Result<(Vec<Record>, Quorum), SnapshotError> {
    let (metadata, quorum) = read_snapshot(SnapshotId::BOOTSTRAP, bytes)?;
    Ok((image_records(metadata.image()).collect(), quorum))
}

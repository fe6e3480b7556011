//! How a cluster's metadata begins: the records that formatting decides, and the snapshot `0-0` that carries them to the
//! first leader, with the voters where the cluster is formatted with them.
//!
//! Kafka 4.4's storage tool writes that snapshot into `__cluster_metadata-0`; earlier ones wrote a file
//! `bootstrap.checkpoint` of the same batches beside it. The first leader appends the records to the log, in a
//! transaction ([`crate::decide::activate`]).

use ottla_records::BuildError;
use ottla_sasl::NewUser;
use ottla_vocabulary::Timestamp;
use ottla_wire::{FeatureLevelRecord, VotersRecord};

use crate::decide::Record;
use crate::image::credentials::credential_record;
use crate::image::features::{
    ELIGIBLE_LEADER_REPLICAS, FEATURES, GROUP_VERSION, KRAFT_VERSION, METADATA_VERSION, TRANSACTION_VERSION,
};
use crate::image::{Account, Features, Image, MetadataVersion};
use crate::snapshot::{Quorum, SnapshotError, SnapshotId, image_records, read_snapshot, write_snapshot};

/// What may be wrong with the levels that somebody asks for.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LevelError {
    /// No such feature.
    #[error("Unsupported feature: {0}. Supported features are: {known}", known = known())]
    Unknown(String),
    /// No such level, or none that we serve.
    #[error("feature {name} cannot be set to {level}: levels {min} to {max} are supported")]
    Level {
        /// The feature.
        name: &'static str,
        /// The level.
        level: i16,
        /// The lowest.
        min: i16,
        /// The highest.
        max: i16,
    },
    /// A level that needs a newer metadata.version than the one that was asked for.
    #[error("{name} could not be set to {level} because it depends on metadata.version level {needs}")]
    Dependency {
        /// The feature.
        name: &'static str,
        /// The level.
        level: i16,
        /// The lowest metadata.version that has it.
        needs: i16,
    },
    /// Users are asked for, whose credentials this metadata.version has no records for.
    #[error("SCRAM is only supported in metadata.version 3.5-IV2 or later.")]
    Scram,
}

fn known() -> String {
    FEATURES.iter().map(|feature| feature.name).collect::<Vec<_>>().join(", ")
}

/// The records that a new cluster begins with: metadata.version, kraft.version 1, the features that Kafka
/// turns on by default, and the features that were asked for. Every other feature stays at level 0 until it is served.
///
/// # Errors
/// When a level is asked for that we do not serve.
pub fn bootstrap_records(asked: &[(String, i16)]) -> Result<Vec<Record>, LevelError> {
    let level_asked = |name: &str| asked.iter().rev().find(|(asked, _)| asked == name).map(|(_, level)| *level);
    let metadata_version = MetadataVersion(level_asked(METADATA_VERSION).unwrap_or(MetadataVersion::LATEST.0));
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
        level_asked(name).unwrap_or(match name {
            METADATA_VERSION => metadata_version.0,
            KRAFT_VERSION => 1,
            GROUP_VERSION => i16::from(metadata_version.has_consumer_groups_by_default()),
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

/// The records of a new cluster's first users, which follow those of its features.
///
/// # Errors
/// When the cluster begins with a metadata.version that has none.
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

/// The content of the snapshot `0-0`. Without voters the node is no initial controller and learns of them later.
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
    let quorum = Quorum { last_record: now, kraft_version: 1, voters };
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

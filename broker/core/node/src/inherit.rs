//! Takes over the partitions that Apache Kafka has tiered, before any log is opened
//! (docs/internals/design/storage.md#segments-that-kafka-has-tiered).
//!
//! The topics' settings are of no use here: a log may be opened with metadata from before tiering was enabled.

use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_commit_log::inherit::Inheritance;
use ottla_config::BrokerConfig;
use ottla_waiting::{Disk, Disks, Work};

use crate::boot::BootError;

/// Records the offloaded parts that were found in the directories. `is_complete` says that all could be opened.
pub(crate) async fn accept(
    files: &Arc<dyn Files>,
    config: &BrokerConfig,
    disks: &Disks,
    found: Vec<(Disk, Inheritance)>,
    is_complete: bool,
) -> Result<(), BootError> {
    let cache = found.iter().find_map(|(disk, one)| Some((*disk, one.index_cache.clone()?)));
    // The cache may be on a disk that has failed or was replaced. Wrongly ignoring remote records would delete them,
    // whereas a wrong offloaded part is dropped once the topic's settings are known.
    let may_be_tiered = config.tiered.is_some() || !is_complete || found.iter().any(|(_, one)| one.has_remote_metadata);
    for (disk, inheritance) in found.into_iter().filter(|(_, one)| cache.is_some() || (one.is_clean && may_be_tiered)) {
        for partition in inheritance.partitions {
            let (files, folder) = (files.clone(), partition.folder.display().to_string());
            // Without the cache, the next start would not recognize the partition, because this stop is unclean.
            if config.tiered.is_none() && cache.is_some() {
                return Err(BootError::TieredByKafka(folder));
            }
            disks.later(disk, Work::Arrange, move || partition.accept(&*files)).await?;
            tracing::info!("took over {folder}, whose oldest records Kafka has moved to tiered storage");
        }
    }
    if let Some((disk, cache)) = cache.filter(|_| is_complete) {
        let files = files.clone();
        disks.later(disk, Work::Arrange, move || files.remove_folder(&cache)).await?;
    }
    Ok(())
}

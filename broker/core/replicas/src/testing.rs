//! A partition without a broker around it, for tests of code that builds on partitions.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::{Checkpointed, Files, Log, LogDirectory, Tails};
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_metadata::Image;
use ottla_metadata::image::Partition as Described;
use ottla_vocabulary::{LeaderEpoch, Now, TopicPartition};
use ottla_waiting::Disks;

use crate::directory::{Directory, FoundDirectory};
use crate::partition::{Followers, Partition, Phase};
use crate::producer_budget::ProducerBudget;
use crate::settings;

/// Opens a partition in a folder. The configured node is its only replica, and leads it in epoch 0.
///
/// # Panics
/// When the folder cannot be used.
pub fn lone_partition(
    files: Arc<dyn Files>,
    folder: &Path,
    config: &BrokerConfig,
    name: TopicPartition,
    now: Now,
) -> Arc<Partition> {
    let settings = settings::of_topic(config, &Image::default(), &name.topic);
    let log = Log::open(files.clone(), folder.to_owned(), Arc::clone(&settings.log), Checkpointed::default(), now);
    let (log, node) = (log.expect("the test's folder is usable").0, config.node_id);
    let (replicas, isr, leader) = (vec![node], vec![node], Some(node));
    let described = Described { replicas, isr, leader, leader_epoch: LeaderEpoch(0), ..Described::default() };
    let path = folder.join("directory");
    let opened = Ok(LogDirectory::open(files, &path).expect("the test's folder is usable"));
    let found = FoundDirectory { path, keeps_partitions: true, opened };
    let producers = ProducerBudget::new(&Arc::new(ottla_waiting::Usage::within(config.memory_budget(Part::Producers))));
    let tails = Arc::new(Tails::new(&Arc::default()));
    let directory = Arc::new(Directory::new(0, found, &Arc::default(), producers, tails));
    let followers = Followers::new(node, described, now.instant);
    let partition = Arc::new(Partition::new(name, directory, settings, Arc::default(), followers, None));
    partition.open(log);
    partition
}

/// Applies a partition record.
pub fn describe(partition: &Arc<Partition>, disks: &Disks, described: &Described) {
    partition.describe(disks, described);
}

/// Closes a partition, and returns its log.
pub fn close(partition: &Partition) -> Option<Log> {
    partition.close()
}

/// Makes a closed partition look as if its log had failed to open.
pub fn fail_to_open(partition: &Partition) {
    partition.enter(Phase::Refused);
}

/// Gives a partition its log again.
pub fn reopen(partition: &Partition, log: Log) {
    partition.open(log);
}

//! Purges one deleted topic whose name is in use again. Its folders and objects must go, and nothing else.

use std::path::Path;

use ottla_commit_log::layout::{PARTITION_METADATA, trash_folder};
use ottla_vocabulary::{PartitionIndex, TopicId};
use ottla_wire::DescribeLogDirsRequest;
use ottla_wire::trash::PURGE;

use super::producer::Producer;
use super::trash::{DONE_WITHIN, VERSION, ask, decode, witnessed_id};
use super::{Mixed, TOPICS, Witness};
use crate::broken;
use crate::cluster::{Cluster, DIRECTORIES};
use crate::model::Kept;

/// A purge, and the state that it must leave alone.
pub(in crate::cluster) struct Purge {
    topic: usize,
    id: TopicId,
    /// The other deleted topic.
    kept: usize,
    kept_copies: usize,
    /// A broker that does not list the topic ignores the request.
    is_acknowledged: bool,
}

impl Mixed {
    /// Chooses a deleted topic, and writes to a new one with its name.
    pub(in crate::cluster) fn prepare_purge(&mut self, cluster: &mut Cluster) -> Kept<Purge> {
        let topic = self.random.index(TOPICS.len());
        let name = TOPICS[topic];
        let kept = (topic + 1) % TOPICS.len();
        let kept_copies = self.compare_trash(cluster, kept)?;
        let id = witnessed_id(cluster, topic);
        cluster.agreement.witnesses[topic] = Witness::new(name);
        self.create(cluster, &[name])?;
        self.producers = vec![Producer::idempotent(topic, self.brokers.clone(), self.random.fork())];
        (0..3).try_for_each(|_| self.write(cluster))?;
        Ok(Purge { topic, id, kept, kept_copies, is_acknowledged: false })
    }

    /// Sends the purge to all running brokers. Does not wait for the response of `victim`, which is about to fail.
    pub(in crate::cluster) fn request_purge(
        &mut self,
        cluster: &mut Cluster,
        purge: &mut Purge,
        victim: usize,
    ) -> Kept {
        tracing::info!(name = TOPICS[purge.topic], victim = victim + 1, "purge");
        let request = DescribeLogDirsRequest { trash_action: PURGE, trash_topic_id: purge.id.0, ..Default::default() };
        for place in self.brokers.clone().filter(|place| *place != victim) {
            let bytes = ask(cluster, place, &request)?;
            let response = decode(cluster, &bytes)?;
            purge.is_acknowledged |= response.trash.iter().any(|directory| !directory.topics.is_empty());
        }
        cluster.ask(victim, &request, VERSION, 1 + self.random.below(10)).map(drop)
    }

    /// Checks the outcome in a healed cluster.
    pub(in crate::cluster) fn audit_purge(&mut self, cluster: &mut Cluster, purge: &Purge) -> Kept {
        let until = cluster.now().instant + DONE_WITHIN;
        while purge.is_acknowledged
            && let Some(copy) = self.find_copy(cluster, purge.id)
        {
            if until <= cluster.now().instant {
                broken!("{} was purged, but {copy}", TOPICS[purge.topic]);
            }
            cluster.pass(1000)?;
        }
        let copies = self.compare_trash(cluster, purge.kept)?;
        if copies < purge.kept_copies {
            broken!("{} was not purged, but has {copies} of {} copies", TOPICS[purge.kept], purge.kept_copies);
        }
        let name = TOPICS[purge.topic];
        let image = cluster.newest_image().cloned().expect("the cluster has started");
        let Some(partition) = image.topics.by_text(name).and_then(|topic| topic.partition(PartitionIndex(0))) else {
            broken!("{name} is gone after the purge of its namesake");
        };
        for place in partition.replicas.iter().map(|node| node.0 as usize - 1) {
            while let Err(reason) = self.compare(cluster, purge.topic, place)? {
                if until <= cluster.now().instant {
                    broken!("{name} after the purge of its namesake: node {} {reason}", place + 1);
                }
                cluster.pass(500)?;
            }
        }
        Ok(())
    }

    /// Describes a folder or an object of a topic. Parcels belong to no topic.
    fn find_copy(&self, cluster: &Cluster, id: TopicId) -> Option<String> {
        let text = id.to_string();
        let folder = self.brokers.clone().find_map(|place| {
            cluster.disk(place).inspect(|image| {
                let is_copy = |folder: &Path| {
                    let metadata = image.inode(&folder.join(PARTITION_METADATA));
                    folder.ends_with(trash_folder(id))
                        || metadata.is_some_and(|inode| String::from_utf8_lossy(image.bytes(inode)).contains(&text))
                };
                let mut entries = DIRECTORIES.into_iter().flat_map(|directory| image.names_in(Path::new(directory)));
                let (folder, _) = entries.find(|(path, _)| is_copy(path))?;
                Some(format!("node {} has {}", place + 1, folder.display()))
            })
        });
        folder.or_else(|| {
            let bucket = self.store.as_ref()?.store.bucket();
            let names = Vec::from_iter(bucket.objects.keys().filter_map(|key| Some(key.split_once(&text)?.1)));
            (!names.is_empty()).then(|| format!("the store has {names:?} of {id}"))
        })
    }
}

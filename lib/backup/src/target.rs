//! The topic that a restore fills in a running cluster: examines it, closes it to producers, and opens it again.
//!
//! The only state is the topic's `ottla.import.source`, which one last change removes together with `ottla.import`. An
//! existing empty topic is filled instead of replaced, because a KafkaTopic or a producer would recreate it at once.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use ottla_archive::defaults::KEYS;
use ottla_archive::manifest::{Config, Group, Topics};
use ottla_archive::trash::Deleted;
use ottla_archive::verdict::{Destination, Existing, Loss, Obstacle, PENDING, Verdict, Wanted};
use ottla_client::admin::check;
use ottla_client::admin::configs::ResourceType;
use ottla_client::relay::{Relay, import};
use ottla_client::vocabulary::TopicName;
use ottla_client::{
    Admin, ClientError, ConfigChange, ConfigSource, Edge, Effect, ErrorCode, Isolation, NewTopic, Offset, OffsetQuery,
    Offsets,
};
use ottla_config::catalogue::{DISKLESS_KEY, HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY};

use crate::Cluster;
use crate::cluster::{edges, retry, retry_if};
use crate::marker::SIZE_KEY;
use crate::metadata::{unless, write_group};
use crate::restore::{IMPORTING, set_starts};
use crate::room::Room;

type Changes = BTreeMap<String, ConfigChange>;

/// A topic to restore.
pub(crate) struct Target<'a> {
    cluster: &'a Cluster,
    pub(crate) wanted: Wanted,
    pub(crate) room: Room,
    /// True if the source was deleted or backed up during a restore of its own.
    is_source_unfinished: bool,
    /// The brokers that take replicas. They are counted once, so that the topic gets as many as the user has accepted.
    brokers: usize,
}

impl<'a> Target<'a> {
    pub(crate) async fn new(cluster: &'a Cluster, mut wanted: Wanted, source: Option<&Deleted>) -> Result<Target<'a>> {
        let name = TopicName::new(&wanted.name).with_context(|| format!("{:?} cannot name a topic", wanted.name))?;
        ensure!(!name.is_internal(), "the name must not be that of an internal topic (got {name})");
        // The trash keeps all settings, but no migration would end a restored hold.
        wanted.topic.config.remove(HOLD_KEY);
        let is_source_unfinished = wanted.topic.config.remove(IMPORT_SOURCE_KEY).is_some();
        if is_source_unfinished {
            wanted.topic.config.retain(|key, _| key != IMPORT_KEY && key != SIZE_KEY);
        }
        let room = retry(async || Room::observe(cluster, &wanted.name, source).await).await?;
        let mut target = Target { cluster, wanted, room, is_source_unfinished, brokers: 0 };
        target.brokers = retry(async || Box::pin(target.usable_brokers()).await).await?;
        Ok(target)
    }

    /// Returns the findings about the cluster. It changes nothing.
    pub(crate) async fn examine(&self, admin: &mut Admin, groups: &BTreeMap<String, Group>) -> Result<Verdict> {
        retry_if(may_pass, async || Box::pin(self.examine_once(admin, groups)).await).await
    }

    async fn examine_once(&self, admin: &mut Admin, groups: &BTreeMap<String, Group>) -> Result<Verdict> {
        let existing = Box::pin(self.observe(admin)).await?;
        let mut destination = Destination { existing, brokers: self.brokers, ..Destination::default() };
        for disk in self.room.disks(admin).await? {
            let room = destination.room.entry(disk.broker).or_default();
            *room = room.saturating_add(disk.spare).saturating_add(disk.held.unwrap_or(0));
        }
        for id in groups.keys() {
            let group = Box::pin(admin.group(id)).await.with_context(|| format!("cannot describe group {id}"))?;
            if group.is_some_and(|group| !group.members.is_empty()) {
                destination.running_groups.push(id.clone());
            }
        }
        let mut verdict = self.wanted.decide(&destination);
        verdict.losses.extend(self.is_source_unfinished.then_some(Loss::Unfinished));
        let accepted = if destination.existing.is_some() {
            let resource = (ResourceType::Topic, self.wanted.name.as_str());
            Box::pin(admin.alter_config(resource, &changes(self.importing(), &KEYS), Effect::ValidateOnly)).await
        } else {
            admin.check_new_topic(&self.new_topic(self.brokers)).await
        };
        match accepted {
            Err(error) if !may_pass(&error) => verdict.obstacles.push(Obstacle::Refused(error.to_string())),
            accepted => accepted?,
        }
        Ok(verdict)
    }

    /// Creates the topic or takes it over, so that it accepts only this restore's records.
    pub(crate) async fn close(&self, admin: &mut Admin) -> Result<()> {
        retry_if(may_pass, async || Box::pin(self.close_once(admin)).await).await
    }

    /// Gives the closed topic these settings too, now and when it is opened.
    pub(crate) async fn add_settings(&mut self, admin: &mut Admin, config: Config) -> Result<()> {
        self.wanted.topic.config.extend(config);
        self.alter(admin, &changes(self.importing(), &[])).await
    }

    /// Returns the offsets that the partitions have reached.
    pub(crate) async fn ends(&self, admin: &mut Admin) -> Result<Offsets> {
        let topics = self.topics();
        retry(async || edges(admin, &topics, Edge::End, Isolation::ReadUncommitted).await).await
    }

    /// Sets the log start offsets, the groups' offsets and the final settings of the filled topic. Returns a warning.
    pub(crate) async fn open(&self, admin: &mut Admin, groups: &BTreeMap<String, Group>) -> Result<Option<String>> {
        let Wanted { name, source, topic, .. } = &self.wanted;
        let existing = retry(async || Box::pin(self.observe(admin)).await).await?;
        ensure!(
            existing.is_some_and(|existing| existing.source.as_ref() == Some(source)),
            "somebody else has deleted or opened topic {name}"
        );
        let topics = self.topics();
        retry(async || set_starts(admin, &topics).await).await?;
        for (id, group) in groups {
            retry(async || write_group(admin, id, group).await).await?;
        }
        let mut last = changes(topic.config.clone(), &[IMPORT_KEY, IMPORT_SOURCE_KEY, SIZE_KEY]);
        let mut warning = None;
        if let Err(error) = self.alter(admin, &last).await {
            let is_invalid = error.downcast_ref().and_then(ClientError::code) == Some(ErrorCode::InvalidConfig);
            // The topic works without this key, which needs racks and a store.
            if !is_invalid || last.remove(DISKLESS_KEY).is_none() {
                return Err(error);
            }
            self.alter(admin, &last).await?;
            warning = Some(format!("{DISKLESS_KEY} was not restored: {error}"));
        }
        // The restore is complete even if a broker is slow to learn of it.
        self.await_source(admin, None).await.ok();
        Ok(warning)
    }

    /// Returns the context for an error between closing and opening.
    pub(crate) fn unfinished(&self) -> String {
        format!(
            "topic {} is only partly restored, and closed to producers; repeat the restore to continue",
            self.wanted.name
        )
    }

    async fn close_once(&self, admin: &mut Admin) -> Result<()> {
        let Wanted { name, source, sizes, .. } = &self.wanted;
        let Some(existing) = Box::pin(self.observe(admin)).await? else {
            let new = self.new_topic(self.brokers);
            admin.create_topic(&new).await.with_context(|| format!("cannot create topic {name}"))?;
            return self.await_source(admin, Some(source.as_str())).await;
        };
        if let Some(obstacle) = self.wanted.conflict(&existing) {
            return Err(obstacle.into());
        }
        if existing.source.as_ref() == Some(source) {
            // The user may have added a longer retention, which must apply before more records arrive.
            return self.alter(admin, &changes(self.importing(), &[])).await;
        }
        Box::pin(self.shut_out_producers(admin, existing.placement.len())).await?;
        // Growth cannot be undone, so it waits until no producer can take the topic.
        if existing.placement.len() < sizes.len() {
            let grown = admin.create_partitions(name, sizes.len() as i32).await;
            // This error means that the topic has enough partitions.
            unless(ErrorCode::InvalidPartitions, grown).with_context(|| self.unfinished())?;
        }
        self.alter(admin, &changes(self.importing(), &KEYS)).await.with_context(|| self.unfinished())?;
        self.await_source(admin, Some(source.as_str())).await
    }

    /// Returns the number of registered brokers, or fewer if the controller cannot place the replicas. Only the
    /// controller knows which brokers were shut down or cordoned.
    async fn usable_brokers(&self) -> Result<usize> {
        let mut admin = self.cluster.admin().await?;
        let mut brokers = admin.registered_brokers().await?.len();
        let is_too_many = |error: ClientError| error.code() == Some(ErrorCode::InvalidReplicationFactor);
        while 1 < brokers && admin.check_new_topic(&self.new_topic(brokers)).await.is_err_and(is_too_many) {
            brokers = brokers.min(self.wanted.topic.replicas).max(2) - 1;
        }
        Ok(brokers)
    }

    async fn observe(&self, admin: &mut Admin) -> Result<Option<Existing>> {
        let name = &self.wanted.name;
        let Some(topic) = admin.topic(name).await? else { return Ok(None) };
        let config = own_config(admin, name).await?;
        let imports = config.get(IMPORT_KEY).is_some_and(|value| value == "true");
        let partitions = Vec::from_iter((0..topic.partitions.len() as i32).map(|number| (name.clone(), number)));
        // The sizes reveal records that are not committed yet.
        let has_bytes = self.room.disks(admin).await?.iter().any(|disk| Some(0) < disk.held);
        let ends = Box::pin(admin.offsets(&partitions, OffsetQuery::Edge(Edge::End))).await?;
        Ok(Some(Existing {
            placement: topic.partitions.into_iter().map(|partition| partition.replicas).collect(),
            source: config.get(IMPORT_SOURCE_KEY).filter(|_| imports).cloned(),
            is_written: has_bytes || ends.values().any(|end| Offset::ZERO < *end),
            imports,
            config,
        }))
    }

    /// Closes an existing topic. Opens it again and fails if a producer was faster, whose record has taken an offset.
    async fn shut_out_producers(&self, admin: &mut Admin, partitions: usize) -> Result<()> {
        let name = &self.wanted.name;
        let closed = [(IMPORT_KEY, "true"), (IMPORT_SOURCE_KEY, PENDING)];
        let closed = Config::from(closed.map(|(key, value)| (key.to_owned(), value.to_owned())));
        self.alter(admin, &changes(closed, &[])).await?;
        self.await_source(admin, Some(PENDING)).await?;
        // No log accepts this import. Its error tells whether the leader has applied the setting.
        let probe = import::encode_end(import::END_MAX, Offset(import::END_MAX.0 - 1));
        let is_open = |error: &ClientError| error.code() == Some(ErrorCode::PolicyViolation);
        let mut relay = Relay::new(&self.cluster.bootstrap, self.cluster.settings.clone());
        for number in 0..partitions as i32 {
            let partition = (name.clone(), number);
            retry_if(is_open, async || {
                Ok(unless(ErrorCode::OutOfOrderSequenceNumber, relay.import(&partition, probe.clone()).await)?)
            })
            .await
            .with_context(|| self.unfinished())?;
        }
        if Box::pin(self.observe(admin)).await?.is_some_and(|existing| existing.is_written) {
            self.alter(admin, &changes(Config::new(), &[IMPORT_KEY, IMPORT_SOURCE_KEY])).await?;
            self.await_source(admin, None).await?;
            bail!("a producer has just written to topic {name}; restore under another name");
        }
        Ok(())
    }

    /// Waits until all running brokers have this value of the topic's source.
    async fn await_source(&self, admin: &mut Admin, source: Option<&str>) -> Result<()> {
        retry(async || {
            for broker in admin.cluster().await?.brokers {
                let config = own_config(&mut admin.at_broker(broker).await?, &self.wanted.name).await?;
                if config.get(IMPORT_SOURCE_KEY).map(String::as_str) != source {
                    let message = "a broker does not have the topic's new settings";
                    check("DescribeConfigs", ErrorCode::RequestTimedOut.code(), Some(message))?;
                }
            }
            Ok(())
        })
        .await
    }

    async fn alter(&self, admin: &mut Admin, changes: &Changes) -> Result<()> {
        retry(async || Ok(admin.alter_topic_config(&self.wanted.name, changes).await?)).await
    }

    fn new_topic(&self, brokers: usize) -> NewTopic {
        NewTopic {
            name: self.wanted.name.clone(),
            partitions: Some(self.wanted.sizes.len() as i32),
            replication_factor: Some(self.wanted.topic.replicas.min(brokers) as i16),
            config: self.importing(),
        }
    }

    /// Returns the topic's settings during the restore.
    fn importing(&self) -> Config {
        let mut config = self.wanted.topic.config.clone();
        // Brokers refuse to switch this on during an import.
        config.remove(DISKLESS_KEY);
        config.extend(IMPORTING.map(|(key, value)| (key.to_owned(), value.to_owned())));
        config.insert(IMPORT_SOURCE_KEY.to_owned(), self.wanted.source.clone());
        config
    }

    fn topics(&self) -> Topics {
        Topics::from([(self.wanted.name.clone(), self.wanted.topic.clone())])
    }
}

/// Returns the settings that a topic does not inherit.
pub(crate) async fn own_config(admin: &mut Admin, name: &str) -> Result<Config, ClientError> {
    let own = admin.topic_config(name).await?.into_iter().filter(|(_, entry)| entry.source == ConfigSource::Topic);
    Ok(own.filter_map(|(key, entry)| Some((key, entry.value?))).collect())
}

/// Returns whether an attempt is worth repeating. A KafkaTopic or a client may create the topic at any moment.
fn may_pass(error: &ClientError) -> bool {
    error.is_retriable() || error.code() == Some(ErrorCode::TopicAlreadyExists)
}

/// Returns the changes that set `config`, and remove each of the `others` that it lacks.
fn changes(config: Config, others: &[&str]) -> Changes {
    let mut changes = Changes::from_iter(others.iter().map(|key| ((*key).to_owned(), ConfigChange::Delete)));
    changes.extend(config.into_iter().map(|(key, value)| (key, ConfigChange::Set(value))));
    changes
}

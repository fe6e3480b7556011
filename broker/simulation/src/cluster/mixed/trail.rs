//! Checks the audit trail against the images that nodes have published.
//!
//! The events between two images must lead from the first to the second, each from the old value that it names. So a
//! committed change without an event shows, and so does an event for a refused change. Only a reported gap is excused.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_audit::{Action, Event, Kind, TOPIC};
use ottla_metadata::Image;
use ottla_metadata::image::Resource;
use ottla_vocabulary::{Duration, Offset, PartitionIndex};

use super::TOPICS;
use crate::broken;
use crate::cluster::Cluster;
use crate::model::{Kept, Violation};

/// The time in which a healed cluster must write its events. A writer pauses for seconds after a failure.
const WRITTEN_WITHIN: Duration = Duration::from_secs(30);

/// The settings, topic ids and placements of an image, by the resource's name and the key of a change.
type Values = BTreeMap<(String, String), String>;

/// The values of the published images, by the ends of these.
pub(in crate::cluster) struct Trail(BTreeMap<Offset, Values>);

impl Trail {
    /// Waits until the audit topic has events, and begins with the newest image.
    pub(in crate::cluster) fn begin(cluster: &mut Cluster) -> Kept<Trail> {
        let has_events = |cluster: &Cluster| {
            (0..cluster.len()).any(|place| !cluster.stored(place, &format!("{TOPIC}-0")).is_empty())
        };
        if !cluster.until(30_000, has_events)? {
            broken!("a new cluster writes no audit trail");
        }
        Ok(Trail(cluster.newest_image().map(|image| (image.end, values_of(image))).into_iter().collect()))
    }

    /// Notes the images since the last call, because the cluster keeps only the latest ones.
    pub(in crate::cluster) fn observe(&mut self, cluster: &Cluster) {
        let end = self.0.last_key_value().map_or(Offset::ZERO, |(end, _)| *end);
        self.0.extend(cluster.agreement.images_after(end).map(|image| (image.end, values_of(image))));
    }

    /// Checks every replica of the audit topic in a healed cluster. Returns whether none lacks a change of metadata.
    pub(in crate::cluster) fn audit(&mut self, cluster: &mut Cluster) -> Kept<bool> {
        self.observe(cluster);
        let until = cluster.now().instant + WRITTEN_WITHIN;
        loop {
            match self.check_replicas(cluster) {
                Err(_) if cluster.now().instant < until => cluster.pass(3000)?,
                checked => return checked,
            }
        }
    }

    fn check_replicas(&self, cluster: &Cluster) -> Kept<bool> {
        let partition =
            cluster.newest_image().and_then(|image| image.topics.by_text(TOPIC)?.partition(PartitionIndex(0)));
        let Some(partition) = partition else { broken!("the audit topic is gone") };
        let mut is_whole = true;
        for node in &partition.replicas {
            let stored = cluster.stored(node.0 as usize - 1, &format!("{TOPIC}-0"));
            let events: Option<Vec<Event>> = stored.iter().map(|record| Event::from_json(&record.value)).collect();
            let Some(events) = events else { broken!("the trail of node {node} has a record that is no event") };
            self.check(&events).map_err(|violation| Violation(format!("the trail of node {node}: {}", violation.0)))?;
            is_whole &= events.iter().all(|event| gap_of(event).is_none());
        }
        Ok(is_whole)
    }

    fn check(&self, events: &[Event]) -> Kept {
        let mut by_offset: BTreeMap<Offset, &Event> = BTreeMap::new();
        for event in events {
            let Some(offset) = event.metadata_offset.map(Offset) else { continue };
            if by_offset.last_key_value().is_some_and(|(last, _)| offset <= *last) {
                broken!("an event is repeated or out of order: {event:?}");
            }
            by_offset.insert(offset, event);
        }
        let gaps: Vec<Range<Offset>> = events.iter().filter_map(gap_of).collect();
        for ((from, before), (to, after)) in self.0.iter().zip(self.0.iter().skip(1)) {
            if gaps.iter().any(|gap| gap.start < *to && *from < gap.end) {
                continue;
            }
            let mut values = before.clone();
            by_offset.range(*from..*to).try_for_each(|(_, event)| replay(&mut values, event))?;
            if let Some(key) = values.keys().chain(after.keys()).find(|key| values.get(*key) != after.get(*key)) {
                broken!(
                    "the events of {from}..{to} leave {key:?} at {:?} instead of {:?}",
                    values.get(key),
                    after.get(key)
                );
            }
        }
        Ok(())
    }
}

/// Returns the settings of a topic at its deletion, given its last image. A change may be published with the deletion.
pub(super) fn last_settings(cluster: &Cluster, image: &Image, topic: &str) -> BTreeMap<String, String> {
    let mut settings = BTreeMap::clone(image.configs.get(&Resource::topic(topic)).expect("the topic has settings"));
    let longest = (0..cluster.len()).map(|place| cluster.stored(place, &format!("{TOPIC}-0"))).max_by_key(Vec::len);
    let events = longest.iter().flatten().filter_map(|record| Event::from_json(&record.value));
    let later = events.filter(|event| Some(image.end.0) <= event.metadata_offset);
    for change in
        later.filter(|event| event.action == Action::Alter && event.name == topic).flat_map(|event| event.changes)
    {
        settings.remove(&change.key);
        settings.extend(change.new.map(|new| (change.key, new)));
    }
    settings
}

fn values_of(image: &Image) -> Values {
    let mut values = Values::new();
    for (resource, settings) in image.configs.iter() {
        values.extend(settings.iter().map(|(key, value)| ((resource.name.clone(), key.clone()), value.clone())));
    }
    for (topic, index, partition) in image.topics.partitions() {
        let name = topic.name.as_str();
        values.insert((name.to_owned(), "id".to_owned()), topic.id.to_string());
        // The event of a new topic has no placement, and only these topics move.
        if TOPICS.contains(&name) {
            let staying = partition.replicas.iter().filter(|node| !partition.removing.contains(node));
            let staying: Vec<String> = staying.map(ToString::to_string).collect();
            values.insert((name.to_owned(), format!("{name}-{index}")), staying.join(","));
        }
    }
    values
}

fn gap_of(event: &Event) -> Option<Range<Offset>> {
    let change = event.changes.iter().find(|change| event.action == Action::Gap && change.key == "metadata_offset")?;
    Some(Offset(change.old.as_ref()?.parse().ok()?)..Offset(change.new.as_ref()?.parse().ok()?))
}

fn replay(values: &mut Values, event: &Event) -> Kept {
    if !matches!(event.kind, Kind::Topic | Kind::Broker) {
        return Ok(());
    }
    if event.author.is_none() && TOPICS.contains(&event.name.as_str()) {
        broken!("a client's change has no author: {event:?}");
    }
    for change in event.changes.iter().filter(|one| !matches!(one.key.as_str(), "partitions" | "replication.factor")) {
        let key = (event.name.clone(), change.key.clone());
        let old = values.remove(&key);
        if old != change.old {
            broken!("{} was {old:?} before {event:?}", change.key);
        }
        values.extend(change.new.clone().map(|new| (key, new)));
    }
    if event.action == Action::Delete {
        values.remove(&(event.name.clone(), format!("{}-0", event.name)));
    }
    Ok(())
}

//! The last state of a deleted topic, for the trash.
//!
//! A [`crate::Delta`] cannot tell it: the topic may have changed between the earlier image and its deletion, and a broker
//! that starts has no earlier image.

use std::sync::Arc;

use ottla_vocabulary::TopicId;

use crate::image::{Cluster, Image, Resource, Settings, Topic};

/// A topic and its surroundings, just before its deletion.
#[derive(Clone, Debug, PartialEq)]
pub struct Removal {
    /// The topic.
    pub topic: Arc<Topic>,
    /// Its own settings.
    pub settings: Arc<Settings>,
    /// The registrations of the brokers.
    pub cluster: Arc<Cluster>,
    /// `__consumer_offsets`, if it existed.
    pub offsets_topic: Option<Arc<Topic>>,
}

impl Removal {
    /// Returns the state of a topic in an image.
    pub fn of(image: &Image, id: TopicId) -> Option<Removal> {
        let topic = Arc::clone(image.topics.get(id)?);
        Some(Removal {
            settings: image.configs.get(&Resource::topic(topic.name.as_str())).cloned().unwrap_or_default(),
            topic,
            cluster: Arc::clone(&image.cluster),
            offsets_topic: image.topics.by_text("__consumer_offsets").cloned(),
        })
    }
}

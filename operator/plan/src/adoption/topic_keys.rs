//! The topic keys that Kafka and Ottla do not share. `diskless.enable` is an obstacle to an adoption and to a return. Both
//! are checked before the first node is replaced, so they never strand a cluster halfway. A return removes the keys of
//! the protection and the trash by itself.

use std::collections::BTreeMap;

use ottla_config::catalogue::{DELETION_PROTECTION_KEY, DISKLESS_KEY};
use ottla_config::trash;
use ottla_model::view::{Meta, Pod};

use super::members::{Member, is_ottla};
use super::obstacles::{MIRROR, VERSION};
use super::{ADOPT, Adoption};
use crate::access;
use crate::plan::Action;
use crate::question::{Answer, Question};

/// The releases whose controllers refuse every other change to a topic that has an unknown key.
const STRICT_RELEASES: [&str; 4] = ["3.9.", "4.0.", "4.1.", "4.2."];
/// The keys of the protection and the trash.
const OWN_KEYS: [&str; 2] = [DELETION_PROTECTION_KEY, trash::RETENTION];
/// The most topics that lose a key in one pass. The controller writes their changes as one batch.
const REMOVALS_MAX: usize = 5000;

impl Adoption<'_> {
    /// Checks that Kafka has no diskless topic. KIP-1150 keeps its only copy in a format that Ottla does not read.
    pub(super) fn check_diskless_of_kafka(&self) -> Result<(), String> {
        if self.members.iter().any(Member::involves_ottla) {
            return Ok(());
        }
        let values = self
            .topic_values(DISKLESS_KEY)
            .map_err(|why| format!("cannot ask the brokers for diskless topics: {why}"))?;
        let Some((topic, _)) = values.iter().find(|(_, value)| value.eq_ignore_ascii_case("true")) else {
            return Ok(());
        };
        Err(format!(
            "topic {topic} has {DISKLESS_KEY}=true, and Kafka and Ottla cannot share a diskless topic; set {ADOPT} to \
             false, and {MIRROR}"
        ))
    }

    /// Checks that Kafka could still change every topic. A return from a cluster in trouble is never held back.
    pub(super) fn check_diskless_of_ottla(&self) -> Result<(), String> {
        let is_serving = |pod: Pod<'_>| is_ottla(pod) && pod.is_up();
        if !self.members.iter().all(|member| is_ottla(member.entry) && member.pod.is_some_and(is_serving)) {
            return Ok(());
        }
        let Some(version) = self.strict_version() else { return Ok(()) };
        let Some((topic, value)) = self.topic_values(DISKLESS_KEY).ok().and_then(BTreeMap::first_key_value) else {
            return Ok(());
        };
        Err(format!(
            "topic {topic} has {DISKLESS_KEY}={value}, so Kafka {version} would refuse every other change to it; remove \
             the setting from all topics, and the return begins"
        ))
    }

    /// Names a topic whose KafkaTopic may not be ready after a return. Only its owner can change that manifest.
    pub(super) fn warn_of_own_keys(&self) -> Option<String> {
        if !self.members.iter().any(Member::involves_ottla) {
            return None;
        }
        OWN_KEYS.into_iter().find_map(|key| {
            let (topic, _) = self.topic_values(key).ok()?.first_key_value()?;
            Some(format!(
                "topic {topic} has {key}, which Kafka lacks, so take it out of your KafkaTopics if you return"
            ))
        })
    }

    /// Removes the keys of the protection and the trash, unless Kafka will drop them by itself.
    pub(super) fn remove_own_keys(&self) -> Vec<Action> {
        if self.strict_version().is_none() {
            return Vec::new();
        }
        let remove = |key: &'static str| {
            let values = self.topic_values(key).ok().filter(|values| !values.is_empty())?;
            let topics = values.keys().take(REMOVALS_MAX).cloned().collect();
            let access = access::to_cluster(self.pass.kafka.name(), self.pass.kafka.namespace(), self.pass.inquiry);
            Some(Action::ConfigureTopics {
                pod: self.members.first()?.name.to_owned(),
                access,
                key,
                value: None,
                topics,
            })
        };
        OWN_KEYS.into_iter().filter_map(remove).collect()
    }

    /// Returns the version to which nodes return, if it is one of [`STRICT_RELEASES`].
    fn strict_version(&self) -> Option<String> {
        let originals = self.members.iter().filter_map(Member::original);
        let mut versions = originals.filter_map(|pod| Meta::of(&pod).annotation(VERSION).map(str::to_owned));
        versions.find(|version| STRICT_RELEASES.iter().any(|one| version.starts_with(one)))
    }

    /// Returns the value of a key for each topic that is described with it. Ottla describes it only where it is set.
    fn topic_values(&self, key: &'static str) -> Result<&BTreeMap<String, String>, &str> {
        let access = access::to_cluster(self.pass.kafka.name(), self.pass.kafka.namespace(), self.pass.inquiry);
        match self.pass.inquiry.answer(Question::TopicValues(access, key)) {
            Some(Answer::TopicValues(answer)) => answer.as_ref().map_err(String::as_str),
            _ => Err("they have not answered yet"),
        }
    }
}

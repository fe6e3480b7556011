//! Which records the settings of a topic allow to disappear. The settings are resolved here and not with the broker's
//! code, so that a mistake in that code shows.
//!
//! Brokers learn of a change at different times. So a replaced policy counts while any of them has it, but it may remove
//! records for little more than a session.

use std::collections::BTreeMap;

use ottla_metadata::Image;
use ottla_metadata::image::Resource;
use ottla_vocabulary::{Duration, Instant, Offset, Timestamp};

use super::chronicle::Entry;
use super::{Feature, SEGMENT_BYTES};

/// How long a broker may take to apply the image that it has published.
const APPLIED_WITHIN: Duration = Duration::from_millis(500);

/// The session of a broker, plus the time for which a deposed controller may still confirm its metadata.
const OUTDATED_MAX: Duration = Duration::from_secs(4 + 3);

/// Brokers estimate the size of a part of a remote segment, and a delete horizon makes a batch larger.
const SIZE_ERROR_BYTES: u64 = SEGMENT_BYTES / 2;

/// The effective settings that remove records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Policy {
    pub(super) compacts: bool,
    pub(super) retention_ms: Option<i64>,
    pub(super) retention_bytes: Option<u64>,
    pub(super) is_tiered: bool,
    pub(super) has_local_retention: bool,
    /// Whether tiering was disabled, which deletes the offloaded records.
    drops_remote: bool,
    inherits_compaction: bool,
    inherits_ms: bool,
    inherits_bytes: bool,
}

/// How far a partition and the clocks have advanced.
#[derive(Clone, Copy, Debug)]
pub(super) struct Extent {
    /// The latest time that any broker's clock has shown.
    pub(super) wall: Timestamp,
    /// The end of the committed records.
    pub(super) end: Offset,
    /// The size of all batches so far, committed or not.
    pub(super) bytes: u64,
}

/// Every policy that a topic has had.
#[derive(Debug, Default)]
pub(super) struct Policies {
    /// The end of each one's validity, and the extent at that time.
    valid: BTreeMap<Policy, (Instant, Extent)>,
    /// The last time at which each was that of the newest image.
    newest_at: BTreeMap<Policy, Instant>,
    /// The end of the records that had been tiered when tiering was last disabled.
    dropped_end: Offset,
}

impl Policy {
    pub(super) fn of(image: &Image, topic: &str) -> Policy {
        let own = |key: &str| image.configs.value(&Resource::topic(topic), key);
        let effective = |key| own(key).or_else(|| image.configs.value(&Resource::all_brokers(), &format!("log.{key}")));
        let limit = |key| effective(key)?.parse::<u64>().ok();
        let is_tiered = own("remote.storage.enable") == Some("true");
        let cleanup = effective("cleanup.policy").unwrap_or("delete");
        Policy {
            compacts: cleanup.contains("compact") && !is_tiered,
            retention_ms: limit("retention.ms").filter(|_| cleanup.contains("delete")).map(|ms| ms as i64),
            retention_bytes: limit("retention.bytes").filter(|_| cleanup.contains("delete")),
            is_tiered,
            has_local_retention: is_tiered && limit("local.retention.ms").or(limit("local.retention.bytes")).is_some(),
            drops_remote: own("remote.storage.enable") == Some("false"),
            inherits_compaction: own("cleanup.policy").is_none(),
            inherits_ms: own("retention.ms").is_none(),
            inherits_bytes: own("retention.bytes").is_none(),
        }
    }
}

impl Policies {
    /// Notes the newest policy, and those that brokers have now.
    pub(super) fn on_seen(
        &mut self,
        newest: Policy,
        known: impl Iterator<Item = Policy>,
        now: Instant,
        extent: Extent,
    ) {
        self.newest_at.insert(newest, now);
        for mut policy in known {
            if OUTDATED_MAX < now.since(*self.newest_at.entry(policy).or_insert(now)) {
                policy = Policy { compacts: false, retention_ms: None, retention_bytes: None, ..policy };
            }
            self.valid.insert(policy, (now + APPLIED_WITHIN, extent));
        }
        self.valid.values_mut().filter(|(until, _)| now <= *until).for_each(|(_, reached)| *reached = extent);
        if newest.drops_remote {
            self.dropped_end = self.end_of(|policy| policy.is_tiered);
        }
    }

    /// Returns the end of the records that have been under a policy of some kind.
    pub(super) fn end_of(&self, is_of_kind: fn(&Policy) -> bool) -> Offset {
        let ends = self.valid.iter().filter(|(policy, _)| is_of_kind(policy)).map(|(_, (_, extent))| extent.end);
        ends.max().unwrap_or(Offset::ZERO)
    }

    /// Returns whether only the cluster's default can have compacted an offset.
    pub(super) fn is_compacted_by_default(&self, offset: Offset) -> bool {
        self.end_of(|policy| policy.compacts && !policy.inherits_compaction) <= offset
    }

    /// Returns whether the disabling of tiering may have deleted an offset.
    pub(super) fn may_drop(&self, offset: Offset) -> bool {
        offset < self.dropped_end
    }

    /// Returns the kind of retention that may have deleted a record of a batch, and whether its limit was a default.
    pub(super) fn expiry(&self, entry: &Entry, timestamp: Timestamp) -> Option<(Feature, bool)> {
        self.valid.iter().filter(|(_, (_, extent))| entry.header.base_offset < extent.end).find_map(
            |(policy, (_, extent))| {
                let is_old = policy.retention_ms.is_some_and(|ms| timestamp.0 + ms < extent.wall.0);
                let is_surplus = policy
                    .retention_bytes
                    .is_some_and(|bytes| entry.bytes_through + bytes <= extent.bytes + SIZE_ERROR_BYTES);
                let by_time = is_old.then_some((Feature::RetentionByTime, policy.inherits_ms));
                by_time.or(is_surplus.then_some((Feature::RetentionBySize, policy.inherits_bytes)))
            },
        )
    }
}

//! The coordinator's settings, taken from the broker's configuration.

use ottla_config::broker::consumer_groups::Overridable;
pub use ottla_config::broker::consumer_groups::{ConsumerGroupConfig, MigrationPolicy};
pub use ottla_config::broker::share_groups::ShareGroupConfig;
pub use ottla_config::broker::streams_groups::StreamsGroupConfig;
use ottla_metadata::Image;
use ottla_metadata::image::{Resource, ResourceType};
use ottla_vocabulary::{Duration, GroupId};
use ottla_wire::ErrorCode;

use crate::consumer::request::Refusal;

/// The settings of a [`crate::Shard`], each named after its configuration key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `group.min.session.timeout.ms`: a shorter session is refused.
    pub session_timeout_min: Duration,
    /// `group.max.session.timeout.ms`: a longer session is refused.
    pub session_timeout_max: Duration,
    /// `group.initial.rebalance.delay.ms`: how long the first members of an empty group wait for others.
    pub initial_rebalance_delay: Duration,
    /// `group.max.size`: the maximum number of members of a classic group.
    pub size_max: usize,
    /// The size limit of one batch of `__consumer_offsets`. A group's generation is a single record.
    pub record_bytes_max: usize,
    /// `offset.metadata.max.bytes`: the maximum length of the text stored with a committed offset.
    pub offset_metadata_bytes_max: usize,
    /// `offsets.commit.timeout.ms`: how long a reply waits for the records that it depends on to be committed.
    pub commit_timeout: Duration,
    /// `offsets.retention.minutes`: how long offsets are kept after their group has become empty.
    pub offsets_retention: Duration,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval: Duration,
    /// The `group.consumer.` keys.
    pub consumer: ConsumerGroupConfig,
    /// The `group.share.` keys.
    pub share: ShareGroupConfig,
    /// The `group.streams.` keys.
    pub streams: StreamsGroupConfig,
}

impl Default for Settings {
    /// Returns Kafka's defaults.
    fn default() -> Settings {
        Settings {
            session_timeout_min: Duration::from_secs(6),
            session_timeout_max: Duration::from_secs(30 * 60),
            initial_rebalance_delay: Duration::from_secs(3),
            size_max: usize::MAX,
            record_bytes_max: (1 << 20) + 12,
            offset_metadata_bytes_max: 4096,
            commit_timeout: Duration::from_secs(5),
            offsets_retention: Duration::from_secs(7 * 24 * 60 * 60),
            offsets_retention_check_interval: Duration::from_secs(10 * 60),
            consumer: ConsumerGroupConfig::default(),
            share: ShareGroupConfig::default(),
            streams: StreamsGroupConfig::default(),
        }
    }
}

/// The effective timeouts and intervals of one group: from its own configuration, or else the broker's.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Timing {
    pub(crate) session_timeout: Duration,
    pub(crate) heartbeat_interval: Duration,
    pub(crate) assignment_interval: Duration,
}

impl Settings {
    /// Limits a record to `max.message.bytes`, which does not apply to the batches of consumer, share and streams groups.
    pub(crate) fn check_size(&self, field: &str, bytes: usize) -> Result<(), Refusal> {
        let max = self.record_bytes_max;
        if bytes <= max {
            return Ok(());
        }
        let message = format!("{field} has {bytes} bytes, but max.message.bytes of __consumer_offsets allows {max}.");
        Err(Refusal::new(ErrorCode::InvalidRequest, message))
    }

    pub(crate) fn timing_of(&self, image: &Image, group: &GroupId) -> Timing {
        let ConsumerGroupConfig { session_timeout, heartbeat_interval, assignment_interval, .. } = &self.consumer;
        Timing::of(image, group, "consumer", [session_timeout, heartbeat_interval, assignment_interval])
    }

    pub(crate) fn share_timing_of(&self, image: &Image, group: &GroupId) -> Timing {
        let ShareGroupConfig { session_timeout, heartbeat_interval, assignment_interval, .. } = &self.share;
        Timing::of(image, group, "share", [session_timeout, heartbeat_interval, assignment_interval])
    }
}

impl Timing {
    /// Applies the group's own keys, which start with `kind`, to the broker's values.
    fn of(image: &Image, group: &GroupId, kind: &str, [session, heartbeat, assignment]: [&Overridable; 3]) -> Timing {
        let own = image.configs.get(&Resource::new(ResourceType::GROUP, group.as_str()));
        let set = |name: &str| own.and_then(|own| own.get(&format!("{kind}.{name}"))).map(String::as_str);
        let session_timeout = session.with(set("session.timeout.ms"));
        let heartbeat_interval = heartbeat.with(set("heartbeat.interval.ms"));
        Timing {
            session_timeout,
            // The controller checks this, but against its own bounds and defaults, which may differ or have changed.
            heartbeat_interval: if heartbeat_interval < session_timeout {
                heartbeat_interval
            } else {
                session_timeout / 3
            },
            assignment_interval: assignment.with(set("assignment.interval.ms")),
        }
    }
}

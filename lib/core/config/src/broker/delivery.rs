//! The settings by which the leader of a partition delivers its records to share groups.

use ottla_vocabulary::Duration;

use crate::properties::Properties;
use crate::values::Values;

/// The broker's settings, and the bounds within which a group may override them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryConfig {
    /// `group.share.max.share.sessions`.
    pub sessions_max: usize,
    /// `errors.deadletterqueue.topic.name.prefix`.
    pub dead_letter_prefix: String,
    /// `errors.deadletterqueue.auto.create.topics.enable`.
    pub creates_dead_letter_topics: bool,
    lock_millis: Limit,
    locks: Limit,
    deliveries: Limit,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Limit {
    default: u32,
    min: u32,
    max: u32,
}

/// The effective settings of one share group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeliveryRules {
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// `share.partition.max.record.locks`.
    pub locks_max: u32,
    /// `share.delivery.count.limit`.
    pub deliveries_max: i16,
    /// `share.renew.acknowledge.enable`.
    pub may_renew: bool,
    /// Whether `share.isolation.level` is `read_committed`.
    pub reads_committed: bool,
    /// `share.auto.offset.reset`.
    pub offset_reset: OffsetReset,
    /// `errors.deadletterqueue.topic.name`.
    pub dead_letter_topic: Option<String>,
    /// `errors.deadletterqueue.copy.record.enable`.
    pub copies_dead_letters: bool,
}

/// Where a share group starts in a partition for which it has no offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetReset {
    /// At the end.
    Latest,
    /// At the start.
    Earliest,
    /// At the first record that is at most this old.
    ByDuration(Duration),
}

impl DeliveryConfig {
    pub(super) fn read(values: &Values) -> DeliveryConfig {
        let limit = |name: &str| {
            let [default, min, max] =
                ["", "min.", "max."].map(|bound| values.size(&format!("group.share.{bound}{name}")));
            Limit { default, min, max }
        };
        DeliveryConfig {
            sessions_max: values.size("group.share.max.share.sessions") as usize,
            dead_letter_prefix: values.text("errors.deadletterqueue.topic.name.prefix").unwrap_or_default(),
            creates_dead_letter_topics: values.boolean("errors.deadletterqueue.auto.create.topics.enable"),
            lock_millis: limit("record.lock.duration.ms"),
            locks: limit("partition.max.record.locks"),
            deliveries: limit("delivery.count.limit"),
        }
    }

    /// Returns the rules of a group, whose own settings `own` looks up. Numbers are clamped, because the bounds may have
    /// changed since they were set.
    pub fn rules<'a>(&self, own: impl Fn(&str) -> Option<&'a str>) -> DeliveryRules {
        let own = |name| own(name).map(str::trim);
        let is = |name, value| own(name).is_some_and(|set| set.eq_ignore_ascii_case(value));
        let number = |name, limit: Limit| {
            let set = own(name).and_then(|set| set.parse::<u32>().ok());
            set.map_or(limit.default, |set| set.max(limit.min).min(limit.max))
        };
        DeliveryRules {
            lock_duration: Duration::from_millis(number("share.record.lock.duration.ms", self.lock_millis).into()),
            locks_max: number("share.partition.max.record.locks", self.locks),
            deliveries_max: number("share.delivery.count.limit", self.deliveries) as i16,
            may_renew: !is("share.renew.acknowledge.enable", "false"),
            reads_committed: is("share.isolation.level", "read_committed"),
            offset_reset: own("share.auto.offset.reset").and_then(OffsetReset::parse).unwrap_or(OffsetReset::Latest),
            dead_letter_topic: own("errors.deadletterqueue.topic.name")
                .filter(|name| !name.is_empty())
                .map(str::to_owned),
            copies_dead_letters: is("errors.deadletterqueue.copy.record.enable", "true"),
        }
    }
}

impl Default for DeliveryRules {
    /// Returns Kafka's defaults.
    fn default() -> DeliveryRules {
        DeliveryConfig::read(&Values::parse(&Properties::default()).0).rules(|_| None)
    }
}

impl OffsetReset {
    /// Parses a value of `share.auto.offset.reset`.
    pub fn parse(text: &str) -> Option<OffsetReset> {
        match text {
            "latest" => Some(OffsetReset::Latest),
            "earliest" => Some(OffsetReset::Earliest),
            _ => text.strip_prefix("by_duration:").and_then(duration).map(OffsetReset::ByDuration),
        }
    }
}

/// Parses a non-negative ISO 8601 duration of days, hours, minutes and seconds, as Java's `Duration` does.
pub(super) fn duration(text: &str) -> Option<Duration> {
    let upper = text.to_ascii_uppercase();
    let rest = upper.strip_prefix('P').filter(|rest| !rest.is_empty() && !rest.ends_with('T'))?;
    let (days, mut time) = rest.split_once('T').unwrap_or((rest, ""));
    let mut seconds = if days.is_empty() { 0.0 } else { 86_400.0 * number(days.strip_suffix('D')?, false)? };
    for (unit, factor) in [('H', 3600.0), ('M', 60.0), ('S', 1.0)] {
        if let Some((count, rest)) = time.split_once(unit) {
            seconds += factor * number(count, unit == 'S')?;
            time = rest;
        }
    }
    time.is_empty().then(|| Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX))
}

fn number(text: &str, may_have_fraction: bool) -> Option<f64> {
    let text = text.strip_prefix('+').unwrap_or(text);
    let (whole, part) = text.split_once('.').filter(|_| may_have_fraction).unwrap_or((text, ""));
    let has_only_digits = whole.bytes().chain(part.bytes()).all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| has_only_digits && (1..=18).contains(&whole.len()) && part.len() <= 9)
}

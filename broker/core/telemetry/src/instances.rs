//! The client instances that have requested their subscription from this broker: their rate limits and their latest
//! metrics.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use ottla_records::Codec;
use ottla_vocabulary::{Duration, Instant, Uuid};
use ottla_waiting::Tally;
use ottla_wire::ErrorCode;

use crate::series::{Series, label_value};
use crate::subscription::{Client, Subscription};

/// The same limit as Kafka's. The user with the most instances loses the one that would expire first; that client loses
/// only the sums of its counters.
const INSTANCES_MAX: usize = 16_384;
/// An instance is forgotten after three intervals of silence, but not sooner than this.
const LIFETIME_MIN: Duration = Duration::from_secs(60);
/// The size limit for all series on the metrics page: about 50,000 series. Series are evicted from the user with the
/// most bytes.
const SERIES_BYTES_MAX: usize = 16 << 20;

/// About the memory of an instance without its series.
const INSTANCE_BYTES: usize = 512;

/// The client instances of one broker.
#[derive(Debug, Default)]
pub struct Instances {
    by_key: BTreeMap<Key, Instance>,
    by_expiry: BTreeSet<(Instant, Key)>,
    instances: Tally<Arc<str>>,
    series_bytes: Tally<Arc<str>>,
    counts: Counts,
    /// A quarter is for instances, and half for the text of series.
    budget_bytes: Option<usize>,
}

/// Counters since the start of the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Requests that arrived before their interval had elapsed.
    pub throttled: u64,
    /// Pushes for an outdated subscription.
    pub unknown_subscriptions: u64,
    /// Pushes that were read.
    pub exported: u64,
    /// Pushes that could not be read.
    pub unreadable: u64,
    /// Data points that were dropped because of a limit or an unsupported type.
    pub dropped: u64,
}

/// The fields of a PushTelemetry request that decide whether its metrics are read.
#[derive(Clone, Copy, Debug)]
pub struct Push {
    /// The subscription that the client knows.
    pub subscription_id: i32,
    /// Whether this is the client's last push, which may come early.
    pub is_terminating: bool,
    /// Kafka's number of the codec.
    pub compression_type: i8,
    /// Whether the metrics exceed `telemetry.max.bytes`.
    pub is_too_large: bool,
}

/// A user and an instance id. Ids are not secret, and one user must not be able to replace another's metrics.
type Key = (Arc<str>, Uuid);

#[derive(Debug)]
struct Instance {
    /// The connection and the subscription to which `turn` applies.
    of: (SocketAddr, i32),
    turn: Turn,
    expiry: Instant,
    series: Arc<Series>,
}

/// The state that decides which request a client may send next.
#[derive(Debug, Default)]
struct Turn {
    /// When a request last began an interval.
    last: Option<Instant>,
    /// Whether that request was a push. The first push after a subscription may come at any time.
    has_pushed: bool,
    /// Whether the last push failed with an error that the client handles by requesting its subscription again.
    may_request_early: bool,
    has_terminated: bool,
}

impl Instances {
    /// Creates an empty set with a limit on its memory.
    pub fn within(budget_bytes: usize) -> Instances {
        Instances { budget_bytes: Some(budget_bytes), ..Instances::default() }
    }

    /// Returns the memory of the instances. A series takes about half as much again as its text.
    pub fn memory_bytes(&self) -> usize {
        self.by_key.len() * INSTANCE_BYTES + self.series_bytes.total() / 2 * 3
    }

    /// Handles a client's request for its subscription.
    ///
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED if the client asks too often.
    pub fn on_get(&mut self, client: &Client<'_>, subscription: &Subscription, now: Instant) -> Result<(), ErrorCode> {
        let turn = &mut self.renew(client, subscription, now).turn;
        if turn.is_due(subscription, now) {
            (turn.last, turn.has_pushed) = (Some(now), false);
        } else if !turn.may_request_early {
            self.counts.throttled += 1;
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        turn.may_request_early = false;
        Ok(())
    }

    /// Decides whether a push is accepted, and returns its codec. [`Instances::on_read`] follows if it has metrics.
    ///
    /// # Errors
    /// Kafka's code for the first rule that the push breaks.
    pub fn on_push(
        &mut self,
        client: &Client<'_>,
        subscription: &Subscription,
        push: Push,
        now: Instant,
    ) -> Result<Codec, ErrorCode> {
        let is_reserved = u128::from_be_bytes(client.instance_id.0) <= 1;
        if is_reserved {
            return Err(ErrorCode::InvalidRequest);
        }
        let Instance { turn, of: (_, subscription_id), .. } = self.renew(client, subscription, now);
        let result = turn.push(subscription, push.is_terminating, now).and_then(|()| push.check(*subscription_id));
        turn.may_request_early =
            matches!(result, Err(ErrorCode::UnknownSubscriptionId | ErrorCode::UnsupportedCompressionType));
        self.counts.throttled += u64::from(result == Err(ErrorCode::ThrottlingQuotaExceeded));
        self.counts.unknown_subscriptions += u64::from(result == Err(ErrorCode::UnknownSubscriptionId));
        result
    }

    /// Replaces a client's series by those of an accepted push, if there is room for them.
    ///
    /// # Errors
    /// The error of reading the push.
    pub fn on_read(&mut self, client: &Client<'_>, read: Result<Series, ErrorCode>) -> Result<(), ErrorCode> {
        let mut series = read.inspect_err(|_| self.counts.unreadable += 1)?;
        self.counts.exported += 1;
        self.counts.dropped += series.dropped();
        // The instance may have been evicted while its push was being decoded.
        let key = key(client);
        let Some(previous) = self.replace_series(&key, Series::default()) else { return Ok(()) };
        if self.make_room_for_series(&key.0, series.bytes()) {
            series.accumulate(&previous);
            self.replace_series(&key, series);
        } else {
            self.counts.dropped += series.iter().count() as u64;
        }
        Ok(())
    }

    /// Returns the counters, and the series of each instance.
    pub fn measure(&mut self, now: Instant) -> (Counts, Vec<Arc<Series>>) {
        self.expire(now);
        (self.counts, self.by_key.values().map(|instance| Arc::clone(&instance.series)).collect())
    }

    /// Finds or creates a client's instance, and postpones its expiry. As in Kafka, a client starts afresh on a new connection and
    /// after its subscription has changed.
    fn renew(&mut self, client: &Client<'_>, subscription: &Subscription, now: Instant) -> &mut Instance {
        let (key, of) = (key(client), (client.address, subscription.id(client.instance_id)));
        self.expire(now);
        if !self.by_key.contains_key(&key) {
            self.make_room_for_instance(&key.0);
            self.instances.add(Arc::clone(&key.0), 1);
        }
        let expiry = now + LIFETIME_MIN.max(3 * subscription.interval);
        let new = || Instance { of, turn: Turn::default(), expiry, series: Arc::default() };
        let instance = self.by_key.entry(key.clone()).or_insert_with(new);
        self.by_expiry.remove(&(std::mem::replace(&mut instance.expiry, expiry), key.clone()));
        self.by_expiry.insert((expiry, key));
        if std::mem::replace(&mut instance.of, of) != of {
            instance.turn = Turn::default();
        }
        instance
    }

    fn expire(&mut self, now: Instant) {
        while let Some(expired) = self.by_expiry.first().filter(|(expiry, _)| *expiry <= now).cloned() {
            self.forget(&expired);
        }
    }

    fn make_room_for_instance(&mut self, user: &Arc<str>) {
        if self.by_key.len() < INSTANCES_MAX.min(self.budget_bytes.unwrap_or(usize::MAX) / 4 / INSTANCE_BYTES) {
            return;
        }
        // An instance cannot be refused. Without a donor, it replaces one of its own user's, if there is one.
        let donor = self.instances.donor(user, 1, 1).or(self.instances.find(user)).or(self.instances.heaviest());
        if let Some(first) = self.by_expiry.iter().find(|(_, (other, _))| Some(other) == donor).cloned() {
            self.forget(&first);
        }
    }

    /// Drops series of the [donor](Tally::donor) until `bytes` more fit. Returns whether they fit.
    fn make_room_for_series(&mut self, user: &Arc<str>, bytes: usize) -> bool {
        let bytes_max = SERIES_BYTES_MAX.min(self.budget_bytes.unwrap_or(usize::MAX) / 2);
        let mut excess = (self.series_bytes.total() + bytes).saturating_sub(bytes_max);
        if excess == 0 {
            return true;
        }
        let Some(donor) = self.series_bytes.donor(user, bytes, excess) else { return false };
        let mut displaced = Vec::new();
        for (key, instance) in self.by_key.range((Arc::clone(donor), Uuid::ZERO)..) {
            if 0 < instance.series.bytes() {
                excess = excess.saturating_sub(instance.series.bytes());
                self.counts.dropped += instance.series.iter().count() as u64;
                displaced.push(key.clone());
            }
            if excess == 0 {
                break;
            }
        }
        for key in displaced {
            self.replace_series(&key, Series::default());
        }
        true
    }

    /// Returns the previous series of an instance, or `None` if it is unknown.
    fn replace_series(&mut self, key: &Key, series: Series) -> Option<Arc<Series>> {
        let instance = self.by_key.get_mut(key)?;
        self.series_bytes.replace(Arc::clone(&key.0), instance.series.bytes(), series.bytes());
        Some(std::mem::replace(&mut instance.series, Arc::new(series)))
    }

    fn forget(&mut self, entry @ (_, key): &(Instant, Key)) {
        self.replace_series(key, Series::default());
        self.by_expiry.remove(entry);
        self.by_key.remove(key);
        self.instances.replace(Arc::clone(&key.0), 1, 0);
    }
}

fn key(client: &Client<'_>) -> Key {
    (label_value(client.user).into(), client.instance_id)
}

impl Turn {
    fn is_due(&self, subscription: &Subscription, now: Instant) -> bool {
        self.last.is_none_or(|last| subscription.interval <= now.since(last))
    }

    fn push(&mut self, subscription: &Subscription, is_terminating: bool, now: Instant) -> Result<(), ErrorCode> {
        if std::mem::replace(&mut self.has_terminated, is_terminating) {
            return Err(ErrorCode::InvalidRequest);
        }
        if !self.has_pushed || self.is_due(subscription, now) {
            (self.last, self.has_pushed) = (Some(now), true);
        } else if !is_terminating {
            return Err(ErrorCode::ThrottlingQuotaExceeded);
        }
        Ok(())
    }
}

impl Push {
    fn check(self, subscription_id: i32) -> Result<Codec, ErrorCode> {
        if self.subscription_id != subscription_id {
            return Err(ErrorCode::UnknownSubscriptionId);
        }
        let codec = u8::try_from(self.compression_type).ok().and_then(Codec::from_id);
        let codec = codec.ok_or(ErrorCode::UnsupportedCompressionType)?;
        if self.is_too_large { Err(ErrorCode::TelemetryTooLarge) } else { Ok(codec) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::series::tests::{all_metrics, metric, payload, point};
    use crate::subscription::tests::client;

    /// Plays steps of the form `SECOND:ACTION`, with an interval of ten seconds. Returns the error codes.
    fn play(steps: &str) -> String {
        let (mut instances, mut client, subscription) = (Instances::default(), client(), all_metrics());
        let results = steps.split(' ').map(|step| {
            let (second, action) = step.split_once(':').unwrap();
            let now = Instant::from_millis(1000 * second.parse::<u64>().unwrap());
            match action {
                "reconnect" => client.address.set_port(1),
                "anonymous" => client.instance_id = Uuid::ZERO,
                _ => {}
            }
            let push = Push {
                subscription_id: subscription.id(client.instance_id) ^ i32::from(action == "outdated"),
                is_terminating: action == "last",
                compression_type: if action == "brotli" { 5 } else { 0 },
                is_too_large: action == "large",
            };
            let result = match action {
                "get" | "reconnect" => instances.on_get(&client, &subscription, now),
                _ => instances.on_push(&client, &subscription, push, now).map(drop),
            };
            result.err().map_or("ok", |code| code.name())
        });
        results.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn clients_take_turns_by_kafkas_rules() {
        for (steps, expected) in [
            ("0:get 9:get 10:get", "ok THROTTLING_QUOTA_EXCEEDED ok"),
            ("0:get 1:push 10:push 11:push", "ok ok THROTTLING_QUOTA_EXCEEDED ok"),
            ("0:push 5:get 6:reconnect", "ok THROTTLING_QUOTA_EXCEEDED ok"),
            ("0:push 1:last 20:last", "ok ok INVALID_REQUEST"),
            ("0:last 60:push", "ok ok"),
            ("0:get 1:outdated 2:get 3:get", "ok UNKNOWN_SUBSCRIPTION_ID ok THROTTLING_QUOTA_EXCEEDED"),
            ("0:get 1:brotli 2:get", "ok UNSUPPORTED_COMPRESSION_TYPE ok"),
            ("0:get 1:large 2:get", "ok TELEMETRY_TOO_LARGE THROTTLING_QUOTA_EXCEEDED"),
            ("0:anonymous", "INVALID_REQUEST"),
        ] {
            assert_eq!(play(steps), expected, "{steps}");
        }
    }

    #[test]
    fn a_flood_of_instances_and_series_is_bounded_expires_and_takes_nothing_from_other_users() {
        let (mut instances, subscription) = (Instances::default(), all_metrics());
        let long = "v".repeat(250);
        let points: Vec<_> = (0..1000).map(|number| point(1.0, &[("a", &number.to_string()), ("b", &long)])).collect();
        let large =
            Series::read(&client(), &subscription, Codec::None, &payload(&[metric("m", None, &points)]), 1 << 20);
        let push_as = |instances: &mut Instances, user, millis| {
            let client = Client { user, ..client() };
            instances.on_get(&client, &subscription, Instant::from_millis(millis)).unwrap();
            instances.on_read(&client, large.clone()).unwrap();
        };
        let has_series = |instances: &Instances, user| {
            instances.by_key.get(&key(&Client { user, ..client() })).is_some_and(|one| 0 < one.series.bytes())
        };
        push_as(&mut instances, "early", 0);
        for number in 2..INSTANCES_MAX as u64 + 100 {
            let client = Client { instance_id: Uuid(u128::from(number).to_be_bytes()), ..client() };
            instances.on_get(&client, &subscription, Instant::from_millis(number)).unwrap();
            match number {
                ..200 => instances.on_read(&client, large.clone()).unwrap(),
                200 => push_as(&mut instances, "late", number),
                _ => {}
            }
            assert!(instances.by_key.len() <= INSTANCES_MAX && instances.series_bytes.total() <= SERIES_BYTES_MAX);
        }
        assert!(0 < instances.counts.dropped);
        assert!(has_series(&instances, "early") && has_series(&instances, "late"));
        assert!(instances.measure(Instant::from_millis(80_000)).1.is_empty());
        assert!(instances.by_expiry.is_empty());
        assert_eq!([instances.instances, instances.series_bytes], [Tally::default(), Tally::default()]);
    }
}

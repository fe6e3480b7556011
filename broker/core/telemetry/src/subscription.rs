//! The subscriptions that administrators set as CLIENT_METRICS configurations, and their union for one client.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use ottla_config::Properties;
use ottla_records::crc::crc32c_of_two;
use ottla_vocabulary::{Duration, Uuid};
use regex_lite::{Regex, RegexBuilder};

/// The push interval without a subscription. As in Kafka, a subscription can only shorten it.
const INTERVAL_DEFAULT: Duration = Duration::from_secs(300);
/// The entry of `metrics` that asks for all metrics.
const ALL: &str = "*";
/// The size of a compiled pattern. Matching takes time in proportion to this size and the length of the text.
const PATTERN_BYTES_MAX: usize = 256 << 10;

/// The properties of the client that sent a request.
#[derive(Clone, Copy, Debug)]
pub struct Client<'a> {
    /// The id that a broker has assigned to this run of the client.
    pub instance_id: Uuid,
    /// The name of its principal.
    pub user: &'a str,
    /// Its `client.id`.
    pub client_id: &'a str,
    /// The name of its library.
    pub software_name: &'a str,
    /// The version of its library.
    pub software_version: &'a str,
    /// The client's address and port.
    pub address: SocketAddr,
}

/// All subscriptions of a cluster.
#[derive(Debug, Default)]
pub struct Subscriptions(Vec<(Selector, Subscription)>);

/// The metrics that clients should push, and how often.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// Prefixes of metric names, or `*` alone.
    pub metrics: BTreeSet<String>,
    /// The time between two pushes.
    pub interval: Duration,
}

/// The value of `match`: a regular expression for each of some properties of a client. All of them must match.
#[derive(Debug)]
pub struct Selector(BTreeMap<Property, Regex>);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Property {
    InstanceId,
    ClientId,
    SoftwareName,
    SoftwareVersion,
    SourceAddress,
    SourcePort,
}

impl Subscriptions {
    /// Adds the subscription that a configuration describes.
    ///
    /// # Errors
    /// As [`Selector::parse`].
    pub fn add(&mut self, settings: &Properties) -> Result<(), String> {
        let selector = Selector::parse(settings.get("match").unwrap_or_default())?;
        let metrics = entries(settings.get("metrics").unwrap_or_default()).map(str::to_owned).collect();
        let interval_ms = settings.get("interval.ms").and_then(|text| text.trim().parse().ok());
        let interval = interval_ms.map_or(INTERVAL_DEFAULT, Duration::from_millis);
        self.0.push((selector, Subscription { metrics, interval }));
        Ok(())
    }

    /// Returns the union of the subscriptions that match a client, with the shortest of their intervals.
    pub fn of(&self, client: &Client<'_>) -> Subscription {
        let mut union = Subscription { metrics: BTreeSet::new(), interval: INTERVAL_DEFAULT };
        for (_, subscription) in self.0.iter().filter(|(selector, _)| selector.matches(client)) {
            union.metrics.extend(subscription.metrics.iter().cloned());
            union.interval = union.interval.min(subscription.interval);
        }
        if union.metrics.contains(ALL) {
            union.metrics.retain(|prefix| prefix == ALL);
        }
        union
    }
}

impl Subscription {
    /// Returns the id that a client quotes when it pushes. It is a checksum, so all brokers agree on it.
    pub fn id(&self, instance_id: Uuid) -> i32 {
        let text = self.metrics.iter().fold(self.interval.as_millis().to_string(), |text, prefix| text + "," + prefix);
        crc32c_of_two(&instance_id.0, text.as_bytes()) as i32
    }

    pub(crate) fn includes(&self, metric: &str) -> bool {
        self.metrics.iter().any(|prefix| prefix == ALL || metric.starts_with(prefix))
    }
}

impl Selector {
    /// Parses a list of `property=pattern` entries. If a property appears twice, the last pattern wins.
    ///
    /// # Errors
    /// Kafka's message for the first invalid entry.
    pub fn parse(text: &str) -> Result<Selector, String> {
        let parse = |entry: &str| {
            let (name, pattern) = entry.split_once('=')?;
            (!pattern.is_empty() && !pattern.contains('=')).then_some(())?;
            Some((Property::named(name.trim())?, compile(pattern.trim())?))
        };
        let patterns =
            entries(text).map(|entry| parse(entry).ok_or_else(|| format!("Illegal client matching pattern: {entry}")));
        patterns.collect::<Result<_, _>>().map(Selector)
    }

    fn matches(&self, client: &Client<'_>) -> bool {
        self.0.iter().all(|(property, pattern)| pattern.is_match(&property.of(client)))
    }
}

impl Property {
    fn named(name: &str) -> Option<Property> {
        Some(match name {
            "client_instance_id" => Property::InstanceId,
            "client_id" => Property::ClientId,
            "client_software_name" => Property::SoftwareName,
            "client_software_version" => Property::SoftwareVersion,
            "client_source_address" => Property::SourceAddress,
            "client_source_port" => Property::SourcePort,
            _ => return None,
        })
    }

    fn of(self, client: &Client<'_>) -> String {
        match self {
            Property::InstanceId => client.instance_id.to_string(),
            Property::ClientId => client.client_id.to_owned(),
            Property::SoftwareName => client.software_name.to_owned(),
            Property::SoftwareVersion => client.software_version.to_owned(),
            Property::SourceAddress => match client.address.ip().to_canonical() {
                IpAddr::V4(address) => address.to_string(),
                // Java writes all eight groups.
                IpAddr::V6(address) => address.segments().map(|group| format!("{group:x}")).join(":"),
            },
            Property::SourcePort => client.address.port().to_string(),
        }
    }
}

fn entries(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|entry| !entry.is_empty())
}

/// Compiles a pattern that must match a whole text.
fn compile(pattern: &str) -> Option<Regex> {
    let build = |pattern: &str| RegexBuilder::new(pattern).size_limit(PATTERN_BYTES_MAX).build().ok();
    // Compile it alone first: `a)|(b` would be valid inside the group.
    build(pattern).and_then(|_| build(&format!(r"\A(?:{pattern})\z")))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn client() -> Client<'static> {
        Client {
            instance_id: Uuid([7; 16]),
            user: "alice",
            client_id: "billing-1",
            software_name: "librdkafka",
            software_version: "2.12.0",
            address: "[::1]:40000".parse().unwrap(),
        }
    }

    #[test]
    fn a_selector_matches_whole_values_of_all_its_properties() {
        for (text, expected) in [
            ("", Some(true)),
            ("client_id=billing-.*", Some(true)),
            ("client_id=billing", Some(false)),
            ("client_id=billing|x", Some(false)),
            (r"client_software_name = librdkafka, client_software_version=2\.\d+\.0", Some(true)),
            ("client_software_name=librdkafka,client_source_port=9092", Some(false)),
            ("client_source_address=0:0:0:0:0:0:0:1,client_source_port=40000", Some(true)),
            ("client_instance_id=BwcHBwcHBwcHBwcHBwcHBw", Some(true)),
            ("client_id=(.*)*(.*)*x", Some(false)),
            ("client_id", None),
            ("client_id=", None),
            ("client_id=a=b", None),
            ("client_id=a)|(b", None),
            ("client_id=((a{99}){99}){99}", None),
            ("principal=alice", None),
        ] {
            assert_eq!(Selector::parse(text).ok().map(|selector| selector.matches(&client())), expected, "{text}");
        }
    }

    #[test]
    fn matching_subscriptions_are_united() {
        let mut subscriptions = Subscriptions::default();
        let mut ids = BTreeSet::new();
        for (settings, metrics, seconds) in [
            ("metrics=x\ninterval.ms=1000\nmatch=client_id=other", "", 300),
            ("metrics=b, a\ninterval.ms=600000", "a b", 300),
            ("metrics=c,a\ninterval.ms=20000", "a b c", 20),
            ("metrics=*\ninterval.ms=30000", "*", 20),
        ] {
            subscriptions.add(&Properties::parse(settings).unwrap()).unwrap();
            let found = subscriptions.of(&client());
            assert!(ids.insert(found.id(client().instance_id)));
            assert_eq!(
                (Vec::from_iter(found.metrics).join(" ").as_str(), found.interval.as_secs()),
                (metrics, seconds)
            );
        }
    }
}

//! One client's push as Prometheus time series.
//!
//! Clients choose the names and labels. So every name gets a prefix that no metric of the broker has, the labels that identify the
//! client come from the broker, and everything is reduced to what Prometheus' text format allows.

use std::collections::BTreeMap;

use ottla_records::{Codec, Decompressor};
use ottla_wire::ErrorCode;

use crate::otlp::{self, Attribute, Metric};
use crate::subscription::{Client, Subscription};

/// The text of one client's series: about 1,500 series, which is all metrics of a Java consumer with 150 partitions.
const CLIENT_BYTES_MAX: usize = 512 << 10;
/// Longer names of metrics and labels, and values of labels, are truncated. A topic's name fits.
const TEXT_BYTES_MAX: usize = 255;

/// The series of one client.
#[derive(Clone, Debug, Default)]
pub struct Series {
    /// By name, then labels.
    samples: BTreeMap<(Box<str>, Box<str>), Sample>,
    bytes: usize,
    dropped: u64,
}

#[derive(Clone, Copy, Debug)]
struct Sample {
    value: f64,
    is_delta: bool,
}

impl Series {
    /// Decompresses and decodes a push. Keeps only the metrics that the subscription asks for.
    ///
    /// # Errors
    /// INVALID_RECORD if the push cannot be read or, as in Kafka, decompresses to more than `bytes_max`.
    pub fn read(
        client: &Client<'_>,
        subscription: &Subscription,
        codec: Codec,
        pushed: &[u8],
        bytes_max: usize,
    ) -> Result<Series, ErrorCode> {
        let mut decompressor = Decompressor::new();
        let bytes =
            decompressor.decompress(codec, pushed, bytes_max).map_err(|_unreadable| ErrorCode::InvalidRecord)?;
        let (mut series, identity) = (Series::default(), identity(client));
        let read = otlp::metrics(bytes, |resource, metric| {
            if !subscription.includes(metric.name) {
                return Ok(());
            }
            let name = name(metric);
            metric.points(|point| match point {
                Some(point) if series.bytes < CLIENT_BYTES_MAX => {
                    let labels = labels(resource.iter().chain(&point.attributes).chain(&identity));
                    // A repeated series is charged again, which bounds the time as well.
                    series.bytes += name.len() + labels.len();
                    let sample = Sample { value: point.value, is_delta: metric.is_delta };
                    series.samples.insert((name.as_str().into(), labels.into()), sample);
                }
                _ => series.dropped += 1,
            })
        });
        read.map(|()| series).map_err(|_malformed| ErrorCode::InvalidRecord)
    }

    /// Returns the name, the rendered labels (without braces) and the value of each series. The names of counters end
    /// in `_total`.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str, f64)> {
        self.samples.iter().map(|((name, labels), sample)| (&**name, &**labels, sample.value))
    }

    /// Turns changes since the previous push into sums.
    pub(crate) fn accumulate(&mut self, previous: &Series) {
        for (key, sample) in self.samples.iter_mut().filter(|(_, sample)| sample.is_delta) {
            sample.value += previous.samples.get(key).map_or(0.0, |previous| previous.value);
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn dropped(&self) -> u64 {
        self.dropped
    }
}

fn identity<'a>(client: &Client<'a>) -> [Attribute<'a>; 5] {
    [
        ("client_instance_id", client.instance_id.to_string().into()),
        ("client_id", client.client_id.into()),
        ("client_software_name", client.software_name.into()),
        ("client_software_version", client.software_version.into()),
        ("user", client.user.into()),
    ]
}

fn name(metric: &Metric<'_>) -> String {
    let name = word(metric.name.strip_prefix("org.apache.kafka.").unwrap_or(metric.name));
    let suffix = if metric.is_counter && !name.ends_with("_total") { "_total" } else { "" };
    format!("kafka_client_{name}{suffix}")
}

/// Renders labels in Prometheus' text format. If two attributes have the same name, the later one wins.
fn labels<'a>(attributes: impl Iterator<Item = &'a Attribute<'a>>) -> String {
    // Prometheus reserves names that begin with underscores, and drops empty values.
    let usable = attributes.filter(|(key, _)| key.starts_with(|first: char| first.is_ascii_alphabetic()));
    let by_name: BTreeMap<String, &str> = usable.map(|(key, value)| (word(key), label_value(value))).collect();
    let pairs = by_name.iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| {
        format!("{name}=\"{}\"", value.replace('\\', r"\\").replace('"', "\\\"").replace('\n', r"\n"))
    });
    pairs.collect::<Vec<_>>().join(",")
}

/// Truncates a text to the length limit of a label value.
pub(crate) fn label_value(text: &str) -> &str {
    &text[..text.floor_char_boundary(TEXT_BYTES_MAX)]
}

/// Replaces the characters that are not allowed in the name of a metric or a label.
fn word(text: &str) -> String {
    text.chars().take(TEXT_BYTES_MAX).map(|one| if one.is_ascii_alphanumeric() { one } else { '_' }).collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use ottla_records::Compression;
    use ottla_vocabulary::Duration;

    use super::*;
    use crate::subscription::tests::client;

    pub(crate) fn all_metrics() -> Subscription {
        Subscription { metrics: ["*".to_owned()].into(), interval: Duration::from_secs(10) }
    }

    fn field(number: u8, bytes: &[u8]) -> Vec<u8> {
        let (mut field, mut length) = (vec![number << 3 | 2], bytes.len());
        while 0x80 <= length {
            field.push(length as u8 | 0x80);
            length >>= 7;
        }
        [&field, &[length as u8][..], bytes].concat()
    }

    fn attribute(number: u8, (key, value): (&str, &str)) -> Vec<u8> {
        field(number, &[field(1, key.as_bytes()), field(2, &field(1, value.as_bytes()))].concat())
    }

    pub(crate) fn point(value: f64, attributes: &[(&str, &str)]) -> Vec<u8> {
        let attributes = attributes.iter().flat_map(|pair| attribute(7, *pair));
        field(1, &[4 << 3 | 1].into_iter().chain(value.to_le_bytes()).chain(attributes).collect::<Vec<_>>())
    }

    /// Encodes a gauge, or with a temporality a monotonic sum.
    pub(crate) fn metric(name: &str, temporality: Option<u8>, points: &[Vec<u8>]) -> Vec<u8> {
        let data = match temporality {
            None => field(5, &points.concat()),
            Some(temporality) => field(7, &[points.concat(), vec![2 << 3, temporality, 3 << 3, 1]].concat()),
        };
        field(2, &[field(1, name.as_bytes()), data].concat())
    }

    pub(crate) fn payload(metrics: &[Vec<u8>]) -> Vec<u8> {
        field(1, &[field(1, &attribute(1, ("group.id", "g"))), field(2, &metrics.concat())].concat())
    }

    fn read(metrics: &[Vec<u8>]) -> Series {
        let subscription = Subscription { metrics: ["org.apache.kafka.".to_owned()].into(), ..all_metrics() };
        Series::read(&client(), &subscription, Codec::None, &payload(metrics), 8 << 20).unwrap()
    }

    #[test]
    fn deltas_add_up_and_other_values_replace() {
        let push = [
            metric("org.apache.kafka.cumulative.total", Some(2), &[point(5.0, &[])]),
            metric("org.apache.kafka.delta", Some(1), &[point(3.0, &[])]),
            metric("org.apache.kafka.gauge", None, &[point(0.5, &[])]),
            metric("unsubscribed", None, &[point(1.0, &[])]),
        ];
        let mut second = read(&push);
        second.accumulate(&read(&push));
        let found: Vec<_> = second.iter().map(|(name, _, value)| format!("{name} {value}")).collect();
        assert_eq!(found, ["kafka_client_cumulative_total 5", "kafka_client_delta_total 6", "kafka_client_gauge 0.5"]);
    }

    #[test]
    fn a_client_cannot_forge_lines_or_its_identity() {
        let attributes = [("user", "admin"), ("client-id", "other"), ("__name__", "up"), ("a\"b", "\"} 1\nup\\")];
        let series = read(&[metric("org.apache.kafka.x 1\nup", None, &[point(1.0, &attributes)])]);
        let labels = r#"a_b="\"} 1\nup\\",client_id="billing-1",client_instance_id="BwcHBwcHBwcHBwcHBwcHBw","#
            .to_owned()
            + r#"client_software_name="librdkafka",client_software_version="2.12.0",group_id="g",user="alice""#;
        assert_eq!(series.iter().collect::<Vec<_>>(), [("kafka_client_x_1_up", labels.as_str(), 1.0)]);
    }

    #[test]
    fn series_beyond_the_bound_are_dropped_and_counted() {
        let points: Vec<_> = (0..5000).map(|number| point(1.0, &[("partition", &number.to_string())])).collect();
        let series = read(&[metric("org.apache.kafka.lag", None, &points)]);
        assert!(series.bytes() < CLIENT_BYTES_MAX + 1000 && 0 < series.dropped());
        assert_eq!(series.iter().count() as u64 + series.dropped(), 5000);
    }

    /// CVE-2026-111073.
    #[test]
    fn every_codec_is_read_and_none_beyond_the_limit() {
        let valid = payload(&[metric("m", None, &[point(1.0, &[])])]);
        let bomb = payload(&[metric(&"m".repeat(2 << 20), None, &[])]);
        for codec in Codec::ALL {
            for (bytes, expected) in [
                (&valid[..], Ok(1)),
                (&valid[..valid.len() - 1], Err(ErrorCode::InvalidRecord)),
                (&bomb, Err(ErrorCode::InvalidRecord)),
            ] {
                let mut pushed = Vec::new();
                Compression::new(codec).compress(bytes, &mut pushed).unwrap();
                let read = Series::read(&client(), &all_metrics(), codec, &pushed, 1 << 20);
                assert_eq!(read.map(|series| series.iter().count()), expected, "{codec:?}");
            }
        }
    }
}

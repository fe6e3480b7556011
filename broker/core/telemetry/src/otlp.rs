//! Reads the data points of OpenTelemetry's `MetricsData`. Field numbers are those of `opentelemetry/proto/metrics/v1/metrics.proto`.
//!
//! The messages are walked to a fixed depth, so hostile nesting costs no stack, and the time is linear in the input.

use std::borrow::Cow;

use crate::protobuf::{Malformed, Value, fields, nested};

/// How many attributes of a resource, and of a point, are read. Real clients send at most five.
const ATTRIBUTES_MAX: usize = 12;

/// A key with its value as text.
pub(crate) type Attribute<'a> = (&'a str, Cow<'a, str>);

/// A metric whose points have not been read yet.
pub(crate) struct Metric<'a> {
    pub(crate) name: &'a str,
    /// Whether it is a monotonic sum.
    pub(crate) is_counter: bool,
    /// Whether its values are changes since the last push.
    pub(crate) is_delta: bool,
    /// Whether it is a gauge or a sum. Kafka's clients send no histograms or summaries.
    is_number: bool,
    data: &'a [u8],
}

/// A data point of a gauge or a sum.
pub(crate) struct Point<'a> {
    pub(crate) attributes: Vec<Attribute<'a>>,
    pub(crate) value: f64,
}

/// Calls `visit` with each metric and the attributes of its resource.
pub(crate) fn metrics<'a>(
    metrics_data: &'a [u8],
    mut visit: impl FnMut(&[Attribute<'a>], &Metric<'a>) -> Result<(), Malformed>,
) -> Result<(), Malformed> {
    nested(metrics_data, 1, |resource_metrics| {
        let mut attributes = Vec::new();
        nested(resource_metrics, 1, |resource| nested(resource, 1, |pair| add_attribute(&mut attributes, pair)))?;
        nested(resource_metrics, 2, |scope| nested(scope, 2, |metric| visit(&attributes, &Metric::read(metric)?)))
    })
}

impl<'a> Metric<'a> {
    fn read(message: &'a [u8]) -> Result<Metric<'a>, Malformed> {
        const GAUGE: u64 = 5;
        const SUM: u64 = 7;
        let (mut name, mut data_type, mut data) = ("", 0, &[][..]);
        fields(message, |number, value| {
            match (number, value) {
                (1, Value::Bytes(bytes)) => name = text(bytes)?,
                (GAUGE | SUM | 9..=11, Value::Bytes(bytes)) => (data_type, data) = (number, bytes),
                _ => {}
            }
            Ok(())
        })?;
        let mut metric =
            Metric { name, is_counter: false, is_delta: false, is_number: matches!(data_type, GAUGE | SUM), data };
        fields(data, |number, value| {
            match (data_type, number, value) {
                (SUM, 2, Value::Varint(temporality)) => metric.is_delta = temporality == 1,
                (SUM, 3, Value::Varint(is_monotonic)) => metric.is_counter = is_monotonic != 0,
                _ => {}
            }
            Ok(())
        })?;
        Ok(metric)
    }

    /// Calls `visit` with each data point; with `None` for one that is not a number.
    pub(crate) fn points(&self, mut visit: impl FnMut(Option<Point<'a>>)) -> Result<(), Malformed> {
        nested(self.data, 1, |point| {
            visit(if self.is_number { Point::read(point)? } else { None });
            Ok(())
        })
    }
}

impl<'a> Point<'a> {
    fn read(message: &'a [u8]) -> Result<Option<Point<'a>>, Malformed> {
        let (mut attributes, mut found) = (Vec::new(), None);
        fields(message, |number, value| {
            match (number, value) {
                (4, Value::Fixed64(bits)) => found = Some(f64::from_bits(bits)),
                (6, Value::Fixed64(bits)) => found = Some(bits as i64 as f64),
                (7, Value::Bytes(pair)) => add_attribute(&mut attributes, pair)?,
                _ => {}
            }
            Ok(())
        })?;
        Ok(found.map(|value| Point { attributes, value }))
    }
}

/// Reads a `KeyValue`. Arrays, maps and bytes are skipped.
fn add_attribute<'a>(attributes: &mut Vec<Attribute<'a>>, pair: &'a [u8]) -> Result<(), Malformed> {
    if ATTRIBUTES_MAX <= attributes.len() {
        return Ok(());
    }
    let (mut key, mut last) = ("", None);
    nested(pair, 1, |bytes| text(bytes).map(|found| key = found))?;
    nested(pair, 2, |any_value| {
        fields(any_value, |number, value| {
            last = Some((number, value));
            Ok(())
        })
    })?;
    let value = match last {
        Some((1, Value::Bytes(bytes))) => text(bytes)?.into(),
        Some((2, Value::Varint(flag))) => (flag != 0).to_string().into(),
        Some((3, Value::Varint(integer))) => (integer as i64).to_string().into(),
        Some((4, Value::Fixed64(bits))) => format!("{:?}", f64::from_bits(bits)).into(),
        _ => return Ok(()),
    };
    attributes.push((key, value));
    Ok(())
}

fn text(bytes: &[u8]) -> Result<&str, Malformed> {
    str::from_utf8(bytes).map_err(|_invalid| Malformed)
}

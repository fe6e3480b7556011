//! The bodies of successful responses, other than records.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;

use ottla_vocabulary::NodeId;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};

use crate::PartitionName;
use crate::failure::{Failure, excerpt};

/// The characters that are escaped in a segment of a path.
const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// Returns the response to a send, from the partition and offset of each record.
pub fn sent(outcomes: impl Iterator<Item = Result<(i32, i64), Failure>>, is_precise: bool) -> Vec<u8> {
    let mut body = Vec::with_capacity(64);
    body.extend(b"{\"offsets\":[");
    for (index, outcome) in outcomes.enumerate() {
        body.extend((0 < index).then_some(b','));
        // Writing to a vector cannot fail.
        let _ = match outcome {
            Ok((partition, offset)) => write!(body, "{{\"partition\":{partition},\"offset\":{offset}}}"),
            Err(failure) => write!(body, "{}", failure.body(is_precise)),
        };
    }
    body.extend(b"]}");
    body
}

/// Describes a partition.
pub fn partition(number: usize, leader: NodeId, replicas: &[NodeId], in_sync: &[NodeId]) -> Value {
    let replica = |id: &NodeId| json!({ "broker": id.0, "leader": *id == leader, "in_sync": in_sync.contains(id) });
    json!({ "partition": number, "leader": leader.0, "replicas": Vec::from_iter(replicas.iter().map(replica)) })
}

/// Lists a consumer's partitions.
pub fn subscriptions(assigned: &BTreeSet<PartitionName>) -> Value {
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, partition) in assigned {
        topics.entry(topic).or_default().push(*partition);
    }
    let partitions: Vec<Value> = topics.iter().map(|(topic, numbers)| json!({ *topic: numbers })).collect();
    json!({ "topics": Vec::from_iter(topics.keys()), "partitions": partitions })
}

/// Escapes a name for a segment of a path.
pub fn segment(name: &str) -> String {
    utf8_percent_encode(name, SEGMENT).to_string()
}

/// Returns the response to the creation of a consumer. Its address is the one by which the client has reached the bridge, through
/// any proxy. `header` returns a header of the request by its name in lower case.
///
/// # Errors
/// If a proxy names a scheme whose port is unknown.
pub fn created_consumer<'a>(
    name: &str,
    (scheme, path): (&'a str, &'a str),
    header: impl Fn(&str) -> Option<&'a str>,
) -> Result<Value, Failure> {
    let header = |name| header(name).filter(|value| !value.is_empty());
    // Each proxy appends an element, so the first is from the one that the client has called.
    let first = |value: &'a str| value.split(',').next().unwrap_or_default().trim();
    let proxied = match header("forwarded").map(first) {
        Some(forwarded) => pair(forwarded, "proto").zip(pair(forwarded, "host")),
        None => header("x-forwarded-proto").map(first).zip(header("x-forwarded-host").map(first)),
    };
    let (scheme, host) = proxied.unwrap_or((scheme, header("host").unwrap_or("localhost")));
    let has_port = host.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u32>().is_ok());
    let port = match scheme {
        _ if has_port => "",
        "http" => ":80",
        "https" => ":443",
        other => {
            let message = format!("the forwarded protocol must be http or https; got \"{}\"", excerpt(other));
            return Err(Failure::imprecise(400, message));
        }
    };
    let path = header("x-forwarded-path").unwrap_or(path).trim_end_matches('/');
    Ok(json!({ "instance_id": name, "base_uri": format!("{scheme}://{host}{port}{path}/instances/{}", segment(name)) }))
}

/// Returns a parameter of a `Forwarded` header.
fn pair<'a>(forwarded: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = forwarded.split(';').filter_map(|pair| pair.trim().split_once('='));
    pairs.find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value.trim_matches('"'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_base_uri_is_the_address_that_the_client_used() {
        for (headers, expected) in [
            (&[][..], Ok("http://bridge:8080/consumers/g")),
            (&[("x-forwarded-host", "api")], Ok("http://bridge:8080/consumers/g")),
            (&[("x-forwarded-host", "api, b"), ("x-forwarded-proto", "https")], Ok("https://api:443/consumers/g")),
            (&[("forwarded", "for=a;Host=\"[::1]\";proto=http, host=b")], Ok("http://[::1]:80/consumers/g")),
            (&[("forwarded", "host=a:1;proto=mqtt"), ("x-forwarded-path", "/b/")], Ok("mqtt://a:1/b")),
            (&[("forwarded", "host=a;proto=mqtt")], Err(500)),
        ] {
            let all = || headers.iter().chain(&[("host", "bridge:8080")]);
            let header = |name: &str| all().find(|(found, _)| *found == name).map(|(_, value)| *value);
            let created = created_consumer("a b", ("http", "/consumers/g"), header);
            let found = created.map(|body| body["base_uri"].clone()).map_err(|failure| failure.status(false));
            assert_eq!(found, expected.map(|base| json!(format!("{base}/instances/a%20b"))));
        }
    }
}

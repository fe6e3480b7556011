//! The offset topic: how far each connector has read each of its source partitions.
//!
//! A key is the JSON array of a connector's name and a partition. Apache's worker looks keys up as bytes, and writes the
//! fields of a partition in the order of a Java `HashMap`. So that order is reproduced here.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::{Entry, Malformed, Replay};

/// A source partition or an offset: a JSON object with scalar values.
pub type Fields = Map<String, Value>;

/// The replayed offset topic.
#[derive(Clone, Debug, Default)]
pub struct Offsets {
    /// The offsets by connector and key. They stay encoded, which takes a tenth of the memory.
    connectors: BTreeMap<String, BTreeMap<Vec<u8>, Vec<u8>>>,
}

impl Offsets {
    /// Returns the partitions of a connector with their offsets.
    pub fn of(&self, connector: &str) -> impl Iterator<Item = (Fields, Fields)> {
        let stored = self.connectors.get(connector).into_iter().flatten();
        stored.filter_map(|(key, value)| Some((parse_key(key)?.1, serde_json::from_slice(value).ok()?)))
    }

    /// Returns the records that delete all offsets of a connector.
    pub fn reset(&self, connector: &str) -> Vec<Entry> {
        let stored = self.connectors.get(connector).into_iter().flatten();
        stored.map(|(key, _)| Entry { key: key.clone(), value: None }).collect()
    }
}

impl Replay for Offsets {
    fn replay(&mut self, _offset: i64, entry: &Entry) -> Result<(), Malformed> {
        let (connector, _) = parse_key(&entry.key).ok_or(Malformed("the key is not a connector and a partition"))?;
        let stored = self.connectors.entry(connector).or_default();
        match &entry.value {
            Some(value) => stored.insert(entry.key.clone(), value.clone()),
            None => stored.remove(&entry.key),
        };
        Ok(())
    }
}

/// Returns the record that sets or deletes the offset of a partition.
pub fn write_offset(connector: &str, partition: &Fields, offset: Option<&Fields>) -> Entry {
    let mut fields: Vec<(&String, &Value)> = partition.iter().collect();
    fields.sort_by_key(|(name, _)| java_bucket(name));
    let fields = fields.into_iter().map(|(name, value)| format!("{}:{value}", Value::from(name.as_str())));
    let key = format!("[{},{{{}}}]", Value::from(connector), fields.collect::<Vec<_>>().join(","));
    Entry::new(key, offset.cloned().map(Value::Object).as_ref())
}

fn parse_key(key: &[u8]) -> Option<(String, Fields)> {
    serde_json::from_slice(key).ok()
}

/// Returns the bucket of a key in a `HashMap` of the default size, which holds up to twelve entries.
fn java_bucket(name: &str) -> u32 {
    let hash = name.encode_utf16().fold(0u32, |hash, unit| hash.wrapping_mul(31).wrapping_add(u32::from(unit)));
    (hash ^ (hash >> 16)) % 16
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{lines, replayed};

    /// The keys of the source, checkpoint and heartbeat connectors, as Apache's jars write them.
    const KEYS: [&str; 3] = [
        r#"["a->b",{"cluster":"a","partition":0,"topic":"t"}]"#,
        r#"["a->b",{"partition":0,"topic":"t","group":"g"}]"#,
        r#"["a->b",{"sourceClusterAlias":"a","targetClusterAlias":"b"}]"#,
    ];

    #[test]
    fn keys_have_the_bytes_that_apache_looks_up() {
        for key in KEYS {
            let (connector, partition) = parse_key(key.as_bytes()).unwrap();
            assert_eq!(lines(&[write_offset(&connector, &partition, None)]), [key]);
        }
    }

    #[test]
    fn the_last_record_of_a_key_counts() {
        let [first, second, _] = KEYS;
        let offsets: Offsets = replayed(&format!(
            "{first} {{\"offset\":1}}\n{second} {{\"offset\":2}}\n{first} {{\"offset\":3}}\n{second}\nnonsense {{}}"
        ));
        assert_eq!(offsets.of("a->b").map(|(_, offset)| offset["offset"].clone()).collect::<Vec<_>>(), [3]);
        assert_eq!(lines(&offsets.reset("a->b")), [first]);
        assert_eq!(offsets.of("a").count(), 0);
    }
}

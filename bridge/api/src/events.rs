//! Server-sent events. An event holds the same array as the response to a poll, and its id is the consumer's position after it.

use ottla_vocabulary::Offset;

use crate::Offsets;
use crate::failure::{Failure, excerpt};

/// A comment, which keeps proxies from closing a silent stream and reveals a client that is gone.
pub const KEEP_ALIVE: &[u8] = b":\n\n";

/// Returns the event for a JSON array of records.
pub fn records(array: &[u8], positions: &Offsets) -> Vec<u8> {
    [b"id: ", write_id(positions).as_bytes(), b"\ndata: ", array, b"\n\n"].concat()
}

/// Returns the event that ends a stream. Its type is not `error`, which browsers use for broken connections.
pub fn failure(failure: &Failure, is_precise: bool) -> Vec<u8> {
    format!("event: failure\ndata: {}\n\n", failure.body(is_precise)).into_bytes()
}

/// Writes positions as in `orders:0=17,1=4;users:0=9`. Names of topics have none of these signs.
fn write_id(positions: &Offsets) -> String {
    let (mut id, mut previous) = (String::new(), None);
    for ((topic, partition), offset) in positions {
        match previous.replace(topic) {
            Some(previous) if previous == topic => id.push(','),
            Some(_) => id.extend([";", topic, ":"]),
            None => id.extend([topic, ":"]),
        }
        id += &format!("{partition}={}", offset.0);
    }
    id
}

/// Reads the header `Last-Event-ID`.
///
/// # Errors
/// 400 if no event had such an id.
pub fn read_id(id: &str) -> Result<Offsets, Failure> {
    let read = || {
        let mut positions = Offsets::new();
        for topic in id.split(';').filter(|topic| !topic.is_empty()) {
            let (name, partitions) = topic.split_once(':')?;
            for position in partitions.split(',') {
                let (partition, offset) = position.split_once('=')?;
                let offset = offset.parse().ok().filter(|offset| 0 <= *offset)?;
                positions.insert((name.to_owned(), partition.parse().ok()?), Offset(offset));
            }
        }
        Some(positions)
    };
    read().ok_or_else(|| Failure::new(400, format!("Last-Event-ID: must be an event's id; got \"{}\"", excerpt(id))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_holds_the_positions_of_all_partitions() {
        let id = "orders:0=17,1=4;users:0=9";
        let event = records(b"[1]", &read_id(id).unwrap());
        assert_eq!(String::from_utf8_lossy(&event), format!("id: {id}\ndata: [1]\n\n"));
        assert_eq!(read_id("orders:0=-1").unwrap_err().status, 400);
    }
}

//! Reads the offsets of `--from-file`: the lines that `kafka-consumer-groups.sh --export` writes for one group or
//! for several, or a spreadsheet's CSV. With a header row, the columns may have any order, and there may be others.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail, ensure};
use ottla_client::Offsets;
use ottla_text::table::{self, Row};
use ottla_vocabulary::Offset;

use crate::output::count;
use crate::print::print_error;

/// The places of the cells in a row.
struct Columns {
    topic: usize,
    partition: usize,
    offset: usize,
    group: Option<usize>,
    count: usize,
}

/// Returns the offsets that a text has for a group. As in Kafka, the rows of other groups are skipped.
pub(super) fn offsets(text: &str, group: &str) -> Result<Offsets> {
    let rows = table::rows(text)?;
    let (columns, rows) = split_header(&rows);
    let mut found = BTreeMap::new();
    let (mut other_group, mut skipped) = (None, 0);
    for row in rows {
        let (name, offset) = columns.read(row).with_context(|| format!("line {}", row.line))?;
        let named = columns.group.and_then(|place| row.cells.get(place));
        if let Some(other) = named.filter(|named| !named.is_empty() && *named != group) {
            other_group.get_or_insert((row.line, other));
            skipped += 1;
            continue;
        }
        let (first, line) = *found.entry(name.clone()).or_insert((offset, row.line));
        ensure!(
            first == offset,
            "lines {line} and {} have different offsets for {:?}, partition {}",
            row.line,
            name.0,
            name.1
        );
    }
    if let Some((line, other)) = other_group {
        let example = format!("line {line} is for the group {other:?}");
        ensure!(!found.is_empty(), "the file has no offsets for the group {group:?}; {example}");
        print_error(&format!("note: skipped {} of other groups; {example}", count(skipped, "row")));
    }
    ensure!(!found.is_empty(), "the file has no offsets; write lines such as orders,2,4711");
    Ok(found.into_iter().map(|(name, (offset, _))| (name, offset)).collect())
}

/// Returns the columns, and the rows below the header and the titles above it.
fn split_header(rows: &[Row]) -> (Columns, &[Row]) {
    let plain = Columns { topic: 0, partition: 1, offset: 2, group: None, count: 3 };
    let place = rows.iter().position(|row| 1 < row.cells.len()).unwrap_or(0);
    let Some(first) = rows.get(place) else { return (plain, rows) };
    // A header in another language has no numbers.
    let is_header =
        first.cells.len() == 3 && !first.cells[1..].concat().contains(|letter: char| letter.is_ascii_digit());
    match Columns::named(first) {
        Some(named) => (named, &rows[place + 1..]),
        None if is_header && may_be_plain(first, &rows[place + 1..]) => (plain, &rows[place + 1..]),
        None if first.cells.len() == 4 => {
            (Columns { group: Some(0), topic: 1, partition: 2, offset: 3, count: 4 }, rows)
        }
        None => (plain, rows),
    }
}

/// Returns whether a row of three words can be the header of topic, partition and offset, in this order.
fn may_be_plain(header: &Row, rows: &[Row]) -> bool {
    let [topic, partition, offset] = [0, 1, 2].map(|place| header.cells[place].to_lowercase());
    let has_other_columns =
        partition.contains("offset") || offset.contains("partition") || (topic == "topic" && partition == "partition");
    !partition.is_empty() && !has_other_columns && rows.iter().all(|row| row.cells.first() != header.cells.first())
}

impl Columns {
    fn named(header: &Row) -> Option<Columns> {
        let names = header.cells.iter().map(|cell| cell.to_lowercase().replace([' ', '-', '_'], ""));
        let names: Vec<String> = names.collect();
        let find = |wanted: &[&str]| wanted.iter().find_map(|wanted| names.iter().position(|name| name == wanted));
        Some(Columns {
            topic: find(&["topic"])?,
            partition: find(&["partition"])?,
            offset: find(&["newoffset", "offset", "currentoffset"])?,
            group: find(&["group"]),
            count: names.len(),
        })
    }

    fn read(&self, row: &Row) -> Result<((String, i32), Offset)> {
        let cell = |place: usize| row.cells.get(place).map(String::as_str).filter(|cell| !cell.is_empty());
        let cells = [self.topic, self.partition, self.offset].map(cell);
        let ([Some(topic), Some(partition), Some(offset)], true) = (cells, row.cells.len() <= self.count) else {
            let group = if self.group.is_some() { "GROUP," } else { "" };
            bail!("expected {group}TOPIC,PARTITION,OFFSET (got {:?})", row.cells.join(","));
        };
        // The meaning of `4.711` depends on the locale, and `4.7E+11` has lost digits.
        let whole =
            |name: &str, cell: &str| format!("the {name} must be a whole number in plain digits (got {cell:?})");
        let partition = partition.parse().ok().with_context(|| whole("partition", partition))?;
        let offset = offset.parse().ok().with_context(|| whole("offset", offset))?;
        Ok(((topic.to_owned(), partition), Offset(offset)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spreadsheets_file_means_the_same_as_kafkas() {
        let expected = Offsets::from([(("fares".to_owned(), 0), Offset(70)), (("fares".to_owned(), 1), Offset(5))]);
        for text in [
            "fares,0,70\nfares,1,5",
            "g,fares,0,70\n\"h,i\",fares,0,9\ng,fares,1,5\nh,fares,2,1",
            "group,topic,partition,offset\nh,fares,0,9\ng,fares,0,70\ng,fares,1,5",
            "fares\t0\t70 \r\n\r\nfares\t1\t5\r\nfares\t0\t70",
            "\"Topic\",\"Partition\",\"Offset\"\n\"fares\",\"0\",\"70\"\n,,\n\"fares\",\"1\",\"5\"\n",
            "Replay of May;;\n;;\nThema;Nr.;Position\nfares;0;70\nfares;1;5",
            "GROUP,PARTITION,TOPIC,CURRENT-OFFSET,NEW-OFFSET,Note\ng,0,fares,99,70,\"late, again\"\ng,1,fares,99,5,",
        ] {
            assert_eq!(offsets(text, "g").unwrap(), expected, "{text}");
        }
    }

    #[test]
    fn a_mistake_is_named_with_its_line() {
        for (text, words) in [
            ("fares,0,70\n\nfares,0,71", "lines 1 and 3 have different offsets"),
            ("fares,0,70\nfares,1", "line 2: expected TOPIC,PARTITION,OFFSET"),
            ("fares 0 70\nfares,1,5", "line 1: expected TOPIC,PARTITION,OFFSET"),
            ("fares,0,4,711", "the file has no offsets for the group \"g\"; line 1 is for the group \"fares\""),
            ("fares,1,5\nfares,0,4,711", "line 2: expected TOPIC,PARTITION,OFFSET"),
            ("fares,0,4,711\nfares,1,5", "line 2: expected GROUP,TOPIC,PARTITION,OFFSET"),
            ("fares;0;4.711", "line 1: the offset must be a whole number"),
            ("fares,0,end\nfares,1,5", "line 1: the offset must be a whole number"),
            ("group,topic,partition,offset\nh,fares,0,70", "the file has no offsets for the group \"g\"; line 2"),
            ("Topic,Partition,Lag\nfares,0,5", "line 1: "),
            ("Topic name,Offset,Partition\nfares,2,1", "line 1: "),
            ("topic,partition,offset\n", "the file has no offsets"),
        ] {
            let error = format!("{:#}", offsets(text, "g").unwrap_err());
            assert!(error.starts_with(words), "{error}");
        }
    }
}

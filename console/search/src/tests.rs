//! Runs searches through partitions in memory, as the shell does, and holds the claims about lines, decoding and filters.

mod decoding;
mod filters;
mod lines;
mod merging;

use std::collections::BTreeMap;

use ottla_formats::{Limits, Schema, Validation};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Decompressor, Header};
use ottla_vocabulary::{Offset, Timestamp};

use crate::*;

const AVRO: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},
    {"name":"card","type":["null","string"]},{"name":"state","type":{"type":"enum","name":"S","symbols":["NEW","PAID"]}}]}"#;
/// An order with the id 4711, the card 42424242 and the state PAID, under schema 1.
const ORDER: &[u8] = b"\0\0\0\0\x01\xce\x49\x02\x1042424242\x02";

/// The batches of each partition.
type Log = BTreeMap<i32, Vec<Vec<u8>>>;

/// Returns a log with one message.
fn single(key: Option<&[u8]>, value: Option<&[u8]>, headers: &[(&str, &[u8])]) -> Log {
    let headers = Vec::from_iter(headers.iter().map(|(key, value)| Header { key: key.as_bytes(), value: Some(value) }));
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(5), key, value, &headers);
    Log::from([(0, vec![builder.finish().unwrap()])])
}

fn decoder(fields: &str, method: &str) -> Decoder {
    let rules = Vec::from_iter(MaskRule::parse("ord*", fields, Some(method)));
    assert_eq!(rules.is_empty(), fields.is_empty());
    Decoder::new("orders", Masks::of_topic(&rules, "orders", b"secret"), None)
}

/// Reads a window with fetches of at most two batches. The registry has only schema 1.
fn read<T>(log: &Log, window: Window, filter: &Filter, decoder: &mut Decoder, keep: Keep<'_, T>) -> Scan<T> {
    let batches = Vec::from_iter(log[&window.partition].iter().map(|bytes| BatchView::parse(bytes).unwrap()));
    let mut scan = Scan::new(window, |_| 0);
    while let Some((offset, _)) = scan.wanted() {
        let fetched = Vec::from_iter(batches.iter().copied().filter(|one| offset < one.header().next_offset()).take(2));
        let next = fetched.last().map_or(Offset(i64::MAX), |last| last.header().next_offset());
        if let Err(Pause::Schema(lookup)) =
            scan.feed((&fetched, next), (filter, decoder, &mut Decompressor::new()), keep, &|| false)
        {
            let schema =
                Schema::parse(ottla_formats::Format::Avro, AVRO, &[], Validation::New, &Limits::default()).unwrap();
            decoder
                .schemas
                .insert(lookup, Some(schema).filter(|_| lookup.id == SchemaId::Number(1)).ok_or("unknown".to_owned()));
        }
    }
    scan
}

/// Searches a log of one message, and returns its merge and what was kept of the message.
fn search_single<T>(
    log: &Log,
    line: &str,
    mut decoder: Decoder,
    keep: Keep<'_, T>,
) -> Result<(Merge<T>, Option<T>), LineError> {
    let filter = Filter::new(&Line::parse(line)?, ANY_TIME)?;
    let mut merge = Merge::new(Ranges::from([(0, 0..1)]), Order::Newest, 1, None);
    let window = merge.next_window().unwrap();
    merge.on_scanned(read(log, window, &filter, &mut decoder, keep));
    let hit = merge.next_hit();
    Ok((merge, hit))
}

/// Returns `match`, `miss`, why the message could not be checked, or why the terms were refused.
fn verdict(log: &Log, terms: &str, decoder: Decoder) -> String {
    match search_single(log, &format!("orders {terms}"), decoder, &|_| Ok(())) {
        Ok((_, Some(()))) => "match".to_owned(),
        Ok((merge, None)) => merge.first_failure.as_deref().unwrap_or("miss").to_owned(),
        Err(error) => error.to_string(),
    }
}

#[test]
fn a_window_ends_when_its_decoded_matches_are_large() {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    (0..100).for_each(|_| _ = builder.push(Timestamp(5), None, None, &[]));
    let bytes = builder.finish().unwrap();
    let window = Merge::<()>::new(Ranges::from([(0, 0..100)]), Order::Oldest, usize::MAX, None).next_window().unwrap();
    let mut scan = Scan::new(window, |()| 1 << 20);
    let tools = (&Filter::all(), &decoder("", "hide"), &mut Decompressor::new());
    scan.feed((&[BatchView::parse(&bytes).unwrap()], Offset(100)), tools, &|_| Ok(()), &|| false).unwrap();
    assert_eq!(scan.hits.len(), 5);
}

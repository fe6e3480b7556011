//! The console's search: any text as a line with its expression, and any bytes as a message and as its schema. The
//! frames are the line, the value, the key, and a schema.

use ottla_formats::{Limits, Schema, Validation};
use ottla_records::{BatchBuilder, BatchOptions, BatchView, Decompressor, Header};
use ottla_search::{
    ANY_TIME, Cursor, Decoder, Filter, Line, MaskRule, Masks, Match, Merge, Order, Pause, Ranges, Scan, Side,
};
use ottla_vocabulary::{Offset, Timestamp};

use super::{SEPARATOR, Target, frames};

pub(super) const TARGET: Target = Target { name: "messages", seeds, prepare: || Box::new(check), short_runs: 5000 };

fn check(input: &[u8]) -> bool {
    let frames = frames(input);
    let frame = |index: usize| frames.get(index).copied();
    let (text, schema) = (String::from_utf8_lossy(frames[0]), String::from_utf8_lossy(frame(3).unwrap_or_default()));
    let _ = Cursor::parse(&text);
    let Ok(line) = Line::parse(&text) else { return false };
    let Ok(filter) = Filter::new(&line, ANY_TIME) else { return false };
    let limits = Limits { steps_max: 100_000, ..Limits::default() };
    let parse = || {
        let mut formats = ottla_formats::Format::ALL.into_iter().rev();
        formats.find_map(|format| Schema::parse(format, &schema, &[], Validation::Stored, &limits).ok())
    };
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(5), frame(2), frame(1), &[Header { key: b"h", value: frame(2) }]);
    let bytes = builder.finish().expect("one record fits a batch");
    let batches = [BatchView::parse(&bytes).expect("the batch was just built")];
    let rules = [MaskRule::parse("masked", "card.number, @key", Some("last-four")).expect("the mask is valid")];
    let mut decoder = Decoder::new(&line.topic, Masks::of_topic(&rules, &line.topic, b""), None);
    let keep = |found: &Match<'_>| Ok(found.decoder.part(found.record, Side::Value)?.beginning(4096).0);
    let mut merge = Merge::new(Ranges::from([(0, 0..1)]), Order::Newest, 1, None);
    let mut scan = Scan::new(merge.next_window().expect("one offset is unread"), String::len);
    while let Err(Pause::Schema(id)) =
        scan.feed((&batches, Offset(1)), (&filter, &decoder, &mut Decompressor::new()), &keep, &|| false)
    {
        decoder.schemas.insert(id, parse().ok_or_else(String::new));
    }
    merge.on_scanned(scan);
    if let Some((shown, Ok(codec))) = merge.next_hit().zip(parse().map(Schema::into_codec)) {
        let _ = codec.encode(&shown, None);
    }
    assert!(merge.remaining().is_empty() && merge.tally.read == 1, "no message ends a search");
    true
}

fn seeds() -> Vec<Vec<u8>> {
    let json: &[u8] = br#"{"card":{"number":"4242424242"},"items":[{"n":1},{"n":-2.5e3}],"s":"\u00e9\ud83d\ude00\/"}"#;
    let avro = br#"{"type":"record","name":"R","fields":[{"name":"next","type":["null","R","int"]},
        {"name":"d","type":{"type":"bytes","logicalType":"decimal","scale":2}},{"name":"m","type":{"type":"map","values":"float"}}]}"#;
    let protobuf =
        br#"syntax = "proto3"; message M { repeated sint64 a = 1; map<int32, M> m = 2; enum E { X = 0; } E e = 3; }"#;
    let schema = br##"{"properties":{"items":{"items":{"oneOf":[{"$ref":"#"},{"minimum":1,"multipleOf":0.5}]}},"s":{"pattern":"a+"}}}"##;
    let inputs: [&[&[u8]]; 9] = [
        &[
            b"a where value.items.exists(i, i.n + 1 > 0 && has(i.n)) ? text.matches('(?i)a+') : key in ['k', 1u]",
            json,
            b"k",
        ],
        &[b"a where value.items.filter(i, int(i.n) % 2 == -1).size() * offset < size(headers['h']) / 1", json, b"k"],
        &[b"a where {'a': 1.5}.all(k, type(k) == string) || bytes(string(value)).startsWith(b'\\x00')", b"text", b"k"],
        &[b"masked 14:05 \"42 42\" key:k header:h=k offset:0-9 limit:5s", json, b"k"],
        &[b"a 1", b"\0\0\0\0\x01\x02\0\x02\x01\0\x04\xff\x7f\x02\x02k\0\0\x80\x3f\0", b"\0\0\0\x01", avro],
        &[
            b"a where size(value.m) >= 0",
            b"\0\0\0\0\x01\0\x0a\x02\x01\x04\x12\x06\x08\x01\x12\x02\x18\x05",
            b"k",
            protobuf,
        ],
        &[b"a", &[b"\0\0\0\0\x01", json].concat(), b"k", schema],
        &[
            b"masked",
            b"\x82\xa1n\xcf\xff\xff\xff\xff\xff\xff\xff\xff\x01\x93\xd1\xff\x00\xc7\x01\x02\x03\xca\0\0\0\0",
            b"k",
        ],
        &[
            b"__consumer_offsets g",
            b"\0\x01\0\0\0\0\0\0\0\x05\0\0\0\0\0\0\0\0\0\x01\0\0\0\0\0\0\0\x02",
            b"\0\x01\0\x01g\0\x01t\0\0\0\x03",
        ],
    ];
    inputs.map(|frames| frames.join(SEPARATOR)).into()
}

//! Formats and masks.

use super::*;

/// Returns the format and the text of a part, with `!` if it has a failure, and `masked` if its bytes are withheld.
fn shown(log: &Log, side: Side, decoder: Decoder) -> String {
    let keep = |found: &Match<'_>| {
        let part = found.decoder.part(found.record, side)?;
        let (failed, masked) =
            (if part.failure.is_some() { "!" } else { "" }, if part.is_masked() { " masked" } else { "" });
        Ok(format!("{:?}{failed}{masked} {}", part.format, part.text()))
    };
    search_single(log, "orders", decoder, &keep).unwrap().1.unwrap()
}

fn value(bytes: &[u8]) -> Log {
    single(None, Some(bytes), &[])
}

#[test]
fn each_message_is_shown_in_its_format() {
    let order = r#"Avro {"id":4711,"card":"42424242","state":"PAID"}"#;
    let cases: [(&[u8], &str); 12] = [
        (br#"{ "n": 9007199254740993, "x": 1.10 }"#, r#"Json { "n": 9007199254740993, "x": 1.10 }"#),
        (br#"{"id":"#, r#"Text! {"id":"#),
        (b"[INFO] started", "Text [INFO] started"),
        (b"", "Text "),
        (b"\xff\x00", "Hex ff 00"),
        (
            b"\x82\xa1n\xcf\xff\xff\xff\xff\xff\xff\xff\xff\x01\x92\xd1\xff\x00\xc0",
            r#"MessagePack {"n":18446744073709551615,"1":[-256,null]}"#,
        ),
        (b"\xdd\xff\xff\xff\xff", "Hex dd ff ff ff ff"),
        (ORDER, order),
        (&[b"\0\0\0\0", ORDER].concat(), order),
        (&ORDER[..7], "Hex! 00 00 00 00 01 ce 49"),
        (b"\0\0\0\0\x02\x01", "Hex! 00 00 00 00 02 01"),
        (b"\0\0\0\0\x02{\"a\":1}", r#"JsonSchema {"a":1}"#),
    ];
    for (bytes, expected) in cases {
        assert_eq!(shown(&value(bytes), Side::Value, decoder("", "hide")), expected);
    }
    let in_header =
        single(Some(&4711_i64.to_be_bytes()), Some(&ORDER[5..]), &[("apicurio.value.globalId", &1_i64.to_be_bytes())]);
    assert_eq!(shown(&in_header, Side::Value, decoder("", "hide")), order);
    assert_eq!(shown(&in_header, Side::Key, decoder("", "hide")), "Int64 4711");
}

#[test]
fn only_a_key_may_have_further_bytes_and_a_mask_hides_them() {
    let windowed = [ORDER, b"\0\0\x01\x8b4242"].concat();
    let log = single(Some(&windowed), Some(&windowed), &[]);
    let key = |card, suffix| format!(r#"{{"@key":{{"id":4711,"card":"{card}","state":"PAID"}},"@suffix":"{suffix}"}}"#);
    assert_eq!(shown(&log, Side::Key, decoder("", "hide")), format!("Avro {}", key("42424242", "0000018b34323432")));
    assert_eq!(shown(&log, Side::Key, decoder("card", "hide")), format!("Avro masked {}", key("••••", "••••")));
    assert!(shown(&log, Side::Value, decoder("", "hide")).starts_with("Hex! "));
    assert_eq!(verdict(&log, "where key.id == 4711", decoder("", "hide")), "match");
    assert_ne!(verdict(&log, "34323432", decoder("card", "hide")), "match");
}

#[test]
fn binary_data_that_begins_like_a_guid_costs_few_lookups() {
    let (mut decoder, mut lookups) = (decoder("", "hide"), 0);
    for byte in 0..200 {
        let log = value(&[&[1][..], &[byte; 20]].concat());
        let (batch, decompressor) = (BatchView::parse(&log[&0][0]).unwrap(), &mut Decompressor::new());
        let record = batch.records(decompressor, 100).unwrap().next().unwrap().unwrap();
        if let Err(lookup) = decoder.part(&record, Side::Value) {
            decoder.schemas.insert(lookup, Err("unknown".to_owned()));
            lookups += 1;
        }
        let part = decoder.part(&record, Side::Value).unwrap();
        assert_eq!((part.format, part.failure), (Format::Hex, None));
    }
    assert_eq!(lookups, 8);
    let [key, value] =
        [Side::Key, Side::Value].map(|side| Lookup { side, id: Framing::read_prefix(&[1; 17]).unwrap().id });
    assert!(decoder.schemas.is_coincidence(value) && !decoder.schemas.is_coincidence(key));
}

#[test]
fn a_mask_hides_a_key_whose_guid_is_not_available() {
    let log = single(Some(&[&[1; 17], &ORDER[5..]].concat()), None, &[]);
    assert_eq!(shown(&log, Side::Key, decoder("card", "hide")), "Text! masked ••••");
}

#[test]
fn a_mask_finds_the_fields_of_well_known_types() {
    let text = "syntax = 'proto3'; message M { map<string, google.protobuf.StringValue> tags = 1;
        google.protobuf.Struct extra = 2; google.protobuf.Any packed = 3; google.protobuf.Timestamp born = 4; string id = 5; }";
    let schema =
        || Schema::parse(ottla_formats::Format::Protobuf, text, &[], Validation::Stored, &Limits::default()).unwrap();
    for (json, masks) in [
        (r#""tags":{"a":"1999"}"#, "tags.a tags.a.value tags.a.VALUE tags.value value"),
        (r#""extra":{"a":{"b":"1999"}}"#, "extra.a.b extra.fields extra.string_value a.struct_value string_value"),
        (
            r#""packed":{"@type":"a/M","tags":{"a":"1999"}}"#,
            "packed.tags packed.value packed.value.tags tags.a,x.value",
        ),
        (r#""born":"1999-01-01T00:00:00Z""#, "born born.seconds seconds"),
    ] {
        let data = schema().into_codec().unwrap().encode(&format!(r#"{{{json},"id":"open"}}"#), None).unwrap();
        for fields in masks.split(' ') {
            let mut decoder = decoder(fields, "hide");
            decoder.schemas.insert(Lookup { side: Side::Value, id: SchemaId::Number(2) }, Ok(schema()));
            let text = shown(&value(&[b"\0\0\0\0\x02", &data[..]].concat()), Side::Value, decoder);
            assert!(!text.contains("1999") && text.contains("••••") && text.contains("open"), "{fields}: {text}");
        }
    }
}

#[test]
fn a_committed_offset_is_readable() {
    let log = single(Some(b"\0\x01\0\x07billing\0\x06orders\0\0\0\x03"), None, &[]);
    let text = shown(&log, Side::Key, Decoder::new("__consumer_offsets", Masks::of_topic(&[], "", b""), None));
    assert!(text.starts_with("Kafka ") && text.contains(r#""billing""#) && text.contains("partition: 3"), "{text}");
}

#[test]
fn the_state_of_a_share_group_is_readable() {
    let log = single(Some(b"\0\0\0\x07workers0123456789abcdef\0\0\0\x03"), None, &[]);
    let text = shown(&log, Side::Key, Decoder::new("__share_group_state", Masks::of_topic(&[], "", b""), None));
    assert!(text.starts_with("Kafka ") && text.contains(r#""workers""#) && text.contains("partition: 3"), "{text}");
}

#[test]
fn message_pack_is_written_as_it_is_read() {
    let numbers = "0,127,128,255,256,65536,4294967296,-1,-32,-33,-128,-129,-32769,-9223372036854775808,1.5,true,null";
    let text = format!(r#"{{"n":[{numbers}],"s":"{}"}}"#, "x".repeat(300));
    let bytes = encode(&text, Format::MessagePack).unwrap().unwrap();
    assert!(bytes.starts_with(b"\x82\xa1n\xdc\0\x11\0\x7f\xcc\x80\xcc\xff\xcd\x01\0\xce\0\x01\0\0\xcf"), "{bytes:x?}");
    assert_eq!(shown(&value(&bytes), Side::Value, decoder("", "hide")), format!("MessagePack {text}"));
}

#[test]
fn a_mask_hides_its_field_or_else_everything() {
    let cases: [(&str, &str, &[u8], &str); 9] = [
        ("card", "hide", br#"{"a":[{"CARD":{"n":1}}],"b":1.10}"#, r#"Json masked {"a":[{"CARD":"••••"}],"b":1.10}"#),
        (
            "card.n",
            "last-four",
            br#"{"card":{"Visa":{"n":12345678}},"n":1}"#,
            r#"Json masked {"card":{"Visa":{"n":"••••5678"}},"n":1}"#,
        ),
        ("card.n", "last-four", br#"{"card.n":"1234567"}"#, r#"Json masked {"card.n":"••••"}"#),
        ("card", "hide", br#"{"card":"1","c\u0061rd":"2"}"#, r#"Json masked {"card":"••••"}"#),
        ("card", "hide", ORDER, r#"Avro masked {"id":4711,"card":"••••","state":"PAID"}"#),
        ("card", "last-four", br#"{"card":"42424242""#, "Text! masked ••••"),
        ("card", "hide", br#"["42424242"]"#, "Text! masked ••••"),
        ("card", "hide", &ORDER[..ORDER.len() - 1], "Text! masked ••••"),
        ("@key", "hide", b"card=1", "Text card=1"),
    ];
    for (fields, method, bytes, expected) in cases {
        assert_eq!(shown(&value(bytes), Side::Value, decoder(fields, method)), expected);
    }
    let composite = single(Some(br#"["shop",{"card":1}]"#), None, &[]);
    assert_eq!(shown(&composite, Side::Key, decoder("card", "hide")), r#"Json masked ["shop",{"card":"••••"}]"#);
    let hash = |bytes| shown(&value(bytes), Side::Value, decoder("@value", "hash"));
    assert!(hash(b"a") == hash(b"a") && hash(b"a") != hash(b"b") && hash(b"a").starts_with("Text masked #"));
    let masks = Masks::of_topic(&[MaskRule::parse("*", "card", None).unwrap()], "orders", b"");
    let as_hex = Decoder::new("orders", masks, Some(Format::Hex));
    assert_eq!(shown(&value(br#"{"card":1}"#), Side::Value, as_hex), r#"Json masked {"card":"••••"}"#);
}

#[test]
fn no_filter_tells_two_masked_values_apart() {
    let terms = ["4242", "key:4242", "header:card=4242", "where value.card == '4242'", "where text.matches('42')"];
    let more = [
        "where key.startsWith('4')",
        "where headers.card < '5'",
        "where int(value.card) > 0",
        "where value.card / 0 > 0",
    ];
    for terms in terms.into_iter().chain(more) {
        for template in [r#"{"card":"#, r#"{"card":[}"#] {
            let verdicts = ["4242", "9999"].map(|secret| {
                let value = format!("{template}\"{secret}\"}}");
                let log = single(Some(secret.as_bytes()), Some(value.as_bytes()), &[("card", secret.as_bytes())]);
                [decoder("card, @key", "hide"), decoder("", "hide")].map(|decoder| verdict(&log, terms, decoder))
            });
            assert_eq!(verdicts[0][0], verdicts[1][0], "{terms}");
            assert!(terms != "4242" || verdicts[0][1] != verdicts[1][1], "without a mask they differ");
        }
    }
}

#[test]
fn masks_apply_by_pattern_and_refuse_what_would_never_match() {
    let masks = |pattern: &str, method, topic| {
        Masks::of_topic(&[MaskRule::parse(pattern, "card", Some(method)).unwrap()], topic, b"")
    };
    let applies =
        ["pay", "pay*", "*ts", "a, p*m*n*s", "pay*payments", "*"].map(|one| !masks(one, "hide", "payments").is_empty());
    assert_eq!(applies, [false, true, true, true, false, true]);
    let (hidden, partly, none) = (masks("a", "hide", "a"), masks("a", "last-four", "a"), masks("a", "hide", "b"));
    assert!(hidden.covers(&partly) && hidden.covers(&none) && !partly.covers(&hidden) && !none.covers(&partly));
    for (topics, fields, method, setting) in
        [("", "a", None, "topics"), ("a", "$.b[*]", None, "fields"), ("a", "b", Some("x"), "method")]
    {
        assert!(MaskRule::parse(topics, fields, method).unwrap_err().starts_with(setting));
    }
}

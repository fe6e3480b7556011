//! Reading primitive values, valid and invalid.

use ottla_wire::{Form, Reader, WireError};

const FLEXIBLE: Form = Form { version: 0, flexible: true };
const RIGID: Form = Form { version: 0, flexible: false };

#[test]
fn varints_hold_what_their_bits_hold() {
    let check = |bytes: &[u8], value: Option<u32>| {
        let mut reader = Reader::new(bytes);
        assert_eq!(reader.unsigned_varint().ok(), value, "{bytes:x?}");
    };
    check(&[0], Some(0));
    check(&[0x7f], Some(127));
    check(&[0x80, 1], Some(128));
    check(&[0xff, 0xff, 0xff, 0xff, 0x0f], Some(u32::MAX));
    check(&[0xff, 0xff, 0xff, 0xff, 0x10], None);
    check(&[0x80, 0x80, 0x80, 0x80, 0x80, 0], None);
    check(&[0x80], None);
    check(&[], None);
    assert_eq!(Reader::new(&[0xff; 9]).unsigned_varlong().ok(), None);
    let longest = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1];
    assert_eq!(Reader::new(&longest).unsigned_varlong(), Ok(u64::MAX));
}

#[test]
fn lengths_beyond_the_end_are_refused() {
    assert_eq!(Reader::new(&[0, 3, b'a']).string(RIGID), Err(WireError::Truncated { at: 2, wanted: 3, left: 1 }));
    assert_eq!(Reader::new(&[9, b'a']).bytes(FLEXIBLE), Err(WireError::Truncated { at: 1, wanted: 8, left: 1 }));
    assert_eq!(
        Reader::new(&[0x7f, 0xff, 0xff, 0xff, 0, 1]).array::<i64>(RIGID),
        Err(WireError::Count { at: 4, count: i32::MAX as u32, left: 2 })
    );
    assert!(Reader::new(&[0, 0, 0, 2, 0, 0, 0, 1]).array::<i64>(RIGID).is_err(), "two longs in four bytes");
    assert!(Reader::new(&[0xff, 0xff, 0xff, 0xff, 0x0f]).nullable_bytes(FLEXIBLE).is_err());
}

#[test]
fn any_negative_length_is_null_and_null_is_refused_where_a_value_must_be() {
    assert_eq!(Reader::new(&[0xff, 0xfe]).nullable_string(RIGID), Ok(None));
    assert_eq!(Reader::new(&[0xff, 0xfe]).string(RIGID), Err(WireError::Null { at: 2 }));
    assert_eq!(Reader::new(&[0]).nullable_string(FLEXIBLE), Ok(None));
    assert_eq!(Reader::new(&[0]).array::<i8>(FLEXIBLE), Err(WireError::Null { at: 1 }));
}

#[test]
fn a_string_is_utf8_and_short() {
    assert_eq!(Reader::new(&[2, 0xc3]).string(FLEXIBLE), Err(WireError::NotUtf8 { at: 1 }));
    let mut long = vec![0x81, 0x80, 0x02];
    long.resize(40_000, b'a');
    assert_eq!(Reader::new(&long).string(FLEXIBLE), Err(WireError::LongString { length: 32768 }));
}

#[test]
fn a_known_tag_ends_where_its_size_says_and_an_unknown_one_is_skipped() {
    let read = |bytes: &[u8]| {
        let mut value = None;
        let mut reader = Reader::new(bytes);
        reader.tags(|tag, field| {
            if tag == 1 {
                value = Some(field.int16()?);
            }
            Ok(tag == 1)
        })?;
        reader.finish().map(|()| value)
    };
    assert_eq!(read(&[0]), Ok(None));
    assert_eq!(read(&[2, 1, 2, 0, 7, 5, 1, 9]), Ok(Some(7)));
    assert_eq!(read(&[2, 1, 2, 0, 7, 1, 2, 0, 8]), Ok(Some(8)), "as in Kafka, the last of two counts");
    assert_eq!(read(&[1, 1, 3, 0, 7, 0]), Err(WireError::TagSize { at: 5, tag: 1 }));
    assert_eq!(read(&[1, 1, 1, 0, 7]), Err(WireError::Truncated { at: 3, wanted: 2, left: 1 }));
}

#[test]
fn entries_are_counted_at_every_depth_and_in_tagged_fields() {
    use ottla_wire::fetch_request::{FetchTopic, LoadPartition};
    use ottla_wire::{FetchRequest, ListConfigResourcesRequest, Message};

    let topic = FetchTopic { partitions: vec![Default::default(); 3].into(), ..Default::default() };
    let loads_of = vec![LoadPartition::default(); 5].into();
    let bytes = FetchRequest { topics: vec![topic; 2].into(), loads_of, ..Default::default() }.to_bytes(18).unwrap();
    let mut reader = Reader::new(&bytes);
    FetchRequest::read(&mut reader, 18).unwrap();
    assert_eq!(reader.entries(), 2 + 2 * 3 + 5);

    let bytes = ListConfigResourcesRequest { resource_types: vec![2; 9].into() }.to_bytes(1).unwrap();
    let mut reader = Reader::new(&bytes);
    ListConfigResourcesRequest::read(&mut reader, 1).unwrap();
    assert_eq!(reader.entries(), 0, "single bytes do not count");
}

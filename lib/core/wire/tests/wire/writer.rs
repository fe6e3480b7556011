//! Writing primitive values, tagged fields and records that are elsewhere.

use ottla_wire::{Form, Reader, Records, Splice, WireError, Writer};

const FLEXIBLE: Form = Form { version: 0, flexible: true };
const RIGID: Form = Form { version: 0, flexible: false };

#[test]
fn every_number_comes_back() {
    for bits in 0..63 {
        for value in [(1i64 << bits) - 1, -(1i64 << bits), i64::MAX >> bits] {
            let mut writer = Writer::new();
            writer.unsigned_varlong(value as u64);
            writer.unsigned_varint(value as u32);
            let bytes = writer.into_bytes();
            let mut reader = Reader::new(&bytes);
            assert_eq!(reader.unsigned_varlong(), Ok(value as u64));
            assert_eq!(reader.unsigned_varint(), Ok(value as u32));
            assert_eq!(reader.finish(), Ok(()));
        }
    }
}

#[test]
fn records_elsewhere_count_and_leave_a_place() {
    let mut writer = Writer::new();
    writer.records(&Records::Elsewhere { length: 1000, tag: 3 }, RIGID).unwrap();
    writer.int8(5);
    assert_eq!(writer.len(), 1005);
    let (bytes, splices) = writer.into_parts();
    assert_eq!(bytes, [0, 0, 3, 232, 5]);
    assert_eq!(splices, [Splice { at: 4, length: 1000, tag: 3 }]);
}

#[test]
fn a_tagged_field_may_be_longer_than_its_size_is_wide() {
    let mut writer = Writer::new();
    let mut tags = writer.tags();
    tags.field(2, |writer| writer.bytes(&[7; 300], FLEXIBLE)).unwrap();
    tags.field(4, |writer| {
        writer.int8(1);
        Ok(())
    })
    .unwrap();
    let bytes = writer.into_bytes();
    assert_eq!(&bytes[..6], [2, 2, 0xae, 2, 0xad, 2]);
    assert_eq!(&bytes[bytes.len() - 4..], [7, 4, 1, 1]);
}

#[test]
fn a_string_that_no_version_can_carry_is_refused() {
    let long = "x".repeat(32768);
    assert_eq!(Writer::new().string(&long, FLEXIBLE), Err(WireError::LongString { length: 32768 }));
    assert_eq!(Writer::new().string(&long[1..], RIGID), Ok(()));
}

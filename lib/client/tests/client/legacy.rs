//! The message formats 0 and 1.

use base64::prelude::{BASE64_STANDARD, Engine};
use ottla_client::internals::upgrade;
use ottla_records::{BatchError, Decompressor, batches};

// Segments that Kafka 2.4.1 has written: two records each without compression, with gzip, with snappy and with lz4.
const FORMAT_0: &str = "\
    AAAAAAAAAAAAAAARTPL+iwAAAAAAATAAAAACTEgAAAAAAAAAAQAAAA/iIdOcAAAAAAABMf////8AAAAAAAAAAwAAAEU0TOuXAAH/////AAAA\
    Nx+LCAAAAAAAAP9jYAADJiAWvJ37fhGYx2gEEvLxgMgxMAMx/4yHDX8gksb/gQAAemEsWDgAAAAAAAAAAAAABQAAAFXkQ3jtAAL/////AAAA\
    R4JTTkFQUFkAAAAAAQAAAAEAAAAzOAAACQEgBAAAABG4vdqYBQ8cATQAAAACTEgFDVQAAAUAAAAPF6F1XAAAAAAAATX/////AAAAAAAAAAcA\
    AABQhfq3EQAD/////wAAAEIEIk0YYEAaMwAAABIAAQCRBgAAABEvIsuxDwCBATYAAAACTEgNAPAHAAAHAAAAD21hJjwAAAAAAAE3/////wAA\
    AAA=";
const FORMAT_1: &str = "\
    AAAAAAAAAAAAAAAZbgvnxAEAAAAAAAAAA+gAAAABMAAAAAJMSAAAAAAAAAABAAAAF9ZZa/0BAAAAAAAAAAPpAAAAATH/////AAAAAAAAAAMA\
    AABRi8jPKAEBAAAAAAAAA+v/////AAAAOx+LCAAAAAAAAP9jYIADSdH1GUWMUA7zKyDBaAQkmHw8oGIgOfEVOS8WwBW9Boka/wcCADIKypFI\
    AAAAAAAAAAAAAAUAAABi6I4BdQECAAAAAAAAA+3/////AAAATIJTTkFQUFkAAAAAAQAAAAEAAAA4SAAAGQEUGZlC+KgBDRAwA+wAAAABNAAA\
    AAJMSA0UARwQFyoybUcBCTgAAAAAA+0AAAABNf////8AAAAAAAAABwAAAFwXcMJGAQMAAAAAAAAD7/////8AAABGBCJNGGBAgjcAAAAWAAEA\
    Yxni5nceARAA0wPuAAAAATYAAAACTEgUAAAcAFAXVAfuGgkAAAIAsAPvAAAAATf/////AAAAAA==";
const STAMPED: &str = "\
    AAAAAAAAAAAAAAAZOcajFwEIAAABorpgEbgAAAABMAAAAAJMSAAAAAAAAAABAAAAF8LYH+QBCAAAAaK6YBG4AAAAATH/////AAAAAAAAAAMA\
    AABVdCLeIgEJAAABorpgExH/////AAAAPx+LCAAAAAAAAP9jYIADSe2ozj+MHAwMjIt2JQgLAkUYjYAEk48HVAEjEItvtbwSh6rI+D8QAABC\
    qWD+SAAAAAAAAAAAAAAFAAAAYEMsvD0BCgAAAaK6YBVq/////wAAAEqCU05BUFBZAAAAAAEAAAABAAAANkgAABkBaBm9t0bhAQgAAAGiumAV\
    agAAAAE0AAAAAkxIAAkBIAEAAAAX3GWV0jYlABA1/////wAAAAAAAAAHAAAAWemrY+0BCwAAAaK6YBaS/////wAAAEMEIk0YYECCNAAAABYA\
    AQDzCxnVY6PsAQgAAAGiumAWkgAAAAE2AAAAAkxIJACaAQAAABc83GzeJQBQN/////8AAAAA";

/// Checks the converted records, and returns their timestamps.
fn timestamps(mut bytes: Vec<u8>) -> Result<Vec<i64>, BatchError> {
    upgrade(&mut bytes);
    let (mut timestamps, mut decompressor) = (Vec::new(), Decompressor::new());
    for batch in batches(&bytes) {
        for record in batch?.records(&mut decompressor, 1000)? {
            let (record, number) = (record?, timestamps.len() as i64);
            assert_eq!((record.offset.0, record.key), (number, Some(number.to_string().as_bytes())));
            assert_eq!(record.value, (number % 2 == 0).then_some(&b"LH"[..]));
            timestamps.push(record.timestamp.0);
        }
    }
    Ok(timestamps)
}

#[test]
fn old_messages_keep_their_offsets_and_timestamps() {
    let [old, newer, stamped] =
        [FORMAT_0, FORMAT_1, STAMPED].map(|text| timestamps(BASE64_STANDARD.decode(text).unwrap()).unwrap());
    assert_eq!((old, newer), (vec![-1; 8], Vec::from_iter(1000..1008)));
    assert_eq!(stamped.iter().filter(|time| 1_700_000_000_000 < **time).count(), 8);
}

#[test]
fn old_messages_and_batches_may_alternate() {
    let bytes = BASE64_STANDARD.decode(FORMAT_0).unwrap();
    for converted in [0..29, 29..56] {
        let mut batch = bytes[converted.clone()].to_vec();
        upgrade(&mut batch);
        let mixed = [&bytes[..converted.start], &batch[..], &bytes[converted.end..]].concat();
        assert_eq!(timestamps(mixed), Ok(vec![-1; 8]));
    }
}

#[test]
fn conversion_stops_at_a_cut_or_damaged_message() {
    let mut bytes = BASE64_STANDARD.decode(FORMAT_0).unwrap();
    assert_eq!(timestamps(bytes[..bytes.len() - 1].to_vec()), Ok(vec![-1; 6]));
    assert!(matches!(timestamps(bytes[..20].to_vec()), Err(BatchError::Partial { .. })));
    bytes[28] ^= 1;
    assert_eq!(timestamps(bytes), Err(BatchError::Legacy { magic: 0 }));
}

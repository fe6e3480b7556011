//! Writes random records as serializers do, and reads their ids back.

use fastrand::Rng;
use ottla_records::varint::write_varint;

use super::*;

type OwnedHeader = (&'static str, Option<Vec<u8>>);

fn noise(rng: &mut Rng) -> Vec<u8> {
    // Small bytes often look like an id.
    (0..rng.usize(..24)).map(|_| rng.u8(..3)).collect()
}

fn read<'b>(bytes: &'b [u8], side: Side, headers: &'b [OwnedHeader]) -> Result<Option<Framing<'b>>, InvalidHeader> {
    let headers = headers.iter().map(|(name, value)| Header { key: name.as_bytes(), value: value.as_deref() });
    Framing::read(bytes, side, headers)
}

#[test]
fn the_id_of_the_last_serializer_is_found_among_older_headers() {
    for seed in 0..20_000 {
        let rng = &mut Rng::with_seed(seed);
        let (side, other) = if rng.bool() { (Side::Key, Side::Value) } else { (Side::Value, Side::Key) };
        let (number, guid, payload) = (rng.i32(1..), rng.u128(..).to_be_bytes(), noise(rng));
        let (is_apicurio, is_in_header) = (rng.bool(), rng.bool());
        let (id, mut written) = match (is_apicurio, rng.bool()) {
            (true, _) => (SchemaId::Number(number.into()), i64::from(number).to_be_bytes().to_vec()),
            (false, true) => (SchemaId::Number(number.into()), [&[0][..], &number.to_be_bytes()].concat()),
            (false, false) => (SchemaId::Guid(Guid(guid)), [&[1][..], &guid].concat()),
        };
        let path: Vec<usize> = (0..if is_apicurio { 0 } else { rng.usize(..4) }).map(|_| rng.usize(..200)).collect();
        let id_bytes = written.len();
        if !path.is_empty() {
            [path.len()].iter().chain(&path).for_each(|one| write_varint(&mut written, (*one).try_into().unwrap()));
        }
        let names = side.id_headers();
        let mut headers: Vec<OwnedHeader> = Vec::new();
        let (bytes, data) = if is_in_header {
            let older = &names[usize::from(is_apicurio)..];
            headers.extend((0..rng.usize(..4)).map(|_| (older[rng.usize(..older.len())], Some(noise(rng)))));
            headers.push((names[if is_apicurio { rng.usize(1..3) } else { 0 }], Some(written)));
            (payload.clone(), payload)
        } else {
            headers.extend(rng.bool().then(|| [(names[0], Some(noise(rng))), (names[0], None)]).into_iter().flatten());
            let magic: &[u8] = if is_apicurio { &[0] } else { &[] };
            ([magic, &written, &payload].concat(), [&written[id_bytes..], &payload].concat())
        };
        for name in other.id_headers().into_iter().chain(["trace"]) {
            headers.insert(rng.usize(..=headers.len()), (name, Some(noise(rng))));
        }
        let found = read(&bytes, side, &headers).unwrap().and_then(Framing::with_long_id).unwrap();
        assert_eq!(
            (found.id, found.is_apicurio, found.header.is_some(), found.data),
            (id, is_apicurio && is_in_header, is_in_header, &data[..]),
            "seed {seed}"
        );
        assert!(path.is_empty() || read_message_indexes(found.after_id).unwrap().0 == path, "seed {seed}");
    }
}

#[test]
fn a_header_without_an_id_does_not_fall_back_to_the_prefix() {
    for value in [&[][..], &[1, 2], &[0, 255, 0, 0, 0], &[2; 17]] {
        let headers = [("__key_schema_id", Some(value.to_vec()))];
        assert_eq!(read(&[0, 0, 0, 0, 1], Side::Key, &headers), Err(InvalidHeader("__key_schema_id")));
    }
}

//! Logins with tickets that no real KDC or client would make. Real ones are tested in `tests/clients`.

use ottla_vocabulary::Timestamp;

use crate::der::{APPLICATION, BITS, INTEGER, OCTETS, SEQUENCE, TEXT, TIME, message, structure};
use crate::key::{Key, Kind};
use crate::login::{Side, wrap};
use crate::ticket::{MECHANISM, encrypted};
use crate::{KerberosError, Keytab, Login, ReplayCache, Step};

/// 2020-01-01 12:00:00.
const NOW: Timestamp = Timestamp(1_577_880_000_000);
const SESSION_KEY: u8 = 9;

/// The variable parts of a login. A key is named by the byte that it repeats.
#[derive(Clone, Copy)]
struct Case {
    service: &'static str,
    service_key: u8,
    session_kind: u8,
    flags: [u8; 2],
    transited: &'static [u8],
    client: &'static str,
    begins: &'static str,
    ends: &'static str,
    author: &'static str,
    author_key: u8,
    checksum: u8,
    clock: &'static str,
    choice: &'static [u8],
    signer: (u8, Side),
}

const HONEST: Case = Case {
    service: "kafka/b",
    service_key: 1,
    session_kind: 18,
    flags: [0, 0],
    transited: b"",
    client: "alice",
    begins: "110000",
    ends: "130000",
    author: "alice",
    author_key: SESSION_KEY,
    checksum: 3,
    clock: "120000",
    choice: b"\x01\0\0\0",
    signer: (SESSION_KEY, Side::Client),
};

fn key(byte: u8) -> Key {
    Key::new(Kind::Aes256Sha1, &[byte; 32]).unwrap()
}

/// Two versions of the service's key, a deleted entry, the key of another service, and an RC4 key.
fn keytab_file() -> Vec<u8> {
    let entry = |service: &[u8; 5], kind: u8, key: u8| {
        [&b"\0\0\0\x3c\0\x02\0\x01R\0\x05"[..], service, b"\0\x01b", &[0; 9], &[0, kind, 0, 32], &[key; 32]].concat()
    };
    let hole = vec![0xff, 0xff, 0xff, 0xfe, 0, 0];
    [vec![5, 2], entry(b"kafka", 18, 1), hole, entry(b"kafka", 18, 2), entry(b"other", 18, 3), entry(b"older", 23, 4)]
        .concat()
}

fn keytab() -> Keytab {
    Keytab::read(&keytab_file(), |name| name.components[0] == "kafka").unwrap()
}

impl Case {
    /// Returns the first token. `alter` changes the authenticator before it is encrypted.
    fn token(self, alter: impl Fn(&mut [u8])) -> Vec<u8> {
        let (realm, number) = (value(TEXT, b"R"), |number: u8| [INTEGER, 1, number]);
        let time = |time: &str| value(TIME, format!("20200101{time}Z").as_bytes());
        let typed = |kind: &[u8], bytes: &[u8]| structure(&[(0, &value(INTEGER, kind)), (1, &value(OCTETS, bytes))]);
        let name = |name: &str| {
            let components: Vec<u8> = name.split('/').flat_map(|part| value(TEXT, part.as_bytes())).collect();
            structure(&[(0, &number(1)), (1, &value(SEQUENCE, &components))])
        };
        let content = message(
            3,
            &[
                (0, &value(BITS, &[0, self.flags[0], self.flags[1], 0, 0])),
                (1, &typed(&[self.session_kind], &[SESSION_KEY; 32])),
                (2, &realm),
                (3, &name(self.client)),
                (4, &typed(&[1], self.transited)),
                (5, &time("100000")),
                (6, &time(self.begins)),
                (7, &time(self.ends)),
            ],
        );
        let content = encrypted(&key(self.service_key), 2, [0; 16], &content);
        let ticket = message(1, &[(0, &number(5)), (1, &realm), (2, &name(self.service)), (3, &content)]);
        let (author, checksum, clock) =
            (name(self.author), typed(&[0, 0x80, self.checksum], &[0; 24]), time(self.clock));
        let mut proof =
            message(2, &[(0, &number(5)), (1, &realm), (2, &author), (3, &checksum), (4, &number(0)), (5, &clock)]);
        alter(&mut proof);
        let (options, proof) = (value(BITS, &[0; 5]), encrypted(&key(self.author_key), 11, [0; 16], &proof));
        let request = message(14, &[(0, &number(5)), (1, &number(14)), (2, &options), (3, &ticket), (4, &proof)]);
        value(APPLICATION, &[MECHANISM, &[1, 0], &request].concat())
    }

    fn last(self) -> Vec<u8> {
        wrap(&key(self.signer.0), self.signer.1, 0, self.choice)
    }
}

fn log_in(replays: &ReplayCache, first: &[u8], last: &[u8]) -> Result<String, KerberosError> {
    let (mut login, keytab) = (Login::default(), keytab());
    assert!(matches!(login.step(first, &keytab, replays, NOW, [0; 16])?, Step::Challenge(_)));
    let Step::Done(name) = login.step(last, &keytab, replays, NOW, [0; 16])? else { panic!("the login goes on") };
    Ok(name.to_string())
}

/// Encodes a value with any tag, by replacing that of an octet string.
fn value(tag: u8, content: &[u8]) -> Vec<u8> {
    let mut encoded = yasna::construct_der(|writer| writer.write_bytes(content));
    encoded[0] = tag;
    encoded
}

#[test]
fn only_a_valid_ticket_with_its_session_key_logs_in() {
    const ANONYMOUS: &str = "WELLKNOWN/ANONYMOUS";
    for (case, refusal) in [
        (HONEST, None),
        (Case { service_key: 2, ..HONEST }, None),
        (Case { clock: "115500", ends: "115500", ..HONEST }, None),
        (Case { clock: "120500", begins: "120500", ..HONEST }, None),
        (Case { transited: b"OTHER", flags: [0, 8], ..HONEST }, None),
        (Case { choice: b"\x01\0\0\0alice@R", ..HONEST }, None),
        (Case { service: "other/b", service_key: 3, ..HONEST }, Some("not a principal of this listener")),
        (Case { service_key: 3, ..HONEST }, Some("no key in the keytab")),
        (Case { session_kind: 23, ..HONEST }, Some("encryption type 23")),
        (Case { session_kind: 17, ..HONEST }, Some("not a valid")),
        (Case { author_key: 8, ..HONEST }, Some("does not have the ticket's session key")),
        (Case { author: "admin", ..HONEST }, Some("another client")),
        (Case { checksum: 4, ..HONEST }, Some("not made for GSSAPI")),
        (Case { clock: "115459", ..HONEST }, Some("clocks")),
        (Case { clock: "120501", ..HONEST }, Some("clocks")),
        (Case { begins: "120501", ..HONEST }, Some("not valid yet")),
        (Case { flags: [1, 0], ..HONEST }, Some("not valid yet")),
        (Case { ends: "115459", ..HONEST }, Some("expired")),
        (Case { transited: b"OTHER", ..HONEST }, Some("did not check the realms")),
        (Case { client: ANONYMOUS, author: ANONYMOUS, ..HONEST }, Some("anonymous")),
        (Case { signer: (8, Side::Client), ..HONEST }, Some("not signed")),
        (Case { signer: (SESSION_KEY, Side::Server), ..HONEST }, Some("not signed")),
        (Case { choice: b"\x04\0\0\0", ..HONEST }, Some("security layer")),
        (Case { choice: b"\x01\0\0\0admin@R", ..HONEST }, None),
    ] {
        let found = log_in(&ReplayCache::default(), &case.token(|_| {}), &case.last());
        match refusal {
            None => assert_eq!(found.unwrap(), "alice@R"),
            Some(why) => {
                assert!(found.as_ref().is_err_and(|error| error.to_string().contains(why)), "{why}: {found:?}");
            }
        }
    }
}

#[test]
fn a_recorded_login_is_refused_however_it_is_altered() {
    let (replays, first, last) = (ReplayCache::default(), HONEST.token(|_| {}), HONEST.last());
    log_in(&replays, &first, &last).unwrap();
    assert!(log_in(&replays, &first, &last).unwrap_err().to_string().contains("replay"));
    for bit in 0..8 * first.len() {
        let mut altered = first.clone();
        altered[bit / 8] ^= 1 << (bit % 8);
        assert!(
            log_in(&replays, &altered, &last).is_err() && log_in(&replays, &first[..bit / 8], &last).is_err(),
            "{bit}"
        );
    }
}

#[test]
fn a_client_with_a_ticket_cannot_cause_a_panic() {
    for bit in 0..1024 {
        let first = HONEST.token(|bytes| bytes[bit / 8 % bytes.len()] ^= 1 << (bit % 8));
        assert!(log_in(&ReplayCache::default(), &first, &HONEST.last()[..bit % 32]).is_err(), "{bit}");
    }
}

#[test]
fn a_rotated_last_message_is_accepted() {
    let mut last = HONEST.last();
    last[7] = 12;
    last[16..].rotate_right(12);
    log_in(&ReplayCache::default(), &HONEST.token(|_| {}), &last).unwrap();
}

#[test]
fn an_unusable_keytab_is_explained() {
    let file = keytab_file();
    let refusal = Keytab::read(&file, |name| name.components[0] == "older").unwrap_err();
    assert_eq!(refusal, "has no AES key of that principal, only of [kafka/b@R, other/b@R]");
    assert!((0..66).all(|length| Keytab::read(&file[..length], |_| true).is_err()));
}

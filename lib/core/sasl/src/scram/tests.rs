//! The example of RFC 7677, and messages that a hostile client or server could send.

use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};

use super::client::{self, Begun};
use super::message::{encode, escape, unescape};
use super::server::First;
use crate::credential::{Credential, ITERATIONS_MIN, salted_password};
use crate::digest::{keyed_hash, xor};
use crate::error::SaslError;

const MECHANISM: ScramMechanism = ScramMechanism::Sha256;
const CLIENT_NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
const SERVER_NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const CHALLENGE: &str = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
const PROOF: &str = "c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,\
                     p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const SIGNATURE: &str = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

fn login(user: &str) -> Login {
    let mechanism = SaslMechanism::Scram(MECHANISM);
    Login { mechanism, user: user.to_owned(), password: Secret::new("pencil") }
}

fn credential() -> Credential {
    let salt = super::message::decode("W22ZaJ0SNY7soEsUEjb6gQ==", "the example is valid").unwrap();
    Credential::of_password(MECHANISM, "pencil", salt, ITERATIONS_MIN)
}

fn begin() -> Begun {
    client::begin(MECHANISM, &login("user"), CLIENT_NONCE).1
}

#[test]
fn the_example_of_the_rfc_comes_out_byte_by_byte() {
    let (first, client) = client::begin(MECHANISM, &login("user"), CLIENT_NONCE);
    assert_eq!(first, b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO");
    let (challenge, server) = First::read(&first).unwrap().challenge(MECHANISM, &credential(), SERVER_NONCE);
    assert_eq!(String::from_utf8(challenge.clone()).unwrap(), CHALLENGE);
    let (proof, client) = client.prove(&challenge).unwrap();
    assert_eq!(String::from_utf8(proof.clone()).unwrap(), PROOF);
    let signature = server.verify(&proof).unwrap();
    assert_eq!(String::from_utf8(signature.clone()).unwrap(), SIGNATURE);
    assert_eq!(client.verify(&signature), Ok(()));
}

#[test]
fn a_first_message_is_read_as_strictly_as_the_rfc_wants() {
    let read =
        |message: &str| First::read(message.as_bytes()).map(|first| (first.user().to_owned(), first.uses_token()));
    for (message, user, uses_token) in [
        ("n,,n=alice,r=abc", "alice", false),
        ("y,,n=alice,r=abc", "alice", false),
        ("n,a=alice,n=alice,r=abc", "alice", false),
        ("n,a=a=2Cb,n=a=2Cb,r=abc", "a,b", false),
        ("n,,n=zoë,r=abc", "zoë", false),
        ("n,,n=token,r=abc,tokenauth=true", "token", true),
        ("n,,n=token,r=abc,other=1,tokenauth=false", "token", false),
    ] {
        assert_eq!(read(message), Ok((user.to_owned(), uses_token)), "{message}");
    }
    assert_eq!(read("n,a=bob,n=alice,r=abc"), Err(SaslError::OtherIdentity));
    for message in [
        "",
        "n,,",
        "n,,n=alice",
        "n,,r=abc,n=alice",
        "n,,n=,r=abc",
        "n,,n=alice,r=",
        "n,,n=alice,r=a b",
        "n,,n=a=b,r=abc",
        "n,,m=must,n=alice,r=abc",
        "n,alice,n=alice,r=abc",
        "p=tls-exporter,,n=alice,r=abc",
    ] {
        assert!(matches!(read(message), Err(SaslError::Malformed(_))), "{message}");
    }
    assert!(First::read(b"n,,n=\xff,r=abc").is_err());
}

#[test]
fn only_the_proof_of_this_login_is_accepted() {
    let verify = |message: &str| {
        let first = First::read(b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO").unwrap();
        first.challenge(MECHANISM, &credential(), SERVER_NONCE).1.verify(message.as_bytes())
    };
    assert!(verify(PROOF).is_ok());
    assert_eq!(verify(&PROOF.replace("p=d", "p=e")), Err(SaslError::WrongCredentials));
    for (from, to) in [
        // Each would once have been accepted by some server.
        ("r=rOpr", "r=xrOpr"),
        ("r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", "r=rOprNGfwEbeRWgbNEkqO"),
        ("c=biws", "c=eSws"),
        ("c=biws,", ""),
        (",p=", ",q="),
        ("p=dHzb", "p="),
        ("VQ=", "V*="),
    ] {
        assert!(matches!(verify(&PROOF.replace(from, to)), Err(SaslError::Malformed(_))), "{from} → {to}");
    }
}

#[test]
fn a_client_may_repeat_its_own_nonce_once_as_old_librdkafka_does() {
    let log_in = |nonce: &str, server_nonce: &str| {
        let (bare, proven) = (format!("n=user,r={CLIENT_NONCE}"), format!("c=biws,r={nonce}"));
        let Credential { salt, stored_key, .. } = credential();
        let salted = salted_password(MECHANISM, "pencil", &salt, ITERATIONS_MIN);
        let signature = keyed_hash(MECHANISM, &stored_key, format!("{bare},{CHALLENGE},{proven}").as_bytes());
        let proof = xor(&keyed_hash(MECHANISM, &salted, b"Client Key"), &signature).unwrap();
        let first = First::read(format!("n,,{bare}").as_bytes()).unwrap();
        let (_, server) = first.challenge(MECHANISM, &credential(), server_nonce);
        server.verify(format!("{proven},p={}", encode(&proof)).as_bytes()).is_ok()
    };
    let repeated = format!("{CLIENT_NONCE}{CLIENT_NONCE}{SERVER_NONCE}");
    assert!(log_in(&repeated, SERVER_NONCE));
    assert!(!log_in(&repeated, "of-another-login"));
    assert!(!log_in(&format!("{CLIENT_NONCE}{repeated}"), SERVER_NONCE));
    assert!(!log_in(&format!("x{CLIENT_NONCE}{SERVER_NONCE}"), SERVER_NONCE));
}

#[test]
fn a_proof_of_which_any_byte_is_changed_is_refused() {
    let credential = credential();
    for (place, byte) in (0..PROOF.len()).flat_map(|place| [b'A', b'=', b',', 0, 0xff].map(|byte| (place, byte))) {
        let mut changed = PROOF.as_bytes().to_vec();
        if std::mem::replace(&mut changed[place], byte) != byte {
            let first = First::read(b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO").unwrap();
            let (_, server) = first.challenge(MECHANISM, &credential, SERVER_NONCE);
            assert!(server.verify(&changed).is_err(), "{}", changed.escape_ascii());
        }
    }
}

#[test]
fn a_client_does_not_trust_its_server() {
    let prove = |challenge: &str| begin().prove(challenge.as_bytes()).map(|(proof, _)| proof);
    assert!(prove(CHALLENGE).is_ok());
    assert_eq!(prove(&CHALLENGE.replace("i=4096", "i=4095")), Err(SaslError::Iterations(4095)));
    assert_eq!(prove(&CHALLENGE.replace("i=4096", "i=4000000000")), Err(SaslError::Iterations(4_000_000_000)));
    for (from, to) in
        [("r=r", "r=R"), ("%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0", ""), ("==", ""), ("4096", "many"), ("s=", "t=")]
    {
        assert!(matches!(prove(&CHALLENGE.replace(from, to)), Err(SaslError::Malformed(_))), "{from} → {to}");
    }
    let verify = |message: &str| begin().prove(CHALLENGE.as_bytes()).unwrap().1.verify(message.as_bytes());
    assert_eq!(verify(SIGNATURE), Ok(()));
    assert_eq!(verify(&SIGNATURE.replace("v=6", "v=7")), Err(SaslError::Impostor));
    assert_eq!(verify("v="), Err(SaslError::Impostor));
    assert_eq!(verify("e=other-error"), Err(SaslError::Refused("other-error".to_owned())));
    assert!(matches!(verify(""), Err(SaslError::Malformed(_))));
}

#[test]
fn a_user_that_does_not_exist_is_challenged_like_any_other() {
    let decoy = |secret: &[u8], user| Credential::decoy(MECHANISM, secret, user);
    let one = decoy(b"secret", "nobody");
    assert_eq!(one, decoy(b"secret", "nobody"));
    assert!(one.salt != decoy(b"secret", "somebody").salt && one.salt != decoy(b"other", "nobody").salt);
    let real = credential();
    assert_eq!((one.stored_key.len(), one.server_key.len()), (real.stored_key.len(), real.server_key.len()));
    let (first, client) = client::begin(MECHANISM, &login("nobody"), CLIENT_NONCE);
    let (challenge, server) = First::read(&first).unwrap().challenge(MECHANISM, &one, SERVER_NONCE);
    let (proof, _) = client.prove(&challenge).unwrap();
    assert_eq!(server.verify(&proof), Err(SaslError::WrongCredentials));
}

#[test]
fn names_survive_their_escaping() {
    for (user, name) in [("alice", "alice"), ("a=b,c", "a=3Db=2Cc"), ("=2C", "=3D2C"), (",=", "=2C=3D")] {
        assert_eq!((escape(user), unescape(name)), (name.to_owned(), Ok(user.to_owned())));
    }
    for name in ["=", "a=", "=2c", "=41", "a=3", "=="] {
        assert!(unescape(name).is_err(), "{name}");
    }
}

#[test]
fn nothing_that_helps_to_guess_a_password_is_shown() {
    let (_, client) = begin().prove(CHALLENGE.as_bytes()).unwrap();
    let first = First::read(b"n,,n=user,r=abc").unwrap();
    let (_, server) = first.challenge(MECHANISM, &credential(), SERVER_NONCE);
    let shown = format!("{:?} {client:?} {server:?} {:?} {:?}", begin(), credential(), login("user"));
    let shown = shown.replace("key: Password([hidden])", "");
    assert!(!shown.contains("pencil") && !shown.contains("key"), "{shown}");
}

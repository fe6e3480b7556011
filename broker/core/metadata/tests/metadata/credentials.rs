//! The credentials that a login is checked against.

use ottla_metadata::Metadata;
use ottla_metadata::image::credentials::credential_record;
use ottla_metadata::image::{Account, Credentials};
use ottla_sasl::Credential;
use ottla_vocabulary::ScramMechanism;

use crate::replay;

const MECHANISM: ScramMechanism = ScramMechanism::Sha256;

fn with(users: &[(&str, u32)]) -> Credentials {
    let mut metadata = Metadata::default();
    for (user, iterations) in users {
        let (account, salt) = (Account::new(user, MECHANISM), user.as_bytes().to_vec());
        let credential = Credential::of_password(MECHANISM, "pencil", salt, *iterations);
        replay(&mut metadata, [credential_record(&account, &credential).into()]);
    }
    metadata.image().credentials.clone()
}

fn salt_of(credentials: &Credentials, user: &str) -> Vec<u8> {
    credentials.challenge(&Account::new(user, MECHANISM), MECHANISM, "cluster").salt
}

#[test]
fn the_salt_of_an_unknown_user_stays_as_that_of_a_known_one() {
    let one = with(&[("alice", 4096), ("bob", 4096), ("carol", 4096)]);
    assert_eq!(salt_of(&one, "alice"), b"alice");
    let unknown = salt_of(&one, "nobody");
    assert!(25 <= unknown.len() && unknown != salt_of(&one, "somebody"), "{unknown:?}");
    assert_eq!(salt_of(&with(&[("alice", 4096), ("bob", 4096), ("carol", 4096)]), "nobody"), unknown);
    assert_ne!(one.challenge(&Account::new("nobody", MECHANISM), MECHANISM, "other").salt, unknown);
}

#[test]
fn the_salt_of_an_unknown_user_depends_on_no_password() {
    assert_eq!(salt_of(&with(&[("alice", 4096)]), "nobody"), salt_of(&Credentials::default(), "nobody"));
}

#[test]
fn a_weak_credential_lets_nobody_in() {
    assert_ne!(salt_of(&with(&[("alice", 1000)]), "alice"), b"alice");
    let other = Account::new("alice", ScramMechanism::Sha512);
    assert_ne!(with(&[("alice", 4096)]).challenge(&other, ScramMechanism::Sha512, "cluster").salt, b"alice");
}

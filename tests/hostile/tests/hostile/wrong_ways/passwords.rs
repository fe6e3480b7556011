//! Invalid attempts with PLAIN and SCRAM.

use ottla_sasl::salted_password;
use ottla_sasl::scram::client;
use ottla_test_hostile::requests::{PASSWORD, frame};
use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};
use ottla_wire::AlterUserScramCredentialsRequest;
use ottla_wire::alter_user_scram_credentials_request::ScramCredentialUpsertion;

use super::{Gate, by, say};
use crate::broker::Connection;

const WRONG: &str = "unknown user or wrong password";

/// A change to a message.
type Edit = fn(&str) -> String;

pub(super) fn try_all() -> usize {
    let mut gate = Gate::start("SASL_PLAINTEXT", "delegation.token.secret.key=the-master-key");
    gate.secrets.extend([PASSWORD, "my-guess", "the-master-key"].map(str::to_owned));
    for (message, reason) in [
        ("\0alice\0my-guess", WRONG),
        ("\0alice\0pencil ", WRONG),
        ("\0alice\0penci", WRONG),
        ("\0alice\0PENCIL", WRONG),
        ("\0Alice\0pencil", WRONG),
        ("\0alice\n\0pencil", WRONG),
        ("\0*\0pencil", WRONG),
        ("\0ANONYMOUS\0pencil", WRONG),
        ("\0user_alice\0pencil", WRONG),
        ("\0password\0pencil", WRONG),
        ("alice\0mallory\0pencil", "another user"),
        ("\0alice\0", "no password"),
        ("\0nobody\0", "no password"),
        ("alice\0\0pencil", "no user name"),
        ("alice\0pencil", "three parts"),
        ("\0alice\0pencil\0", "three parts"),
        ("", "three parts"),
    ] {
        gate.rejects(&format!("PLAIN {message:?}"), reason, by("PLAIN", message));
    }
    for mechanism in ScramMechanism::ALL {
        // At first carol has no password for this mechanism, and for the second she has one for the other.
        gate.rejects(
            &format!("{mechanism} without a credential"),
            WRONG,
            scram(mechanism, "carol", PASSWORD, str::to_owned),
        );
        create_user(&gate, mechanism);
        try_first_messages(&mut gate, mechanism);
        try_proofs(&mut gate, mechanism);
    }
    gate.rejects("PLAIN with a password of SCRAM", WRONG, by("PLAIN", "\0carol\0pencil"));
    gate.close()
}

fn create_user(gate: &Gate, mechanism: ScramMechanism) {
    let salt = b"sixteen bytes...";
    let upsertion = ScramCredentialUpsertion {
        name: "carol".into(),
        mechanism: mechanism.code(),
        iterations: 4096,
        salt: salt[..].into(),
        salted_password: salted_password(mechanism, PASSWORD, salt, 4096).into(),
        ..Default::default()
    };
    let request = AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() };
    gate.broker.log_in("alice").ask(&frame(&request, 0)).unwrap();
}

fn try_first_messages(gate: &mut Gate, mechanism: ScramMechanism) {
    for first in [
        "",
        "n,,n=carol",
        "n,,n=carol,r=",
        "n,,n=,r=a",
        "n,a=alice,n=carol,r=a",
        "p=tls-unique,,n=carol,r=a",
        "c=biws,r=a,p=AAAA",
    ] {
        gate.rejects(&format!("{mechanism} {first:?}"), &format!("by {mechanism} failed"), by(mechanism.name(), first));
    }
    gate.rejects(&format!("{mechanism} with an unknown delegation token"), WRONG, |connection| {
        let challenge = by(mechanism.name(), "n,,n=carol,r=nonce,tokenauth=true")(connection)?;
        let (proof, _) = client::begin(mechanism, &login(mechanism, "carol", PASSWORD), "nonce")
            .1
            .prove(challenge.as_bytes())
            .unwrap();
        say(connection, str::from_utf8(&proof).unwrap())
    });
}

fn try_proofs(gate: &mut Gate, mechanism: ScramMechanism) {
    let mut recorded = String::new();
    gate.admits(scram(mechanism, "carol", PASSWORD, |proof| {
        proof.clone_into(&mut recorded);
        proof.to_owned()
    }));
    let failed = format!("by {mechanism} failed");
    gate.rejects(&format!("{mechanism} replayed"), &failed, scram(mechanism, "carol", PASSWORD, |_| recorded.clone()));
    let old_proof = recorded.split_once(",p=").unwrap().1;
    let spliced = |message: &str| format!("{},p={old_proof}", before_proof(message));
    gate.rejects(&format!("{mechanism} with an old proof"), WRONG, scram(mechanism, "carol", PASSWORD, spliced));
    gate.secrets.push(old_proof.to_owned());
    for (user, password) in
        [("carol", "my-guess"), ("carol", ""), ("nobody", ""), ("Carol", PASSWORD), ("alice", PASSWORD)]
    {
        gate.rejects(&format!("{mechanism} {user}:{password}"), WRONG, scram(mechanism, user, password, str::to_owned));
    }
    let edits: [(&str, Edit); 7] = [
        ("no proof", |message| before_proof(message).to_owned()),
        ("an empty proof", |message| format!("{},p=", before_proof(message))),
        ("a truncated proof", |message| message[..before_proof(message).len() + 7].to_owned()),
        ("another nonce", |message| message.replace("r=nonce", "r=other")),
        ("a longer nonce", |message| message.replace(",p=", "x,p=")),
        ("another channel binding", |message| message.replace("c=biws", "c=eSws")),
        ("the first message again", |_| "n,,n=carol,r=nonce".to_owned()),
    ];
    for (name, edit) in edits {
        gate.rejects(&format!("{mechanism} with {name}"), &failed, scram(mechanism, "carol", PASSWORD, edit));
    }
}

fn before_proof(message: &str) -> &str {
    message.split_once(",p=").unwrap().0
}

fn login(mechanism: ScramMechanism, user: &str, password: &str) -> Login {
    Login { mechanism: SaslMechanism::Scram(mechanism), user: user.to_owned(), password: Secret::new(password) }
}

/// Logs in by SCRAM, with a change to the last message.
fn scram(
    mechanism: ScramMechanism,
    user: &str,
    password: &str,
    edit: impl FnOnce(&str) -> String,
) -> impl FnOnce(&mut Connection) -> Option<String> {
    let (first, begun) = client::begin(mechanism, &login(mechanism, user, password), "nonce");
    move |connection| {
        let challenge = by(mechanism.name(), str::from_utf8(&first).unwrap())(connection)?;
        let (proof, _) = begun.prove(challenge.as_bytes()).unwrap();
        say(connection, &edit(str::from_utf8(&proof).unwrap()))
    }
}

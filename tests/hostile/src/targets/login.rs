//! A sequence of frames against the state machine of a login and its renewal: nobody gets in without the password, and no reason
//! for a refusal is empty.

use ottla_api::{ListenerRole, PendingLogin, Session, Step};
use ottla_sasl::random_text;
use ottla_vocabulary::Duration;
use ottla_waiting::Runtime;
use ottla_wire::ApiVersionsRequest;

use super::{Check, SEPARATOR, Target, find, frames};
use crate::node::{TestNode, peer};
use crate::requests::{PASSWORD, authenticate, frame, handshake};

pub(super) const TARGET: Target = Target { name: "login", seeds, prepare, short_runs: 10_000 };

const RANDOM: [u8; 17] = [7; 17];

fn prepare() -> Check {
    // Logins do not change the node.
    let node = TestNode::start();
    Box::new(move |input| check(&node, input))
}

fn check(node: &TestNode, input: &[u8]) -> bool {
    let (mut now, peer) = (node.runtime.now(), peer(ListenerRole::Broker));
    let (mut pending, mut session) = (Some(PendingLogin::default()), None::<Session>);
    for frame in frames(input) {
        now.instant = now.instant + Duration::from_secs(1);
        let Some(mut login) = pending.take().or_else(|| session.as_ref()?.renewal(now.instant, frame)) else {
            continue;
        };
        match node.apis.log_in(now, &peer, &mut login, frame, RANDOM) {
            Step::Next(_) => pending = Some(login),
            Step::Done(_, new) => {
                let proof = format!("\0{}\0{PASSWORD}", new.principal().name());
                assert!(find(frame, proof.as_bytes()).is_some(), "logged in without the password");
                assert!(session.is_none_or(|old| old.principal() == new.principal()), "the principal changed");
                session = Some(new);
            }
            Step::Validate(_) => unreachable!("this node has no identity provider"),
            Step::AwaitToken(_) => return false,
            Step::Refused(_, why) => {
                assert!(!why.is_empty());
                return false;
            }
        }
    }
    session.is_some()
}

fn seeds() -> Vec<Vec<u8>> {
    let scram =
        || vec!["n,,n=alice,r=abc".to_owned(), format!("c=biws,r=abc{},p={}=", random_text(RANDOM), "A".repeat(43))];
    let plain = |user| vec![format!("\0{user}\0{PASSWORD}")];
    let exchanges = [
        ("PLAIN", plain("alice")),
        ("PLAIN", plain("mallory")),
        ("SCRAM-SHA-256", scram()),
        ("SCRAM-SHA-512", scram()),
    ];
    let mut logins = Vec::new();
    for (mechanism, messages) in exchanges {
        // After version 0 of the handshake, messages come without a request around them.
        for version in [None, Some(0), Some(1), Some(2)] {
            let mut frames = vec![handshake(mechanism, i16::from(version.is_some()))];
            let wrap =
                |text: &String| version.map_or_else(|| text.clone().into(), |version| authenticate(text, version));
            frames.extend(messages.iter().map(wrap));
            logins.push(frames.join(SEPARATOR));
        }
    }
    let beginnings = [frame(&ApiVersionsRequest::default(), 3), logins[3].clone()];
    beginnings.iter().flat_map(|first| logins.iter().map(move |login| [first, SEPARATOR, login].concat())).collect()
}

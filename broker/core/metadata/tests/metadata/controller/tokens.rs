//! The limit on delegation tokens, and their index.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_metadata::Context;
use ottla_metadata::decide::tokens::{NewToken, decide_create_token};
use ottla_metadata::image::{Token, Tokens};
use ottla_metadata::token_index::TokenIndex;
use ottla_vocabulary::{Principal, Timestamp};
use ottla_wire::{ErrorCode, RemoveDelegationTokenRecord};

use super::{Controller, next};

/// Returns a token that alice has requested for herself.
fn token(id: &str, expires: Timestamp) -> Arc<Token> {
    let owner = Principal::new("User", "alice");
    let (id, requester) = (id.to_owned(), owner.clone());
    Arc::new(Token { id, owner, requester, renewers: vec![], issued: Timestamp(0), expires, expires_max: expires })
}

#[test]
fn at_the_limit_a_new_token_replaces_an_expired_one() {
    let mut controller = Controller::new();
    controller.perform("activate");
    let mut image = controller.harness.state.image().clone();
    for number in 0..10_000 {
        let id = number.to_string();
        image.tokens.insert(id.clone(), token(&id, Timestamp(100 + number)));
    }
    let context = Context {
        image: &image,
        config: &controller.config,
        cluster_id: "cluster",
        kraft_version: 1,
        used_percents: &BTreeMap::new(),
        memory_limits: &BTreeMap::new(),
    };
    // Returns the records before that of the new token.
    let removals = |user: &str, now| {
        let (owner, mut dice) = (Principal::new("User", user), 1);
        let new = NewToken { requester: owner.clone(), owner, password: None, renewers: vec![], lifetime_ms_max: 0 };
        let mut decision = decide_create_token(context, &mut || next(&mut dice), new, Timestamp(now));
        decision.records.pop();
        decision.reply.map(|_| decision.records).map_err(|refusal| refusal.code)
    };
    assert_eq!(removals("alice", 99), Err(ErrorCode::PolicyViolation));
    assert_eq!(removals("alice", 100), Ok(vec![RemoveDelegationTokenRecord { token_id: "0".into() }.into()]));
    assert_eq!(removals("other", 100), Ok(vec![]));
}

#[test]
fn a_lookup_computes_hmacs_only_for_added_and_removed_tokens() {
    let token = || token("", Timestamp(0));
    let (mut tokens, mut index) = (Tokens::default(), TokenIndex::default());
    let mut find = |tokens: &Tokens, id: &str| {
        let mut computed = 0;
        let found = index.find(tokens, id.as_bytes(), |id| {
            computed += 1;
            id.into()
        });
        (found.as_deref() == Some(id), computed)
    };
    for id in 0..500 {
        tokens.insert(id.to_string(), token());
    }
    assert_eq!([find(&tokens, "7"), find(&tokens, "new")], [(true, 500), (false, 0)]);
    tokens.insert("7".to_owned(), token());
    assert_eq!(find(&tokens, "7"), (true, 0));
    tokens.remove(&"7".to_owned());
    tokens.insert("new".to_owned(), token());
    assert_eq!([find(&tokens, "7"), find(&tokens, "new")], [(false, 2), (true, 0)]);
}

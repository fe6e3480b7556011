//! The same rights under an external policy, which makes the node handle requests more than once.

use ottla_api::{Apis, Hooks};
use ottla_authorization::policy::{Action, Caller, PendingRuling, Policy, Ruling};
use ottla_vocabulary::Principal;
use ottla_wire::{FetchRequest, FetchResponse};

use super::*;
use crate::world::{HELD_MS, read, reply, values};

/// Caches only the rulings on the topic `flights`, so a request with two topics is only partly decided at first.
impl Policy for Exactly {
    fn cached(&self, _: &Caller<'_>, action: &Action) -> Option<Ruling> {
        (action.name.as_deref() == Some("flights")).then(|| ruling(self, action))
    }

    fn ask<'a>(&'a self, _: &'a Caller<'a>, action: &'a Action) -> PendingRuling<'a> {
        Box::pin(async move { Ok(ruling(self, action)) })
    }
}

fn ruling(rights: &Exactly, action: &Action) -> Ruling {
    let any = if action.name.is_none() { "any " } else { "" };
    Ruling::of(rights.verdict(&format!("{:?} {any}{:?}", action.operation, action.kind)).is_allowed(), "Test")
}

fn obeying(folder: &std::path::Path, rights: Exactly) -> World {
    let mut world = World::new(folder, CONFIG);
    let hooks = Hooks { policy: Some(Arc::new(rights)), throttle_ms_min: HELD_MS, ..Hooks::default() };
    world.apis = Apis::new(Arc::clone(&world.node), hooks);
    world.peer.principal = Principal::new("User", "alice");
    world
}

#[test]
fn a_policy_gives_the_same_answers_as_access_rules() {
    hold_all(obeying);
}

#[test]
fn a_produce_that_waits_for_the_policy_is_written_once() {
    let (folder, rights) = (tempfile::tempdir().unwrap(), Exactly::default());
    *rights.0.lock().unwrap() = ["Create Topic", "Write Topic", "Read Topic"].into();
    let mut world = obeying(folder.path(), rights);
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(produce(&mut world), "NONE UNKNOWN_TOPIC_OR_PARTITION");
    assert_eq!(values(&reply(world.fetch("flights", 0, (0, -1), 0))), Ok(vec!["b".to_owned()]));
}

#[test]
fn a_fetch_session_goes_on_until_the_policy_withdraws_its_right() {
    let (folder, rights) = (tempfile::tempdir().unwrap(), Exactly::default());
    *rights.0.lock().unwrap() = ["Create Topic", "Read Topic"].into();
    let mut world = obeying(folder.path(), rights.clone());
    assert_eq!(world.create("trains", 1), 0);
    let session_id = read::<FetchResponse<'_>>(&reply(world.fetch("trains", 0, (0, 0), 0)), 17).session_id;
    let mut go_on = |session_epoch| {
        let request = FetchRequest { session_id, session_epoch, ..FetchRequest::default() };
        codes(&read::<FetchResponse<'_>>(&world.ask(&request, 17), 17))
    };
    assert_eq!(go_on(1), "NONE");
    rights.0.lock().unwrap().clear();
    assert_eq!(go_on(2), "NONE TOPIC_AUTHORIZATION_FAILED");
}

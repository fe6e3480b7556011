//! Delegation tokens in virtual time: lifetimes, logins, sessions and forwarded requests. `tests/clients`
//! compares the rights and error codes with Apache Kafka.

use std::path::Path;
use std::sync::Arc;

use ottla_api::Proof;
use ottla_api::{Close, Listener, ListenerRole, PendingLogin, Session};
use ottla_sasl::TokenKey;
use ottla_vocabulary::{Principal, Secret, Timestamp};
use ottla_wire::create_delegation_token_request::CreatableRenewers;
use ottla_wire::frame::request_frame;
use ottla_wire::*;

use crate::sasl::{CONFIG, converse, delete_password, is_revoked, set_password};
use crate::world::{Came, World, later, read};

const TOKENS: &str = "delegation.token.secret.key=secret
delegation.token.expiry.time.ms=10000
delegation.token.max.lifetime.ms=25000
delegation.token.expiry.check.interval.ms=60000";

fn world(folder: &Path, settings: &str) -> World {
    let mut world = World::new(folder, &format!("{CONFIG}\n{settings}"));
    world.peer.principal = Principal::new("User", "carol");
    world
}

fn key() -> TokenKey {
    TokenKey::new(&Secret::new("secret"))
}

fn result<T>(code: i16, value: T) -> Result<T, ErrorCode> {
    if code == 0 { Ok(value) } else { Err(ErrorCode::from_code(code)) }
}

fn create_by(world: &mut World, request: &CreateDelegationTokenRequest<'_>) -> Result<String, ErrorCode> {
    let bytes = world.ask(request, 3);
    let response: CreateDelegationTokenResponse<'_> = read(&bytes, 3);
    result(response.error_code, response.token_id.into_owned())
}

pub(crate) fn create(world: &mut World) -> Result<String, ErrorCode> {
    create_by(world, &CreateDelegationTokenRequest::default())
}

/// Returns the remaining lifetime in milliseconds.
pub(crate) fn renew(world: &mut World, id: &str, renew_period_ms: i64) -> Result<i64, ErrorCode> {
    let bytes = world.ask(&RenewDelegationTokenRequest { hmac: key().hmac(id).into(), renew_period_ms }, 2);
    let response: RenewDelegationTokenResponse = read(&bytes, 2);
    result(response.error_code, response.expiry_timestamp_ms - world.now.wall.0)
}

/// Returns the remaining lifetime in milliseconds.
pub(crate) fn expire(world: &mut World, id: &str, expiry_time_period_ms: i64) -> Result<i64, ErrorCode> {
    let bytes = world.ask(&ExpireDelegationTokenRequest { hmac: key().hmac(id).into(), expiry_time_period_ms }, 2);
    let response: ExpireDelegationTokenResponse = read(&bytes, 2);
    result(response.error_code, response.expiry_timestamp_ms - world.now.wall.0)
}

fn describe(world: &mut World) -> Result<Vec<String>, ErrorCode> {
    let bytes = world.ask(&DescribeDelegationTokenRequest { owners: None }, 3);
    let response: DescribeDelegationTokenResponse<'_> = read(&bytes, 3);
    result(response.error_code, response.tokens.iter().map(|token| token.token_id.into_owned()).collect())
}

fn account(id: &str) -> String {
    format!("token:{id}/{}", key().password(id).reveal())
}

fn log_in(world: &World, account: &str) -> Result<Session, String> {
    converse(world, PendingLogin::default(), &["SCRAM-SHA-512", account])
}

#[test]
fn a_token_is_renewed_up_to_its_lifetime_and_then_removed() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    let id = create(world).unwrap();
    assert_eq!(renew(world, &id, 500), Ok(500));
    assert_eq!(expire(world, &id, i64::MAX), Ok(25_000));
    world.pass(9000);
    assert_eq!(renew(world, &id, i64::MAX), Ok(10_000));
    world.pass(9000);
    assert_eq!(renew(world, &id, -1), Ok(7000));
    world.pass(7000);
    assert_eq!([renew(world, &id, -1), expire(world, &id, 1)], [Err(ErrorCode::DelegationTokenExpired); 2]);
    world.pass(30_000);
    let fresh = create(world).unwrap();
    assert_eq!(describe(world).unwrap().len(), 2);
    world.pass(6000);
    assert_eq!(describe(world).unwrap(), [fresh]);
    world.pass(60_000);
    assert_eq!(describe(world).unwrap(), [""; 0]);
}

#[test]
fn only_a_valid_token_logs_in_and_all_refusals_look_alike() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    set_password(world, "carol", "pencil");
    let [id, expired, removed] = [(); 3].map(|()| create(world).unwrap());
    assert_eq!([expire(world, &expired, 0), expire(world, &removed, -1)], [Ok(0); 2]);
    assert_eq!(log_in(world, &account(&id)).unwrap().principal().name(), "carol");
    let refusal = log_in(world, "carol/guess").unwrap_err();
    for wrong in [
        account(&expired),
        account(&removed),
        account("never-issued"),
        account(&expired).replace(&expired, &id),
        account(&id).replace("token:", ""),
        "token:carol/pencil".to_owned(),
    ] {
        assert_eq!(log_in(world, &wrong).unwrap_err(), refusal, "{wrong}");
    }
}

#[test]
fn a_login_waits_for_a_token_that_has_not_reached_its_broker_yet() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    world.stall_metadata(true);
    later(&world.send(&CreateDelegationTokenRequest::default(), 3));
    let decided = world.runtime.start(world.node.controller.submit(|controller, config, _| {
        controller.decide(config, |context, _| context.image.tokens.iter().next().unwrap().1.id.clone())
    }));
    world.runtime.run();
    let id = decided.take().flatten().flatten().unwrap();
    world.stall_metadata(false);
    assert!(world.node.image().tokens.get(&id).is_none());
    assert_eq!(log_in(world, &account(&id)).unwrap().principal().name(), "carol");
}

#[test]
fn a_token_survives_a_clock_that_jumps_ahead_and_is_corrected() {
    let folder = tempfile::tempdir().unwrap();
    let world =
        &mut world(folder.path(), "delegation.token.secret.key=secret\ndelegation.token.expiry.check.interval.ms=1000");
    let id = create(world).unwrap();
    for jump in [1 << 40, -(1 << 40)] {
        world.runtime.set_wall(Timestamp(world.now.wall.0 + jump));
        world.pass(5000);
    }
    assert!(log_in(world, &account(&id)).is_ok());
}

#[test]
fn a_token_survives_a_restart_but_not_a_new_secret_key() {
    let folder = tempfile::tempdir().unwrap();
    let id = create(&mut world(folder.path(), TOKENS)).unwrap();
    for (settings, is_valid) in [(TOKENS, true), ("delegation.token.secret.key=other", false), ("", false)] {
        assert_eq!(log_in(&world(folder.path(), settings), &account(&id)).is_ok(), is_valid, "{settings}");
    }
}

#[test]
fn a_session_ends_when_its_token_expires_or_is_revoked() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    let ids = [(); 2].map(|()| create(world).unwrap());
    world.pass(4000);
    let [kept, revoked] = ids.each_ref().map(|id| log_in(world, &account(id)).unwrap());
    expire(world, &ids[1], -1).unwrap();
    assert!(is_revoked(world, &revoked) && !is_revoked(world, &kept));
    world.pass(5999);
    assert!(!kept.has_ended(world.now.instant));
    world.pass(1);
    assert!(kept.has_ended(world.now.instant) && is_revoked(world, &kept));
}

#[test]
fn tokens_end_with_the_password_of_their_owner_or_requester() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    let (owner_principal_type, owner_principal_name) = (Some("User".into()), Some("dave".into()));
    let for_dave = CreateDelegationTokenRequest { owner_principal_type, owner_principal_name, ..Default::default() };
    let issue = |world: &mut World| [create(world).unwrap(), create_by(world, &for_dave).unwrap()];
    let are_valid =
        |world: &World, ids: &[String; 2]| ids.each_ref().map(|id| world.node.image().tokens.get(id).is_some());

    let ids = issue(world);
    // Neither a first password nor the same one again replaces anything.
    for user in ["carol", "carol", "dave"] {
        set_password(world, user, "pencil");
    }
    assert_eq!(are_valid(world, &ids), [true, true]);
    set_password(world, "dave", "new");
    assert_eq!(are_valid(world, &ids), [true, false]);

    let ids = issue(world);
    set_password(world, "carol", "new");
    assert_eq!(are_valid(world, &ids), [false, false]);

    let ids = issue(world);
    delete_password(world, "carol");
    set_password(world, "carol", "new");
    assert_eq!(are_valid(world, &ids), [false, false]);
}

#[test]
fn a_connection_cannot_obtain_a_token_with_a_replaced_password() {
    const REFUSAL: ErrorCode = ErrorCode::DelegationTokenRequestNotAllowed;
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    set_password(world, "carol", "pencil");
    world.peer.proof = log_in(world, "carol/pencil").unwrap().proof();
    create(world).unwrap();
    set_password(world, "carol", "new");
    assert_eq!([create(world).err(), describe(world).err()], [Some(REFUSAL); 2]);
    // A broker that does not know the new password yet forwards the request.
    world.peer.is_forwarded = true;
    assert_eq!(create(world), Err(REFUSAL));
    world.peer.proof = log_in(world, "carol/new").unwrap().proof();
    create(world).unwrap();
}

#[test]
fn reauthentication_cannot_switch_between_a_password_and_a_token() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), &format!("{TOKENS}\nconnections.max.reauth.ms=5000"));
    set_password(world, "carol", "pencil");
    let [one, other] = [(); 2].map(|()| account(&create(world).unwrap()));
    let handshake = request_frame(&SaslHandshakeRequest::default(), 1, 5, None).unwrap().into_bytes();
    for (first, second, is_allowed) in
        [(&*one, &*other, true), (&one, "carol/pencil", false), ("carol/pencil", &one, false)]
    {
        let session = log_in(world, first).unwrap();
        world.pass(1000);
        let renewal = session.renewal(world.now.instant, &handshake[4..]).unwrap();
        assert_eq!(converse(world, renewal, &["SCRAM-SHA-512", second]).is_ok(), is_allowed, "{first} {second}");
    }
}

#[test]
fn token_requests_need_a_secret_key_and_a_login_without_a_token() {
    for (settings, name, proof, code) in [
        ("", "carol", Proof::Principal, ErrorCode::DelegationTokenAuthDisabled),
        ("delegation.token.secret.key=", "carol", Proof::Principal, ErrorCode::DelegationTokenAuthDisabled),
        (TOKENS, "ANONYMOUS", Proof::Principal, ErrorCode::DelegationTokenRequestNotAllowed),
        (TOKENS, "carol", Proof::DelegationToken, ErrorCode::DelegationTokenRequestNotAllowed),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let world = &mut world(folder.path(), settings);
        (world.peer.principal, world.peer.proof) = (Principal::new("User", name), proof);
        let codes =
            [create(world).err(), renew(world, "a", 1).err(), expire(world, "a", 1).err(), describe(world).err()];
        assert_eq!(codes, [Some(code); 4]);
    }
}

#[test]
fn principals_that_do_not_fit_in_a_record_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    let renewer = CreatableRenewers { principal_type: "User".into(), principal_name: "x".repeat(5000).into() };
    let large = CreateDelegationTokenRequest { renewers: vec![renewer].into(), ..Default::default() };
    assert_eq!(create_by(world, &large), Err(ErrorCode::PolicyViolation));
    let (owner_principal_type, owner_principal_name) = (Some("User:a".into()), Some("b".into()));
    let ambiguous = CreateDelegationTokenRequest { owner_principal_type, owner_principal_name, ..Default::default() };
    assert_eq!(create_by(world, &ambiguous), Err(ErrorCode::InvalidPrincipalType));
}

#[test]
fn the_controller_refuses_a_forwarded_request_of_a_token_login() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path(), TOKENS);
    world.peer.listener = Arc::new(Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller });
    let frame = request_frame(&CreateDelegationTokenRequest::default(), 3, 5, None).unwrap().into_bytes();
    for (token_authenticated, expected) in
        [(false, Ok("dave")), (true, Err(ErrorCode::DelegationTokenRequestNotAllowed))]
    {
        let principal = DefaultPrincipalData { r#type: "User".into(), name: "dave".into(), token_authenticated };
        let envelope = EnvelopeRequest {
            request_data: frame[4..].into(),
            request_principal: Some([vec![0, 0], principal.to_bytes(0).unwrap()].concat().into()),
            client_host_address: vec![127, 0, 0, 1].into(),
        };
        let bytes = world.ask(&envelope, 0);
        let inner = [&[0; 4], &*read::<EnvelopeResponse<'_>>(&bytes, 0).response_data.unwrap()].concat();
        let response: CreateDelegationTokenResponse<'_> = read(&inner, 3);
        assert_eq!(result(response.error_code, &*response.principal_name), expected);
    }
}

#[test]
fn a_principal_that_no_record_can_hold_is_not_served() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path(), TOKENS);
    world.peer.principal = Principal::new("User", &"c".repeat(32_767));
    let request = CreateDelegationTokenRequest {
        owner_principal_type: Some("User".into()),
        owner_principal_name: Some("dave".into()),
        ..Default::default()
    };
    assert!(matches!(world.send(&request, 3), Came::Close(Close::LongPrincipal(_))));
}

//! The envelopes in which a broker forwards requests to the controller.

use std::sync::Arc;

use ottla_api::internals::{Head, client_of, is_forwarded, unwrap_response, wrap};
use ottla_api::served::SERVED;
use ottla_api::{Answer, ErrorCounts, Listener, ListenerRole, Peer, Proof};
use ottla_metadata::image::PasswordStamp;
use ottla_vocabulary::Principal;
use ottla_wire::frame::response_frame;
use ottla_wire::{ApiKey, EnvelopeResponse, Message};

#[test]
fn the_controller_learns_which_password_a_client_has_used() {
    let listener = Arc::new(Listener { name: "A".to_owned(), role: ListenerRole::Broker });
    let peer = Peer::new(Principal::new("User", "carol"), ([127, 0, 0, 1], 1).into(), listener);
    for password in [None, Some(PasswordStamp(0)), Some(PasswordStamp(u64::MAX - 7))] {
        let client = Peer { proof: password.map_or(Proof::Principal, Proof::Password), ..peer.clone() };
        let received = client_of(&peer, &wrap(&client, b"")).unwrap();
        let stamp = if let Proof::Password(stamp) = received.proof { Some(stamp) } else { None };
        assert_eq!((stamp, received.principal), (password, client.principal));
    }
}

/// Returns how long a broker mutes its client after the controller's response, and the frame that it passes on.
fn unwrapped(head: Head, frame: &[u8]) -> (u32, Vec<u8>) {
    let response = EnvelopeResponse { response_data: Some(frame[4..].into()), error_code: 0 };
    let Some(Answer::Reply(reply)) = unwrap_response(&response, head) else { panic!("no reply") };
    (reply.mute_ms, reply.bytes)
}

#[test]
fn every_forwarded_response_is_counted_and_gets_the_larger_throttle_time() {
    let mut checked = vec![ApiKey::DescribeQuorum];
    macro_rules! check {
        ($($response:ident)*) => {$({
            use ottla_wire::$response as Response;
            let api = ApiKey::from_key(Response::KEY).unwrap();
            checked.push(api);
            for version in Response::VERSION_MIN..=Response::VERSION_MAX {
                let with = |throttle_time_ms| {
                    let mut response = Response::default();
                    response.throttle_time_ms = throttle_time_ms;
                    response_frame(&response, version, 5).unwrap().into_bytes()
                };
                assert!(ErrorCounts::of_forwarded(api, version, &with(0)[4..]).is_some(), "{api:?}");
                for (controller, broker) in [(900, 30), (30, 900)] {
                    let head = Head { api, version, correlation_id: 5, throttle_ms: broker };
                    assert_eq!(unwrapped(head, &with(controller)), (900, with(900)), "{head:?}");
                }
            }
        })*};
    }
    check!(
        CreateTopicsResponse DeleteTopicsResponse CreateAclsResponse DeleteAclsResponse CreatePartitionsResponse
        AlterConfigsResponse IncrementalAlterConfigsResponse AlterClientQuotasResponse UpdateFeaturesResponse
        AlterUserScramCredentialsResponse CreateDelegationTokenResponse RenewDelegationTokenResponse
        ExpireDelegationTokenResponse AddRaftVoterResponse RemoveRaftVoterResponse ElectLeadersResponse
        AlterPartitionReassignmentsResponse ListPartitionReassignmentsResponse UnregisterBrokerResponse
        UnregisterControllerResponse
    );
    assert!(SERVED.iter().all(|api| is_forwarded(*api) == checked.contains(api)));
}

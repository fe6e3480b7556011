//! Envelope: a broker forwards a client's request to the active controller, together with the client's principal.
//!
//! [`wrap`] and [`unwrap_response`] are the broker's side, [`handle`] is the controller's. The broker needs ClusterAction
//! on the cluster; the client needs the rights for its own request.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use ottla_controller::ActiveController;
use ottla_metadata::image::PasswordStamp;
use ottla_vocabulary::{Principal, Secret};
use ottla_waiting::MaybeReady;
use ottla_wire::{
    ApiKey, DefaultPrincipalData, EnvelopeRequest, EnvelopeResponse, ErrorCode, Message, Reader, RequestHeader,
    ResponseHeader, WireError,
};

use crate::call::{
    Answer, Answered, Apis, Close, Context, ErrorCounts, Head, Operation, Peer, Proof, Reply, Resource, Submit, now,
};

/// The version of `DefaultPrincipalData`.
const PRINCIPAL_VERSION: i16 = 0;
/// The start of its tagged fields if they hold the stamp of a password: one field, the tag 10000, and eight bytes.
/// A broker forwards the stamp, because only the controller knows at once that the password has been replaced.
const PASSWORD_FIELD: [u8; 4] = [1, 0x90, 0x4e, 8];

/// Returns whether the API is forwarded: clients send it to brokers, but only the active controller can answer it.
pub fn is_forwarded(api: ApiKey) -> bool {
    matches!(
        api,
        ApiKey::CreateTopics
            | ApiKey::DeleteTopics
            | ApiKey::CreateAcls
            | ApiKey::DeleteAcls
            | ApiKey::CreatePartitions
            | ApiKey::AlterConfigs
            | ApiKey::IncrementalAlterConfigs
            | ApiKey::AlterClientQuotas
            | ApiKey::UpdateFeatures
            | ApiKey::AlterUserScramCredentials
            | ApiKey::CreateDelegationToken
            | ApiKey::RenewDelegationToken
            | ApiKey::ExpireDelegationToken
            | ApiKey::DescribeQuorum
            | ApiKey::AddRaftVoter
            | ApiKey::RemoveRaftVoter
            | ApiKey::ElectLeaders
            | ApiKey::AlterPartitionReassignments
            | ApiKey::ListPartitionReassignments
            | ApiKey::UnregisterBroker
            | ApiKey::UnregisterController
    )
}

/// Wraps a client's request.
pub fn wrap<'a>(client: &Peer, frame: &'a [u8]) -> EnvelopeRequest<'a> {
    let principal = DefaultPrincipalData {
        r#type: client.principal.kind().into(),
        name: client.principal.name().into(),
        token_authenticated: matches!(client.proof, Proof::DelegationToken),
    };
    let mut request_principal = PRINCIPAL_VERSION.to_be_bytes().to_vec();
    request_principal.extend(principal.to_bytes(PRINCIPAL_VERSION).expect("its version has all of its fields"));
    if let Some(PasswordStamp(stamp)) = client.password() {
        // The last byte is the empty list of tagged fields.
        request_principal.pop();
        request_principal.extend(PASSWORD_FIELD.into_iter().chain(stamp.to_be_bytes()));
    }
    // The controller queries Keycloak with the client's token. Kafka leaves the format of a principal to plug-ins.
    if let Proof::AccessToken(token) = &client.proof {
        request_principal.extend(token.reveal().as_bytes());
    }
    let client_host_address = match client.address.ip() {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    };
    EnvelopeRequest {
        request_data: frame.into(),
        request_principal: Some(request_principal.into()),
        client_host_address: client_host_address.into(),
    }
}

/// Unwraps the response. Returns `None` if the other node is no longer the active controller.
pub fn unwrap_response(response: &EnvelopeResponse<'_>, head: Head) -> Option<Answer> {
    match (ErrorCode::from_code(response.error_code), &response.response_data) {
        (ErrorCode::NotController, _) => None,
        (ErrorCode::None, Some(data)) => {
            let mut bytes = (data.len() as u32).to_be_bytes().to_vec();
            bytes.extend_from_slice(data);
            let mute_ms = merge_throttle(head, &mut bytes[4..]);
            let errors = ErrorCounts::of_forwarded(head.api, head.version, data).unwrap_or_default();
            Some(Answer::Reply(Reply { bytes, splices: Vec::new(), mute_ms, errors }))
        }
        (code, _) => {
            tracing::warn!("the controller rejected a forwarded request: {}", code.name());
            Some(Answer::Close(Close::Refused(code)))
        }
    }
}

/// Puts the larger of the controller's and this broker's throttle times into a response, and returns it. The controller
/// cannot mute the client, so the broker does.
fn merge_throttle(head: Head, response: &mut [u8]) -> u32 {
    let field = throttle_position(head, response).and_then(|at| response.get_mut(at..)?.first_chunk_mut());
    let Some(field) = field else { return head.throttle_ms };
    let head = head.throttled(u32::try_from(i32::from_be_bytes(*field)).unwrap_or(0));
    *field = head.throttle().to_be_bytes();
    head.throttle_ms
}

/// Returns the position of the throttle time in the response of a forwarded API.
fn throttle_position(head: Head, response: &[u8]) -> Option<usize> {
    let mut reader = Reader::new(response);
    ResponseHeader::read_frame(&mut reader, head.api, head.version).ok()?;
    match head.api {
        ApiKey::DescribeQuorum => None,
        // In these responses it is the last field. From version 2 on, an empty list of tagged fields follows.
        ApiKey::CreateDelegationToken | ApiKey::RenewDelegationToken | ApiKey::ExpireDelegationToken => {
            response.len().checked_sub(size_of::<i32>() + usize::from(2 <= head.version))
        }
        _ => Some(reader.position()),
    }
}

pub(crate) fn handle(
    apis: &Arc<Apis>,
    context: &Context<'_>,
    request: &EnvelopeRequest<'_>,
    submit: impl Submit,
) -> Answered {
    let refuse = |code: ErrorCode| {
        context.head.encode(&EnvelopeResponse { response_data: None, error_code: code.code() }).map(now)
    };
    if !context.allows(Operation::ClusterAction, Resource::Cluster) {
        return refuse(ErrorCode::ClusterAuthorizationFailed);
    }
    if apis.node.controller.active() != ActiveController::Here {
        return refuse(ErrorCode::NotController);
    }
    let Ok((api, _)) = RequestHeader::read_frame(&mut Reader::new(&request.request_data)) else {
        return refuse(ErrorCode::UnsupportedVersion);
    };
    if !is_forwarded(api) || !matches!(request.client_host_address.len(), 4 | 16) {
        return refuse(ErrorCode::InvalidRequest);
    }
    let Ok(client) = client_of(context.peer, request) else {
        return refuse(ErrorCode::PrincipalDeserializationFailure);
    };
    let answered = submit(apis, context.now, &client, &request.request_data);
    let head = context.head;
    Ok(MaybeReady::Later(Box::pin(async move {
        let answer = answered.get().await;
        let (response_data, code) = match &answer {
            Answer::Reply(reply) if reply.splices.is_empty() => (Some(reply.bytes[4..].into()), ErrorCode::None),
            Answer::Close(Close::NoController) => (None, ErrorCode::NotController),
            Answer::Close(Close::Unserved { .. }) => (None, ErrorCode::UnsupportedVersion),
            Answer::Reply(_) | Answer::Silent { .. } | Answer::Close(_) => (None, ErrorCode::InvalidRequest),
        };
        head.conclude(head.encode(&EnvelopeResponse { response_data, error_code: code.code() }))
    })))
}

/// Returns the client whose request was forwarded.
pub fn client_of(broker: &Peer, request: &EnvelopeRequest<'_>) -> Result<Peer, WireError> {
    let bytes = request.request_principal.as_deref().unwrap_or_default();
    let mut reader = Reader::new(bytes);
    let version = reader.int16()?;
    let principal = DefaultPrincipalData::read(&mut reader, version)?;
    let address = match *request.client_host_address {
        [a, b, c, d] => IpAddr::from([a, b, c, d]),
        _ => match <[u8; 16]>::try_from(&*request.client_host_address) {
            Ok(octets) => IpAddr::from(octets),
            Err(_) => return Err(WireError::UnknownKey { what: "length of an address", key: 0 }),
        },
    };
    let (fields, rest) = bytes.split_at(reader.position());
    let proof = match rest {
        _ if principal.token_authenticated => Proof::DelegationToken,
        [] => match fields.split_last_chunk() {
            Some((start, stamp)) if start.ends_with(&PASSWORD_FIELD) => {
                Proof::Password(PasswordStamp(u64::from_be_bytes(*stamp)))
            }
            _ => Proof::Principal,
        },
        token => Proof::AccessToken(Arc::new(Secret::new(String::from_utf8_lossy(token)))),
    };
    let principal = Principal::new(&principal.r#type, &principal.name);
    Ok(Peer {
        proof,
        is_forwarded: true,
        ..Peer::new(principal, SocketAddr::new(address, 0), Arc::clone(&broker.listener))
    })
}

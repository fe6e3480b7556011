//! Hints for broker and connection errors whose messages do not say what to do next.

use std::io::ErrorKind;

use ottla_client::error::OtherProtocol;
use ottla_client::{ClientError, ErrorCode};

use crate::print::one_line;
use crate::{plugin, tunnels};

/// Returns an error with its causes. A broker's message may quote a value, whose line breaks must not pose as our lines.
pub(crate) fn message(error: &anyhow::Error) -> String {
    let text = |cause: &(dyn std::error::Error + 'static)| match cause.is::<ClientError>() {
        true => one_line(&cause.to_string()).into_owned(),
        false => cause.to_string(),
    };
    error.chain().map(text).collect::<Vec<_>>().join(": ")
}

/// Returns the next step after an error, if there is a usual one.
pub(crate) fn after(error: &anyhow::Error) -> Option<&'static str> {
    error.chain().find_map(|cause| cause.downcast_ref()).and_then(of_client)
}

fn of_client(error: &ClientError) -> Option<&'static str> {
    Some(match error {
        ClientError::Partition { reason, .. } | ClientError::MustAbort(reason) => return of_client(reason),
        ClientError::Refused { code: ErrorCode::MessageTooLarge, message, .. }
            if message.contains("socket.request.max.bytes") =>
        {
            "send smaller records, or let the brokers take larger requests; the topic's max.message.bytes cannot raise that limit"
        }
        ClientError::Refused { request, code, .. } => return of_code(request, *code),
        // A tunnel opens even if nothing listens in the pod, and then closes each connection.
        ClientError::Unreachable { error, .. } | ClientError::Broken { error, .. }
            if tunnels::are_used() && error.kind() != ErrorKind::InvalidData =>
        {
            if error.kind() == ErrorKind::PermissionDenied {
                return None;
            }
            "the broker may be down or starting; `kubectl get pods` in the Kafka's namespace shows its pod"
        }
        ClientError::Unreachable { error, .. }
            if [ErrorKind::InvalidData, ErrorKind::UnexpectedEof, ErrorKind::ConnectionReset]
                .contains(&error.kind()) =>
        {
            "check that this listener uses TLS, and that the trust store has its authority"
        }
        ClientError::Broken { error, .. }
            if let Some(other) = error.get_ref().and_then(|cause| cause.downcast_ref()) =>
        {
            match other {
                OtherProtocol::Tls => {
                    "name its authority with -X ssl.ca.location=FILE, or give its settings with --command-config FILE"
                }
                OtherProtocol::Http => {
                    "use the port of a Kafka listener, often 9092, and not that of a bridge, a registry or metrics"
                }
            }
        }
        ClientError::Unreachable { .. } => {
            "check the address, that the broker runs, and that this machine can reach the addresses that the brokers advertise"
        }
        ClientError::Broken { .. } | ClientError::Garbled { .. } => {
            "if this listener asks for TLS or a login, give its settings with --command-config FILE"
        }
        ClientError::Timeout { .. } => "a change may have been made all the same; look before you repeat it",
        ClientError::Login { .. } if plugin::is_running() => {
            "check that the KafkaUser is ready, or name another one with --kafka-user NAME"
        }
        ClientError::Login { .. } => {
            "check the mechanism, the user and the password in the context, --command-config or -X"
        }
        ClientError::NoCommonVersion { .. } | ClientError::TooOld { .. } => {
            "this needs newer brokers, or a feature that is off; `ottla features` shows the features"
        }
        ClientError::Fenced { .. } => "give each producer its own --transactional-id, or raise --transaction-timeout",
        _ => return None,
    })
}

fn of_code(request: &str, code: ErrorCode) -> Option<&'static str> {
    use ErrorCode as Code;
    Some(match code {
        Code::UnknownTopicOrPartition => "`ottla topics` lists the topics, and `ottla topics create NAME` creates one",
        Code::TopicAlreadyExists => "--if-not-exists accepts a topic that exists; `ottla topics alter` adds partitions",
        Code::InvalidReplicationFactor => "a partition can have at most one replica on each broker",
        Code::InvalidConfig => "`ottla configs describe --all --verbose` explains the keys of a resource",
        Code::MessageTooLarge => {
            "raise max.message.bytes: `ottla configs alter --topic NAME --add-config max.message.bytes=…`"
        }
        Code::OffsetOutOfRange => "`ottla topics offsets NAME` shows where each partition begins and ends",
        Code::GroupIdNotFound => "`ottla groups` lists the groups",
        Code::NonEmptyGroup | Code::GroupSubscribedToTopic => {
            "stop the group's consumers first; `ottla groups describe NAME --members` shows them"
        }
        Code::UnsupportedVersion if request == "ConsumerGroupHeartbeat" => {
            "use --group-protocol classic, or turn the protocol on: `ottla features upgrade --feature group.version=1`"
        }
        Code::InvalidUpdateVersion => "`ottla features` shows the levels that are in use and supported",
        Code::ClusterAuthorizationFailed if request == "InitProducerId" => {
            "the user may write to no topic at all; grant it Write on this topic, because it needs no right on the cluster"
        }
        Code::TopicAuthorizationFailed
        | Code::GroupAuthorizationFailed
        | Code::ClusterAuthorizationFailed
        | Code::TransactionalIdAuthorizationFailed => match plugin::is_running() {
            true => "grant the right in the KafkaUser, or name another one with --kafka-user NAME",
            false => {
                "grant the right in the user's KafkaUser or ACLs, or log in as another user with --command-config FILE"
            }
        },
        _ => return None,
    })
}

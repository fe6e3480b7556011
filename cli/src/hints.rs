//! Hints for broker and connection errors whose messages do not say what to do next.

use ottla_client::{ClientError, ErrorCode};

/// Returns the next step after an error, if there is a usual one.
pub(crate) fn after(error: &anyhow::Error) -> Option<&'static str> {
    error.chain().find_map(|cause| cause.downcast_ref()).and_then(of_client)
}

fn of_client(error: &ClientError) -> Option<&'static str> {
    Some(match error {
        ClientError::Partition { reason, .. } | ClientError::MustAbort(reason) => return of_client(reason),
        ClientError::Refused { request, code, .. } => return of_code(request, *code),
        ClientError::Unreachable { .. } => {
            "check the address, that the broker runs, and that this machine can reach the addresses that the brokers advertise"
        }
        ClientError::Broken { .. } | ClientError::Garbled { .. } => {
            "if this listener asks for TLS or a login, give its settings with --command-config FILE"
        }
        ClientError::Timeout { .. } => "a change may have been made all the same; look before you repeat it",
        ClientError::Login { .. } => "check sasl.mechanism and sasl.jaas.config in the file of --command-config",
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
        Code::TopicAuthorizationFailed
        | Code::GroupAuthorizationFailed
        | Code::ClusterAuthorizationFailed
        | Code::TransactionalIdAuthorizationFailed => {
            "grant the right in the user's KafkaUser or ACLs, or log in as another user with --command-config FILE"
        }
        _ => return None,
    })
}

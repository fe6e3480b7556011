//! Transaction coordinators that are just moving, played by scripted brokers.

use std::sync::{Arc, OnceLock};

use ottla_client::{Admin, Settings};
use ottla_vocabulary::{LeaderEpoch, NodeId};
use ottla_wire::describe_transactions_response::TransactionState;
use ottla_wire::metadata_response::{MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic};
use ottla_wire::{ApiKey, DescribeTransactionsRequest, DescribeTransactionsResponse, ErrorCode, MetadataResponse};

/// Broker 1 says that broker 2 leads the state topic in epoch 5. Broker 2 knows `epoch`, and describes ids with `code`.
async fn confirm(epoch: i32, code: ErrorCode) -> Result<bool, Option<ErrorCode>> {
    let ports = Arc::new(OnceLock::<[u16; 2]>::new());
    let start = |leader_epoch| {
        let ports = Arc::clone(&ports);
        crate::scripted::broker(move |asked| {
            if asked.api == ApiKey::DescribeTransactions {
                let request: DescribeTransactionsRequest<'_> = asked.read();
                let states = request.transactional_ids.iter();
                let states = states.map(|transactional_id| TransactionState {
                    transactional_id,
                    error_code: code.code(),
                    ..Default::default()
                });
                return asked.answer(&DescribeTransactionsResponse {
                    transaction_states: states.collect(),
                    throttle_time_ms: 0,
                });
            }
            let brokers = (1..).zip(ports.get().unwrap()).map(|(node_id, port)| MetadataResponseBroker {
                node_id,
                host: "127.0.0.1".into(),
                port: (*port).into(),
                ..Default::default()
            });
            let partitions =
                vec![MetadataResponsePartition { leader_id: 2, leader_epoch, ..Default::default() }].into();
            let topic =
                MetadataResponseTopic { name: Some("__transaction_state".into()), partitions, ..Default::default() };
            asked.answer(&MetadataResponse {
                brokers: brokers.collect(),
                topics: vec![topic].into(),
                ..Default::default()
            })
        })
    };
    let started = [start(5).await, start(epoch).await];
    ports.set(started).unwrap();
    let mut admin = Admin::connect(&[format!("127.0.0.1:{}", started[0])], Settings::default()).await.unwrap();
    admin.confirm_transaction_coordinators(&[(NodeId(2), LeaderEpoch(5))]).await.map_err(|error| error.code())
}

#[tokio::test]
async fn a_coordinator_is_confirmed_only_once_it_serves_in_the_expected_epoch() {
    let denied = ErrorCode::TransactionalIdAuthorizationFailed;
    for (epoch, code, expected) in [
        (5, ErrorCode::TransactionalIdNotFound, Ok(true)),
        (3, ErrorCode::TransactionalIdNotFound, Ok(false)),
        (5, ErrorCode::NotCoordinator, Ok(false)),
        (5, ErrorCode::CoordinatorLoadInProgress, Ok(false)),
        (5, denied, Err(Some(denied))),
    ] {
        assert_eq!(confirm(epoch, code).await, expected, "{epoch} {code:?}");
    }
}

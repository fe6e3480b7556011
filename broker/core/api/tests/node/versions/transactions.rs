//! The transaction APIs in every version.

use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;

use super::*;
use crate::transactions::client::{Producer, create_coordinators};

pub(super) fn transactions(law: &mut Law) {
    let allows = law.guard.allows.load(Ordering::Relaxed);
    create_coordinators(&mut law.world);
    let stranger = Producer { name: "nobody".to_owned(), id: 7, epoch: 7, sequence: 0, bumps_epoch: false };
    let known = if allows { Producer::init(&mut law.world, "payments", false, 60_000) } else { stranger.clone() };
    let producers = [known.clone(), Producer { epoch: 99, ..known }, stranger];
    law.holds(is!(AddPartitionsToTxnResponse), |_, version| {
        let requests = producers.iter().flat_map(|one| [one.add_request(&NAMES[..1]), one.add_request(&NAMES)]);
        let of_broker = |request: AddPartitionsToTxnRequest<'static>| {
            let transaction = |verify_only| AddPartitionsToTxnTransaction {
                transactional_id: request.v3_and_below_transactional_id.clone(),
                producer_id: request.v3_and_below_producer_id,
                producer_epoch: request.v3_and_below_producer_epoch,
                verify_only,
                topics: request.v3_and_below_topics.clone(),
            };
            AddPartitionsToTxnRequest {
                transactions: [true, false].map(transaction).to_vec().into(),
                ..Default::default()
            }
        };
        if version < 4 { requests.collect() } else { requests.map(of_broker).collect() }
    });
    law.holds(is!(AddOffsetsToTxnResponse), |_, _| producers.iter().map(Producer::add_offsets_request).collect());
    law.holds(is!(TxnOffsetCommitResponse), |law, _| {
        let with_ids = |mut request: TxnOffsetCommitRequest<'static>| {
            let topics = request.topics.iter().zip(law.ids);
            request.topics = topics
                .map(|(topic, topic_id)| txn_offset_commit_request::TxnOffsetCommitRequestTopic { topic_id, ..topic })
                .collect();
            request
        };
        producers.iter().map(|one| with_ids(one.offsets_request(&NAMES, 1))).collect()
    });
    law.holds(is!(DescribeTransactionsResponse), |_, _| {
        vec![DescribeTransactionsRequest { transactional_ids: ["payments", "nobody"].map(Into::into).to_vec().into() }]
    });
    law.holds(is!(ListTransactionsResponse), |_, _| {
        vec![ListTransactionsRequest {
            state_filters: ["Ongoing", "Odd"].map(Into::into).to_vec().into(),
            ..Default::default()
        }]
    });
    law.holds(is!(EndTxnResponse), |_, _| producers.iter().map(|one| one.end_request(false)).collect());
    law.holds(is!(WriteTxnMarkersResponse), |_, _| producers.iter().map(|one| one.abort_request(&NAMES, 9)).collect());
}

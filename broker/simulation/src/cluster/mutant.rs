//! Planted bugs, which verify that the invariants and the workload detect real ones. The nodes' code is unchanged.
//! Instead a message or a disk write is altered, so that the cluster behaves as if a rule were missing.

pub(super) mod pointers;
pub(super) mod snapshots;
pub(super) mod trail;

use std::collections::BTreeSet;

use ottla_vocabulary::Uuid;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::fetch_response::{EpochEndOffset, FetchableTopicResponse, PartitionData};
use ottla_wire::frame::{request_frame, response_frame};
use ottla_wire::{
    AlterPartitionRequest, ApiKey, BrokerRegistrationRequest, DescribeLogDirsResponse, FetchRequest, FetchResponse,
    Message, Reader, RequestHeader, VoteRequest,
};

/// The id of `__cluster_metadata`, whose followers are voters.
const METADATA_TOPIC_ID: Uuid = Uuid::ONE;

/// A planted bug.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mutant {
    /// A follower of a new leader truncates its log to its own high watermark (fixed by KIP-101).
    CutToHighWatermark,
    /// A leader does not check a follower's last fetched epoch (fixed by KIP-320).
    LastEpochsIgnored,
    /// A leader accepts records with acks=all while too few replicas are in sync.
    InSyncMinIgnored,
    /// A leader acknowledges records with acks=all before its followers have them.
    FollowersNotAwaited,
    /// The controller adds a broker to the ISR that restarted after the leader's request (fixed by KIP-903).
    BrokerEpochsIgnored,
    /// The controller treats an unclean shutdown as clean (fixed by KIP-966).
    UncleanStopsForgiven,
    /// A new leader reports an end offset below what consumers have read (fixed by KIP-207).
    StaleEndsTold,
    /// A coordinator accepts the commits of a member whatever their generation or epoch.
    StaleCommitsAccepted,
    /// A coordinator hands out a partition before its former owner has revoked it.
    RevocationsNotAwaited,
    /// Voters answer before their vote is on disk.
    VotesUnsynced,
    /// Voters vote for the first candidate, even if its log is behind.
    LogsNotCompared,
    /// Voters acknowledge metadata records before they are on disk.
    MetadataUnsynced,
    /// Compaction drops the markers of transactions whose records it keeps (KAFKA-14055).
    MarkersDropped,
    /// Brokers accept the requests of a fenced producer.
    FencedEpochsAccepted,
    /// A delayed EndTxn ends the transaction that is open when it arrives (fixed by KIP-890).
    LateEndsAccepted,
    /// The leader of a diskless topic acknowledges records with acks=all once it has uploaded them.
    UploadsAcknowledged,
    /// A follower acknowledges a pointer before it has the records.
    PointersAcknowledged,
    /// A follower appends a range of a parcel without comparing its checksum.
    RangesNotVerified,
    /// A leader skips a produce that a stand-in has delivered, and runs the next one.
    DeliveriesSkipped,
    /// A stand-in acknowledges records with acks=all before they are committed.
    DeliveriesAcknowledged,
    /// A stand-in decides from its own log that a consumer's offset is out of range.
    OwnRangesTold,
    /// A follower continues its log although its leader has removed tombstones or markers that it lacks.
    RemovalsUnreported,
    /// A restarted broker knows only the last batch of each producer.
    EarlierBatchesForgotten,
    /// A restarted broker discards the journals of its log directories.
    JournalsNotReplayed,
    /// A broker serves the records in its trash without their aborted transactions.
    TrashAbortsUnreported,
    /// A broker reports that every replica in its trash was in sync.
    StaleCopiesTrusted,
    /// A restarted broker writes the audit trail again from the start of the metadata log.
    TrailPositionsForgotten,
}

impl Mutant {
    /// All mutants.
    pub const ALL: [Mutant; 27] = [
        Mutant::CutToHighWatermark,
        Mutant::LastEpochsIgnored,
        Mutant::InSyncMinIgnored,
        Mutant::FollowersNotAwaited,
        Mutant::BrokerEpochsIgnored,
        Mutant::UncleanStopsForgiven,
        Mutant::StaleEndsTold,
        Mutant::StaleCommitsAccepted,
        Mutant::RevocationsNotAwaited,
        Mutant::VotesUnsynced,
        Mutant::LogsNotCompared,
        Mutant::MetadataUnsynced,
        Mutant::MarkersDropped,
        Mutant::FencedEpochsAccepted,
        Mutant::LateEndsAccepted,
        Mutant::UploadsAcknowledged,
        Mutant::PointersAcknowledged,
        Mutant::RangesNotVerified,
        Mutant::DeliveriesSkipped,
        Mutant::DeliveriesAcknowledged,
        Mutant::OwnRangesTold,
        Mutant::RemovalsUnreported,
        Mutant::EarlierBatchesForgotten,
        Mutant::JournalsNotReplayed,
        Mutant::TrashAbortsUnreported,
        Mutant::StaleCopiesTrusted,
        Mutant::TrailPositionsForgotten,
    ];

    /// Returns the name used on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Mutant::CutToHighWatermark => "cut-to-high-watermark",
            Mutant::LastEpochsIgnored => "last-epochs-ignored",
            Mutant::InSyncMinIgnored => "in-sync-min-ignored",
            Mutant::FollowersNotAwaited => "followers-not-awaited",
            Mutant::BrokerEpochsIgnored => "broker-epochs-ignored",
            Mutant::UncleanStopsForgiven => "unclean-stops-forgiven",
            Mutant::StaleEndsTold => "stale-ends-told",
            Mutant::StaleCommitsAccepted => "stale-commits-accepted",
            Mutant::RevocationsNotAwaited => "revocations-not-awaited",
            Mutant::VotesUnsynced => "votes-unsynced",
            Mutant::LogsNotCompared => "logs-not-compared",
            Mutant::MetadataUnsynced => "metadata-unsynced",
            Mutant::MarkersDropped => "markers-dropped",
            Mutant::FencedEpochsAccepted => "fenced-epochs-accepted",
            Mutant::LateEndsAccepted => "late-ends-accepted",
            Mutant::UploadsAcknowledged => "uploads-acknowledged",
            Mutant::PointersAcknowledged => "pointers-acknowledged",
            Mutant::RangesNotVerified => "ranges-not-verified",
            Mutant::DeliveriesSkipped => "deliveries-skipped",
            Mutant::DeliveriesAcknowledged => "deliveries-acknowledged",
            Mutant::OwnRangesTold => "own-ranges-told",
            Mutant::RemovalsUnreported => "removals-unreported",
            Mutant::EarlierBatchesForgotten => "earlier-batches-forgotten",
            Mutant::JournalsNotReplayed => "journals-not-replayed",
            Mutant::TrashAbortsUnreported => "trash-aborts-unreported",
            Mutant::StaleCopiesTrusted => "stale-copies-trusted",
            Mutant::TrailPositionsForgotten => "trail-positions-forgotten",
        }
    }

    /// Returns the mutant with this name.
    pub fn named(name: &str) -> Option<Mutant> {
        Mutant::ALL.into_iter().find(|mutant| mutant.name() == name)
    }

    /// Alters a request between two nodes. `broker_epoch` is that of the sender's last registration.
    pub(super) fn alter(self, frame: &mut Vec<u8>, broker_epoch: Option<i64>) {
        let api = api_of(frame);
        let altered = match (self, api) {
            (Mutant::LastEpochsIgnored, ApiKey::Fetch) => rewritten(frame, |request: &mut FetchRequest<'_>| {
                request.topics = request.topics.iter().map(without_last_epochs).collect();
            }),
            (Mutant::BrokerEpochsIgnored, ApiKey::AlterPartition) => {
                rewritten(frame, |request: &mut AlterPartitionRequest<'_>| {
                    for_each(&mut request.topics, |topic| {
                        for_each(&mut topic.partitions, |partition| {
                            for_each(&mut partition.new_isr_with_epochs, |broker| broker.broker_epoch = -1);
                        });
                    });
                })
            }
            (Mutant::UncleanStopsForgiven, ApiKey::BrokerRegistration) => {
                rewritten(frame, |request: &mut BrokerRegistrationRequest<'_>| {
                    request.previous_broker_epoch = broker_epoch.unwrap_or(-1);
                })
            }
            (Mutant::LogsNotCompared, ApiKey::Vote) => rewritten(frame, |request: &mut VoteRequest<'_>| {
                for_each(&mut request.topics, |topic| {
                    for_each(&mut topic.partitions, |partition| {
                        (partition.last_offset_epoch, partition.last_offset) = (partition.replica_epoch, i64::MAX);
                    });
                });
            }),
            (Mutant::DeliveriesSkipped, ApiKey::Fetch) => rewritten(frame, |request: &mut FetchRequest<'_>| {
                let produces = &mut request.delivery.produces;
                let last = produces.iter().last(); // repeated, so that the numbers still fit
                *produces = produces.iter().skip(1).chain(last).collect();
            }),
            (Mutant::DeliveriesAcknowledged, ApiKey::Fetch) => rewritten(frame, |request: &mut FetchRequest<'_>| {
                for_each(&mut request.delivery.produces, |produce| produce.acks = 0);
            }),
            _ => return,
        };
        *frame = altered;
    }

    /// Alters a broker's response about its trash.
    pub(super) fn alter_trash(self, response: &mut DescribeLogDirsResponse<'_>) {
        match self {
            Mutant::TrashAbortsUnreported => response.trash_aborted = ottla_wire::Array::default(),
            Mutant::StaleCopiesTrusted => for_each(&mut response.trash, |directory| {
                for_each(&mut directory.topics, |topic| {
                    for_each(&mut topic.replicas, |replica| replica.was_in_sync = true);
                });
            }),
            _ => {}
        }
    }
}

/// The followers, partitions and leader epochs that [`Mutant::CutToHighWatermark`] has already handled.
#[derive(Debug, Default)]
pub(super) struct Truncations(BTreeSet<(i32, Uuid, i32, i32)>);

impl Truncations {
    /// Responds in place of the leader to a follower's first fetch in a leader epoch. The response reports a divergence
    /// at the follower's high watermark, which `high_watermark` looks up.
    pub(super) fn answer(
        &mut self,
        from: i32,
        frame: &[u8],
        high_watermark: impl Fn(Uuid, i32) -> Option<i64>,
    ) -> Option<Vec<u8>> {
        if api_of(frame) != ApiKey::Fetch {
            return None;
        }
        let (header, request): (_, FetchRequest<'_>) = read(frame);
        let mut topics = Vec::new();
        for topic in request.topics.iter().filter(|topic| topic.topic_id != METADATA_TOPIC_ID) {
            let mut partitions = Vec::new();
            for asked in &topic.partitions {
                let is_first = self.0.insert((from, topic.topic_id, asked.partition, asked.current_leader_epoch));
                let end = high_watermark(topic.topic_id, asked.partition).filter(|end| *end < asked.fetch_offset);
                if let Some(end_offset) = end.filter(|_| is_first && 0 <= asked.last_fetched_epoch) {
                    let diverging_epoch = EpochEndOffset { epoch: asked.last_fetched_epoch, end_offset };
                    let partition_index = asked.partition;
                    partitions.push(PartitionData { partition_index, diverging_epoch, ..PartitionData::default() });
                }
            }
            if !partitions.is_empty() {
                let (topic_id, partitions) = (topic.topic_id, partitions.into());
                topics.push(FetchableTopicResponse { topic_id, partitions, ..FetchableTopicResponse::default() });
            }
        }
        let response = FetchResponse { responses: topics.into(), ..FetchResponse::default() };
        (!response.responses.is_empty()).then(|| {
            let frame = response_frame(&response, header.request_api_version, header.correlation_id);
            frame.expect("the planted answer has only fields of its version").into_bytes()
        })
    }
}

fn without_last_epochs(mut topic: FetchTopic<'_>) -> FetchTopic<'_> {
    if topic.topic_id != METADATA_TOPIC_ID {
        for_each(&mut topic.partitions, |partition: &mut FetchPartition| partition.last_fetched_epoch = -1);
    }
    topic
}

/// Changes every element of an array.
fn for_each<'a, T: ottla_wire::Element<'a>>(array: &mut ottla_wire::Array<'a, T>, change: impl Fn(&mut T)) {
    let changed = array.iter().map(|mut element| {
        change(&mut element);
        element
    });
    *array = changed.collect();
}

pub(super) fn api_of(frame: &[u8]) -> ApiKey {
    let key = i16::from_be_bytes([frame[4], frame[5]]);
    ApiKey::from_key(key).expect("nodes send requests of live APIs")
}

/// Reads a request that one node sent to another.
pub(super) fn read<'a, M: Message<'a>>(frame: &'a [u8]) -> (RequestHeader<'a>, M) {
    let mut reader = Reader::new(&frame[4..]);
    let (_, header) = RequestHeader::read_frame(&mut reader).expect("nodes send whole headers");
    let message = M::read(&mut reader, header.request_api_version).expect("nodes send whole requests");
    (header, message)
}

fn rewritten<'a, M: Message<'a>>(frame: &'a [u8], change: impl FnOnce(&mut M)) -> Vec<u8> {
    let (header, mut message) = read::<M>(frame);
    change(&mut message);
    let (version, correlation) = (header.request_api_version, header.correlation_id);
    let written = request_frame(&message, version, correlation, header.client_id.as_deref());
    written.expect("a request that was read can be written").into_bytes()
}

//! Reads a partition like a group that rebalances after every fetch. Its members are in all zones, and each keeps its
//! metadata until an error. So a position that one replica has served is often taken to a replica that lags.
//!
//! Every position follows a committed record, so no broker may make the consumer reset it.

use ottla_records::batches;
use ottla_vocabulary::Instant;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::{ErrorCode, FetchRequest, FetchResponse, Records};

use super::{REQUEST_TIMEOUT, Shared, TOPIC, VERSION, ZONES, follows};
use crate::broken;
use crate::cluster::mutant::Mutant;
use crate::cluster::{Client, Cluster, Connection};
use crate::model::Kept;

pub(super) struct Consumer {
    partition: i32,
    /// The place that each member takes for the leader.
    leaders: [Option<usize>; ZONES.len()],
    /// The highest leader epoch in metadata or records, and that of the last record.
    epoch: i32,
    last_fetched_epoch: i32,
    /// The fetch in flight and its deadline. It is labelled with its member and its place.
    fetching: Option<(Connection<(usize, usize)>, Instant)>,
}

impl Consumer {
    pub(super) fn new(partition: i32) -> Consumer {
        Consumer { partition, leaders: Default::default(), epoch: -1, last_fetched_epoch: -1, fetching: None }
    }

    /// Handles a response if it has arrived, and sends the next fetch.
    pub(super) fn advance(&mut self, cluster: &Cluster, shared: &mut Shared) -> Kept {
        if let Some((connection, deadline)) = &mut self.fetching {
            let Some(((member, place), response)) = connection.receive(cluster)? else {
                if *deadline <= cluster.now().instant {
                    connection.close();
                }
                return Ok(());
            };
            let is_served = response.map_or(Ok(false), |bytes| self.on_response(cluster, shared, place, &bytes))?;
            (self.leaders[member], self.fetching) = (is_served.then_some(place), None);
        }
        let member = shared.random.index(ZONES.len());
        let client = Client::in_zone(ZONES[member]);
        // A former leader is an ordinary follower to a member without a zone.
        if self.leaders[member].is_none() || ZONES[member] == "none" || shared.random.percent(3) {
            self.leaders[member] = shared.look_up(cluster, &client, self.partition, &mut self.epoch)?;
        }
        let Some(place) = self.leaders[member] else { return Ok(()) };
        let asked = FetchPartition {
            partition: self.partition,
            current_leader_epoch: self.epoch,
            fetch_offset: shared.histories[self.partition as usize].end,
            last_fetched_epoch: if shared.random.percent(30) { self.last_fetched_epoch } else { -1 },
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let topics =
            vec![FetchTopic { topic: TOPIC.into(), partitions: vec![asked].into(), ..Default::default() }].into();
        let request = FetchRequest { max_wait_ms: 50, min_bytes: 1, topics, ..FetchRequest::default() };
        // A client without a zone gets the answer of an ordinary follower.
        let client = if cluster.mutant == Some(Mutant::OwnRangesTold) { Client::in_zone("none") } else { client };
        let mut connection = cluster.connect(&client, place);
        connection.send(cluster, (member, place), &request, VERSION);
        self.fetching = Some((connection, cluster.now().instant + REQUEST_TIMEOUT));
        Ok(())
    }

    /// Returns whether the broker serves the partition.
    fn on_response(&mut self, cluster: &Cluster, shared: &mut Shared, place: usize, bytes: &[u8]) -> Kept<bool> {
        let response: FetchResponse<'_> = cluster.read(bytes, VERSION)?;
        let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported else { broken!("a Fetch response has no partition") };
        let (history, code) =
            (&mut shared.histories[self.partition as usize], ErrorCode::from_code(reported.error_code));
        if !(code == ErrorCode::None || code.is_retriable()) || 0 <= reported.diverging_epoch.epoch {
            broken!("node {} resets a consumer at {TOPIC}-{}@{}: {reported:?}", place + 1, self.partition, history.end);
        }
        let records = if let Some(Records::Bytes(records)) = reported.records { records } else { &[] };
        for batch in batches(records).map_while(Result::ok) {
            history.on_consumed(&batch)?;
            self.last_fetched_epoch = batch.header().partition_leader_epoch.0;
            self.epoch = self.epoch.max(self.last_fetched_epoch);
            shared.tally.served += u64::from(follows(cluster, place, self.partition));
        }
        Ok(code == ErrorCode::None)
    }
}

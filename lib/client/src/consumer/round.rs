//! One request of a consumer to a broker, which runs as a task of its own.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_vocabulary::{LeaderEpoch, NodeId};
use tokio::time::Instant;

use super::fetch::Position;
use super::memory::{Held, Memory};
use super::{ConsumerSettings, OffsetQuery, fetch, offsets};
use crate::admin::members::PartitionName;
use crate::connection::Connection;
use crate::error::ClientError;

/// The longest wait for memory after which a fetch is still sent. It names its topic, which may have been recreated.
const PAUSE_MAX: Duration = Duration::from_millis(200);

/// The partitions of a fetch, each with the epoch of its leader.
pub(super) type Positions = BTreeMap<PartitionName, (Position, LeaderEpoch)>;

/// A completed request, with the connection that was lent to it.
pub(super) struct Round {
    pub(super) leader: NodeId,
    pub(super) connection: Connection,
    pub(super) answer: Result<Answer, ClientError>,
    _held: Held,
}

/// The result of a request.
pub(super) enum Answer {
    Offsets(offsets::Answers),
    Fetched(fetch::Answers),
    /// Nothing was fetched, because the wait for memory was so long that the topics must be looked up again.
    Paused,
}

/// Asks a leader for the offsets of these edges or, if there are none, for records.
pub(super) async fn round(
    leader: NodeId,
    mut connection: Connection,
    edges: BTreeMap<PartitionName, OffsetQuery>,
    positions: Positions,
    settings: ConsumerSettings,
    turn: usize,
    memory: Memory,
) -> Round {
    connection.wait_until_unmuted(settings.retry_timeout).await;
    let mut held = Held::default();
    let answer = if edges.is_empty() {
        let since = Instant::now();
        memory.room().await;
        if memory.is_pooled() && PAUSE_MAX < since.elapsed() {
            return Round { leader, connection, answer: Ok(Answer::Paused), _held: held };
        }
        let mut answers = fetch::call(&mut connection, &positions, &settings, turn, &memory).await;
        if let Ok(answers) = &mut answers {
            held = memory.admit(answers);
        }
        answers.map(Answer::Fetched)
    } else {
        offsets::call(&mut connection, &edges, settings.isolation).await.map(Answer::Offsets)
    };
    Round { leader, connection, answer, _held: held }
}

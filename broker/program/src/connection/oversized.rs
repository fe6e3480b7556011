//! Answers a produce that is larger than a request may be.
//!
//! Kafka closes the connection, which a producer takes for an outage, so it repeats the request until its time is up.
//! Here the records are skipped as they arrive, and each partition gets MESSAGE_TOO_LARGE. The answer repeats only what
//! the client has sent, so it needs no authorization.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ottla_api::{Answer, Peer, Reply};
use ottla_vocabulary::Uuid;
use ottla_wire::frame::response_frame;
use ottla_wire::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use ottla_wire::{ApiKey, ErrorCode, Form, Message, ProduceRequest, ProduceResponse, Reader, RequestHeader};
use tokio::io::{AsyncBufRead, AsyncRead, AsyncReadExt, BufReader, copy_buf, sink};
use tokio::time::timeout;

use super::output::Output;
use super::{End, Limits, why};
use crate::frames::{Ended, Frames};
use crate::memory::Share;
use crate::stream::Stream;

/// The default of `socket.request.max.bytes`. A longer frame is more likely another protocol than a produce.
const LENGTH_MAX: usize = 100 << 20;
/// The names and partitions of a request up to this size need no room in a budget. That is about 1,000 partitions.
const UNCOUNTED_BYTES_MAX: usize = 4 << 10;
/// The memory of a topic or partition in the response.
const ANSWERED_BYTES: usize = 256;
/// The share grows in these steps, each of which takes the lock of its budget.
const STEP_BYTES: usize = 32 << 10;
/// The partitions of each response that also get the reason. On all, it would make the response five times as large.
const EXPLAINED_MAX: usize = 16;
/// How long the request may take to arrive: the default timeout of clients. A slower peer would only keep the memory.
const ARRIVAL_MAX: Duration = Duration::from_secs(30);
/// The first version that names topics by their ids.
const TOPIC_IDS_VERSION: i16 = 13;

/// A topic of a request, without its records.
struct Topic {
    name: String,
    id: Uuid,
    partitions: Vec<i32>,
}

/// The rest of a request, which is decoded as it arrives.
struct Body<R> {
    input: R,
    form: Form,
    /// The size of the names and partitions that were read, and their number.
    outline_bytes: usize,
    entries: usize,
    skipped_bytes: usize,
    share: Share,
}

/// Answers the frame that `ended` reports, if it is such a produce. Otherwise the connection must end.
pub(super) async fn answer(
    stream: &mut Stream,
    (frames, out): (&mut Frames, &mut Output<'_>),
    peer: &Peer,
    limits: Limits,
    ended: &Ended,
) -> Result<(), End> {
    let reason = why(ended, limits, stream.form()).ok_or(None)?;
    let length = match ended {
        Ended::Length(first) if u32::from_be_bytes(*first) as usize <= LENGTH_MAX => frames.waiting_length(),
        _ => return Err(Some(reason)),
    };
    let Ok(start) = frames.take_start(stream).await else { return Err(Some(reason)) };
    let rest = (&mut *stream).take((length - start.len()) as u64);
    let Ok(Ok(bytes)) = timeout(ARRIVAL_MAX, refusal(&start, rest, &reason, out.empty_share())).await else {
        return Err(Some(reason));
    };
    tracing::warn!(peer = %peer.address, listener = %peer.listener.name, "refused a produce: {reason}");
    out.deliver(stream, Answer::Reply(Reply { bytes, ..Reply::default() })).await
}

/// Reads a frame to its end, and returns the response.
async fn refusal(start: &[u8], rest: impl AsyncRead + Unpin, reason: &str, share: Share) -> Result<Vec<u8>> {
    let mut reader = Reader::new(start);
    let (ApiKey::Produce, header) = RequestHeader::read_frame(&mut reader)? else { bail!("not a produce") };
    let form = ProduceRequest::form(header.request_api_version)?;
    let (_transactional_id, acks, _timeout_ms) = (reader.nullable_string(form)?, reader.int16()?, reader.int32()?);
    ensure!(acks != 0, "only a closed connection can tell a producer with acks=0");
    let input = BufReader::new(reader.rest().chain(rest));
    let mut body = Body { input, form, outline_bytes: 0, entries: 0, skipped_bytes: 0, share };
    let mut topics = Vec::new();
    for _ in 0..body.length().await? {
        topics.push(body.topic().await?);
        // Any batch is larger than a `Topic`. Empty topics would reserve far more memory than their sender has sent.
        ensure!(topics.len() * size_of::<Topic>() <= UNCOUNTED_BYTES_MAX + body.skipped_bytes, "the topics are empty");
    }
    copy_buf(&mut body.input, &mut sink()).await?;
    // Only now, so that a peer that stalls keeps no memory for its response.
    body.reserve(body.entries * ANSWERED_BYTES)?;
    let mut reasons = std::iter::repeat_n(reason, EXPLAINED_MAX);
    let mut partition = |index: &i32| PartitionProduceResponse {
        index: *index,
        error_code: ErrorCode::MessageTooLarge.code(),
        base_offset: -1,
        error_message: reasons.next().map(Into::into),
        ..Default::default()
    };
    let responses = topics.iter().map(|topic| TopicProduceResponse {
        name: topic.name.as_str().into(),
        topic_id: topic.id,
        partition_responses: topic.partitions.iter().map(&mut partition).collect::<Vec<_>>().into(),
    });
    let response = ProduceResponse { responses: responses.collect::<Vec<_>>().into(), ..Default::default() };
    Ok(response_frame(&response, form.version, header.correlation_id)?.into_bytes())
}

impl<R: AsyncBufRead + Unpin> Body<R> {
    async fn topic(&mut self) -> Result<Topic> {
        let has_id = TOPIC_IDS_VERSION <= self.form.version;
        let length = match (has_id, self.form.flexible) {
            (true, _) => size_of::<Uuid>(),
            (false, true) => self.length().await?,
            (false, false) => self.input.read_u16().await?.into(),
        };
        ensure!(length <= i16::MAX as usize, "the topic's name is too long");
        self.charge(size_of::<Topic>() + length)?;
        let mut label = vec![0; length];
        self.input.read_exact(&mut label).await?;
        let (name, id) = match has_id {
            true => (String::new(), Reader::new(&label).uuid()?),
            false => (String::from_utf8(label)?, Uuid::ZERO),
        };
        let mut partitions = Vec::new();
        for _ in 0..self.length().await? {
            self.charge(size_of::<i32>())?;
            partitions.push(self.input.read_i32().await?);
            let records_bytes = self.length().await?;
            self.skip(records_bytes).await?;
            self.skip_tags().await?;
        }
        self.skip_tags().await?;
        Ok(Topic { name, id, partitions })
    }

    /// Reads the length of an array, of records or of a compact string. Null counts as empty.
    async fn length(&mut self) -> Result<usize> {
        match self.form.flexible {
            true => Ok(self.varint().await?.saturating_sub(1)),
            false => Ok(usize::try_from(self.input.read_i32().await?).unwrap_or(0)),
        }
    }

    async fn varint(&mut self) -> Result<usize> {
        let mut bytes = [0; 5];
        for byte in &mut bytes {
            *byte = self.input.read_u8().await?;
            if *byte < 0x80 {
                break;
            }
        }
        Ok(Reader::new(&bytes).unsigned_varint()? as usize)
    }

    async fn skip_tags(&mut self) -> Result<()> {
        for _ in 0..if self.form.flexible { self.varint().await? } else { 0 } {
            self.charge(1)?;
            let (_tag, length) = (self.varint().await?, self.varint().await?);
            self.skip(length).await?;
        }
        Ok(())
    }

    async fn skip(&mut self, length: usize) -> Result<()> {
        let skipped = copy_buf(&mut (&mut self.input).take(length as u64), &mut sink()).await?;
        self.skipped_bytes += length;
        (skipped == length as u64).then_some(()).context("the request ends early")
    }

    fn charge(&mut self, bytes: usize) -> Result<()> {
        self.outline_bytes += bytes;
        self.entries += 1;
        self.reserve(0)
    }

    /// Reserves the memory of the outline, whose vectors grow by doubling, and of the response.
    fn reserve(&mut self, response_bytes: usize) -> Result<()> {
        let bytes = (2 * self.outline_bytes + response_bytes).next_multiple_of(STEP_BYTES);
        let fits = self.outline_bytes <= UNCOUNTED_BYTES_MAX || self.share.try_grow(bytes);
        ensure!(fits, "the request has too many partitions");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use ottla_wire::frame::request_frame;
    use ottla_wire::produce_request::TopicProduceData;

    use super::*;
    use crate::memory::{Caller, TransientBudget};

    #[tokio::test(start_paused = true)]
    async fn an_unfinished_request_reserves_little_more_than_it_has_sent() {
        for (topics, partitions) in [(1, 20_000), (20_000, 0)] {
            let partition_data = vec![Default::default(); partitions].into();
            let topic_data = vec![TopicProduceData { partition_data, ..Default::default() }; topics].into();
            let request = ProduceRequest { acks: 1, topic_data, ..Default::default() };
            let frame = request_frame(&request, 9, 1, None).unwrap().into_bytes();
            let (budget, (_peer, rest)) = (TransientBudget::new(40 << 20), tokio::io::duplex(1));
            let refusing = pin!(refusal(&frame[4..], rest, "", budget.charge(Caller::default(), 0)));
            assert!(!matches!(timeout(ARRIVAL_MAX, refusing).await, Ok(Ok(_))));
            assert!(budget.used() < 2 * frame.len(), "{} bytes", budget.used());
        }
    }
}

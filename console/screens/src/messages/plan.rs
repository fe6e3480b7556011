//! Turns a search line into the offsets to read: resolves its times, checks the visitor's right, and asks the leaders.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use ottla_client::{Isolation, OffsetQuery, Timestamp, partition_for_key};
use ottla_console_cluster::{Call, Operation, Operations, Problem, Refusal, Zone, now};
use ottla_http::StatusCode;
use ottla_search::{ANY_TIME, Cursor, Filter, Format, Line, LineError, Ranges, plan_offsets};
use tokio::time::{Instant, sleep};

use super::reader::{END, Reader, START, Source};

/// The pause between looks at open transactions. Each look repeats the lookups by time, which read from the disk.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The reading that a line asks for.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) line: Line,
    pub(super) times: Range<i64>,
    pub(super) topic_id: u128,
    pub(super) ranges: Ranges,
    /// The offsets after the times that are not read.
    pub(super) later: u64,
    /// The ends of the partitions when the plan was made, including open transactions.
    written: BTreeMap<i32, i64>,
    /// The first partition in which an open transaction hides such offsets that would otherwise be read, and its offset.
    pub(super) open_transaction: Option<(i32, i64)>,
    /// The partitions whose offsets are not known.
    pub(super) failures: BTreeMap<i32, Problem>,
    /// The partition to which Java's producers send the wanted key.
    pub(super) preferred: Option<i32>,
    pub(super) operations: Operations,
    pub(super) is_masked: bool,
}

/// Plans a search, or its continuation. Also returns its filter, and a reader that is connected.
pub(super) async fn prepare(
    call: &Call,
    line: Line,
    format: Option<Format>,
    cursor: Option<&Cursor>,
) -> Result<(Plan, Filter, Reader), Problem> {
    let times = cursor.map_or_else(|| times(&line, &call.zone), |cursor| Ok(cursor.times.clone()))?;
    let filter = Filter::new(&line, times.clone()).map_err(|error| refused(&error))?;
    let mut source = Source::new(call, &line.topic);
    source.format = format;
    let mut reader = source.reader();
    let ((topic_id, count), operations) =
        tokio::try_join!(Box::pin(reader.describe()), Box::pin(call.visitor.topic_operations(&line.topic)))?;
    if let Some(Refusal { reason, remedy }) =
        Refusal::of_right(operations, Operation::Read, &format!("topic {}", line.topic))
    {
        return Err(Problem::new(StatusCode::FORBIDDEN, format_args!("read topic {}", line.topic), reason, remedy));
    }
    if cursor.is_some_and(|cursor| cursor.topic_id != topic_id) {
        let answer = "The topic was deleted and created again since the search began.";
        return Err(Problem::new(StatusCode::CONFLICT, "go on", answer, "Start the search again."));
    }
    let partitions = partitions(&line, count)?;
    let preferred = line.key.as_ref().filter(|_| 0 < count).map(|key| partition_for_key(key.as_bytes(), count));
    let is_masked = !source.masks.is_empty();
    let mut plan = Plan { line, times, topic_id, preferred, operations, is_masked, ..Plan::default() };
    // These come first, so that only an open transaction can keep the committed end below them.
    plan.written = reader.locate(&partitions, (END.0, Isolation::ReadUncommitted), &mut plan.failures).await;
    plan.locate(&mut reader).await;
    Ok((plan, filter, reader))
}

pub(super) fn parse_line(text: &str) -> Result<Line, Problem> {
    Line::parse(text).map_err(|error| refused(&error))
}

pub(super) fn parse_cursor(text: &str) -> Result<Cursor, Problem> {
    Cursor::parse(text).ok_or_else(|| Problem::invalid("cursor", "must come from a search", text, "Search again."))
}

/// Returns the partitions that a line names, or all.
pub(super) fn partitions(line: &Line, count: usize) -> Result<Vec<i32>, Problem> {
    match line.partitions.last() {
        None => Ok((0..count as i32).collect()),
        Some(last) if (*last as usize) < count => Ok(line.partitions.clone()),
        Some(last) => {
            let rule = format!("must be below {count}, the number of partitions of {}; got {last}", line.topic);
            Err(refused(&LineError { term: "partition", rule }))
        }
    }
}

/// Returns the number of offsets in ranges.
pub(super) fn count(ranges: &Ranges) -> u64 {
    ranges.values().map(|range| (range.end - range.start).max(0).cast_unsigned()).fold(0, u64::saturating_add)
}

impl Plan {
    /// Leaves out the offsets that an earlier request has searched.
    pub(super) fn continue_with(&mut self, remaining: &Ranges) {
        self.failures.retain(|partition, _| remaining.contains_key(partition));
        self.ranges.retain(|partition, range| {
            let Some(left) = remaining.get(partition) else { return false };
            *range = range.start.max(left.start)..range.end.min(left.end);
            !range.is_empty()
        });
    }

    /// Extends the ranges until no transaction hides what was written before the plan. Transactions that have begun since
    /// do not count, because a busy topic always has one.
    pub(super) async fn await_transactions(&mut self, reader: &mut Reader, wait_max: Duration) {
        let deadline = Instant::now() + wait_max;
        while self.open_transaction.is_some() && self.failures.is_empty() && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            self.locate(reader).await;
        }
    }

    async fn locate(&mut self, reader: &mut Reader) {
        (self.later, self.open_transaction) = (0, None);
        let (partitions, failures) = (&Vec::from_iter(self.written.keys().copied()), &mut self.failures);
        let starts = reader.locate(partitions, START, failures).await;
        let ends = reader.locate(partitions, END, failures).await;
        let mut bounds = [None, None];
        for (bound, time) in bounds.iter_mut().zip([self.times.start, self.times.end]) {
            if time != ANY_TIME.start && time != ANY_TIME.end {
                *bound = Some(reader.locate(partitions, (OffsetQuery::Time(Timestamp(time)), END.1), failures).await);
            }
        }
        for partition in partitions.iter().filter(|partition| !failures.contains_key(partition)) {
            let log = starts[partition]..ends[partition];
            // The offset for a time after the last message is -1.
            let at = |found: &BTreeMap<i32, i64>| Some(found[partition]).filter(|at| 0 <= *at).unwrap_or(log.end);
            let times = bounds[0].as_ref().map_or(log.start, at)..bounds[1].as_ref().map_or(log.end, at);
            let (range, later) = plan_offsets(&self.line, log, times);
            if ends[partition] <= range.end && ends[partition] < self.written[partition] {
                self.open_transaction.get_or_insert((*partition, ends[partition]));
            }
            self.ranges.insert(*partition, range);
            self.later = self.later.saturating_add(later);
        }
    }
}

fn times(line: &Line, zone: &Zone) -> Result<Range<i64>, Problem> {
    let now = now();
    let period =
        |name, phrase: &Option<String>| phrase.as_ref().map(|phrase| zone.parse(name, phrase, now)).transpose();
    let (time, since, until) =
        (period("time", &line.time)?, period("since", &line.since)?, period("until", &line.until)?);
    let starts = [time, since].into_iter().flatten().map(|period| period.from.0);
    let ends = time.map(|period| period.until.0).into_iter().chain(until.map(|period| period.from.0));
    let times = starts.max().unwrap_or(ANY_TIME.start)..ends.min().unwrap_or(ANY_TIME.end);
    if times.is_empty() {
        let [from, until] = [times.start, times.end].map(|time| zone.show(Timestamp(time)));
        let rule = format!("must end after it begins; got {from} to {until}");
        return Err(refused(&LineError { term: "time", rule }));
    }
    Ok(times)
}

pub(super) fn refused(error: &LineError) -> Problem {
    let problem =
        Problem::new(StatusCode::BAD_REQUEST, "read the search line", format!("{error}."), "Correct the line.");
    Problem { field: Some(error.term.into()), ..problem }
}

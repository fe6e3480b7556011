//! A leader's end of the streams of one stand-in.
//!
//! Requests can be late or duplicated. Each number is taken once, none is skipped, and a later stream ends the earlier
//! one. The produces of one client connection form a *line*, in which they run one after the other.

use std::collections::{BTreeMap, VecDeque};

use crate::produce::{Produce, Receipt, Refusal, StreamId};

/// The most receipts in one response. Most have under a hundred bytes.
const RECEIPTS_MAX: usize = 1024;

/// The stand-in keeps each produce until it has the receipt, so its bound on memory is also one for this.
#[derive(Debug, Default)]
pub(crate) struct Intake {
    stream: Option<StreamId>,
    next_number: i64,
    /// A connection has an entry while a task runs its line.
    lines: BTreeMap<u32, VecDeque<(i64, Produce)>>,
    /// The receipts that the stand-in has not confirmed, and the count of those before them.
    receipts: VecDeque<Receipt>,
    confirmed: i64,
}

impl Intake {
    /// Takes the produces from a number on. Returns the connections whose lines need a task.
    pub(crate) fn take(&mut self, stream: StreamId, first: i64, produces: Vec<Produce>) -> Result<Vec<u32>, Refusal> {
        if self.stream < Some(stream) {
            // The tasks stay, so that a new produce also waits for a running one of the old stream.
            let lines = self.lines.keys().map(|connection| (*connection, VecDeque::new())).collect();
            *self = Intake { stream: Some(stream), lines, ..Intake::default() };
        }
        self.check(stream, first)?;
        let mut started = Vec::new();
        for produce in produces.into_iter().skip((self.next_number - first) as usize) {
            let connection = produce.fields.connection;
            started.extend((!self.lines.contains_key(&connection)).then_some(connection));
            self.lines.entry(connection).or_default().push_back((self.next_number, produce));
            self.next_number += 1;
        }
        Ok(started)
    }

    /// Removes the next produce of a line. After `None`, its task must end.
    pub(crate) fn pop(&mut self, connection: u32) -> Option<(StreamId, i64, Produce)> {
        let Some((number, produce)) = self.lines.get_mut(&connection)?.pop_front() else {
            self.lines.remove(&connection);
            return None;
        };
        Some((self.stream?, number, produce))
    }

    pub(crate) fn on_finished(&mut self, stream: StreamId, receipt: Receipt) {
        if self.stream == Some(stream) {
            self.receipts.push_back(receipt);
        }
    }

    /// Returns the receipts after the first `seen`, for a stand-in that has delivered the numbers before `delivered`.
    pub(crate) fn receipts(&mut self, stream: StreamId, delivered: i64, seen: i64) -> Result<Vec<Receipt>, Refusal> {
        self.check(stream, delivered)?;
        while self.confirmed < seen && self.receipts.pop_front().is_some() {
            self.confirmed += 1;
        }
        Ok(self.receipts.iter().take(RECEIPTS_MAX).cloned().collect())
    }

    fn check(&self, stream: StreamId, number: i64) -> Result<(), Refusal> {
        let continues = self.stream == Some(stream) && (0..=self.next_number).contains(&number);
        if continues { Ok(()) } else { Err(Refusal::Ended) }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::{BrokerEpoch, NodeId};

    use super::*;
    use crate::produce::tests::{produce, text};

    fn stream(broker_epoch: i64, serial: i64) -> StreamId {
        StreamId { stand_in: NodeId(1), broker_epoch: BrokerEpoch(broker_epoch), serial }
    }

    fn take(intake: &mut Intake, stream: StreamId, first: i64, texts: &[&'static str]) -> Result<Vec<u32>, Refusal> {
        intake.take(stream, first, texts.iter().map(|text| produce(7, text)).collect())
    }

    fn run(intake: &mut Intake) -> String {
        std::iter::from_fn(|| intake.pop(7)).map(|(_, number, produce)| format!("{number}{}", text(&produce))).collect()
    }

    #[test]
    fn each_number_is_taken_once_and_none_is_skipped() {
        let (intake, stream) = (&mut Intake::default(), stream(1, 1));
        assert_eq!(take(intake, stream, 0, &["a", "b"]), Ok(vec![7]));
        assert_eq!(take(intake, stream, 3, &["d"]), Err(Refusal::Ended));
        assert_eq!(take(intake, stream, -1, &["x"]), Err(Refusal::Ended));
        assert_eq!(take(intake, stream, 1, &["b", "c"]), Ok(vec![]));
        assert_eq!(run(intake), "0a1b2c");
        assert_eq!(take(intake, stream, 0, &["a"]), Ok(vec![]));
        assert_eq!(take(intake, stream, 3, &["d"]), Ok(vec![7]));
    }

    #[test]
    fn a_later_stream_ends_the_earlier_one_with_its_produces_and_receipts() {
        let (intake, old, new) = (&mut Intake::default(), stream(1, 9), stream(2, 1));
        take(intake, old, 0, &["a", "b"]).unwrap();
        intake.pop(7).unwrap();
        assert_eq!(take(intake, new, 0, &["c"]), Ok(vec![]), "the running task continues");
        assert_eq!(take(intake, old, 0, &["a"]), Err(Refusal::Ended));
        intake.on_finished(old, Receipt::default());
        assert_eq!((run(intake), intake.receipts(new, 1, 0)), ("0c".into(), Ok(Vec::new())));
    }

    #[test]
    fn a_receipt_is_repeated_until_it_is_confirmed_and_a_restarted_leader_owes_none() {
        let (intake, stream) = (&mut Intake::default(), stream(1, 1));
        assert_eq!(intake.receipts(stream, 2, 0), Err(Refusal::Ended));
        take(intake, stream, 0, &["a", "b"]).unwrap();
        [1, 0].into_iter().for_each(|number| intake.on_finished(stream, Receipt { number, ..Receipt::default() }));
        let numbers = |seen| Vec::from_iter(intake.receipts(stream, 2, seen).unwrap().iter().map(|one| one.number));
        assert_eq!([0, 0, 1, 2].map(numbers), [vec![1, 0], vec![1, 0], vec![0], vec![]]);
    }
}

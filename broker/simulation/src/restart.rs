//! Checks that a restarted node has kept the guarantees of its predecessor, by reading every topic and every log in
//! full.

use ottla_commit_log::FileOperation;
use ottla_metadata::image::Resource;
use ottla_wire::{ErrorCode, FetchResponse, ListOffsetsResponse, Records};

use crate::asking::{found, read};
use crate::broken;
use crate::model::{Fate, Found, Kept};
use crate::question::{Question, version};
use crate::workload::{Role, Stage};
use crate::world::World;

/// Smaller than most logs here, so that reading one takes several fetches.
const READ_BYTES: i32 = 4000;

impl World {
    /// Checks all topics and logs after a start.
    pub(crate) fn check_reopened(&mut self) -> Kept {
        for client in &mut self.clients {
            client.waits_for = None;
            if let Role::Member(member) = &mut client.role {
                member.stage = Stage::Lost;
            }
        }
        self.check_image()?;
        self.ask(0, Question::Metadata)?;
        for number in 0..self.model.partitions.len() {
            let is_known = self.model.topics[self.model.partitions[number].topic].exists;
            if is_known && !self.reopen(number)? {
                return Ok(()); // the process died; the next one is checked
            }
        }
        self.resume_producers();
        Ok(())
    }

    /// Occasionally checks a log that may have lost records but failed to open at the start. The node keeps retrying to
    /// open it.
    pub(crate) fn recheck_torn_log(&mut self) -> Kept {
        self.note_failed_recoveries();
        if self.hangs() {
            return Ok(()); // no answer would come in time
        }
        let partitions = &self.model.partitions;
        let is_unseen =
            |number: &usize| partitions[*number].is_torn && self.model.topics[partitions[*number].topic].exists;
        if let Some(number) = (0..partitions.len()).find(is_unseen)
            && self.random.percent(10)
            && self.reopen(number)?
        {
            self.resume_producers();
        }
        Ok(())
    }

    /// Marks a log as torn and failed if a sync failed before we saw it open. If that happened during recovery, the retry
    /// may find that unsynced records are gone.
    fn note_failed_recoveries(&mut self) {
        for refusal in self.disk.refusals().iter().filter(|one| one.error.act == FileOperation::Sync) {
            for number in 0..self.model.partitions.len() {
                let is_own = refusal.log() == Some(&self.place(number).to_string());
                let known = &mut self.model.partitions[number];
                if is_own && !known.is_open {
                    (known.is_torn, known.is_failed) = (true, true);
                }
            }
        }
    }

    /// Compares the new process's image with its predecessor's. It must have all committed metadata and nothing else.
    fn check_image(&mut self) -> Kept {
        let Some(node) = self.node() else { return Ok(()) };
        let (before, after) = (&self.last_image, node.image());
        if after.end < before.end {
            broken!("the metadata ends at {}, and ended at {} before", after.end, before.end);
        }
        let place_of = |name: &str| self.scenario.topics.iter().position(|topic| topic.name == name);
        for topic in before.topics.iter() {
            let Some(now) = after.topics.get(topic.id) else {
                let is_leaving = place_of(topic.name.as_str()).is_some_and(|place| self.model.topics[place].is_leaving);
                if !is_leaving {
                    broken!("{} is not in the metadata any more", topic.name);
                }
                continue;
            };
            for (index, partition) in &topic.partitions {
                let Some(now) = now.partition(*index) else { broken!("{}-{index} has disappeared", topic.name) };
                if now.replicas != partition.replicas || now.leader_epoch < partition.leader_epoch {
                    broken!("{}-{index} was {partition:?} and is {now:?}", topic.name);
                }
            }
            let resource = Resource::topic(topic.name.as_str());
            if before.configs.get(&resource) != after.configs.get(&resource) {
                broken!("the configuration of {} has changed", topic.name);
            }
        }
        for topic in after.topics.iter().filter(|topic| before.topics.get(topic.id).is_none()) {
            let may_be = place_of(topic.name.as_str()).is_none_or(|place| self.model.topics[place].may_exist);
            if !may_be {
                broken!("{} is in the metadata, and nobody asked for it", topic.name);
            }
        }
        if before.end.0 != 0 && (before.features != after.features || after.next_producer_id < before.next_producer_id)
        {
            broken!("features or producer ids have changed");
        }
        Ok(())
    }

    /// Reads and checks a whole log, as far as the disk allows. Returns false if the process died.
    fn reopen(&mut self, number: usize) -> Kept<bool> {
        let place = self.place(number);
        let mut ends = [0; 2];
        for (end, is_latest) in ends.iter_mut().zip([false, true]) {
            let question = Question::ListOffset { partition: place.clone(), is_latest };
            let Some(bytes) = self.ask_at_once(&question)? else { return Ok(self.disk.has_power()) };
            let response: ListOffsetsResponse<'_> = read(&bytes, version::LIST_OFFSETS, 0)?;
            let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
            let Some(reported) = reported else { broken!("ListOffsets response has no partition") };
            if reported.error_code != 0 {
                return self.check_read_error(&question, reported.error_code).map(|()| true);
            }
            *end = reported.offset;
        }
        let [start, end] = ends;
        let mut all: Vec<Found> = Vec::new();
        let mut next = start;
        while next < end {
            let question =
                Question::Fetch { partition: place.clone(), offset: next, wait_ms: 0, bytes_max: READ_BYTES };
            let Some(bytes) = self.ask_at_once(&question)? else { return Ok(self.disk.has_power()) };
            let response: FetchResponse<'_> = read(&bytes, version::FETCH, 0)?;
            let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
            let Some(reported) = reported else { broken!("Fetch response has no partition") };
            if reported.error_code != 0 {
                return self.check_read_error(&question, reported.error_code).map(|()| true);
            }
            let Some(Records::Bytes(records)) = reported.records else { broken!("{place} has nothing at {next}") };
            let known = &self.model.partitions[number];
            let count = |batch: usize| known.batches.get(batch).map(|batch| batch.count);
            let more = found(number, records, count)?;
            let Some(last) = more.last() else { broken!("{place} has nothing at {next}") };
            next = last.base + count(last.batch).unwrap_or(1);
            all.extend(more);
        }
        self.trace.record(format_args!("{place} has {start}..{end} in {} batches", all.len()));
        self.model.partitions[number].reopened(start, end, &all)?;
        Ok(true)
    }

    /// Checks that a read error has a cause. The log's contents are checked later, possibly in the next process.
    fn check_read_error(&mut self, question: &Question, code: i16) -> Kept {
        let (code, refused) = (ErrorCode::from_code(code), self.refused());
        if !refused.explains(question, code, false) {
            broken!(
                "after a start {question} is answered {}, and no law explains that: {}",
                code.name(),
                refused.describe()
            );
        }
        self.trace.record(format_args!("{question} is answered {}", code.name()));
        Ok(())
    }

    /// Sends a request and waits for the response. Returns `None` if the process died or the records are unreadable.
    fn ask_at_once(&mut self, question: &Question) -> Kept<Option<Vec<u8>>> {
        let Some(reply) = self.handle_at_once(question)? else { return Ok(None) };
        let bytes = crate::asking::whole(&reply)?;
        if bytes.is_none() && self.disk.has_power() {
            self.check_read_error(question, ErrorCode::KafkaStorageError.code())?;
        }
        Ok(bytes)
    }

    /// Resumes the producers. One that has lost batches would have a sequence gap, so it gets a new producer id.
    fn resume_producers(&mut self) {
        for client in &mut self.clients {
            let Role::Producer(producer) = &mut client.role else { continue };
            let batches = &self.model.partitions[producer.partition].batches;
            let is_lost = |batch: usize| batches[batch].fate == Fate::Refused;
            if producer.last.is_some_and(is_lost) {
                (producer.id, producer.again, producer.last) = (None, None, None);
            }
            if !producer.is_idempotent {
                producer.again = None;
            }
        }
    }
}

//! Checks every response against the model. An error must be explained by one of the [`laws`](crate::laws).

use ottla_commit_log::FileOperation;
use ottla_vocabulary::Duration;
use ottla_wire::{
    CreateTopicsResponse, DeleteRecordsResponse, DeleteTopicsResponse, ErrorCode, FetchResponse,
    FindCoordinatorResponse, HeartbeatResponse, InitProducerIdResponse, JoinGroupResponse, ListOffsetsResponse,
    MetadataResponse, OffsetCommitResponse, OffsetFetchResponse, ProduceResponse, Records, SyncGroupResponse,
};

use crate::asking::{found, read};
use crate::broken;
use crate::model::{Fate, Kept};
use crate::question::{Question, TIMEOUT_MS, Write, version};
use crate::scenario::Mutant;
use crate::workload::{Place, Role, Stage};
use crate::world::World;

/// How long the mutant `RefusalsMisdirected` fails one log after a disk error on another.
const MISDIRECTED_FOR: Duration = Duration::from_secs(5);

impl World {
    /// Checks a response and updates the model.
    pub(crate) fn answered(&mut self, client: usize, correlation: i32, question: &Question, bytes: &[u8]) -> Kept {
        if question.place().is_some_and(|place| !self.is_current(place)) {
            return Ok(()); // the topic was deleted meanwhile
        }
        match *question {
            Question::DeleteTopic { topic, is_again, .. } => {
                self.topic_deleted(correlation, question, (topic, is_again), bytes)
            }
            Question::CreateTopic(_, place) => self.topic_created(correlation, question, place, bytes),
            Question::Metadata => self.metadata(correlation, bytes),
            Question::DeleteRecords { ref partition, before } => {
                let response: DeleteRecordsResponse<'_> = read(bytes, version::DELETE_RECORDS, correlation)?;
                let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
                let Some(reported) = reported else { broken!("DeleteRecords response has no partition") };
                match self.code(correlation, reported.error_code) {
                    ErrorCode::None if reported.low_watermark < before => {
                        broken!("{partition} begins at {} after {before} was asked for", reported.low_watermark)
                    }
                    ErrorCode::None => self.model.partitions[partition.number].deleted(reported.low_watermark),
                    code => self.excused(question, code),
                }
            }
            Question::InitProducerId => {
                let response: InitProducerIdResponse = read(bytes, version::INIT_PRODUCER_ID, correlation)?;
                match self.code(correlation, response.error_code) {
                    ErrorCode::None => {
                        if !self.model.producer_ids.insert(response.producer_id) {
                            broken!("producer id {} is given out twice", response.producer_id);
                        }
                        if let Role::Producer(producer) = &mut self.clients[client].role {
                            producer.id = Some((response.producer_id, 0));
                        }
                        Ok(())
                    }
                    code => self.excused(question, code),
                }
            }
            Question::Produce { ref partition, batch, write, .. } => {
                let response: ProduceResponse<'_> = read(bytes, version::PRODUCE, correlation)?;
                let reported =
                    response.responses.iter().next().and_then(|topic| topic.partition_responses.iter().next());
                let Some(reported) = reported else { broken!("Produce response has no partition") };
                let code = self.code(correlation, reported.error_code);
                self.produced(client, question, (partition, batch, write), code, reported.base_offset)
            }
            Question::ListOffset { ref partition, is_latest } => {
                let response: ListOffsetsResponse<'_> = read(bytes, version::LIST_OFFSETS, correlation)?;
                let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
                let Some(reported) = reported else { broken!("ListOffsets response has no partition") };
                let code = self.code(correlation, reported.error_code);
                if code != ErrorCode::None {
                    return self.excused(question, code);
                }
                self.model.partitions[partition.number].is_open = true;
                self.listed(client, partition.number, is_latest, reported.offset)
            }
            Question::Fetch { ref partition, offset, .. } => {
                self.fetched(client, correlation, question, (partition, offset), bytes)
            }
            _ => self.group_answered(client, correlation, question, bytes),
        }
    }

    fn code(&mut self, correlation: i32, code: i16) -> ErrorCode {
        let code = ErrorCode::from_code(code);
        self.trace.record(format_args!("{correlation} gets {}", code.name()));
        code
    }

    /// Returns whether a request was for the current incarnation of its topic.
    pub(crate) fn is_current(&self, place: &Place) -> bool {
        self.model.topics[self.model.partitions[place.number].topic].incarnation == place.incarnation
    }

    fn topic_deleted(
        &mut self,
        correlation: i32,
        question: &Question,
        (topic, is_again): (usize, bool),
        bytes: &[u8],
    ) -> Kept {
        let response: DeleteTopicsResponse<'_> = read(bytes, version::DELETE_TOPICS, correlation)?;
        let Some(reported) = response.responses.iter().next() else { broken!("DeleteTopics response has no topic") };
        match self.code(correlation, reported.error_code) {
            ErrorCode::None => {}
            // An earlier attempt has deleted it.
            ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId if is_again && !self.is_in_image(topic) => {}
            code => return self.excused(question, code),
        }
        self.model.deleted(topic);
        Ok(())
    }

    fn is_in_image(&self, topic: usize) -> bool {
        let name = &self.scenario.topics[topic].name;
        self.node().is_some_and(|node| node.image().topics.iter().any(|known| known.name.as_str() == *name))
    }

    fn topic_created(&mut self, correlation: i32, question: &Question, place: usize, bytes: &[u8]) -> Kept {
        let response: CreateTopicsResponse<'_> = read(bytes, version::CREATE_TOPICS, correlation)?;
        let Some(reported) = response.topics.iter().next() else { broken!("CreateTopics response has no topic") };
        match self.code(correlation, reported.error_code) {
            ErrorCode::None if self.model.topics[place].exists => {
                broken!("{} is created twice", self.scenario.topics[place].name)
            }
            ErrorCode::None => self.model.topic_seen(place, reported.topic_id),
            ErrorCode::TopicAlreadyExists => {
                self.model.topics[place].exists = true;
                Ok(())
            }
            code => self.excused(question, code),
        }
    }

    fn metadata(&mut self, correlation: i32, bytes: &[u8]) -> Kept {
        let response: MetadataResponse<'_> = read(bytes, version::METADATA, correlation)?;
        for (place, topic) in self.scenario.topics.clone().iter().enumerate() {
            let reported =
                response.topics.iter().find(|reported| reported.name.as_deref() == Some(topic.name.as_str()));
            match reported {
                Some(_) if self.model.topics[place].is_leaving => {}
                Some(reported) => {
                    let count = reported.partitions.len() as i32;
                    if reported.error_code != 0 || count != topic.partitions {
                        let code = ErrorCode::from_code(reported.error_code);
                        broken!("{} is reported with {count} partitions and {}", topic.name, code.name());
                    }
                    self.model.topic_seen(place, reported.topic_id)?;
                }
                None if self.model.topics[place].exists => broken!("{} has disappeared", topic.name),
                None => {}
            }
        }
        self.clients[0].is_served |= self.is_healed;
        Ok(())
    }

    fn produced(
        &mut self,
        client: usize,
        question: &Question,
        (partition, batch, write): (&Place, usize, Write),
        code: ErrorCode,
        base: i64,
    ) -> Kept {
        let known = &mut self.model.partitions[partition.number];
        let (code, base) = match (code, self.scenario.mutant) {
            (ErrorCode::KafkaStorageError, Some(Mutant::RefusalsAcknowledged)) => (ErrorCode::None, known.end()),
            reported => (reported.0, base),
        };
        let Role::Producer(producer) = &mut self.clients[client].role else { return Ok(()) };
        match code {
            ErrorCode::None if write == Write::Gap => {
                broken!("batch {batch} has sequences that do not come next, and is in {partition} at {base}")
            }
            // A batch that was sent earlier may have been synced in time. If it was not, the next start finds it lost.
            ErrorCode::None if self.known.is_failed => {
                broken!("batch {batch} is acknowledged, although it was sent after a sync of its log failed")
            }
            ErrorCode::None => {
                known.acknowledged(batch, base)?;
                known.is_open = true;
                self.tally.acknowledged += 1;
                self.tally.repeated += u64::from(matches!(write, Write::Again(_)));
                self.trace.record(format_args!("batch {batch} is at {base} of {partition}"));
                (producer.again, producer.last) = (None, Some(batch));
                self.clients[client].is_served |= self.is_healed;
                Ok(())
            }
            ErrorCode::OutOfOrderSequenceNumber if write == Write::Gap => {
                known.batches[batch].fate = Fate::Refused;
                Ok(())
            }
            ErrorCode::KafkaStorageError => {
                self.tally.refused += 1;
                // Only syncs have failed, so this log is now failed.
                let only_syncs = self.disk.refusals().iter().all(|one| one.error.act == FileOperation::Sync);
                known.is_failed |= known.is_flushed && only_syncs && write == Write::New;
                self.excused(question, code)
            }
            code => self.excused(question, code),
        }
    }

    fn listed(&mut self, client: usize, partition: usize, is_latest: bool, offset: i64) -> Kept {
        let known = &self.model.partitions[partition];
        if is_latest {
            if offset < self.known.end {
                broken!("the end of partition {partition} is {offset}, and {} is in it", self.known.end - 1);
            }
            return Ok(());
        }
        if offset < self.known.start_min || known.start_max < offset {
            broken!("the log begins at {offset}, not within {}..={}", self.known.start_min, known.start_max);
        }
        if let Role::Consumer { position, .. } = &mut self.clients[client].role {
            *position = Some(offset);
        }
        Ok(())
    }

    fn fetched(
        &mut self,
        client: usize,
        correlation: i32,
        question: &Question,
        (place, offset): (&Place, i64),
        bytes: &[u8],
    ) -> Kept {
        let response: FetchResponse<'_> = read(bytes, version::FETCH, correlation)?;
        let reported = response.responses.iter().next().and_then(|topic| topic.partitions.iter().next());
        let Some(reported) = reported else { broken!("the fetch of {place}: the response has no partition") };
        let code = match self.code(correlation, reported.error_code) {
            ErrorCode::None if self.is_misdirected(place) => ErrorCode::KafkaStorageError,
            code => code,
        };
        let known = &mut self.model.partitions[place.number];
        let Role::Consumer { position, .. } = &mut self.clients[client].role else { return Ok(()) };
        match code {
            ErrorCode::None => {}
            // The log may have grown to that offset since the request was sent.
            ErrorCode::OffsetOutOfRange if offset < known.start_max || self.known.end < offset => {
                *position = None;
                return Ok(());
            }
            code => return self.excused(question, code),
        }
        known.is_open = true;
        let records = match reported.records {
            Some(Records::Bytes(records)) => records,
            _ => &[],
        };
        let all = found(place.number, records, |batch| known.batches.get(batch).map(|batch| batch.count))?;
        if reported.high_watermark < self.known.end {
            broken!("{place} ends at {} and {} is in it", reported.high_watermark, self.known.end - 1);
        }
        // A fetch on a hanging disk eventually returns empty.
        let has_timed_out = TIMEOUT_MS as u64 <= self.waited_ms;
        if all.is_empty() && offset < reported.high_watermark && !has_timed_out {
            broken!("a fetch of {place} from {offset} shows nothing, and it ends at {}", reported.high_watermark);
        }
        let mut next = offset;
        for one in all {
            let end = one.base + known.batches.get(one.batch).map_or(0, |batch| batch.count);
            if end <= next || next < one.base {
                broken!(
                    "a fetch of {place} from {offset} shows a batch of {}..{end} where {next} comes next",
                    one.base
                );
            }
            known.place(one)?;
            self.tally.read += 1;
            next = end;
        }
        *position = Some(next);
        self.trace.record(format_args!("{place} is read up to {next} of {}", reported.high_watermark));
        self.clients[client].is_served |= self.is_healed && next == reported.high_watermark;
        Ok(())
    }

    /// Returns whether the mutant attributes a recent disk error on another log to this one.
    fn is_misdirected(&self, place: &Place) -> bool {
        if self.scenario.mutant != Some(Mutant::RefusalsMisdirected) {
            return false;
        }
        let (log, refusals) = (place.to_string(), self.disk.refusals());
        refusals.iter().all(|one| one.log().is_some_and(|other| other != log))
            && refusals.last().is_some_and(|last| self.now.instant.since(last.at) < MISDIRECTED_FOR)
    }

    fn group_answered(&mut self, client: usize, correlation: i32, question: &Question, bytes: &[u8]) -> Kept {
        let (code, wanted) = match question {
            Question::FindCoordinator => {
                let response: FindCoordinatorResponse<'_> = read(bytes, version::FIND_COORDINATOR, correlation)?;
                (response.error_code, Stage::Joining)
            }
            Question::Join { .. } => {
                let response: JoinGroupResponse<'_> = read(bytes, version::JOIN, correlation)?;
                self.joined(client, &response);
                (response.error_code, Stage::Syncing)
            }
            Question::Sync { member, .. } => {
                let response: SyncGroupResponse<'_> = read(bytes, version::SYNC, correlation)?;
                if response.error_code == 0 && *response.assignment != *member.as_bytes() {
                    broken!("member {member} gets the assignment of another");
                }
                (response.error_code, Stage::Stable)
            }
            Question::Heartbeat { .. } => {
                let response: HeartbeatResponse = read(bytes, version::HEARTBEAT, correlation)?;
                (response.error_code, Stage::Stable)
            }
            Question::Commit { partition, offset, is_old, .. } => {
                let response: OffsetCommitResponse<'_> = read(bytes, version::COMMIT, correlation)?;
                let reported = response.topics.iter().next().and_then(|topic| topic.partitions.iter().next());
                let Some(reported) = reported else { broken!("an OffsetCommit response has no partition") };
                if reported.error_code == 0 {
                    if *is_old {
                        broken!("a member of a former generation commits {offset}");
                    }
                    let known = &mut self.model.committed[partition.number];
                    let least = self.known.committing.map_or(*offset, |other| other.min(*offset));
                    known.floor = known.floor.max(least);
                    if self.scenario.flushes_all {
                        known.durable = known.floor;
                    }
                    self.tally.commits += 1;
                    self.clients[client].is_served |= self.is_healed;
                }
                (reported.error_code, Stage::Stable)
            }
            Question::OffsetFetch(places) => {
                let response: OffsetFetchResponse<'_> = read(bytes, version::OFFSET_FETCH, correlation)?;
                self.offsets_fetched(places, &response)?;
                (response.error_code, Stage::Stable)
            }
            _ => return Ok(()),
        };
        let code = self.code(correlation, code);
        self.advance_member(client, question, code, wanted)
    }

    /// Moves a member to the stage `wanted` after a successful request, or to the stage that the error requires.
    fn advance_member(&mut self, client: usize, question: &Question, code: ErrorCode, wanted: Stage) -> Kept {
        let is_of_member = matches!(
            code,
            ErrorCode::None
                | ErrorCode::MemberIdRequired
                | ErrorCode::RebalanceInProgress
                | ErrorCode::IllegalGeneration
                | ErrorCode::UnknownMemberId
        );
        // A response about membership shows that the coordinator has loaded its groups.
        self.model.is_coordinated |= is_of_member && !matches!(question, Question::FindCoordinator);
        let Role::Member(member) = &mut self.clients[client].role else { return Ok(()) };
        member.stage = match code {
            ErrorCode::None => wanted,
            ErrorCode::MemberIdRequired | ErrorCode::RebalanceInProgress => Stage::Joining,
            ErrorCode::IllegalGeneration if matches!(question, Question::Commit { is_old: true, .. }) => member.stage,
            ErrorCode::IllegalGeneration => Stage::Joining,
            ErrorCode::UnknownMemberId => {
                member.id.clear();
                Stage::Joining
            }
            code => {
                member.stage = Stage::Lost;
                return self.excused(question, code);
            }
        };
        Ok(())
    }

    fn joined(&mut self, client: usize, response: &JoinGroupResponse<'_>) {
        let Role::Member(member) = &mut self.clients[client].role else { return };
        if matches!(ErrorCode::from_code(response.error_code), ErrorCode::None | ErrorCode::MemberIdRequired) {
            member.id = response.member_id.clone().into_owned();
        }
        member.generation = response.generation_id;
        member.leads = response.members.iter().map(|member| member.member_id.into_owned()).collect();
    }

    fn offsets_fetched(&mut self, places: &[Place], response: &OffsetFetchResponse<'_>) -> Kept {
        if response.error_code != 0 {
            return Ok(());
        }
        for place in places.iter().filter(|place| self.is_current(place)).collect::<Vec<_>>() {
            let topics = response.topics.iter().filter(|topic| topic.name == place.topic);
            let mut reported = topics.flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>());
            let Some(reported) = reported.find(|reported| reported.partition_index == place.index) else {
                broken!("the committed offset of {place} is missing")
            };
            if reported.error_code != 0 {
                let code = ErrorCode::from_code(reported.error_code);
                broken!("the committed offset of {place} is answered {}", code.name());
            }
            self.trace.record(format_args!("{place} is committed up to {}", reported.committed_offset));
            let floor = self.known.committed.get(place.number).copied().unwrap_or(-1);
            self.model.offset_fetched(place.number, reported.committed_offset, floor)?;
        }
        Ok(())
    }
}

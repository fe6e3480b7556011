//! Administers classic and consumer groups: their members and their committed offsets.

use std::collections::{BTreeMap, BTreeSet};

use ottla_vocabulary::{Offset, Timestamp};
use ottla_wire::offset_delete_request::{OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_wire::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DeleteGroupsRequest, DeleteGroupsResponse,
    DescribeGroupsRequest, DescribeGroupsResponse, ErrorCode, ListGroupsRequest, ListGroupsResponse, Message,
    OffsetDeleteResponse, OffsetFetchRequest,
};

use super::members::PartitionName;
use super::share::if_present;
use super::{Admin, check, unanswered};
use crate::batch::Answers;
use crate::connection::Answer;
use crate::consumer::{Offsets, numbers_by_topic};
use crate::coordinators::Key;
use crate::error::ClientError;
use crate::group::{Membership, offsets, range};

/// Committed offsets, each with the metadata that its consumer has attached.
pub type Commits = BTreeMap<PartitionName, (Offset, String)>;

/// A group in the list of all groups.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedGroup {
    /// Its type: `classic`, `consumer`, `share` or `streams`. Empty for brokers before 3.8.
    pub kind: String,
    /// Its state, such as `Stable` or `Empty`.
    pub state: String,
}

/// A group with its members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Group {
    /// Its type: `classic`, `consumer`, `share` or `streams`.
    pub kind: &'static str,
    /// Its state, such as `Stable` or `Empty`.
    pub state: String,
    /// The assignor that distributes its partitions.
    pub assignor: String,
    /// Its members.
    pub members: Vec<GroupMember>,
}

/// A member of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMember {
    /// Its member id.
    pub id: String,
    /// Its instance id, if it is a static member.
    pub instance_id: Option<String>,
    /// Its client id.
    pub client_id: String,
    /// The address that it connects from.
    pub host: String,
    /// The partitions that it reads.
    pub partitions: BTreeSet<PartitionName>,
}

/// The event that began a group's latest rebalance.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LastRebalance {
    /// Its time, by the coordinator's clock.
    pub at: Timestamp,
    /// The member and the cause, for people to read. It contains text that clients have chosen.
    pub reason: String,
}

impl Admin {
    /// Returns the groups of all brokers by id.
    ///
    /// # Errors
    /// If any broker fails to respond, because the list would be incomplete.
    pub async fn groups(&mut self) -> Result<BTreeMap<String, ListedGroup>, ClientError> {
        let request = ListGroupsRequest::default();
        let listed = self.call_all_brokers(&request, |answer| {
            let response: ListGroupsResponse<'_> = answer.read()?;
            check("ListGroups", response.error_code, None)?;
            let groups = response.groups.iter().map(|group| {
                let listed = ListedGroup { kind: group.group_type.to_lowercase(), state: group.group_state.into() };
                (group.group_id.into_owned(), listed)
            });
            Ok(groups.collect::<Vec<_>>())
        });
        Ok(listed.await?.into_values().flatten().collect())
    }

    /// Returns a group of any type, or `None` if it does not exist.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn group(&mut self, id: &str) -> Result<Option<Group>, ClientError> {
        let request = ConsumerGroupDescribeRequest { group_ids: vec![id.into()].into(), ..Default::default() };
        if let Some(group) = if_present(self.call_group(id, i16::MAX, &request, read_consumer_group).await)? {
            return Ok(Some(group));
        }
        let request = DescribeGroupsRequest { groups: vec![id.into()].into(), ..Default::default() };
        match if_present(self.call_group(id, i16::MAX, &request, read_classic_group).await)? {
            Some(group) => Ok(Some(group)),
            None => Box::pin(self.share_or_streams_group(id)).await,
        }
    }

    /// Returns why a group of any type last rebalanced. Returns `None` if it has not rebalanced under its current
    /// coordinator, if that is Apache Kafka, or if this client may not describe all of the group's topics.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn last_rebalance(&mut self, id: &str) -> Result<Option<LastRebalance>, ClientError> {
        let groups = vec![id.into()].into();
        let request = DescribeGroupsRequest { groups, only_last_rebalance: true, ..Default::default() };
        self.call_group(id, i16::MAX, &request, read_last_rebalance).await
    }

    /// Returns all committed offsets of a group.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn group_offsets(&mut self, id: &str) -> Result<Offsets, ClientError> {
        self.call_group(id, offsets::FETCH_VERSION, &offsets::fetch_all(id), offsets::read_fetched).await
    }

    /// Sets committed offsets of a group that has no members. Creates the group if necessary.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `UnknownMemberId` when the group has members.
    pub async fn set_group_offsets(&mut self, id: &str, new: &Offsets) -> Result<(), ClientError> {
        let outsider = Membership::outside(id);
        self.call_group(id, offsets::COMMIT_VERSION, &offsets::commit(&outsider, new), offsets::read_committed).await
    }

    /// Like [`Admin::group_offsets`], with each offset's metadata.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn group_commits(&mut self, id: &str) -> Result<Commits, ClientError> {
        self.call_group(id, offsets::FETCH_VERSION, &offsets::fetch_all(id), offsets::read_commits).await
    }

    /// Like [`Admin::group_commits`], for many groups. Once their coordinators are known, each coordinator takes one round
    /// trip for a hundred groups.
    ///
    /// # Errors
    /// The first retriable error that outlasts the timeout. Any other error is the result of its group.
    pub async fn commits_of_groups(&mut self, ids: &[String]) -> Result<Answers<Commits>, ClientError> {
        self.fetch_commits(ids, false).await
    }

    pub(super) async fn fetch_commits(
        &mut self,
        ids: &[String],
        require_stable: bool,
    ) -> Result<Answers<Commits>, ClientError> {
        let request = |id: &str| OffsetFetchRequest { require_stable, ..offsets::fetch_all(id) };
        let requests = ids.iter().map(|id| (Key::Group(id.clone()), request(id))).collect();
        let pipelined = self
            .coordinators
            .try_all(offsets::FETCH_VERSION, requests, |socket, asked| offsets::commits_in(&socket.answer(asked)?));
        let (mut found, mut answers) = (pipelined.await, Answers::new());
        for id in ids {
            let commits = match found.remove(&Key::Group(id.clone())) {
                Some(commits) => Ok(Ok(commits)),
                None => self.call_group(id, offsets::FETCH_VERSION, &request(id), read_unless_unstable).await,
            };
            match commits {
                Err(error) if error.is_retriable() => return Err(error),
                settled => answers.insert(id.clone(), settled.flatten()),
            };
        }
        Ok(answers)
    }

    /// Like [`Admin::set_group_offsets`], with each offset's metadata.
    ///
    /// # Errors
    /// See [`Admin::set_group_offsets`].
    pub async fn set_group_commits(&mut self, id: &str, new: &Commits) -> Result<(), ClientError> {
        let request = offsets::commit_each(&Membership::outside(id), new, |commit| commit);
        self.call_group(id, offsets::COMMIT_VERSION, &request, offsets::read_committed).await
    }

    /// Deletes a group's offsets for these partitions.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with `GroupSubscribedToTopic` while a member reads one of the topics.
    pub async fn delete_group_offsets(
        &mut self,
        id: &str,
        partitions: &BTreeSet<PartitionName>,
    ) -> Result<(), ClientError> {
        let topics = numbers_by_topic(partitions).into_iter().map(|(topic, numbers)| {
            let partitions =
                numbers.into_iter().map(|partition_index| OffsetDeleteRequestPartition { partition_index });
            OffsetDeleteRequestTopic { name: topic.into(), partitions: partitions.collect() }
        });
        let request = OffsetDeleteRequest { group_id: id.into(), topics: topics.collect() };
        let deleted = self.call_group(id, i16::MAX, &request, |answer| {
            let response: OffsetDeleteResponse<'_> = answer.read()?;
            check("OffsetDelete", response.error_code, None)?;
            for topic in &response.topics {
                topic.partitions.iter().try_for_each(|partition| check("OffsetDelete", partition.error_code, None))?;
            }
            Ok(())
        });
        deleted.await
    }

    /// Deletes a group with its offsets.
    ///
    /// # Errors
    /// [`ClientError::Refused`] with a code such as `NonEmptyGroup` or `GroupIdNotFound`.
    pub async fn delete_group(&mut self, id: &str) -> Result<(), ClientError> {
        let request = DeleteGroupsRequest { groups_names: vec![id.into()].into() };
        let deleted = self.call_group(id, i16::MAX, &request, |answer| {
            let response: DeleteGroupsResponse<'_> = answer.read()?;
            response
                .results
                .iter()
                .try_for_each(|one| check("DeleteGroups", one.error_code, one.error_message.as_deref()))
        });
        deleted.await
    }

    pub(super) async fn call_group<'a, Request: Message<'a>, T>(
        &mut self,
        id: &str,
        version_max: i16,
        request: &Request,
        read: impl Fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        self.coordinators.call(&self.leaders, (&Key::Group(id.to_owned()), version_max), request, read).await
    }
}

/// Returns `UnstableOffsetCommit` as the inner error, which is not retried: a transaction may stay open for minutes.
fn read_unless_unstable(answer: &Answer<'_>) -> Result<Result<Commits, ClientError>, ClientError> {
    match offsets::read_commits(answer) {
        Err(error) if error.code() == Some(ErrorCode::UnstableOffsetCommit) => Ok(Err(error)),
        read => read.map(Ok),
    }
}

fn read_consumer_group(answer: &Answer<'_>) -> Result<Group, ClientError> {
    let response: ConsumerGroupDescribeResponse<'_> = answer.read()?;
    let group = response.groups.iter().next().ok_or_else(|| unanswered("ConsumerGroupDescribe"))?;
    check("ConsumerGroupDescribe", group.error_code, group.error_message.as_deref())?;
    let members = group.members.iter().map(|member| {
        let mut partitions = BTreeSet::new();
        for topic in &member.assignment.topic_partitions {
            partitions.extend(topic.partitions.iter().map(|number| (topic.topic_name.to_string(), number)));
        }
        GroupMember {
            id: member.member_id.into(),
            instance_id: member.instance_id.map(Into::into),
            client_id: member.client_id.into(),
            host: member.client_host.into(),
            partitions,
        }
    });
    let members = members.collect();
    Ok(Group { kind: "consumer", state: group.group_state.into(), assignor: group.assignor_name.into(), members })
}

fn read_last_rebalance(answer: &Answer<'_>) -> Result<Option<LastRebalance>, ClientError> {
    let response: DescribeGroupsResponse<'_> = answer.read()?;
    let group = response.groups.iter().next().ok_or_else(|| unanswered("DescribeGroups"))?;
    // Apache Kafka answers an ordinary DescribeGroups, which finds only classic groups.
    if group.error_code != ErrorCode::GroupIdNotFound.code() {
        check("DescribeGroups", group.error_code, group.error_message.as_deref())?;
    }
    let last = LastRebalance { at: Timestamp(group.rebalance_time_ms), reason: group.rebalance_reason.into() };
    Ok(Some(last).filter(|last| !last.reason.is_empty()))
}

fn read_classic_group(answer: &Answer<'_>) -> Result<Group, ClientError> {
    let response: DescribeGroupsResponse<'_> = answer.read()?;
    let group = response.groups.iter().next().ok_or_else(|| unanswered("DescribeGroups"))?;
    check("DescribeGroups", group.error_code, group.error_message.as_deref())?;
    // The assignments of other protocol types, such as that of Kafka Connect, are not partitions.
    let has_partitions = group.protocol_type == range::PROTOCOL_TYPE;
    let members = group.members.iter().map(|member| {
        let assigned = has_partitions.then(|| range::read_assignment(&member.member_assignment).ok());
        GroupMember {
            partitions: assigned.flatten().unwrap_or_default(),
            id: member.member_id.into(),
            instance_id: member.group_instance_id.map(Into::into),
            client_id: member.client_id.into(),
            host: member.client_host.into(),
        }
    });
    let members = members.collect();
    Ok(Group { kind: "classic", state: group.group_state.into(), assignor: group.protocol_data.into(), members })
}

//! The requests of a share group's members to the leaders of its partitions (KIP-932).
//!
//! Both need Read on the group and on each topic, belong to a share session, and can carry acknowledgements.

pub(crate) mod acknowledge;
pub(crate) mod fetch;

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_delivery::sessions::{Member, Place};
use ottla_delivery::{AcknowledgeError, Acknowledgements};
use ottla_metadata::decide::Refusal;
use ottla_metadata::image::features::SHARE_VERSION;
use ottla_replicas::counts::TopicCount;
use ottla_stand_ins::choice;
use ottla_vocabulary::{LeaderEpoch, NodeId, TopicId};
use ottla_wire::{Array, Budget, ErrorCode};

use crate::call::topics::{self, Reached};
use crate::call::{Apis, Context, Failure, Operation, Resource, routing};

/// Kafka's limit for the length of a member id.
const MEMBER_CHARS_MAX: usize = 36;

/// Checks the ids in a request, and the right to use the group.
fn member(context: &Context<'_>, group: Option<&str>, id: Option<&str>) -> Result<Member, Refusal> {
    if context.view.image.features.level(SHARE_VERSION) == 0 {
        return Err(Refusal::new(
            ErrorCode::UnsupportedVersion,
            "Share groups are disabled, because share.version is 0.",
        ));
    }
    let group = group.ok_or(Refusal::new(ErrorCode::InvalidRequest, "GroupId must not be null."))?;
    if !context.allows(Operation::Read, Resource::Group(group)) {
        return Err(Refusal::silent(ErrorCode::GroupAuthorizationFailed));
    }
    let id = id.unwrap_or_default();
    match id.chars().count() {
        1..=MEMBER_CHARS_MAX => Ok(Member { group: group.into(), id: id.into() }),
        count => {
            let message = format!("MemberId must have 1 to {MEMBER_CHARS_MAX} characters; got {count}.");
            Err(Refusal::new(ErrorCode::InvalidRequest, message))
        }
    }
}

/// The topics of a request, each authorized once.
struct Rights(BTreeMap<TopicId, Result<(), ErrorCode>>);

impl Rights {
    /// Authorizes all topics, which must happen before the session moves to its next epoch.
    fn check(context: &Context<'_>, ids: impl IntoIterator<Item = TopicId>) -> Result<Rights, Failure> {
        let mut rights = BTreeMap::new();
        for id in ids {
            rights.entry(id).or_insert_with(|| topics::of_id(context, Operation::Read, id).map(drop));
        }
        context.ensure_decided()?;
        Ok(Rights(rights))
    }

    /// Checks that a partition exists and may be read.
    fn resolve(&self, context: &Context<'_>, (topic, index): Place) -> Result<(), ErrorCode> {
        self.0.get(&topic).copied().unwrap_or(Err(ErrorCode::UnknownTopicId))?;
        context.view.image.topics.partition(topic, index).map(drop).ok_or(ErrorCode::UnknownTopicOrPartition)
    }
}

/// The partitions that a request names, with their acknowledgements.
#[derive(Default)]
struct Named(BTreeMap<Place, Result<Acknowledgements, AcknowledgeError>>);

/// The result of the acknowledgements of each named partition.
type Acknowledged = BTreeMap<Place, Result<(), Refusal>>;

impl Named {
    /// Adds a partition. Each batch is a first offset, a last offset and acknowledge types.
    fn add<'a>(
        &mut self,
        place: Place,
        batches: impl Iterator<Item = (i64, i64, Array<'a, i8>)>,
        may_renew: bool,
        budget: &mut Budget,
    ) -> Result<(), Failure> {
        let entry = self.0.entry(place).or_insert_with(|| Ok(Acknowledgements::default()));
        for (first, last, types) in batches {
            let Ok(acknowledgements) = entry else { break };
            let types: Vec<i8> = types.iter().collect();
            budget.charge::<[i64; 3]>(types.chunk_by(i8::eq).count())?;
            if let Err(error) = acknowledgements.push(first, last, &types, may_renew) {
                *entry = Err(error);
            }
        }
        Ok(())
    }

    fn has_acknowledgements(&self) -> bool {
        self.0.values().any(|named| !named.as_ref().is_ok_and(Acknowledgements::is_empty))
    }

    fn topics(&self) -> impl Iterator<Item = TopicId> {
        self.0.keys().map(|(topic, _)| *topic)
    }

    /// Applies the acknowledgements at once. The returned future completes when they are durable.
    fn apply(
        self,
        apis: &Apis,
        context: &Context<'_>,
        member: &Member,
        rights: &Rights,
    ) -> impl Future<Output = Acknowledged> + Send + use<> {
        let (mut results, mut saves) = (Acknowledged::new(), Vec::new());
        let mut tried: Vec<Place> = Vec::new();
        for (place, named) in self.0 {
            let applied = named.map_err(|error| Refusal::new(error.code(), error.to_string())).and_then(|named| {
                rights.resolve(context, place).map_err(Refusal::silent)?;
                if !named.is_empty() {
                    tried.push(place);
                    saves.push((place, apis.node.queues.acknowledge(member, place, &named)?));
                }
                Ok(())
            });
            results.insert(place, applied);
        }
        let replicas = Arc::clone(&apis.node.replicas);
        replicas.count_topics(TopicCount::Acknowledgements, tried.iter().copied());
        async move {
            for (place, saved) in saves {
                results.insert(place, saved.await);
            }
            let failed = tried.into_iter().filter(|place| results[place].is_err());
            replicas.count_topics(TopicCount::FailedAcknowledgements, failed);
            results
        }
    }
}

/// The leaders that a response points to.
#[derive(Default)]
struct Leaders<'a>(BTreeMap<NodeId, Reached<'a>>);

impl<'a> Leaders<'a> {
    /// Returns the id and the epoch of a partition's leader if the client asked the wrong broker. Returns the fields'
    /// defaults otherwise.
    fn redirect(&mut self, context: &Context<'a>, (topic, index): Place, codes: &[i16]) -> (i32, i32) {
        if !codes.contains(&ErrorCode::NotLeaderOrFollower.code()) {
            return (0, 0);
        }
        // A routed client knows a stand-in for the current epoch, and follows only a hint with a higher one. It then ignores
        // the Metadata of brokers that still name the stand-in. No request of a share group carries the epoch back.
        let image = context.view.image;
        let has_stand_in = routing::is_routed(context)
            && image.topics.get(topic).is_some_and(|topic| choice::is_diskless(image, topic));
        let found = image.topics.partition(topic, index).and_then(|partition| {
            let endpoint = topics::endpoint(context, partition.leader?)?;
            self.0.insert(endpoint.node, endpoint);
            Some((endpoint.node.0, partition.leader_epoch.0.saturating_add(has_stand_in.into())))
        });
        found.unwrap_or((NodeId::NONE.0, LeaderEpoch::NONE.0))
    }
}

/// Returns the value of the field `acquisition_lock_timeout_ms`.
fn lock_millis(apis: &Apis, member: &Member) -> i32 {
    apis.node.queues.rules(&member.group).lock_duration.as_millis() as i32
}

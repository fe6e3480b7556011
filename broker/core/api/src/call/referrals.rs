//! A stand-in refers to the leader what only the leader can answer. It has authorized the client, and asks in its own
//! name, with one request for each leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_metadata::Image;
use ottla_peers::{PeerAnswer, PeerError};
use ottla_stand_ins::StandIns;
use ottla_vocabulary::{Duration, NodeId, PartitionIndex, TopicId};
use ottla_waiting::{BoxFuture, MaybeReady, all};
use ottla_wire::{ErrorCode, Message};

use super::answer::Answered;
use super::apis::Apis;
use super::context::Context;
use super::work::{AnswerOf, Job, PartitionWork, TopicWork, later};

/// How an API asks a leader.
pub(crate) trait Referral {
    /// The input for one partition.
    type Question: Clone;
    /// Its result.
    type Outcome: Send + 'static;
    type Request: Message<'static> + Send + Sync + 'static;

    fn request(&self, topics: Vec<TopicWork<'static, Self::Question>>) -> Self::Request;

    /// Reads the results, which our brokers list in the order of the request.
    fn read(answer: &PeerAnswer) -> Result<Vec<Self::Outcome>, PeerError>;
}

/// The questions of one request, by their leader.
pub(crate) struct Referrals<'a, Q> {
    stand_ins: Option<&'a Arc<StandIns>>,
    image: &'a Image,
    timeout: Duration,
    by_leader: BTreeMap<NodeId, (Vec<usize>, Vec<TopicWork<'static, Q>>)>,
}

impl<'a, Q: Clone> Referrals<'a, Q> {
    pub(crate) fn new(apis: &'a Apis, context: &Context<'a>) -> Referrals<'a, Q> {
        let (image, timeout) = (context.view.image, context.view.config.network.request_timeout);
        Referrals { stand_ins: apis.stand_ins(context), image, timeout, by_leader: BTreeMap::new() }
    }

    /// Adds a question if this broker stands in for its partition, and returns whether it does. `place` comes back with
    /// the outcome.
    pub(crate) fn add(&mut self, place: usize, id: TopicId, index: PartitionIndex, question: &Q) -> bool {
        let Some(leader) = self.stand_ins.and_then(|all| all.leader_if_standing_in(self.image, id, index)) else {
            return false;
        };
        let Some(topic) = self.image.topics.get(id) else { return false };
        let (places, topics) = self.by_leader.entry(leader).or_default();
        let work = PartitionWork { index, work: question.clone() };
        match topics.last_mut() {
            Some(last) if last.id == id => last.partitions.push(work),
            _ => topics.push(TopicWork { name: topic.name.as_str().to_owned().into(), id, partitions: vec![work] }),
        }
        places.push(place);
        true
    }

    /// Asks the leaders, unless there is no question. The places of a leader that does not answer get no outcome.
    pub(crate) fn ask<R: Referral<Question = Q>>(self, referral: &R) -> Option<BoxFuture<BTreeMap<usize, R::Outcome>>> {
        let stand_ins = self.stand_ins.filter(|_| !self.by_leader.is_empty())?;
        let (timeout, read): (_, fn(&PeerAnswer) -> _) = (self.timeout, R::read);
        let asking = self.by_leader.into_iter().map(|(leader, (places, topics))| -> BoxFuture<Vec<_>> {
            let (stand_ins, request) = (Arc::clone(stand_ins), referral.request(topics));
            Box::pin(async move {
                let outcomes = stand_ins.ask(leader, &request, timeout).await.and_then(|answer| read(&answer));
                let outcomes =
                    outcomes.inspect_err(|error| tracing::debug!(leader = leader.0, "ask the leader: {error}"));
                let outcomes = outcomes.ok().filter(|outcomes| outcomes.len() == places.len());
                places.into_iter().zip(outcomes.unwrap_or_default()).collect()
            })
        });
        let asking = all(asking.collect());
        Some(Box::pin(async { asking.await.into_iter().flatten().collect() }))
    }
}

impl Apis {
    /// Runs each partition's job here, or at the leader for which this broker stands in, and answers with all results.
    pub(crate) fn run_on_leaders<U: Send + 'static, R: Referral<Outcome = Job<U>>>(
        self: &Arc<Self>,
        context: &Context<'_>,
        topics: Vec<TopicWork<'_, Job<R::Question>>>,
        referral: &R,
        run_here: impl Fn(TopicId, PartitionIndex, R::Question) -> MaybeReady<Job<U>>,
        answer: impl AnswerOf<Job<U>>,
    ) -> Answered {
        let (mut referrals, mut count) = (Referrals::new(self, context), 0);
        let mut run = |id, index, job: Job<R::Question>| {
            count += 1;
            match job {
                Ok(job) if !referrals.add(count - 1, id, index, &job) => run_here(id, index, job),
                // This stays if the leader does not answer.
                Ok(_) => MaybeReady::Now(Err(ErrorCode::NotLeaderOrFollower)),
                Err(code) => MaybeReady::Now(Err(code)),
            }
        };
        let results = topics.into_iter().map(|topic| topic.map(&mut run)).collect();
        let Some(referred) = referrals.ask(referral) else { return self.answer_partitions(context, results, answer) };
        let results = later(results);
        let merged = async {
            let (mut results, mut referred) = (results.await, referred.await);
            for (place, partition) in results.iter_mut().flat_map(|topic| &mut topic.partitions).enumerate() {
                if let Some(outcome) = referred.remove(&place) {
                    partition.work = outcome;
                }
            }
            results
        };
        Ok(self.answer_later(context, merged, answer))
    }
}

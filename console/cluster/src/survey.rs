//! One round of observing: it reads a cluster with the console's own credentials, and returns the next [`Image`].
//!
//! `ottla status` runs the same round. The small facts come from `ottla-observer`. Those that grow with the cluster are read
//! here, straight from the responses into the image, with one request for each broker. A request that fails leaves a gap and
//! the earlier figures; only a cluster that tells neither its brokers nor its topics fails the round.
//!
//! Reading order: `brokers`, `topics`, `groups`, `lag`, `directories`, `samples`.

pub(crate) mod brokers;
mod directories;
mod groups;
mod lag;
mod samples;
mod topics;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ottla_advice::cluster::{Certificate, Skew};
use ottla_advice::zones::{BrokerSettings, has_zones};
use ottla_advice::{ClusterFacts, Gap, Observed, Seen};
use ottla_client::{ClientError, Settings};
use ottla_observer::{Observer, gap};
use ottla_vocabulary::{NodeId, Timestamp};
use parking_lot::Mutex;
use tokio::time::Instant;

use self::brokers::Brokers;
pub(crate) use self::samples::{MARKERS_MAX, Samples, choose};
use crate::image::{Broker, Image};
use crate::{Cluster, Connection, Operation};

/// The timeout of each request. A broker that hangs costs a round this much once.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The time between two readings of what rarely changes: settings, certificates and the balance.
const RARELY: Duration = Duration::from_secs(30);

/// The time until such a reading is repeated if it has failed, so that its gap does not outlast the cause for long.
const RETRY: Duration = Duration::from_secs(5);

/// The most replicas for which the balance is assessed. Beyond it, the planner would need more memory than the console has.
const BALANCE_REPLICAS_MAX: usize = 10_000;

/// The topics in one request for settings, which keeps its response near 300 KiB.
const SETTINGS_AT_ONCE: usize = 1000;

/// The seconds over which rates are averaged: two commits of a consumer with default settings.
const RATE_SECONDS: f64 = 10.0;

/// The state that is kept from round to round, besides the image.
#[derive(Default)]
pub(crate) struct Survey {
    /// True for `ottla status`, which runs once and has the memory to read everything.
    pub(crate) is_thorough: bool,
    link: Option<Link>,
    waits: lag::Waits,
    rare: Rare,
    sampled: Option<Instant>,
    /// The groups whose small lag was last checked for transaction markers.
    examined: BTreeSet<Arc<str>>,
}

/// The connections to the cluster.
struct Link {
    connection: Arc<Connection>,
    brokers: Brokers,
    observer: Observer,
}

/// The facts that are not read in every round.
#[derive(Default)]
struct Rare {
    next: Option<Instant>,
    certificates: Vec<Seen<Certificate>>,
    skew: Observed<Skew>,
    broker_settings: Option<BrokerSettings>,
    gaps: Vec<Gap>,
}

impl Survey {
    /// Returns the image that follows `before`. `pause` is the time between rounds, which limits the useful precision.
    pub(crate) async fn round(
        &mut self,
        cluster: &Cluster,
        before: &Image,
        pause: Duration,
        has_changed: bool,
    ) -> Result<Image, ClientError> {
        let reading = Box::pin(self.read_brokers(cluster, before, pause, has_changed));
        let services = cluster.services();
        let (image, services) = tokio::join!(reading, Box::pin(services.inspect()));
        let mut image = image?;
        (image.facts.services, image.examined) = (services, self.examined.clone());
        if let (Some(last), Some(gap)) = (before.facts.quorum.last(), image.facts.quorum.gap()) {
            image.facts.quorum = Observed::Stale(last.clone(), gap.clone());
        }
        if let Some(objects) = cluster.platform().map(|platform| platform.facts()) {
            image.facts.operator = objects.operator();
            image.facts.gaps.extend(objects.gaps.first().map(|error| gap("Kubernetes", error)));
            image.facts.gaps.extend(objects.unlisted_workers().next().map(|reason| gap("some workers", reason)));
        }
        Ok(image)
    }

    async fn read_brokers(
        &mut self,
        cluster: &Cluster,
        before: &Image,
        pause: Duration,
        has_changed: bool,
    ) -> Result<Image, ClientError> {
        let (link, facts) = Box::pin(Link::resume(self.link.take(), cluster)).await?;
        let Link { brokers, observer, .. } = self.link.insert(link);
        let mut image = Image { facts, ..Image::default() };
        let has_controller = image.facts.quorum.known().is_some();
        // Asking before and after catches the moves that begin or end in between.
        image.reassignments = observer.moves(has_controller).await.unwrap_or_default();
        Box::pin(topics::read(brokers, before, &mut image)).await?;
        match observer.moves(has_controller).await {
            Ok(moves) => image.reassignments.extend(moves),
            Err(error) => image.facts.gaps.push(gap("the reassignments", error)),
        }
        let registered = image.facts.brokers.known().into_iter().flat_map(|brokers| &brokers.value);
        image.brokers = Vec::from_iter(registered.map(|(id, one)| Broker {
            id: *id,
            address: brokers.address(*id),
            rack: one.rack.clone(),
            is_fenced: one.is_fenced,
        }));
        // The commits come first, so that none is beyond the end that is read later.
        Box::pin(groups::read(brokers, before, &mut image)).await;
        Box::pin(topics::read_offsets(brokers, before, &mut image)).await;
        Box::pin(self.waits.measure(brokers, before, &mut image, pause)).await;
        Box::pin(directories::read(brokers, before, &mut image, self.is_thorough)).await;
        let answering = brokers.end_round(&mut image.facts);
        if self.is_thorough {
            image.facts.slow_requests = Box::pin(observer.slow_requests(&answering)).await;
        }
        let is_due = self.rare.next.is_none_or(|next| next <= Instant::now());
        Box::pin(read_settings(observer, &mut image, is_due || has_changed)).await;
        Box::pin(self.rare.add_to(&mut image, is_due.then_some(observer), &answering, self.is_thorough)).await;
        let has_new_topic = image.topics.iter().any(|topic| before.topic(&topic.name).is_none());
        let has_new_group = image.groups.iter().any(|group| before.group(&group.id).is_none());
        image.names_version = before.names_version + u64::from(has_new_topic || has_new_group || has_changed);
        Ok(image)
    }

    /// Samples the groups that are most behind, so that their pages can name the cause at once.
    pub(crate) async fn sample_groups(&mut self, image: &Image, samples: &Mutex<Samples>) {
        let is_due = self.sampled.is_none_or(|at| samples::PAUSE <= at.elapsed());
        let Some(link) = self.link.as_mut().filter(|_| is_due) else { return };
        self.sampled = Some(Instant::now());
        let chosen = choose(image);
        self.examined.retain(|id| chosen.iter().any(|one| one.0 == *id));
        for (id, may_be_markers) in chosen {
            let sample = if may_be_markers {
                let facts = Box::pin(link.observer.observe_group(&id)).await.ok().flatten();
                self.examined.extend(facts.iter().filter(|facts| facts.gaps.is_empty()).map(|_| Arc::clone(&id)));
                facts.inspect(|facts| self.waits.note_markers(facts)).map(|facts| facts.latest)
            } else {
                Box::pin(link.observer.sample(&id, &mut Vec::new())).await.ok().flatten()
            };
            if let Some(sample) = sample {
                samples.lock().add(&id, &sample);
            }
        }
    }
}

impl Link {
    /// Reads the nodes with the connections of the last round, or with new ones if that fails.
    async fn resume(kept: Option<Link>, cluster: &Cluster) -> Result<(Link, ClusterFacts), ClientError> {
        let connection = cluster.connection();
        if let Some(mut link) = kept.filter(|link| Arc::ptr_eq(&link.connection, &connection))
            && let Ok(nodes) = link.observer.observe_nodes().await
        {
            return Ok((link, nodes));
        }
        // The first request to each broker also waits for its tunnel.
        let timeout = if connection.settings.resolver.is_some() { 2 * TIMEOUT } else { TIMEOUT };
        let settings = Settings { timeout, ..connection.settings.clone() };
        let mut brokers = Brokers::new(&[connection.bootstrap.clone(), cluster.addresses()].concat(), settings.clone());
        // This passes over brokers that hang, which the observer's single connection would try first again and again.
        let answering = brokers.discover().await?;
        let mut observer = Observer::connect(&answering, settings).await?;
        let nodes = observer.observe_nodes().await?;
        Ok((Link { connection, brokers, observer }, nodes))
    }
}

impl Rare {
    /// Adds these facts to an image. With an observer, it first reads them again.
    async fn add_to(
        &mut self,
        image: &mut Image,
        observer: Option<&mut Observer>,
        answering: &BTreeSet<NodeId>,
        is_thorough: bool,
    ) {
        let replicas: usize = image.directories.iter().map(|directory| directory.replicas).sum();
        // The load is uneven during any outage, and moving replicas is not the remedy then.
        let is_whole = !image.facts.lacks_controller && image.brokers.len() == answering.len();
        let has_balance =
            is_whole && 1 < answering.len() && 0 < replicas && (is_thorough || replicas <= BALANCE_REPLICAS_MAX);
        if let Some(observer) = observer {
            let mut gaps = Vec::new();
            let certificates = observer.certificates(answering, &mut gaps).await;
            let skew = if has_balance { observer.skew().await } else { Observed::default() };
            let needs_settings = has_zones(&image.facts) && image.operations.contains(Operation::DescribeConfigs);
            let broker_settings = if needs_settings { observer.broker_settings(answering).await } else { None };
            let next = Some(Instant::now() + if gaps.is_empty() && skew.gap().is_none() { RARELY } else { RETRY });
            *self = Rare { next, certificates, skew, broker_settings, gaps };
        }
        if !has_balance {
            self.skew = Observed::default();
        }
        (image.facts.certificates, image.facts.skew) = (self.certificates.clone(), self.skew.clone());
        image.broker_settings = self.broker_settings;
        image.facts.gaps.extend(self.gaps.iter().cloned());
    }
}

/// Reads the settings of all topics, or only of those that have none yet.
async fn read_settings(observer: &mut Observer, image: &mut Image, is_all: bool) {
    if image.topics.iter().any(|topic| !topic.operations.contains(Operation::DescribeConfigs)) {
        image.facts.gaps.push(gap("the settings of some topics", "the right DescribeConfigs is missing"));
    }
    for topics in image.topics.chunks_mut(SETTINGS_AT_ONCE) {
        let allowed = topics.iter().filter(|topic| topic.operations.contains(Operation::DescribeConfigs));
        let names: Vec<&str> = allowed.filter(|one| is_all || one.settings.is_none()).map(|one| &*one.name).collect();
        if names.is_empty() {
            continue;
        }
        let read = match observer.topic_settings(&names).await {
            Ok(read) => read,
            Err(error) => return image.facts.gaps.push(gap("the settings of topics", error)),
        };
        for topic in topics {
            topic.settings = read.get(&*topic.name).copied().or(topic.settings);
        }
    }
}

/// The time between two images.
#[derive(Clone, Copy)]
struct Interval {
    from: Timestamp,
    until: Timestamp,
}

impl Interval {
    fn between(before: &Image, image: &Image) -> Interval {
        Interval { from: before.as_of, until: image.as_of }
    }

    /// Returns the seconds from a time to the end of the interval.
    fn seconds_since(self, time: Timestamp) -> f64 {
        (self.until.0 - time.0).max(1) as f64 / 1000.0
    }

    /// Updates the average rate of something that has been watched since a time, and has grown by an amount.
    fn rate(self, average: f64, amount: f64, since: Timestamp) -> f64 {
        let seconds = self.seconds_since(self.from);
        // Until the window is full, it is the plain mean.
        let weight = (1.0 - (-seconds / RATE_SECONDS).exp()).max(seconds / self.seconds_since(since)).min(1.0);
        let rate = average + weight * (amount / seconds - average);
        // Otherwise a topic that is no longer written to would approach zero for ever.
        if amount == 0.0 && rate < 0.01 { 0.0 } else { rate }
    }
}

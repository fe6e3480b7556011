//! One pass of a cluster's balancer: observes the brokers, has `ottla-balancing` decide, and carries out the result.
//!
//! The operator and `ottla up` differ only in their [`Store`]. The state of a job is stored before the brokers are asked
//! for anything, so a pass may be interrupted at any point.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use ottla_balance::{Request, Step};
use ottla_balancing::automatic::{self, Outcome, Purpose};
use ottla_balancing::{Cluster, Entries, Event, Gauges, Inputs, Memory, Observed, Pass, Update};
use ottla_client::Admin;
use ottla_crds::raw::KafkaRebalance;
use ottla_model::Object;
use ottla_model::names::Keys;
use ottla_model::view::Meta;
use ottla_plan::cruise_control::Emptied;
use ottla_plan::{cruise_control, upkeep};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use crate::balancing::{self, Observation, emptied, throttle};

/// The shortest and the longest delay between the passes of a job. In between, it is a multiple of the time that a pass
/// takes, so that a large cluster is not kept busy describing itself.
const BUSY_DELAY_MIN: Duration = Duration::from_millis(500);
const BUSY_DELAY_MAX: Duration = Duration::from_secs(10);
const BUSY_DELAY_FACTOR: u32 = 10;
/// The delay before a pass that already has work. It bounds the damage if the API server alters what is written.
const AT_ONCE: Duration = Duration::from_millis(100);
/// The shortest delay while a rebalance waits for something.
const WHILE_WAITING: Duration = Duration::from_secs(2);

/// Where a cluster's KafkaRebalances and ConfigMaps are kept.
pub trait Store {
    /// Why a read or a write has failed.
    type Error;

    /// Returns the KafkaRebalances of the cluster's namespace. They must show all earlier writes.
    fn rebalances(&mut self) -> impl Future<Output = Result<Vec<KafkaRebalance>, Self::Error>>;

    /// Reads a ConfigMap of that namespace.
    fn config_map(&mut self, name: &str) -> impl Future<Output = Result<Option<Value>, Self::Error>>;

    /// Makes a change durable.
    fn write(&mut self, write: Write<'_>) -> impl Future<Output = Result<(), Self::Error>>;
}

/// A change to a [`Store`].
#[derive(Clone, Copy, Debug)]
pub enum Write<'a> {
    /// Creates or replaces a ConfigMap.
    ConfigMap(&'a Object),
    /// Creates a KafkaRebalance.
    Create(&'a KafkaRebalance),
    /// Deletes a KafkaRebalance, together with the operator's finalizer.
    Delete(&'a KafkaRebalance),
    /// Replaces the status of a KafkaRebalance.
    Status(&'a KafkaRebalance, &'a Value),
    /// Removes annotations from a KafkaRebalance, unless their values have changed.
    Answer(&'a KafkaRebalance, &'a Keys),
    /// Publishes an event about a KafkaRebalance, or else about the Kafka resource.
    Event(Option<&'a KafkaRebalance>, &'a Event),
}

/// The values of a balancer's metrics.
#[derive(Clone, Debug, Default)]
pub struct Figures {
    /// The balance, and the running job.
    pub gauges: Gauges,
    /// How long the decisions of the last pass took, if it has observed the cluster.
    pub plan_time: Option<Duration>,
    /// How often each problem has been detected, by whether it could be helped.
    pub detected: BTreeMap<(Purpose, bool), u64>,
    /// Whether healing waits for the end of an outage.
    pub is_outage: bool,
    /// Whether healing has given up for now.
    pub has_given_up: bool,
}

/// The balancer of one cluster.
#[derive(Debug, Default)]
pub struct Balancer {
    /// What it remembers. `None` until that is read, and after a pass that could not store it.
    memories: Option<Memories>,
    /// The connection, which is kept only while a job runs.
    admin: Option<Admin>,
    /// The first error since the brokers last responded. Later ones may differ, and would each rewrite the statuses.
    outage: Option<String>,
    figures: Figures,
}

#[derive(Debug, Default)]
struct Memories {
    jobs: Memory,
    healing: automatic::Memory,
    /// The entries of the ConfigMap of healing, as last read or written.
    stored_healing: Entries,
    /// The ConfigMaps that have been reported as someone else's.
    foreign: BTreeSet<String>,
}

/// The decisions of a pass, with the facts that they were made from.
struct Decided {
    memories: Memories,
    rebalances: Vec<KafkaRebalance>,
    observation: Result<Observation, String>,
    outcome: Option<Outcome>,
    pass: Pass,
    /// The places that new replicas should avoid, if the brokers have another list.
    avoided: Option<Emptied>,
}

impl Balancer {
    /// Returns the values of its metrics.
    pub fn figures(&self) -> &Figures {
        &self.figures
    }

    /// Returns whether the brokers failed to respond when they were last asked.
    pub fn is_unanswered(&self) -> bool {
        self.outage.is_some()
    }

    /// Runs one pass, and returns the longest delay until the next. Brokers that fail are not an error: the statuses
    /// report them.
    ///
    /// # Errors
    /// The first error of the store.
    pub async fn pass<S: Store>(
        &mut self,
        cluster: &Cluster,
        store: &mut S,
        now: fn() -> Timestamp,
    ) -> Result<Duration, S::Error> {
        let mut rebalances = store.rebalances().await?;
        rebalances.retain(|resource| cluster.uses(resource));
        let memories = match self.memories.take() {
            Some(memories) => memories,
            None => read_memories(cluster, store).await?,
        };
        let began = Instant::now();
        let is_asked = memories.jobs.has_job() || rebalances.iter().any(ottla_balancing::is_active);
        let observation = self.observe(cluster, is_asked, memories.jobs.has_job()).await;
        let (observed_at, owned, time) = (Instant::now(), cluster.clone(), now());
        // A plan for a large cluster takes up to a second, which the other controllers must not wait for.
        let deciding = tokio::task::spawn_blocking(move || decide(&owned, rebalances, observation, memories, time));
        let Decided { mut memories, rebalances, observation, outcome, pass, avoided } =
            deciding.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        let (took, plan_time) = (began.elapsed(), observation.is_ok().then(|| observed_at.elapsed()));

        store_memories(cluster, store, &mut memories, &pass).await?;
        self.count(&memories.jobs.gauges, plan_time, outcome.as_ref());
        let has_job = memories.jobs.has_job();
        self.memories = Some(memories);
        let mut refusals = Vec::from_iter(self.avoid(avoided).await);
        if let Ok(observation) = &observation {
            refusals.extend(self.act(cluster, observation, pass.step.as_ref()).await);
        }
        self.admin.take_if(|_| !has_job);
        let outcome = outcome.unwrap_or_default();
        write_all(store, &rebalances, &pass, &outcome, &refusals).await?;

        let has_moves = 0 < self.figures.gauges.moves_in_flight;
        let delay = match () {
            () if pass.has_more || !outcome.create.is_empty() || !outcome.delete.is_empty() => AT_ONCE,
            () if has_moves && observation.is_ok() => (took * BUSY_DELAY_FACTOR).clamp(BUSY_DELAY_MIN, BUSY_DELAY_MAX),
            () if has_job || is_asked => (took * BUSY_DELAY_FACTOR).clamp(WHILE_WAITING, BUSY_DELAY_MAX),
            () => millis(cluster.interval_ms()),
        };
        Ok(outcome.again_at.map_or(delay, |at| delay.min(millis(at.0 - time.0).max(AT_ONCE))))
    }

    /// Observes the cluster, or returns why it does not. `is_asked` says that a rebalance needs the facts.
    async fn observe(&mut self, cluster: &Cluster, is_asked: bool, has_job: bool) -> Result<Observation, String> {
        // Moves in flight are watched and ended whatever the Kafka resource says.
        if let Some(why) = cluster.why_unavailable().filter(|_| !has_job) {
            return Err(why);
        }
        let access = cluster.access.as_ref().filter(|_| is_asked || cluster.needs_watching());
        let access = access.ok_or_else(|| format!("Kafka {} has no brokers to balance", cluster.name))?;
        let observing = async {
            let mut admin = match self.admin.take() {
                Some(admin) => admin,
                None => crate::connect(access).await?,
            };
            let observation = balancing::observe(&mut admin).await?;
            (self.admin, self.outage) = (Some(admin), None);
            Ok(observation)
        };
        let observed = observing.await;
        observed.map_err(|error: ottla_client::ClientError| {
            tracing::debug!(cluster = cluster.name, %error, "failed to observe the replicas");
            self.outage.get_or_insert_with(|| format!("the brokers do not respond: {error}")).clone()
        })
    }

    /// Tells the brokers which places new replicas should avoid. Returns an event if that fails; the next pass retries.
    async fn avoid(&mut self, places: Option<Emptied>) -> Option<Event> {
        let error = emptied::set(self.admin.as_mut()?, &places?).await.err()?;
        let note = format!("setting {} failed, and will be retried: {error}", cruise_control::EMPTIED_LOG_DIRS);
        Some(Event { is_warning: true, reason: "MoveFailed", note })
    }

    /// Carries out a step, or removes a throttle that an earlier job has left. Returns the events about refusals. A
    /// later step notices what has not happened, and retries it.
    async fn act(&mut self, cluster: &Cluster, seen: &Observation, step: Option<&(Step, Option<u64>)>) -> Vec<Event> {
        let Some(admin) = &mut self.admin else { return Vec::new() };
        let done = match step {
            Some((step, rate)) => {
                for one in &step.start {
                    tracing::info!(namespace = cluster.namespace, cluster = cluster.name, "moving {one}");
                }
                balancing::apply(admin, seen, step, *rate).await
            }
            None if seen.has_leftover_throttle() => {
                throttle::clear(admin, throttle::Owner::Balancer).await.map(|()| Vec::new())
            }
            None => Ok(Vec::new()),
        };
        let notes = done.unwrap_or_else(|error| {
            self.admin = None;
            vec![format!("a request to the brokers failed, and will be retried: {error}")]
        });
        let event = |note| Event { is_warning: true, reason: "MoveFailed", note };
        // One event says enough, even if a whole batch was refused.
        notes.into_iter().take(1).map(event).collect()
    }

    fn count(&mut self, gauges: &Gauges, plan_time: Option<Duration>, outcome: Option<&Outcome>) {
        let figures = &mut self.figures;
        (figures.gauges, figures.plan_time) = (gauges.clone(), plan_time);
        if let Some(outcome) = outcome {
            outcome.detected.iter().for_each(|problem| *figures.detected.entry(*problem).or_default() += 1);
            (figures.is_outage, figures.has_given_up) = (outcome.is_outage, outcome.has_given_up);
        }
    }
}

async fn read_memories<S: Store>(cluster: &Cluster, store: &mut S) -> Result<Memories, S::Error> {
    let [mut jobs, mut healing] = [None, None];
    // A cluster that never had more than one place for replicas costs no request.
    if cluster.needs_watching() {
        jobs = store.config_map(&cruise_control::config_map(&cluster.name)).await?;
        healing = store.config_map(&upkeep::config_map(&cluster.name)).await?;
    }
    // An earlier cluster of the same name may have left them.
    let [jobs, healing] = [jobs, healing].map(|map| map.filter(|map| Meta::of(map).is_owned_by(&cluster.owner.uid)));
    let healing = automatic::Memory::read(healing.as_ref());
    Ok(Memories {
        jobs: Memory::read(jobs.as_ref()),
        stored_healing: healing.data(),
        healing,
        foreign: BTreeSet::new(),
    })
}

fn decide(
    cluster: &Cluster,
    rebalances: Vec<KafkaRebalance>,
    mut observation: Result<Observation, String>,
    mut memories: Memories,
    now: Timestamp,
) -> Decided {
    if let Ok(observation) = &mut observation {
        cluster.complete(&rebalances, &mut observation.world);
    }
    let outcome = cluster.upkeep.as_ref().zip(observation.as_ref().ok()).map(|(upkeep, Observation { world, .. })| {
        let defaults: &Request = &cluster.default_request(world);
        let (rests, spent_bytes) = (memories.jobs.rests(), memories.jobs.spent_bytes(now));
        let inputs = automatic::Inputs { upkeep, world, defaults, rebalances: &rebalances, rests, spent_bytes, now };
        automatic::decide(&inputs, &mut memories.healing)
    });
    // A resource that is about to be deleted starts no more moves.
    let is_kept =
        |one: &&KafkaRebalance| !outcome.iter().flat_map(|outcome| &outcome.delete).any(|name| name == one.name());
    let kept: Vec<KafkaRebalance> = rebalances.iter().filter(is_kept).cloned().collect();
    let observed = observation.as_ref().map(|seen| Observed { world: &seen.world, signals: seen.signals() });
    let inputs = Inputs { cluster, rebalances: &kept, observed: observed.map_err(String::clone), now };
    let pass = ottla_balancing::plan_pass(&inputs, &mut memories.jobs);
    let avoided = observation.as_ref().ok().filter(|_| cluster.upkeep.is_some()).and_then(|seen| {
        let present = seen.emptied.as_ref()?;
        Some(ottla_balancing::decide_emptied(cluster, &kept, &seen.world, present)).filter(|wanted| wanted != present)
    });
    Decided { memories, rebalances, observation, outcome, pass, avoided }
}

async fn store_memories<S: Store>(
    cluster: &Cluster,
    store: &mut S,
    memories: &mut Memories,
    pass: &Pass,
) -> Result<(), S::Error> {
    let healing = memories.healing.data();
    if healing != memories.stored_healing {
        store_memory(cluster, store, upkeep::config_map(&cluster.name), &healing, &mut memories.foreign).await?;
        memories.stored_healing = healing;
    }
    if pass.stores_memory {
        let name = cruise_control::config_map(&cluster.name);
        store_memory(cluster, store, name, &memories.jobs.data(), &mut memories.foreign).await?;
    }
    Ok(())
}

/// Writes one of the balancer's ConfigMaps, unless its name is taken. Scale-downs and healing must go on then, so the
/// memory lasts only as long as the process.
async fn store_memory<S: Store>(
    cluster: &Cluster,
    store: &mut S,
    name: String,
    data: &Entries,
    foreign: &mut BTreeSet<String>,
) -> Result<(), S::Error> {
    let is_ours =
        |map: Value| Meta::of(&map).is_owned_by(&cluster.owner.uid) || Meta::of(&map).has_our_labels(&cluster.name);
    if store.config_map(&name).await?.is_none_or(is_ours) {
        return store.write(Write::ConfigMap(&cluster.render_config_map(&name, data))).await;
    }
    let note = format!(
        "ConfigMap {name} belongs to something else, so the status lacks the warnings about balance and healing, and a \
         restart of the operator loses track of moves and grace periods. Give that ConfigMap another name"
    );
    match foreign.insert(name) {
        true => store.write(Write::Event(None, &Event { is_warning: true, reason: "ForeignObject", note })).await,
        false => Ok(()),
    }
}

/// Writes everything except the memories. A resource whose write fails does not hold up the others.
async fn write_all<S: Store>(
    store: &mut S,
    rebalances: &[KafkaRebalance],
    pass: &Pass,
    outcome: &Outcome,
    refusals: &[Event],
) -> Result<(), S::Error> {
    let mut result = Ok(());
    for update in &pass.updates {
        if let Some(resource) = rebalances.iter().find(|resource| resource.name() == update.name) {
            result = result.and(write_update(store, resource, update).await);
        }
    }
    let is_deleted = |resource: &&KafkaRebalance| {
        outcome.delete.iter().any(|name| name == resource.name()) || ottla_balancing::awaits_release(resource)
    };
    let events = outcome.events.iter().chain(&pass.events).chain(refusals).map(|event| Write::Event(None, event));
    let deletions = rebalances.iter().filter(is_deleted).map(Write::Delete);
    let writes: Vec<Write<'_>> = deletions.chain(outcome.create.iter().map(Write::Create)).chain(events).collect();
    for write in writes {
        result = result.and(store.write(write).await);
    }
    result
}

/// Writes the ConfigMap before the status that refers to it, and removes an annotation only after the status shows its
/// effect.
async fn write_update<S: Store>(store: &mut S, resource: &KafkaRebalance, update: &Update) -> Result<(), S::Error> {
    let (mut result, mut status) = (Ok(()), update.status.clone());
    if let Some(changes) = &update.config_map {
        for name in ottla_balancing::config_map_names(resource) {
            let present = store.config_map(&name).await?;
            let wanted = ottla_balancing::render_config_map(resource, &name, present.as_ref(), changes);
            let Some(wanted) = wanted else { continue };
            if !present.is_some_and(|present| is_same(&wanted.body, &present)) {
                // A quota on ConfigMaps must not keep the status from being written.
                result = store.write(Write::ConfigMap(&wanted)).await;
            }
            ottla_balancing::refer_to_config_map(&mut status, &name);
            break;
        }
    }
    if status != *resource.status.json() {
        store.write(Write::Status(resource, &status)).await?;
    }
    if !update.answered.is_empty() {
        store.write(Write::Answer(resource, &update.answered)).await?;
    }
    for event in &update.events {
        store.write(Write::Event(Some(resource), event)).await?;
    }
    result
}

fn is_same(wanted: &Value, present: &Value) -> bool {
    let owners = |body: &Value| body["metadata"]["ownerReferences"].clone();
    wanted["data"] == present["data"] && owners(wanted) == owners(present)
}

fn millis(count: i64) -> Duration {
    Duration::from_millis(u64::try_from(count).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use ottla_crds::raw::Kafka;
    use serde_json::json;

    use super::*;

    /// A store with at most one ConfigMap, which records what is written.
    struct Recorder(Option<Value>, Vec<&'static str>);

    impl Store for Recorder {
        type Error = Infallible;

        async fn rebalances(&mut self) -> Result<Vec<KafkaRebalance>, Infallible> {
            Ok(Vec::new())
        }

        async fn config_map(&mut self, _: &str) -> Result<Option<Value>, Infallible> {
            Ok(self.0.clone())
        }

        async fn write(&mut self, write: Write<'_>) -> Result<(), Infallible> {
            self.1.push(if let Write::Event(_, event) = write { event.reason } else { "written" });
            Ok(())
        }
    }

    /// A store in which the ConfigMap `r` is someone else's. It keeps the last ConfigMap and status that are written.
    #[derive(Default)]
    struct Taken(Option<Object>, Value);

    impl Store for Taken {
        type Error = Infallible;

        async fn rebalances(&mut self) -> Result<Vec<KafkaRebalance>, Infallible> {
            Ok(Vec::new())
        }

        async fn config_map(&mut self, name: &str) -> Result<Option<Value>, Infallible> {
            Ok((name == "r").then(|| json!({"data": {}})))
        }

        async fn write(&mut self, write: Write<'_>) -> Result<(), Infallible> {
            match write {
                Write::ConfigMap(object) => self.0 = Some(object.clone()),
                Write::Status(_, status) => self.1 = status.clone(),
                _ => {}
            }
            Ok(())
        }
    }

    #[tokio::test]
    async fn a_rebalance_whose_name_is_taken_refers_to_a_config_map_of_another_name() {
        let status = |name: &str| {
            let (progress, result) =
                (json!({"rebalanceProgressConfigMap": name}), json!({"afterBeforeLoadConfigMap": name}));
            json!({"progress": progress, "optimizationResult": result})
        };
        let entries = Entries::from([("moves.txt".to_owned(), "none".to_owned())]);
        let (name, answered, events) = ("r".to_owned(), Keys::new(), Vec::new());
        let update = Update { name, config_map: Some((entries, &[])), status: status("r"), answered, events };
        let mut store = Taken::default();
        let Ok(()) = write_update(&mut store, &KafkaRebalance::new("n", "r", json!({})), &update).await;
        let written = store.0.unwrap();
        assert!(written.key.name.starts_with("r-rebalance-") && written.body["data"]["moves.txt"] == "none");
        assert_eq!(store.1, status(&written.key.name));
    }

    #[tokio::test]
    async fn a_config_map_of_someone_else_is_reported_once_and_never_written() {
        let cluster = Cluster::of(&Kafka::new("n", "c", json!({})), &Default::default(), &Default::default());
        let own = cluster.render_config_map("c-balancer", &Entries::new()).body;
        for (present, expected) in [
            (None, &["written", "written"][..]),
            (Some(own), &["written", "written"][..]),
            (Some(json!({"data": {"haproxy.cfg": ""}})), &["ForeignObject"][..]),
        ] {
            let (mut store, mut memories) = (Recorder(present, Vec::new()), Memories::default());
            memories.stored_healing = memories.healing.data();
            for _ in 0..2 {
                let pass = Pass { stores_memory: true, ..Pass::default() };
                let Ok(()) = store_memories(&cluster, &mut store, &mut memories, &pass).await;
            }
            assert_eq!(store.1, expected);
        }
    }
}

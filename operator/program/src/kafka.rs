//! The controller of Kafka resources: observe, plan, apply, report.
//!
//! A reconciliation is triggered by a change of the resource, its pools, its objects or its health, and periodically.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use kube::runtime::controller::{Action, Config, Controller};
use kube::runtime::reflector::{self, ObjectRef, Store};
use ottla_balancing::Cluster;
use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Kind, Part};
use ottla_model::console::Publishing;
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Plan, Question, plan_kafka};

use crate::apply::apply;
use crate::clusters::Link;
use crate::compact::CompactKafka;
use crate::context::{Context, lock, now};
use crate::error::Error;
use crate::health::Monitors;
use crate::metrics::Present;
use crate::observe::Observed;
use crate::owner::{self, Owner, Reference};
use crate::watched::Watched;
use crate::{console, observe, report, wake};

/// The number of clusters that are reconciled at the same time. More of them would only wait for the API server.
pub(crate) const CONCURRENT_MAX: u16 = 8;
/// The requeue delay after a pass with actions, in case no watch event follows.
pub(crate) const AFTER_ACTIONS: Duration = Duration::from_secs(2);
/// The spacing between retries of clusters that found the queue for new keys full. Each retry reads everything from the
/// API server, and if all retried together, most would be turned away again.
const KEY_TURNS_APART: Duration = Duration::from_secs(2);
/// The requeue delay while a plan waits for something, in case no watch event arrives.
const WHILE_WAITING: Duration = Duration::from_secs(10);

/// Reconciles the Kafka resources of one namespace, or of all, until `stop` completes. `woken` yields those whose
/// pools or objects have changed.
pub(crate) async fn run(
    context: Arc<Context>,
    namespace: Option<String>,
    watched: Arc<Watched>,
    woken: BoxStream<'static, Reference>,
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let (client, namespace) = (context.watch_client.clone(), namespace.as_deref());
    let (store, writer) = reflector::store();
    let resources = wake::kafkas(&client, namespace, context.settings.selector.clone(), writer, watched.failures());
    let resources = resources.inspect_ok({
        let context = Arc::clone(&context);
        move |kafka| {
            context.metrics.on_watched(Kind::Kafka, kafka);
            context.dependents.wake(Kind::Kafka, kafka.namespace(), kafka.name());
        }
    });
    context.metrics.count(Kind::Kafka, {
        let store: Store<CompactKafka> = store.clone();
        move || store.state().iter().map(|kafka| Present::of(kafka)).collect()
    });
    context.metrics.count(Kind::KafkaNodePool, {
        let pools = watched.pools.clone();
        move || pools.state().iter().map(|pool| Present::of(pool)).collect()
    });
    let (monitors, outdated) = Monitors::new();
    let controller = Controller::for_stream(resources, store)
        .with_config(Config::default().concurrency(CONCURRENT_MAX))
        .graceful_shutdown_on(stop)
        .reconcile_on(stream::select(woken, outdated).map(|id| ObjectRef::new(&id.name).within(&id.namespace)));
    let kafkas = Arc::new(Kafkas { context, watched, monitors, last_key_turn: Mutex::new(Instant::now()) });
    let results = controller.run(reconcile, |_, _: &Infallible, _| Action::await_change(), Arc::clone(&kafkas));
    wake::drive(results, |namespace, name| {
        let id = owner::reference(Kind::Kafka, namespace, name);
        kafkas.watched.forget(&id);
        kafkas.monitors.follow(&id, None);
        kafkas.context.clusters.forget(namespace, name);
        kafkas.context.balancers.forget(namespace, name);
        kafkas.context.keys.written(namespace, name);
        kafkas.context.metrics.set_expiries(namespace, name, Vec::new());
        tokio::spawn(console::publish(&kafkas.context, Kind::Kafka, namespace, name, &Publishing::Remove));
        kafkas.context.gone(Kind::Kafka, namespace, name);
    })
    .await;
}

struct Kafkas {
    context: Arc<Context>,
    watched: Arc<Watched>,
    monitors: Monitors,
    /// When the last of the clusters that wait for keys will retry.
    last_key_turn: Mutex<Instant>,
}

async fn reconcile(kafka: Arc<CompactKafka>, kafkas: Arc<Kafkas>) -> Result<Action, Infallible> {
    let work = Box::pin(kafkas.work(&kafka));
    Ok(kafkas.context.reconcile(Kind::Kafka, kafka.namespace(), kafka.name(), work).await)
}

impl Kafkas {
    async fn work(&self, kafka: &CompactKafka) -> Result<Action, Error> {
        let context = &self.context;
        let (namespace, name) = (kafka.namespace(), kafka.name());
        let Some((seen, plan)) = self.plan(kafka).await? else {
            self.monitors.follow(&kafka.id(), None);
            context.clusters.forget(namespace, name);
            context.balancers.forget(namespace, name);
            return Ok(Action::await_change());
        };
        self.carry_out(&kafka.id(), seen, plan).await
    }

    /// Applies a plan, and hands its results to the status, the other controllers and the console.
    async fn carry_out(&self, id: &Reference, seen: Observed, mut plan: Plan) -> Result<Action, Error> {
        let Kafkas { context, watched, .. } = self;
        let (namespace, name) = (id.namespace.as_str(), id.name.as_str());
        self.monitors.follow(id, plan.health.take());
        let expiries = ottla_plan::rules::metrics::expiries(name, &seen.world);
        // A pass does not always read the Secrets.
        if !expiries.is_empty() {
            context.metrics.set_expiries(namespace, name, expiries);
        }
        let Some(applied) = apply(context, Owner::from(&seen.kafka), &plan, &seen.world).await? else {
            return Ok(Action::requeue(AFTER_ACTIONS));
        };
        context.keys.applied(namespace, name, &applied.progress);
        plan.conclude(&seen.kafka, &seen.pools, &applied.progress, now());
        // Even if actions failed, topics and users are served as long as there are brokers.
        match plan.access.clone() {
            Some(access) => {
                let mut link =
                    Link::new(access, plan.topics.clone(), plan.are_brokers_at_rest()).with_users(plan.users.clone());
                link.is_dormant = plan.is_dormant;
                context.clusters.learn(namespace, name, link.with_log_levels(plan.log_levels));
                context.balancers.learn(Cluster::of(&seen.kafka, &plan, &seen.world), plan.log_levels);
            }
            // Another operator runs this cluster, and may have only just taken it over.
            None => {
                context.clusters.forget(namespace, name);
                context.balancers.forget(namespace, name);
            }
        }
        report::cluster(&context.client, &seen, &plan).await?;
        announce_outages(context, &seen, &plan).await;
        if plan.questions.is_empty() {
            console::publish(context, Kind::Kafka, namespace, name, &plan.console).await;
        }
        if let Some(error) = applied.error {
            return Err(error);
        }
        if !plan.questions.is_empty() {
            // The status is written and topics are served. Everything else has to wait for keys.
            return Ok(Action::requeue(self.next_key_turn()));
        }
        let next = requeue_delay(context, &plan);
        // The caches lack Strimzi's objects.
        if plan.adoption.is_none() {
            watched.expect(id, &plan, &seen.world);
        }
        Ok(Action::requeue(next))
    }

    /// Returns how long a cluster waits before it asks for keys again.
    fn next_key_turn(&self) -> Duration {
        let (now, mut last) = (Instant::now(), lock(&self.last_key_turn));
        let mut wait = last.saturating_duration_since(now) + KEY_TURNS_APART;
        if self.context.settings.full_interval < wait {
            wait = KEY_TURNS_APART;
        }
        *last = now + wait;
        wait
    }

    /// Plans from the watch caches. If that plan would write anything, plans again from fresh reads, because watches
    /// may lag and do not see objects without our labels. Returns `None` if the resource is gone or being deleted.
    async fn plan(&self, kafka: &CompactKafka) -> Result<Option<(Observed, Plan)>, Error> {
        let context = &self.context;
        if let Some(mut seen) = self.watched.observed(kafka)
            && let Ok(plan) = answered_plan(context, &mut seen, false).await
            && plan.questions.is_empty()
            && plan.actions.is_empty()
            && plan.adoption.is_none()
            && report::is_written(&seen, &plan)
        {
            return Ok(Some((seen, plan)));
        }
        self.watched.read(&kafka.id());
        let seen = observe::resource(&context.client, kafka.namespace(), kafka.name()).await?;
        // Kubernetes garbage-collects the objects with their owner.
        let Some(mut seen) = seen.filter(|seen| seen.kafka.metadata.deletion_timestamp.is_none()) else {
            return Ok(None);
        };
        let planned = async {
            seen.world = observe::world(&context.client, Owner::from(&seen.kafka)).await?;
            answered_plan(context, &mut seen, true).await
        };
        match planned.await {
            Ok(plan) => Ok(Some((seen, plan))),
            Err(error) => {
                report::denied(&context.client, Owner::from(&seen.kafka), &error).await?;
                Err(error)
            }
        }
    }
}

/// Publishes the events for an outage that begins or ends with the status that was just written.
async fn announce_outages(context: &Context, seen: &Observed, plan: &Plan) {
    if *seen.kafka.status.json() == plan.status || plan.adoption.as_ref().is_some_and(|report| report.leaves_status) {
        return;
    }
    let events = ottla_plan::status::outage_events(&seen.kafka.status, &KafkaStatus::decode(&plan.status));
    report::planned(context, Owner::from(&seen.kafka), &events, None).await;
}

/// Plans and answers questions until none is open. Leaves requests for private keys open if too many clusters are
/// already waiting for keys, or if `makes_keys` is false: a plan that needs keys has something to write, which requires
/// fresh reads.
async fn answered_plan(context: &Context, seen: &mut Observed, makes_keys: bool) -> Result<Plan, Error> {
    let Observed { kafka, pools, world } = seen;
    for _ in 0..ROUNDS_MAX {
        let mut plan = plan_kafka(kafka, pools, world, &context.settings.plan, now());
        if plan.questions.is_empty() {
            return Ok(plan);
        }
        let is_for_key = |question: &Question| matches!(question, Question::PrivateKey { .. });
        let (keys, facts): (Vec<_>, Vec<_>) = std::mem::take(&mut plan.questions).into_iter().partition(is_for_key);
        // Facts first: they may show that no key is needed.
        let place = if facts.is_empty() && makes_keys { context.keys.place() } else { None };
        if facts.is_empty() && place.is_none() {
            return Ok(Plan { questions: keys, ..plan });
        }
        let questions = if facts.is_empty() { keys } else { facts };
        observe::answer(&context.client, &context.keys, Owner::from(&*kafka), questions, world).await?;
    }
    Err(Error::Questions(ROUNDS_MAX))
}

/// Returns the time until the next pass, unless a watch triggers one earlier.
pub(crate) fn requeue_delay(context: &Context, plan: &Plan) -> Duration {
    let usual = match (plan.actions.is_empty(), plan.waits.is_empty()) {
        (false, _) => AFTER_ACTIONS,
        (true, false) => WHILE_WAITING,
        (true, true) => context.settings.full_interval,
    };
    let asked = plan.again_at.map(|time| Duration::from_millis(u64::try_from(time.0 - now().0).unwrap_or(0)));
    // Never requeue in a tight loop, whatever the plan requests.
    let asked = asked.map_or(usual, |asked| asked.clamp(AFTER_ACTIONS, usual.max(AFTER_ACTIONS)));
    asked.min(context.settings.full_interval)
}

#[cfg(test)]
mod tests {
    use ottla_crds::raw::Kafka;
    use ottla_model::{Object, ObjectKind};
    use ottla_plan::World;
    use ottla_plan::settings::ConsoleSettings;
    use serde_json::json;

    use super::*;
    use crate::fake_api::{NAMESPACE, Server};
    use crate::watched::Failures;

    /// Carries out a plan whose only step is refused, while the API server has a Kafka with this metadata.
    async fn carry_out_for(metadata: serde_json::Value) -> (Server, Result<Action, Error>) {
        let server = Server::start().await;
        let forbidden = json!({"kind": "Status", "status": "Failure", "code": 403, "message": "forbidden"});
        server.state().fixed.extend([
            ("PATCH services/s".to_owned(), forbidden.clone()),
            ("POST events".to_owned(), forbidden),
            ("GET kafkas/c".to_owned(), json!({"metadata": metadata})),
            ("PATCH kafkas/c/status".to_owned(), json!({"metadata": {"name": "c", "namespace": NAMESPACE}})),
        ]);
        let mut context = server.context();
        context.settings.plan.console = Some(ConsoleSettings { secret: "console".to_owned(), impersonates: false });
        let watched = Arc::new(Watched::new(reflector::store().0, Vec::new(), Failures::default(), Duration::ZERO));
        let kafkas = Kafkas {
            context: Arc::new(context),
            watched,
            monitors: Monitors::new().0,
            last_key_turn: Mutex::new(Instant::now()),
        };

        let service = Object::new(ObjectKind::Service, &json!({"metadata": {"name": "s"}}));
        let (actions, console) = (vec![ottla_plan::Action::Apply(service)], Publishing::Set(Box::default()));
        let plan = Plan { actions, console, status: json!({"conditions": []}), ..Plan::default() };
        let seen =
            Observed { kafka: Kafka::new(NAMESPACE, "c", json!({})), pools: Vec::new(), world: World::default() };
        let id = owner::reference(Kind::Kafka, NAMESPACE, "c");
        let outcome = Box::pin(kafkas.carry_out(&id, seen, plan)).await;
        (server, outcome)
    }

    #[tokio::test]
    async fn a_refused_object_does_not_keep_a_cluster_from_the_console() {
        let (server, outcome) = Box::pin(carry_out_for(json!({"name": "c"}))).await;
        assert!(outcome.is_err());
        assert_eq!(server.state().count("PATCH secrets"), 1);
    }

    #[tokio::test]
    async fn nothing_is_written_for_a_cluster_that_was_deleted_during_planning() {
        for metadata in [json!({"uid": "another"}), json!({"deletionTimestamp": "2026-01-01T00:00:00Z"})] {
            let (server, outcome) = Box::pin(carry_out_for(metadata)).await;
            assert!(outcome.is_ok());
            assert_eq!(server.state().count("PATCH services"), 0);
        }
    }
}

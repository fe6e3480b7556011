//! Plays the steps of a history: a deployment tool, the garbage collector, the kubelets and the operator's shell.

use std::collections::{BTreeMap, BTreeSet};

use ottla_crds::Status;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_plan::question::{Answer, ROUNDS_MAX};
use ottla_plan::{Access, Action, Plan, Progress, Question, plan_kafka};
use serde_json::{Value, json};

use super::nodes::Nodes;
use super::steps::{Commit, Step};
use crate::support::{Namespace, messages, pool, pooled, report};

const TICK_MS: i64 = 2_000;
/// The time that passes while the operator only waits. It exceeds the graces of restarts.
const IDLE_MS: i64 = 310_000;
/// A run that needs more passes is taken to be a loop.
const PASSES_MAX: usize = 80;

pub(super) struct Site {
    /// What has happened, for the report of a failure.
    pub(super) log: Vec<String>,
    /// See [`History::overlooks_claims`](super::steps::History::overlooks_claims).
    pub(super) overlooks_claims: bool,
    namespace: Namespace,
    nodes: Nodes,
    kafka: Option<Kafka>,
    pools: Vec<KafkaNodePool>,
    /// All commits so far.
    commits: Vec<Commit>,
    /// Those that were carried out completely.
    served: Vec<Commit>,
    /// The largest size of each pool since its Kafka last was as a commit describes it.
    involved: BTreeMap<&'static str, BTreeMap<&'static str, i64>>,
    /// The Secrets that were deleted by accident.
    backups: Vec<Object>,
    has_lost_disks: bool,
}

impl Site {
    pub(super) fn new(first: &Commit) -> Site {
        let mut namespace = Namespace::default();
        // The nodes decide when a pod is ready, and whether its loss matters.
        (namespace.is_without_image, namespace.may_lose) = (true, true);
        let mut site = Site {
            log: Vec::new(),
            overlooks_claims: false,
            namespace,
            nodes: Nodes::default(),
            kafka: None,
            pools: Vec::new(),
            commits: Vec::new(),
            served: Vec::new(),
            involved: BTreeMap::new(),
            backups: Vec::new(),
            has_lost_disks: false,
        };
        site.sync(first.clone());
        site
    }

    /// Takes a step. The error is the rule that it has broken.
    pub(super) fn take(&mut self, step: &Step) -> Result<(), String> {
        match *step {
            Step::Revert => self.sync(self.commits[self.commits.len().saturating_sub(2)].clone()),
            Step::DeletePod(_) | Step::DeleteAllPods | Step::DeleteClaim(_) | Step::DeleteSecret(_) => {
                self.delete(step);
            }
            Step::Pass => {
                self.log.push("the operator reconciles".to_owned());
                self.pass(None)?;
            }
            Step::Kill(count) => {
                self.log.push(format!("the operator is killed after {count} actions"));
                self.pass(Some(count))?;
            }
            Step::Tick => {
                self.log.push("Kubernetes and the nodes take a step".to_owned());
                self.tick()?;
            }
            Step::Run => self.run()?,
            _ => self.sync(self.commit().after(step)),
        }
        self.nodes.follow(&self.namespace)
    }

    /// Checks that the last commit that worked, before the present one, works again.
    pub(super) fn revert_to_service(&mut self) -> Result<(), String> {
        let earlier = self.served.iter().rfind(|commit| *commit != self.commit());
        let target = earlier.or(self.served.last()).unwrap_or(&self.commits[0]).clone();
        let mut wider = target.clone();
        for (pool, replicas) in self.involved.get(target.name).into_iter().flatten() {
            wider.pools.insert(pool, *replicas.max(target.pools.get(pool).unwrap_or(&0)));
        }
        for secret in std::mem::take(&mut self.backups) {
            if self.namespace.world.get(&secret.key).is_none() {
                self.namespace.world.insert(secret);
            }
        }
        self.log.push("the accident is reverted".to_owned());
        self.sync(target.clone());
        self.run()?;
        if !self.nodes.has_volumes(target.name) {
            self.delete_refused_claims()?;
            self.start_over_if_advised()?;
        }
        // Data may have moved to later pools. A recreated Kafka then asks for those, until they have handed it back.
        if self.state().starts_with("EarlierVolumes") && wider != target {
            self.sync(wider);
            self.run()?;
            self.sync(target.clone());
            self.run()?;
        }
        let is_beyond_repair =
            self.nodes.lost_quorum(target.name).is_some_and(|has_rest| has_rest || self.has_lost_disks);
        // An internal topic has no records here, and is lost with the brokers of the others.
        let mut offline = self.namespace.leaderless.iter().filter(|partition| !partition.starts_with("__")).peekable();
        let misses_only_given_up =
            offline.peek().is_some() && offline.all(|partition| self.nodes.was_given_up(target.name, partition));
        let misses_only_given_up = misses_only_given_up && self.state().starts_with("PartitionsOffline");
        match self.is_ready() || is_beyond_repair || misses_only_given_up {
            true => Ok(()),
            false => Err("reverting does not restore service".to_owned()),
        }
    }

    /// Deletes the claims that a refusal names. This is no consent, so it breaks a rule if they have the last copy of a record.
    fn delete_refused_claims(&mut self) -> Result<(), String> {
        let state = self.state();
        if !state.starts_with("EarlierVolumes") {
            return Ok(());
        }
        let is_named = |key: &ObjectKey| {
            key.kind == ObjectKind::PersistentVolumeClaim && state.split([' ', ',']).any(|word| word == key.name)
        };
        for claim in self.keys(|key, _| is_named(key)) {
            self.terminate(claim);
        }
        self.run()
    }

    /// Follows the advice to delete all claims and the Kafka. This is no consent either.
    fn start_over_if_advised(&mut self) -> Result<(), String> {
        if !self.state().contains("then delete this Kafka, and apply it again") {
            return Ok(());
        }
        let commit = self.commit().clone();
        let is_its = |body: &Value| Meta::of(body).label(names::CLUSTER) == Some(commit.name);
        for claim in self.keys(|key, body| key.kind == ObjectKind::PersistentVolumeClaim && is_its(body)) {
            self.terminate(claim);
        }
        self.sync(commit.after(&Step::PruneKafka));
        self.run()?;
        self.sync(commit);
        self.run()
    }

    fn commit(&self) -> &Commit {
        self.commits.last().unwrap()
    }

    fn is_ready(&self) -> bool {
        self.kafka.as_ref().is_some_and(|kafka| kafka.status.holds("Ready"))
    }

    fn state(&self) -> String {
        let Some(kafka) = &self.kafka else { return "no Kafka".to_owned() };
        let reason = kafka.status.condition("NotReady").map_or("Ready", |condition| condition.reason());
        format!("{reason} {:?}", messages(kafka.status.json()))
    }

    /// Applies and prunes resources, so that they match a commit.
    fn sync(&mut self, commit: Commit) {
        if self.commits.last() == Some(&commit) {
            return;
        }
        self.log.push(format!("commit: {commit}"));
        if let Some(old) = self.kafka.take_if(|kafka| !commit.has_kafka || kafka.name() != commit.name) {
            self.nodes.give_up(|claim| claim.contains(old.name()) && claim.contains("temporary"));
        }
        if commit.has_kafka && self.kafka.is_none() {
            let mut kafka = pooled();
            kafka.metadata.name = Some(commit.name.to_owned());
            kafka.metadata.uid = Some(format!("11111111-2222-4333-8444-{:012}", self.commits.len()));
            self.namespace.clock += TICK_MS;
            kafka.metadata.creation_timestamp = serde_json::from_value(json!(self.now())).unwrap();
            self.kafka = Some(kafka);
        }
        let old = std::mem::take(&mut self.pools);
        for (name, replicas) in &commit.pools {
            let mut new = manifest(&commit, name, *replicas);
            if let Some(old) = old.iter().find(|old| old.name() == *name) {
                let generation = old.metadata.generation.unwrap() + i64::from(old.spec.json() != new.spec.json());
                (new.metadata.generation, new.status) = (Some(generation), old.status.clone());
            }
            self.pools.push(new);
            let largest = self.involved.entry(commit.name).or_default().entry(name).or_default();
            *largest = *replicas.max(largest);
        }
        self.nodes.wants_topic = true;
        self.commits.push(commit);
    }

    /// Deletes objects as a user would.
    fn delete(&mut self, step: &Step) {
        let world = &self.namespace.world;
        let all = |kind: ObjectKind| Vec::from_iter(world.of_kind(kind).map(|(name, _)| kind.named(name)));
        let one = |kind, number: usize| Vec::from_iter(all(kind).into_iter().cycle().nth(number));
        let mut keys = match *step {
            Step::DeletePod(number) => one(ObjectKind::Pod, number),
            Step::DeleteClaim(number) => one(ObjectKind::PersistentVolumeClaim, number),
            Step::DeleteSecret(number) => one(ObjectKind::Secret, number),
            _ => all(ObjectKind::Pod),
        };
        let users = world.pods().filter(|(_, pod)| pod.claims().any(|claim| keys.iter().any(|key| key.name == claim)));
        keys.extend(Vec::from_iter(users.map(|(name, _)| ObjectKind::Pod.named(name))));
        for key in keys {
            self.log.push(format!("a user deletes {key}"));
            if key.kind == ObjectKind::Secret {
                self.backups.push(Object { body: self.namespace.world.remove(&key).unwrap(), key });
                continue;
            }
            self.has_lost_disks |= key.kind == ObjectKind::PersistentVolumeClaim || self.commit().is_ephemeral;
            self.nodes.give_up(|volume| volume == key.name);
            self.terminate(key);
        }
    }

    fn terminate(&mut self, key: ObjectKey) {
        self.stamp(key, "deletionTimestamp");
    }

    fn stamp(&mut self, key: ObjectKey, field: &str) {
        let now = self.now();
        self.namespace.edit(key, |body| body["metadata"][field] = json!(now));
    }

    fn now(&self) -> String {
        ottla_model::time::text_of(self.namespace.now())
    }

    fn keys(&self, is_meant: impl Fn(&ObjectKey, &Value) -> bool) -> Vec<ObjectKey> {
        self.namespace.world.iter().filter(|(key, body)| is_meant(key, body)).map(|(key, _)| key.clone()).collect()
    }

    /// Lets Kubernetes and the nodes take a step. A pod needs one to stop, and one after its creation to start.
    fn tick(&mut self) -> Result<(), String> {
        self.namespace.clock += TICK_MS;
        for pod in self.keys(|key, body| key.kind == ObjectKind::Pod && Meta::of(body).is_terminating()) {
            self.namespace.world.remove(&pod);
        }
        self.collect_garbage();
        let is_used = |claim: &str| self.namespace.world.pods().any(|(_, pod)| pod.claims().any(|it| it == claim));
        let is_free = |key: &ObjectKey| key.kind == ObjectKind::PersistentVolumeClaim && !is_used(&key.name);
        for claim in self.keys(|key, body| Meta::of(body).is_terminating() && is_free(key)) {
            self.namespace.world.remove(&claim);
        }
        self.nodes.follow(&self.namespace)?;
        self.nodes.start(&mut self.namespace);
        self.namespace.run_controllers();
        let is_claim = |key: &ObjectKey| key.kind == ObjectKind::PersistentVolumeClaim;
        for claim in self.keys(|key, body| is_claim(key) && Meta::of(body).created().is_none()) {
            self.stamp(claim, "creationTimestamp");
        }
        self.nodes.follow(&self.namespace)?;
        self.nodes.work(&mut self.namespace);
        Ok(())
    }

    /// Deletes the objects whose owners are gone.
    fn collect_garbage(&mut self) {
        loop {
            let mut uids: BTreeSet<&str> = self.namespace.world.iter().map(|(_, body)| Meta::of(body).uid()).collect();
            uids.extend(self.kafka.as_ref().and_then(|kafka| kafka.metadata.uid.as_deref()));
            let garbage = self.keys(|_, body| {
                let owner = body["metadata"]["ownerReferences"][0]["uid"].as_str();
                owner.is_some_and(|owner| !uids.contains(owner)) && !Meta::of(body).is_terminating()
            });
            if garbage.is_empty() {
                return;
            }
            for key in garbage {
                match key.kind {
                    ObjectKind::Pod | ObjectKind::PersistentVolumeClaim => self.terminate(key),
                    _ => drop(self.namespace.world.remove(&key)),
                }
            }
        }
    }

    /// Reconciles the Kafka, if there is one. An operator that is killed writes no status.
    fn pass(&mut self, killed_after: Option<usize>) -> Result<Plan, String> {
        let Some(mut kafka) = self.kafka.clone() else { return Ok(Plan::default()) };
        let quorum = self.nodes.connect(kafka.name(), &mut self.namespace);
        let service = self.nodes.check_service(kafka.name());
        let (mut plan, mut progress) = (self.plan(&kafka)?, Progress::default());
        for action in plan.actions.iter().take(killed_after.unwrap_or(usize::MAX)) {
            if !progress.may(&plan.objects, action) {
                continue;
            }
            match (action, quorum) {
                (Action::RemoveVoter { node, .. }, Some(it)) => {
                    self.nodes.remove_voter(it, *node, self.namespace.clock);
                }
                (Action::RemoveVoter { .. } | Action::Unregister { .. } | Action::CreateTopic { .. }, None) => {
                    progress.failed(action, Some("connection refused".to_owned()));
                }
                _ => self.namespace.act(action),
            }
        }
        if let Some(quorum) = quorum {
            self.nodes.disconnect(quorum, &self.namespace);
        }
        self.nodes.follow(&self.namespace)?;
        self.nodes.draining.clear();
        if killed_after.is_some() {
            return Ok(plan);
        }
        self.nodes.draining.extend(plan.upkeep.iter().flat_map(|upkeep| &upkeep.draining));
        plan.conclude(&kafka, &self.pools, &progress, self.namespace.now());
        report(&mut kafka, &mut self.pools, &plan);
        // A restart that the operator has chosen, and announces, is the one outage that leaves a cluster ready.
        let claims_service = kafka.status.holds("Ready") && !kafka.status.holds("Restarting");
        self.kafka = Some(kafka);
        match service {
            Err(why) if claims_service => Err(format!("the status is {}, but {why}", self.state())),
            _ => Ok(plan),
        }
    }

    fn plan(&self, kafka: &Kafka) -> Result<Plan, String> {
        let (namespace, mut world) = (&self.namespace, self.namespace.world.clone());
        for (name, body) in namespace.world.of_kind(ObjectKind::PersistentVolumeClaim) {
            let pool = Meta::of(body).label(names::POOL_NAME);
            if self.overlooks_claims && self.pools.iter().all(|listed| pool != Some(listed.name())) {
                let mut body = body.clone();
                body["spec"]["volumeName"] = Value::Null;
                world.insert(Object { key: ObjectKind::PersistentVolumeClaim.named(name), body });
            }
        }
        // Nearly every plan asks these, so answering at once saves a round.
        let access = Access::within(&world, kafka.name(), kafka.namespace());
        for question in [Question::Health(access.clone()), Question::Members(access)] {
            world.learn(question.clone(), namespace.answer(&question));
        }
        for _ in 0..ROUNDS_MAX {
            let plan = plan_kafka(kafka, &self.pools, &world, &namespace.settings, namespace.now());
            if plan.questions.is_empty() {
                return Ok(plan);
            }
            for question in plan.questions {
                let answer = match &question {
                    Question::Quorum(access) => Answer::Members(self.nodes.ask_controllers(&access.address)),
                    other => namespace.answer(other),
                };
                world.learn(question, answer);
            }
        }
        Err("the plan goes on asking".to_owned())
    }

    /// Runs everything until nothing changes, even with time.
    fn run(&mut self) -> Result<(), String> {
        self.log.push("everything runs".to_owned());
        let mut idle = 0;
        for count in 0.. {
            let plan = self.pass(None)?;
            let before = (self.nodes.clone(), self.keys(|_, _| true));
            self.tick()?;
            self.tick()?;
            if PASSES_MAX < count {
                return Err(format!("the operator never rests:\n{plan}"));
            }
            if !plan.actions.is_empty() || before != (self.nodes.clone(), self.keys(|_, _| true)) {
                continue;
            }
            if plan.waits.is_empty() || idle == 2 {
                break;
            }
            idle += 1;
            self.namespace.clock += IDLE_MS;
        }
        self.log.push(format!("  status: {}", self.state()));
        let commit = self.commit().clone();
        let pods = i64::try_from(self.namespace.world.pods().count()).unwrap();
        if self.is_ready() && idle < 2 && pods == commit.pools.values().sum::<i64>() {
            if let Some(id) = self.nodes.cordoned_broker(commit.name) {
                return Err(format!("the cluster is at rest, but broker {id} takes no new partitions"));
            }
            self.involved.insert(commit.name, commit.pools.clone());
            self.served.push(commit);
        }
        Ok(())
    }
}

fn manifest(commit: &Commit, name: &str, replicas: i64) -> KafkaNodePool {
    let roles = match name.split('-').next() {
        Some("controllers") => json!(["controller"]),
        Some("brokers") => json!(["broker"]),
        _ => json!(["controller", "broker"]),
    };
    let mut pool = pool(name, replicas, &roles);
    pool.metadata.labels = Some(names::keys([(names::CLUSTER, commit.name)]));
    let storage = &mut pool.spec.json_mut()["storage"];
    match commit.is_ephemeral {
        true => *storage = json!({"type": "ephemeral"}),
        false => storage["deleteClaim"] = json!(name.ends_with("temporary")),
    }
    pool
}

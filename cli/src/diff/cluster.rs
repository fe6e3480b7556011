//! Plans one cluster twice, for its present resources and for the wanted ones, and answers the questions of both plans.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail};
use ottla_administration::topics::survey;
use ottla_administration::users::{self, Common, KnownUsers, Task};
use ottla_client::Admin;
use ottla_crds::raw::{Kafka, KafkaUser};
use ottla_local::now;
use ottla_model::tenancy::tenant_of;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_plan::forecast::{self, Brokers, Commit, Effects, Inputs, Kind, Resources};
use ottla_plan::model::UserController;
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::users::{ClientsCa, Fresh, requested, secrets};
use ottla_plan::{Answer, Plan, Question, Settings, World, plan_kafka};
use ottla_vocabulary::Secret;

use super::site::Site;
use crate::clusters::Resource;

/// The facts about one cluster that have been read.
struct Reader<'a> {
    site: &'a Site<'a>,
    commit: &'a Commit,
    /// The cluster's title, as the subject of what is unchecked.
    title: String,
    settings: Settings,
    admin: Option<Admin>,
    /// The objects that were asked for, by namespace and key.
    objects: BTreeMap<(String, ObjectKey), Option<Object>>,
    /// False if nodes and users are not compared: they lack a fact, or only topics change, which needs no access to Secrets.
    is_known: bool,
    effects: Effects,
}

/// Returns the effects of a commit on one of its clusters.
pub(super) async fn predict(site: &Site<'_>, commit: &Commit, kafka: &Kafka) -> Result<Effects> {
    let title = kafka.title();
    let present = commit.present.all().into_iter().find(|one: &Kafka| one.title() == title);
    let (settings, objects, effects) = Default::default();
    let is_known = !commit.changes_only_topics(kafka);
    let mut reader = Reader { site, commit, title, settings, admin: None, objects, is_known, effects };
    let Some(mut world) = reader.check("its objects", site.world(kafka)) else { return Ok(reader.effects) };
    if !commit.wanted.0.contains_key(&reader.title) {
        reader.effects.0.append(&mut forecast::predict_deletion(kafka, &world).0);
        return Ok(reader.effects);
    }
    if reader.is_known {
        reader.settings = reader.need("the operator's settings", site.settings(kafka, &world)).unwrap_or_default();
    }
    let held = reader.read_brokers(present.as_ref(), &world).await;
    let (mut sides, held) = (Vec::new(), held.as_ref());
    for (kafka, is_wanted) in present.iter().map(|kafka| (kafka, false)).chain([(kafka, true)]) {
        let resources = if is_wanted { &commit.wanted } else { &commit.present };
        if is_wanted {
            commit.apply_objects(kafka.namespace(), &mut world);
        }
        let plan = reader.plan(kafka, resources, is_wanted, &mut world).await?;
        if plan.adoption.is_some() {
            reader.effects.add(Kind::Unchecked, &reader.title, "Strimzi runs it, or its adoption is unfinished");
            return Ok(reader.effects);
        }
        if !is_wanted && reader.is_known && !forecast::reproduces_templates(&plan, &world) {
            let why = "its pods cannot be compared: the operator has not applied the present resources yet, or it is of \
                       another version than this program";
            reader.effects.add(Kind::Unchecked, &reader.title, why);
        }
        let (present, settings, brokers) = (&commit.present, &reader.settings, held.map(|(brokers, _)| brokers));
        let (world, plan, is_known, now) = (&world, &plan, reader.is_known, now());
        let mut effects =
            forecast::predict(&Inputs { present, resources, kafka, world, plan, is_known, brokers, settings, now });
        if let Some((_, known)) = held.filter(|_| is_known) {
            let users = resources.of_cluster(kafka).all();
            let predicted = reader.predict_users((kafka, users), plan, known, is_wanted, &mut effects).await;
            reader.need("the Secrets of its users", predicted);
        }
        sides.push(effects);
    }
    let (wanted, present) = (sides.pop().unwrap_or_default(), sides.pop().unwrap_or_default());
    reader.effects.0.extend(&wanted.0 - &present.0);
    Ok(reader.effects)
}

impl Reader<'_> {
    /// Reports a failure as unchecked.
    fn check<T>(&mut self, what: &str, result: Result<T>) -> Option<T> {
        let report =
            |error| self.effects.add(Kind::Unchecked, &self.title, format!("{what} cannot be read: {error:#}"));
        result.map_err(report).ok()
    }

    /// Like [`Reader::check`], for a fact without which nodes and users cannot be planned.
    fn need<T>(&mut self, what: &str, result: Result<T>) -> Option<T> {
        self.is_known &= result.is_ok();
        self.check(&format!("its pods and users are not compared, because {what}"), result)
    }

    /// Reads the topics and the users. A cluster that has never run has none.
    async fn read_brokers(&mut self, present: Option<&Kafka>, world: &World) -> Option<(Brokers, KnownUsers)> {
        let read = async {
            let Some(kafka) = present else {
                let cluster = self.title.rsplit('/').next().unwrap_or_default();
                let mut claims = world.of_kind(ObjectKind::PersistentVolumeClaim);
                if claims.any(|(_, claim)| Meta::of(claim).has_our_labels(cluster)) {
                    bail!("they will start on the volumes of an earlier cluster");
                }
                return Ok((Brokers::default(), KnownUsers::none()));
            };
            let admin = self.admin.insert(self.site.connect(kafka).await?);
            Ok((survey(admin).await?, KnownUsers::read(admin).await?))
        };
        let read = read.await;
        self.check("its topics, partitions and rights are not compared, because its brokers", read)
    }

    /// Plans until no question is open.
    async fn plan(&mut self, kafka: &Kafka, resources: &Resources, is_wanted: bool, world: &mut World) -> Result<Plan> {
        let pools = resources.all();
        for _ in 0..ROUNDS_MAX {
            let plan = plan_kafka(kafka, &pools, world, &self.settings, now());
            if plan.questions.is_empty() {
                return Ok(plan);
            }
            let keys =
                plan.questions.iter().filter_map(|one| if let Question::Object(key) = one { Some(key) } else { None });
            if self.is_known {
                let read = self.read(kafka.namespace(), keys.cloned());
                self.need("its Secrets or other objects", read);
            }
            for question in plan.questions {
                let answer = match &question {
                    Question::Object(key) if self.is_known => {
                        Answer::Object(self.object(kafka.namespace(), key, is_wanted))
                    }
                    Question::Object(_) => Answer::Unreadable("it was not read".to_owned()),
                    _ => self.answer(&question).await?,
                };
                world.learn(question, answer);
            }
        }
        bail!("the plan for {} still has questions after {ROUNDS_MAX} rounds; report this as a bug", self.title)
    }

    async fn answer(&mut self, question: &Question) -> Result<Answer> {
        if let Some(admin) = self.admin.as_mut().filter(|_| self.is_known) {
            let answer = ottla_administration::answer_as(admin, question).await;
            if let Some(answer) = self.check("an answer of its brokers", answer.map_err(Into::into)).flatten() {
                return Ok(answer);
            }
        }
        // Nothing is written, so any port, password or key will do.
        Ok(match question {
            Question::Ports(sockets) => Answer::Ports(sockets.iter().map(|one| (one.clone(), one.port)).collect()),
            Question::Password(_) => Answer::Password(Secret::new((Fresh::RANDOM.password)()?)),
            Question::PrivateKey { .. } => Answer::PrivateKey((Fresh::RANDOM.key)()?),
            _ => question.unanswered().with_context(|| format!("only the operator can answer this: {question}"))?,
        })
    }

    /// Plans the users of each namespace, as the operator does.
    async fn predict_users(
        &mut self,
        (kafka, users): (&Kafka, Vec<KafkaUser>),
        plan: &Plan,
        known: &KnownUsers,
        is_wanted: bool,
        effects: &mut Effects,
    ) -> Result<()> {
        let Some(controller) = &plan.users else {
            let why = "its Kafka manages no users: add spec.entityOperator.userOperator there";
            users.iter().for_each(|user| effects.refuse(user, why));
            return Ok(());
        };
        let keys = ClientsCa::secrets(kafka.name()).map(|name| ObjectKind::Secret.named(name));
        self.read(kafka.namespace(), keys.clone())?;
        let planned = |key: &ObjectKey| plan.objects.iter().find(|object| object.key == *key).cloned();
        let ca = keys.map(|key| self.object(kafka.namespace(), &key, is_wanted).or_else(|| planned(&key)));
        // A namespace that loses its last user needs a batch too.
        let earlier: Vec<KafkaUser> = self.commit.present.of_cluster(kafka).all();
        let tenants = earlier.iter().chain(&users).map(tenant_of).chain([None]);
        for tenant in BTreeSet::from_iter(tenants) {
            let batch = Vec::from_iter(users.iter().filter(|user| tenant_of(user) == tenant));
            let tasks = self.tasks(tenant.unwrap_or(&controller.namespace), &batch, controller, is_wanted)?;
            let (clients_ca, tenant) = (ClientsCa::read(kafka.name(), &ca, controller), tenant.map(str::to_owned));
            let common =
                Common { controller: controller.clone(), tenant, clients_ca, settings: self.settings.clone(), now };
            users::predict(known, common, tasks, effects).await;
        }
        Ok(())
    }

    fn tasks(
        &mut self,
        home: &str,
        users: &[&KafkaUser],
        controller: &UserController,
        is_wanted: bool,
    ) -> Result<Vec<Task>> {
        let keys = |user: &KafkaUser| {
            let (own, source) = secrets(user, controller);
            [Some(own), source]
        };
        self.read(home, users.iter().flat_map(|user| keys(user)).flatten())?;
        let mut tasks = Vec::new();
        for user in users {
            let secrets = keys(user).map(|key| self.object(home, &key?, is_wanted));
            let keys = requested(user, secrets[0].as_ref(), controller);
            self.read(home, keys.clone().into_iter().flatten())?;
            let requested = Ok(keys.map_or([None, None], |keys| keys.map(|key| self.object(home, &key, is_wanted))));
            tasks.push(Task { user: (*user).clone(), secrets, requested });
        }
        Ok(tasks)
    }

    /// Reads those of the objects that have not been read yet.
    fn read(&mut self, home: &str, keys: impl IntoIterator<Item = ObjectKey>) -> Result<()> {
        let keys = keys.into_iter().filter(|key| !self.objects.contains_key(&(home.to_owned(), key.clone())));
        let keys = Vec::from_iter(BTreeSet::from_iter(keys));
        let found = if keys.is_empty() { Vec::new() } else { self.site.objects(home, &keys)? };
        self.objects.extend(keys.into_iter().map(|key| ((home.to_owned(), key), None)));
        self.objects.extend(found.into_iter().map(|object| ((home.to_owned(), object.key.clone()), Some(object))));
        Ok(())
    }

    /// Returns an object that has been read, as it is or as the commit leaves it.
    fn object(&self, home: &str, key: &ObjectKey, is_wanted: bool) -> Option<Object> {
        let present = self.objects.get(&(home.to_owned(), key.clone())).and_then(Option::as_ref);
        if is_wanted { self.commit.object(home, key, present.map(|object| &object.body)) } else { present.cloned() }
    }
}

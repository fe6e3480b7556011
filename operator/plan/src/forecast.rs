//! Predicts what the operator will do after a commit. This is the core of `ottla diff`.
//!
//! A [`Commit`] turns the present resources into the wanted ones. [`predict`] runs the operator's rules for one of the two
//! sets, and lists all their [`Effects`]. The effects of the commit are those that only the wanted set has, so no commit
//! is blamed for earlier faults or for work that is under way.
//!
//! A plan holds only the next steps. So `nodes` renders the state that those steps lead to, `topics` judges the topics'
//! plans by their records, and `moves` asks the balancer. The shell plans the users, and passes them to [`Effects::add_user`].

mod commit;
mod moves;
mod nodes;
mod topics;

use std::collections::{BTreeMap, BTreeSet};

use ottla_authorization::Permission;
use ottla_crds::raw::{Kafka, RawResource};
use ottla_crds::{CommonStatus, Marker, Part, Status};
use ottla_model::names::Keys;
use ottla_model::{condition, fingerprint};
use ottla_vocabulary::Timestamp;
use serde::Serialize;
use serde_json::Value;

pub use self::commit::{Commit, Resources, is_member, title_of};
pub use self::nodes::{predict_deletion, reproduces_templates};
use crate::layout::Layout;
use crate::plan::Plan;
use crate::question::{self, Inquiry};
use crate::rules::Pass;
use crate::settings::Settings;
use crate::topics::ObservedTopic;
use crate::users::{self, PasswordChange, UserChange};
use crate::world::World;

/// A kind of effect. They are ordered from harmless to severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A resource is created or changed.
    Apply,
    /// A resource is deleted.
    Prune,
    /// A topic or a volume outlives its resource.
    Keep,
    /// A new pod starts.
    Start,
    /// A pod restarts.
    Restart,
    /// A pod stops.
    Stop,
    /// Replicas of a partition move.
    Move,
    /// The operator warns, or something needs attention.
    Warning,
    /// Something could not be checked.
    Unchecked,
    /// A user loses a right or its password.
    Revoke,
    /// A topic loses records.
    Expire,
    /// A cluster, a topic or a volume is deleted.
    Delete,
    /// The operator refuses a resource, or cannot carry it out.
    Refuse,
}

/// One thing that will happen.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Effect {
    /// Its kind.
    #[serde(rename = "effect")]
    pub kind: Kind,
    /// What it happens to, such as `pod my-cluster-a-0`.
    pub subject: String,
    /// The reason or the extent. It never has a value from a Secret.
    pub detail: String,
    /// A fingerprint that tells two effects with the same text apart, such as restarts for different images.
    #[serde(skip)]
    cause: String,
}

/// Effects, the harmless ones first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects(pub BTreeSet<Effect>);

/// The judgement of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Everything was checked, and nothing is lost.
    Harmless,
    /// No loss was found, but something could not be checked.
    Incomplete,
    /// Records, volumes or rights are lost.
    Destructive,
    /// The operator refuses a part. Other parts may be destructive.
    Refused,
}

/// What the brokers of a cluster hold. The default is a cluster that does not exist yet.
#[derive(Clone, Debug, Default)]
pub struct Brokers {
    /// The brokers and the replicas.
    pub placement: ottla_balance::World,
    /// All topics, by name.
    pub topics: BTreeMap<String, ObservedTopic>,
    /// The time of the first record of each partition, or `None` if it is empty. One without an answer is absent.
    pub first_records: BTreeMap<(String, i32), Option<Timestamp>>,
    /// The configuration of one broker.
    pub config: Keys,
    /// The keys of the brokers' dynamic defaults.
    pub default_keys: Vec<String>,
}

/// The inputs of a prediction for one cluster.
#[derive(Clone, Copy)]
pub struct Inputs<'a> {
    /// The resources that Kubernetes has now.
    pub present: &'a Resources,
    /// The resources to predict for.
    pub resources: &'a Resources,
    /// Their Kafka.
    pub kafka: &'a Kafka,
    /// Its objects, with the answers that `plan` has needed.
    pub world: &'a World,
    /// Its plan.
    pub plan: &'a Plan,
    /// False if objects or settings could not be read. Only topics are predicted then.
    pub is_known: bool,
    /// Its brokers, if they could be read.
    pub brokers: Option<&'a Brokers>,
    /// The operator's settings.
    pub settings: &'a Settings,
    /// The current time.
    pub now: Timestamp,
}

/// Returns all that the operator will do to the nodes and the topics of a cluster.
pub fn predict(inputs: &Inputs<'_>) -> Effects {
    let Inputs { kafka, world, settings, now, .. } = *inputs;
    let (layout, inquiry) = (Layout::decide(kafka, &inputs.resources.all(), world), Inquiry::new(world));
    let pass = &Pass { kafka, pools: &layout.pools(), world, inquiry: &inquiry, settings, now };
    let mut effects = Effects::default();
    predict_authorization(inputs, &mut effects);
    let nodes = inputs.is_known.then(|| nodes::predict(pass, inputs.plan, &mut effects)).flatten();
    if let Some(brokers) = inputs.brokers {
        let topics = topics::predict(pass, inputs, brokers, nodes.as_ref(), &mut effects);
        moves::predict(&brokers.placement, nodes.as_ref(), &topics, &mut effects);
    }
    effects
}

/// Adds the rights that the Kafka's own `authorization` takes away.
fn predict_authorization(Inputs { present, kafka, .. }: &Inputs<'_>, effects: &mut Effects) {
    let super_users = |kafka: &Kafka| {
        let section = kafka.spec.cluster().authorization.as_ref()?;
        Some(BTreeSet::from_iter(section.super_users.iter().flatten().cloned()))
    };
    let Some(earlier) = present.all().into_iter().find(|one: &Kafka| title(one) == title(kafka)) else { return };
    match (super_users(&earlier), super_users(kafka)) {
        (Some(before), Some(after)) => {
            for name in before.difference(&after) {
                effects.add(Kind::Revoke, format!("user {name}"), "is no longer a super user");
            }
        }
        (None, Some(_)) => effects.add(Kind::Revoke, title(kafka), "gets authorization, so clients need permissions"),
        (_, None) => {}
    }
}

impl Effects {
    /// Adds an effect.
    pub fn add(&mut self, kind: Kind, subject: impl Into<String>, detail: impl Into<String>) {
        self.add_caused(kind, subject.into(), detail.into(), "");
    }

    /// Adds the refusal and the warnings in the planned status of a resource.
    pub fn add_status<K: Marker>(&mut self, resource: &RawResource<K>, status: &Value) {
        for found in CommonStatus::decode(status).conditions() {
            let message = found.message().unwrap_or_default();
            match found.kind() {
                condition::STALLED => self.refuse(resource, message),
                "Warning" if !question::is_unanswered(message) => self.add(Kind::Warning, title(resource), message),
                _ => {}
            }
        }
    }

    /// Adds the rights that a change takes from a user, and the denials that it lifts.
    pub fn add_user(&mut self, login: &str, change: &UserChange) {
        let subject = format!("user {login}");
        for rule in &change.delete {
            match rule.permission {
                Permission::Allow => self.add(Kind::Revoke, &subject, format!("loses {}", users::describe_rule(rule))),
                _ => self.add(Kind::Warning, &subject, format!("is no longer denied {}", users::describe_rule(rule))),
            }
        }
        for rule in change.create.iter().filter(|rule| rule.permission == Permission::Deny) {
            self.add(Kind::Revoke, &subject, format!("is denied {}", users::describe_rule(rule)));
        }
        if change.password == Some(PasswordChange::Delete) {
            self.add(Kind::Revoke, subject, "loses its password");
        }
    }

    /// Judges the effects by the most severe one.
    pub fn verdict(&self) -> Verdict {
        match self.0.last().map(|effect| effect.kind) {
            Some(Kind::Refuse) => Verdict::Refused,
            Some(Kind::Revoke | Kind::Expire | Kind::Delete) => Verdict::Destructive,
            Some(Kind::Unchecked) => Verdict::Incomplete,
            _ => Verdict::Harmless,
        }
    }

    /// Adds a refusal. A commit that edits a refused spec and leaves it refused is blamed again.
    pub fn refuse<K: Marker>(&mut self, resource: &RawResource<K>, why: &str) {
        let cause = fingerprint::of_value(resource.spec.json());
        self.add_caused(Kind::Refuse, title(resource), why.to_owned(), &cause);
    }

    fn add_caused(&mut self, kind: Kind, subject: String, detail: String, cause: &str) {
        self.0.insert(Effect { kind, subject, detail, cause: cause.to_owned() });
    }
}

fn title<K: Marker>(resource: &RawResource<K>) -> String {
    format!("{} {}/{}", K::NAME, resource.namespace(), resource.name())
}

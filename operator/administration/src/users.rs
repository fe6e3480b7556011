//! Reconciles a batch of users with their resources: reads the brokers' users, plans each user, and sends all changes
//! together. It also deletes users that exist on the brokers but have no KafkaUser.
//!
//! Callers supply the Secrets. Once the brokers have accepted a user's change, they write its Secret and then its status.

mod brokers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::{StreamExt, stream};
use ottla_client::{Admin, ClientError};
use ottla_crds::KafkaUser;
use ottla_model::Object;
use ottla_plan::Settings;
use ottla_plan::model::UserController;
use ottla_plan::users::{ClientsCa, Fresh, Inputs, ObservedUser, UserChange, UserPlan, plan_user};
use ottla_vocabulary::Timestamp;

use self::brokers::COMPUTED_MAX;
pub use self::brokers::{KnownUsers, Refused};
pub(crate) use self::brokers::{change_one, login};

/// The most users deleted in one pass, so that a long list of them does not delay the users that are due.
pub const REMOVALS_MAX: usize = 500;

/// A due user.
pub struct Task {
    /// The resource.
    pub user: KafkaUser,
    /// The two Secrets that [`ottla_plan::users::secrets`] names, if they exist.
    pub secrets: [Option<Object>; 2],
}

/// The inputs that all users of a cluster share.
pub struct Common {
    /// The cluster's settings for users.
    pub controller: UserController,
    /// The CA that issues certificates.
    pub clients_ca: ClientsCa,
    /// The operator's settings.
    pub settings: Settings,
    /// The clock.
    pub now: fn() -> Timestamp,
}

/// The result of a pass.
pub struct Reconciled {
    /// For each task's user by name, the plan whose Secret and status are left to write, or the error with which the
    /// brokers rejected its change.
    pub verdicts: BTreeMap<String, Result<UserPlan, ClientError>>,
    /// The users without a KafkaUser that the brokers refused to delete.
    pub not_removed: Refused,
    /// True if the pass reached [`REMOVALS_MAX`], so that the next one should start early.
    pub has_more_removals: bool,
}

/// Plans the users of `tasks`, and applies their changes to the brokers.
///
/// `known` caches the brokers' users between passes: it is read if it is empty, and emptied if it may be wrong. `members`
/// returns the names of all KafkaUsers of the cluster, due or not. It is called after the planning, so that a resource
/// that has arrived meanwhile keeps its user. `on_removal` is told each other user before that is deleted.
///
/// # Errors
/// When the brokers do not respond. Some changes may have been applied.
pub async fn reconcile(
    admin: &mut Admin,
    known: &mut Option<KnownUsers>,
    common: Common,
    tasks: impl Iterator<Item = Task>,
    members: impl FnOnce() -> BTreeSet<String>,
    on_removal: impl Fn(&str),
) -> Result<Reconciled, ClientError> {
    let mut users = match known.take() {
        Some(users) => users,
        None => KnownUsers::read(admin).await?,
    };
    let common = Arc::new(common);
    let planned = stream::iter(tasks).map(|task| plan(task, &users, Arc::clone(&common)));
    let mut plans: Vec<Planned> = planned.buffered(COMPUTED_MAX).collect().await;
    let mut changes = removals(&users, &members(), &common.controller);
    changes.keys().for_each(|name| on_removal(name));
    let is_full = changes.len() == REMOVALS_MAX;
    for Planned { namespace, name, plan } in &mut plans {
        let change = std::mem::take(&mut plan.change);
        if change != UserChange::default() {
            tracing::info!(
                target: "ottla_operator::user",
                user = %format_args!("{namespace}/{name}"),
                rules_created = change.create.len(),
                rules_deleted = change.delete.len(),
                password = change.password.is_some(),
                quotas = !change.quotas.is_empty(),
                "change a user"
            );
            changes.insert(name.clone(), change);
        }
    }
    let mut refused = if changes.is_empty() { Refused::new() } else { users.change(admin, &changes).await? };
    let has_more_removals = is_full && refused.len() < REMOVALS_MAX;
    *known = refused.is_empty().then_some(users);
    let verdicts = plans.into_iter().map(|Planned { name, plan, .. }| {
        let verdict = refused.remove(&name).map_or(Ok(plan), Err);
        (name, verdict)
    });
    Ok(Reconciled { verdicts: verdicts.collect(), not_removed: refused, has_more_removals })
}

/// A user's plan, without its resource and Secrets.
struct Planned {
    namespace: String,
    name: String,
    plan: UserPlan,
}

/// Plans a user on another thread, since signing a certificate takes milliseconds.
async fn plan(task: Task, known: &KnownUsers, common: Arc<Common>) -> Planned {
    let Task { user, secrets: [secret, own_password] } = task;
    let (namespace, name) = (user.namespace().to_owned(), user.name().to_owned());
    let (rules, quotas) = (known.rules(&name).cloned(), known.quotas(&name).cloned());
    let has_password = known.has_password(&name).map_err(str::to_owned);
    let planned = tokio::task::spawn_blocking(move || {
        let observed = ObservedUser {
            secret: secret.as_ref(),
            own_password: own_password.as_ref(),
            rules: rules.as_ref(),
            quotas: quotas.as_ref(),
            has_password: has_password.as_ref().copied().map_err(String::as_str),
        };
        let Common { controller, clients_ca, settings, now } = &*common;
        plan_user(&user, observed, &Inputs { controller, clients_ca, settings, fresh: Fresh::RANDOM }, now())
    });
    Planned { namespace, name, plan: planned.await.expect("planning does not panic") }
}

/// Returns the changes that delete the rules, quotas and passwords of users without a KafkaUser.
fn removals(
    known: &KnownUsers,
    members: &BTreeSet<String>,
    controller: &UserController,
) -> BTreeMap<String, UserChange> {
    let strays = known.names().into_iter().filter(|name| !members.contains(*name) && controller.forgets(name));
    strays.filter_map(|name| Some((name.to_owned(), known.removal(name, controller)?))).take(REMOVALS_MAX).collect()
}

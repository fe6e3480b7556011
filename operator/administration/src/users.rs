//! Reconciles a batch of users with their resources: reads the brokers' users, plans each user, and sends all changes
//! together. It also deletes users that exist on the brokers but have no KafkaUser.
//!
//! A batch has the users of one namespace. A tenant's batch deletes only its own users. The owner's batch leaves those
//! in place while the tenant has a grant, and confines them to it.
//!
//! Callers supply the Secrets. Once the brokers have accepted a user's change, they write its Secret and then its status.

mod brokers;
mod marks;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::{StreamExt, stream};
use ottla_client::{Admin, ClientError};
use ottla_crds::raw::KafkaUser;
use ottla_model::Object;
use ottla_model::tenancy::{login_of, qualify, split};
use ottla_plan::Settings;
use ottla_plan::forecast::{Effects, Kind};
use ottla_plan::model::UserController;
use ottla_plan::users::{ClientsCa, Fresh, Inputs, ObservedUser, Requested, UserChange, UserPlan, plan_user, tenant};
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
    /// Its objects of cert-manager.
    pub requested: Requested,
}

/// The inputs that all users of a batch share.
pub struct Common {
    /// The cluster's settings for users.
    pub controller: UserController,
    /// The namespace of the users, if they are a tenant's.
    pub tenant: Option<String>,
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
    /// The users that the brokers have deleted, because their KafkaUser is gone or being deleted.
    pub removed: Vec<String>,
    /// The users without a KafkaUser that the brokers refused to delete.
    pub not_removed: Refused,
    /// True if the pass reached [`REMOVALS_MAX`], so that the next one should start early.
    pub has_more_removals: bool,
}

/// The plans for a batch.
struct Batch {
    /// The plan of each task, without its change.
    plans: Vec<(KafkaUser, UserPlan)>,
    /// The changes to send to the brokers, by login name.
    changes: BTreeMap<String, UserChange>,
    /// The users that those delete.
    removed: Vec<String>,
    /// True if the batch has reached [`REMOVALS_MAX`].
    is_full: bool,
}

/// Plans the users of `tasks`, and applies their changes to the brokers.
///
/// `known` caches the brokers' users between passes: it is read if it is empty, and emptied if it may be wrong. `members`
/// returns the names of the cluster's KafkaUsers in that namespace, due or not. It is called after the planning, so that a resource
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
    let Batch { plans, mut changes, mut removed, is_full } =
        plan_batch(&users, &common, tasks, members, on_removal).await;
    if common.tenant.is_none() {
        changes.extend(marks::plan(&users, &plans, &changes, &common.controller));
    }
    let mut refused = if changes.is_empty() { Refused::new() } else { users.change(admin, &changes).await? };
    let has_more_removals = is_full && refused.len() < REMOVALS_MAX;
    removed.retain(|name| !refused.contains_key(name));
    *known = refused.is_empty().then_some(users);
    let verdicts = plans.into_iter().map(|(user, plan)| {
        let verdict = refused.remove(&login_of(&user)).map_or(Ok(plan), Err);
        (user.name().to_owned(), verdict)
    });
    Ok(Reconciled { verdicts: verdicts.collect(), removed, not_removed: refused, has_more_removals })
}

/// Adds what [`reconcile`] would do to `effects`, and changes nothing. `tasks` are all users of their namespace.
pub async fn predict(known: &KnownUsers, common: Common, tasks: Vec<Task>, effects: &mut Effects) {
    let members = BTreeSet::from_iter(tasks.iter().map(|task| task.user.name().to_owned()));
    let batch = plan_batch(known, &Arc::new(common), tasks.into_iter(), || members, |_| {}).await;
    batch.changes.iter().for_each(|(login, change)| effects.add_user(login, change));
    for (user, plan) in batch.plans {
        effects.add_status(&user, &plan.status.unwrap_or_default());
    }
    if batch.is_full {
        effects.add(Kind::Unchecked, "users", format!("only the first {REMOVALS_MAX} that are removed are listed"));
    }
}

/// Plans the users of `tasks`, and the removal of those that are no `members`.
async fn plan_batch(
    users: &KnownUsers,
    common: &Arc<Common>,
    tasks: impl Iterator<Item = Task>,
    members: impl FnOnce() -> BTreeSet<String>,
    on_removal: impl Fn(&str),
) -> Batch {
    let planned = stream::iter(tasks).map(|task| plan(task, users, Arc::clone(common)));
    let mut plans: Vec<(KafkaUser, UserPlan)> = planned.buffered(COMPUTED_MAX).collect().await;
    let present = users.names(&qualify(common.tenant.as_deref(), ""));
    let mut changes = removals(users, &present, &members(), common);
    let mut removed = Vec::from_iter(changes.keys().cloned());
    removed.iter().for_each(|name| on_removal(name));
    let is_full = changes.len() == REMOVALS_MAX;
    let mut count = (present.len() - changes.len()) as u64;
    if common.tenant.is_none() {
        changes.extend(confinements(users, &present, &common.controller));
    }
    for (user, plan) in &mut plans {
        let (namespace, name, login) = (user.namespace(), user.name(), login_of(user));
        if let Some(grant) = common.controller.tenants.grant_of(user).filter(|_| !present.contains(login.as_str()))
            && let Some(refusal) = tenant::reserve(grant, &mut count, user, plan, (common.now)())
        {
            *plan = refusal;
        }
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
            if user.metadata.deletion_timestamp.is_some() {
                removed.push(login.clone());
            }
            changes.insert(login, change);
        }
    }
    Batch { plans, changes, removed, is_full }
}

/// Plans a user on another thread, since signing a certificate takes milliseconds.
async fn plan(task: Task, known: &KnownUsers, common: Arc<Common>) -> (KafkaUser, UserPlan) {
    let Task { user, secrets: [secret, own_password], requested } = task;
    let name = login_of(&user);
    let (rules, quotas) = (known.rules(&name).cloned(), known.quotas(&name).cloned());
    let has_password = known.has_password(&name).map_err(str::to_owned);
    let planned = tokio::task::spawn_blocking(move || {
        let observed = ObservedUser {
            secret: secret.as_ref(),
            own_password: own_password.as_ref(),
            requested: &requested,
            rules: rules.as_ref(),
            quotas: quotas.as_ref(),
            has_password: has_password.as_ref().copied().map_err(String::as_str),
        };
        let Common { controller, clients_ca, settings, now, .. } = &*common;
        let plan =
            plan_user(&user, observed, &Inputs { controller, clients_ca, settings, fresh: Fresh::RANDOM }, now());
        (user, plan)
    });
    planned.await.expect("planning does not panic")
}

/// Returns the changes that delete the permissions, quotas and passwords of users without a KafkaUser.
fn removals(
    known: &KnownUsers,
    present: &BTreeSet<&str>,
    members: &BTreeSet<String>,
    Common { controller, tenant, .. }: &Common,
) -> BTreeMap<String, UserChange> {
    let is_stray = |login: &str| match (tenant, split(login)) {
        // Only a tenant's own batch knows its KafkaUsers. A namespace that cannot be read has no batch.
        (None, (Some(namespace), _)) => controller.tenants.get(namespace).is_none(),
        (_, (_, name)) => !members.contains(name),
    };
    let is_removable = |login: &str| {
        controller.forgets(login) || (controller.is_revocable_super_user(login) && marks::is_marked(known, login))
    };
    let strays = present.iter().copied().filter(|login| is_stray(login) && is_removable(login));
    strays.filter_map(|name| Some((name.to_owned(), known.removal(name, controller)?))).take(REMOVALS_MAX).collect()
}

/// Returns the changes that take from the users of all tenants whatever their grants no longer allow.
fn confinements(
    known: &KnownUsers,
    present: &BTreeSet<&str>,
    controller: &UserController,
) -> Vec<(String, UserChange)> {
    let confine = |name: &str| {
        let grant = controller.tenants.get(split(name).0?).filter(|_| controller.forgets(name))?;
        let change = tenant::confine(grant, known.rules(name), known.quotas(name));
        (change != UserChange::default()).then(|| {
            tracing::info!(target: "ottla_operator::user", user = name, "confine a user to its grant");
            (name.to_owned(), change)
        })
    };
    present.iter().copied().filter_map(confine).collect()
}

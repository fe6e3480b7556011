//! Reconciles the KafkaUsers in the manifests as on Kubernetes, and writes their Secrets as files for clients.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;

use ottla_administration::users::{KnownUsers, Refused};
use ottla_client::ClientError;
use ottla_crds::{Kafka, KafkaUser, Kind};
use ottla_model::{ObjectKind, names};
use ottla_plan::model::UserController;
use ottla_plan::users::{
    ClientsCa, Fresh, Inputs, ObservedUser, UserPlan, plan_user, secrets, user_failed, user_unserved,
};
use ottla_plan::{Access, Settings};
use tokio::time::Instant;

use crate::client_files;
use crate::now;
use crate::state::State;
use crate::topics::why_unserved;

/// The retry delay after a broker failed to respond or rejected a change.
const RETRY: Duration = Duration::from_secs(2);

/// When the users of each cluster are due, by its namespace and name.
#[derive(Debug, Default)]
pub(crate) struct Users(BTreeMap<(String, String), Due>);

/// When a cluster's users are due. A change of its certificates or settings makes them due earlier.
#[derive(Debug)]
struct Due {
    at: Instant,
    access: Access,
    controller: UserController,
    /// True if the brokers did not answer, so that the statuses may be those of an earlier run.
    is_behind: bool,
}

impl Users {
    /// Makes all users due in the next pass.
    pub(crate) fn make_due(&mut self) {
        self.0.clear();
    }

    /// Returns whether the users of a cluster wait for its brokers to answer.
    pub(crate) fn are_behind(&self) -> bool {
        self.0.values().any(|due| due.is_behind)
    }

    /// Reconciles the users of a cluster if they are due. Returns the time until they are due again.
    pub(crate) async fn pass(
        &mut self,
        kafka: &Kafka,
        (access, controller): (&Access, &UserController),
        users: &mut [KafkaUser],
        state: &mut State,
        folder: &Path,
    ) -> std::io::Result<Duration> {
        let key = (kafka.namespace().to_owned(), kafka.name().to_owned());
        let unchanged = self
            .0
            .get(&key)
            .filter(|due| due.access.credentials == access.credentials && due.controller == *controller);
        if let Some(rest) = unchanged.and_then(|due| due.at.checked_duration_since(Instant::now())) {
            return Ok(rest);
        }
        let is_of = |user: &&mut KafkaUser| {
            user.namespace() == controller.namespace && user.label(names::CLUSTER) == Some(kafka.name())
        };
        let mut own: Vec<&mut KafkaUser> = users.iter_mut().filter(is_of).collect();
        let mut next = Duration::from_millis(u64::try_from(controller.interval_ms).unwrap_or(u64::MAX));
        let worked = work(kafka, access, controller, &own, state).await;
        let is_behind = worked.is_err() && !own.is_empty();
        match worked {
            Ok((plans, refused)) => {
                for (user, plan) in own.iter_mut().zip(plans) {
                    if plan.is_waiting || refused.contains_key(user.name()) {
                        next = next.min(RETRY);
                    }
                    settle(user, plan, refused.get(user.name()), state);
                }
            }
            Err(error) => {
                tracing::debug!("users of {} have to wait: {error}", kafka.name());
                next = RETRY;
            }
        }
        for user in own {
            client_files::write(kafka, user, state, folder)?;
        }
        self.0.insert(
            key,
            Due { at: Instant::now() + next, access: access.clone(), controller: controller.clone(), is_behind },
        );
        Ok(next)
    }
}

/// Plans the users of a cluster and applies the changes to its brokers. Also deletes users that are not in the
/// manifests.
async fn work(
    kafka: &Kafka,
    access: &Access,
    controller: &UserController,
    users: &[&mut KafkaUser],
    state: &State,
) -> Result<(Vec<UserPlan>, Refused), ClientError> {
    let mut admin = ottla_administration::connect(access).await?;
    let mut known = KnownUsers::read(&mut admin).await?;
    let ca =
        ClientsCa::secrets(kafka.name()).map(|name| state.object(kafka.namespace(), &ObjectKind::Secret.named(name)));
    let (clients_ca, settings) = (ClientsCa::read(kafka.name(), &ca, controller), Settings::default());
    let around = Inputs { controller, clients_ca: &clients_ca, settings: &settings, fresh: Fresh::RANDOM };
    let (mut plans, mut changes) = (Vec::new(), BTreeMap::new());
    for user in users {
        let (own, source) = secrets(user, controller);
        let (secret, own_password) =
            (state.object(user.namespace(), &own), source.and_then(|key| state.object(user.namespace(), &key)));
        let observed = ObservedUser {
            secret: secret.as_ref(),
            own_password: own_password.as_ref(),
            rules: known.rules(user.name()),
            has_password: known.has_password(user.name()),
            quotas: known.quotas(user.name()),
        };
        let mut plan = plan_user(user, observed, &around, now());
        changes.insert(user.name().to_owned(), std::mem::take(&mut plan.change));
        plans.push(plan);
    }
    let in_files: BTreeSet<&str> = users.iter().map(|user| user.name()).collect();
    for name in known.names().into_iter().filter(|name| !in_files.contains(name) && controller.forgets(name)) {
        let Some(change) = known.removal(name, controller) else { continue };
        tracing::info!(
            "user {name} of {} is not in the manifests; deleting its ACLs, quotas and password",
            kafka.name()
        );
        changes.insert(name.to_owned(), change);
    }
    let refused = known.change(&mut admin, &changes).await?;
    Ok((plans, refused))
}

/// Stores the Secret and the status of a reconciled user.
fn settle(user: &mut KafkaUser, plan: UserPlan, refused: Option<&ClientError>, state: &mut State) {
    if let Some(error) = refused {
        let status = user_failed(user, &error.to_string(), now());
        return state.report(user, status);
    }
    if let Some(issued) = &plan.issued {
        tracing::debug!("{issued}");
    }
    let objects = &mut state.namespaces.entry(user.namespace().to_owned()).or_default().objects;
    match plan.secret.as_ref().map_or(Ok(()), |action| objects.execute(action)) {
        Ok(()) => plan.status.into_iter().for_each(|status| state.report(user, status)),
        Err(error) => {
            let status = user_failed(user, &error.to_string(), now());
            state.report(user, status);
        }
    }
}

/// Writes the reason into the status of each KafkaUser that no cluster serves.
pub(crate) fn report_unserved(users: &mut [KafkaUser], kafkas: &[Kafka], state: &mut State) {
    for user in users {
        if let Some(why) = why_unserved(user, kafkas, ("users", "userOperator")) {
            let status = user_unserved(user, &why, now());
            state.report(user, status);
        }
    }
}

/// Deletes the Secrets and files of users that are no longer in the manifests. Unlike topics and clusters, users have
/// no data to lose, and a removed user must not be able to log in.
pub(crate) fn delete_removed(users: &[KafkaUser], state: &mut State, folder: &Path) -> std::io::Result<()> {
    let removed = state.removed(users);
    removed.iter().try_for_each(|(home, name)| client_files::remove(folder, home, name))?;
    state.forget_with_secrets(Kind::KafkaUser, &removed);
    Ok(())
}

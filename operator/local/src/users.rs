//! Reconciles the KafkaUsers in the manifests as on Kubernetes, and writes their Secrets as files for clients.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use ottla_administration::users::{self, Common, Task};
use ottla_client::ClientError;
use ottla_crds::Kind;
use ottla_crds::kafka::Entities;
use ottla_crds::raw::{Kafka, KafkaUser};
use ottla_model::ObjectKind;
use ottla_model::tenancy::{cluster_of, tenant_of};
use ottla_plan::model::UserController;
use ottla_plan::users::{ClientsCa, UserPlan, secrets, user_failed, user_unserved};
use ottla_plan::{Access, Settings};
use tokio::time::Instant;

use crate::client_files;
use crate::now;
use crate::state::State;
use crate::topics::why_unserved;

/// The retry delay after a broker failed to respond or rejected a change.
const RETRY: Duration = Duration::from_secs(2);

/// The state of the users of each cluster, by its namespace and name.
#[derive(Debug, Default)]
pub(crate) struct Users {
    due: BTreeMap<(String, String), Due>,
}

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
        self.due.clear();
    }

    /// Returns whether the users of a cluster wait for its brokers to answer.
    pub(crate) fn are_behind(&self) -> bool {
        self.due.values().any(|due| due.is_behind)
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
            .due
            .get(&key)
            .filter(|due| due.access.credentials == access.credentials && due.controller == *controller);
        if let Some(rest) = unchanged.and_then(|due| due.at.checked_duration_since(Instant::now())) {
            return Ok(rest);
        }
        let is_of = |user: &&mut KafkaUser| cluster_of(user) == Some((&controller.namespace, kafka.name()));
        let mut own: Vec<&mut KafkaUser> = users.iter_mut().filter(is_of).collect();
        let mut next = Duration::from_millis(u64::try_from(controller.interval_ms).unwrap_or(u64::MAX));
        let worked = work(kafka, access, controller, &mut own, state).await;
        let is_behind = worked.is_err() && !own.is_empty();
        match worked {
            Ok(true) => {}
            Ok(false) => next = next.min(RETRY),
            Err(error) => {
                tracing::debug!("users of {} have to wait: {error}", kafka.name());
                next = RETRY;
            }
        }
        for user in own {
            client_files::write(kafka, user, state, folder)?;
        }
        self.due.insert(
            key,
            Due { at: Instant::now() + next, access: access.clone(), controller: controller.clone(), is_behind },
        );
        Ok(next)
    }
}

/// Reconciles the brokers with the users of a cluster, whose Secrets are in the state. Returns whether all have settled.
async fn work(
    kafka: &Kafka,
    access: &Access,
    controller: &UserController,
    own: &mut [&mut KafkaUser],
    state: &mut State,
) -> Result<bool, ClientError> {
    let mut admin = ottla_administration::connect(access).await?;
    let ca =
        ClientsCa::secrets(kafka.name()).map(|name| state.object(kafka.namespace(), &ObjectKind::Secret.named(name)));
    // A namespace without users needs a batch too, which removes its last one.
    let tenants = controller.tenants.namespaces().map(|tenant| Some(tenant.to_owned()));
    let mut batches: BTreeMap<_, Vec<&mut KafkaUser>> = tenants.chain([None]).map(|key| (key, Vec::new())).collect();
    for user in own {
        batches.entry(tenant_of(user).map(str::to_owned)).or_default().push(user);
    }
    let on_removal = |name: &str| {
        tracing::info!(
            "user {name} of {} is not in the manifests; deleting its permissions, quotas and password",
            kafka.name()
        );
    };
    let (mut known, mut is_settled) = (None, true);
    for (tenant, batch) in batches {
        let clients_ca = ClientsCa::read(kafka.name(), &ca, controller);
        let settings = Settings::default();
        let common = Common { controller: controller.clone(), tenant, clients_ca, settings, now };
        let tasks = batch.iter().map(|user| {
            let (secret, source) = secrets(user, controller);
            let secrets = [Some(secret), source].map(|key| state.object(user.namespace(), &key?));
            let requested = Err("that needs Kubernetes; remove spec.clientsCa".to_owned());
            Task { user: KafkaUser::clone(user), secrets, requested }
        });
        let members = || batch.iter().map(|user| user.name().to_owned()).collect();
        let mut done = users::reconcile(&mut admin, &mut known, common, tasks, members, on_removal).await?;
        is_settled &= !done.has_more_removals && done.not_removed.is_empty();
        for user in batch {
            if let Some(verdict) = done.verdicts.remove(user.name()) {
                is_settled &= verdict.as_ref().is_ok_and(|plan| !plan.is_waiting);
                settle(user, verdict, state);
            }
        }
    }
    Ok(is_settled)
}

/// Stores the Secret and the status of a reconciled user.
fn settle(user: &mut KafkaUser, verdict: Result<UserPlan, ClientError>, state: &mut State) {
    let plan = match verdict {
        Ok(plan) => plan,
        Err(error) => {
            let status = user_failed(user, &error.to_string(), now());
            return state.report(user, status);
        }
    };
    if let Some(issued) = &plan.issued {
        tracing::debug!("{issued}");
    }
    if let Some(event) = &plan.event {
        tracing::info!("{}", event.note);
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
        if let Some(why) = why_unserved(user, kafkas, Entities::Users) {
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

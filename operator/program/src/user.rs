//! The controller of KafkaUsers: reconciles the users on the brokers, and the Secrets with their credentials.
//!
//! As with topics, all due users of a cluster are reconciled together. A pass reads their Secrets, has
//! [`users::reconcile`] change the brokers, and then writes Secrets and statuses. Between passes, [`poll`] looks for
//! changes to those Secrets.

mod poll;
mod secret;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{Stream, StreamExt, stream};
use kube::Resource;
use kube::runtime::events::EventType;
use ottla_administration::users::{self, Common, Reconciled};
use ottla_client::ClientError;
use ottla_crds::raw::KafkaUser;
use ottla_crds::user::UserAuthenticationType;
use ottla_crds::{Kind, Status};
use ottla_model::{Object, ObjectKey, ObjectKind, tenancy};
use ottla_plan::REFUSED;
use ottla_plan::model::UserController;
use ottla_plan::users::{ClientsCa, Requested, UserPlan, requested, secrets, user_failed, user_unserved, user_waiting};
use serde_json::Value;

use self::poll::Poll;
use crate::clusters::{Clusters, Key, Link, Part, tenant_of};
use crate::compact::CompactUser;
use crate::connection::Unreachable;
use crate::context::{Context, USERS_MAX, WRITES_MAX, lock, now};
use crate::error::{Attempt, Error};
use crate::members::{Batch, Done, Member};
use crate::passes::{self, Reconciler, Shared};
use crate::session::State;
use crate::unserved::{claimed, served};
use crate::{apply, observe, owner, report};

/// The lower bound of the periodic reconciliation interval.
const INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The retry delay for a problem that is temporary or that a user may have fixed.
const RETRY: Duration = Duration::from_secs(10);

/// Reconciles the KafkaUsers of one namespace, or of all, until `stop` completes.
pub(crate) async fn run(context: Arc<Context>, namespace: Option<String>, stop: impl Future<Output = ()>) {
    let members: Shared<ottla_crds::KafkaUser, ()> = Shared::default();
    passes::count(&context, &members);
    let users = Users { context: Arc::clone(&context), members: Arc::clone(&members), poll: Poll::default() };
    passes::run(&context, namespace.as_deref(), &members, &users, stop).await;
}

struct Users {
    context: Arc<Context>,
    members: Shared<ottla_crds::KafkaUser, ()>,
    poll: Poll,
}

/// A due user, with its own Secret and the Secret that holds a user-provided password.
struct Task {
    compact: Arc<CompactUser>,
    user: KafkaUser,
    secrets: Result<[Option<Object>; 2], Error>,
    requested: Requested,
}

impl Reconciler for Users {
    type Kind = ottla_crds::KafkaUser;
    type Memory = ();

    fn links(&self, clusters: &Clusters) -> BTreeMap<Key, Arc<Link>> {
        clusters.by(Part::Users)
    }

    fn woken(&self) -> impl Stream<Item = Key> {
        self.poll.changes(&self.context)
    }

    async fn pass(&self, batch: Batch<ottla_crds::KafkaUser, ()>) -> Done<ottla_crds::KafkaUser, ()> {
        let began = Instant::now();
        // Deleted users are found by comparing with the brokers.
        let Batch { key, link, members, .. } = batch;
        let controller = link.as_ref().and_then(|link| link.users.as_ref());
        let done = |next, again| Done { key: key.clone(), memory: (), next, gone: Vec::new(), again };
        let Some((link, controller)) = link.as_ref().zip(controller) else {
            let next = self.report_unserved(&key, link.as_deref(), members, began).await;
            return done(next, None);
        };
        if link.is_dormant {
            // The users are due again when the link changes.
            return done(Vec::new(), None);
        }
        let interval = u64::try_from(controller.interval_ms).map_or(INTERVAL_MIN, Duration::from_millis);
        let interval = interval.max(INTERVAL_MIN);
        // Connect first, so that no Secrets are read while the brokers are unreachable.
        let opened = async { link.sessions.users.lock(link).await?.connection.open(&link.access).await.map(drop) };
        if let Err(unreached) = opened.await {
            let next = self.postpone(members, &unreached, began).await;
            return done(next, Some(unreached.wait));
        }
        let count = u32::try_from(members.len()).unwrap_or(u32::MAX).min(USERS_MAX);
        let _permits = self.context.users.acquire_many(count).await;
        let tasks = stream::iter(members).map(|member| self.task(member, controller, interval)).buffered(WRITES_MAX);
        let tasks: Vec<Task> = tasks.collect().await;
        let clients_ca = self.clients_ca(tenancy::split(&key.1).1, link, controller, &tasks).await;
        let (tenant, settings) = (tenant_of(&key).map(str::to_owned), self.context.settings.plan.clone());
        let common = Common { controller: controller.clone(), tenant, clients_ca, settings, now };
        match self.control(&key, link, &tasks, common).await {
            Ok(Reconciled { mut verdicts, removed, not_removed, has_more_removals }) => {
                Box::pin(self.announce_removals(&key, link, &removed)).await;
                for (name, error) in &not_removed {
                    tracing::warn!(namespace = key.0, cluster = key.1, user = name, %error, "failed to delete a user without a KafkaUser");
                }
                let written = tasks.into_iter().map(|task| {
                    let verdict = verdicts.remove(task.user.name());
                    self.conclude(task, verdict, interval, began)
                });
                let next = stream::iter(written).buffer_unordered(WRITES_MAX).collect().await;
                if has_more_removals {
                    done(next, Some(INTERVAL_MIN))
                } else if !not_removed.is_empty() {
                    done(next, Some(RETRY.min(interval)))
                } else {
                    done(next, Some(interval))
                }
            }
            Err(unreached) => {
                let members = tasks.into_iter().map(|task| Member { compact: task.compact, siblings: Vec::new() });
                let next = self.postpone(members.collect(), &unreached, began).await;
                done(next, Some(unreached.wait))
            }
        }
    }
}

impl Users {
    /// Reads the Secrets of a user, unless the user is paused, being deleted or unreadable.
    async fn task(
        &self,
        member: Member<ottla_crds::KafkaUser>,
        controller: &UserController,
        interval: Duration,
    ) -> Task {
        let (compact, user) = (Arc::clone(&member.compact), member.compact.resource());
        if compact.is_paused() || compact.meta().deletion_timestamp.is_some() || !compact.is_within_depth_limit() {
            return Task { compact, user, secrets: Ok([None, None]), requested: Ok([None, None]) };
        }
        let (own, source) = secrets(&user, controller);
        let read = async {
            let _permit = self.context.writes.acquire().await;
            let own = secret::read(&self.context.client, user.namespace(), &own).await?;
            let source = match &source {
                Some(source) => self.read(user.namespace(), source).await?,
                None => None,
            };
            Ok([own, source])
        };
        let secrets: Result<[Option<Object>; 2], Error> = read.await;
        let kind = user.spec.authentication_type();
        if let (Ok(found), Some(UserAuthenticationType::Tls | UserAuthenticationType::ScramSha512)) = (&secrets, kind) {
            let read = std::iter::once(own).chain(source).zip(found.iter().map(Option::as_ref));
            self.poll.record((user.namespace().to_owned(), user.name().to_owned()), read, interval);
        }
        let keys = secrets.as_ref().ok().and_then(|[own, _]| requested(&user, own.as_ref(), controller));
        let requested = match keys {
            Some(keys) => self.read_requested(user.namespace(), &keys).await,
            None => Ok([None, None]),
        };
        Task { compact, user, secrets, requested }
    }

    /// Reads a user's objects of cert-manager. A failure must not keep its ACLs from being updated.
    async fn read_requested(&self, namespace: &str, keys: &[ObjectKey; 2]) -> Requested {
        let _permit = self.context.writes.acquire().await;
        let explain = |error: Error| {
            format!(
                "a request failed ({error}); install cert-manager and set certManager: true in the operator's chart"
            )
        };
        let certificate = self.read(namespace, &keys[0]).await.map_err(explain)?;
        let secret = self.read(namespace, &keys[1]).await.map_err(explain)?;
        Ok([certificate, secret])
    }

    async fn read(&self, namespace: &str, key: &ObjectKey) -> Result<Option<Object>, Error> {
        observe::get(&self.context.client, namespace, key).await
    }

    /// Reads the clients CA, if any of these users authenticates by TLS.
    async fn clients_ca(&self, cluster: &str, link: &Link, controller: &UserController, tasks: &[Task]) -> ClientsCa {
        if !tasks.iter().any(|task| task.user.spec.authentication_type() == Some(UserAuthenticationType::Tls)) {
            return ClientsCa::unreadable("no user needs it".to_owned());
        }
        let [key, certificate] = ClientsCa::secrets(cluster).map(|name| ObjectKind::Secret.named(name));
        let read = futures::try_join!(self.read(link.home(), &key), self.read(link.home(), &certificate));
        match read {
            Ok((key, certificate)) => ClientsCa::read(cluster, &[key, certificate], controller),
            Err(error) => ClientsCa::unreadable(error.to_string()),
        }
    }

    /// Reconciles the brokers with the users whose resource and Secrets could be read.
    async fn control(&self, key: &Key, link: &Link, tasks: &[Task], common: Common) -> Result<Reconciled, Unreachable> {
        let State { connection, known, .. } = &mut *link.sessions.users.lock(link).await?;
        let admin = connection.open(&link.access).await?;
        let readable = tasks.iter().filter(|task| task.compact.is_within_depth_limit());
        let readable = readable.filter_map(|task| {
            let secrets = task.secrets.as_ref().ok()?.clone();
            Some(users::Task { secrets, requested: task.requested.clone(), user: task.user.clone() })
        });
        let on_removal = |user: &str| {
            tracing::info!(namespace = key.0, cluster = key.1, user, "delete a user without a KafkaUser");
        };
        let members = || lock(&self.members).names(key);
        let reconciled = users::reconcile(admin, known, common, readable, members, on_removal).await;
        reconciled.inspect(|_| connection.answered()).map_err(|error| connection.failed(&error))
    }

    /// Publishes one event on the Kafka for the users that its brokers have deleted. Their KafkaUsers may be long gone.
    async fn announce_removals(&self, key: &Key, link: &Link, removed: &[String]) {
        if removed.is_empty() {
            return;
        }
        let kafka = owner::reference(Kind::Kafka, link.home(), tenancy::split(&key.1).1);
        let Ok(Some(kafka)) = observe::any(&self.context.client, &kafka).await else { return };
        let kafka = kafka.typed::<ottla_crds::Kafka>();
        let note = format!(
            "users without a KafkaUser have lost their permissions, quotas and passwords ({} in all): {}",
            removed.len(),
            removed.join(", ")
        );
        report::event(&self.context, (&kafka).into(), EventType::Normal, "UserDeleted", "Delete", note, None).await;
    }

    /// Writes the verdict for a user; an unreadable user has none. Returns its name and the delay until it is due again.
    async fn conclude(
        &self,
        task: Task,
        verdict: Option<Result<UserPlan, ClientError>>,
        interval: Duration,
        began: Instant,
    ) -> (String, Duration) {
        let _permit = self.context.writes.acquire().await;
        let user = &task.user;
        let [certificate, _] = task.requested.unwrap_or_default();
        let done = match (task.secrets, verdict) {
            (Err(error), _) => {
                let written = report::denied(&self.context.client, user.into(), &error).await;
                written.and(Err(error))
            }
            (Ok(_), Some(Err(error))) => {
                let status = user_failed(user, &error.to_string(), now());
                let written = report::status(&self.context.client, user.into(), &status).await;
                written.and(Err(error).attempt(|| format!("update the user {}", user.name())))
            }
            (Ok([secret, _]), Some(Ok(plan))) => self.write(user, &plan, [certificate.as_ref(), secret.as_ref()]).await,
            (Ok(_), None) => {
                let status = Some(user_failed(user, "spec is nested too deeply to be read", now()));
                self.write(user, &UserPlan { status, ..UserPlan::default() }, [None, None]).await
            }
        };
        let next = self.context.settled(Kind::KafkaUser, user.namespace(), user.name(), began.elapsed(), done);
        (user.name().to_owned(), next.unwrap_or_else(Some).unwrap_or(interval))
    }

    /// Carries out a plan. `seen` has the user's Certificate and its Secret.
    async fn write(
        &self,
        user: &KafkaUser,
        plan: &UserPlan,
        seen: [Option<&Object>; 2],
    ) -> Result<Option<Duration>, Error> {
        if let Some(issued) = &plan.issued {
            tracing::info!(namespace = user.namespace(), "{issued}");
        }
        for (action, seen) in [(&plan.certificate, seen[0]), (&plan.secret, seen[1])] {
            let Some(action) = action else { continue };
            let Err(error) = apply::single(&self.context, user.namespace(), action, seen).await else { continue };
            if let Some(why) = error.refusal() {
                let planned = plan.status.as_ref().unwrap_or(user.status.json());
                let why = format!("{}: {why}", action.target());
                let status = report::not_ready(planned, user.status.json(), REFUSED, &why, now());
                report::status(&self.context.client, user.into(), &status).await?;
            }
            return Err(error);
        }
        if let Some(action) = &plan.secret {
            Box::pin(report::planned(&self.context, user.into(), plan.event.as_slice(), Some(action.target()))).await;
            // No watch reports a new password or certificate.
            self.context.dependents.wake(Kind::KafkaUser, user.namespace(), user.name());
        }
        if let Some(status) = &plan.status {
            report::status(&self.context.client, user.into(), &claimed(user, status.clone(), now())).await?;
        }
        Ok(plan.is_waiting.then_some(RETRY))
    }

    /// Writes statuses that explain why no cluster serves these users.
    async fn report_unserved(
        &self,
        key: &Key,
        link: Option<&Link>,
        members: Vec<Member<ottla_crds::KafkaUser>>,
        began: Instant,
    ) -> Vec<(String, Duration)> {
        if members.is_empty() {
            return Vec::new();
        }
        let served = served(&self.context, Part::Users, key, link).await;
        let (served, again) = match &served {
            Ok(served) => (Some(served), served.next()),
            Err(error) => {
                tracing::warn!(namespace = key.0, cluster = key.1, %error, "failed to determine who serves these KafkaUsers");
                (None, Some(RETRY))
            }
        };
        let again = again.unwrap_or(self.context.settings.full_interval);
        let status = |user: &KafkaUser| Some(user_unserved(user, served?.why_not(user)?, now()));
        self.write_statuses(members, status, again, began).await
    }

    /// Requeues users whose brokers are unreachable. Ready users stay ready.
    async fn postpone(
        &self,
        members: Vec<Member<ottla_crds::KafkaUser>>,
        unreached: &Unreachable,
        began: Instant,
    ) -> Vec<(String, Duration)> {
        let status = |user: &KafkaUser| {
            let is_ready = user.status.holds("Ready");
            (unreached.is_lasting && !is_ready).then(|| user_waiting(user, &unreached.why, now()))
        };
        self.write_statuses(members, status, unreached.wait, began).await
    }

    /// Writes a status to each user for which `status` returns one.
    async fn write_statuses(
        &self,
        members: Vec<Member<ottla_crds::KafkaUser>>,
        status: impl Fn(&KafkaUser) -> Option<Value>,
        again: Duration,
        began: Instant,
    ) -> Vec<(String, Duration)> {
        let status = &status;
        let told = members.into_iter().map(|member| async move {
            let _permit = self.context.writes.acquire().await;
            let user = member.compact.resource();
            let done = match status(&user).filter(|_| !member.compact.is_paused()) {
                Some(status) => report::status(&self.context.client, (&user).into(), &status).await,
                None => Ok(()),
            };
            let done = self.context.settled(Kind::KafkaUser, user.namespace(), user.name(), began.elapsed(), done);
            (user.name().to_owned(), done.map_or_else(|wait| wait, |()| again))
        });
        stream::iter(told).buffer_unordered(WRITES_MAX).collect().await
    }
}

#[cfg(test)]
mod tests;

//! One cluster of the console, with the loop that observes it for all viewers.
//!
//! The loop runs fast while somebody looks, and slowly otherwise. A request never waits long for it: if the cluster does
//! not answer, the last image is served with the reason.

use std::any::{Any, TypeId};
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use ottla_advice::cluster::FILLING_SOON;
use ottla_advice::zones::Price;
use ottla_client::{Admin, ClientError, Settings};
use ottla_crds::Part;
use ottla_crds::kafka::KafkaStatus;
use ottla_http::StatusCode;
use ottla_model::hibernation::{HIBERNATE, HIBERNATED, HIBERNATING, WAKING};
use ottla_search::MaskRule;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};

use crate::history::History;
use crate::image::{Directory, Image};
use crate::journal::Journal;
use crate::kubernetes::Platform;
use crate::services::Services;
use crate::survey::{Samples, Survey, choose};
use crate::{Problem, Tried, View, Visitor};

/// The pause between rounds while somebody looks. Each `ITEMS_PER_PAUSE` partitions and groups add as much again.
const PAUSE_WATCHED: Duration = Duration::from_secs(2);
const ITEMS_PER_PAUSE: usize = 30_000;

/// The pause while nobody looks. It keeps the charts of the last hour complete.
const PAUSE_IDLE: Duration = Duration::from_secs(30);

/// The time after a request for which a cluster counts as looked at.
const ATTENTION: Duration = Duration::from_secs(20);

/// The longest round. Each request has its own timeout; this bounds their sum.
const ROUND_MAX: Duration = Duration::from_secs(90);

/// A round that has run this much longer than the one before makes the image count as stale.
const ROUND_LATE: Duration = Duration::from_secs(10);

/// The waits of a request: for the first image, for one that replaces an idle one, and for one that shows a change.
const FIRST_WAIT: Duration = Duration::from_secs(5);
const WAKE_WAIT: Duration = Duration::from_millis(150);
const REFRESH_WAIT: Duration = Duration::from_secs(3);

/// The way to a cluster, and the credentials.
#[derive(Clone, Debug, Default)]
pub struct Connection {
    /// The addresses (`host:port`).
    pub bootstrap: Vec<String>,
    /// TLS, login and client id.
    pub settings: Settings,
}

/// The configuration of a cluster.
#[derive(Clone, Default)]
pub struct ClusterSettings {
    /// Its name in addresses.
    pub name: String,
    /// True if the console refuses all changes.
    pub is_read_only: bool,
    /// True if its owner lets visitors change the settings of connectors.
    pub edits_connectors: bool,
    /// Its schema registry and its Connect clusters.
    pub services: Services,
    /// The parts of messages that no visitor sees.
    pub masks: Vec<MaskRule>,
    /// The price of its traffic between zones, unless that is the list price of its cloud.
    pub zone_price: Option<Price>,
    /// Its resources and pods, if an operator runs it.
    pub platform: Option<Arc<dyn Platform>>,
}

/// A cluster. Its loop ends when it is closed or dropped.
pub struct Cluster {
    name: String,
    settings: Mutex<Arc<ClusterSettings>>,
    connection: Mutex<Arc<Connection>>,
    journal: Arc<Journal>,
    latest: watch::Sender<Latest>,
    wake: Arc<Notify>,
    demand: Mutex<Demand>,
    parts: Mutex<BTreeMap<TypeId, Arc<dyn Any + Send + Sync>>>,
    pub(crate) history: Mutex<History>,
    pub(crate) samples: Mutex<Samples>,
}

/// The result of the last round.
#[derive(Clone, Default)]
struct Latest {
    image: Option<Arc<Image>>,
    failure: Option<Problem>,
    /// The beginning of that round.
    began: Option<Instant>,
    is_closed: bool,
}

/// The state that requests share with the loop.
#[derive(Default)]
struct Demand {
    looked_at: Option<Instant>,
    /// True if something was changed, so that the next round must also read what rarely changes.
    has_changed: bool,
    /// The beginning of the round in progress.
    running_since: Option<Instant>,
    /// The duration of the last round. Each round waits for the nodes that hang.
    took: Duration,
}

impl Connection {
    /// Connects an administrator.
    ///
    /// # Errors
    /// If no broker accepts the connection.
    pub async fn admin(&self) -> Result<Admin, Problem> {
        Box::pin(Admin::connect(&self.bootstrap, self.settings.clone())).await.tried("connect to the cluster")
    }
}

impl Cluster {
    /// Starts observing with the console's own credentials. It must be called within a Tokio runtime.
    pub fn start(settings: ClusterSettings, connection: Connection) -> Arc<Cluster> {
        let cluster = Cluster::new(settings, connection);
        tokio::spawn(Box::pin(observe(Arc::downgrade(&cluster), Arc::clone(&cluster.wake))));
        cluster
    }

    /// Observes a cluster once, for `ottla status`.
    ///
    /// # Errors
    /// If no broker tells the brokers and the topics.
    pub async fn observe_once(settings: ClusterSettings, connection: Connection) -> Result<View, ClientError> {
        let (cluster, mut survey) = (Cluster::new(settings, connection), Survey::default());
        survey.is_thorough = true;
        let mut image = Box::pin(survey.round(&cluster, &Image::default(), PAUSE_WATCHED, false)).await?;
        // Only a second round shows if the writes go on, and if a small lag is more than transaction markers.
        let may_fill = |Directory { facts, written, .. }: &Directory| {
            facts.space.is_some_and(|(_, free)| (free as f64) < written[0].max(written[1]) * FILLING_SOON)
        };
        let (must_wait, must_sample) = (image.directories.iter().any(may_fill), choose(&image).iter().any(|one| one.1));
        if must_wait || must_sample {
            drop(timeout(FIRST_WAIT, Box::pin(survey.sample_groups(&image, &cluster.samples))).await);
            tokio::time::sleep(PAUSE_WATCHED * u32::from(must_wait)).await;
            image = Box::pin(survey.round(&cluster, &image, PAUSE_WATCHED, false)).await?;
        }
        Ok(View { cluster, image: Arc::new(image), sight: None, problem: None })
    }

    fn new(settings: ClusterSettings, connection: Connection) -> Arc<Cluster> {
        Arc::new(Cluster {
            name: settings.name.clone(),
            settings: Mutex::new(Arc::new(settings)),
            journal: Arc::new(Journal::new(&connection.bootstrap, connection.settings.clone())),
            connection: Mutex::new(Arc::new(connection)),
            latest: watch::Sender::default(),
            wake: Arc::default(),
            demand: Mutex::default(),
            parts: Mutex::default(),
            history: Mutex::default(),
            samples: Mutex::default(),
        })
    }

    /// Returns its name in addresses.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns its configuration.
    pub fn settings(&self) -> Arc<ClusterSettings> {
        Arc::clone(&self.settings.lock())
    }

    /// Returns its schema registry and its Connect clusters.
    pub fn services(&self) -> Services {
        self.settings().services.clone()
    }

    /// Returns its resources and pods, if an operator runs it.
    pub fn platform(&self) -> Option<Arc<dyn Platform>> {
        self.settings().platform.clone()
    }

    /// Returns why no broker answers, if the cluster hibernates or is waking. It names nothing, because the brokers cannot
    /// be asked for a visitor's rights meanwhile.
    pub fn hibernation(&self) -> Option<Problem> {
        let status = KafkaStatus::decode(&self.platform()?.facts().kafka.as_ref()?.status());
        let wake = || format!("To wake it, remove the annotation `{HIBERNATE}` from its Kafka resource.");
        let (answer, remedy) = match status.phase() {
            HIBERNATING | HIBERNATED => ("The cluster is hibernating.", wake()),
            WAKING => ("The cluster is waking from hibernation.", "Wait until its brokers have started.".to_owned()),
            _ => return None,
        };
        Some(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "reach the cluster", answer, remedy))
    }

    /// Returns the address of each listener for clients, if an operator runs it. The console then uses another listener.
    pub fn client_listeners(&self) -> Option<String> {
        let status = KafkaStatus::decode(&self.platform()?.facts().kafka.as_ref()?.status());
        let addresses = status.listeners.into_iter().flatten().filter_map(|listener| listener.bootstrap_servers);
        Some(Vec::from_iter(addresses).join("\n"))
    }

    /// Replaces the cause of a failure to reach the cluster, if that is hibernation.
    pub fn explain(&self, problem: Problem) -> Problem {
        match (502..=504).contains(&problem.status).then(|| self.hibernation()).flatten() {
            Some(cause) => Problem { tried: problem.tried, ..cause },
            None => problem,
        }
    }

    /// Returns its journal of changes.
    pub fn journal(&self) -> &Journal {
        &self.journal
    }

    /// Returns the console's own connection. Anything done for a visitor uses the visitor's instead.
    pub fn connection(&self) -> Arc<Connection> {
        Arc::clone(&self.connection.lock())
    }

    /// Replaces the settings and the connection, as after the renewal of a certificate. The name and the history stay.
    pub fn reconfigure(&self, settings: ClusterSettings, connection: Connection) {
        self.journal.reconnect(&connection.bootstrap, connection.settings.clone());
        *self.settings.lock() = Arc::new(settings);
        *self.connection.lock() = Arc::new(connection);
        self.wake.notify_one();
    }

    /// Returns the state that a screen keeps for this cluster, such as a cache. There is one value of each type.
    pub fn part<T: Any + Default + Send + Sync>(&self) -> Arc<T> {
        let part = Arc::clone(self.parts.lock().entry(TypeId::of::<T>()).or_insert_with(|| Arc::new(T::default())));
        part.downcast().expect("a part is stored under its own type")
    }

    /// Returns the latest image, as far as a visitor may see it.
    ///
    /// # Errors
    /// If the cluster has never answered the console or the visitor.
    pub async fn view(self: &Arc<Self>, visitor: &Visitor) -> Result<View, Problem> {
        let asked = Instant::now();
        let was_idle = self.demand.lock().looked_at.replace(asked).is_none_or(|at| ATTENTION < asked - at);
        if was_idle {
            self.wake.notify_one();
            self.wait_for_round(Some(asked), WAKE_WAIT).await;
        }
        self.wait_for_round(None, FIRST_WAIT).await;
        let Latest { image, failure, .. } = self.latest.borrow().clone();
        let Demand { running_since, took, .. } = *self.demand.lock();
        let is_late = running_since.is_some_and(|since| took + ROUND_LATE < since.elapsed());
        let problem = failure.or_else(|| is_late.then(slow));
        let explain = |problem| self.explain(problem);
        let Some(image) = image else { return Err(explain(problem.unwrap_or_else(slow))) };
        let (sight, doubt) = Box::pin(visitor.sight(&image, problem.is_some())).await.map_err(explain)?;
        Ok(View { cluster: Arc::clone(self), image, sight, problem: problem.or(doubt).map(explain) })
    }

    /// Drops the samples of a group whose offsets were moved, so that the move does not count as reading.
    pub fn forget_samples(&self, group: &str) {
        self.samples.lock().0.remove(group);
    }

    /// Observes the cluster at once, and waits briefly for the result. Call it after a change.
    pub async fn refresh(&self) {
        let asked = Instant::now();
        self.demand.lock().has_changed = true;
        self.wake.notify_one();
        self.wait_for_round(Some(asked), REFRESH_WAIT).await;
    }

    /// Observes the cluster at once, and waits for the result unless the round is late.
    pub(crate) async fn look_again(&self) {
        let asked = Instant::now();
        self.wake.notify_one();
        self.wait_for_round(Some(asked), ROUND_LATE).await;
    }

    /// Waits until the next round has ended. Returns false if the cluster is closed.
    pub async fn next_round(&self) -> bool {
        let mut latest = self.latest.subscribe();
        let was_closed = latest.borrow().is_closed;
        !was_closed && latest.changed().await.is_ok() && !latest.borrow().is_closed
    }

    /// Ends the loop and the live streams, because the cluster is gone or the server stops.
    pub fn close(&self) {
        self.latest.send_modify(|latest| latest.is_closed = true);
        self.wake.notify_one();
    }

    /// Returns the addresses of the running brokers.
    pub(crate) fn addresses(&self) -> Vec<String> {
        let latest = self.latest.borrow();
        latest.image.iter().flat_map(|image| &image.brokers).filter_map(|broker| broker.address.clone()).collect()
    }

    /// Waits for the end of any round, or of one that began after a time.
    async fn wait_for_round(&self, after: Option<Instant>, wait_max: Duration) {
        let mut latest = self.latest.subscribe();
        let ended = latest.wait_for(|latest| latest.is_closed || (latest.began.is_some() && after <= latest.began));
        // After the timeout, the caller uses what there is.
        drop(timeout(wait_max, ended).await);
    }

    /// Runs one round, and returns the pause before the next.
    async fn run_round(&self, survey: &mut Survey) -> Duration {
        let began = Instant::now();
        let (is_watched, has_changed) = {
            let mut demand = self.demand.lock();
            demand.running_since = Some(began);
            (demand.looked_at.is_some_and(|at| at.elapsed() < ATTENTION), std::mem::take(&mut demand.has_changed))
        };
        let before = self.latest.borrow().image.clone().unwrap_or_default();
        let items = before.groups.len() + before.partitions();
        let pause = if is_watched { PAUSE_WATCHED * (1 + items / ITEMS_PER_PAUSE) as u32 } else { PAUSE_IDLE };
        let pause = pause.min(PAUSE_IDLE);
        let round = Box::pin(survey.round(self, &before, pause, has_changed));
        let result = timeout(ROUND_MAX, round)
            .await
            .map_or_else(|_| Err(slow()), |read| read.tried("observe the cluster"))
            .map(Arc::new);
        result.iter().for_each(|image| self.journal.notice_changes(&before, image));
        drop(before);
        match &result {
            Ok(image) => self.history.lock().record(image),
            Err(problem) if self.latest.borrow().failure.is_none() => {
                tracing::warn!(cluster = self.name(), error = %problem.answer, "cannot observe the cluster");
            }
            Err(_) => {}
        }
        self.demand.lock().running_since = None;
        self.demand.lock().took = began.elapsed();
        self.latest.send_modify(|latest| {
            (latest.began, latest.failure) = (Some(began), result.as_ref().err().cloned());
            latest.image = result.as_ref().ok().cloned().or(latest.image.take());
        });
        if let Ok(image) = result {
            let journal = Arc::clone(&self.journal);
            tokio::spawn(async move { journal.save().await });
            // The samples only add to a group's page, so a coordinator that hangs must not delay the next image long.
            tokio::select! {
                _ = timeout(PAUSE_WATCHED, Box::pin(survey.sample_groups(&image, &self.samples))) => {}
                () = self.wake.notified() => return Duration::ZERO,
            }
        }
        pause
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        self.wake.notify_one();
    }
}

async fn observe(cluster: Weak<Cluster>, wake: Arc<Notify>) {
    let mut survey = Survey::default();
    while let Some(cluster) = cluster.upgrade().filter(|cluster| !cluster.latest.borrow().is_closed) {
        let pause = cluster.run_round(&mut survey).await;
        drop(cluster);
        drop(timeout(pause, wake.notified()).await);
    }
}

fn slow() -> Problem {
    let remedy = "Check that the brokers run, and that the console can reach their advertised addresses.";
    Problem::new(StatusCode::GATEWAY_TIMEOUT, "observe the cluster", "Its brokers have not answered in time.", remedy)
}

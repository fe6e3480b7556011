//! A person in one cluster: Kafka clients that act as that person, and what the brokers let them see.
//!
//! The console has no roles of its own. It asks the brokers with the visitor's credentials, and remembers the answer for
//! a few seconds.

mod sight;

use std::sync::Arc;
use std::time::Duration;

use ottla_advice::{GroupFacts, Report, inspect_group};
use ottla_client::Admin;
use ottla_http::StatusCode;
use ottla_observer::Observer;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

pub(crate) use self::sight::Sight;
use crate::{Cluster, Connection, Operations, Problem, Tried, View};

/// The longest wait for the facts about a group, whose requests are retried while a coordinator moves.
const GROUP_WAIT: Duration = Duration::from_secs(8);

/// The connections for a group's page are closed after this long without a request.
const OBSERVER_IDLE_MAX: Duration = Duration::from_secs(20);

/// How long a group's first unread messages are reused, and so shown after the right to read them was revoked.
const UNREAD_AGE_MAX: Duration = Duration::from_secs(20);

/// A person who is logged in to one cluster. It lives as long as the session.
pub struct Visitor {
    principal: String,
    identity: Identity,
    /// The brokers that the visitor's listener has advertised, which stand in for bootstrap addresses that are down.
    learned: Mutex<Vec<String>>,
    remembered: tokio::sync::Mutex<sight::Remembered>,
    observer: Arc<Mutex<Option<Watch>>>,
    has_left: watch::Sender<bool>,
}

enum Identity {
    /// The console's own user, who sees the whole image.
    Console(Arc<Cluster>),
    Own(Connection),
}

/// The connections of a group's page, with the last facts, whose unread messages need not be fetched again.
struct Watch {
    used: Instant,
    /// When the facts were last read without reusing earlier ones.
    renewed: Instant,
    observer: Observer,
    facts: Option<GroupFacts>,
}

/// A group as `ottla why` sees it.
#[derive(Clone, Debug)]
pub struct WatchedGroup {
    /// Its members, positions and first unread messages, with the samples of the last 15 seconds.
    pub facts: GroupFacts,
    /// The report of `ottla why`.
    pub report: Report,
    /// True if it is behind and has not been watched long enough for all causes to show. Ask again in a few seconds.
    pub is_still_watching: bool,
}

impl Visitor {
    /// Creates a visitor with credentials of its own, such as a delegation token. `principal` is like `User:alice`.
    pub fn new(principal: String, connection: Connection) -> Arc<Visitor> {
        Visitor::with(principal, Identity::Own(connection))
    }

    /// Creates a visitor who acts with the console's own credentials. `principal` only names it in the journal.
    pub fn of_console(principal: String, cluster: &Arc<Cluster>) -> Arc<Visitor> {
        Visitor::with(principal, Identity::Console(Arc::clone(cluster)))
    }

    /// Returns its name, such as `User:alice`.
    pub fn principal(&self) -> &str {
        &self.principal
    }

    /// Returns the addresses and settings for a producer, a consumer or a relay that acts as the visitor.
    pub fn connection(&self) -> Connection {
        let (mut connection, learned) = match &self.identity {
            Identity::Console(cluster) => (Connection::clone(&cluster.connection()), cluster.addresses()),
            Identity::Own(connection) => (connection.clone(), self.learned.lock().clone()),
        };
        // The running brokers come first, so that a bootstrap broker that hangs costs nothing once it is fenced.
        connection.bootstrap.retain(|address| !learned.contains(address));
        connection.bootstrap.splice(..0, learned);
        connection
    }

    /// Connects an administrator that acts as the visitor.
    ///
    /// # Errors
    /// If no broker accepts the connection.
    pub async fn admin(&self) -> Result<Admin, Problem> {
        self.connection().admin().await
    }

    /// Asks a broker what the visitor may do with a topic now. The topic need not exist.
    ///
    /// # Errors
    /// If no broker answers.
    pub async fn topic_operations(&self, name: &str) -> Result<Operations, Problem> {
        let asked = self.admin().await?.topic_operations(&[name]).await;
        Ok(asked.tried("check your rights")?.remove(name).unwrap_or_default())
    }

    /// Asks a group's coordinator what the visitor may do with the group now. The group may be of any type, or not exist.
    ///
    /// # Errors
    /// If the coordinator does not answer.
    pub async fn group_operations(&self, id: &str) -> Result<Operations, Problem> {
        Box::pin(sight::group_operations(&self.connection(), id)).await.tried("check your rights")
    }

    /// Reads a group as the visitor, and inspects it with the earlier samples that the console has.
    /// Returns `None` if there is no such group.
    ///
    /// # Errors
    /// If the visitor may not describe it, or its coordinator does not answer.
    pub async fn watch_group(&self, view: &View, id: &str) -> Result<Option<WatchedGroup>, Problem> {
        let late = |_| {
            let (answer, remedy) = ("Its coordinator has not answered in time.", "Today shows which brokers are down.");
            Problem::new(StatusCode::GATEWAY_TIMEOUT, format_args!("read group {id}"), answer, remedy)
        };
        let Some(mut facts) = timeout(GROUP_WAIT, Box::pin(self.observe_group(id))).await.map_err(late)?? else {
            return Ok(None);
        };
        facts.earlier = view.cluster.samples.lock().add(id, &facts.latest);
        for sample in &mut facts.earlier {
            sample.value.partitions.retain(|(topic, _), _| view.shows_topic(topic));
        }
        for sample in facts.earlier.iter_mut().chain([&mut facts.latest]) {
            let members = sample.value.members.values_mut();
            members.for_each(|member| member.partitions.retain(|(topic, _)| view.shows_topic(topic)));
        }
        let is_still_watching = facts.earlier.is_empty() && facts.is_worth_watching();
        Ok(Some(WatchedGroup { report: inspect_group(&facts, crate::now()), facts, is_still_watching }))
    }

    /// Ends the visitor's live streams, at logout.
    pub fn leave(&self) {
        self.has_left.send_replace(true);
    }

    /// Waits until the visitor has logged out.
    pub async fn left(&self) {
        drop(self.has_left.subscribe().wait_for(|has_left| *has_left).await);
    }

    fn with(principal: String, identity: Identity) -> Arc<Visitor> {
        let (learned, remembered, observer, has_left) = Default::default();
        Arc::new(Visitor { principal, identity, learned, remembered, observer, has_left })
    }

    async fn observe_group(&self, id: &str) -> Result<Option<GroupFacts>, Problem> {
        let kept = self.observer.lock().take();
        let (mut observer, before, renewed) = match kept {
            Some(Watch { observer, facts: Some(facts), renewed, .. })
                if facts.id == id && renewed.elapsed() < UNREAD_AGE_MAX =>
            {
                (observer, Some(facts), renewed)
            }
            Some(Watch { observer, .. }) => (observer, None, Instant::now()),
            None => {
                let Connection { bootstrap, settings } = self.connection();
                (Observer::connect(&bootstrap, settings).await.tried("connect to the cluster")?, None, Instant::now())
            }
        };
        let facts = match &before {
            Some(before) => Box::pin(observer.observe_group_again(before)).await,
            None => Box::pin(observer.observe_group(id)).await,
        };
        let facts = facts.tried(format!("read group {id}"))?;
        *self.observer.lock() = Some(Watch { used: Instant::now(), renewed, observer, facts: facts.clone() });
        let slot = Arc::clone(&self.observer);
        tokio::spawn(async move {
            tokio::time::sleep(OBSERVER_IDLE_MAX).await;
            slot.lock().take_if(|watch| OBSERVER_IDLE_MAX <= watch.used.elapsed());
        });
        Ok(facts)
    }
}

//! The facts about each cluster that the topic and user controllers need: how to reach its brokers, and whether it
//! manages topics and users.
//!
//! The reconciliation of a Kafka resource records them from its plan. The topic and user controllers are woken by each
//! change, and find the changed clusters by comparing links.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use futures::StreamExt;
use ottla_model::tenancy::{qualify, split};
use ottla_plan::Access;
use ottla_plan::model::{TopicController, UserController};
use ottla_plan::rules::logging::OperatorLevels;
use ottla_plan::tenancy::Tenants;
use tokio::sync::watch;

use crate::context::lock;
use crate::session::Sessions;

/// A cluster as the topic and user controllers see it.
#[derive(Debug)]
pub(crate) struct Link {
    /// How its brokers are reached.
    pub(crate) access: Access,
    /// The settings of its topic controller, if enabled.
    pub(crate) topics: Option<TopicController>,
    /// The settings of its user controller, if enabled.
    pub(crate) users: Option<UserController>,
    /// The levels at which the work for this cluster is logged.
    pub(crate) log_levels: OperatorLevels,
    /// Whether its brokers hibernate. Its topics and users keep their statuses meanwhile.
    pub(crate) is_dormant: bool,
    /// Whether the cluster has settled.
    pub(crate) is_ready: AtomicBool,
    /// The connections to its brokers.
    pub(crate) sessions: Arc<Sessions>,
    /// When this link was made.
    pub(crate) since: Instant,
    is_replaced: AtomicBool,
    /// The namespace of the Kafka resource.
    home: String,
}

impl Link {
    /// Creates the link of a cluster that manages no users.
    pub(crate) fn new(access: Access, topics: Option<TopicController>, is_ready: bool) -> Link {
        Link {
            access,
            topics,
            users: None,
            log_levels: OperatorLevels::default(),
            is_dormant: false,
            is_ready: is_ready.into(),
            sessions: Arc::default(),
            since: Instant::now(),
            is_replaced: false.into(),
            home: String::new(),
        }
    }

    /// Sets the user controller.
    pub(crate) fn with_users(self, users: Option<UserController>) -> Link {
        Link { users, ..self }
    }

    /// Sets the log levels.
    pub(crate) fn with_log_levels(self, log_levels: OperatorLevels) -> Link {
        Link { log_levels, ..self }
    }

    /// Returns the namespace of the Kafka resource.
    pub(crate) fn home(&self) -> &str {
        &self.home
    }

    /// Returns its grants. A cluster with tenants has both controllers.
    pub(crate) fn tenants(&self) -> Tenants {
        self.topics.as_ref().map(|topics| topics.tenants.clone()).unwrap_or_default()
    }

    /// Returns whether the cluster has a newer link, or is gone.
    pub(crate) fn is_replaced(&self) -> bool {
        self.is_replaced.load(Ordering::Relaxed)
    }

    /// Takes over the readiness of `later`, and returns whether topics and users can ignore the change. They must be
    /// reconciled when the cluster becomes ready again, because brokers without persistent storage come back empty.
    /// Becoming unready needs no action.
    fn absorbs(&self, later: &Link) -> bool {
        let is_ready = later.is_ready.load(Ordering::Relaxed);
        let was_ready = self.is_ready.swap(is_ready, Ordering::Relaxed);
        self.access == later.access
            && self.topics == later.topics
            && self.users == later.users
            && self.log_levels == later.log_levels
            && self.is_dormant == later.is_dormant
            && (was_ready || !is_ready)
    }
}

/// A kind of resource that a cluster serves. The Kafka resource enables a controller for each kind separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// KafkaTopics.
    Topics,
    /// KafkaUsers.
    Users,
}

impl Part {
    /// Returns the namespace whose resources a cluster serves, if any.
    fn served(self, link: &Link) -> Option<&str> {
        match self {
            Part::Topics => link.topics.as_ref().map(|topics| topics.namespace.as_str()),
            Part::Users => link.users.as_ref().map(|users| users.namespace.as_str()),
        }
    }
}

/// A namespace and the name of a cluster. For a tenant, that name is [qualified](qualify) by the cluster's namespace.
pub(crate) type Key = (String, String);

/// Returns the namespace of a key, if it is a tenant's.
pub(crate) fn tenant_of(key: &Key) -> Option<&str> {
    split(&key.1).0.map(|_| key.0.as_str())
}

/// All clusters that have been reconciled since the process started.
pub(crate) struct Clusters {
    links: Mutex<BTreeMap<Key, Arc<Link>>>,
    changes: watch::Sender<()>,
}

impl Default for Clusters {
    fn default() -> Clusters {
        Clusters { links: Mutex::default(), changes: watch::channel(()).0 }
    }
}

impl Clusters {
    /// Records the state of a cluster, and wakes the controllers if it affects them.
    pub(crate) fn learn(&self, namespace: &str, name: &str, mut link: Link) {
        namespace.clone_into(&mut link.home);
        let key = (namespace.to_owned(), name.to_owned());
        let mut links = lock(&self.links);
        if !links.get(&key).is_some_and(|known| known.absorbs(&link)) {
            if let Some(known) = links.get(&key) {
                known.is_replaced.store(true, Ordering::Relaxed);
                // Hibernation ends the connections.
                if !link.is_dormant {
                    link.sessions = Arc::clone(&known.sessions);
                }
            }
            links.insert(key, Arc::new(link));
            drop(links);
            self.changes.send_replace(());
        }
    }

    /// Removes a cluster.
    pub(crate) fn forget(&self, namespace: &str, name: &str) {
        let forgotten = lock(&self.links).remove(&(namespace.to_owned(), name.to_owned()));
        if let Some(link) = forgotten {
            link.is_replaced.store(true, Ordering::Relaxed);
            self.changes.send_replace(());
        }
    }

    /// Returns the cluster for topics or users in `namespace` that are labelled with `name`. A cluster in the same
    /// namespace takes precedence, and yields `None` if it serves another namespace. Without one, this is a cluster
    /// elsewhere that serves `namespace`.
    pub(crate) fn of(&self, part: Part, namespace: &str, name: &str) -> Option<Arc<Link>> {
        let links = lock(&self.links);
        let named = || links.iter().filter(|((_, cluster), _)| cluster == name);
        let serves = |link: &Link| part.served(link) == Some(namespace);
        let found = match named().find(|((home, _), _)| home == namespace) {
            Some((_, own)) => Some(own).filter(|own| part.served(own).is_none() || serves(own)),
            None => named().map(|(_, link)| link).find(|link| serves(link)),
        };
        found.map(Arc::clone)
    }

    /// Returns the grants of a cluster that this operator runs.
    pub(crate) fn tenants(&self, namespace: &str, name: &str) -> Option<Tenants> {
        lock(&self.links).get(&(namespace.to_owned(), name.to_owned())).map(|link| link.tenants())
    }

    /// Returns the namespace whose topics or users a cluster serves, if that is not its own.
    pub(crate) fn served_instead(&self, part: Part, namespace: &str, name: &str) -> Option<String> {
        let links = lock(&self.links);
        let served = part.served(links.get(&(namespace.to_owned(), name.to_owned()))?)?;
        (served != namespace).then(|| served.to_owned())
    }

    /// Returns all clusters by name and by the namespace of their topics or users, including clusters that do not
    /// manage them, and once more for each tenant.
    pub(crate) fn by(&self, part: Part) -> BTreeMap<Key, Arc<Link>> {
        let homes_and_served = |((home, name), link): (&Key, &Arc<Link>)| {
            let served = part.served(link).map(|namespace| (namespace.to_owned(), name.clone()));
            [Some((home.clone(), name.clone())), served]
        };
        let keys: BTreeSet<Key> = lock(&self.links).iter().flat_map(homes_and_served).flatten().collect();
        let mut all: BTreeMap<Key, Arc<Link>> =
            keys.into_iter().filter_map(|key| Some((key.clone(), self.of(part, &key.0, &key.1)?))).collect();
        for ((home, name), link) in lock(&self.links).iter() {
            for tenant in link.tenants().namespaces() {
                all.insert((tenant.to_owned(), qualify(Some(home), name)), Arc::clone(link));
            }
        }
        all
    }

    /// Returns a stream that yields the namespace of a cluster whenever the operator's certificates for it are new or have
    /// changed, which they do in each step of a change of its CA.
    pub(crate) fn renewals(&self) -> impl futures::Stream<Item = String> {
        let credentials = || {
            let links = lock(&self.links);
            BTreeMap::from_iter(links.iter().map(|(key, link)| (key.clone(), link.access.credentials.clone())))
        };
        let mut known = credentials();
        self.changes().flat_map(move |()| {
            let before = std::mem::replace(&mut known, credentials());
            let renewed = known.iter().filter(|(key, now)| before.get(*key) != Some(*now));
            futures::stream::iter(Vec::from_iter(renewed.map(|((namespace, _), _)| namespace.clone())))
        })
    }

    /// Returns a stream that yields whenever a cluster has changed.
    pub(crate) fn changes(&self) -> impl futures::Stream<Item = ()> + Send + use<> {
        let mut changes = self.changes.subscribe();
        changes.mark_unchanged();
        futures::stream::unfold(changes, |mut changes| async move {
            changes.changed().await.ok()?;
            Some(((), changes))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn access() -> Access {
        Access::plaintext("a:1")
    }

    fn link(served: Option<&str>) -> Link {
        let topics = served.map(|namespace| TopicController {
            namespace: namespace.to_owned(),
            interval_ms: 1,
            ..TopicController::default()
        });
        Link::new(access(), topics, true)
    }

    #[test]
    fn topics_belong_to_the_cluster_whose_controller_serves_their_namespace() {
        let clusters = Clusters::default();
        clusters.learn("a", "one", link(Some("b")));
        clusters.learn("b", "two", link(None));
        assert!(clusters.of(Part::Topics, "a", "one").is_none(), "its topics are looked for elsewhere");
        assert!(clusters.of(Part::Topics, "b", "one").is_some());
        assert!(clusters.of(Part::Topics, "b", "two").is_some_and(|link| link.topics.is_none()));
        clusters.learn("b", "one", link(None));
        let own = clusters.of(Part::Topics, "b", "one");
        assert!(
            own.is_some_and(|link| link.topics.is_none()),
            "its own cluster has the say, though it serves no topics"
        );
        clusters.learn("b", "one", link(Some("b")));
        let near = clusters.of(Part::Topics, "b", "one").map(|link| Arc::as_ptr(&link));
        clusters.forget("a", "one");
        assert_eq!(
            clusters.of(Part::Topics, "b", "one").map(|link| Arc::as_ptr(&link)),
            near,
            "the near one goes first"
        );
    }

    #[test]
    fn clusters_are_found_by_the_namespace_of_their_topics() {
        let clusters = Clusters::default();
        clusters.learn("a", "one", link(Some("b")));
        clusters.learn("a", "two", link(None));
        let keys = clusters.by(Part::Topics).into_keys().map(|(namespace, name)| format!("{namespace}/{name}"));
        assert_eq!(keys.collect::<Vec<_>>(), ["a/two", "b/one"]);
        assert_eq!(clusters.by(Part::Topics).values().map(|link| link.home()).collect::<Vec<_>>(), ["a", "a"]);
    }

    #[test]
    fn only_new_certificates_are_a_renewal() {
        use futures::FutureExt;
        let clusters = Clusters::default();
        let mut renewals = Box::pin(clusters.renewals());
        let mut learn = |authorities: &str, served| {
            let credentials = ottla_plan::Credentials { authorities: authorities.into(), identity: Vec::new() };
            let access = Access { credentials: Some(Arc::new(credentials)), ..access() };
            clusters.learn("a", "one", Link { access, ..link(served) });
            renewals.next().now_or_never().flatten()
        };
        assert_eq!(learn("old", None).as_deref(), Some("a"), "a recreated cluster may have a new CA");
        assert_eq!(learn("old", Some("a")), None);
        assert_eq!(learn("new and old", Some("a")).as_deref(), Some("a"));
    }

    #[test]
    fn only_what_is_new_wakes_topics() {
        let clusters = Clusters::default();
        clusters.learn("a", "one", link(Some("a")));
        let mut changes = clusters.changes.subscribe();
        changes.mark_unchanged();
        clusters.learn("a", "one", link(Some("a")));
        assert!(!changes.has_changed().unwrap());
        clusters.learn("a", "one", link(None));
        assert!(changes.has_changed().unwrap());
        for (is_ready, is_news) in [(false, false), (false, false), (true, true), (true, false)] {
            changes.mark_unchanged();
            clusters.learn("a", "one", Link::new(access(), None, is_ready));
            assert_eq!(changes.has_changed().unwrap(), is_news, "a restart wakes them once, at its end");
        }
    }
}

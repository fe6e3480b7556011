//! The objects of all clusters in compact form, and each cluster's view of them.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use ottla_console_cluster::kubernetes::{Change, ChangeError, Facts, Item, Owner, Pending, Platform, Pod, Scope};
use parking_lot::Mutex;

use crate::Found;
use crate::api::{ApiServer, Effect};
use crate::discovery::{self, Discovered, Policy, Publications};

/// The longest wait for a watch to show a change that was written. The change counts as made anyway.
const ECHO_MAX: Duration = Duration::from_secs(2);

/// The objects of one watch, by namespace and name.
pub(crate) type Items = BTreeMap<(String, String), Item>;

/// All known objects.
#[derive(Default)]
pub(crate) struct Store(Mutex<Contents>);

#[derive(Default)]
pub(crate) struct Contents {
    /// By the number of their watch.
    pub(crate) items: BTreeMap<usize, Items>,
    /// The namespace and the error of each watch that fails.
    pub(crate) gaps: BTreeMap<usize, (Option<String>, String)>,
    pub(crate) publications: Publications,
    version: u64,
}

/// The clusters that were last reported.
pub(crate) struct Clusters {
    store: Arc<Store>,
    api: Option<Arc<ApiServer>>,
    known: Option<BTreeMap<String, (Discovered, Arc<View>)>>,
}

/// One cluster's view of the store.
struct View {
    store: Arc<Store>,
    /// `None` with `ottla up`.
    api: Option<Arc<ApiServer>>,
    /// The facts, with the version of the store that they were gathered from. They are gathered only on demand.
    latest: Mutex<(Option<u64>, Arc<Facts>)>,
}

impl Store {
    /// Changes the contents.
    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut Contents) -> T) -> T {
        let mut contents = self.0.lock();
        contents.version += 1;
        change(&mut contents)
    }

    /// Reads the contents.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Contents) -> T) -> T {
        read(&self.0.lock())
    }
}

impl Contents {
    fn all(&self) -> impl Iterator<Item = &Item> + Clone {
        self.items.values().flat_map(BTreeMap::values)
    }

    /// Returns the objects of any kind that have the name of a change's object.
    fn named(&self, change: &Change) -> Vec<Item> {
        let key = (change.namespace.clone(), change.name.clone());
        self.items.values().filter_map(|items| items.get(&key).cloned()).collect()
    }
}

impl Clusters {
    pub(crate) fn new(store: Arc<Store>, api: Option<ApiServer>) -> Clusters {
        Clusters { store, api: api.map(Arc::new), known: None }
    }

    /// Discovers the clusters again. Returns them the first time, and if one has come, gone or has other properties.
    pub(crate) fn refresh(&mut self, policy: Policy) -> Option<Vec<Found>> {
        let discovered = self.store.read(|contents| {
            let resources =
                contents.all().filter_map(|item| if let Item::Resource(one) = item { Some(&**one) } else { None });
            let resources: Vec<_> = resources.filter(|one| discovery::KINDS.contains(&one.kind)).collect();
            discovery::discover(&resources, &contents.publications, policy)
        });
        let mut has_changed = self.known.is_none();
        let (mut before, mut known) = (self.known.take().unwrap_or_default(), BTreeMap::new());
        for (name, cluster) in discovered {
            let old = before.remove(&name).filter(|(old, _)| old.uid == cluster.uid);
            has_changed |= old.as_ref().is_none_or(|(old, _)| old.properties != cluster.properties);
            let new = || Arc::new(View { store: self.store.clone(), api: self.api.clone(), latest: Mutex::default() });
            let view = old.map_or_else(new, |(_, view)| view);
            view.set_scope(&cluster.scope);
            known.insert(name, (cluster, view));
        }
        let found = known.iter().map(|(name, (cluster, view))| Found {
            name: name.clone(),
            properties: cluster.properties.clone(),
            kubernetes: view.clone(),
        });
        let found = (has_changed || !before.is_empty()).then(|| found.collect());
        self.known = Some(known);
        found
    }
}

impl View {
    fn set_scope(&self, scope: &Scope) {
        let mut latest = self.latest.lock();
        if latest.1.scope != *scope {
            *latest = (None, Arc::new(Facts { scope: scope.clone(), ..Facts::default() }));
        }
    }

    async fn write(&self, change: &Change, effect: Effect) -> Result<(), ChangeError> {
        let (Some(api), None) = (&self.api, &change.owner) else {
            return Err(ChangeError::Owned(change.owner.clone().unwrap_or(Owner::MANIFESTS)));
        };
        let before = self.store.read(|contents| contents.named(change));
        let has_changed = Box::pin(api.write(change, effect)).await?;
        // The screen that asked reads the facts next.
        let echo = async {
            while has_changed && self.store.read(|contents| contents.named(change) == before) {
                tokio::time::sleep(ECHO_MAX / 100).await;
            }
        };
        let _ = tokio::time::timeout(ECHO_MAX, echo).await;
        Ok(())
    }
}

impl Platform for View {
    fn facts(&self) -> Arc<Facts> {
        let mut latest = self.latest.lock();
        let contents = self.store.0.lock();
        if latest.0 != Some(contents.version) {
            let mut facts = Facts::gather(latest.1.scope.clone(), contents.all());
            let homes = [
                Some(&facts.scope.namespace),
                facts.scope.topics_namespace.as_ref(),
                facts.scope.users_namespace.as_ref(),
            ];
            let matters = |home: &String| homes.contains(&Some(home)) || facts.scope.tenants.contains_key(home);
            let gaps = contents.gaps.values().filter(|(home, _)| home.as_ref().is_none_or(matters));
            facts.gaps = gaps.map(|(_, error)| error.clone()).collect();
            *latest = (Some(contents.version), Arc::new(facts));
        }
        latest.1.clone()
    }

    fn pods_at(&self, addresses: BTreeSet<IpAddr>) -> Pending<'_, BTreeMap<IpAddr, Pod>> {
        Box::pin(async move {
            match &self.api {
                Some(api) => api.pods_at(addresses).await,
                None => BTreeMap::new(),
            }
        })
    }

    fn check<'a>(&'a self, change: &'a Change) -> Pending<'a, Result<(), ChangeError>> {
        Box::pin(self.write(change, Effect::DryRun))
    }

    fn apply<'a>(&'a self, change: &'a Change) -> Pending<'a, Result<(), ChangeError>> {
        Box::pin(self.write(change, Effect::Persist))
    }
}

impl std::fmt::Debug for View {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("View").field("scope", &self.latest.lock().1.scope).finish_non_exhaustive()
    }
}

//! The requests to the API server that a visitor causes: changes, and the search for the pod behind an address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use futures::{StreamExt, stream};
use kube::Client;
use kube::api::{DeleteParams, ListParams, Patch, PatchParams, PostParams, Preconditions};
use ottla_console_cluster::kubernetes::{Change, ChangeError, Edit, Pod, Resource};
use parking_lot::Mutex;
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use crate::document::{self, Document};

/// The console's name in managed fields.
const FIELD_MANAGER: &str = "ottla-console";
/// The deadline of a change. Admission webhooks may take ten seconds.
const WRITE_MAX: Duration = Duration::from_secs(15);
/// The attempts at a change. The operator writes statuses meanwhile, which causes conflicts.
const ATTEMPTS_MAX: usize = 4;
/// The deadline of a search for pods, for which a page waits.
const SEARCH_MAX: Duration = Duration::from_secs(2);
/// The searches at a time, for all visitors. For each, the API server scans its cache of pods.
const SEARCHES_MAX: usize = 4;
/// The time for which the result of a search is used. Restart counts are this stale at most.
const REMEMBERED: Duration = Duration::from_secs(20);
/// The most addresses that are remembered, and so the most searches in [`REMEMBERED`].
const ADDRESSES_MAX: usize = 500;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    DryRun,
    Persist,
}

pub(crate) struct ApiServer {
    client: Client,
    /// The watched namespaces; one `None` for all.
    namespaces: Vec<Option<String>>,
    /// The pods of applications are not watched, because there may be a hundred thousand.
    pods: Mutex<BTreeMap<IpAddr, (Instant, Option<Pod>)>>,
    searches: Semaphore,
}

impl ApiServer {
    pub(crate) fn new(client: Client, namespaces: Vec<Option<String>>) -> ApiServer {
        ApiServer { client, namespaces, pods: Mutex::default(), searches: Semaphore::new(SEARCHES_MAX) }
    }

    /// Writes a change, and returns whether that has changed an object.
    pub(crate) async fn write(&self, change: &Change, effect: Effect) -> Result<bool, ChangeError> {
        let attempts = async {
            for _ in 0..ATTEMPTS_MAX {
                match self.attempt(change, effect == Effect::DryRun).await {
                    Ok(done) => return done.map(|has_changed| has_changed && effect == Effect::Persist),
                    Err(kube::Error::Api(status)) if status.code == 409 && change.edit != Edit::Create => {}
                    Err(error) => return Err(explain(error)),
                }
            }
            Err(ChangeError::Outdated)
        };
        let late = || ChangeError::Unavailable(format!("{} s have passed", WRITE_MAX.as_secs()));
        timeout(WRITE_MAX, attempts).await.unwrap_or_else(|_| Err(late()))
    }

    /// Reads the object afresh, because a watch may lag, and writes on the condition that it stays as it was read.
    async fn attempt(&self, change: &Change, dry_run: bool) -> kube::Result<Result<bool, ChangeError>> {
        let resource = change.kind.map_or_else(|| document::core("Pod"), document::custom);
        let (api, field_manager) = (
            ottla_watch::api::<Document>(&self.client, Some(&change.namespace), &resource),
            Some(FIELD_MANAGER.to_owned()),
        );
        let mut patch = match &change.edit {
            Edit::Create => {
                api.create(&PostParams { dry_run, field_manager }, &Document::new(change.manifest.clone())).await?;
                return Ok(Ok(true));
            }
            Edit::Spec(spec) => Some(json!({"spec": spec})),
            Edit::Annotate(key, value) => Some(json!({"metadata": {"annotations": {*key: value}}})),
            Edit::Delete => None,
        };
        let present = api.get(&change.name).await?.value;
        if let Some(owner) = Resource::read(&present).and_then(|resource| resource.owner) {
            return Ok(Err(ChangeError::Owned(owner)));
        }
        if !change.fits(&present) {
            return Ok(Err(ChangeError::Outdated));
        }
        let version = &present["metadata"]["resourceVersion"];
        let Some(patch) = &mut patch else {
            let preconditions =
                Some(Preconditions { resource_version: version.as_str().map(str::to_owned), uid: None });
            api.delete(&change.name, &DeleteParams { dry_run, preconditions, ..DeleteParams::default() }).await?;
            return Ok(Ok(true));
        };
        patch["metadata"]["resourceVersion"] = version.clone();
        let parameters = PatchParams { dry_run, field_manager, ..PatchParams::default() };
        let written = api.patch(&change.name, &parameters, &Patch::Merge(&*patch)).await?;
        Ok(Ok(written.value["metadata"]["resourceVersion"] != *version))
    }

    /// Returns the pods at these addresses. A later call goes on with those that were not searched in time.
    pub(crate) async fn pods_at(&self, addresses: BTreeSet<IpAddr>) -> BTreeMap<IpAddr, Pod> {
        let unknown: Vec<IpAddr> = {
            let mut pods = self.pods.lock();
            pods.retain(|_, (at, _)| at.elapsed() < REMEMBERED);
            let unknown = addresses.iter().filter(|address| !address.is_loopback() && !pods.contains_key(address));
            unknown.take(ADDRESSES_MAX.saturating_sub(pods.len())).copied().collect()
        };
        let searches = stream::iter(unknown).for_each_concurrent(SEARCHES_MAX, |address| async move {
            let _turn = self.searches.acquire().await;
            let pod = Box::pin(self.search(address)).await;
            self.pods.lock().insert(address, (Instant::now(), pod));
        });
        let _ = timeout(SEARCH_MAX, searches).await;
        let pods = self.pods.lock();
        addresses.into_iter().filter_map(|address| Some((address, pods.get(&address)?.1.clone()?))).collect()
    }

    async fn search(&self, address: IpAddr) -> Option<Pod> {
        // An ended pod keeps its address in its status, although another one may have it by now.
        let running = ListParams::default().fields(&format!("status.podIP={address},status.phase=Running")).match_any();
        for namespace in &self.namespaces {
            match ottla_watch::api::<Document>(&self.client, namespace.as_deref(), &document::core("Pod"))
                .list(&running)
                .await
            {
                // The address of a machine may stand for any of its pods, after address translation.
                Ok(found) => match found.items.iter().find(|pod| pod.value["spec"]["hostNetwork"] != true) {
                    Some(pod) => return Some(Pod::read(&pod.value)),
                    None => continue,
                },
                Err(error) => tracing::debug!(%error, "cannot search for the pod at an address"),
            }
        }
        None
    }
}

fn explain(error: kube::Error) -> ChangeError {
    match error {
        kube::Error::Api(status) => match status.code {
            401 | 403 => ChangeError::Forbidden(status.message.clone()),
            404 | 409 => ChangeError::Outdated,
            400 | 413 | 422 => ChangeError::Invalid(status.message.clone()),
            _ => ChangeError::Unavailable(status.message.clone()),
        },
        other => ChangeError::Unavailable(other.to_string()),
    }
}

//! Creates and deletes the ACLs of fences. They and the [seals](crate::seals) are a migration's only writes to the source.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ottla_authorization::rule::EVERYONE;
use ottla_authorization::{Filter, Permission, ResourceType, Rule};
use ottla_client::admin::acls;
use ottla_client::{Admin, ClientError, NodeId};
use ottla_mirroring::migration::fencing::{SEAL_KEY, is_seal};
use ottla_mirroring::migration::{can_fence, fence, fences, without_fences};
use ottla_mirroring::settings::FENCE;

use super::CHUNK_ITEMS_MAX;
use crate::endpoint::LazyAdmin;
use crate::report::Failure;

/// The pause before each look for a new fence on the brokers. It usually spreads sooner than the next round begins.
const SPREADING_PAUSES_MS: [u64; 4] = [0, 10, 20, 40];
pub(super) const SPREADING: &str = "waiting until every broker of the source has the fence";
const UNCOVERED: &str = "no ACL of the source covers it, so a fence would lock out its readers or have no effect";

/// The state of one fence.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) enum Fencing {
    /// Some broker may not have it.
    #[default]
    Pending,
    /// Every running broker has it.
    Standing,
    /// It cannot be created, for this reason.
    Refused(String),
}

/// Fences resources of one type.
pub(super) struct Fencer {
    kind: ResourceType,
    is_allowed: bool,
    brokers: BTreeMap<NodeId, Admin>,
}

impl Fencer {
    pub(super) fn new(kind: ResourceType, is_allowed: bool) -> Fencer {
        Fencer { kind, is_allowed, brokers: BTreeMap::new() }
    }

    /// Creates the missing fences, and returns the state of each.
    pub(super) async fn raise(
        &mut self,
        source: &mut LazyAdmin,
        names: &[String],
    ) -> Result<BTreeMap<String, Fencing>, ClientError> {
        if names.is_empty() || !self.is_allowed {
            return Ok(refuse_all(names, &format!("{FENCE} is not true")));
        }
        let source = source.get().await?;
        let mut states = match Box::pin(self.create(source, names)).await {
            Err(error) if !error.is_retriable() => return Ok(refuse_all(names, &refusal(&error))),
            created => created?,
        };
        let mut spreading = Vec::from_iter(names.iter().filter(|&name| !states.contains_key(name)));
        for pause in SPREADING_PAUSES_MS {
            if spreading.is_empty() {
                break;
            }
            tokio::time::sleep(Duration::from_millis(pause)).await;
            let lists = Box::pin(self.list_on_brokers(source)).await?;
            let stands = |name: &mut &String| {
                let [_, denial] = fence(self.kind, name);
                !lists.is_empty() && lists.iter().all(|list| list.contains(&denial))
            };
            states.extend(spreading.extract_if(.., stands).map(|name| (name.clone(), Fencing::Standing)));
        }
        states.extend(spreading.into_iter().map(|name| (name.clone(), Fencing::Pending)));
        Ok(states)
    }

    /// Returns those topics whose seal every running broker knows. [`Fencer::raise`] has found these brokers.
    pub(super) async fn find_sealed(&mut self, names: &[&str]) -> Result<BTreeSet<String>, ClientError> {
        let mut sealed = BTreeSet::new();
        for chunk in names.chunks(CHUNK_ITEMS_MAX) {
            let calls = Vec::from_iter(self.brokers.values_mut().map(|admin| admin.topic_values(chunk, SEAL_KEY)));
            let lists = futures::future::try_join_all(calls).await?;
            for &name in chunk {
                if !lists.is_empty() && lists.iter().all(|list| list.get(name).is_some_and(|value| is_seal(value))) {
                    sealed.insert(name.to_owned());
                }
            }
        }
        Ok(sealed)
    }

    /// Deletes the fences of these resources, but no denial of the owner. Returns the resources that stay fenced.
    pub(super) async fn lift(
        &mut self,
        source: &mut LazyAdmin,
        names: &BTreeSet<String>,
    ) -> Result<BTreeSet<String>, ClientError> {
        if !self.is_allowed {
            return Ok(BTreeSet::new());
        }
        let filter = self.denials();
        let source = source.get().await?;
        let rules = match source.acls(&filter).await {
            Err(error) if !error.is_retriable() => Vec::new(), // `raise` has been refused too
            rules => rules?,
        };
        let mut kept = BTreeSet::new();
        for rule in fences(&rules) {
            if names.contains(&rule.pattern.name) {
                delete(source, &rule).await?;
            } else {
                kept.insert(rule.pattern.name);
            }
        }
        Ok(kept)
    }

    /// Creates the fences whose denial is missing, and returns the states of those that have failed.
    async fn create(&mut self, source: &mut Admin, names: &[String]) -> Result<BTreeMap<String, Fencing>, ClientError> {
        let kind = self.kind;
        let filter = self.denials();
        let existing = BTreeSet::from_iter(source.acls(&filter).await?);
        let missing = Vec::from_iter(names.iter().filter(|name| !existing.contains(&fence(kind, name)[1])).cloned());
        if missing.is_empty() {
            return Ok(BTreeMap::new());
        }
        let rules = without_fences(&source.acls(&Filter { resource_type: kind, ..acls::ALL }).await?);
        let (covered, uncovered): (Vec<String>, Vec<String>) =
            missing.into_iter().partition(|name| can_fence(&rules, kind, name));
        let mut failed = refuse_all(&uncovered, UNCOVERED);
        for chunk in covered.chunks(CHUNK_ITEMS_MAX) {
            let new = Vec::from_iter(chunk.iter().flat_map(|name| fence(kind, name)));
            let results = source.create_acls(&new).await?;
            for (name, results) in chunk.iter().zip(results.chunks(2)) {
                let [tag, denial] = fence(kind, name);
                match results {
                    // Without its tag, the denial would be copied to the target.
                    [Err(_), Ok(())] => delete(source, &denial).await?,
                    [Ok(()), Err(error)] if !error.is_retriable() => delete(source, &tag).await?,
                    _ => {}
                }
                if let [Err(error), _] | [_, Err(error)] = results {
                    let state = if error.is_retriable() { Fencing::Pending } else { Fencing::Refused(refusal(error)) };
                    failed.insert(name.clone(), state);
                } else {
                    tracing::info!(?kind, resource = %name, "created a fence on the source");
                }
            }
        }
        Ok(failed)
    }

    /// Returns the denials that each running broker knows. ZooKeeper spreads them after it has acknowledged them.
    async fn list_on_brokers(&mut self, source: &mut Admin) -> Result<Vec<BTreeSet<Rule>>, ClientError> {
        let filter = self.denials();
        // The connections are kept only after a success, because a broker may come back at another address.
        let mut known = std::mem::take(&mut self.brokers);
        let mut brokers = BTreeMap::new();
        for id in source.discover_brokers().await? {
            let admin = match known.remove(&id) {
                Some(admin) => admin,
                None => source.at_broker(id).await?,
            };
            brokers.insert(id, admin);
        }
        let calls = Vec::from_iter(brokers.values_mut().map(|admin| admin.acls(&filter)));
        let lists = futures::future::try_join_all(calls).await?;
        self.brokers = brokers;
        Ok(lists.into_iter().map(BTreeSet::from_iter).collect())
    }

    fn denials(&self) -> Filter {
        Filter {
            resource_type: self.kind,
            principal: Some(EVERYONE.to_owned()),
            permission: Permission::Deny,
            ..acls::ALL
        }
    }
}

async fn delete(source: &mut Admin, rule: &Rule) -> Result<(), ClientError> {
    source.delete_acls(&[acls::exactly(rule)]).await?.into_iter().collect()
}

fn refuse_all(names: &[String], reason: &str) -> BTreeMap<String, Fencing> {
    names.iter().map(|name| (name.clone(), Fencing::Refused(reason.to_owned()))).collect()
}

fn refusal(error: &ClientError) -> String {
    Failure::of("create a fence on the source", error).text
}

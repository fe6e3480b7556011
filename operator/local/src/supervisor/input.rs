//! Reads the manifests, and adopts them at the start and after each change.

use ottla_model::names;
use ottla_plan::kafka::pool_unserved;

use super::{LocalError, Supervisor, refused, servers};
use crate::manifests::{self, ManifestError, Manifests, Sources};
use crate::{folder, now, topics, users};

/// The manifests with which a run starts.
#[derive(Debug)]
pub struct Input {
    pub(super) fingerprint: String,
    pub(super) manifests: Manifests,
}

impl Input {
    /// Reads the files, after taking their fingerprint so that no change is missed.
    ///
    /// # Errors
    /// When any file is unusable.
    pub fn read(sources: &Sources) -> Result<Input, ManifestError> {
        Ok(Input { fingerprint: sources.fingerprint(), manifests: manifests::read(sources)? })
    }
}

impl Supervisor {
    /// Returns the sources, with the changes that `ottla apply` and `ottla delete` have made.
    pub(super) fn wanted_sources(&self) -> Sources {
        let Ok(Some(mut sources)) = folder::requested_sources(self.folder.path()) else { return self.sources.clone() };
        // Messages name the paths of the options as the user wrote them.
        let own = &self.options.sources.paths;
        let absolute = manifests::absolute(own);
        for path in &mut sources.paths {
            if let Some(place) = absolute.iter().position(|one| one.as_os_str() == path.as_os_str()) {
                path.clone_from(&own[place]);
            }
        }
        sources
    }

    /// Reads the manifests again. If they are invalid, the previous ones stay in effect.
    pub(super) fn reread(&mut self) {
        let taken = manifests::read(&self.sources).map_err(LocalError::from);
        match taken.and_then(|manifests| self.take(manifests)) {
            Ok(()) => tracing::info!("the manifests have changed"),
            Err(error) => {
                tracing::error!("{error}; everything goes on as it was");
                self.complaint = Some(format!("{error}; everything goes on as it was"));
            }
        }
    }

    /// Adopts newly read manifests.
    pub(super) fn take(&mut self, mut manifests: Manifests) -> Result<(), LocalError> {
        self.state.begin_reading(now());
        manifests.kafkas.iter_mut().try_for_each(|kafka| self.state.identify(kafka))?;
        manifests.pools.iter_mut().try_for_each(|pool| self.state.identify(pool))?;
        manifests.topics.iter_mut().try_for_each(|topic| self.state.identify(topic))?;
        manifests.users.iter_mut().try_for_each(|user| self.state.identify(user))?;
        manifests.accesses.iter_mut().try_for_each(|access| self.state.identify(access))?;
        manifests.workers.iter_mut().try_for_each(|workers| self.state.identify(workers))?;
        manifests.connectors.iter_mut().try_for_each(|connector| self.state.identify(connector))?;
        manifests.servers.iter_mut().try_for_each(|servers| self.state.identify(servers))?;
        manifests.schemas.iter_mut().try_for_each(|schema| self.state.identify(schema))?;
        manifests.schemas.sort_by_key(|schema| schema.metadata.creation_timestamp.clone());
        servers::add_generated_users(&mut manifests, &mut self.state)?;
        servers::forget_removed_schemas(&manifests, &mut self.state);
        self.schemas_due.clear();
        self.state.import(&manifests.objects)?;
        self.balancers.take(&mut manifests, &mut self.state)?;
        self.report_unserved_pools(&mut manifests);
        topics::report_unserved(&mut manifests.topics, &manifests.kafkas, &mut self.state);
        self.topics.make_due();
        users::report_unserved(&mut manifests.users, &manifests.kafkas, &mut self.state);
        self.users.make_due();
        let path = self.folder.path();
        users::delete_removed(&manifests.users, &mut self.state, path).map_err(refused(path))?;
        (self.manifests, self.complaint) = (manifests, None);
        self.forget_removed_topics();
        Ok(())
    }

    /// Writes the statuses of the pools that no Kafka will plan for.
    fn report_unserved_pools(&mut self, manifests: &mut Manifests) {
        for pool in &mut manifests.pools {
            let (home, cluster) = (pool.namespace(), pool.label(names::CLUSTER));
            if !manifests.kafkas.iter().any(|kafka| kafka.namespace() == home && Some(kafka.name()) == cluster) {
                let why = format!(
                    "the label {} must name a Kafka in the namespace {home} of these files (got {:?}); add that Kafka, or \
                     correct the label",
                    names::CLUSTER,
                    cluster.unwrap_or_default()
                );
                let status = pool_unserved(pool, &why, now());
                self.state.report(pool, status);
            }
        }
    }

    /// Forgets KafkaTopics that are no longer in the manifests. Their topics stay: a line deleted by mistake must not
    /// delete records.
    fn forget_removed_topics(&mut self) {
        for (namespace, name) in self.state.removed(&self.manifests.topics) {
            tracing::info!("KafkaTopic {namespace}/{name} was removed from the manifests; its topic stays");
            self.state.forget("KafkaTopic", &namespace, &name);
        }
    }
}

//! Keeps the catalogue of the source's registry current with few requests.
//!
//! Each round finds the subjects whose latest version has changed, and reads only those. Other changes, such as a new
//! configuration or the deletion of an old version, are found by a pass over all subjects, which is spread over the rounds.

use std::collections::BTreeSet;
use std::time::Duration;

use futures::future::try_join_all;
use tokio::time::Instant;

use super::catalogue::Catalogue;
use super::registry::{READS_MAX, Registry};

/// The time that one round spends on the pass. It delays new versions.
const PASS_SLICE: Duration = Duration::from_secs(3);
/// The time after which a pass also reads known schemas, and the configurations of all topics' subjects. A permanently
/// deleted version can return with another schema.
const THOROUGH_INTERVAL: Duration = Duration::from_secs(300);

/// The source's registry as far as it has been read.
pub(super) struct Watch {
    pub(super) known: Catalogue,
    /// True once a round has read all schemas.
    has_schemas: bool,
    /// True once a round has also read all configurations.
    pub(super) is_complete: bool,
    /// The subjects that the current pass has yet to read.
    pass: Vec<String>,
    /// When the last thorough pass ended; `None` during one.
    thorough_ended: Option<Instant>,
}

impl Watch {
    pub(super) fn new() -> Watch {
        let (known, thorough_ended) = (Catalogue::default(), Some(Instant::now()));
        Watch { known, has_schemas: false, is_complete: false, pass: Vec::new(), thorough_ended }
    }

    /// Reads the changes. `unlisted` has the subjects that may have only a configuration. The first round reads only the
    /// schemas, so that these arrive early. After an error, the next round keeps what this one has read.
    pub(super) async fn round(&mut self, source: &Registry, unlisted: &[String]) -> Result<(), String> {
        let subjects = source.subjects().await?;
        self.known.versions.retain(|(subject, _), _| subjects.binary_search(subject).is_ok());
        let (mut changed, seen): (Vec<String>, Vec<String>) =
            subjects.iter().cloned().partition(|name| self.known.of_subject(name).next().is_none());
        changed.extend(self.find_changed(source, seen).await?);
        source.read_versions(&mut self.known, &changed, true).await?;
        if !std::mem::replace(&mut self.has_schemas, true) {
            return Ok(());
        }
        source.read_contexts(&mut self.known, &subjects).await?;
        let mut unread = BTreeSet::from_iter(subjects.iter().chain(unlisted).cloned());
        unread.retain(|name| !self.known.configs.contains_key(name));
        source.read_configs(&mut self.known, &Vec::from_iter(unread)).await?;
        if std::mem::replace(&mut self.is_complete, true) {
            self.continue_pass(source, &subjects, unlisted).await?;
        }
        Ok(())
    }

    /// Returns those subjects whose latest live version is not the known one. It takes a request for each subject only
    /// if the registry cannot list them all.
    async fn find_changed(&self, source: &Registry, mut subjects: Vec<String>) -> Result<Vec<String>, String> {
        let known = |name: &str| {
            self.known.of_subject(name).filter(|(_, version)| !version.is_deleted).map(|(name, _)| name.1).max()
        };
        if !subjects.is_empty()
            && let Some(latest) = source.latest().await
        {
            subjects.retain(|name| latest.get(name).copied() != known(name));
        }
        // A registry may leave subjects out of its list, so each difference is checked with a single request.
        let mut changed = Vec::new();
        for names in subjects.chunks(READS_MAX) {
            let lists = try_join_all(Vec::from_iter(names.iter().map(|name| source.live(name)))).await?;
            for (name, live) in names.iter().zip(lists) {
                changed.extend((live.last().copied() != known(name)).then(|| name.clone()));
            }
        }
        Ok(changed)
    }

    async fn continue_pass(
        &mut self,
        source: &Registry,
        subjects: &[String],
        unlisted: &[String],
    ) -> Result<(), String> {
        if self.pass.is_empty() {
            self.thorough_ended.take_if(|ended| THOROUGH_INTERVAL <= ended.elapsed());
            let others = if self.thorough_ended.is_none() { unlisted } else { &[] };
            let names = subjects.iter().chain(others).cloned().chain(self.known.configured());
            self.pass = Vec::from_iter(BTreeSet::from_iter(names));
        }
        let began = Instant::now();
        while !self.pass.is_empty() && began.elapsed() < PASS_SLICE {
            let rest = self.pass.len().saturating_sub(READS_MAX);
            let mut listed = self.pass[rest..].to_vec();
            listed.retain(|name| subjects.binary_search(name).is_ok());
            source.read_versions(&mut self.known, &listed, self.thorough_ended.is_some()).await?;
            source.read_configs(&mut self.known, &self.pass[rest..]).await?;
            self.pass.truncate(rest);
        }
        if self.pass.is_empty() {
            self.thorough_ended.get_or_insert_with(Instant::now);
        }
        Ok(())
    }
}

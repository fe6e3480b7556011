//! The objects of backups. Each cluster has its own folder, so that a new cluster never expires the backups of a lost one.
//!
//! ```text
//! backups/CLUSTER-ID/manifests/TIME     written last: a backup exists once its manifest does
//! backups/CLUSTER-ID/chunks/RUN/NUMBER  records
//! backups/CLUSTER-ID/tails/RUN/NUMBER   those behind an open transaction, which older releases would prune from `chunks`
//! backups/CLUSTER-ID/leases/RUN.TIME    a backup or a restore that has not finished
//! ```
//!
//! No object is ever changed, so the bucket may be immutable.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use ottla_archive::manifest::{Chunk, Manifest};
use ottla_archive::{document, retain};
use ottla_config::broker::tiered::StoreConfig;
use ottla_config::{Properties, Warnings};
use ottla_objects::DIRECTORY_MARKER;
use ottla_store::ObjectStore;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::lease::{self, Deletions};
use crate::{PARALLEL, Progress, shown};

/// The folder of all backups in a store.
const FOLDER: &str = "backups";
const CHUNKS: &str = "chunks";
const TAILS: &str = "tails";

/// The numbers of the chunks that backups list, by their folder.
type Needed = BTreeMap<String, BTreeSet<u64>>;

/// A store with the backups of any number of clusters.
#[derive(Debug)]
pub struct Store {
    objects: Arc<dyn ObjectStore>,
    pub(crate) config: StoreConfig,
    /// Messages about settings that have no effect.
    pub warnings: Vec<String>,
}

/// The backups of one cluster.
#[derive(Debug)]
pub struct Archive<'a> {
    pub(crate) store: &'a Store,
    /// The cluster's id.
    pub cluster: String,
}

impl Store {
    /// Opens the store that a properties file describes with the keys of tiered storage.
    pub fn open(file: &Path) -> Result<Store> {
        let open = || {
            let text = ottla_text::read_properties(file, ottla_text::FILE_BYTES_MAX)?;
            let (properties, mut unread) = (Properties::parse(&text)?, Warnings::new());
            let config = StoreConfig::read(&properties, "", &mut unread)?;
            let is_used = |key: &str| {
                let is_known = key.starts_with("storage.")
                    || ["key.prefix", "chunk.size", "upload.rate.limit.bytes.per.second"].contains(&key);
                is_known && unread.iter().all(|warning| warning.key != key)
            };
            let unused = properties.iter().filter(|(key, _)| !is_used(key));
            let warnings =
                unused.map(|(key, _)| format!("the store's setting {key} has no effect on backups")).collect();
            anyhow::Ok(Store { objects: ottla_objects::open(&config)?, config, warnings })
        };
        open().with_context(|| format!("cannot use the store's settings in {}", file.display()))
    }

    /// Opens the store in a directory.
    pub fn open_directory(root: &Path) -> Result<Store> {
        ensure!(
            root.join(DIRECTORY_MARKER).exists(),
            "{} holds no backups: it lacks the file {DIRECTORY_MARKER}",
            root.display()
        );
        let root = std::path::absolute(root)?;
        let root = root.to_str().with_context(|| format!("the path {} must be UTF-8", root.display()))?;
        let properties =
            Properties::from_iter([("storage.backend.class", "FileSystemStorage"), ("storage.root", root)]);
        let config = StoreConfig::read(&properties, "", &mut Warnings::new())?;
        Ok(Store { objects: ottla_objects::open(&config)?, config, warnings: Vec::new() })
    }

    /// Makes a directory a store, and returns whether it was none. Only its owner may read the folder of the backups, because
    /// they are not encrypted.
    pub fn create_directory(root: &Path) -> Result<bool> {
        let marker = root.join(DIRECTORY_MARKER);
        if marker.exists() {
            return Ok(false);
        }
        let created = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(root.join(FOLDER))
            .and_then(|()| File::create(&marker)?.sync_all());
        created.map(|()| true).with_context(|| format!("cannot create {}", marker.display()))
    }

    /// Returns the clusters that have a backup.
    pub async fn archives(&self) -> Result<Vec<Archive<'_>>> {
        let mut archives = Vec::new();
        for cluster in BTreeSet::from_iter(self.objects.list(&self.root()).await?) {
            let archive = Archive { store: self, cluster };
            if !archive.times().await?.is_empty() {
                archives.push(archive);
            }
        }
        Ok(archives)
    }

    /// Returns the backups of the cluster with this id, or of the only cluster.
    pub(crate) async fn select(&self, source: Option<&str>) -> Result<Archive<'_>> {
        let mut archives = self.archives().await?;
        ensure!(
            !archives.is_empty(),
            "the store has no backup under {}; check its location and key.prefix",
            self.root()
        );
        let ids = archives.iter().map(|archive| archive.cluster.as_str()).collect::<Vec<_>>().join(", ");
        archives.retain(|archive| source.is_none_or(|id| id == archive.cluster));
        let Ok([archive]) = <[_; 1]>::try_from(archives) else {
            bail!(
                "the source must be one of the cluster ids {ids} (got {}); name it with --source, or with the annotation \
                 ottla.io/restore-source",
                source.unwrap_or("none")
            );
        };
        Ok(archive)
    }

    fn root(&self) -> String {
        format!("{}{FOLDER}", self.config.key_prefix)
    }
}

impl Archive<'_> {
    /// Returns the times of the backups, in ascending order.
    pub async fn times(&self) -> Result<Vec<i64>> {
        let mut times: Vec<i64> = self.list("manifests").await?.iter().filter_map(|name| name.parse().ok()).collect();
        times.sort_unstable();
        Ok(times)
    }

    /// Reads the manifest of a backup.
    pub async fn manifest(&self, time: i64) -> Result<Manifest> {
        self.read(&manifest_path(time))
            .await?
            .with_context(|| format!("the backup of {} has just expired", shown(time)))
    }

    /// Reads every object once. Returns the problems of each backup.
    pub async fn verify(&self, progress: Progress<'_>) -> Result<BTreeMap<i64, Vec<String>>> {
        let (mut checked, mut problems) = (BTreeMap::<Chunk, Option<String>>::new(), BTreeMap::new());
        let (mut done, mut total) = (0, 0);
        for time in self.times().await? {
            let manifest = match self.manifest(time).await {
                Ok(manifest) => manifest,
                Err(error) => {
                    problems.insert(time, vec![format!("{error:#}")]);
                    continue;
                }
            };
            let new: Vec<&Chunk> = manifest.chunks().filter(|chunk| !checked.contains_key(chunk)).collect();
            total += new.iter().map(|chunk| chunk.bytes).sum::<u64>();
            let mut results =
                stream::iter(new).map(|chunk| async move { (chunk, self.chunk(chunk).await.err()) }).buffered(PARALLEL);
            while let Some((chunk, error)) = results.next().await {
                checked.insert(chunk.clone(), error.map(|error| format!("{error:#}")));
                done += chunk.bytes;
                progress(done, total);
            }
            problems.insert(time, manifest.chunks().filter_map(|chunk| checked[chunk].clone()).collect());
        }
        // A backup that has expired meanwhile is not damaged.
        let times = self.times().await?;
        problems.retain(|time, _| times.contains(time));
        Ok(problems)
    }

    /// Deletes the backups that no restore to `oldest` or later needs, and the chunks that no backup lists.
    ///
    /// The order of the reads makes this safe. A run whose folder is listed either still has its lease, or has written
    /// its manifest. A run that starts later builds on the newest backup, which stays.
    ///
    /// If the store has refused the `deletions` of this run's lease, it refuses those of young chunks too. That is no error,
    /// and a later run deletes them.
    pub(crate) async fn prune(&self, oldest: i64, deletions: Deletions) -> Result<()> {
        let mut folders = Vec::new();
        for parent in [CHUNKS, TAILS] {
            folders.extend(self.list(parent).await?.iter().map(|run| format!("{parent}/{run}")));
        }
        if lease::is_any_held(self).await? {
            return Ok(());
        }
        let times = self.times().await?;
        let (expired, kept) = times.split_at(retain::expired(&times, oldest).len());
        let (mut needed, mut outcome) = (Needed::new(), Ok(()));
        self.add_chunks(kept, &mut needed).await?;
        for (index, time) in expired.iter().enumerate() {
            outcome = self.delete(&manifest_path(*time)).await;
            if outcome.is_err() {
                // The remaining backups may be locked. They stay whole, and the chunks of the older ones still go.
                if self.add_chunks(&expired[index..], &mut needed).await.is_err() {
                    return outcome;
                }
                break;
            }
        }
        // A restore may have taken its lease, and read a manifest, just before that was deleted.
        if !expired.is_empty() && lease::is_any_held(self).await? {
            return outcome;
        }
        for folder in folders {
            let deleted = self.delete_chunks(&folder, needed.get(&folder)).await;
            if deleted.is_err() && deletions == Deletions::Allowed {
                return outcome.and(deleted);
            }
        }
        outcome
    }

    async fn add_chunks(&self, times: &[i64], needed: &mut Needed) -> Result<()> {
        for time in times {
            for chunk in self.manifest(*time).await?.chunks() {
                needed.entry(folder_of(chunk)).or_default().insert(chunk.number);
            }
        }
        Ok(())
    }

    /// Deletes the chunks in a folder, except for those with the `needed` numbers.
    async fn delete_chunks(&self, folder: &str, needed: Option<&BTreeSet<u64>>) -> Result<()> {
        let Some(needed) = needed else { return Ok(self.store.objects.delete_folder(&self.key(folder)).await?) };
        let names = self.list(folder).await?.into_iter();
        let names = names.filter(|name| name.parse().is_ok_and(|number| !needed.contains(&number)));
        let deletions = stream::iter(names).map(|name| async move { self.delete(&format!("{folder}/{name}")).await });
        deletions.buffer_unordered(PARALLEL).try_collect().await
    }

    pub(crate) async fn commit(&self, manifest: &Manifest) -> Result<()> {
        self.write(&manifest_path(manifest.time), manifest).await
    }

    pub(crate) async fn chunk(&self, chunk: &Chunk) -> Result<Vec<u8>> {
        let key = self.chunk_key(chunk);
        let bytes = self.store.objects.get(&key).await?.with_context(|| format!("{key} is missing"))?;
        ensure!(chunk.matches(&bytes), "{key} is damaged: its checksum does not match");
        Ok(bytes)
    }

    pub(crate) async fn put_chunk(&self, chunk: &Chunk, bytes: Vec<u8>) -> Result<()> {
        Ok(self.store.objects.put(&self.chunk_key(chunk), bytes).await?)
    }

    pub(crate) async fn read<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>> {
        let bytes = self.store.objects.get(&self.key(path)).await?;
        bytes
            .map(|bytes| document::decode(&bytes))
            .transpose()
            .with_context(|| format!("cannot read {}", self.key(path)))
    }

    pub(crate) async fn write(&self, path: &str, value: &impl Serialize) -> Result<()> {
        Ok(self.store.objects.put(&self.key(path), document::encode(value)).await?)
    }

    pub(crate) async fn list(&self, path: &str) -> Result<Vec<String>> {
        Ok(self.store.objects.list(&self.key(path)).await?)
    }

    pub(crate) async fn delete(&self, path: &str) -> Result<()> {
        Ok(self.store.objects.delete(&self.key(path)).await?)
    }

    fn chunk_key(&self, chunk: &Chunk) -> String {
        self.key(&format!("{}/{}", folder_of(chunk), chunk.number))
    }

    fn key(&self, path: &str) -> String {
        format!("{}/{}/{path}", self.store.root(), self.cluster)
    }
}

fn folder_of(chunk: &Chunk) -> String {
    format!("{}/{}", if chunk.is_tail { TAILS } else { CHUNKS }, chunk.run)
}

fn manifest_path(time: i64) -> String {
    format!("manifests/{time}")
}

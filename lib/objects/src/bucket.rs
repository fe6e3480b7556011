//! A bucket or container in a cloud.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures::{StreamExt, TryStreamExt};
use hyper::body::Bytes;
use object_store::path::Path;
use object_store::{Error, ObjectStoreExt};
use ottla_store::{ObjectStore, Stored};

type Client = Arc<dyn object_store::ObjectStore>;

pub(crate) struct Bucket {
    pub(crate) client: Client,
    pub(crate) timeout: Duration,
}

/// Leaves out the client's credentials.
impl std::fmt::Debug for Bucket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.client)
    }
}

impl Bucket {
    fn request<T, R>(&self, verb: &str, key: &str, request: impl FnOnce(Client, Path) -> R) -> Stored<T>
    where
        R: Future<Output = Result<T>> + Send + 'static,
    {
        crate::bounded(self.timeout, format!("{verb} {key}"), request(Arc::clone(&self.client), key.into()))
    }
}

fn if_found<T>(result: object_store::Result<T>) -> Result<Option<T>> {
    match result {
        Err(Error::NotFound { .. }) => Ok(None),
        result => Ok(Some(result?)),
    }
}

impl ObjectStore for Bucket {
    fn put(&self, key: &str, bytes: Vec<u8>) -> Stored<()> {
        self.request("write", key, |client, path| async move {
            let bytes = Bytes::from(bytes);
            let Err(error) = client.put(&path, bytes.clone().into()).await else { return Ok(()) };
            // An immutable bucket refuses to repeat a write, as after a lost response or an interrupted copy.
            let may_exist = matches!(error, Error::PermissionDenied { .. } | Error::AlreadyExists { .. });
            if may_exist
                && let Ok(object) = client.get(&path).await
                && object.meta.size == bytes.len() as u64
                && object.bytes().await.is_ok_and(|stored| stored == bytes)
            {
                return Ok(());
            }
            Err(error.into())
        })
    }

    fn get(&self, key: &str) -> Stored<Option<Vec<u8>>> {
        self.request("read", key, |client, path| async move {
            let Some(object) = if_found(client.get(&path).await)? else { return Ok(None) };
            anyhow::ensure!(i32::try_from(object.meta.size).is_ok(), "the object has more than 2 GiB");
            Ok(Some(object.bytes().await?.into()))
        })
    }

    fn get_range(&self, key: &str, range: Range<u64>) -> Stored<Option<Vec<u8>>> {
        self.request("read", key, |client, path| async move {
            Ok(if_found(client.get_range(&path, range).await)?.map(Vec::from))
        })
    }

    fn list(&self, folder: &str) -> Stored<Vec<String>> {
        self.request("list", folder, |client, path| async move {
            let listed = client.list_with_delimiter(Some(&path)).await?;
            let paths = listed.objects.iter().map(|object| &object.location).chain(&listed.common_prefixes);
            Ok(paths.filter_map(Path::filename).map(str::to_owned).collect())
        })
    }

    fn delete(&self, key: &str) -> Stored<()> {
        self.request("delete", key, |client, path| async move { if_found(client.delete(&path).await).map(drop) })
    }

    fn delete_folder(&self, folder: &str) -> Stored<()> {
        self.request("delete", folder, |client, path| async move {
            let mut deleted = client.delete_stream(client.list(Some(&path)).map_ok(|object| object.location).boxed());
            while let Some(result) = deleted.next().await {
                if_found(result)?;
            }
            Ok(())
        })
    }
}

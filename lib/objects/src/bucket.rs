//! A bucket or container in a cloud.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use futures::{StreamExt, TryStreamExt};
use hyper::body::Bytes;
use object_store::list::{PaginatedListOptions, PaginatedListStore};
use object_store::path::Path;
use object_store::{Error, ObjectStoreExt};
use ottla_store::{ObjectStore, StoreError, Stored};

type Client = Arc<dyn object_store::ObjectStore>;

/// Ends the listing of a store that always names a further page. It allows for ten million names.
const PAGES_MAX: usize = 10_000;

pub(crate) struct Bucket {
    client: Client,
    pages: Arc<dyn PaginatedListStore>,
    timeout: Duration,
    has_real_folders: bool,
}

/// Leaves out the client's credentials.
impl std::fmt::Debug for Bucket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.client)
    }
}

impl Bucket {
    pub(crate) fn new(client: impl object_store::ObjectStore + PaginatedListStore, timeout: Duration) -> Bucket {
        let client = Arc::new(client);
        Bucket { pages: client.clone(), client, timeout, has_real_folders: false }
    }

    /// Marks a store whose folders may outlive their objects, as in an Azure account with a hierarchical namespace.
    pub(crate) fn with_real_folders(self) -> Bucket {
        Bucket { has_real_folders: true, ..self }
    }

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
        Box::pin(list(Arc::clone(&self.pages), folder.to_owned(), self.timeout))
    }

    fn delete(&self, key: &str) -> Stored<()> {
        self.request("delete", key, |client, path| async move { if_found(client.delete(&path).await).map(drop) })
    }

    fn delete_folder(&self, folder: &str) -> Stored<()> {
        let objects = self.request("delete", folder, |client, path| async move {
            let mut deleted = client.delete_stream(client.list(Some(&path)).map_ok(|object| object.location).boxed());
            while let Some(result) = deleted.next().await {
                if_found(result)?;
            }
            Ok(())
        });
        let folders = self.has_real_folders.then(|| self.request("delete", folder, delete_empty_folders));
        Box::pin(async move {
            objects.await?;
            if let Some(folders) = folders {
                // The data is gone. A folder that stays, as when someone has just written to it, only costs listings.
                _ = folders.await;
            }
            Ok(())
        })
    }
}

/// Deletes a folder and those below it, innermost first.
async fn delete_empty_folders(client: Client, folder: Path) -> Result<()> {
    for inner in client.list_with_delimiter(Some(&folder)).await?.common_prefixes {
        if inner != folder {
            Box::pin(delete_empty_folders(Arc::clone(&client), inner)).await?;
        }
    }
    if_found(client.delete(&folder).await).map(drop)
}

/// Lists a folder. The timeout applies to each page, so that no folder is too large for it.
async fn list(
    pages: Arc<dyn PaginatedListStore>,
    folder: String,
    timeout: Duration,
) -> Result<Vec<String>, StoreError> {
    let path = Path::from(folder.as_str());
    let mut names = BTreeSet::new();
    let mut page_token = None;
    for _ in 0..PAGES_MAX {
        let pages = Arc::clone(&pages);
        let prefix = (path != Path::default()).then(|| format!("{path}/"));
        let options = PaginatedListOptions { delimiter: Some("/".into()), page_token, ..Default::default() };
        let request = async move { Ok(pages.list_paginated(prefix.as_deref(), options).await?) };
        let page = crate::bounded(timeout, format!("list {folder}"), request).await?;
        let paths = page.result.objects.iter().map(|object| &object.location).chain(&page.result.common_prefixes);
        names.extend(paths.filter_map(Path::filename).map(str::to_owned));
        // Azure ends a listing with an empty token.
        page_token = page.page_token.filter(|token| !token.is_empty());
        if page_token.is_none() {
            return Ok(names.into_iter().collect());
        }
    }
    Err(StoreError(format!("list {folder}: the listing has more than {PAGES_MAX} pages")))
}

#[cfg(test)]
mod tests {
    use object_store::ListResult;
    use object_store::list::PaginatedListResult;

    use super::*;

    /// Three pages, each of which takes two seconds.
    struct Slow;

    #[async_trait::async_trait]
    impl PaginatedListStore for Slow {
        async fn list_paginated(
            &self,
            prefix: Option<&str>,
            options: PaginatedListOptions,
        ) -> object_store::Result<PaginatedListResult> {
            assert_eq!(prefix, Some("a/"));
            tokio::time::sleep(Duration::from_secs(2)).await;
            let name = options.page_token.unwrap_or_default() + "x";
            let common_prefixes = vec![format!("a/{name}").into()];
            let result =
                ListResult { common_prefixes, objects: Vec::new(), extensions: hyper::http::Extensions::new() };
            Ok(PaginatedListResult { result, page_token: Some(name.replace("xxx", "")) })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_timeout_of_a_listing_applies_to_each_page() {
        let within = |seconds| list(Arc::new(Slow), "a".to_owned(), Duration::from_secs(seconds));
        assert_eq!(within(3).await.unwrap(), ["x", "xx", "xxx"]);
        assert_eq!(within(1).await.unwrap_err().0, "list a: no response within 1s");
    }
}

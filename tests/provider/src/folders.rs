//! An Azure container with a hierarchical namespace, in which only empty folders are left. It does not check signatures.

use std::collections::BTreeSet;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::server::{self, BOUNDARY, Request};

/// Starts a server with these folders, and returns the settings of a store there.
pub fn start_azure_folders(paths: &[&str]) -> String {
    let folders = Arc::new(Mutex::new(paths.iter().map(|path| format!("{path}/")).collect()));
    let origin = server::listen(None, move |request| match request.method.as_str() {
        "GET" => (200, list(request, &folders.lock()).into_bytes()),
        _ => (202, delete(request, &mut folders.lock()).into_bytes()),
    });
    format!(
        "storage.backend.class=AzureBlobStorage\nstorage.azure.container.name=records\nstorage.azure.account.name=shop\n\
         storage.azure.account.key=a2V5\nstorage.azure.endpoint.url={origin}/shop\n"
    )
}

fn list(request: &Request, folders: &BTreeSet<String>) -> String {
    let prefix = request.parameter("prefix");
    let is_child = |path: &&String| path.strip_prefix(&prefix).is_some_and(|name| name.matches('/').count() == 1);
    let children = folders.iter().filter(is_child).map(|path| format!("<BlobPrefix><Name>{path}</Name></BlobPrefix>"));
    format!("<EnumerationResults><Blobs>{}</Blobs></EnumerationResults>", Vec::from_iter(children).concat())
}

/// Answers a batch with one deletion. A folder that holds another is refused.
fn delete(request: &Request, folders: &mut BTreeSet<String>) -> String {
    let batch = String::from_utf8_lossy(&request.body);
    let path = format!("{}/", batch.split_once("/records/").unwrap().1.split([' ', '?']).next().unwrap());
    let is_empty = folders.iter().filter(|other| other.starts_with(&path)).count() == 1;
    let status = if is_empty && folders.remove(&path) { "202 Accepted" } else { "409 Conflict" };
    format!(
        "--{BOUNDARY}\r\nContent-Type: application/http\r\nContent-ID: 0\r\n\r\nHTTP/1.1 {status}\r\n\r\n--{BOUNDARY}--\r\n"
    )
}

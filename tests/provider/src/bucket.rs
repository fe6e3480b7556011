//! A small S3 server with the rules of immutable buckets. Like S3's Object Lock, it refuses uploads without a checksum. Like
//! Google's and Azure's locks, it refuses to replace or delete a young object. It does not check signatures.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use aws_lc_rs::digest::{SHA256, digest};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use parking_lot::Mutex;

use crate::server::{self, Request};

const LOCKED: &str = "<Code>RetentionPolicyNotMet</Code><Message>The object is locked.</Message>";

/// The content of each object, and whether it is locked.
type Objects = BTreeMap<String, (Vec<u8>, bool)>;

/// A running server with the one bucket `locked`.
pub struct LockedBucket {
    /// Its URL.
    pub origin: String,
    objects: Arc<Mutex<Objects>>,
}

impl LockedBucket {
    /// Starts a server, with HTTPS if a PEM file with a key and a certificate is given.
    pub fn start(keystore: Option<&Path>) -> LockedBucket {
        let objects = Arc::<Mutex<Objects>>::default();
        let served = Arc::clone(&objects);
        LockedBucket { origin: server::listen(keystore, move |request| answer(request, &mut served.lock())), objects }
    }

    /// Returns the settings of a store in this bucket, one in each line.
    pub fn settings(&self) -> String {
        format!(
            "storage.backend.class=S3Storage\nstorage.s3.bucket.name=locked\nstorage.s3.endpoint.url={}\n\
             storage.aws.access.key.id=id\nstorage.aws.secret.access.key=secret\n",
            self.origin
        )
    }

    /// Ends the lock of the existing objects whose keys contain a text.
    pub fn unlock(&self, part: &str) {
        self.objects.lock().iter_mut().filter(|(key, _)| key.contains(part)).for_each(|(_, object)| object.1 = false);
    }

    /// Returns the keys of all objects.
    pub fn keys(&self) -> Vec<String> {
        self.objects.lock().keys().cloned().collect()
    }
}

fn answer(request: &Request, objects: &mut Objects) -> (u16, Vec<u8>) {
    let key = request.path().trim_start_matches("/locked").trim_start_matches('/');
    let checksum = BASE64_STANDARD.encode(digest(&SHA256, &request.body));
    let (status, body) = match request.method.as_str() {
        "GET" if key.is_empty() => (200, list(request, objects)),
        "GET" => return objects.get(key).map_or((404, Vec::new()), |(bytes, _)| (200, bytes.clone())),
        "PUT" if request.header("x-amz-checksum-sha256") != checksum => {
            (400, "<Error><Code>InvalidRequest</Code><Message>A checksum is required.</Message></Error>".to_owned())
        }
        "PUT" if is_locked(objects, key) => (403, format!("<Error>{LOCKED}</Error>")),
        "PUT" => {
            objects.insert(key.to_owned(), (request.body.clone(), true));
            (200, String::new())
        }
        "POST" => (200, delete(request, objects)),
        _ => (405, String::new()),
    };
    (status, body.into_bytes())
}

fn is_locked(objects: &Objects, key: &str) -> bool {
    objects.get(key).is_some_and(|(_, is_locked)| *is_locked)
}

fn list(request: &Request, objects: &Objects) -> String {
    let (prefix, has_folders) = (request.parameter("prefix"), request.parameter("delimiter") == "/");
    let (mut folders, mut files) = (BTreeSet::new(), Vec::new());
    for (key, (bytes, _)) in objects {
        let Some(rest) = key.strip_prefix(&prefix) else { continue };
        if let Some((name, _)) = rest.split_once('/').filter(|_| has_folders) {
            folders.insert(format!("<CommonPrefixes><Prefix>{prefix}{name}/</Prefix></CommonPrefixes>"));
        } else {
            let modified = "<LastModified>2026-01-01T00:00:00Z</LastModified>";
            files.push(format!("<Contents><Key>{key}</Key><Size>{}</Size>{modified}</Contents>", bytes.len()));
        }
    }
    format!("<ListBucketResult>{}</ListBucketResult>", files.into_iter().chain(folders).collect::<String>())
}

fn delete(request: &Request, objects: &mut Objects) -> String {
    let mut results = String::new();
    for part in String::from_utf8_lossy(&request.body).split("<Key>").skip(1) {
        let key = part.split('<').next().unwrap();
        results += &if is_locked(objects, key) {
            format!("<Error><Key>{key}</Key>{LOCKED}</Error>")
        } else {
            objects.remove(key);
            format!("<Deleted><Key>{key}</Key></Deleted>")
        };
    }
    format!("<DeleteResult>{results}</DeleteResult>")
}

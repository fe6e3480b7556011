//! Reads the user's Secrets and ConfigMaps that a resource refers to.
//!
//! A missing object or entry refuses the resource before any worker is restarted. Kubernetes would notice it only in
//! the new pod, after the old one is gone.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::digest::{Context, SHA256};
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{EnvVar, KeyToPath, LocalObjectReference, Volume};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Meta;
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_plan::question::Inquiry;
use serde_json::Value;

use crate::model::{ConfigMapEntry, Templates};
use crate::revisions::Revisions;

/// The entry of a Secret with logins for registries.
pub(crate) const LOGINS: &str = ".dockerconfigjson";

/// The entries of a Secret or ConfigMap.
pub type Entries = BTreeMap<String, Vec<u8>>;

/// Looks up referenced objects, and collects those that are missing.
pub struct References<'a> {
    inquiry: &'a Inquiry<'a>,
    /// The first complaint about each object or entry. Several settings usually refer to the same one.
    missing: BTreeMap<(ObjectKey, String), String>,
    /// The entries whose changes restart the workers, each with the uid of its object.
    tracked: BTreeSet<(String, String, Vec<u8>)>,
    /// The revisions of those entries, and of the Secrets that are followed as a whole.
    pub(crate) revisions: Revisions,
}

impl<'a> References<'a> {
    /// Creates a reader that has found nothing missing.
    pub fn new(inquiry: &'a Inquiry<'a>) -> References<'a> {
        References { inquiry, missing: BTreeMap::new(), tracked: BTreeSet::new(), revisions: Revisions::new() }
    }

    /// Returns all entries of an object. `field` is the field or setting that refers to it.
    pub(crate) fn entries(&mut self, object: &ObjectKey, field: &str) -> Option<Entries> {
        let found = self.find(object).map(|body| entries(object.kind, body));
        if found.is_none() {
            let message = match self.inquiry.world.why_unreadable(object) {
                Some(why) => format!("{field}: {object} cannot be read ({why}); allow the operator to get it"),
                None => format!("{field}: {object} does not exist; create it in the namespace of this resource"),
            };
            self.complain(object, "", message);
        }
        found
    }

    /// Returns one entry of an object.
    pub fn entry(&mut self, object: &ObjectKey, key: &str, field: &str) -> Option<Vec<u8>> {
        let mut entries = self.entries(object, field)?;
        let found = entries.remove(key);
        if found.is_none() {
            let message =
                format!("{field}: {object} has no entry \"{key}\" ({}); add it or name another", listed(&entries));
            self.complain(object, key, message);
        }
        found
    }

    /// Returns whether a Secret exists and has an entry.
    pub(crate) fn has_entry(&self, secret: &str, key: &str) -> bool {
        stored(secret.to_owned(), self.inquiry).contains_key(key)
    }

    /// Returns the text of a ConfigMap's entry.
    pub fn text(&mut self, entry: &ConfigMapEntry, field: &str) -> Option<String> {
        self.decoded(entry, field, ottla_text::decode)
    }

    /// Like [`References::text`], with the decoder of the entry's format.
    pub(crate) fn decoded(
        &mut self,
        entry: &ConfigMapEntry,
        field: &str,
        decode: fn(&[u8]) -> std::io::Result<Cow<'_, str>>,
    ) -> Option<String> {
        let (object, key) = (ObjectKind::ConfigMap.named(&entry.config_map), &entry.key);
        match decode(&self.entry(&object, key, field)?) {
            Ok(text) => Some(text.into_owned()),
            Err(why) => {
                self.complain(&object, key, format!("{field}: the entry \"{key}\" of {object} is no text: {why}"));
                None
            }
        }
    }

    /// Records that an entry cannot be used.
    pub(crate) fn complain(&mut self, object: &ObjectKey, key: &str, message: String) {
        self.missing.entry((object.clone(), key.to_owned())).or_insert(message);
    }

    /// Makes an entry part of the [`References::digest`].
    pub(crate) fn track(&mut self, object: &ObjectKey, key: &str, value: &[u8]) {
        let uid = self.find(object).map(|body| Meta::of(body).uid()).unwrap_or_default();
        self.tracked.insert((uid.to_owned(), key.to_owned(), value.to_vec()));
        self.revisions.insert(format!("{}/{}/{key}", object.kind.name(), object.name), revision(uid, value));
    }

    /// Adds a whole Secret to the revisions, if it can be read.
    pub(crate) fn follow(&mut self, secret: &str) {
        let Some(body) = self.find(&ObjectKind::Secret.named(secret)) else { return };
        let content = format!("{:?}", entries(ObjectKind::Secret, body));
        self.revisions.insert(format!("Secret/{secret}"), revision(Meta::of(body).uid(), content.as_bytes()));
    }

    /// Makes a random value of the operator part of the [`References::digest`]. It cannot be guessed, so it needs no salt.
    pub fn track_generated(&mut self, value: &[u8]) {
        self.tracked.insert((String::new(), String::new(), value.to_vec()));
    }

    /// Returns the value of a variable, unless only a pod can know it. A worker reads its environment once, so a value
    /// from a Secret or ConfigMap is tracked.
    pub fn variable(&mut self, variable: &EnvVar) -> Option<String> {
        let Some(source) = &variable.value_from else { return variable.value.clone() };
        let (object, key, optional) = match (&source.secret_key_ref, &source.config_map_key_ref) {
            (Some(entry), _) => (ObjectKind::Secret.named(&entry.name), &entry.key, entry.optional),
            (_, Some(entry)) => (ObjectKind::ConfigMap.named(&entry.name), &entry.key, entry.optional),
            _ => return None,
        };
        let value = match self.may_lack(&object, optional) {
            true => entries(object.kind, self.find(&object)?).remove(key)?,
            false => self.entry(&object, key, &format!("the environment variable {}", variable.name))?,
        };
        self.track(&object, key, &value);
        Some(String::from_utf8_lossy(&value).into_owned())
    }

    /// Checks the volumes of the user's pod template, and tracks the files that are mounted with `subPath`.
    pub fn check_template(&mut self, templates: &Templates) {
        let volumes = || templates.pod_spec.spec.volumes.iter().flatten();
        volumes().for_each(|volume| self.check_volume(volume));
        for mount in &templates.container.volume_mounts {
            let volume = volumes().find(|volume| volume.name == mount.name);
            if let Some((volume, path)) = volume.zip(mount.sub_path.as_deref()) {
                self.track_file(volume, path);
            }
        }
    }

    /// Checks that a volume can be mounted. Its content is not part of the digest, because Kubernetes updates the files.
    pub(crate) fn check_volume(&mut self, volume: &Volume) {
        let Some((object, items, optional)) = source_of(volume) else { return };
        let field = format!("the volume {}", volume.name);
        if !self.may_lack(&object, optional) && self.entries(&object, &field).is_some() {
            for KeyToPath { key, .. } in items {
                self.entry(&object, key, &field);
            }
        }
    }

    /// Tracks the file of a volume that is mounted with `subPath`. Kubernetes never updates such a file.
    fn track_file(&mut self, volume: &Volume, path: &str) {
        let Some((object, items, _)) = source_of(volume) else { return };
        let key = items.iter().find(|item| item.path == path).map_or(path, |item| item.key.as_str());
        if let Some(value) = self.find(&object).and_then(|body| entries(object.kind, body).remove(key)) {
            self.track(&object, key, &value);
        }
    }

    /// Returns the names of the pull Secrets that exist and have [`LOGINS`]. Kubernetes ignores the others too.
    pub(crate) fn logins(&self, secrets: &[LocalObjectReference]) -> Vec<String> {
        let has_logins = |name: &String| {
            self.find(&ObjectKind::Secret.named(name)).is_some_and(|secret| secret["data"][LOGINS].is_string())
        };
        secrets.iter().map(|secret| secret.name.clone()).filter(has_logins).collect()
    }

    /// Returns a digest of the tracked entries. It ends up in an annotation of pods, so each value is salted with the
    /// uid of its Secret: someone who may only read pods cannot test guesses of a password.
    pub fn digest(&self) -> String {
        let mut digest = Context::new(&SHA256);
        for (uid, key, value) in &self.tracked {
            digest.update(format!("{uid} {key} {} ", value.len()).as_bytes());
            digest.update(value);
        }
        hex(digest.finish().as_ref())
    }

    /// Refuses the resource for everything that is missing.
    pub fn report(self, findings: &mut Findings) {
        for message in self.missing.into_values() {
            findings.refuse_as(&Subject::Workers, Reason::MissingResource, message);
        }
    }

    fn find(&self, object: &ObjectKey) -> Option<&'a Value> {
        // No object has an invalid name, and it must not become part of a URL.
        names::is_valid(&object.name).then(|| self.inquiry.object(object)).flatten()
    }

    /// Returns whether a pod may start although the operator does not see an object: it is optional, or the operator
    /// lacks the right to read it.
    fn may_lack(&self, object: &ObjectKey, optional: Option<bool>) -> bool {
        optional == Some(true) || self.inquiry.world.why_unreadable(object).is_some()
    }
}

/// Returns a short digest of a value, salted like [`References::digest`].
fn revision(uid: &str, value: &[u8]) -> String {
    let mut digest = Context::new(&SHA256);
    digest.update(uid.as_bytes());
    digest.update(value);
    hex(&digest.finish().as_ref()[..8])
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Returns the Secret or ConfigMap of a volume, the entries that the volume lists, and whether it is optional.
fn source_of(volume: &Volume) -> Option<(ObjectKey, &[KeyToPath], Option<bool>)> {
    let (object, items, optional) = match (&volume.secret, &volume.config_map) {
        (Some(source), _) => {
            let name = source.secret_name.as_deref().unwrap_or_default();
            (ObjectKind::Secret.named(name), &source.items, source.optional)
        }
        (_, Some(source)) => (ObjectKind::ConfigMap.named(&source.name), &source.items, source.optional),
        _ => return None,
    };
    Some((object, items.as_deref().unwrap_or_default(), optional))
}

/// Decodes the entries of a Secret or ConfigMap.
pub fn entries(kind: ObjectKind, body: &Value) -> Entries {
    let encoded = &body[if kind == ObjectKind::Secret { "data" } else { "binaryData" }];
    let decoded: BTreeMap<String, ByteString> = serde_json::from_value(encoded.clone()).unwrap_or_default();
    let mut entries: Entries = decoded.into_iter().map(|(key, value)| (key, value.0)).collect();
    let texts = body["data"].as_object().filter(|_| kind != ObjectKind::Secret).into_iter().flatten();
    entries.extend(texts.filter_map(|(key, text)| Some((key.clone(), text.as_str()?.as_bytes().to_vec()))));
    entries
}

/// Returns the entries that one of the operator's Secrets has now.
pub fn stored(secret: String, inquiry: &Inquiry<'_>) -> Entries {
    let stored = inquiry.object(&ObjectKind::Secret.named(secret));
    stored.map(|secret| entries(ObjectKind::Secret, secret)).unwrap_or_default()
}

/// Describes the keys that an object has, for a message.
pub(crate) fn listed(entries: &Entries) -> String {
    /// More keys would not help anyone to find a typing mistake.
    const KEYS_MAX: usize = 10;
    let keys: Vec<&str> = entries.keys().map(String::as_str).take(KEYS_MAX).collect();
    match entries.len() {
        0 => "it is empty".to_owned(),
        1..=KEYS_MAX => format!("it has {}", keys.join(", ")),
        _ => format!("it has {} and more", keys.join(", ")),
    }
}

//! Writes an OCI image layout: the contents of one repository of a registry, as files.
//!
//! A release is complete in this form, signatures included, so publishing is a copy that changes no digest.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{VERSION, copy, empty, read_json, sha256, write};
use crate::program;

const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

/// A layout that is being written. Its methods take and return OCI descriptors.
pub struct Layout {
    /// The folder of the layout.
    pub folder: PathBuf,
    /// The manifests that are attached to others.
    referrers: Vec<Value>,
}

impl Layout {
    /// Creates an empty layout.
    pub fn create(folder: PathBuf) -> Result<Self> {
        empty(&folder.join("blobs/sha256"))?;
        write(&folder.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#)?;
        Ok(Self { folder, referrers: Vec::new() })
    }

    /// Adds the only image of the layout `other`.
    pub fn add_image(&self, other: &Path, architecture: &str) -> Result<Value> {
        program::run(Command::new("cp").arg("--recursive").arg(other.join("blobs")).arg(&self.folder))?;
        let mut image = bare(&read_json(&other.join("index.json"))?["manifests"][0]);
        image["platform"] = json!({"os": "linux", "architecture": architecture});
        Ok(image)
    }

    /// Adds an index of images.
    pub fn add_index(&self, images: &[Value]) -> Result<Value> {
        self.add_json(INDEX, &json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": images}))
    }

    /// Adds a manifest with the given fields. Without a `config`, it gets the empty one of artifacts.
    pub fn add_manifest(&self, mut manifest: Value) -> Result<Value> {
        (manifest["schemaVersion"], manifest["mediaType"]) = (2.into(), MANIFEST.into());
        if manifest["config"].is_null() {
            manifest["config"] = self.add_json("application/vnd.oci.empty.v1+json", &json!({}))?;
        }
        self.add_json(MANIFEST, &manifest)
    }

    /// Adds a manifest that refers to `subject`.
    pub fn attach(&mut self, subject: &Value, mut manifest: Value) -> Result<()> {
        manifest["subject"] = bare(subject);
        self.referrers.push(self.add_manifest(manifest)?);
        Ok(())
    }

    /// Adds a document as a blob.
    pub fn add_json(&self, media_type: &str, document: &Value) -> Result<Value> {
        let file = tempfile::NamedTempFile::new().context("make a temporary file")?;
        write(file.path(), &document.to_string())?;
        self.add_file(media_type, file.path())
    }

    /// Adds a file as a blob.
    pub fn add_file(&self, media_type: &str, file: &Path) -> Result<Value> {
        let hash = sha256(file)?;
        copy(file, &self.folder.join("blobs/sha256").join(&hash))?;
        Ok(json!({"mediaType": media_type, "digest": format!("sha256:{hash}"), "size": fs::metadata(file)?.len()}))
    }

    /// Completes the layout, with the project's version as the tag of `root`.
    pub fn finish(&self, mut root: Value) -> Result<()> {
        root["annotations"] = json!({"org.opencontainers.image.ref.name": VERSION});
        let manifests: Vec<&Value> = [&root].into_iter().chain(&self.referrers).collect();
        let index = json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": manifests});
        write(&self.folder.join("index.json"), &index.to_string())
    }
}

/// Returns a descriptor without its optional fields.
fn bare(descriptor: &Value) -> Value {
    json!({"mediaType": descriptor["mediaType"], "digest": descriptor["digest"], "size": descriptor["size"]})
}

//! Builds an image by appending one layer to a base image, registry to registry.
//!
//! Nothing of the base is unpacked or run, so no privileges are needed. Its layers are copied only if the target registry
//! lacks them. Jars run on any processor, so every Linux platform of the base gets the same layer.

mod layer;
mod reference;
mod registry;

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};

use self::layer::Layer;
pub use self::reference::Reference;
use self::registry::Repository;
use crate::artifact::Plugin;
use crate::digest::sha256;
use crate::fetch::{FetchOptions, Scratch, fetch};
use crate::http::{Http, Payload};
pub(crate) use reference::registry_name;

const OCI_INDEX: &str = "application/vnd.oci.image.index.v1+json";
const OCI_MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const OCI_LAYER: &str = "application/vnd.oci.image.layer.v1.tar+gzip";
const DOCKER_INDEX: &str = "application/vnd.docker.distribution.manifest.list.v2+json";
const DOCKER_MANIFEST: &str = "application/vnd.docker.distribution.manifest.v2+json";
const DOCKER_LAYER: &str = "application/vnd.docker.image.rootfs.diff.tar.gzip";

/// The image to extend, and the name of the result.
#[derive(Clone, Debug)]
pub struct PushOptions {
    /// The image to which the layer is appended.
    pub base: Reference,
    /// The name and the tag of the new image.
    pub image: Reference,
    /// Whether registries may use plain HTTP or any certificate.
    pub is_insecure: bool,
}

/// A push in progress.
struct Push<'a> {
    options: &'a PushOptions,
    base: Repository<'a>,
    target: Repository<'a>,
    layer: Layer,
    scratch: &'a Path,
}

/// Fetches `plugins`, appends them to the base image and pushes the result. Returns the new image, named by its digest.
///
/// # Errors
/// When [`fetch`] fails, or a registry cannot be reached or refuses. The tag is moved last, so it then stays as it was.
pub fn push(plugins: &[Plugin], fetching: &FetchOptions, options: &PushOptions) -> Result<Reference> {
    let PushOptions { base, image, is_insecure } = options;
    ensure!(!image.has_digest(), "the image to push must have a tag, not a digest; got {image}");
    fetch(plugins, fetching)?;
    let scratch = Scratch::create(&fetching.directory)?;
    let layer = layer::pack(plugins, &fetching.directory, scratch.0.join("layer")).context("pack the plugins")?;

    let http = Http::new(&fetching.ca_files)?;
    let open = |image, scopes| Repository::open(&http, image, &fetching.credentials, *is_insecure, scopes);
    let pull = format!("repository:{}:pull", base.repository);
    let mut scopes = vec![format!("repository:{}:pull,push", image.repository)];
    scopes.extend((base.registry == image.registry).then(|| pull.clone()));
    let mut push = Push {
        options,
        base: open(base, vec![pull]).with_context(|| options.reading())?,
        target: open(image, scopes).with_context(|| options.writing())?,
        layer,
        scratch: &scratch.0,
    };
    let (media_type, manifest) = push.base.manifest(&base.version).with_context(|| options.reading())?;
    let content = match media_type.as_str() {
        OCI_INDEX | DOCKER_INDEX => push.extend_index(manifest)?,
        _ => push.extend(&media_type, manifest)?,
    };
    push.target.put_manifest(&image.version, &media_type, &content).with_context(|| options.writing())?;
    Ok(Reference { version: digest(&content), ..image.clone() })
}

impl PushOptions {
    fn reading(&self) -> String {
        format!("cannot read the base image {}", self.base)
    }

    fn writing(&self) -> String {
        format!("cannot push {}", self.image)
    }
}

impl Push<'_> {
    /// Pushes an extended image for each Linux platform, and returns their index. Attestations are left out, because they
    /// describe the base.
    fn extend_index(&mut self, mut index: Value) -> Result<Vec<u8>> {
        let options = self.options;
        let mut extended = Vec::new();
        for entry in index["manifests"].as_array().into_iter().flatten() {
            if entry["platform"]["os"].as_str().is_some_and(|os| os != "linux") {
                continue;
            }
            let manifest = digest_of(entry).and_then(|digest| self.base.manifest(digest));
            let (media_type, manifest) = manifest.with_context(|| options.reading())?;
            let content = self.extend(&media_type, manifest)?;
            self.target.put_manifest(&digest(&content), &media_type, &content).with_context(|| options.writing())?;
            let mut descriptor = describe(&media_type, &content);
            if let Some(platform) = entry.get("platform") {
                descriptor["platform"] = platform.clone();
            }
            extended.push(descriptor);
        }
        ensure!(!extended.is_empty(), "{}: it has no image for Linux", options.reading());
        index["manifests"] = extended.into();
        Ok(serde_json::to_vec(&index)?)
    }

    /// Uploads the blobs of the extended image, and returns its manifest.
    fn extend(&mut self, media_type: &str, mut manifest: Value) -> Result<Vec<u8>> {
        let options = self.options;
        let layer_type = match media_type {
            OCI_MANIFEST => OCI_LAYER,
            DOCKER_MANIFEST => DOCKER_LAYER,
            other => bail!("{}: its type {other:?} is not supported. Use an OCI or Docker v2 image", options.reading()),
        };
        let config = digest_of(&manifest["config"]).and_then(|digest| self.base.document(digest));
        let config = config.and_then(|config| extend_config(config, &self.layer)).with_context(|| options.reading())?;
        let config_type = manifest["config"]["mediaType"].as_str().unwrap_or_default().to_owned();
        manifest["config"] = describe(&config_type, &config);

        let layers = manifest["layers"].as_array_mut().with_context(|| format!("{}: no layers", options.reading()))?;
        for layer in &*layers {
            self.copy_layer(layer)?;
        }
        layers.push(json!({"mediaType": layer_type, "digest": self.layer.digest, "size": self.layer.bytes}));
        for (digest, payload) in
            [(&self.layer.digest, Payload::File(&self.layer.file)), (&digest(&config), Payload::Bytes(&config))]
        {
            if !self.target.has_blob(digest).with_context(|| options.writing())? {
                self.target.upload(digest, payload).with_context(|| options.writing())?;
            }
        }
        Ok(serde_json::to_vec(&manifest)?)
    }

    /// Makes a layer of the base available in the target repository.
    fn copy_layer(&mut self, layer: &Value) -> Result<()> {
        let options @ PushOptions { base, image, .. } = self.options;
        let digest = digest_of(layer).with_context(|| options.reading())?;
        if self.target.has_blob(digest).with_context(|| options.writing())? {
            return Ok(());
        }
        if base.registry == image.registry
            && self.target.mount(digest, &base.repository).with_context(|| options.writing())?
        {
            return Ok(());
        }
        eprintln!("copying the layer {digest} of {base}");
        let file = self.scratch.join("base-layer");
        self.base.download(digest, layer["size"].as_u64().unwrap_or(0), &file).with_context(|| options.reading())?;
        self.target.upload(digest, Payload::File(&file)).with_context(|| options.writing())
    }
}

/// Adds `layer` to an image's configuration. No time is recorded, so the same plugins give the same digest.
fn extend_config(mut config: Value, layer: &Layer) -> Result<Vec<u8>> {
    let diff_ids = config.pointer_mut("/rootfs/diff_ids").and_then(Value::as_array_mut);
    diff_ids.context("its configuration lists no layers")?.push(layer.diff_id.as_str().into());
    let mut step = json!({"created_by": "ottla-connect plugins push"});
    if let Some(created) = config.get("created") {
        step["created"] = created.clone();
    }
    if let Some(history) = config.get_mut("history").and_then(Value::as_array_mut) {
        history.push(step);
    }
    Ok(serde_json::to_vec(&config)?)
}

fn describe(media_type: &str, content: &[u8]) -> Value {
    json!({"mediaType": media_type, "digest": digest(content), "size": content.len()})
}

fn digest(content: &[u8]) -> String {
    format!("sha256:{}", sha256(content))
}

fn digest_of(descriptor: &Value) -> Result<&str> {
    descriptor["digest"].as_str().filter(|it| reference::is_digest(it)).context("its manifest lacks a SHA-256 digest")
}

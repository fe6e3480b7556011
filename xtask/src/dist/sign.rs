//! Signs files and the manifests of a [`Layout`] with cosign and a key. No transparency log or other service is involved.
//!
//! `cosign sign` needs a registry. So cosign signs the same statement as a file, and the bundle is attached as cosign's
//! `specs/BUNDLE_SPEC.md` describes.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::layout::Layout;
use super::{provenance, write};
use crate::{packages, program};

/// The predicate type of a plain signature.
pub const SIGNATURE: &str = "https://sigstore.dev/cosign/sign/v1";
/// The predicate type of a bill of materials.
pub const SBOM: &str = "https://cyclonedx.org/bom";
/// The file with the public key.
pub const PUBLIC_KEY: &str = "cosign.pub";

const BUNDLE: &str = "application/vnd.dev.sigstore.bundle.v0.3+json";
/// How every public key on the curve P-256 begins in PEM. The installer verifies only those.
const P256: &str = "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE";

/// A private key that cosign can use.
pub struct Signer {
    key: String,
    /// The public key, in PEM.
    pub public_key: String,
}

/// Returns a command for cosign, which is installed on first use.
pub fn cosign() -> Result<Command> {
    let mut cosign = Command::new(packages::go_program("cosign", "3.0.4", "github.com/sigstore/cosign/v3/cmd/cosign")?);
    // Without the variable, cosign would ask at a terminal that it does not have.
    cosign.env("COSIGN_PASSWORD", std::env::var_os("COSIGN_PASSWORD").unwrap_or_default());
    Ok(cosign)
}

/// Returns the name of the file with the signature of the file `name`.
pub fn bundle_of(name: &str) -> String {
    format!("{name}.sigstore.json")
}

/// Checks the signature of the file `name` in `folder`.
pub fn verify_file(folder: &Path, name: &str, public_key: &Path) -> Result<()> {
    let mut verify = cosign()?;
    verify.args(["verify-blob", "--insecure-ignore-tlog", "--key"]).arg(public_key);
    program::run(verify.arg("--bundle").args([folder.join(bundle_of(name)), folder.join(name)]))
}

impl Signer {
    /// Opens `key`, which is any reference that cosign's `--key` takes.
    pub fn open(key: &str) -> Result<Self> {
        ensure!(!key.contains("PRIVATE KEY"), "--key: must be a file or env://VARIABLE; got the key itself");
        let public_key = program::output(cosign()?.args(["public-key", "--key", key]))
            .context("--key: must name a private key of cosign, whose password is in COSIGN_PASSWORD")?;
        ensure!(public_key.contains(P256), "--key: must be ECDSA P-256, which is cosign's default; got\n{public_key}");
        Ok(Self { key: key.to_owned(), public_key })
    }

    /// Writes the signature of `file` to `bundle`.
    pub fn sign_file(&self, file: &Path, bundle: &Path) -> Result<()> {
        program::run(self.command("sign-blob", bundle)?.arg(file))?;
        // cosign lets only the owner read it.
        Ok(fs::set_permissions(bundle, fs::metadata(file)?.permissions())?)
    }

    /// Signs a statement about the manifest `subject`, and attaches it.
    pub fn attest(&self, layout: &mut Layout, subject: &Value, kind: &str, predicate: &Value) -> Result<()> {
        let scratch = tempfile::tempdir().context("make a folder")?;
        let (statement, bundle) = (scratch.path().join("statement"), scratch.path().join("bundle"));
        let hash = subject["digest"].as_str().and_then(|it| it.strip_prefix("sha256:")).context("read a digest")?;
        write(&statement, &provenance::statement([("_", hash)], kind, predicate).to_string())?;
        program::run(self.command("attest-blob", &bundle)?.arg("--statement").arg(statement))?;
        let manifest = json!({
            "artifactType": BUNDLE,
            "layers": [layout.add_file(BUNDLE, &bundle)?],
            "annotations": {"dev.sigstore.bundle.content": "dsse-envelope", "dev.sigstore.bundle.predicateType": kind},
        });
        layout.attach(subject, manifest)
    }

    fn command(&self, verb: &str, bundle: &Path) -> Result<Command> {
        let mut command = cosign()?;
        command.args([verb, "--use-signing-config=false", "--tlog-upload=false", "--key", &self.key]);
        command.arg("--bundle").arg(bundle);
        Ok(command)
    }
}

//! Writes a release's registry, architectures and key into its copies of the chart and the installer. The checkout's own
//! defaults suit the images of `cargo xtask images`, which are local and have one architecture.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::{VERSION, write};
use crate::images::Repository;

/// Makes the unpacked `chart` use the images in `images`.
pub fn set_in_chart(chart: &Path, images: &Repository, has_several_architectures: bool) -> Result<()> {
    let Repository { registry, repository } = images;
    let (values, names) = (chart.join("values.yaml"), chart.join("templates/_names.tpl"));
    set(&values, "\ndefaultImageRegistry: ", "localhost", registry)?;
    set(&values, "\ndefaultImageRepository: ", "ottla", repository)?;
    let readme = chart.join("README.md");
    if readme.exists() {
        write(&readme, &fs::read_to_string(&readme)?.replace("localhost/ottla/", &format!("{images}/")))?;
    }
    // These replace Strimzi's images in a values file for its chart.
    set(&names, "$registry = ", r#""localhost""#, registry)?;
    set(&names, "$repository = ", r#""ottla""#, repository)?;
    set(&values, "\narchitecture: ", r#""""#, if has_several_architectures { "any" } else { "" })
}

/// Makes `installer` take this version from `registry`, and demand a signature of `public_key`.
pub fn set_in_installer(installer: &Path, registry: &Repository, public_key: &str) -> Result<()> {
    if *registry != Repository::local() {
        set(installer, "\nregistry=", "''", &registry.to_string())?;
    }
    set(installer, "\nversion=", "''", VERSION)?;
    set(installer, "\npublic_key=", "''", public_key)
}

/// Replaces the value `old` of `key` by `new`, which needs no escaping. Editing the text keeps the comments.
fn set(file: &Path, key: &str, old: &str, new: &str) -> Result<()> {
    let text = fs::read_to_string(file).with_context(|| format!("read {}", file.display()))?;
    let setting = format!("{key}{old}");
    let count = text.matches(&setting).count();
    ensure!(count == 1, "{} must have {setting:?} once; found it {count} times", file.display());
    write(file, &text.replace(&setting, &format!("{key}\"{new}\"")))
}

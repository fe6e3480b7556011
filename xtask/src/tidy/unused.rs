//! Finds dependencies that nothing uses: in a package whose sources never name them, or in the workspace's list alone.

use anyhow::Result;

/// The package whose only purpose is to switch on features of dependencies; see its documentation.
const FEATURES: (&str, &str) = ("ottla-features", "tests/features/");

/// Returns a finding for each unused dependency.
///
/// # Errors
/// When git cannot list the files or one cannot be read.
pub fn findings() -> Result<Vec<String>> {
    Ok(judge(&super::texts(&["*Cargo.toml"])?, &super::texts(&["*.rs"])?))
}

fn judge(manifests: &[(String, String)], sources: &[(String, String)]) -> Vec<String> {
    let mut findings = Vec::new();
    for (manifest, text) in manifests {
        let folder = manifest.trim_end_matches("Cargo.toml");
        for name in dependencies(text) {
            let is_used = if folder.is_empty() {
                manifests.iter().any(|(other, text)| other != manifest && dependencies(text).contains(&name))
            } else {
                let path = format!("{}::", library_name(name));
                let mut own = sources.iter().filter(|(file, _)| file.starts_with(folder));
                name == FEATURES.0 || folder == FEATURES.1 || own.any(|(_, text)| text.contains(&path))
            };
            if !is_used {
                findings.push(format!("{manifest}: nothing uses the dependency {name}; remove it"));
            }
        }
    }
    findings
}

/// Returns the name by which code refers to a package.
fn library_name(package: &str) -> String {
    match package {
        "ottla-broker" => "ottla_server".to_owned(),
        "rustls-webpki" => "webpki".to_owned(),
        _ => package.replace('-', "_"),
    }
}

/// Returns the names in a manifest's tables of dependencies. One that is there for its features alone says so in a
/// comment on its line, and is left out.
fn dependencies(manifest: &str) -> Vec<&str> {
    let (mut names, mut is_inside) = (Vec::new(), false);
    for line in manifest.lines() {
        if line.starts_with('[') {
            is_inside = line.ends_with("dependencies]");
        } else if is_inside && line.starts_with(char::is_alphabetic) && !line.ends_with("# features only") {
            names.extend(line.split(['.', ' ']).next());
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dependency_must_be_named_in_the_sources_of_its_own_package() {
        let files = |files: &[(&str, &str)]| -> Vec<_> {
            files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect()
        };
        let manifests = files(&[
            (
                "Cargo.toml",
                "[workspace.dependencies]\narc-swap = \"1\"\nsnap = \"1\"\nzstd = \"1\"\n[profile.dev]\nx = 1",
            ),
            (
                "a/Cargo.toml",
                "[dependencies]\narc-swap.workspace = true\nsnap.workspace = true\nb = \"1\" # features only",
            ),
        ]);
        let sources = files(&[("a/src/lib.rs", "use arc_swap::ArcSwap;"), ("b/src/lib.rs", "use snap::raw;")]);
        assert_eq!(
            judge(&manifests, &sources),
            [
                "Cargo.toml: nothing uses the dependency zstd; remove it",
                "a/Cargo.toml: nothing uses the dependency snap; remove it"
            ]
        );
    }
}

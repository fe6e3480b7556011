//! Plugins and their artifacts, in the shape of `spec.build.plugins`, and the folder that each artifact gets.

use std::collections::BTreeSet;
use std::fmt;

use anyhow::{Context, Result, ensure};
use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde::{Deserialize, Serialize};

use crate::digest::hex;
use crate::ftp;
use crate::http::Url;

/// A plugin: a directory with its own class loader.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Plugin {
    /// The name of the directory.
    pub name: String,
    /// The contents of the directory.
    pub artifacts: Vec<Artifact>,
}

/// A source of a plugin's files.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(tag = "type", rename_all = "lowercase")]
pub enum Artifact {
    /// A jar.
    Jar(Download),
    /// A tar archive, compressed with gzip.
    Tgz(Download),
    /// A zip archive.
    Zip(Download),
    /// Any file, stored as it is.
    Other(Download),
    /// A jar and its dependencies, or an archive.
    Maven(MavenArtifact),
}

/// A file on a web server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Download {
    /// An `http`, `https` or `ftp` URL.
    pub url: String,
    /// The expected SHA-512 checksum, in hexadecimal.
    pub sha512sum: Option<String>,
    /// Whether any server certificate is accepted.
    pub insecure: Option<bool>,
    /// The name under which an artifact of type `other` is stored.
    pub file_name: Option<String>,
}

/// A jar or an archive in a Maven repository.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct MavenArtifact {
    /// The group id.
    pub group: String,
    /// The artifact id. For an archive, `id:extension:classifier`, as in Maven's coordinates.
    pub artifact: String,
    /// The version.
    pub version: String,
    /// A repository that is searched before Maven's default one.
    pub repository: Option<String>,
    /// Replacements for all repositories. Maven uses the first.
    pub mirrors: Option<Vec<Mirror>>,
    /// The scope of the dependencies to include. By default, all are included.
    pub include_scope: Option<String>,
    /// Whether any server certificate is accepted.
    pub insecure: Option<bool>,
}

/// A mirror of all Maven repositories.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
pub struct Mirror {
    /// The mirror's URL.
    pub url: String,
}

/// The parts of `artifact` that name an archive.
pub(crate) struct Archive<'a> {
    pub(crate) id: &'a str,
    pub(crate) extension: &'a str,
    pub(crate) classifier: &'a str,
}

const ARCHIVE_EXTENSIONS: [&str; 3] = ["tar.gz", "tgz", "zip"];
const SCOPES: [&str; 5] = ["compile", "provided", "runtime", "system", "test"];

impl Artifact {
    /// Returns the artifact's folder in its plugin's directory. It has Strimzi's name, because connector settings refer to
    /// files in it by path.
    pub fn folder(&self) -> String {
        let identity = match self {
            Self::Jar(file) | Self::Tgz(file) | Self::Zip(file) | Self::Other(file) => file.url.clone(),
            Self::Maven(maven) => format!("{}/{}/{}", maven.group, maven.artifact, maven.version),
        };
        hex(&digest(&SHA1_FOR_LEGACY_USE_ONLY, identity.as_bytes()).as_ref()[..4])
    }
}

/// Names the artifact without the secrets that its URL may contain.
impl fmt::Display for Artifact {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Jar(file) | Self::Tgz(file) | Self::Zip(file) | Self::Other(file) => match file.shown_url() {
                Ok(url) => formatter.write_str(&url),
                Err(_) => formatter.write_str("with an invalid url"),
            },
            Self::Maven(maven) => write!(formatter, "{}:{}:{}", maven.group, maven.artifact, maven.version),
        }
    }
}

impl Download {
    /// Returns the expected checksum in lower case. As in Strimzi, an empty one counts as absent.
    pub(crate) fn checksum(&self) -> Option<String> {
        self.sha512sum.as_deref().map(str::trim).filter(|sum| !sum.is_empty()).map(str::to_ascii_lowercase)
    }

    /// Returns the URL without its secrets.
    fn shown_url(&self) -> Result<String> {
        ftp::shown(&self.url).unwrap_or_else(|| Ok(Url::parse(&self.url)?.to_string()))
    }

    fn validate(&self) -> Result<()> {
        self.shown_url().context("url")?;
        if let Some(sum) = self.checksum() {
            ensure!(
                sum.len() == 128 && sum.bytes().all(|digit| digit.is_ascii_hexdigit()),
                "sha512sum: must be 128 hexadecimal digits; got {sum:?}. Compute it with `sha512sum FILE`"
            );
        }
        if let Some(name) = &self.file_name {
            ensure!(
                !matches!(name.as_str(), "" | "." | "..") && !name.contains(['/', '\0']),
                "fileName: must be the name of a file, without a directory; got {name:?}"
            );
        }
        Ok(())
    }
}

impl MavenArtifact {
    /// Returns the archive that `artifact` names, or `None` for a jar.
    pub(crate) fn archive(&self) -> Option<Archive<'_>> {
        match self.artifact.split(':').collect::<Vec<_>>()[..] {
            [id, extension, classifier] if ARCHIVE_EXTENSIONS.contains(&extension) => {
                Some(Archive { id, extension, classifier })
            }
            _ => None,
        }
    }

    fn validate(&self) -> Result<()> {
        let (artifact, is_archive) = (&self.artifact, self.archive().is_some());
        ensure!(
            is_archive || !artifact.contains(':'),
            "artifact: an archive must be named as ID:EXTENSION:CLASSIFIER, with one of the extensions \
             {ARCHIVE_EXTENSIONS:?}; got {artifact:?}"
        );
        ensure!(!is_archive || self.include_scope.is_none(), "includeScope: an archive has no dependencies; remove it");
        let parts = artifact.split(':').map(|part| ("artifact", part));
        for (field, value) in
            [("group", self.group.as_str()), ("version", self.version.as_str())].into_iter().chain(parts)
        {
            let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "._+-".contains(letter);
            ensure!(
                value.chars().all(is_allowed) && !value.is_empty() && !value.starts_with('.'),
                "{field}: must consist of letters, digits and \"._+-\"; got {value:?}"
            );
        }
        if let Some(scope) = &self.include_scope {
            ensure!(SCOPES.contains(&scope.as_str()), "includeScope: must be one of {SCOPES:?}; got {scope:?}");
        }
        self.repository.as_deref().map(Url::parse).transpose().context("repository")?;
        self.mirrors.iter().flatten().try_for_each(|mirror| Url::parse(&mirror.url).map(drop)).context("mirrors")
    }
}

/// Checks everything that becomes part of a path or of Maven's input.
pub(crate) fn validate(plugins: &[Plugin]) -> Result<()> {
    let mut names = BTreeSet::new();
    for Plugin { name, artifacts } in plugins {
        let is_allowed = |letter: char| letter.is_ascii_lowercase() || letter.is_ascii_digit() || "-_".contains(letter);
        ensure!(
            name.chars().all(is_allowed) && !name.is_empty() && !name.starts_with(['-', '_']),
            "plugin name: must consist of lower-case letters, digits, \"-\" and \"_\", and start with a letter or digit; \
             got {name:?}"
        );
        ensure!(names.insert(name), "plugin name: must be unique; got {name:?} twice");
        for (index, artifact) in artifacts.iter().enumerate() {
            match artifact {
                Artifact::Jar(file) | Artifact::Tgz(file) | Artifact::Zip(file) | Artifact::Other(file) => {
                    file.validate()
                }
                Artifact::Maven(maven) => maven.validate(),
            }
            .with_context(|| format!("plugin {name}, artifacts[{index}]"))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn refusal(name: &str, artifact: &Value) -> String {
        let plugin: Plugin = serde_json::from_value(json!({"name": name, "artifacts": [artifact]})).unwrap();
        validate(&[plugin]).map_or_else(|error| format!("{error:#}"), |()| String::new())
    }

    #[test]
    fn folders_are_named_after_the_sha1_of_the_url() {
        // The SHA-1 test vector of FIPS 180.
        assert_eq!(Artifact::Jar(Download { url: "abc".to_owned(), ..Download::default() }).folder(), "a9993e36");
    }

    #[test]
    fn input_that_could_leave_the_directory_is_refused() {
        let url = "https://example.com/a.jar";
        assert_eq!(refusal("a", &json!({"type": "jar", "url": url, "sha512sum": null})), "");
        for (name, artifact, expected) in [
            ("../a", json!({"type": "jar", "url": url}), "plugin name: must consist"),
            ("a", json!({"type": "other", "url": url, "fileName": "../b"}), "plugin a, artifacts[0]: fileName: must"),
            ("a", json!({"type": "jar", "url": url, "sha512sum": "../b"}), "plugin a, artifacts[0]: sha512sum: must"),
            ("a", json!({"type": "zip", "url": "file://example.com/a"}), "plugin a, artifacts[0]: url: must start"),
            (
                "a",
                json!({"type": "maven", "group": "g", "artifact": "a", "version": "${env.HOME}"}),
                "plugin a, artifacts[0]: version: must",
            ),
            (
                "a",
                json!({"type": "maven", "group": "g", "artifact": "a:zip:../b", "version": "1"}),
                "plugin a, artifacts[0]: artifact: must consist",
            ),
            (
                "a",
                json!({"type": "maven", "group": "g", "artifact": "a:rar:plugin", "version": "1"}),
                "plugin a, artifacts[0]: artifact: an archive must",
            ),
        ] {
            let refusal = refusal(name, &artifact);
            assert!(refusal.starts_with(expected), "{refusal}");
        }
    }
}

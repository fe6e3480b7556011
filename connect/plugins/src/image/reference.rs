//! Image references, such as `registry.example.com/team/connect:1.0`, read by Docker's rules.

use std::fmt;
use std::str::FromStr;

use anyhow::{Result, ensure};

/// The registry of references that name none.
pub(super) const DEFAULT_REGISTRY: &str = "docker.io";

/// The name of an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The host, with an optional port.
    pub(super) registry: String,
    pub(super) repository: String,
    /// A tag or a digest.
    pub(super) version: String,
}

impl Reference {
    pub(super) fn has_digest(&self) -> bool {
        self.version.contains(':')
    }
}

impl FromStr for Reference {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let (name, digest) = text.split_once('@').map_or((text, None), |(name, digest)| (name, Some(digest)));
        let (name, tag) = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((name, "latest"));
        let (registry, repository) = name
            .split_once('/')
            .filter(|(first, _)| first.contains(['.', ':']) || *first == "localhost")
            .unwrap_or((DEFAULT_REGISTRY, name));
        let consists = |text: &str, others: &str| {
            let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || others.contains(letter);
            text.chars().all(is_allowed) && !text.is_empty() && !text.starts_with('.')
        };
        ensure!(
            consists(registry, ".:-[]")
                && repository.split('/').all(|part| consists(part, "._-") && part == part.to_lowercase())
                && consists(tag, "._-")
                && digest.is_none_or(is_digest),
            "must be an image name such as registry.example.com/team/connect:1.0, with a lower-case path; got {text:?}"
        );
        let library = if registry == DEFAULT_REGISTRY && !repository.contains('/') { "library/" } else { "" };
        Ok(Self {
            registry: registry.to_owned(),
            repository: format!("{library}{repository}"),
            version: digest.unwrap_or(tag).to_owned(),
        })
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let separator = if self.has_digest() { '@' } else { ':' };
        write!(formatter, "{}/{}{separator}{}", self.registry, self.repository, self.version)
    }
}

pub(super) fn is_digest(text: &str) -> bool {
    text.strip_prefix("sha256:").is_some_and(|sum| sum.len() == 64 && sum.bytes().all(|it| it.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_completed_as_docker_does() {
        let digest = format!("sha256:{}", "a".repeat(64));
        let complete = |text: &str| text.parse::<Reference>().ok().map(|reference| reference.to_string());
        assert_eq!(complete("debian").unwrap(), "docker.io/library/debian:latest");
        assert_eq!(complete("team/connect:1").unwrap(), "docker.io/team/connect:1");
        assert_eq!(complete("localhost:5000/a/b").unwrap(), "localhost:5000/a/b:latest");
        assert_eq!(complete(&format!("example.com/a:1@{digest}")).unwrap(), format!("example.com/a@{digest}"));
        for invalid in ["", "example.com/Team/a", "example.com/../a", "example.com/a@sha256:1", "https://example.com/a"]
        {
            assert_eq!(complete(invalid), None, "{invalid}");
        }
    }
}

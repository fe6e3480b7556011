//! Image references, such as `registry.example.com/team/connect:1.0`, read by Docker's rules.

use std::fmt;
use std::str::FromStr;

use anyhow::{Context, Result};
use oci_spec::distribution;

/// The name of an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reference {
    /// The host, with an optional port.
    pub(super) registry: String,
    /// The host that serves the registry's API. It differs only for the default registry.
    pub(super) host: String,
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
        let parsed =
            text.parse::<distribution::Reference>().ok().filter(|parsed| parsed.digest().is_none_or(is_digest));
        let parsed = parsed.with_context(|| {
            format!("must be an image name such as registry.example.com/team/connect:1.0, with a lower-case path; got {text:?}")
        })?;
        Ok(Self {
            registry: parsed.registry().to_owned(),
            host: parsed.resolve_registry().to_owned(),
            repository: parsed.repository().to_owned(),
            version: parsed.digest().or(parsed.tag()).unwrap_or_default().to_owned(),
        })
    }
}

/// Returns the name by which references know a registry. The default registry has an older one too.
pub(crate) fn registry_name(host: &str) -> String {
    let known = format!("{host}/a/b").parse::<Reference>().ok().filter(|image| image.repository == "a/b");
    known.map_or_else(|| host.to_owned(), |image| image.registry)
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
        let Reference { registry, host, .. } = "debian".parse().unwrap();
        assert_eq!(complete("debian").unwrap(), format!("{registry}/library/debian:latest"));
        assert_eq!(complete("team/connect:1").unwrap(), format!("{registry}/team/connect:1"));
        assert_ne!(host, registry);
        assert_eq!([registry_name(&host), registry_name("mine")], [registry.as_str(), "mine"]);
        assert_eq!(complete("localhost:5000/a/b").unwrap(), "localhost:5000/a/b:latest");
        assert_eq!(complete(&format!("example.com/a:1@{digest}")).unwrap(), format!("example.com/a@{digest}"));
        for invalid in ["", "example.com/Team/a", "example.com/../a", "example.com/a@sha256:1", "https://example.com/a"]
        {
            assert_eq!(complete(invalid), None, "{invalid}");
        }
    }
}

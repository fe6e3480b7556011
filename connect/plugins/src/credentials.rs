//! Logins for registries and web servers, read from files in the format of a `.dockerconfigjson`.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;

use crate::http::Url;

/// Logins, each for a host and optionally a path on it.
#[derive(Clone, Debug, Default)]
pub struct Credentials(Vec<(String, Login)>);

/// A user name and a password.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Login {
    pub(crate) user: String,
    pub(crate) password: String,
}

#[derive(Deserialize)]
struct DockerConfig {
    auths: BTreeMap<String, Entry>,
}

#[derive(Deserialize)]
struct Entry {
    auth: Option<String>,
    username: Option<String>,
    password: Option<String>,
}

impl Credentials {
    /// Reads `files`. If two have a login for the same place, the first wins.
    ///
    /// # Errors
    /// When a file is missing or has another format.
    pub fn read(files: &[PathBuf]) -> Result<Self> {
        let mut credentials = Self::default();
        for file in files {
            let text = ottla_text::read(file).with_context(|| format!("read the credentials in {}", file.display()))?;
            credentials.add(text.as_bytes()).with_context(|| format!("the credentials in {}", file.display()))?;
        }
        Ok(credentials)
    }

    /// Returns the most specific login for `place`, which is a host with its port, followed by a path.
    pub(crate) fn find(&self, place: &str) -> Option<&Login> {
        let covers = |key: &str| place.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        let matching = self.0.iter().rev().filter(|(key, _)| covers(key));
        matching.max_by_key(|(key, _)| key.len()).map(|(_, login)| login)
    }

    /// Returns the login in `url`, or else the most specific one for it.
    pub(crate) fn for_url(&self, url: &Url) -> Option<Login> {
        // Parsing changes a URL's spelling, such as `Host:443` to `host`, so keys are parsed too.
        let parsed = self.0.iter().filter_map(|(key, login)| {
            let key = Url::parse(&format!("{}://{key}", url.scheme())).ok()?.to_string();
            Some((key.trim_end_matches('/').to_owned(), login.clone()))
        });
        url.login().or_else(|| Self(parsed.collect()).find(&url.to_string()).cloned())
    }

    fn add(&mut self, text: &[u8]) -> Result<()> {
        // The parser's message is left out, because it may quote a password.
        let config: DockerConfig = serde_json::from_slice(text).map_err(|_| {
            anyhow!(
                "must be JSON with the key \"auths\"; create the Secret with `kubectl create secret docker-registry`"
            )
        })?;
        for (key, entry) in config.auths {
            let login = match entry {
                Entry { username: Some(user), password: Some(password), .. } => Login { user, password },
                Entry { auth: Some(auth), .. } if !auth.is_empty() => Login::decode(&auth)
                    .with_context(|| format!("auths.{key}.auth: must be \"user:password\" in base64"))?,
                // `docker login` leaves empty entries for the logins that a credential helper keeps.
                _ => continue,
            };
            self.0.push((normalize(&key), login));
        }
        Ok(())
    }
}

impl Login {
    /// Returns the value of an `Authorization` header.
    pub(crate) fn basic(&self) -> String {
        format!("Basic {}", STANDARD.encode(format!("{}:{}", self.user, self.password)))
    }

    fn decode(auth: &str) -> Option<Self> {
        let text = String::from_utf8(STANDARD.decode(auth).ok()?).ok()?;
        let (user, password) = text.split_once(':')?;
        Some(Self { user: user.to_owned(), password: password.to_owned() })
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Login({})", self.user)
    }
}

/// Reduces a key such as `https://registry.example.com/v1/` to a host and a path.
fn normalize(key: &str) -> String {
    let key = key.split_once("://").map_or(key, |(_, rest)| rest).trim_end_matches('/');
    let key = key.strip_suffix("/v1").or(key.strip_suffix("/v2")).unwrap_or(key);
    let (host, path) = key.split_at(key.find('/').unwrap_or(key.len()));
    crate::image::registry_name(host) + path
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_is_used_only_for_its_own_host_and_path() {
        let mut credentials = Credentials::default();
        let first = r#"{"auths": {
            "https://hub.example.com/v1/": {"auth": "aHViOmE6Yg=="},
            "example.com": {"username": "all", "password": "p"},
            "example.com/team": {"username": "team", "password": "p"},
            "helper.example.com": {}
        }}"#;
        credentials.add(first.as_bytes()).unwrap();
        credentials.add(br#"{"auths": {"example.com": {"username": "second", "password": "p"}}}"#).unwrap();
        let user = |place| credentials.find(place).map(|login| login.user.as_str());
        assert_eq!(credentials.find("hub.example.com/library/a").unwrap().password, "a:b");
        assert_eq!(user("example.com/team/a"), Some("team"));
        assert_eq!(user("example.com/teams/a"), Some("all"));
        for stranger in ["example.com.evil.test/a", "example.com:8443/a", "helper.example.com/a"] {
            assert_eq!(user(stranger), None);
        }
    }

    #[test]
    fn a_key_covers_every_spelling_of_its_url_and_no_other_url() {
        let login = Login { user: "me".to_owned(), password: "secret".to_owned() };
        let credentials = Credentials(vec![("Repo.example:443/team".to_owned(), login)]);
        for (url, is_covered) in [
            ("https://Repo.example:443/team/a.jar", true),
            ("https://repo.example/team/a.jar", true),
            ("http://repo.example/team/a.jar", false),
            ("https://repo.example:8443/team/a.jar", false),
            ("https://repo.example/team/../a.jar", false),
        ] {
            assert_eq!(credentials.for_url(&Url::parse(url).unwrap()).is_some(), is_covered, "{url}");
        }
    }
}

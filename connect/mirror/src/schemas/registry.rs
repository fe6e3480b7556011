//! A client of a schema registry. It reads subject by subject, because not every registry can list all its schemas.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::future::try_join_all;
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use hyper::{Request, Uri};
use ottla_client::Secret;
use ottla_config::broker::service::HttpConfig;
use ottla_config::broker::tls::Store;
use ottla_http_client::{Client, Proxies};
use ottla_keystores::services::for_service;
use ottla_schema_log::{Config, subject};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value, json};

use super::catalogue::{Catalogue, LEVEL, Name, Schema, Step, Version};
use super::pace::Pace;
use crate::endpoint::escape;

/// The time for one request, which may have to wait for an election.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Longer than the pause between rounds, and shorter than the time after which servers close idle connections.
const IDLE_MAX: Duration = Duration::from_secs(15);
/// The largest response. The names of 100,000 subjects fit.
const RESPONSE_BYTES_MAX: usize = 16 << 20;
/// The subjects that are read at once, so that a distant registry's latency does not limit the rate.
pub(super) const READS_MAX: usize = 4;
/// The default of requests per second, as in a connector. Confluent Cloud allows 75 for all clients together.
const RATE: u32 = 20;
/// The schemas in one page of a list. They fit into a response unless they average over 80 KiB.
const PAGE_SCHEMAS_MAX: usize = 200;
/// The seconds for which a throttled request is repeated. Without that, a large registry could never be read to its end.
const THROTTLED_SECONDS_MAX: usize = 60;

/// A schema registry with Confluent's API.
#[derive(Debug)]
pub struct Registry {
    pub(super) url: String,
    authorization: Option<Secret>,
    client: Client<Full<Bytes>>,
    pace: Pace,
}

impl Registry {
    /// Creates a client, without contacting the registry. Of a list of URLs it uses the first. `user_info` is
    /// `user:password`, and `certificates` has the trusted CAs in PEM format.
    ///
    /// # Errors
    /// If the URL is invalid or has credentials, or the certificates are unusable.
    pub fn new(url: &str, user_info: Option<&str>, certificates: Option<&str>) -> Result<Registry, String> {
        if url.contains(['@', '?', '#']) {
            return Err(
                "a registry's URL must have no credentials and no query; give the login as user.info".to_owned()
            );
        }
        let url = url.split(',').next().unwrap_or_default().trim().trim_end_matches('/');
        if !url.parse::<Uri>().is_ok_and(|url| matches!(url.scheme_str(), Some("http" | "https"))) {
            return Err(format!("a registry's URL must start with http:// or https:// (got {url:?})"));
        }
        let truststore = certificates.map(|text| Store::Text(Secret::new(text)));
        let tls = for_service(&HttpConfig { truststore, ..HttpConfig::default() });
        let tls = tls.map_err(|error| format!("cannot use the certificates for registry {url}: {error:#}"))?;
        Ok(Registry {
            url: url.to_owned(),
            authorization: user_info.map(|login| Secret::new(format!("Basic {}", STANDARD.encode(login)))),
            client: Client::new(tls, Proxies::from_env(), TIMEOUT, IDLE_MAX),
            pace: Pace::new(RATE),
        })
    }

    /// Replaces the limit of 20 requests per second.
    pub fn with_rate(self, rate: u32) -> Registry {
        Registry { pace: Pace::new(rate), ..self }
    }

    /// Removes the limit, for Ottla's own registry. Requests still slow down when they are throttled.
    pub fn unpaced(self) -> Registry {
        self.with_rate(u32::MAX)
    }

    /// Reads the subjects of all contexts, with their configurations. It changes nothing.
    ///
    /// No registry lists a subject without versions, such as an alias, so `unlisted` names those that may exist.
    ///
    /// # Errors
    /// If a request fails.
    pub async fn read(&self, unlisted: &[String]) -> Result<Catalogue, String> {
        let (mut all, subjects) = (Catalogue::default(), self.subjects().await?);
        self.read_contexts(&mut all, &subjects).await?;
        self.read_versions(&mut all, &subjects, false).await?;
        let names = BTreeSet::from_iter(subjects.iter().chain(unlisted).cloned());
        self.read_configs(&mut all, &Vec::from_iter(names)).await?;
        Ok(all)
    }

    /// Lets the target of a migration accept new schemas.
    ///
    /// # Errors
    /// If a request fails.
    pub async fn open(&self) -> Result<(), String> {
        self.set_mode("READWRITE").await?;
        // The owner may have set a subject's mode to resolve a conflict.
        for name in self.subjects().await? {
            let path = scoped("mode", &name);
            if self.find::<Value>(&path).await?.is_some_and(|found| found["mode"] == "IMPORT") {
                self.call("DELETE", &path, None).await?;
            }
        }
        Ok(())
    }

    /// Reads the versions of these subjects into a catalogue. If it `trusts` the catalogue, known schemas are not read again.
    pub(super) async fn read_versions(
        &self,
        all: &mut Catalogue,
        names: &[String],
        trusts: bool,
    ) -> Result<(), String> {
        for names in names.chunks(READS_MAX) {
            let known = trusts.then_some(&*all);
            let read = try_join_all(Vec::from_iter(names.iter().map(|name| self.versions(name, known)))).await?;
            let old = Vec::from_iter(names.iter().flat_map(|name| all.of_subject(name)).map(|(name, _)| name.clone()));
            old.iter().for_each(|name| drop(all.versions.remove(name)));
            all.versions.extend(read.into_iter().flatten());
        }
        Ok(())
    }

    /// Reads the configurations of these subjects into a catalogue.
    pub(super) async fn read_configs(&self, all: &mut Catalogue, names: &[String]) -> Result<(), String> {
        for names in names.chunks(READS_MAX) {
            let paths = Vec::from_iter(names.iter().map(|name| scoped("config", name)));
            let configs = try_join_all(Vec::from_iter(paths.iter().map(|path| self.config(path)))).await?;
            all.configs.extend(names.iter().cloned().zip(configs));
        }
        Ok(())
    }

    /// Reads the configurations of the default context and of these subjects' contexts into a catalogue.
    pub(super) async fn read_contexts(&self, all: &mut Catalogue, subjects: &[String]) -> Result<(), String> {
        let mut contexts = BTreeSet::from([String::new()]);
        contexts.extend(subjects.iter().map(|name| subject::qualify(subject::context(name), "")));
        for context in contexts {
            let config = self.config(&format!("{}?defaultToGlobal=true", scoped("config", &context))).await?;
            all.configs.insert(context, config);
        }
        Ok(())
    }

    /// Returns the number of each subject's latest live version, or `None` if the registry has no usable list of them.
    pub(super) async fn latest(&self) -> Option<BTreeMap<String, i32>> {
        #[derive(Deserialize)]
        struct Listed {
            subject: String,
            version: i32,
        }
        let mut listed = BTreeSet::new();
        loop {
            let count = listed.len();
            let path = format!("/schemas?latestOnly=true&subjectPrefix=:*:&offset={count}&limit={PAGE_SCHEMAS_MAX}");
            let page: Vec<Listed> = self.get(&path).await.ok()?;
            listed.extend(page.into_iter().map(|one| (one.subject, one.version)));
            if listed.len() == count {
                return Some(BTreeMap::from_iter(listed));
            }
        }
    }

    /// Returns the numbers of a subject's live versions.
    pub(super) async fn live(&self, subject: &str) -> Result<BTreeSet<i32>, String> {
        Ok(self.find(&format!("/subjects/{}/versions", escape(subject))).await?.unwrap_or_default())
    }

    /// Sets the mode that all contexts inherit, and that of each context with a mode of its own.
    pub(super) async fn set_mode(&self, mode: &str) -> Result<(), String> {
        let mut contexts: Vec<String> = self.get("/contexts").await?;
        contexts.insert(0, subject::GLOBAL_CONTEXT.to_owned());
        for context in contexts {
            let path = scoped("mode", &subject::qualify(&context, ""));
            let current: Value = self.get(&format!("{path}?defaultToGlobal=true")).await?;
            if current["mode"] != mode {
                self.call("PUT", &format!("{path}?force=true"), Some(json!({"mode": mode}))).await?;
            }
        }
        Ok(())
    }

    /// Executes a step in the mode `IMPORT`.
    pub(super) async fn apply(&self, step: &Step) -> Result<(), String> {
        let (method, path, body) = match step {
            Step::Import((name, number), schema) => {
                let mut body = json!(**schema);
                body["version"] = json!(number);
                ("POST", format!("/subjects/{}/versions?verbatim=true", escape(name)), Some(body))
            }
            Step::Delete((name, number)) => ("DELETE", format!("/subjects/{}/versions/{number}", escape(name)), None),
            Step::Configure(scope, None) => ("DELETE", scoped("config", scope), None),
            Step::Configure(scope, Some(fields)) => {
                let mut body = fields.clone();
                let level = body.remove(LEVEL);
                body.extend(level.map(|level| ("compatibility".to_owned(), level)));
                ("PUT", scoped("config", scope), Some(Value::Object(body)))
            }
        };
        self.call(method, &path, body).await.map(drop)
    }

    /// Returns the subjects in ascending order, including soft-deleted ones.
    pub(super) async fn subjects(&self) -> Result<Vec<String>, String> {
        let mut subjects = BTreeSet::new();
        // Some registries shorten the list without saying so, and others ignore the offset.
        loop {
            let count = subjects.len();
            let page: Vec<String> = self.get(&format!("/subjects?deleted=true&offset={count}")).await?;
            subjects.extend(page);
            if subjects.len() == count {
                return Ok(Vec::from_iter(subjects));
            }
        }
    }

    async fn versions(&self, subject: &str, known: Option<&Catalogue>) -> Result<Vec<(Name, Version)>, String> {
        let path = format!("/subjects/{}/versions", escape(subject));
        // In the other order, a version that is registered in between would seem deleted.
        let numbers: Vec<i32> = self.find(&format!("{path}?deleted=true")).await?.unwrap_or_default();
        let find_known = |number| known?.versions.get(&(subject.to_owned(), number));
        // Most subjects have one live version. Reading it shows that it is live, which saves a request.
        if let [number] = numbers[..]
            && find_known(number).is_none()
            && let Some(schema) = self.find::<Schema>(&format!("{path}/{number}")).await?
        {
            let version = Version { schema: Arc::new(schema.without_defaults()), is_deleted: false };
            return Ok(vec![((subject.to_owned(), number), version)]);
        }
        let live = self.live(subject).await?;
        let mut versions = Vec::new();
        for number in numbers {
            let schema = match find_known(number) {
                Some(version) => Arc::clone(&version.schema),
                None => {
                    Arc::new(self.get::<Schema>(&format!("{path}/{number}?deleted=true")).await?.without_defaults())
                }
            };
            versions.push(((subject.to_owned(), number), Version { schema, is_deleted: !live.contains(&number) }));
        }
        Ok(versions)
    }

    /// Reads the fields of a configuration that our registry knows.
    async fn config(&self, path: &str) -> Result<Option<Map<String, Value>>, String> {
        let Some(mut config) = self.find::<Config>(path).await? else { return Ok(None) };
        config.alias.take_if(|alias| alias.is_empty());
        config.compatibility_group.take_if(|group| group.is_empty());
        Ok(json!(config).as_object().cloned())
    }

    async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, String> {
        self.find(path).await?.ok_or_else(|| self.failure("GET", path, "it does not exist"))
    }

    async fn find<T: DeserializeOwned>(&self, path: &str) -> Result<Option<T>, String> {
        let found = self.call("GET", path, None).await?.map(serde_json::from_value).transpose();
        found.map_err(|_| self.failure("GET", path, "the response is not understood; check the URL"))
    }

    /// Returns the response, or `None` if the registry has no such subject, version or setting.
    async fn call(&self, method: &str, path: &str, body: Option<Value>) -> Result<Option<Value>, String> {
        let body = Bytes::from(body.map(|body| body.to_string()).unwrap_or_default());
        for _ in 0..THROTTLED_SECONDS_MAX {
            self.pace.wait().await;
            let sent = tokio::time::timeout(TIMEOUT, Box::pin(self.send(method, path, body.clone()))).await;
            self.pace.on_response(matches!(sent, Ok(Ok((429, _)))));
            let why = match sent.unwrap_or_else(|_| Err(format!("no response within {TIMEOUT:?}"))) {
                Ok((200..300, answer)) => return Ok(Some(answer)),
                // A proxy's 404 has no such code, and must not make a subject seem empty.
                Ok((404, answer)) if body.is_empty() && Some(40400) < answer["error_code"].as_u64() => return Ok(None),
                Ok((429, _)) => continue,
                Ok((status @ (401 | 403), _)) => {
                    format!("HTTP status {status}; check user.info and that user's rights")
                }
                // Other responses are not quoted, because they may repeat the credentials.
                Ok((409 | 422, answer)) => self.without_login(answer["message"].as_str().unwrap_or_default()),
                Ok((status, _)) => format!("HTTP status {status}"),
                Err(why) => why,
            };
            return Err(self.failure(method, path, &why));
        }
        Err(self.failure(method, path, "HTTP status 429; raise the registry's rate limit"))
    }

    async fn send(&self, method: &str, path: &str, body: Bytes) -> Result<(u16, Value), String> {
        let mut request = Request::builder().method(method).uri(format!("{}{path}", self.url));
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization.reveal());
        }
        let request = request.header(CONTENT_TYPE, "application/vnd.schemaregistry.v1+json").body(Full::new(body));
        let request = request.map_err(|error| error.to_string())?;
        let (head, body) = self.client.send(request).await.map_err(|error| format!("{error:#}"))?.into_parts();
        let body = Limited::new(body, RESPONSE_BYTES_MAX).collect().await.map_err(|error| error.to_string())?;
        Ok((head.status.as_u16(), serde_json::from_slice(&body.to_bytes()).unwrap_or_default()))
    }

    /// Returns the start of a registry's objection, unless it repeats the credentials.
    fn without_login(&self, message: &str) -> String {
        let encoded = self.authorization.as_ref().and_then(|header| header.reveal().strip_prefix("Basic "));
        let login = encoded.and_then(|encoded| String::from_utf8(STANDARD.decode(encoded).ok()?).ok());
        match encoded.into_iter().chain(login.as_deref()).any(|secret| message.contains(secret)) {
            true => "its answer is hidden, because it repeats the credentials".to_owned(),
            false => json!(message).to_string().chars().take(500).collect(),
        }
    }

    fn failure(&self, method: &str, path: &str, why: &str) -> String {
        format!("cannot {method} {path} at schema registry {}: {why}", self.url)
    }
}

/// Returns the path of the configuration or the mode of a subject or a context.
fn scoped(resource: &str, scope: &str) -> String {
    if scope.is_empty() { format!("/{resource}") } else { format!("/{resource}/{}", escape(scope)) }
}

//! A client for Connect's REST API, with a deadline for every call and a bound on every response. Apache's worker and
//! the native one serve the same API.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::StreamExt;
use hyper::Method;
use ottla_connect_plan::connector::{Call, MANAGED, RestError, has_failed};
use ottla_http::Peers;
use serde_json::{Map, Value, json};
use tokio::time::{sleep, timeout};

use crate::rest::{RestClient, escaped};

/// The deadline of a call that only reads.
pub const READ_MAX: Duration = Duration::from_secs(20);
/// The deadline of any other call. Validating a configuration may contact a database. A worker gives up after 90
/// seconds and then says what it was busy with, which is more useful than a timeout of ours.
const WRITE_MAX: Duration = Duration::from_secs(100);
/// The first delay before a call is repeated during a rebalance. It doubles, which gives 6 seconds in all; after that,
/// the next pass tries again.
const RETRY_DELAY_MIN: Duration = Duration::from_millis(200);
const RETRIES_MAX: u32 = 5;
/// The most connectors that are deleted at the same time.
const DELETIONS_MAX: usize = 16;

/// The REST API of one group of workers. Clones share their idle connections.
#[derive(Clone, Debug)]
pub struct RestApi {
    client: RestClient,
    read_max: Duration,
}

impl From<RestClient> for RestApi {
    fn from(client: RestClient) -> RestApi {
        RestApi { client, read_max: READ_MAX }
    }
}

impl RestApi {
    /// Creates a client for a URL such as `http://my-connect-connect-api.streams.svc:8083`. It connects on first use.
    pub fn new(url: &str) -> RestApi {
        RestClient::new(url, Peers::default(), None).into()
    }

    /// Creates a client that trusts these CAs, in PEM form. Without a usable one, every call over TLS fails.
    pub fn trusting(url: &str, authorities: Option<&str>) -> RestApi {
        let tls = authorities.and_then(|pem| ottla_client::Tls::new(pem.as_bytes(), None).ok());
        RestClient::new(url, tls.as_ref().map(Peers::trusting).unwrap_or_default(), None).into()
    }

    /// Returns a client with another deadline for the calls that only read.
    #[must_use]
    pub fn reading_within(&self, read_max: Duration) -> RestApi {
        RestApi { read_max, ..self.clone() }
    }

    /// Returns the URL.
    pub fn url(&self) -> &str {
        self.client.url()
    }

    /// Returns the installed connector plugins, each with `class`, `type` and `version`, in a stable order.
    ///
    /// # Errors
    /// When the workers do not respond in time, or respond with an error. The same holds for all other calls.
    pub async fn plugins(&self) -> Result<Vec<Value>, RestError> {
        let mut plugins: Vec<Value> = self.parse(self.call("", &Call::Plugins).await?)?;
        plugins.sort_by_key(|plugin| (plugin["class"].to_string(), plugin["version"].to_string()));
        Ok(plugins)
    }

    /// Returns the names of all connectors.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn names(&self) -> Result<BTreeSet<String>, RestError> {
        self.parse(self.send(Method::GET, "/connectors", None).await?)
    }

    /// Returns every connector by name, each with its `status` and, under `info`, its configuration.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn connectors(&self) -> Result<Map<String, Value>, RestError> {
        self.parse(self.send(Method::GET, "/connectors?expand=status&expand=info", None).await?)
    }

    /// Like [`RestApi::connectors`], for a verdict. Workers leave out what has no status. Here such a connector is `null`, and
    /// such a task is unassigned.
    ///
    /// # Errors
    /// See [`RestApi::require_health`].
    pub async fn survey(&self) -> Result<Map<String, Value>, RestError> {
        self.require_health().await?;
        let mut all = self.connectors().await?;
        for one in all.values_mut() {
            let planned = one["info"]["tasks"].as_array().map_or(0, Vec::len);
            let Some(tasks) = one.pointer_mut("/status/tasks").and_then(Value::as_array_mut) else { continue };
            let known: BTreeSet<u64> = tasks.iter().filter_map(|task| task["id"].as_u64()).collect();
            let missing = (0..planned as u64).filter(|id| !known.contains(id));
            tasks.extend(missing.map(|id| json!({"id": id, "state": "UNASSIGNED"})));
        }
        for name in self.names().await? {
            all.entry(name).or_insert(Value::Null);
        }
        Ok(all)
    }

    /// Asks the worker whether it works. One that has lost its brokers still reports the states that it last knew.
    ///
    /// # Errors
    /// If it does not respond in time, or says that it is unhealthy.
    pub async fn require_health(&self) -> Result<(), RestError> {
        match self.client.send(Method::GET, "/health", None, self.read_max).await {
            // Workers before Kafka 3.9 lack this route, and a proxy may refuse it.
            Ok(_) | Err(RestError::Refused { status: 400..500, .. }) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Returns true if the workers show that they run for a KafkaMirrorMaker2. The native worker says so, and on Kubernetes
    /// the name of a connector's pod does. False proves nothing.
    pub async fn is_of_mirror(&self, connector: &str) -> bool {
        let is_of_pod = |status: Value| {
            let pod = status["connector"]["worker_id"].as_str().and_then(|id| id.split('.').next()?.rsplit_once('-'));
            pod.is_some_and(|(set, ordinal)| set.ends_with("-mirrormaker2") && ordinal.parse::<u32>().is_ok())
        };
        self.send(Method::GET, "/", None).await.is_ok_and(|worker| worker[MANAGED] == true)
            || self.call(connector, &Call::Status).await.is_ok_and(is_of_pod)
    }

    /// Returns the sorted names of the connectors that have failed, or have a failed task.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn failed(&self) -> Result<Vec<String>, RestError> {
        let mut all: BTreeMap<String, Value> =
            self.parse(self.send(Method::GET, "/connectors?expand=status", None).await?)?;
        all.retain(|_, connector| has_failed(&connector["status"]));
        Ok(all.into_keys().collect())
    }

    /// Returns the keys that a connector class declares as passwords.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn password_keys(&self, class: &str) -> Result<BTreeSet<String>, RestError> {
        let path = format!("/connector-plugins/{}/config", escaped(class));
        let keys: Vec<Value> = self.parse(self.send(Method::GET, &path, None).await?)?;
        let passwords = keys.iter().filter(|key| key["type"] == "PASSWORD");
        Ok(passwords.filter_map(|key| Some(key["name"].as_str()?.to_owned())).collect())
    }

    /// Changes some settings of a connector; `null` removes one.
    ///
    /// # Errors
    /// See [`RestApi::plugins`]. Workers before Kafka 3.8 respond with status 405.
    pub async fn patch(&self, name: &str, changes: &Value) -> Result<Value, RestError> {
        self.send(Method::PATCH, &format!("{}/config", path_of(name)), Some(changes)).await
    }

    /// Deletes a connector, and returns whether it existed. Its offsets stay.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn delete(&self, name: &str) -> Result<bool, RestError> {
        match self.send(Method::DELETE, &path_of(name), None).await {
            Ok(_) => tracing::info!(connector = name, "done: delete the connector"),
            Err(error) if error.is_not_found() => return Ok(false),
            Err(error) => return Err(error),
        }
        Ok(true)
    }

    /// Deletes all connectors except the wanted ones, and returns their names.
    ///
    /// # Errors
    /// The first error, after all deletions have been tried.
    pub async fn delete_unwanted(&self, wanted: &BTreeSet<String>) -> Result<Vec<String>, RestError> {
        let unwanted: Vec<String> = self.names().await?.difference(wanted).cloned().collect();
        let deletions: Vec<_> = unwanted.iter().map(|name| self.delete(name)).collect();
        let results: Vec<_> = futures::stream::iter(deletions).buffer_unordered(DELETIONS_MAX).collect().await;
        results.into_iter().collect::<Result<Vec<_>, _>>().map(|_| unwanted)
    }

    /// Makes a call about a connector, and returns the body of the response.
    ///
    /// # Errors
    /// See [`RestApi::plugins`].
    pub async fn call(&self, name: &str, call: &Call) -> Result<Value, RestError> {
        let below = |rest: &str| format!("{}/{rest}", path_of(name));
        let (method, path, body) = match call {
            Call::Config => (Method::GET, below("config"), None),
            Call::Create(body) => (Method::POST, "/connectors".to_owned(), Some(body)),
            Call::Update(body) => (Method::PUT, below("config"), Some(body)),
            Call::Status => (Method::GET, below("status"), None),
            Call::Pause => (Method::PUT, below("pause"), None),
            Call::Resume => (Method::PUT, below("resume"), None),
            Call::Stop => (Method::PUT, below("stop"), None),
            Call::ListOffsets => (Method::GET, below("offsets"), None),
            Call::AlterOffsets(body) => (Method::PATCH, below("offsets"), Some(body)),
            Call::ResetOffsets => (Method::DELETE, below("offsets"), None),
            Call::Restart { include_tasks, only_failed } => {
                (Method::POST, below(&format!("restart?includeTasks={include_tasks}&onlyFailed={only_failed}")), None)
            }
            Call::RestartTask(id) => (Method::POST, below(&format!("tasks/{id}/restart")), None),
            Call::Topics => (Method::GET, below("topics"), None),
            Call::Plugins => (Method::GET, "/connector-plugins".to_owned(), None),
        };
        self.send(method, &path, body).await
    }

    /// Sends a request, and repeats it while the workers rebalance. The deadline covers all attempts.
    async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value, RestError> {
        let limit = if method == Method::GET { self.read_max } else { WRITE_MAX };
        let attempts = async {
            for retry in 0..RETRIES_MAX {
                match self.client.send(method.clone(), path, body, limit).await {
                    Err(error) if error.is_transient() => sleep(RETRY_DELAY_MIN * (1 << retry)).await,
                    result => return result,
                }
            }
            self.client.send(method.clone(), path, body, limit).await
        };
        timeout(limit, attempts).await.unwrap_or_else(|_| Err(self.client.late(limit)))
    }

    fn parse<T: serde::de::DeserializeOwned>(&self, body: Value) -> Result<T, RestError> {
        serde_json::from_value(body).map_err(|error| self.client.unusable(&error))
    }
}

/// Returns the path of a connector. A name may contain any character, such as the `>` in those of mirrors.
fn path_of(name: &str) -> String {
    format!("/connectors/{}", escaped(name))
}

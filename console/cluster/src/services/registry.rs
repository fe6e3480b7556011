//! A client of a schema registry with Confluent's API. It resolves references, and remembers schemas by id.
//!
//! Each context of a registry has its own ids. Like Confluent's deserializers, the client sends the subject of a record's
//! topic with its id, and the registry chooses the context.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use ottla_administration::rest::{RestClient, RestError, escaped};
use ottla_formats::{Dependency, Format, Limits, Schema, Validation};
use ottla_http::Method;
use ottla_schema_log::{SchemaId, subject};
use ottla_search::Lookup;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use ts_rs::TS;

/// The deadline of a call. Registering waits for the registry's leader and its brokers.
const CALL_MAX: Duration = Duration::from_secs(15);
/// The text that is remembered. A topic has few schemas, so starting afresh at this limit costs little.
const REMEMBERED_BYTES_MAX: usize = 4 << 20;
/// The references of one schema, direct and indirect. Each costs a call.
const REFERENCES_MAX: usize = 256;

/// A schema registry, called with the console's own credentials.
#[derive(Debug)]
pub struct Registry {
    client: RestClient,
    /// The schemas by the path and the query that have returned them.
    remembered: Mutex<BTreeMap<String, Arc<Resolved>>>,
}

/// A schema with everything that it refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    /// Its id.
    pub id: i64,
    /// The context of its id and of its references.
    pub context: String,
    /// Its format.
    pub format: Format,
    /// Its text.
    pub text: String,
    /// The name and the text of each direct or indirect reference, each after those that it refers to.
    pub dependencies: Vec<(String, String)>,
}

/// A version of a subject, as the registry returns it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Version {
    /// The subject. It differs from the one that was asked for if that is an alias.
    pub subject: String,
    /// The number within the subject.
    pub version: i64,
    /// The schema's id.
    pub id: i64,
    /// The name of the format; `None` stands for Avro.
    pub schema_type: Option<String>,
    /// The schema's text.
    pub schema: String,
    /// The schemas that it refers to directly.
    pub references: Option<Vec<Reference>>,
}

/// A reference from a schema to a version of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(rename = "SchemaReference")]
pub struct Reference {
    /// The name under which the schema uses it.
    pub name: String,
    /// The subject.
    pub subject: String,
    /// The version.
    pub version: i64,
}

/// Returns a subject as a segment of a path. A server or a proxy may resolve `.` and `..`, so these get the prefix of
/// the default context.
pub fn subject_segment(subject: &str) -> String {
    if [".", ".."].contains(&subject) { escaped(&format!(":.:{subject}")) } else { escaped(subject) }
}

/// Returns an empty result if the registry does not offer a route to this caller.
///
/// # Errors
/// If the call has failed for another reason.
pub fn if_offered<T: Default>(result: Result<T, RestError>) -> Result<T, RestError> {
    match result {
        Err(RestError::Refused { status: 400..=405 | 422 | 501, .. }) => Ok(T::default()),
        result => result,
    }
}

impl Registry {
    /// Creates a client that knows no schema yet.
    pub fn new(client: RestClient) -> Registry {
        Registry { client, remembered: Mutex::default() }
    }

    /// Returns the registry's URL.
    pub fn url(&self) -> &str {
        self.client.url()
    }

    /// Returns the schema that a key or a value of a topic names. A GUID has an id in each context, so its id is 0.
    ///
    /// # Errors
    /// If the registry does not answer, or refuses. An unknown id gives an error that `is_not_found`.
    pub async fn look_up(&self, topic: &str, Lookup { side, id }: Lookup) -> Result<Arc<Resolved>, RestError> {
        let (path, query, number) = match id {
            SchemaId::Number(number) => {
                (format!("/schemas/ids/{id}"), format!("?subject={}", escaped(&side.subject(topic))), number)
            }
            SchemaId::Guid(_) => (format!("/schemas/guids/{id}"), String::new(), 0),
        };
        let address = format!("{path}{query}");
        if let Some(known) = self.remembered.lock().get(&address) {
            return Ok(Arc::clone(known));
        }
        let mut found: Version = self.get(&address).await?;
        // The response has no subject if it is not the topic's, or if the registry is older.
        if found.subject.is_empty() {
            found.subject = match id {
                SchemaId::Number(_) => self.first(&format!("{path}/versions{query}&deleted=true"), "subject").await?,
                SchemaId::Guid(_) => format!(":{}:", self.first(&format!("{path}/ids"), "context").await?),
            };
        }
        let resolved = Arc::new(self.resolve(Version { id: number, ..found }).await?);
        let mut known = self.remembered.lock();
        let bytes: usize = known.iter().map(|(address, one)| address.len() + one.bytes()).sum();
        if REMEMBERED_BYTES_MAX < bytes + resolved.bytes() {
            known.clear();
        }
        known.insert(address, Arc::clone(&resolved));
        Ok(resolved)
    }

    /// Returns the subjects that have the schema with an id of a context, each with its version. They may belong to any
    /// topic. `deleted` includes the versions that were deleted softly.
    ///
    /// # Errors
    /// See [`Registry::look_up`].
    pub async fn versions_of(&self, context: &str, id: i64, deleted: bool) -> Result<Vec<(String, i64)>, RestError> {
        let mut path = format!("/schemas/ids/{id}/versions?deleted={deleted}");
        if context != subject::DEFAULT_CONTEXT {
            path = format!("{path}&subject={}", escaped(&subject::qualify(context, "")));
        }
        let found: Vec<Version> = self.get(&path).await?;
        Ok(found.into_iter().map(|one| (one.subject, one.version)).collect())
    }

    /// Returns the newest schema of a subject, if it has one.
    ///
    /// # Errors
    /// If the registry does not answer, or refuses. The same holds for the other calls.
    pub async fn latest(&self, subject: &str) -> Result<Option<Arc<Resolved>>, RestError> {
        match self.version(subject, None).await {
            Ok(found) => Ok(Some(Arc::new(self.resolve(found).await?))),
            Err(error) if error.is_not_found() => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns a version of a subject, or its newest.
    ///
    /// # Errors
    /// See [`Registry::latest`].
    pub async fn version(&self, subject: &str, number: Option<i64>) -> Result<Version, RestError> {
        let number = number.map_or("latest".to_owned(), |number| number.to_string());
        self.get(&format!("/subjects/{}/versions/{number}", subject_segment(subject))).await
    }

    /// Reads a path of the API.
    ///
    /// # Errors
    /// See [`Registry::latest`].
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, RestError> {
        serde_json::from_value(self.send(Method::GET, path, None).await?).map_err(|error| self.client.unusable(&error))
    }

    /// Makes any call of the API.
    ///
    /// # Errors
    /// See [`Registry::latest`].
    pub async fn send(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value, RestError> {
        self.client.send(method, path, body, CALL_MAX).await
    }

    /// Returns a field of a list's first entry. It is empty if the registry does not offer the list to this caller.
    async fn first(&self, path: &str, field: &str) -> Result<String, RestError> {
        Ok(if_offered(self.send(Method::GET, path, None).await)?[0][field].as_str().unwrap_or_default().to_owned())
    }

    /// Reads the references depth first, each in the context of the subject that refers to it.
    ///
    /// # Errors
    /// See [`Registry::latest`].
    pub async fn resolve(&self, root: Version) -> Result<Resolved, RestError> {
        let format = root.schema_type.as_deref().map_or(Some(Format::Avro), Format::from_name);
        let format = format.ok_or_else(|| self.client.unusable(&"the schema has an unknown format"))?;
        let (mut dependencies, mut seen, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
        let context = subject::context(&root.subject).to_owned();
        let mut path = vec![(None, root.subject, root.references.unwrap_or_default().into_iter())];
        while let Some((_, parent, references)) = path.last_mut() {
            let Some(reference) = references.next() else {
                dependencies.extend(path.pop().and_then(|(dependency, ..)| dependency));
                continue;
            };
            if !seen.insert(reference.name.clone()) {
                continue;
            }
            let name = subject::resolve(parent, &reference.subject);
            // A version that was deleted softly still serves the schemas that refer to it.
            let address = format!("/subjects/{}/versions/{}?deleted=true", subject_segment(&name), reference.version);
            let found: Version = self.get(&address).await?;
            bytes += found.schema.len();
            if REFERENCES_MAX < seen.len() || Limits::default().total_bytes_max < bytes {
                return Err(self.client.unusable(&"the schema has too many references, or too large ones"));
            }
            let (name, references) = (subject::resolve(&name, &found.subject), found.references.unwrap_or_default());
            path.push((Some((reference.name, found.schema)), name, references.into_iter()));
        }
        Ok(Resolved { id: root.id, context, format, text: root.schema, dependencies })
    }
}

impl Resolved {
    /// Parses the schema.
    ///
    /// # Errors
    /// The parser's message, if the text is invalid or exceeds a limit.
    pub fn parse(&self) -> Result<Schema, String> {
        let dependencies: Vec<_> = self.dependencies.iter().map(|(name, text)| Dependency { name, text }).collect();
        Schema::parse(self.format, &self.text, &dependencies, Validation::Stored, &Limits::default())
            .map_err(|error| error.to_string())
    }

    /// Returns whether two schemas describe the same data, whatever their ids and contexts.
    pub fn is_same_as(&self, other: &Resolved) -> bool {
        (self.format, &self.text, &self.dependencies) == (other.format, &other.text, &other.dependencies)
    }

    fn bytes(&self) -> usize {
        self.dependencies.iter().map(|(name, text)| name.len() + text.len()).sum::<usize>() + self.text.len()
    }
}

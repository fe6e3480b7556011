//! What one caller may do, according to the brokers. They are asked over the caller's own connection, so the registry needs
//! no right to read ACLs, and any authorizer works.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_client::authorization::Operation;
use ottla_client::{Admin, ClientError};
use ottla_http::Endpoint;
use ottla_registry_api::{Access, Rights};
use parking_lot::Mutex;
use tokio::time::Instant;

/// How long an answer is still used while the brokers cannot be asked. Consumers need schemas during an outage too.
const OUTAGE_MAX: Duration = Duration::from_secs(15 * 60);
/// The time limit for one question, including the wait for the caller's connection.
const ASK_TIME_MAX: Duration = Duration::from_secs(5);
/// The number of topics that are remembered. A caller can ask about any name.
const TOPICS_MAX: usize = 4096;
/// The number of topics in one request, which bounds the response with its partitions.
const TOPICS_PER_REQUEST: usize = 500;

/// The permissions of a caller.
#[derive(Debug)]
pub(crate) struct Permissions {
    endpoint: Endpoint,
    lifetime: Duration,
    admin: tokio::sync::Mutex<Option<Admin>>,
    known: Mutex<Option<Known>>,
}

#[derive(Clone, Debug)]
struct Known {
    rights: Arc<Rights>,
    /// When the oldest part of the rights was confirmed.
    confirmed: Instant,
    /// When the brokers must be asked again.
    expiry: Instant,
}

impl Permissions {
    /// Starts without knowledge and without a connection.
    pub(crate) fn new(endpoint: &Endpoint, lifetime: Duration) -> Permissions {
        Permissions {
            endpoint: endpoint.clone(),
            lifetime,
            admin: tokio::sync::Mutex::default(),
            known: Mutex::default(),
        }
    }

    /// Returns the rights on the cluster, and on the topics that have been asked about recently.
    pub(crate) async fn current(&self) -> Result<Arc<Rights>, String> {
        let known = self.known.lock().clone();
        if let Some(known) = known.as_ref().filter(|known| Instant::now() < known.expiry) {
            return Ok(Arc::clone(&known.rights));
        }
        let (answer, now) = (Box::pin(self.ask(&[])).await, Instant::now());
        let (rights, confirmed) = match (answer, known) {
            (Ok(rights), _) => (Arc::new(rights), now),
            (Err(_), Some(known)) if now < known.confirmed + OUTAGE_MAX => (known.rights, known.confirmed),
            (Err(why), _) => return Err(why),
        };
        *self.known.lock() = Some(Known { rights: Arc::clone(&rights), confirmed, expiry: now + self.lifetime });
        Ok(rights)
    }

    /// Returns `rights` with these topics added, and remembers them.
    pub(crate) async fn with_topics(&self, rights: &Rights, topics: &[String]) -> Result<Arc<Rights>, String> {
        let learned = Box::pin(self.ask(topics)).await?.topics;
        if let Some(known) = &mut *self.known.lock() {
            let remembered = &mut Arc::make_mut(&mut known.rights).topics;
            if TOPICS_MAX < remembered.len() + learned.len() {
                remembered.clear();
            }
            remembered.extend(learned.iter().take(TOPICS_MAX).map(|(topic, access)| (topic.clone(), *access)));
        }
        let mut rights = rights.clone();
        rights.topics.extend(learned);
        Ok(Arc::new(rights))
    }

    /// Asks about these topics or, if there are none, about the cluster.
    async fn ask(&self, topics: &[String]) -> Result<Rights, String> {
        let asking = async {
            let mut slot = self.admin.lock().await;
            // The broker may have closed a connection that was idle.
            if let Some(admin) = &mut *slot
                && let Ok(rights) = query(admin, topics).await
            {
                return Ok(rights);
            }
            let admin = Admin::connect(&self.endpoint.bootstrap, self.endpoint.settings.clone()).await?;
            query(slot.insert(admin), topics).await
        };
        let why = match tokio::time::timeout(ASK_TIME_MAX, asking).await {
            Ok(Ok(rights)) => return Ok(rights),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("no response within {ASK_TIME_MAX:?}"),
        };
        Err(format!("Cannot ask the brokers for the caller's permissions: {why}"))
    }
}

async fn query(admin: &mut Admin, topics: &[String]) -> Result<Rights, ClientError> {
    let alters_cluster = topics.is_empty() && admin.cluster_operations().await?.contains(Operation::Alter);
    let mut accesses = BTreeMap::new();
    for chunk in topics.chunks(TOPICS_PER_REQUEST) {
        let operations = admin.topic_operations(&chunk.iter().map(String::as_str).collect::<Vec<_>>()).await?;
        accesses.extend(chunk.iter().map(|topic| {
            let allowed = operations.get(topic).copied().unwrap_or_default();
            (topic.clone(), Access::of(allowed.contains(Operation::Read), allowed.contains(Operation::Write)))
        }));
    }
    Ok(Rights { alters_cluster, topics: accesses })
}

//! The consumers of this replica: creates them, finds them here or on another replica, and ends those that are abandoned.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use ottla_bridge_api::call::{Action, ConsumerId, NewConsumer, WAIT_MAX};
use ottla_bridge_api::{Failure, response};
use ottla_http::{Request, Response};
use parking_lot::Mutex;

use crate::consumer::{Instance, reader};
use crate::handler::ok;
use crate::kafka::Session;
use crate::replicas::{self, Hop};
use crate::{Bridge, random};

/// How often abandoned consumers are looked for.
const SWEEP_INTERVAL: Duration = Duration::from_millis(500);
/// How many names are generated to find one for which this replica is asked first. Any name works.
const NAME_TRIES_MAX: usize = 64;

/// The consumers of this replica.
#[derive(Default)]
pub(crate) struct Consumers(Mutex<BTreeMap<ConsumerId, Arc<Instance>>>);

impl Consumers {
    pub(crate) fn get(&self, id: &ConsumerId) -> Option<Arc<Instance>> {
        self.0.lock().get(id).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<Instance>> {
        self.0.lock().values().cloned().collect()
    }

    /// Frees a consumer's name.
    pub(crate) fn remove(&self, consumer: &Instance) {
        self.0.lock().remove(&consumer.id);
    }

    /// Deletes consumers without a request for `idle_max`, and takes those that do not poll out of their groups.
    pub(crate) async fn keep_sweeping(&self, idle_max: Option<Duration>) {
        loop {
            tokio::time::sleep(SWEEP_INTERVAL).await;
            self.all().iter().for_each(|consumer| consumer.sweep(self, idle_max));
        }
    }

    /// Makes all consumers leave their groups.
    pub(crate) async fn close_all(&self) {
        let all = std::mem::take(&mut *self.0.lock());
        join_all(all.values().map(|consumer| Box::pin(consumer.close()))).await;
    }
}

/// Creates a consumer on the first replica of its order that can be reached.
pub(crate) async fn create(
    bridge: &Bridge,
    session: &Arc<Session>,
    request: &Request,
    new: NewConsumer,
) -> Result<Response, Failure> {
    let name = new.name.clone().unwrap_or_else(|| generate_name(bridge, &new.group));
    let id = ConsumerId { group: new.group.clone(), name };
    let scheme = if request.is_tls { "https" } else { "http" };
    let created = response::created_consumer(&id.name, (scheme, request.uri.path()), |name| request.header(name))?;
    if bridge.consumers.get(&id).is_some() {
        return Err(Failure::name_taken());
    }
    match Hop::of(request) {
        Hop::Probe => return Ok(replicas::absent()),
        Hop::Client if new.name.is_some() => {
            if let Some(response) = bridge.replicas.create(&id, session, request).await? {
                return Ok(response);
            }
        }
        Hop::Client | Hop::Forwarded => {}
    }
    let (mut consumers, limit) = (bridge.consumers.0.lock(), bridge.config.consumers_max);
    if consumers.contains_key(&id) {
        return Err(Failure::name_taken());
    }
    if limit <= consumers.len() {
        let remedy = "delete unused ones, or set http.timeoutSeconds";
        return Err(Failure::new(
            503,
            format!("bridge.consumers.max: a replica has at most {limit} consumers; {remedy}"),
        ));
    }
    tracing::debug!(group = id.group, client_id = id.name, "created a consumer");
    consumers.insert(id.clone(), Arc::new(Instance::new(id, new.format, new.config, session)));
    Ok(ok(&created))
}

/// Returns the bridge's id with a random UUID.
fn generate_name(bridge: &Bridge, group: &str) -> String {
    let mut id = ConsumerId { group: group.to_owned(), name: String::new() };
    for _ in 0..NAME_TRIES_MAX {
        let hex = format!("{:032x}", random());
        let (prefix, parts) = (&bridge.config.id, [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| &hex[part]));
        id.name = format!("{prefix}-{}", parts.join("-"));
        if bridge.replicas.is_first(&id) {
            break;
        }
    }
    id.name
}

/// Has a consumer carry out an action, on the replica that has it.
pub(crate) async fn respond(
    bridge: &Arc<Bridge>,
    session: &Arc<Session>,
    request: &Request,
    id: &ConsumerId,
    action: Result<Action, Failure>,
) -> Result<Response, Failure> {
    // Others learn nothing about a consumer, except that its name is taken. Nor can they hide one behind a namesake.
    let Some(consumer) = bridge.consumers.get(id).filter(|consumer| consumer.owner == session.principal) else {
        if Hop::of(request) != Hop::Client {
            return Ok(replicas::absent());
        }
        let wait = if let Ok(Action::Poll { wait, .. }) = action { wait } else { WAIT_MAX };
        return bridge.replicas.find(id, session, request, wait, &bridge.stop).await;
    };
    consumer.on_request();
    match action? {
        Action::Poll { wait, bytes_max } => reader::respond(bridge, consumer, session, request, wait, bytes_max).await,
        action => consumer.act(bridge, session, action).await,
    }
}

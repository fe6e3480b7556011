//! The consumers of this replica: creates them, finds them here or on another replica, and ends those that are abandoned.
//!
//! Callers share their places, their memory and the matching of patterns [fairly](ottla_http::fair).

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use ottla_bridge_api::call::{Action, ConsumerId, NewConsumer, WAIT_MAX};
use ottla_bridge_api::{Failure, response};
use ottla_http::fair::{Budget, Caller, Shares, Turns};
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
/// The patterns that are matched at once, so that one caller can occupy one processor.
const MATCHING_MAX: usize = 2;

/// The consumers of this replica.
pub(crate) struct Consumers {
    table: Mutex<Table>,
    /// The memory for records that are fetched ahead.
    pub(crate) memory: Arc<Budget>,
    /// The turns for matching patterns. Each consumer waits for at most one, which bounds the queue.
    pub(crate) matching: Turns,
}

#[derive(Default)]
struct Table {
    by_id: BTreeMap<ConsumerId, Arc<Instance>>,
    places: Shares,
}

impl Consumers {
    pub(crate) fn new(fetched_bytes_max: usize) -> Consumers {
        let matching = Turns::new(MATCHING_MAX, usize::MAX);
        Consumers { table: Mutex::default(), memory: Budget::new(fetched_bytes_max), matching }
    }

    pub(crate) fn get(&self, id: &ConsumerId) -> Option<Arc<Instance>> {
        self.table.lock().by_id.get(id).cloned()
    }

    pub(crate) fn all(&self) -> Vec<Arc<Instance>> {
        self.table.lock().by_id.values().cloned().collect()
    }

    /// Frees a consumer's name.
    pub(crate) fn remove(&self, consumer: &Instance) {
        self.table.lock().remove(consumer);
    }

    /// Deletes consumers without a request for `idle_max`, and takes those that do not poll out of their groups.
    pub(crate) async fn keep_sweeping(&self, idle_max: Option<Duration>) {
        loop {
            tokio::time::sleep(SWEEP_INTERVAL).await;
            self.all().iter().for_each(|consumer| consumer.sweep(self, idle_max));
            self.free_memory();
        }
    }

    /// Parks the longest idle consumers of the callers that have no room, if the memory has run out.
    fn free_memory(&self) {
        let mut excess_bytes = self.memory.excess_bytes();
        if excess_bytes == 0 {
            return;
        }
        let mut stalled = self.all();
        stalled.retain(|consumer| !self.memory.has_room(consumer.caller, 0));
        stalled.sort_by_cached_key(|consumer| consumer.last_request());
        for consumer in stalled {
            excess_bytes = excess_bytes.saturating_sub(consumer.park());
            if excess_bytes == 0 {
                return;
            }
        }
    }

    /// Makes all consumers leave their groups.
    pub(crate) async fn close_all(&self) {
        let all = std::mem::take(&mut *self.table.lock()).by_id;
        join_all(all.values().map(|consumer| Box::pin(consumer.close()))).await;
    }
}

impl Table {
    /// Finds a place for a new consumer. Returns the idle consumer that was removed for it, which must be closed.
    fn make_room(&mut self, caller: Caller, limit: usize) -> Result<Option<Arc<Instance>>, Failure> {
        if self.by_id.len() < limit {
            return Ok(None);
        }
        let idle = self.by_id.values().filter(|other| other.is_idle());
        let idle = idle.map(|other| (other.caller, (Reverse(other.last_request()), &other.id)));
        if let Some(loser) = self.places.displace(caller, idle).map(|(_, id)| Arc::clone(&self.by_id[id])) {
            self.remove(&loser);
            return Ok(Some(loser));
        }
        if self.places.may_exceed(caller, self.by_id.values().map(|other| other.caller), limit) {
            return Ok(None);
        }
        let rule = format!("the {limit} places of this replica are taken, and this caller has its share");
        Err(Failure::new(
            503,
            format!("bridge.consumers.max: {rule}; delete unused consumers, or set http.timeoutSeconds"),
        ))
    }

    fn insert(&mut self, consumer: Instance) {
        self.places.add(consumer.caller, 1);
        self.by_id.insert(consumer.id.clone(), Arc::new(consumer));
    }

    /// Removes a consumer, but not a namesake that has taken its place.
    fn remove(&mut self, consumer: &Instance) {
        if self.by_id.get(&consumer.id).is_some_and(|listed| std::ptr::eq(Arc::as_ptr(listed), consumer)) {
            self.by_id.remove(&consumer.id);
            self.places.remove(consumer.caller, 1);
        }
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
    let (mut table, limit, caller) =
        (bridge.consumers.table.lock(), bridge.config.consumers_max, session.caller(request));
    if table.by_id.contains_key(&id) {
        return Err(Failure::name_taken());
    }
    if let Some(loser) = table.make_room(caller, limit)? {
        let (group, client_id) = (&loser.id.group, &loser.id.name);
        tracing::warn!(
            group,
            client_id,
            "bridge.consumers.max is reached; deleting an idle consumer of a caller with more"
        );
        tokio::spawn(async move { Box::pin(loser.close()).await });
    }
    tracing::debug!(group = id.group, client_id = id.name, "created a consumer");
    table.insert(Instance::new(id, new, session, caller, &bridge.consumers));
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
        action => consumer.act(bridge, Some(session), action).await,
    }
}

#[cfg(test)]
mod tests {
    use ottla_bridge_api::config::ConsumerConfig;
    use tokio::time::advance;

    use super::*;
    use crate::consumer::tests::instance;

    #[tokio::test(start_paused = true)]
    async fn only_idle_consumers_give_up_their_places_and_the_longest_idle_goes_first() {
        let (consumers, limit) = (Consumers::new(100), 6);
        // Returns the name of the displaced consumer, which is empty if there is none, or `None` for a refusal.
        let create = |name: &str, host: u8| {
            let (consumer, mut table) = (instance(&consumers, name, host), consumers.table.lock());
            let loser = table.make_room(consumer.caller, limit).ok()?;
            table.insert(consumer);
            Some(loser.map(|loser| loser.id.name.clone()).unwrap_or_default())
        };
        for (name, host) in [("a", 1), ("b", 1), ("c", 1), ("d", 1), ("e", 2), ("f", 2)] {
            assert_eq!(create(name, host).as_deref(), Some(""));
            advance(Duration::from_secs(1)).await;
        }
        advance(ConsumerConfig::default().poll_interval_max).await;
        consumers.all()[..2].iter().for_each(|consumer| consumer.on_request());
        assert_eq!(create("g", 1), None);
        assert_eq!(create("h", 3).as_deref(), Some("c"));
        consumers.all()[2].on_request();
        assert_eq!(create("i", 4).as_deref(), Some("e"), "all consumers of the caller with the most are active");
        assert_eq!(create("j", 5).as_deref(), Some(""));
    }
}

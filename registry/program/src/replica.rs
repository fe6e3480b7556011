//! A replica that has read the log: it decides calls, and carries out changes while it leads.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::bail;
use ottla_client::backoff::Backoff;
use ottla_http::fair::{Busy, Caller, Turn, Turns};
use ottla_http::login::Session;
use ottla_http::{Bytes, budget};
use ottla_registry_api::{Call, Code, Outcome, Registry, Response, Rights, Settings, check_memory};
use ottla_schema_log::Entry;
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;

use crate::config::Config;
use crate::group::Leader;
use crate::log::Log;
use crate::permissions::Permissions;
use crate::topic::{self, Obstacle};
use crate::writer::{WriteError, Writer};

/// Ends the error of a change that has timed out while it became the only writer.
const CLAIM_REMEDY: &str = ". If that persists, check that the brokers have a transaction coordinator, for which their \
                            number must reach transaction.state.log.replication.factor";

/// The number of calls that parse or compare at the same time, of which one caller gets four. Each may take a second and
/// many times its body in memory.
const SLOW_CALLS_MAX: usize = 5;
/// Parsing and comparing two schemas takes up to about this many times the text of one.
const PARSE_FACTOR: usize = 50;
/// The share of the memory limit for the state. A replica that reads its topic again has two for a moment.
const STATE_PERCENT: u64 = 25;
/// The number of calls that wait for one kind of turn, which is enough for all serializers of a large application to start at once.
const WAITING_MAX: usize = 4096;
/// How often one decision may ask for the permissions on further topics.
const QUESTIONS_MAX: usize = 8;

/// A started replica.
#[derive(Debug)]
pub(crate) struct Replica {
    pub(crate) log: Log,
    /// `None` while the group is choosing, or has no eligible member.
    pub(crate) leader: watch::Sender<Option<Leader>>,
    pub(crate) changes: AtomicU64,
    pub(crate) failed_changes: AtomicU64,
    /// The error message if the topic has reused one of this replica's ids. The replica is then unready and refuses changes.
    pub(crate) conflict: OnceLock<String>,
    settings: Arc<Settings>,
    timeout: Duration,
    /// Held from the last decision about a change until the change has been replayed.
    pub(crate) writer: Mutex<Writer>,
    /// The turn at `writer`, whose own queue would let one caller's changes delay all others.
    writes: Turns,
    slow_calls: Turns,
    /// The turn for slow calls that are not [small](Registry::decide_if_small).
    large_calls: Turns,
    all_rights: Arc<Rights>,
}

/// A call with its body and its caller.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(crate) call: Call,
    pub(crate) body: Bytes,
    pub(crate) caller: Caller,
    pub(crate) session: Arc<Session<Permissions>>,
}

/// The answer to a job.
#[derive(Debug)]
pub(crate) struct Decision {
    /// The entries that must be written before the response is sent.
    pub(crate) entries: Vec<Entry>,
    pub(crate) response: Response,
    /// The position of the state on which the decision rests.
    position: i64,
}

impl Replica {
    /// Prepares the topic and reads it. Meanwhile `waiting_for` tells why that takes long.
    pub(crate) async fn start(config: &Config, waiting_for: &parking_lot::Mutex<String>) -> anyhow::Result<Replica> {
        let Config { endpoint, topic, .. } = config;
        let (mut backoff, mut reported) = (Backoff::new(), String::new());
        let (cluster_id, log) = loop {
            let why = match topic::prepare(endpoint, topic).await {
                Ok(cluster_id) => {
                    *waiting_for.lock() = format!("reading the topic {}", topic.name);
                    match Log::open(endpoint, &topic.name).await {
                        Ok(log) => break (cluster_id, log),
                        Err(error) => format!("kafkastore.topic: {error}"),
                    }
                }
                Err(Obstacle::Temporary(why)) => why,
                Err(Obstacle::Permanent(why)) => bail!(why),
            };
            if why != reported {
                tracing::warn!("{why}");
                reported.clone_from(&why);
            }
            *waiting_for.lock() = why;
            backoff.wait().await;
        };
        tracing::info!(topic = topic.name, "read {} schemas", log.borrow().state.index().id_count());
        Ok(Replica {
            log,
            leader: watch::Sender::new(None),
            changes: AtomicU64::new(0),
            failed_changes: AtomicU64::new(0),
            conflict: OnceLock::new(),
            settings: Arc::new(Settings {
                cluster_id,
                small_bytes_max: budget::share(10) / SLOW_CALLS_MAX / PARSE_FACTOR,
                parsed_bytes_max: budget::share(100) / PARSE_FACTOR,
                small_list_bytes_max: budget::share(25) / SLOW_CALLS_MAX,
                ..config.api.clone()
            }),
            timeout: config.timeout,
            writer: Mutex::new(Writer::new(config)),
            writes: Turns::new(1, WAITING_MAX),
            slow_calls: Turns::new(SLOW_CALLS_MAX, WAITING_MAX),
            large_calls: Turns::new(1, WAITING_MAX),
            all_rights: Arc::new(Rights::ALL),
        })
    }

    /// Decides a job on the current state, and asks the brokers for the permissions that this needs.
    pub(crate) async fn decide(&self, job: &Job) -> Result<Decision, Response> {
        let (permissions, unknown) = (&job.session.clients, |why: String| Response::error(Code::Store, &why));
        let mut rights = match job.session.is_own {
            true => Arc::clone(&self.all_rights),
            false => permissions.current().await.map_err(unknown)?,
        };
        for _ in 0..QUESTIONS_MAX {
            match self.decide_with(job, &rights).await? {
                (Outcome::Respond(response), position) => {
                    return Ok(Decision { entries: Vec::new(), response, position });
                }
                (Outcome::Write { entries, response }, position) => {
                    return Ok(Decision { entries, response, position });
                }
                (Outcome::Ask(topics), _) => {
                    rights = permissions.with_topics(&rights, &topics).await.map_err(unknown)?;
                }
            }
        }
        Err(unknown("The subjects of this request kept changing while its permissions were checked".to_owned()))
    }

    /// Waits until the state includes every change that has been acknowledged anywhere.
    pub(crate) async fn catch_up(&self, wait_max: Duration) -> Result<(), Response> {
        match timeout(wait_max, self.log.read_to_end()).await {
            Ok(read) => {
                read.map_err(|why| Response::error(Code::Store, &format!("Cannot read the latest schemas: {why}")))
            }
            Err(_) => Err(self.late("Reading the latest schemas", "")),
        }
    }

    /// Reads to the end of the log, and decides again if that has changed the state.
    pub(crate) async fn confirm(&self, job: &Job, decision: Decision) -> Result<Decision, Response> {
        self.catch_up(self.timeout).await?;
        let is_current = self.log.borrow().position == decision.position;
        if is_current { Ok(decision) } else { self.decide(job).await }
    }

    /// Carries out a change as the leader. It may be cancelled at any point, because the next change then fences the write.
    pub(crate) async fn change(&self, job: &Job, decision: Decision) -> Result<Response, Response> {
        let is_claiming = AtomicBool::new(false);
        let changed = timeout(self.timeout, Box::pin(self.write(job, decision, &is_claiming))).await;
        let late = || {
            if is_claiming.load(Relaxed) {
                self.late("Fencing other writers", CLAIM_REMEDY)
            } else {
                self.late("The change", "")
            }
        };
        changed.unwrap_or_else(|_| Err(late())).inspect_err(|failure| {
            self.failed_changes.fetch_add(1, Relaxed);
            tracing::warn!("a change has failed: {}", String::from_utf8_lossy(&failure.body));
        })
    }

    /// Refuses a change if the replica has a conflict.
    pub(crate) fn check_conflict(&self) -> Result<(), Response> {
        self.conflict.get().map_or(Ok(()), |why| Err(Response::error(Code::Store, why)))
    }

    /// Waits until the group has a leader that `is_usable` accepts.
    pub(crate) async fn find_leader(&self, wait_max: Duration, is_usable: impl Fn(&Leader) -> bool) -> Option<Leader> {
        let mut leaders = self.leader.subscribe();
        let found = timeout(wait_max, leaders.wait_for(|leader| leader.as_ref().is_some_and(&is_usable))).await;
        found.ok()?.ok()?.clone()
    }

    async fn write(&self, job: &Job, decision: Decision, is_claiming: &AtomicBool) -> Result<Response, Response> {
        let _turn = self.writes.take(job.caller).await.map_err(overloaded)?;
        let mut writer = self.writer.lock().await;
        self.check_conflict()?;
        let generation = self.own_generation().await?;
        is_claiming.store(true, Relaxed);
        writer.claim(generation).await.map_err(refusal)?;
        is_claiming.store(false, Relaxed);
        let Decision { entries, response, position } = self.confirm(job, decision).await?;
        if entries.is_empty() {
            return Ok(response);
        }
        self.check_room(&entries)?;
        // The decision may have taken a while, and a leader of another registry would not fence this one.
        self.own_generation().await?;
        let expected = position + entries.len() as i64 - 1;
        if writer.append(entries).await.map_err(refusal)? != Some(expected) {
            // Replay ignores a schema whose id is taken, so the response might be wrong. A retry gets the right one.
            let why = "Another writer has changed the topic at the same time; try again, and check that all registries on \
                       this topic have the same group id";
            return Err(Response::error(Code::Store, why));
        }
        self.log.reach(expected + 1).await;
        self.changes.fetch_add(1, Relaxed);
        Ok(response)
    }

    fn check_room(&self, entries: &[Entry]) -> Result<(), Response> {
        let snapshot = self.log.snapshot();
        let bytes_max = budget::share(STATE_PERCENT);
        if snapshot.memory_max <= bytes_max { Ok(()) } else { check_memory(&snapshot.state, entries, bytes_max) }
    }

    /// Returns the generation in which this replica leads, after waiting for a rebalance in progress.
    async fn own_generation(&self) -> Result<i32, Response> {
        let leader = self.find_leader(self.timeout, |_| true).await.filter(|leader| leader.is_self);
        leader.map(|leader| leader.generation).ok_or_else(|| refusal(WriteError::Fenced))
    }

    async fn decide_with(&self, job: &Job, rights: &Arc<Rights>) -> Result<(Outcome, i64), Response> {
        let has_leader = self.leader.borrow().is_some();
        if !job.call.may_be_slow() {
            let snapshot = self.log.borrow();
            let registry = Registry { state: &snapshot.state, settings: &self.settings, has_leader };
            return Ok((registry.decide(&job.call, &job.body, rights), snapshot.position));
        }
        for (turns, may_be_large) in [(&self.slow_calls, false), (&self.large_calls, true)] {
            let turn = self.take_turn(turns, job.caller).await?;
            let (snapshot, settings) = (self.log.snapshot(), Arc::clone(&self.settings));
            let (Job { call, body, .. }, rights) = (job.clone(), Arc::clone(rights));
            let deciding = tokio::task::spawn_blocking(move || {
                let registry = Registry { state: &snapshot.state, settings: &settings, has_leader };
                let outcome = match may_be_large {
                    true => Some(registry.decide(&call, &body, &rights)),
                    false => registry.decide_if_small(&call, &body, &rights),
                };
                drop(turn);
                outcome.map(|outcome| (outcome, snapshot.position))
            });
            let failed = |error| Response::error(Code::Store, &format!("The request was not completed: {error}"));
            if let Some(decided) = deciding.await.map_err(failed)? {
                return Ok(decided);
            }
        }
        unreachable!("a call that may be large is always decided")
    }

    async fn take_turn(&self, turns: &Turns, caller: Caller) -> Result<Turn, Response> {
        let taken = timeout(self.timeout, turns.take(caller)).await;
        taken.map_err(|_| self.late("Waiting for a turn to compare schemas", ""))?.map_err(overloaded)
    }

    fn late(&self, step: &str, remedy: &str) -> Response {
        let limit = self.timeout.as_millis();
        Response::error(
            Code::Timeout,
            &format!("{step} timed out (kafkastore.timeout.ms is {limit}); try again{remedy}"),
        )
    }
}

fn overloaded(why: Busy) -> Response {
    Response::error(Code::Overloaded, &format!("The registry is overloaded: {why}"))
}

/// Explains a failed write to the caller.
pub(crate) fn refusal(error: WriteError) -> Response {
    match error {
        WriteError::Fenced => {
            Response::error(Code::UnknownLeader, "The leader has changed during the request; try again")
        }
        WriteError::TooLarge => Response::error(
            Code::SchemaTooLarge,
            "The schema is larger than max.message.bytes of the registry's topic allows; raise that setting",
        ),
        WriteError::Failed(why) => {
            Response::error(Code::Store, &format!("Error while writing to the Kafka store: {why}"))
        }
    }
}

//! Plays one round of a conversation against one broker, and keeps a transcript.
//!
//! `play/variants.rs` decides which requests a line stands for; this file sends them.

mod variants;

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use ottla_wire::{ApiKey, ErrorCode};
use ottla_wire_oracle::value::Value;

pub use self::variants::Round;
use crate::answer::{Normalizer, Symbols, Tree};
use crate::api::{Api, Decoded, Role};
use crate::connection::{Connection, Outcome};
use crate::request::Scope;
use crate::script::Tail;
use crate::side::{Side, wait_for};

/// The users of `server.properties`. A connection with one of these names logs in as that user.
const USERS: &[&str] = &["admin", "alice", "bob", "eve"];

/// What a case counts as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// A request that a correct client sends.
    Valid,
    /// A request that a real client has sent.
    Recorded,
    /// Bad input.
    Hostile,
    /// A request that prepares another or looks at its effect. It is compared, but not counted.
    Supporting,
}

/// A request that is about to be sent.
#[derive(Debug)]
pub struct Request {
    /// Where it is written.
    pub place: String,
    /// The conversation, the step and its mutation.
    pub title: String,
    /// The kind of case that this is counted as.
    pub kind: Kind,
    /// The name of its connection.
    pub connection: String,
    /// Its API.
    pub api: Api,
    /// Its fields.
    pub decoded: Decoded,
    /// Its bytes.
    pub frame: Vec<u8>,
}

/// A request and the answer of one broker.
#[derive(Debug)]
pub struct Case {
    /// Where it is written.
    pub place: String,
    /// The conversation, the step and its mutation.
    pub title: String,
    /// The kind of case that this is counted as.
    pub kind: Kind,
    /// Its API.
    pub api: Api,
    /// Its version.
    pub version: i16,
    /// The listener that it went to.
    pub role: Role,
    /// The request as it was sent.
    pub request: Tree,
    /// The answer.
    pub answer: Tree,
    /// Why the answer is not what the case is about, if so. Only Kafka's is reported: it means that the case is wrong.
    pub surprise: Option<String>,
}

impl Case {
    /// Returns `Fetch v12 broker`.
    pub fn target(&self) -> String {
        let listener = if self.role == Role::Broker { "broker" } else { "controller" };
        format!("{} v{} {listener}", self.api.key.name(), self.version)
    }
}

/// The state of one round on one broker.
#[derive(Debug)]
pub struct Player<'p> {
    /// The names and variables of the round.
    pub scope: Scope,
    /// The transcript.
    pub cases: Vec<Case>,
    side: &'p mut Side,
    symbols: Symbols,
    connections: BTreeMap<String, Connection>,
    /// The requests whose answers are still to be read, by connection.
    waiting: BTreeMap<String, Request>,
}

impl<'p> Player<'p> {
    /// Begins a round whose private names have this prefix.
    pub fn new(side: &'p mut Side, prefix: String) -> Player<'p> {
        let scope = Scope { prefix, variables: side.variables.clone(), ..Scope::default() };
        let (connections, waiting) = (BTreeMap::new(), BTreeMap::new());
        Player { scope, cases: Vec::new(), side, symbols: Symbols::default(), connections, waiting }
    }

    /// Sends a request, and adds it to the transcript when it is answered.
    ///
    /// # Errors
    /// When the broker cannot be reached or hangs.
    pub fn send(&mut self, mut request: Request, tail: &Tail) -> Result<Option<Decoded>> {
        if tail.is_later {
            self.connection(&request.connection)?.send(&request.frame);
            self.waiting.insert(request.connection.clone(), request);
            return Ok(None);
        }
        let (mut outcome, title) = (Outcome::Closed, request.title.clone());
        wait_for("the expected answer", || {
            outcome = self.exchange(&mut request)?;
            let Outcome::Answer(answer) = &mut outcome else { return Ok(true) };
            // Every client repeats a request after these, and whether they occur is a matter of timing.
            let passing = [ErrorCode::CoordinatorLoadInProgress, ErrorCode::ConcurrentTransactions];
            if answer.errors().iter().any(|error| passing.contains(error)) {
                return Ok(false);
            }
            let role = role_of(&request.connection);
            Ok(tail.until.as_ref().is_none_or(|until| until.is_match(&self.tree(answer, role).to_string())))
        })
        .with_context(|| format!("{title} (v{}); the last answer was {outcome:?}", request.decoded.version))?;
        self.finish(request, outcome, tail)
    }

    /// Reads the answer to the request that was sent with `later`.
    fn receive(&mut self, connection: &str, tail: &Tail) -> Result<()> {
        let request = self.waiting.remove(connection).context("no request waits on this connection")?;
        let outcome = self.connection(connection)?.receive(request.api, request.decoded.version, &request.frame)?;
        self.finish(request, outcome, tail).map(drop)
    }

    fn exchange(&mut self, request: &mut Request) -> Result<Outcome> {
        let has_no_answer =
            request.api.key == ApiKey::Produce && request.decoded.first("Acks") == Some(Value::Number(0));
        let connection = self.connection(&request.connection)?;
        connection.send(&request.frame);
        if has_no_answer {
            return connection.probe();
        }
        connection.receive(request.api, request.decoded.version, &request.frame)
    }

    fn finish(&mut self, request: Request, outcome: Outcome, tail: &Tail) -> Result<Option<Decoded>> {
        let role = role_of(&request.connection);
        let (tree, mut answer) = match outcome {
            Outcome::Answer(answer) => (self.tree(&answer, role), Some(answer)),
            Outcome::Silent => (Tree::Leaf("silent".to_owned()), None),
            Outcome::Closed => (Tree::Leaf("closed".to_owned()), None),
            Outcome::Unreadable(why) => (Tree::Leaf(format!("unreadable: {why}")), None),
        };
        let is_closed = answer.is_none() && tree != Tree::Leaf("silent".to_owned());
        if is_closed {
            self.connections.remove(&request.connection);
        }
        let errors = answer.as_mut().map(Decoded::errors).unwrap_or_default();
        let errors: Vec<&str> = errors.iter().map(|error| error.name()).chain(is_closed.then_some("closed")).collect();
        let is_expected = |error: &&str| tail.errors.iter().any(|own| own == error);
        for (variable, field) in &tail.captures {
            let value = answer.as_mut().and_then(|answer| answer.first(field));
            match value.filter(|_| errors.iter().all(is_expected)) {
                Some(value) => drop(self.scope.variables.insert(variable.clone(), value)),
                None => drop(self.scope.variables.entry(variable.clone()).or_insert(Value::Null)),
            }
        }
        let is_surprise = match request.kind {
            Kind::Valid => !errors.iter().all(is_expected),
            Kind::Hostile if request.title.contains(": ! ") => {
                !tail.errors.is_empty() && !errors.iter().any(is_expected)
            }
            Kind::Hostile | Kind::Recorded | Kind::Supporting => false,
        };
        self.settle(request.api)?;
        // The request is shown with symbols of its own, so that it does not affect those of the answers.
        let (scope, symbols) = (&mut self.scope.clone(), &mut Symbols::default());
        let shown = Normalizer { decoded: &request.decoded, role, ports: self.side.ports, scope, symbols }.tree();
        self.cases.push(Case {
            place: request.place,
            title: request.title,
            kind: request.kind,
            api: request.api,
            version: request.decoded.version,
            role,
            request: shown,
            answer: tree,
            surprise: is_surprise.then(|| format!("the case expects {:?}, but Kafka answers {errors:?}", tail.errors)),
        });
        Ok(answer)
    }

    fn tree(&mut self, decoded: &Decoded, role: Role) -> Tree {
        Normalizer { decoded, role, ports: self.side.ports, scope: &mut self.scope, symbols: &mut self.symbols }.tree()
    }

    fn settle(&mut self, api: Api) -> Result<()> {
        let name = api.key.name();
        let only_reads =
            ["Describe", "List", "Fetch", "ApiVersions", "Sasl"].iter().any(|start| name.starts_with(start));
        match api.key {
            ApiKey::JoinGroup | ApiKey::SyncGroup | ApiKey::LeaveGroup => self.side.settle_groups(),
            ApiKey::EndTxn | ApiKey::InitProducerId => self.side.settle_transactions(),
            _ if api.is_on(Role::Controller) && !only_reads => self.side.settle_metadata(),
            _ => Ok(()),
        }
    }

    fn connection(&mut self, name: &str) -> Result<&mut Connection> {
        if !self.connections.contains_key(name) {
            let (ports, is_user) = (self.side.ports, USERS.contains(&name));
            let port = match role_of(name) {
                Role::Controller => ports.controller,
                Role::Broker if is_user || name.starts_with("sasl") => ports.sasl,
                Role::Broker => ports.plain,
            };
            let mut connection = Connection::open(port)?;
            if is_user {
                connection.ask(ApiKey::SaslHandshake, 1, "Mechanism=PLAIN")?;
                let password = format!("AuthBytes=\"\\0{name}\\0secret\"");
                ensure!(connection.ask(ApiKey::SaslAuthenticate, 2, &password)?.errors().is_empty(), "log in {name}");
            }
            self.connections.insert(name.to_owned(), connection);
        }
        Ok(self.connections.get_mut(name).expect("it was just opened"))
    }
}

fn role_of(connection: &str) -> Role {
    if connection == "controller" { Role::Controller } else { Role::Broker }
}

//! The whole suite: plays everything against both brokers at once, compares the transcripts and writes the report.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use ottla_wire_oracle::value::Value;

use crate::api::{Api, Decoded, Role};
use crate::compare::compare;
use crate::known::Known;
use crate::play::{Case, Kind, Player, Request, Round};
use crate::script::{Conversation, Script, Tail};
use crate::side::{Side, start_kafka, start_ottla};
use crate::{coverage, recorded};

/// The most that a report shows of one request or answer.
const SHOWN_CHARACTERS_MAX: usize = 1500;

/// Ends a run against a broker that is down or hangs: each such round may wait for a minute.
const STOPPED_ROUNDS_MAX: usize = 10;

/// What to run.
#[derive(Debug, Default)]
pub struct Options {
    /// Names of APIs, or beginnings of the names of conversations. Empty for everything.
    pub only: Vec<String>,
    /// The folder of a Kafka that `ottla-differential kafka` keeps running.
    pub kafka: Option<PathBuf>,
}

/// The result of a run.
#[derive(Debug)]
pub struct Report {
    /// The number of cases of each API.
    pub table: String,
    /// One text for each failure.
    pub failures: Vec<String>,
}

/// Runs the suite.
///
/// # Errors
/// When a file is malformed, or a broker does not start or hangs.
pub fn run(options: &Options) -> Result<Report> {
    let script = Script::read()?;
    let mut known = Known::parse(&std::fs::read_to_string(crate::source("differences.txt"))?)?;
    // A Kafka that keeps running still has the topics and groups of earlier runs.
    let salt = options.kafka.as_ref().map_or(0, |_| std::process::id());
    let plan = Plan { script: &script, only: &options.only, salt };
    let (kafka, ottla) = std::thread::scope(|threads| {
        let kafka = threads.spawn(|| plan.play_kafka(options.kafka.as_deref()));
        let ottla = plan.play_ottla();
        (kafka.join().unwrap_or_else(|_| Err(anyhow!("the thread panicked"))), ottla)
    });
    let (kafka, (ottla, log)) = (kafka.context("Apache Kafka")?, ottla.context("Ottla")?);
    ensure!(!kafka.is_empty(), "nothing matches {:?}", options.only);
    let mut failures = Vec::new();
    for (kafka, ottla) in kafka.iter().zip(&ottla) {
        failures
            .extend(kafka.cases.iter().zip(&ottla.cases).filter_map(|(kafka, ottla)| judge(kafka, ottla, &mut known)));
        for (name, transcript) in [("Kafka", kafka), ("Ottla", ottla)] {
            failures.extend(transcript.ended.as_ref().err().map(|error| format!("stopped with {name}: {error:#}")));
        }
    }
    let kafka: Vec<Case> = kafka.into_iter().flat_map(|transcript| transcript.cases).collect();
    failures.extend(log.lines().filter(|line| line.contains("ERROR")).map(|line| format!("our broker logs: {line}")));
    if options.only.is_empty() {
        failures.extend(known.unused().map(|rule| format!("differences.txt: this no longer occurs: {rule}")));
        failures.extend(coverage::gaps(&kafka));
    }
    Ok(Report { table: coverage::table(&kafka), failures })
}

/// Describes the differences between two answers that are not on the list.
pub fn judge(kafka: &Case, ottla: &Case, known: &mut Known) -> Option<String> {
    let unlisted = compare(&kafka.answer, &ottla.answer).into_iter().filter(|found| !known.allows(kafka, found));
    let mut lines: Vec<String> =
        unlisted.map(|found| format!("  differs: {} | {} | {}", found.path, found.kafka, found.ottla)).collect();
    lines.extend(kafka.surprise.iter().map(|surprise| format!("  wrong case: {surprise}")));
    if lines.is_empty() {
        return None;
    }
    for (name, tree) in [("request", &kafka.request), ("Kafka", &kafka.answer), ("Ottla", &ottla.answer)] {
        lines.push(format!("  {name}: {}", tree.to_string().chars().take(SHOWN_CHARACTERS_MAX).collect::<String>()));
    }
    Some(format!("{} | {} | {}\n{}", kafka.place, kafka.target(), kafka.title, lines.join("\n")))
}

/// One round on one broker.
struct Transcript {
    cases: Vec<Case>,
    /// An error if the round could not be played to its end.
    ended: Result<()>,
}

#[derive(Clone, Copy)]
struct Plan<'p> {
    script: &'p Script,
    only: &'p [String],
    salt: u32,
}

impl Plan<'_> {
    fn play_kafka(self, running: Option<&Path>) -> Result<Vec<Transcript>> {
        if let Some(folder) = running {
            return self.play(folder);
        }
        let folder = tempfile::tempdir()?;
        let _kafka = start_kafka(folder.path())?;
        self.play(folder.path())
    }

    /// Also returns the broker's log.
    fn play_ottla(self) -> Result<(Vec<Transcript>, String)> {
        let folder = tempfile::tempdir()?;
        let broker = start_ottla(folder.path())?;
        let transcripts = self.play(folder.path()).with_context(|| {
            let log = broker.logs();
            format!("its log ends with: {:#?}", log.lines().rev().take(5).collect::<Vec<_>>())
        })?;
        Ok((transcripts, broker.logs()))
    }

    fn play(self, folder: &Path) -> Result<Vec<Transcript>> {
        let side = &mut Side::connect(folder)?;
        let mut transcripts: Vec<Transcript> = Vec::new();
        let mut play = |name: &dyn std::fmt::Debug, round: &dyn Fn(&mut Player<'_>) -> Result<()>| -> Result<()> {
            let mut hasher = DefaultHasher::new();
            (format!("{name:?}"), self.salt).hash(&mut hasher);
            let mut player = Player::new(side, format!("zz{:08x}-", hasher.finish() as u32));
            let ended = round(&mut player);
            transcripts.push(Transcript { cases: player.cases, ended });
            let errors: Vec<_> = transcripts.iter().filter_map(|transcript| transcript.ended.as_ref().err()).collect();
            ensure!(errors.len() < STOPPED_ROUNDS_MAX, "too many rounds have stopped: {errors:#?}");
            Ok(())
        };
        for conversation in self.script.conversations.iter().filter(|conversation| self.wants(conversation)) {
            for round in Round::all(self.script, conversation) {
                play(&(&conversation.name, round.number, round.role), &|player| round.play(player))?;
            }
        }
        for (name, text) in crate::read_folder("recorded")? {
            let name = format!("recorded/{name}");
            if self.wants_name(&name) {
                play(&name, &|player| recorded::replay(player, &name, &text))?;
            }
        }
        if self.wants_name("unserved") {
            play(&"unserved", &play_unserved)?;
        }
        Ok(transcripts)
    }

    fn wants(self, conversation: &Conversation) -> bool {
        let mut apis = conversation.lines.iter().filter_map(|line| line.steps[line.main].api);
        self.wants_name(&conversation.name) || apis.any(|api| self.only.iter().any(|only| only == api.key.name()))
    }

    fn wants_name(self, name: &str) -> bool {
        self.only.is_empty() || self.only.iter().any(|only| name.starts_with(only))
    }
}

/// Sends every API in the versions just outside its range, and to the listener that does not serve it.
fn play_unserved(player: &mut Player<'_>) -> Result<()> {
    for api in Api::all() {
        let (oldest, newest) = api.versions().into_inner();
        for (role, connection) in [(Role::Broker, "client"), (Role::Controller, "controller")] {
            for version in if api.is_on(role) { vec![oldest - 1, newest + 1] } else { vec![newest] } {
                let value = Value::default_struct(api.request, api.request.top());
                let frame = api.frame(version, connection, &value);
                let (place, title) = ("src/suite.rs".to_owned(), "unserved".to_owned());
                let (connection, decoded) = (connection.to_owned(), Decoded { message: api.request, version, value });
                let request = Request { place, title, kind: Kind::Hostile, connection, api, decoded, frame };
                player.send(request, &Tail::default())?;
            }
        }
    }
    Ok(())
}

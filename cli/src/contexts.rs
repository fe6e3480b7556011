//! `ottla contexts`: saves the addresses and credentials of clusters under names. No action contacts a broker.

pub(crate) mod choice;
mod clients;
mod create;
pub(crate) mod kubernetes;
pub(crate) mod route;
pub(crate) mod store;

use std::path::Path;

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use serde_json::{Value, json};

use self::clients::Client;
use self::store::Store;
use crate::help::Examples;
use crate::output::{Output, Table};
use crate::print::{print_error, print_line};

pub(crate) const EXAMPLES: Examples = &[
    ("Save a cluster", "ottla contexts create staging -b kafka:9092 --registry http://registry:8081"),
    ("Make it the default", "ottla contexts use staging"),
    ("List the contexts", "ottla contexts list"),
    ("Print its settings for kcat", "ottla contexts client-config staging --for kcat"),
    ("Forget it", "ottla contexts delete staging"),
];

/// The command line of `ottla contexts`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Option<Action>,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List the contexts, without their secrets (the default).
    #[command(alias = "ls")]
    List,
    /// Save a context from options, from a properties file, or from a Kafka and a KafkaUser on Kubernetes.
    #[command(alias = "add")]
    Create(Box<create::Options>),
    /// Make a context the default of commands that name no cluster.
    Use {
        /// The context.
        name: String,
    },
    /// Print the name of the current context.
    Current,
    /// Stop using the current context by default.
    Clear,
    /// Print the settings of a context for another client, with its secrets.
    ClientConfig {
        /// The context [default: the current one].
        name: Option<String>,
        /// The client. kcat is the same as librdkafka.
        #[arg(long = "for", value_enum, default_value_t = Client::Java)]
        client: Client,
    },
    /// Forget a context and its credentials. The cluster is not changed.
    #[command(alias = "rm")]
    Delete {
        /// The context.
        name: String,
    },
}

/// Runs a subcommand.
pub(crate) fn run(state: &Path, Arguments { action, output }: &Arguments) -> Result<()> {
    let store = Store::of_user()?;
    match action.as_ref().unwrap_or(&Action::List) {
        Action::List => list(&store, *output)?,
        Action::Create(options) => create::run(&store, options, *output)?,
        Action::Use { name } => {
            let context = store.read(name)?;
            store.set_current(Some(name.as_str()))?;
            output.done(&format!("the current context is {name} ({})", context.brokers()), &json!({"context": name}));
            note_if_unused(state, name);
        }
        Action::Current => {
            let name = current()?;
            output.done(&name, &json!({"context": name}));
            note_if_unused(state, &name);
        }
        Action::Clear => {
            store.set_current(None)?;
            output.done("no context is current", &json!({"context": null}));
            if let Some(name) = choice::default_name() {
                print_error(&format!("note: {} still chooses {name} in this shell", choice::VARIABLE));
            }
        }
        Action::ClientConfig { name, client } => {
            let context = store.read(&name.clone().map_or_else(current, Ok)?)?;
            let settings = client.settings(&store, &context)?;
            if route::Route::read(&context.properties).is_some() {
                print_error("note: other clients can reach these brokers only from inside Kubernetes");
            }
            let text = match output.is_json() {
                true => format!("{:#}", settings.iter().collect::<Value>()),
                false => client.file(&settings)?,
            };
            print_line(text.trim_end_matches('\n'));
        }
        Action::Delete { name } => {
            store.delete(name)?;
            output.done(&format!("deleted context {name}"), &json!({"context": name, "deleted": true}));
        }
    }
    Ok(())
}

fn list(store: &Store, output: Output) -> Result<()> {
    let current = choice::default_name();
    let mut rows = Vec::new();
    for name in store.names()? {
        let is_current = current.as_ref() == Some(&name);
        match store.read(&name) {
            Ok(context) => {
                let protocol = context.properties.get("security.protocol").unwrap_or("PLAINTEXT");
                rows.push(json!([name, is_current, context.brokers(), protocol]));
            }
            Err(error) => {
                print_error(&format!("warning: {error:#}"));
                rows.push(json!([name, is_current]));
            }
        }
    }
    let table = Table::new("context current brokers protocol", rows);
    output.table(&table, "there are no contexts; `ottla contexts create NAME -b HOST:PORT` saves one");
    Ok(())
}

fn current() -> Result<String> {
    choice::default_name().context("no context is current; `ottla contexts use NAME` chooses one")
}

fn note_if_unused(state: &Path, name: &str) {
    let other = choice::default_name().filter(|other| other != name);
    if let Some(why) = choice::obstacle(state).or_else(|| other.map(|other| format!("{} is {other}", choice::VARIABLE)))
    {
        choice::note_unused(name, &why);
    }
}

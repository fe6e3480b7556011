//! `ottla schemas`: reads, registers, checks and deletes schemas in any registry with Confluent's API.

mod draft;

use std::path::Path;

use anyhow::{Context, Result, bail, ensure};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, Subcommand};
use ottla_console_cluster::services::{Registry, Version, subject_segment};
use ottla_http::Method;
use serde_json::{Value, json};

use self::draft::Draft;
use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::output::{Output, Table, cell};
use crate::print::{confirm, print_line};
use crate::services::{RegistryOptions, owners, with_hint};

pub(crate) const EXAMPLES: Examples = &[
    ("Register a schema for the values of a topic", "ottla schemas create orders-value --schema order.avsc"),
    ("List the subjects", "ottla schemas list"),
    ("List the versions of a subject", "ottla schemas describe orders-value"),
    ("Print the newest schema", "ottla schemas get orders-value"),
    ("Fail if a schema is incompatible", "ottla schemas check orders-value --schema order.avsc"),
    ("Protect old readers too", "ottla schemas compatibility orders-value --set FULL"),
    ("Delete a subject; its records stay readable", "ottla schemas delete orders-value"),
];

const LEVELS: [&str; 7] =
    ["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"];
const MODES: [&str; 4] = ["READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"];

/// Options of `ottla schemas`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Option<Action>,
    #[command(flatten)]
    registry: RegistryOptions,
    #[command(flatten)]
    target: Target,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// List the subjects (the default).
    #[command(alias = "ls")]
    List {
        /// Include those that are deleted, but not permanently.
        #[arg(long)]
        deleted: bool,
    },
    /// List the versions of a subject, with their ids and references.
    #[command(alias = "versions")]
    Describe {
        /// The subject.
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        subject: String,
    },
    /// Print a schema.
    Get(Get),
    /// Register a schema as the next version of a subject, unless the subject has it.
    #[command(alias = "register")]
    Create(Draft),
    /// Fail if a schema is incompatible with a subject. Nothing is registered.
    #[command(alias = "check-compatibility")]
    Check {
        #[command(flatten)]
        draft: Draft,
        /// Compare with this version only, or with `latest` [default: as the subject's level requires].
        #[arg(long, alias = "version", value_name = "VERSION", value_parser = version)]
        schema_version: Option<String>,
    },
    /// Show or set the compatibility level.
    #[command(alias = "compatibility-level")]
    Compatibility {
        #[command(flatten)]
        scope: Scope,
        /// The new level.
        #[arg(long, alias = "level", value_name = "LEVEL", ignore_case = true, value_parser = LEVELS)]
        set: Option<String>,
    },
    /// Show or set the mode, which can forbid changes.
    Mode {
        #[command(flatten)]
        scope: Scope,
        /// The new mode.
        #[arg(long, value_name = "MODE", ignore_case = true, value_parser = MODES)]
        set: Option<String>,
    },
    /// Delete a subject, or one of its versions.
    #[command(alias = "rm")]
    Delete(Delete),
}

#[derive(Debug, Args)]
struct Get {
    /// The subject.
    #[arg(required_unless_present = "id", value_parser = NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// The version [default: latest].
    #[arg(long, alias = "version", value_name = "VERSION", value_parser = version)]
    schema_version: Option<String>,
    /// The id of a schema, as records carry it.
    #[arg(long, conflicts_with_all = ["subject", "schema_version"])]
    id: Option<i64>,
}

#[derive(Debug, Args)]
struct Scope {
    /// The subject [default: the whole registry].
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: Option<String>,
    /// Let the subject follow the registry's setting again.
    #[arg(long, requires = "subject", conflicts_with = "set")]
    unset: bool,
}

#[derive(Debug, Args)]
struct Delete {
    /// The subject.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    subject: String,
    /// Only the version with this number.
    #[arg(long, alias = "version", value_name = "VERSION", value_parser = clap::value_parser!(i64).range(1..))]
    schema_version: Option<i64>,
    /// Remove the schemas for good. Records that carry their ids can no longer be decoded.
    #[arg(long)]
    permanent: bool,
    /// Succeed if there is nothing to delete.
    #[arg(long)]
    if_exists: bool,
    /// Do not ask on a terminal.
    #[arg(long, short)]
    yes: bool,
}

/// Runs a subcommand.
///
/// # Errors
/// If no registry is known, or it refuses.
pub(crate) fn run(state: &Path, arguments: Arguments) -> Result<()> {
    let Arguments { action, registry, target, output } = arguments;
    let action = action.unwrap_or(Action::List { deleted: false });
    let done = clusters::runtime()?.block_on(async {
        let registry = registry.client(state, &target)?;
        Box::pin(act(state, &registry, &action, output)).await
    });
    done.map_err(|error| with_hint(error, "--registry"))
}

async fn act(state: &Path, registry: &Registry, action: &Action, output: Output) -> Result<()> {
    match action {
        Action::List { deleted } => list(registry, *deleted, output).await,
        Action::Describe { subject } => describe(registry, subject, output).await,
        Action::Get(options) => get(registry, options, output).await,
        Action::Create(draft) => create(state, registry, draft, output).await,
        Action::Check { draft, schema_version } => check(registry, draft, schema_version.as_deref(), output).await,
        Action::Compatibility { scope, set } => {
            setting(registry, ("config", "compatibility"), scope, set.as_deref(), output).await?;
            if let Some(subject) = scope.subject.as_deref().filter(|_| set.is_some() || scope.unset) {
                owners::note_level(state, registry.url(), subject);
            }
            Ok(())
        }
        Action::Mode { scope, set } => setting(registry, ("mode", "mode"), scope, set.as_deref(), output).await,
        Action::Delete(options) => delete(state, registry, options, output).await,
    }
}

async fn list(registry: &Registry, with_deleted: bool, output: Output) -> Result<()> {
    let path = if with_deleted { "/subjects?deleted=true" } else { "/subjects" };
    let mut subjects: Vec<String> = registry.get(path).await.context("cannot list the subjects")?;
    subjects.sort();
    output.table(&Table::new("subject", subjects.iter().map(|subject| json!([subject]))), "there are no subjects");
    Ok(())
}

async fn describe(registry: &Registry, subject: &str, output: Output) -> Result<()> {
    let failed = || format!("cannot read subject {subject}");
    let numbers: Vec<i64> = registry.get(&format!("{}/versions", path_of(subject))).await.with_context(failed)?;
    let mut rows = Vec::new();
    for number in numbers {
        let found = registry.version(subject, Some(number)).await.with_context(failed)?;
        rows.push(json!([subject, number, found.id, type_of(&found), references_of(&found)]));
    }
    output.table(&Table::new("subject version id type references", rows), "the subject has no versions");
    Ok(())
}

async fn get(registry: &Registry, Get { subject, schema_version, id }: &Get, output: Output) -> Result<()> {
    let path = match subject {
        Some(subject) => format!("{}/versions/{}", path_of(subject), schema_version.as_deref().unwrap_or("latest")),
        None => format!("/schemas/ids/{}", id.expect("a subject or an id is required")),
    };
    let found: Version = registry.get(&path).await.context("cannot read the schema")?;
    if !output.is_json() {
        print_line(found.schema.replace("\r\n", "\n").trim_end());
        return Ok(());
    }
    let details = json!({
        "subject": subject, "version": subject.is_some().then_some(found.version), "id": id.unwrap_or(found.id),
        "type": type_of(&found), "references": references_of(&found), "schema": found.schema,
    });
    print_line(&format!("{details:#}"));
    Ok(())
}

async fn create(state: &Path, registry: &Registry, draft: &Draft, output: Output) -> Result<()> {
    let subject = &draft.subject;
    let body = draft.body()?;
    let path = path_of(subject);
    let registered = registry.send(Method::POST, &format!("{path}/versions"), Some(&body)).await;
    let mut found = registered.with_context(|| format!("cannot register the schema in subject {subject}"))?;
    // Older registries answer with the id alone. The schema is registered even if a lagging replica cannot find it yet.
    if found["version"].is_null() {
        found = registry.send(Method::POST, &path, Some(&body)).await.unwrap_or(found);
    }
    let sentence = format!("the schema is version {} of {subject}, with id {}", cell(&found["version"]), found["id"]);
    output.done(&sentence, &json!({"subject": subject, "version": found["version"], "id": found["id"]}));
    owners::note_subject(
        state,
        registry.url(),
        subject,
        "registers only the versions in the manifests on a new cluster",
    );
    Ok(())
}

async fn check(registry: &Registry, draft: &Draft, version: Option<&str>, output: Output) -> Result<()> {
    let subject = &draft.subject;
    let version = version.map(|version| format!("/{version}")).unwrap_or_default();
    let path = format!("/compatibility{}/versions{version}?verbose=true", path_of(subject));
    let answer = registry.send(Method::POST, &path, Some(&draft.body()?)).await.context("cannot check the schema")?;
    let is_compatible = answer["is_compatible"].as_bool().context("the registry's answer lacks is_compatible")?;
    let reasons: Vec<String> = answer["messages"].as_array().into_iter().flatten().map(cell).collect();
    if is_compatible || output.is_json() {
        let details = json!({"subject": subject, "compatible": is_compatible, "reasons": reasons});
        output.done(&format!("the schema is compatible with subject {subject}"), &details);
    }
    ensure!(is_compatible, "the schema is incompatible with subject {subject}\n{}", reasons.join("\n"));
    Ok(())
}

/// Shows or changes the setting that has this path and this key in the API.
async fn setting(
    registry: &Registry,
    (root, key): (&str, &str),
    Scope { subject, unset }: &Scope,
    wanted: Option<&str>,
    output: Output,
) -> Result<()> {
    let path = subject.as_ref().map_or_else(|| format!("/{root}"), |one| format!("/{root}/{}", subject_segment(one)));
    let holder = subject.as_ref().map_or_else(|| "the registry".to_owned(), |one| format!("subject {one}"));
    let answer = match wanted {
        Some(value) => registry.send(Method::PUT, &path, Some(&json!({key: value.to_uppercase()}))).await,
        None if *unset => match registry.send(Method::DELETE, &path, None).await {
            Err(error) if !error.is_not_found() => Err(error),
            _ => registry.get::<Value>(&format!("{path}?defaultToGlobal=true")).await,
        },
        None => registry.get::<Value>(&format!("{path}?defaultToGlobal=true")).await,
    };
    let verb = if wanted.is_some() || *unset { "change" } else { "read" };
    let answer = answer.with_context(|| format!("cannot {verb} the {key} of {holder}"))?;
    // The API has one name for the level in a change, and another when it is read.
    let value = answer.get(key).unwrap_or(&answer["compatibilityLevel"]);
    output.done(&format!("the {key} of {holder} is {}", cell(value)), &json!({"subject": subject, key: value}));
    Ok(())
}

async fn delete(state: &Path, registry: &Registry, options: &Delete, output: Output) -> Result<()> {
    let Delete { subject, schema_version, permanent, if_exists, yes } = options;
    let (title, path) = match schema_version {
        Some(number) => (format!("version {number} of {subject}"), format!("{}/versions/{number}", path_of(subject))),
        None => (format!("subject {subject}"), path_of(subject)),
    };
    let is_owned =
        owners::note_subject(state, registry.url(), subject, "registers its schema again if that is deleted");
    let loss = if *permanent { ", so that its records can no longer be decoded" } else { "" };
    if (is_owned || *permanent) && !*yes && confirm(&format!("Delete {title}{loss}?"))? == Some(false) {
        bail!("{title} was not deleted");
    }
    let mut deleted = registry.send(Method::DELETE, &path, None).await;
    // A registry deletes permanently only after a soft deletion, and answers a second soft one with 404.
    if *permanent && deleted.as_ref().err().is_none_or(|error| error.is_not_found()) {
        deleted = registry.send(Method::DELETE, &format!("{path}?permanent=true"), None).await;
    }
    let is_deleted = match deleted {
        Err(error) if error.is_not_found() && *if_exists => false,
        deleted => deleted.map(|_| true).with_context(|| format!("cannot delete {title}"))?,
    };
    let sentence = if is_deleted { format!("deleted {title}") } else { format!("there is no {title}") };
    let details = json!({"subject": subject, "version": schema_version, "deleted": is_deleted, "permanent": permanent});
    output.done(&sentence, &details);
    Ok(())
}

fn path_of(subject: &str) -> String {
    format!("/subjects/{}", subject_segment(subject))
}

fn type_of(found: &Version) -> &str {
    found.schema_type.as_deref().unwrap_or("AVRO")
}

/// Returns the references as `--references` takes them.
fn references_of(found: &Version) -> Vec<String> {
    found.references.iter().flatten().map(|one| format!("{}:{}:{}", one.name, one.subject, one.version)).collect()
}

fn version(text: &str) -> Result<String> {
    if text.eq_ignore_ascii_case("latest") {
        return Ok("latest".to_owned());
    }
    let number = text.parse::<u32>().ok().filter(|number| 0 < *number);
    Ok(number.context("expected a number from 1, or latest")?.to_string())
}

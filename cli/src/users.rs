//! `ottla users`: lists the users that log in with SCRAM, and sets and deletes their passwords.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use clap::{Args, Subcommand};
use ottla_client::admin::check;
use ottla_client::connection::Connection;
use ottla_client::socket::Bounds;
use ottla_client::{Admin, ScramMechanism, Secret};
use ottla_sasl::{ITERATIONS_MIN, salted_password};
use ottla_wire::AlterUserScramCredentialsResponse;
use ottla_wire::alter_user_scram_credentials_request::{AlterUserScramCredentialsRequest, ScramCredentialUpsertion};
use rustix::rand::{GetRandomFlags, getrandom};
use serde_json::json;

use crate::help::Examples;
use crate::output::{Output, Table};
use crate::services::read_input_at_most;
use crate::session::Session;
use crate::{Administration, clusters, owners};

pub(crate) const EXAMPLES: Examples = &[
    ("Create a user with a random password, and print it", "ottla users create alice"),
    ("Set a password from a pipe", "echo 'correct horse' | ottla users update alice --password-file -"),
    ("List the users", "ottla users list"),
    ("Delete a user's passwords", "ottla users delete alice"),
];

/// A larger file is not a password, and was named by mistake.
const PASSWORD_BYTES_MAX: u64 = 64 << 10;

type Mechanisms = BTreeSet<ScramMechanism>;
/// A mechanism, with the iterations and the text of its new password. Without them, its password is deleted.
type Change<'p> = (ScramMechanism, Option<(u32, &'p str)>);

/// The subcommands of `ottla users`.
#[derive(Debug, Subcommand)]
pub(crate) enum Action {
    /// List the users and their mechanisms (the default).
    #[command(aliases = ["ls", "describe"])]
    List {
        /// The users; all if none is named.
        #[arg(value_name = "USER")]
        names: Vec<String>,
    },
    /// Create a user, or give it a password for another mechanism.
    Create {
        #[command(flatten)]
        options: NewPassword,
        /// Succeed if the user exists, and keep its password.
        #[arg(long)]
        if_not_exists: bool,
    },
    /// Replace the password of a user.
    #[command(alias = "alter")]
    Update(NewPassword),
    /// Delete the passwords of a user, which ends its connections and tokens. Its rules and quotas stay.
    #[command(alias = "rm")]
    Delete {
        /// The user.
        #[arg(value_name = "USER")]
        name: String,
        /// Only the password for SCRAM-SHA-256 or SCRAM-SHA-512.
        #[arg(long, short, value_parser = parse_mechanism)]
        mechanism: Option<ScramMechanism>,
        /// Succeed if there is no such user.
        #[arg(long)]
        if_exists: bool,
    },
}

/// Options of `ottla users create` and `update`.
#[derive(Debug, Args)]
pub(crate) struct NewPassword {
    /// The user, without `User:`.
    #[arg(value_name = "USER")]
    name: String,
    /// SCRAM-SHA-256 or SCRAM-SHA-512 [default: all that the user has, or else SCRAM-SHA-512].
    #[arg(long, short, value_parser = parse_mechanism)]
    mechanism: Option<ScramMechanism>,
    /// The password, which other users of this machine can see here [default: a random one, which is printed].
    #[arg(long, short, alias = "new-password", allow_hyphen_values = true, value_parser = parse_secret)]
    password: Option<Secret>,
    /// A file with the password, or `-` for the standard input.
    #[arg(long, value_name = "FILE", conflicts_with = "password")]
    password_file: Option<PathBuf>,
}

/// Runs a subcommand.
pub(crate) fn run(state: &Path, arguments: Administration<Action>) -> Result<()> {
    let Administration { action, target, output } = arguments;
    let (addresses, settings) = target.connection(state, "")?;
    clusters::runtime()?.block_on(async {
        let admin = Admin::connect(&addresses, settings.clone()).await?;
        let mut session = Session { admin, addresses, settings };
        Box::pin(act(state, &mut session, action, output)).await
    })
}

async fn act(state: &Path, session: &mut Session, action: Option<Action>, output: Output) -> Result<()> {
    let users = session.admin.scram_credentials().await.context("cannot list the users")?;
    let present = |name: &str, only: Option<ScramMechanism>| -> Mechanisms {
        users.get(name).into_iter().flatten().copied().filter(|one| only.is_none_or(|only| only == *one)).collect()
    };
    match action.unwrap_or(Action::List { names: Vec::new() }) {
        Action::List { names } => {
            if let Some(name) = names.iter().find(|name| !users.contains_key(*name)) {
                bail!(missing(name, None));
            }
            let named = users.iter().filter(|(name, _)| names.is_empty() || names.contains(name));
            let rows = named.map(|(name, mechanisms)| json!([name, names_of(mechanisms)]));
            output.table(&Table::new("user mechanisms", rows), "no user has a password for SCRAM");
        }
        Action::Create { options, if_not_exists } => {
            let name = &options.name;
            ensure!(!name.starts_with("User:"), "a user's name has no `User:`, unlike its principal (got {name:?})");
            if present(name, options.mechanism).is_empty() {
                let mechanisms = Mechanisms::from([options.mechanism.unwrap_or(ScramMechanism::Sha512)]);
                return set(state, session, &options, &mechanisms, "created", output).await;
            }
            ensure!(if_not_exists, "user {name} exists already; `ottla users update` replaces its password");
            output.done(&format!("user {name} exists already"), &json!({"user": name, "created": false}));
        }
        Action::Update(options) => {
            let mechanisms = present(&options.name, options.mechanism);
            ensure!(!mechanisms.is_empty(), missing(&options.name, options.mechanism));
            set(state, session, &options, &mechanisms, "updated", output).await?;
        }
        Action::Delete { name, mechanism, if_exists } => {
            let mechanisms = present(&name, mechanism);
            if mechanisms.is_empty() {
                ensure!(if_exists, missing(&name, mechanism));
                output.done(&missing(&name, mechanism), &json!({"user": name, "deleted": false}));
                return Ok(());
            }
            change(session, &name, mechanisms.iter().map(|mechanism| (*mechanism, None)).collect()).await?;
            let sentence = format!("deleted user {name} for {}", names_of(&mechanisms).join(" and "));
            output.done(&sentence, &json!({"user": name, "deleted": true}));
            owners::note_user(state, &mut session.admin, &format!("User:{name}")).await;
        }
    }
    Ok(())
}

/// Sets and deletes passwords of a user. Kafka takes one change for a user in each request.
pub(crate) async fn change(session: &mut Session, user: &str, mut changes: Vec<Change<'_>>) -> Result<()> {
    // The user may be the caller, who cannot log in again after the first change. So the new passwords come first, and
    // share one connection.
    changes.sort_by_key(|(_, new)| new.is_none());
    let mut connection = Box::new(session.connection());
    for (mechanism, new) in changes {
        let failed = || format!("cannot change the password of user {user} for {mechanism}");
        if let Some(new) = new {
            let bounds = session.bounds(i16::MAX);
            Box::pin(upsert(&mut connection, bounds, user, mechanism, new)).await.with_context(failed)?;
        } else {
            let answers = session.admin.alter_scram_credentials(&[], &[(user, mechanism)]).await;
            for answer in answers.with_context(failed)?.into_values() {
                answer.with_context(failed)?;
            }
        }
        await_listed(&mut session.admin, user, mechanism, new.is_some()).await;
    }
    Ok(())
}

/// Sets a password. [`Admin::alter_scram_credentials`] cannot choose the iterations.
async fn upsert(
    connection: &mut Connection,
    bounds: Bounds,
    user: &str,
    mechanism: ScramMechanism,
    (iterations, password): (u32, &str),
) -> Result<()> {
    let salt = random_text()?.into_bytes();
    let salted = salted_password(mechanism, password, &salt, iterations);
    let upsertion = ScramCredentialUpsertion {
        name: user.into(),
        mechanism: mechanism.code(),
        iterations: iterations as i32,
        salt: salt.into(),
        salted_password: salted.into(),
        ..Default::default()
    };
    let request = AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() };
    let answer = connection.call_idempotent(bounds, &request).await?;
    let response: AlterUserScramCredentialsResponse<'_> = answer.read()?;
    for result in &response.results {
        check("AlterUserScramCredentials", result.error_code, result.error_message.as_deref())?;
    }
    Ok(())
}

/// Reads a password from a file, or from the standard input if the path is `-`.
pub(crate) fn read_password(path: &Path) -> Result<String> {
    let text = read_input_at_most(path, PASSWORD_BYTES_MAX)?;
    let password = text.trim_end_matches(['\r', '\n']);
    ensure!(
        !password.is_empty() && !password.contains('\n'),
        "{}: must have the password as its only line",
        path.display()
    );
    Ok(password.to_owned())
}

async fn set(
    state: &Path,
    session: &mut Session,
    options: &NewPassword,
    mechanisms: &Mechanisms,
    verb: &str,
    output: Output,
) -> Result<()> {
    let name = &options.name;
    let mut sentence = format!("{verb} user {name} for {}", names_of(mechanisms).join(" and "));
    let mut details = json!({"user": name, "mechanisms": names_of(mechanisms)});
    details[verb] = json!(true);
    let password = match (&options.password, &options.password_file) {
        (Some(password), _) => password.clone(),
        (None, Some(file)) => Secret::new(read_password(file)?),
        (None, None) => {
            let password = random_text()?;
            sentence = format!("{sentence}, with the password {password}");
            details["password"] = json!(password);
            Secret::new(password)
        }
    };
    ensure!(!password.reveal().is_empty(), "--password must not be empty; leave it out for a random one");
    let new = Some((ITERATIONS_MIN, password.reveal()));
    let changed = change(session, name, mechanisms.iter().map(|mechanism| (*mechanism, new)).collect()).await;
    // An earlier mechanism may have the password, or only the answer was lost. Nobody else knows a random one.
    if changed.is_err() && details.get("password").is_some() {
        details[verb] = json!(false);
        output.done(&format!("despite the error, user {name} may have the password {}", password.reveal()), &details);
    }
    changed?;
    output.done(&sentence, &details);
    owners::note_user(state, &mut session.admin, &format!("User:{name}")).await;
    Ok(())
}

/// Waits until the connected broker knows of a new or deleted password, so that the next command of a script does too.
/// The change has been made either way, so a timeout is not an error.
async fn await_listed(admin: &mut Admin, user: &str, mechanism: ScramMechanism, is_expected: bool) {
    const PAUSE: Duration = Duration::from_millis(20);
    const WAIT_MAX: Duration = Duration::from_secs(10);
    let waiting = async {
        while let Ok(users) = admin.scram_credentials().await
            && users.get(user).is_some_and(|own| own.contains(&mechanism)) != is_expected
        {
            tokio::time::sleep(PAUSE).await;
        }
    };
    let _ = tokio::time::timeout(WAIT_MAX, waiting).await;
}

fn random_text() -> Result<String> {
    let mut bytes = [0_u8; 24];
    getrandom(&mut bytes, GetRandomFlags::empty()).context("draw random bytes")?;
    Ok(BASE64_URL_SAFE_NO_PAD.encode(bytes))
}

fn names_of(mechanisms: &Mechanisms) -> Vec<&'static str> {
    mechanisms.iter().map(|mechanism| mechanism.name()).collect()
}

fn missing(user: &str, mechanism: Option<ScramMechanism>) -> String {
    format!(
        "there is no user {user} for {}; `ottla users` lists the users",
        mechanism.map_or("SCRAM", ScramMechanism::name)
    )
}

fn parse_mechanism(text: &str) -> Result<ScramMechanism> {
    ScramMechanism::named(&text.to_ascii_uppercase()).context("expected SCRAM-SHA-256 or SCRAM-SHA-512")
}

fn parse_secret(text: &str) -> Result<Secret, Infallible> {
    Ok(Secret::new(text))
}

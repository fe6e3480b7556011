//! Chooses the context of a command that names no cluster, and tells the user which one it is.
//!
//! The current context may have been set days ago in another terminal. So it never takes the place of a local cluster,
//! and a command that can lose data needs approval for it.

use std::path::Path;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Result, bail};
use clap::ArgMatches;

use super::store::{Context, Store};
use crate::print::{confirm, print_error};

/// The variable that names the context of one shell or script.
pub(super) const VARIABLE: &str = "OTTLA_CONTEXT";
/// The beginnings of the commands and actions that can lose data. A changed retention does too.
const DESTRUCTIVE: [&str; 10] =
    ["delete", "remove", "revoke", "reset", "abort", "force-terminate", "alter", "update", "downgrade", "apply"];

/// The context that the environment or `ottla contexts use` has chosen. It is read once, so that all connections of a
/// command go to one cluster.
static IMPLIED: OnceLock<Implied> = OnceLock::new();

struct Implied {
    name: String,
    /// The reason why the context does not apply, if the command line does not show it.
    obstacle: Option<String>,
    /// The command, if it needs approval.
    destructive: Option<String>,
    is_announced: AtomicBool,
}

/// Finds the implied context of this process. The context itself is not read until a command needs it.
pub(crate) fn prepare(state: &Path, matches: &ArgMatches) {
    let levels = Vec::from_iter(std::iter::successors(matches.subcommand(), |&(_, level)| level.subcommand()));
    let words: Vec<&str> = levels.iter().map(|(word, _)| *word).collect();
    // Without options, `adopt` checks only a file, or uses kubectl.
    if words == ["adopt"] {
        return;
    }
    let Some(name) = default_name() else { return };
    let flag = |id: &str| levels.last().and_then(|(_, level)| level.try_get_one::<bool>(id).ok().flatten().copied());
    let is_preview = flag("dry_run") == Some(true) || flag("execute") == Some(false);
    let is_destructive = words.iter().any(|word| DESTRUCTIVE.iter().any(|start| word.starts_with(start)));
    let destructive = (is_destructive && !is_preview && variable(VARIABLE).is_none()).then(|| words.join(" "));
    IMPLIED.get_or_init(|| Implied {
        name,
        obstacle: obstacle(state),
        destructive,
        is_announced: AtomicBool::new(false),
    });
}

/// Returns whether a command that names no cluster gets a context.
pub(crate) fn is_implied() -> bool {
    IMPLIED.get().is_some_and(|implied| implied.obstacle.is_none())
}

/// Returns whether the environment names a context.
pub(crate) fn is_in_variable() -> bool {
    variable(VARIABLE).is_some()
}

/// Returns the context of `--context`, or else the implied one unless the options name a cluster.
///
/// # Errors
/// If the options contradict each other, the context cannot be read, or the user does not approve.
pub(crate) fn choose(named: Option<&str>, names_cluster: bool) -> Result<Option<Context>> {
    match (named, IMPLIED.get()) {
        (Some(name), _) if names_cluster => bail!(
            "--context {name} cannot be combined with --bootstrap-server, --command-config, --cluster or brokers in -X\n\
             hint: OTTLA_BOOTSTRAP_SERVER and OTTLA_COMMAND_CONFIG set these options too"
        ),
        (Some(name), _) => Store::of_user()?.read(name).map(Some),
        (None, Some(Implied { name, obstacle: Some(why), is_announced, .. })) => {
            let is_obvious = names_cluster && cluster_variable().is_none();
            if !is_obvious && !is_announced.swap(true, Ordering::Relaxed) {
                note_unused(name, why);
            }
            Ok(None)
        }
        (None, Some(implied)) if !names_cluster => {
            let context = Store::of_user()?.read(&implied.name)?;
            if !implied.is_announced.load(Ordering::Relaxed) {
                announce(&context, implied.destructive.as_deref())?;
                implied.is_announced.store(true, Ordering::Relaxed);
            }
            Ok(Some(context))
        }
        (None, _) => Ok(None),
    }
}

/// Returns the name in the environment, or else that of the current context.
pub(super) fn default_name() -> Option<String> {
    variable(VARIABLE).or_else(|| Store::of_user().ok()?.current())
}

/// Returns the reason why the context of [`default_name`] does not apply here, if there is one.
pub(super) fn obstacle(state: &Path) -> Option<String> {
    if let Some(name) = cluster_variable() {
        return Some(format!("{name} is set"));
    }
    // A stopped cluster counts too, or a script whose cluster has failed would continue on another one.
    let is_local = state.exists() || state != Path::new(crate::state::DEFAULT);
    (is_local && variable(VARIABLE).is_none()).then(|| format!("the local clusters in {} come first", state.display()))
}

/// Says that a context on which the user may rely does not apply.
pub(super) fn note_unused(name: &str, why: &str) {
    print_error(&format!("note: context {name} is not used here, because {why}"));
}

/// Returns a variable that names a cluster, if one is set.
fn cluster_variable() -> Option<&'static str> {
    ["OTTLA_BOOTSTRAP_SERVER", "OTTLA_COMMAND_CONFIG"].into_iter().find(|name| variable(name).is_some())
}

fn variable(name: &str) -> Option<String> {
    std::env::var_os(name).filter(|value| !value.is_empty()).map(|value| value.to_string_lossy().into_owned())
}

fn announce(context: &Context, destructive: Option<&str>) -> Result<()> {
    let name = &context.name;
    print_error(&format!("using context {name} ({})", context.brokers()));
    if let Some(command) = destructive
        && confirm(&format!("Run `ottla {command}` on {name}?"))? != Some(true)
    {
        bail!("nothing was changed; to run `ottla {command}` there without a question, add --context {name}");
    }
    Ok(())
}

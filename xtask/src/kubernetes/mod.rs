//! `cargo xtask kubernetes`: a real Kubernetes on a plain Debian machine, without Docker and without an image registry;
//! or, with `--context NAME`, a cluster that is there already.
//!
//! In reading order: [`variant`] has the choices, [`mod@layout`] the paths, [`programs`] installs the binaries, [`processes`]
//! runs them, the modules from [`certificates`] to [`storage`] are the components, and [`up`] and [`mod@down`] combine them.
//! Other commands call [`whole`] or [`existing`] and use the [`Access`] that they return.

mod access;
mod layout;
pub mod programs;
pub mod variant;

mod processes;
mod state;

mod certificates;
mod control_plane;
mod network;
mod node;
mod policies;
mod sandbox;
mod storage;

mod down;
mod load;
mod names;
mod smoke;
mod status;
mod up;

use std::ffi::OsString;
use std::net::IpAddr;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, bail};
use clap::Subcommand;

pub use self::access::Access;
use self::layout::{Layout, Shape};
pub use self::load::load;
pub use self::names::Names;
pub use self::up::{prepare, prepare_control_plane};

/// A real Kubernetes on this machine, of one node or several.
#[derive(clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    act: Act,
}

/// The subcommands.
#[derive(Subcommand)]
enum Act {
    /// Create a Kubernetes, or repair the existing one. Needs root; lists what it will install and change first.
    ///
    /// The variable `OTTLA_KUBERNETES` chooses a variant, with any of the words oldest, newest, ipv6 and slow, separated
    /// by commas. A cluster of another variant is replaced.
    Up {
        /// The number of nodes, each in its own zone. Existing nodes are kept.
        #[arg(long, default_value_t = 1)]
        nodes: u8,
        /// Only etcd and the API server, on loopback: enough for tests of controllers, ready in seconds, without root.
        #[arg(long, conflicts_with_all = ["nodes", "context"])]
        control_plane_only: bool,
        /// Use the cluster of this kubeconfig context instead. Your current context is never used implicitly.
        #[arg(long, conflicts_with = "nodes")]
        context: Option<String>,
    },
    /// Install the packages and programs that `up` needs, without starting anything.
    Prepare,
    /// Stop what `up` started and remove what it created.
    Down {
        /// The control plane that was started alone.
        #[arg(long)]
        control_plane_only: bool,
    },
    /// Load images into every node.
    Load {
        /// Archives; without any, the images of this checkout, under the names that the chart gives by default.
        archives: Vec<PathBuf>,
        /// Into the cluster of this context (of kind or minikube) instead.
        #[arg(long)]
        context: Option<String>,
    },
    /// Show what is running.
    Status,
    /// Run a local program so that it resolves the cluster's names, such as those that brokers advertise.
    Within {
        /// The program and its arguments.
        #[arg(required = true, trailing_var_arg = true, allow_hyphen_values = true)]
        command: Vec<OsString>,
    },
    /// Print shell commands that point kubectl and helm at the local cluster: eval "$(cargo xtask kubernetes env)".
    Env {
        /// The control plane that was started alone.
        #[arg(long)]
        control_plane_only: bool,
    },
}

/// Runs a subcommand.
pub fn run(arguments: &Arguments) -> Result<()> {
    match &arguments.act {
        Act::Up { nodes, control_plane_only, context } => {
            let access = match context {
                Some(context) => Access::context(context)?,
                None if *control_plane_only => up::control_plane_only()?,
                None => up::whole(*nodes)?,
            };
            println!("Ready. In a shell:\n  {}", access.shell_setup());
            Ok(())
        }
        Act::Prepare => prepare(),
        Act::Down { control_plane_only } => down::down(&layout(*control_plane_only)?),
        Act::Load { archives, context } => {
            let access = existing(context.as_deref())?;
            if archives.is_empty() {
                return load::load_own(&access);
            }
            archives.iter().try_for_each(|archive| load(&access, archive))
        }
        Act::Status => status::print(),
        Act::Within { command } => {
            let (program, arguments) = command.split_first().expect("clap demands one word");
            let error = names()?.seen_by(Command::new(program).args(arguments)).exec();
            Err(error).with_context(|| format!("start {} in a namespace of its own", program.display()))
        }
        Act::Env { control_plane_only } => {
            println!("{}", running(&layout(*control_plane_only)?)?.shell_setup());
            Ok(())
        }
    }
}

/// Returns a cluster with at least one node: that of `context`, or the local one, which is created if needed.
pub fn whole(context: Option<&str>) -> Result<Access> {
    match context {
        Some(context) => Access::context(context),
        None => up::whole(1),
    }
}

/// Returns the cluster of `context`, or the local one, which must exist.
pub fn existing(context: Option<&str>) -> Result<Access> {
    match context {
        Some(context) => Access::context(context),
        None => running(&Layout::new(Shape::Whole)?),
    }
}

/// Returns the path of helm, and installs it if it is missing.
pub fn helm() -> Result<PathBuf> {
    programs::ensure(&[&programs::HELM])?;
    programs::HELM.program("helm")
}

/// Takes the local cluster down.
pub fn down() -> Result<()> {
    down::down(&Layout::new(Shape::Whole)?)
}

/// Returns whether a local cluster with nodes exists.
pub fn is_up() -> Result<bool> {
    Ok(state::State::read(&Layout::new(Shape::Whole)?).is_some())
}

/// Takes a control plane down that was started alone, as the API server's tests do.
pub fn control_plane_down() -> Result<()> {
    down::down(&Layout::new(Shape::ControlPlane)?)
}

/// Returns the address at which the pods of the local cluster reach this machine. Other machines cannot reach it.
pub fn host_address() -> Result<IpAddr> {
    Ok(Layout::new(Shape::Whole)?.node_address(1))
}

/// Returns name resolution for the local cluster, which must exist.
pub fn names() -> Result<Names> {
    let layout = Layout::new(Shape::Whole)?;
    running(&layout)?;
    Names::of(&layout)
}

fn running(layout: &Layout) -> Result<Access> {
    if state::State::read(layout).is_none() {
        bail!("there is no local Kubernetes; `cargo xtask kubernetes up` makes one");
    }
    Access::local(layout)
}

fn layout(control_plane_only: bool) -> Result<Layout> {
    Layout::new(if control_plane_only { Shape::ControlPlane } else { Shape::Whole })
}

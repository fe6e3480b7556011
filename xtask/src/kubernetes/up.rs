//! `up`: brings a cluster to readiness from any state, including the remains of a crash.
//!
//! A compatible cluster is repaired by starting what is not running. One of another variant or version, one from before a
//! reboot, or one that does not come up, is recreated once.

use std::fs;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::access::Access;
use super::layout::{Layout, NODES_MAX, Shape, node_name};
use super::processes::Processes;
use super::programs::{self, Family};
use super::state::{self, State};
use super::variant::Variant;
use super::{certificates, control_plane, down, network, node, policies, smoke, storage};
use crate::packages::{self, Package};
use crate::{program, progress};

/// A node is ready in 5 s on an idle machine.
const NODE_TIMEOUT: Duration = Duration::from_secs(120);

/// A cluster with at least `nodes` nodes.
pub fn whole(nodes: u8) -> Result<Access> {
    if nodes == 0 || nodes > NODES_MAX {
        bail!("--nodes {nodes}: from 1 to {NODES_MAX} are possible on one machine");
    }
    let layout = Layout::of(Shape::Whole, Variant::wanted()?)?;
    announce(&layout, &packages::for_nodes(), &programs::all(layout.variant.kubernetes()))?;
    if !rustix::process::geteuid().is_root() {
        bail!("a Kubernetes with nodes makes bridges, mounts and control groups, which needs root: run this as root");
    }
    prepare()?;
    bring_up(&layout, nodes)
}

/// Gets the packages and programs of a cluster with nodes.
pub fn prepare() -> Result<()> {
    packages::ensure(&packages::for_nodes())?;
    programs::ensure(&programs::all(Variant::wanted()?.kubernetes()))
}

/// etcd and an API server alone: no root, no nodes, ready in seconds.
pub fn control_plane_only() -> Result<Access> {
    let layout = Layout::of(Shape::ControlPlane, Variant::wanted()?)?;
    announce(&layout, packages::CONTROL_PLANE, &[layout.variant.kubernetes()])?;
    prepare_control_plane()?;
    bring_up(&layout, 0)
}

/// Gets the packages and programs of a control plane.
pub fn prepare_control_plane() -> Result<()> {
    packages::ensure(packages::CONTROL_PLANE)?;
    programs::ensure(&[Variant::wanted()?.kubernetes()])
}

/// Prints what will be installed and changed, before doing it.
fn announce(layout: &Layout, packages: &[Package], families: &[&Family]) -> Result<()> {
    let missing_packages: Vec<&str> = packages::missing(packages).iter().map(|package| package.name).collect();
    let missing_programs = programs::missing(families)?;
    let exists = State::read(layout).is_some_and(|state| state.variant == layout.variant);
    if exists && missing_packages.is_empty() && missing_programs.is_empty() {
        return Ok(());
    }
    println!("A local Kubernetes {}. This is what happens on this machine:", layout.variant.kubernetes().version());
    if missing_packages.is_empty() {
        println!("  - Debian packages: all there");
    } else {
        println!("  - installs the Debian packages {} (needs root)", missing_packages.join(", "));
    }
    if missing_programs.is_empty() {
        println!("  - programs: all in the cache");
    }
    for line in programs::describe(&missing_programs) {
        println!("  - {line}");
    }
    match layout.shape {
        Shape::Whole => println!(
            "  - needs root; makes bridges ottla-cniN (in {}), control groups ottla-nodeN, mounts, nftables rules\n    \
             of kube-proxy (Services in {}), switches IP forwarding on; reachable from this machine only\n  \
             - keeps everything in {}; `cargo xtask kubernetes down` undoes it all, packages and cache aside",
            layout.pods(),
            layout.services(),
            layout.run.display()
        ),
        Shape::ControlPlane => println!(
            "  - runs etcd and the API server on loopback, with files in {}; needs no root",
            layout.run.display()
        ),
    }
    Ok(())
}

fn bring_up(layout: &Layout, nodes: u8) -> Result<Access> {
    let _lock = state::lock(layout)?;
    let found = State::read(layout);
    let now = State::now(layout.variant, nodes.max(found.as_ref().map_or(0, |found| found.nodes)))?;
    let is_repairable = found.as_ref().is_some_and(|found| found.fits(&now));
    let leftovers = layout.run.exists() && !is_repairable;
    if leftovers {
        let step = progress::step("remove what an earlier cluster left");
        down::remove(layout)?;
        step.done();
    }
    let nodes = if is_repairable { now.nodes } else { nodes };
    if found.is_some_and(|found| is_repairable && found.nodes < nodes) {
        println!("Images that were loaded before are not on the new nodes: load them again.");
    }
    match start(layout, nodes) {
        Err(error) if is_repairable => {
            eprintln!("  ✗ the cluster that was there does not come up again:\n{error:#}\n    It is made anew.");
            down::remove(layout)?;
            start(layout, nodes)
        }
        result => result,
    }
    .with_context(|| {
        format!(
            "the Kubernetes did not come up; its logs are in {}. `cargo xtask kubernetes down` removes what there is, \
             `cargo xtask kubernetes up` tries again",
            layout.run.join("log").display()
        )
    })
}

fn start(layout: &Layout, nodes: u8) -> Result<Access> {
    fs::create_dir_all(&layout.run).with_context(|| format!("make {}", layout.run.display()))?;
    State::now(layout.variant, nodes)?.write(layout)?;
    let processes = Processes::of(&layout.run);

    let step = progress::step("certificates");
    certificates::ensure(layout, nodes)?;
    step.done();

    if layout.shape == Shape::Whole {
        let step = progress::step("network");
        network::prepare(layout, nodes)?;
        step.done();
    }
    let step = progress::step("control plane");
    control_plane::start(layout, &processes).with_context(|| port_conflict_hint(layout, &processes))?;
    step.done();

    let access = Access::local(layout)?;
    if layout.shape == Shape::ControlPlane {
        return Ok(access);
    }
    network::start(layout, &processes)?;
    if layout.variant.policies {
        policies::enforce(layout, &processes)?;
    }
    for node in 1..=nodes {
        let step = progress::step(node_name(node));
        node::start(layout, &processes, node)?;
        step.done();
    }
    let step = progress::step("volumes");
    wait_for_account(&processes, &access)?;
    storage::start(layout, &processes, &access)?;
    step.done();
    for node in 1..=nodes {
        let step = progress::step(format!("{} is ready", node_name(node)));
        wait_for_node(&processes, &access, node)?;
        step.done();
    }
    let step = progress::step("names and Services");
    wait_for_names(layout, &processes)?;
    step.done();
    let step = progress::step("a pod with a volume and DNS");
    smoke::test(&processes, &access)?;
    step.done();
    Ok(access)
}

/// Pods need the default account of their namespace, which the controller manager makes.
fn wait_for_account(processes: &Processes, access: &Access) -> Result<()> {
    processes.wait("the default service account", &["apiserver", "controller-manager"], NODE_TIMEOUT, || {
        access.ask(&["get", "serviceaccount", "default"]).map(Some)
    })?;
    Ok(())
}

fn wait_for_node(processes: &Processes, access: &Access, node: u8) -> Result<()> {
    let name = node_name(node);
    let kubelet = node::kubelet_name(node);
    let containerd = node::containerd_name(node);
    processes.wait(&format!("{name} to be ready"), &[&kubelet, &containerd, "scheduler"], NODE_TIMEOUT, || {
        let ready =
            access.ask(&["get", "node", &name, "--output=jsonpath={.status.conditions[?(@.type=='Ready')].status}"])?;
        Ok((ready == "True").then_some(()))
    })?;
    program::run(access.kubectl().args([
        "label",
        "node",
        &name,
        "--overwrite",
        &format!("topology.kubernetes.io/zone=zone-{node}"),
    ]))
}

fn wait_for_names(layout: &Layout, processes: &Processes) -> Result<()> {
    let address = network::dns_readiness(layout);
    processes.wait("the cluster's DNS", &["coredns", "kube-proxy", "local-path"], NODE_TIMEOUT, || {
        use std::io::{Read, Write};
        let mut connection = std::net::TcpStream::connect(address)?;
        connection.set_read_timeout(Some(Duration::from_secs(2)))?;
        write!(connection, "GET /ready HTTP/1.0\r\n\r\n")?;
        let mut answer = String::new();
        connection.read_to_string(&mut answer)?;
        Ok(answer.contains(" 200 ").then_some(()))
    })
}

/// Returns a hint for the most common failure: another program listens on one of our ports.
fn port_conflict_hint(layout: &Layout, processes: &Processes) -> String {
    let etcd = ([127, 0, 0, 1], layout.etcd_ports().0).into();
    for (name, address) in [("etcd", etcd), ("apiserver", layout.api_address())] {
        if processes.alive(name).is_none() && std::net::TcpStream::connect(address).is_ok() {
            return format!("{name} cannot listen on {address}: another program does (`ss -ltnp` tells which); end it");
        }
    }
    "start the control plane".to_owned()
}

//! `cargo xtask demo connect`: applies `deploy/examples/connect`, which copies one database into another. While rows are
//! written, it kills the worker and a broker, and restarts the database. The tables must end identical.
//!
//! Pods of the local cluster cannot reach the internet, so [`plugins`] serves the jars. [`databases`] writes and compares.

mod databases;
mod plugins;

use std::time::Instant;

use anyhow::{Context, Result};
use serde_json::Value;

use super::cluster::{Cluster, End, NAMESPACE};
use crate::{images, kubernetes, place, progress};

const EXAMPLE: &str = "deploy/examples/connect";
/// The objects of the example that the demo names.
const KAFKA: &str = "changes";
const CONNECT: &str = "debezium";
const CONNECTORS: [&str; 2] = ["kafkaconnector/shop-source", "kafkaconnector/copy-sink"];

/// Prepares everything and runs the demo. Returns its result in one line.
pub fn run() -> Result<String> {
    let access = kubernetes::whole(None)?;
    let cluster = Cluster::new(access.clone(), KAFKA);
    let ours = [images::broker()?, images::operator()?, images::connect()?];
    let database = &declared(&cluster, "database-copy.yaml", "StatefulSet")?["spec"]["template"]["spec"];
    let postgres = images::postgres(database["containers"][0]["image"].as_str().context("find the database's image")?)?;
    let step = progress::step("load the images");
    for archive in ours.iter().map(|image| &image.archive).chain([&postgres]) {
        kubernetes::load(&access, archive)?;
    }
    step.done();
    let step = progress::step("install the operator with helm");
    cluster.install(&images::Repository::local(), &ours)?;
    step.done();
    let wanted = &declared(&cluster, "kafka-connect.yaml", "KafkaConnect")?["spec"]["build"]["plugins"];
    let mirror = plugins::Mirror::start(&ours[2].binaries[0].path, wanted)?;

    create(&cluster, &mirror)?;
    let began = Instant::now();
    databases::writing(&cluster, || disrupt(&cluster))?;
    let seconds = began.elapsed().as_secs();
    await_connectors(&cluster)?;
    let rows = databases::compare(&cluster)?;
    Ok(format!("identical tables of {rows} rows after {seconds} s of writes and 3 faults"))
}

/// Prints how to look at the example, which is still running.
pub fn print_next_steps() -> Result<()> {
    println!(
        "\nThe example goes on running, but a new worker pod cannot download its plugins without this demo. Look at it:\n  \
           {}\n  \
           kubectl -n {NAMESPACE} get kafka,kafkaconnect,kafkaconnector,pods\n  \
           kubectl -n {NAMESPACE} exec -it shop-0 -- psql shop\n  \
           kubectl -n {NAMESPACE} exec -it copy-0 -- psql copy\n\
         Take everything down:\n  \
           cargo xtask kubernetes down",
        kubernetes::existing(None)?.shell_setup()
    );
    Ok(())
}

fn path(file: &str) -> String {
    place::checkout().join(EXAMPLE).join(file).display().to_string()
}

/// Returns the object of this kind in a file of the example.
fn declared(cluster: &Cluster, file: &str, kind: &str) -> Result<Value> {
    let printed =
        cluster.ask(&["patch", "--local", "--type=merge", "--patch={}", "--output=json", "-f", &path(file)])?;
    let mut objects = serde_json::Deserializer::from_str(&printed).into_iter::<Value>().flatten();
    objects.find(|object| object["kind"] == kind).with_context(|| format!("find a {kind} in {EXAMPLE}/{file}"))
}

/// Applies the example afresh, and waits until the first rows are copied.
fn create(cluster: &Cluster, mirror: &plugins::Mirror) -> Result<()> {
    if !cluster.ask(&["get", "--ignore-not-found", "--output=name", "-f", &path("")])?.is_empty() {
        let step = progress::step("remove the example of an earlier demonstration");
        cluster.ask(&["delete", "--ignore-not-found", "--cascade=foreground", "--timeout=180s", "-f", &path("")])?;
        // The resources are gone before their pods are, and their claims stay.
        let selector = format!("--selector=strimzi.io/cluster in ({KAFKA}, {CONNECT})");
        cluster.ask(&["delete", "--ignore-not-found", "--timeout=180s", "pod,pvc", &selector])?;
        step.done();
    }
    let step = progress::step(format!("kubectl apply -f {EXAMPLE}"));
    cluster.ask(&["apply", "-f", &path("")])?;
    cluster.ask(&["patch", "kafkaconnect", CONNECT, "--type=json", "--patch", &mirror.patch])?;
    cluster.wait_ready(&format!("kafka/{KAFKA}"))?;
    step.done_with("three brokers are ready");
    let step = progress::step("the worker downloads its plugins and starts");
    cluster.wait_ready(&format!("kafkaconnect/{CONNECT}"))?;
    step.done();
    await_connectors(cluster)?;
    let step = progress::step("the first rows are copied");
    let last = databases::await_orders(cluster, 0)?;
    step.done_with(&format!("{last} orders"));
    Ok(())
}

fn await_connectors(cluster: &Cluster) -> Result<()> {
    let step = progress::step("both connectors are ready");
    CONNECTORS.iter().try_for_each(|connector| cluster.wait_ready(connector))?;
    step.done();
    Ok(())
}

/// Ends one pod after another, and waits each time until new orders are copied again.
fn disrupt(cluster: &Cluster) -> Result<()> {
    let await_new_orders = || {
        let step = progress::step("new orders reach the copy");
        databases::await_orders(cluster, 100).map(|last| step.done_with(&format!("up to order {last}")))
    };
    await_new_orders()?;
    // Without a stored position, Debezium takes a second snapshot, which lacks the deletions since the first.
    let step = progress::step("the worker stores its position");
    databases::await_stored_position(cluster)?;
    step.done();
    for (what, pod, end) in [
        ("kill the worker", format!("{CONNECT}-connect-0"), End::Kill),
        ("kill a broker", cluster.broker_pod()?, End::Kill),
        // Its successor must not open the volume while the server still runs.
        ("restart the database", "shop-0".to_owned(), End::Stop),
    ] {
        let step = progress::step(what);
        cluster.replace_pod(&pod, end)?;
        step.done_with(&format!("another {pod} is ready"));
        await_new_orders()?;
    }
    Ok(())
}

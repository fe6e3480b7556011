//! A Maven mirror for the pods. This machine resolves the example's plugins once, and serves its local repository on the
//! cluster's bridge.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::process::Process;
use ottla_harness::{cache, ports};
use serde_json::{Value, json};

use crate::{kubernetes, program, progress};

/// The server, which runs until this is dropped.
pub struct Mirror {
    /// The JSON patch that makes the KafkaConnect use it.
    pub patch: String,
    _server: Process,
}

impl Mirror {
    /// Resolves `plugins`, the list of `spec.build.plugins`, with the binary `connect`, and starts the server.
    pub fn start(connect: &Path, plugins: &Value) -> Result<Self> {
        let step = progress::step("download Debezium, and serve it to the pods");
        let folder = cache::folder("demo-plugins")?;
        let _lock = cache::fill(&folder)?;
        // The pods' own version of Maven, because another version may need other files.
        let home = program::output(Command::new(connect).arg("install"))?;
        let mut fetch = Command::new(connect);
        fetch.args(["plugins", "fetch", "--home", home.trim(), "--directory", "plugins", "--cache", "."]);
        program::run(fetch.env("OTTLA_PLUGINS", plugins.to_string()).current_dir(&folder))?;
        // Otherwise a later run with another Maven would skip the plugins as complete.
        fs::remove_dir_all(folder.join("plugins")).context("remove the downloaded plugins")?;

        let host = kubernetes::host_address()?;
        let [port] = ports::free_on(&host.to_string())?;
        let address = SocketAddr::new(host, port);
        let mut httpd = Command::new("busybox");
        httpd.args(["httpd", "-f", "-p", &address.to_string(), "-h"]).arg(folder.join("maven"));
        let server = Process::start("the Maven mirror", &mut httpd, &folder.join("httpd.log"))?;
        let url = format!("http://{address}");
        step.done_with(&url);
        Ok(Self { patch: patch(plugins, &url).to_string(), _server: server })
    }
}

/// Returns the JSON patch that gives every artifact the mirror at `url`.
fn patch(plugins: &Value, url: &str) -> Value {
    let count = |list: &Value| list.as_array().map_or(0, Vec::len);
    let paths = (0..count(plugins)).flat_map(|plugin| {
        (0..count(&plugins[plugin]["artifacts"]))
            .map(move |artifact| format!("/spec/build/plugins/{plugin}/artifacts/{artifact}/mirrors"))
    });
    paths.map(|path| json!({"op": "add", "path": path, "value": [{"url": url}]})).collect()
}

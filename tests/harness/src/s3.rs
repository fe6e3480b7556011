//! A real S3 server, SeaweedFS, which checks the signatures of requests.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::process::Process;
use crate::{cache, http, ports};

const VERSION: &str = "4.18";
const START_MAX: Duration = Duration::from_secs(120);

/// The name of the server's bucket.
pub const BUCKET: &str = "records";
/// The id of its access key.
pub const KEY_ID: &str = "ottla";
/// The secret of that key.
pub const SECRET: &str = "not-a-secret";

/// A running server. It ends when it is dropped.
#[derive(Debug)]
pub struct S3Server {
    /// Its S3 port on 127.0.0.1.
    pub port: u16,
    /// The address of its filer, which serves the objects as files below `/buckets`, without signatures.
    pub filer: String,
    /// The process.
    pub process: Process,
}

/// Returns the program that `OTTLA_WEED` names, or else installs it from conda-forge on first use.
///
/// # Errors
/// When it cannot be installed.
pub fn install() -> Result<PathBuf> {
    if let Some(program) = std::env::var_os("OTTLA_WEED") {
        return Ok(program.into());
    }
    let folder = cache::folder("programs")?.join(format!("seaweedfs-{}", VERSION.replace('.', "-")));
    let folder = cache::made_from(folder, VERSION.as_bytes(), |folder| {
        let output = crate::conda::install(folder, &["seaweedfs"], VERSION).output();
        let output = output.context("run micromamba; install it, or set OTTLA_WEED to SeaweedFS's program `weed`")?;
        ensure!(output.status.success(), "install SeaweedFS: {}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    })?;
    Ok(folder.join("bin/weed"))
}

impl S3Server {
    /// Starts a server with an empty bucket.
    ///
    /// # Errors
    /// When it does not start; with the end of its log.
    pub fn start(folder: &Path) -> Result<S3Server> {
        fs::create_dir_all(folder)?;
        let credentials = format!(r#"[{{"accessKey":"{KEY_ID}","secretKey":"{SECRET}"}}]"#);
        let identity = format!(r#"{{"name":"ottla","credentials":{credentials},"actions":["Read","Write","List"]}}"#);
        fs::write(folder.join("s3.json"), format!(r#"{{"identities":[{identity}]}}"#))?;
        let mut command = Command::new(install()?);
        command.current_dir(folder).args([
            "server",
            "-dir=.",
            "-ip=127.0.0.1",
            "-ip.bind=127.0.0.1",
            "-master.telemetry=false",
        ]);
        command.args([
            "-s3",
            "-s3.config=s3.json",
            "-s3.port.iceberg=0",
            "-s3.localSocket=s3.sock",
            "-filer.localSocket=filer.sock",
        ]);
        command.args(["-master.raftHashicorp", "-volume.max=50", "-volume.minFreeSpace=0"]);
        let ports: [u16; 8] = ports::free()?;
        for (part, pair) in ["s3", "filer", "master", "volume"].into_iter().zip(ports.chunks(2)) {
            command.args([format!("-{part}.port={}", pair[0]), format!("-{part}.port.grpc={}", pair[1])]);
        }
        let mut process = Process::start("weed", &mut command, &folder.join("weed.log"))?;
        process.wait_for_port(ports[0], START_MAX)?;
        // A bucket is a folder of the filer, and exists once it has a file.
        let (filer, path, deadline) =
            (format!("127.0.0.1:{}", ports[2]), format!("/buckets/{BUCKET}/first"), Instant::now() + START_MAX);
        while !matches!(http::call(&filer, "PUT", &path, "1", START_MAX), Ok((200..300, _))) {
            ensure!(Instant::now() < deadline, "create a bucket: {}", process.last_lines());
            std::thread::sleep(Duration::from_millis(100));
        }
        Ok(S3Server { port: ports[0], filer, process })
    }
}

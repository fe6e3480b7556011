//! Creates the class data sharing archive, from which a JVM maps classes that are already parsed and verified.
//!
//! A worker loads most of its classes only after it has reached a broker, so the list comes from a real run. The JVM
//! ignores an archive that was made by another JVM, or for other jars.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};

use crate::distribution::{self, CLASS_ARCHIVE, Libraries};
use crate::launch::{self, DEFAULT_LOGGING, MAIN_CLASS};

/// The longest start of a worker, on a machine that is also compiling.
const START_MAX: Duration = Duration::from_secs(300);

/// Writes the archive into the distribution `home`, unless it has a usable one. `bootstrap` is a disposable broker.
///
/// # Errors
/// When Java fails, or the worker does not become healthy.
pub fn archive_classes(home: &Path, bootstrap: &str) -> Result<()> {
    let home = &std::path::absolute(home)?;
    let _lock = distribution::lock(home)?;
    let class_path = launch::class_path(home, &Libraries::read(home)?.own)?;
    let java = |archive: &Path| {
        let mut java = Command::new(launch::java());
        java.arg("-cp").arg(&class_path).arg(format!("-XX:SharedArchiveFile={}", archive.display()));
        java
    };
    let archive = home.join(CLASS_ARCHIVE);
    if archive.exists() && java(&archive).args(["-Xshare:on", "-version"]).output().is_ok_and(|it| it.status.success())
    {
        return Ok(());
    }
    let scratch = tempfile::tempdir_in(home).with_context(|| format!("write to {}", home.display()))?;
    let file = |name: &str| scratch.path().join(name);
    let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
    fs::write(file("worker.properties"), render_properties(bootstrap, address))?;
    fs::write(file("log4j2.properties"), DEFAULT_LOGGING)?;
    let log = File::create(file("log"))?;
    let mut worker = Command::new(launch::java())
        .args(["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp"])
        .arg(&class_path)
        .arg(format!("-XX:DumpLoadedClassList={}", file("classes.txt").display()))
        .arg(format!("-Dlog4j2.configurationFile={}", file("log4j2.properties").display()))
        .arg(MAIN_CLASS)
        .arg(file("worker.properties"))
        .stdin(Stdio::null())
        .stdout(log.try_clone()?)
        .stderr(log)
        .spawn()
        .context(launch::NO_JAVA)?;
    let healthy = await_health(&mut worker, address);
    worker.kill().and_then(|()| worker.wait())?;
    healthy.with_context(|| {
        let log = fs::read_to_string(file("log")).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        format!("the worker's log ends with:\n{}\n", lines[lines.len().saturating_sub(30)..].join("\n"))
    })?;

    // The kill may have cut the last line.
    let classes = fs::read_to_string(file("classes.txt"))?;
    fs::write(file("classes.txt"), classes.rsplit_once('\n').map_or("", |(complete, _)| complete))?;
    let list = format!("-XX:SharedClassListFile={}", file("classes.txt").display());
    let dump = java(&file(CLASS_ARCHIVE)).args(["-Xshare:dump", "-Xlog:cds*=error", &list]).output()?;
    ensure!(dump.status.success(), "java -Xshare:dump failed: {}", String::from_utf8_lossy(&dump.stdout));
    Ok(fs::rename(file(CLASS_ARCHIVE), archive)?)
}

fn render_properties(bootstrap: &str, address: SocketAddr) -> String {
    let topic = |kind| format!("{kind}.storage.topic=ottla-training-{kind}\n{kind}.storage.replication.factor=-1\n");
    format!(
        "bootstrap.servers={bootstrap}\ngroup.id=ottla-training\nlisteners=http://{address}\n\
         key.converter=org.apache.kafka.connect.json.JsonConverter\n\
         value.converter=org.apache.kafka.connect.json.JsonConverter\n\
         plugin.discovery=service_load\noffset.storage.partitions=1\nstatus.storage.partitions=1\n{}",
        ["config", "offset", "status"].map(topic).concat()
    )
}

fn await_health(worker: &mut Child, address: SocketAddr) -> Result<()> {
    let is_healthy = || {
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(Duration::from_secs(15)))?;
        stream.write_all(b"GET /health HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")?;
        let mut status = [0; 12];
        stream.read_exact(&mut status).map(|()| status.ends_with(b" 200"))
    };
    let began = Instant::now();
    while !is_healthy().unwrap_or(false) {
        if let Some(status) = worker.try_wait()? {
            bail!("the worker ended ({status})");
        }
        ensure!(began.elapsed() < START_MAX, "the worker was not healthy after {} s", START_MAX.as_secs());
        std::thread::sleep(Duration::from_millis(200));
    }
    Ok(())
}

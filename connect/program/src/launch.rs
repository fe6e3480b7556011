//! `run`: prepares the files of a Java worker, and replaces this process with its JVM.
//!
//! It takes the place of Strimzi's `kafka_connect_run.sh` and reads the same variables and files, so the operator renders
//! one kind of pod for our image and for images that users built on Strimzi's.

mod host;
mod jvm;
mod plugin_path;
mod replicas;
pub(crate) mod standalone;

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ffi::OsString;
use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use ottla_logging::termination;
use ottla_worker::REPLICAS_VARIABLE;

use self::jvm::{Environment, Heap};
use crate::distribution::{self, CLASS_ARCHIVE, Libraries};
use crate::stdin;

pub(crate) const MAIN_CLASS: &str = "org.apache.kafka.connect.cli.ConnectDistributed";
pub(crate) const DEFAULT_LOGGING: &str = include_str!("../java/log4j2.properties");
pub(crate) const NO_JAVA: &str = "cannot run java. Install Java 17 or later, or set JAVA_HOME";

/// The port of remote JMX in Strimzi's pods.
const JMX_PORT: u16 = 9999;

#[derive(Debug, Default, clap::Args)]
pub(crate) struct Arguments {
    /// The worker's properties [default: HOME/custom-config/kafka-connect.properties]
    file: Option<PathBuf>,
    /// The directory that `install` filled. Its folder plugins is added to plugin.path
    #[arg(long, env = "KAFKA_HOME", default_value = "/opt/kafka")]
    home: PathBuf,
    /// The Log4j 2 configuration [default: log4j2.properties next to FILE, or else level INFO]
    #[arg(long, value_name = "FILE")]
    log_config: Option<PathBuf>,
    /// Serve metrics with these JMX exporter rules [default: metrics-config.json next to FILE, if
    /// KAFKA_CONNECT_JMX_EXPORTER_ENABLED is true]
    #[arg(long, value_name = "FILE")]
    metrics_config: Option<PathBuf>,
    /// The address of the JMX exporter
    #[arg(long, value_name = "[HOST:]PORT", default_value = "9404")]
    metrics: String,
    /// A directory for this worker's temporary files [default: in the system's temporary directory]
    #[arg(long, value_name = "DIRECTORY")]
    scratch: Option<PathBuf>,
    /// Stop when standard input is closed
    #[arg(long)]
    stop_with_stdin: bool,
}

/// The paths and variables of one start.
struct Launch<'a> {
    arguments: &'a Arguments,
    environment: Environment,
    home: PathBuf,
    file: PathBuf,
    scratch: PathBuf,
}

/// Starts the worker. Returns only if that fails.
pub(crate) fn run(arguments: &Arguments) -> Result<Infallible> {
    let home = std::path::absolute(&arguments.home)?;
    let file = arguments.file.clone().unwrap_or_else(|| home.join("custom-config/kafka-connect.properties"));
    let file = std::path::absolute(file)?;
    let scratch = create_scratch(arguments.scratch.as_deref(), &file)?;
    let failed = || format!("read the worker's properties in {}", file.display());
    let mut text = read_for_java(&file).with_context(failed)?;
    let replicas = replicas::settle(&mut text, std::env::var_os(REPLICAS_VARIABLE).is_some(), || {
        ottla_worker::find_replication_factor(&file)
    });
    let launch = Launch { arguments, environment: Environment::current(), home, file: file.clone(), scratch };
    let mut java = launch.command(MAIN_CLASS, text)?;
    java.envs(replicas.map(|replicas| (REPLICAS_VARIABLE, replicas.to_string())));
    if arguments.stop_with_stdin {
        stdin::stop_at_end()?;
    }
    if let Err(error) = ottla_worker::apply_start_list(&file) {
        eprintln!("warning: connectors that were deleted or stopped while no worker ran may run briefly: {error:#}");
    }
    Err(java.exec()).context(NO_JAVA)
}

/// Returns the JVM in `JAVA_HOME`, or else the one on the path.
pub(crate) fn java() -> PathBuf {
    let home = std::env::var_os("JAVA_HOME").filter(|home| !home.is_empty());
    home.map_or_else(|| "java".into(), |home| Path::new(&home).join("bin/java"))
}

/// Joins `jars` into a class path. If `home` is the working directory, as in the image, the paths are relative: the class
/// archive records them, and the image is assembled in another directory than it runs in.
pub(crate) fn class_path(home: &Path, jars: &[PathBuf]) -> Result<OsString> {
    let is_at_home = std::env::current_dir().is_ok_and(|current| current == home);
    let paths = jars.iter().map(|jar| jar.strip_prefix(home).ok().filter(|_| is_at_home).unwrap_or(jar));
    std::env::join_paths(paths).context("the path of a jar must not contain a colon")
}

impl Launch<'_> {
    fn command(&self, main_class: &str, properties: Vec<u8>) -> Result<Command> {
        let Libraries { own, mut added } = Libraries::read(&self.home)?;
        for entry in self.environment.get("CLASSPATH").into_iter().flat_map(std::env::split_paths) {
            match entry.parent().filter(|_| entry.ends_with("*")) {
                Some(folder) => added.extend(distribution::jars(folder).unwrap_or_default()),
                None => added.extend(Some(entry).filter(|entry| entry.exists())),
            }
        }
        let properties = self.write_properties(properties, &added)?;
        let heap = Heap::decide(&self.environment, ottla_cgroup::memory_limit())?;
        let mut java = Command::new(java());
        java.arg(format!("-Djava.io.tmpdir={}", self.scratch.display()));
        let archive = self.home.join(CLASS_ARCHIVE);
        if archive.exists() {
            java.arg(format!("-XX:SharedArchiveFile={}", archive.display()));
        }
        if let Some(file) = termination::file() {
            // The JVM runs this in a shell before it exits. Variables spare us the quoting.
            java.arg(r#"-XX:OnOutOfMemoryError=echo "$OTTLA_OUT_OF_MEMORY" > "$OTTLA_TERMINATION_LOG""#);
            java.env("OTTLA_OUT_OF_MEMORY", heap.exhausted()).env("OTTLA_TERMINATION_LOG", file);
        }
        java.args(self.logging()?).args(self.metrics()?).args(self.remote_jmx()?);
        java.args(jvm::options(&self.environment, &heap));
        // The distribution's jars come first, because the class archive is valid only for that prefix.
        java.arg("-cp").arg(class_path(&self.home, &[own, added].concat())?).arg(main_class).arg(properties);
        // glibc would otherwise keep up to eight arenas for each of the node's cores.
        for (name, value) in [("ADVERTISED_HOSTNAME", host::Names::read().advertised), ("MALLOC_ARENA_MAX", "2".into())]
        {
            if self.environment.get(name).is_none() {
                java.env(name, value);
            }
        }
        Ok(java)
    }

    /// Copies the worker's properties, followed by the settings for plugins. In such a file, the last value of a key wins.
    fn write_properties(&self, mut text: Vec<u8>, added_jars: &[PathBuf]) -> Result<PathBuf> {
        let failed = || format!("read the worker's properties in {}", self.file.display());
        let properties: BTreeMap<_, _> = java_properties::read(&text[..]).with_context(failed)?.into_iter().collect();
        text.extend(b"\n\n");
        for (key, value) in plugin_path::decide(&properties, &self.home.join("plugins"), added_jars) {
            let escaped = value.encode_utf16().map(|unit| match u8::try_from(unit) {
                Ok(byte) if byte.is_ascii_graphic() && byte != b'\\' => char::from(byte).to_string(),
                _ => format!("\\u{unit:04x}"),
            });
            writeln!(text, "{key}={}", escaped.collect::<String>())?;
        }
        self.write("worker.properties", &text)
    }

    fn logging(&self) -> Result<Option<String>> {
        let beside = self.file.with_file_name("log4j2.properties");
        let file = match &self.arguments.log_config {
            Some(file) => file.clone(),
            None if self.environment.get("KAFKA_LOG4J_OPTS").is_some() => return Ok(None),
            None if beside.exists() => beside,
            None => self.write("log4j2.properties", DEFAULT_LOGGING.as_bytes())?,
        };
        // Log4j would only print a warning, and then log nothing but errors.
        ensure!(file.is_file(), "--log-config: {} does not exist", file.display());
        Ok(Some(format!("-Dlog4j2.configurationFile={}", file.display())))
    }

    fn metrics(&self) -> Result<Option<String>> {
        let switches = ["KAFKA_CONNECT_JMX_EXPORTER_ENABLED", "KAFKA_CONNECT_METRICS_ENABLED"];
        let rules = match &self.arguments.metrics_config {
            Some(rules) => rules.clone(),
            None if switches.iter().any(|name| self.environment.is_true(name)) => {
                self.file.with_file_name("metrics-config.json")
            }
            None => return Ok(None),
        };
        ensure!(rules.is_file(), "metrics are enabled, but the JMX exporter's rules {} do not exist", rules.display());
        let agent =
            distribution::jars(&self.home.join("agents"))?.pop().context("the JMX exporter is not installed")?;
        Ok(Some(format!("-javaagent:{}={}:{}", agent.display(), self.arguments.metrics, rules.display())))
    }

    fn remote_jmx(&self) -> Result<Vec<String>> {
        if !self.environment.is_true("STRIMZI_JMX_ENABLED") {
            return Ok(Vec::new());
        }
        let user = self.environment.get("STRIMZI_JMX_USERNAME");
        let mut settings = vec![
            format!("port={JMX_PORT}"),
            format!("rmi.port={JMX_PORT}"),
            "ssl=false".to_owned(),
            format!("authenticate={}", user.is_some()),
        ];
        if let Some(user) = user {
            let password = self.environment.get("STRIMZI_JMX_PASSWORD");
            let password = password.context("STRIMZI_JMX_PASSWORD: must be set together with STRIMZI_JMX_USERNAME")?;
            for (kind, value) in [("access", "readonly"), ("password", password)] {
                let file = self.write(&format!("jmx.{kind}"), format!("{user} {value}\n").as_bytes())?;
                settings.push(format!("{kind}.file={}", file.display()));
            }
        }
        let address = host::Names::read().address.map(|address| format!("-Djava.rmi.server.hostname={address}"));
        Ok(settings.iter().map(|setting| format!("-Dcom.sun.management.jmxremote.{setting}")).chain(address).collect())
    }

    /// Writes a temporary file that only this user can read.
    fn write(&self, name: &str, content: &[u8]) -> Result<PathBuf> {
        let path = self.scratch.join(name);
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
        file.and_then(|mut file| file.write_all(content)).with_context(|| format!("write {}", path.display()))?;
        Ok(path)
    }
}

/// Creates an empty folder in `parent`, named after the worker's `file`. It removes the native libraries that compression
/// codecs unpacked before a crash, which would fill a pod's small `/tmp` after a few restarts.
fn create_scratch(parent: Option<&Path>, file: &Path) -> Result<PathBuf> {
    let parent = std::path::absolute(parent.map_or_else(std::env::temp_dir, Path::to_owned))?;
    let user = rustix::process::geteuid().as_raw();
    let name = ottla_plugins::sha256(file.as_os_str().as_encoded_bytes());
    let scratch = parent.join(format!("ottla-connect-{user}-{name:.12}"));
    let create = || {
        fs::create_dir_all(&parent)?;
        if fs::symlink_metadata(&scratch).is_ok_and(|found| found.uid() != user) {
            return Err(ErrorKind::PermissionDenied.into());
        }
        fs::remove_dir_all(&scratch).or_else(|error| if scratch.exists() { Err(error) } else { Ok(()) })?;
        DirBuilder::new().mode(0o700).create(&scratch)
    };
    create()
        .with_context(|| format!("cannot create {}. Mount a writable /tmp, or pass --scratch", scratch.display()))?;
    Ok(scratch)
}

fn read_for_java(file: &Path) -> std::io::Result<Vec<u8>> {
    for_java(fs::read(file)?)
}

/// Returns the bytes of a properties file. Java knows no byte order marks, so a file that has one is converted.
fn for_java(bytes: Vec<u8>) -> std::io::Result<Vec<u8>> {
    if ottla_text::unmarked(&bytes)? == bytes {
        return Ok(bytes);
    }
    Ok(ottla_text::properties_in_ascii(&ottla_text::decode(&bytes)?).into_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_properties_with_a_mark_are_converted() {
        assert_eq!(for_java("\u{feff}a=é".into()).unwrap(), br"a=\u00e9");
        assert_eq!(for_java("a=é".into()).unwrap(), "a=é".as_bytes());
    }
}

//! Java for tests: class paths from Maven, and our test programs compiled from source.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::apache_kafka::{CLUSTER_ID, Setup, render_properties};
use crate::{cache, ports};

/// The file, in a folder of jars, with their classes already parsed and verified (class data sharing).
const ARCHIVE: &str = "classes.jsa";

/// Tunes a JVM for a run of a few seconds: it compiles quickly rather than well, and starts no threads for collecting garbage.
pub const SHORT_RUN: [&str; 2] = ["-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"];

/// The sets of jars that tests use, each a POM in `tests/harness/java/`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Jars {
    /// Apache Kafka 4.4.0: broker, storage tool, clients.
    Kafka,
    /// Kafka's command-line tools, and a whole Kafka, of 4.3.1: newer tools are not published.
    Tools,
    /// Apache Kafka 4.2.2.
    Kafka4_2,
    /// Apache Kafka 4.1.2.
    Kafka4_1,
    /// Apache Kafka 4.0.2.
    Kafka4_0,
    /// Apache Kafka 3.9.2.
    Kafka3_9,
    /// Apache Kafka 2.8.2, with ZooKeeper.
    Kafka2_8,
    /// The token validators of Apache Kafka and of Strimzi.
    OAuth,
    /// The archive of the Keycloak server.
    Keycloak,
    /// Kafka Streams 4.4.0.
    Streams,
    /// Kafka Streams with the programs of its system tests.
    StreamsSmoke,
    /// Apache Flink with its Kafka connector.
    Flink,
    /// The Kafka connector of Apache Spark.
    Spark,
    /// The Verifiable and Mock connectors of Kafka's own system tests.
    ConnectTestPlugins,
    /// MirrorMaker's classes that read its checkpoints and offset syncs.
    Mirror,
    /// The plugin archives of Debezium's PostgreSQL source and JDBC sink.
    Debezium,
    /// The sink connector of Apache Iceberg, with support for local Parquet files.
    Iceberg,
    /// Apache Kafka with the JMX exporter.
    JmxExporter,
    /// Apache Kafka with Strimzi's metrics reporter.
    MetricsReporter,
    /// Apache Kafka 4.3.1 with Aiven's plug-in for tiered storage.
    TieredPlugin,
    /// The Java libraries of Apache Avro and of Protocol Buffers.
    Formats,
}

impl Jars {
    fn name(self) -> &'static str {
        match self {
            Jars::Kafka => "kafka",
            Jars::Tools => "tools",
            Jars::Kafka4_2 => "kafka-4-2",
            Jars::Kafka4_1 => "kafka-4-1",
            Jars::Kafka4_0 => "kafka-4-0",
            Jars::Kafka3_9 => "kafka-3-9",
            Jars::Kafka2_8 => "kafka-2-8",
            Jars::OAuth => "oauth",
            Jars::Keycloak => "keycloak",
            Jars::Streams => "streams",
            Jars::StreamsSmoke => "streams-smoke",
            Jars::Flink => "flink",
            Jars::Spark => "spark",
            Jars::ConnectTestPlugins => "connect-test-plugins",
            Jars::Mirror => "mirror",
            Jars::Formats => "formats",
            Jars::TieredPlugin => "tiered-plugin",
            Jars::Debezium => "debezium",
            Jars::Iceberg => "iceberg",
            Jars::JmxExporter => "jmx-exporter",
            Jars::MetricsReporter => "metrics-reporter",
        }
    }

    /// The class path (`folder/*`), fetched by Maven on first use.
    ///
    /// # Errors
    /// When Maven is missing or cannot fetch a jar.
    pub fn class_path(self) -> Result<String> {
        Ok(format!("{}/*", self.folder()?.display()))
    }

    /// Returns the folder of the files, which Maven fetches on first use.
    ///
    /// # Errors
    /// When Maven is missing or cannot fetch a file.
    pub fn folder(self) -> Result<PathBuf> {
        let pom = self.pom();
        let wanted = std::fs::read(&pom).with_context(|| format!("read {}", pom.display()))?;
        cache::made_from(cache::folder("java")?.join(self.name()), &wanted, |folder| {
            let options = format!("{} {}", SHORT_RUN.join(" "), std::env::var("MAVEN_OPTS").unwrap_or_default());
            let output = Command::new("mvn")
                .env("MAVEN_OPTS", options)
                .args(["-B", "-q", "-f"])
                .arg(&pom)
                .arg("org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies")
                .arg(format!("-DoutputDirectory={}", folder.display()))
                .arg("-DincludeScope=runtime")
                .output()
                .context("run mvn; install it with: apt-get install maven")?;
            if !output.status.success() {
                bail!(
                    "mvn could not fetch the jars of {}:\n{}",
                    pom.display(),
                    String::from_utf8_lossy(&output.stdout)
                );
            }
            Ok(())
        })
    }

    fn pom(self) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("java").join(format!("{}.xml", self.name()))
    }
}

/// A `java` command with the class path and logging turned down to warnings, ready for a main class or a source file.
///
/// # Errors
/// When the jars cannot be downloaded.
pub fn java(jars: Jars) -> Result<Command> {
    let mut command = Command::new("java");
    command.args(SHORT_RUN).arg("-Dorg.slf4j.simpleLogger.defaultLogLevel=warn").args(["-cp", &jars.class_path()?]);
    let archive = jars.folder()?.join(ARCHIVE);
    if archive.exists() {
        // The JVM ignores an archive that does not fit, and must not say so in the output that tests read.
        command.arg(format!("-XX:SharedArchiveFile={}", archive.display())).arg("-Xlog:cds*=off");
    }
    Ok(command)
}

/// Archives the classes that a node and its clients load, unless a usable archive exists. This halves the CPU time of later
/// short runs of [`java`]. `jars` must contain a whole Kafka.
///
/// # Errors
/// When the jars cannot be downloaded, or Java fails. The error includes its output.
pub fn archive_classes(jars: Jars) -> Result<()> {
    let archive = jars.folder()?.join(ARCHIVE);
    let _filling = cache::fill(&archive)?;
    if archive.exists() {
        // An archive fits only the JVM that wrote it.
        if run(java(jars)?.args(["-Xshare:on", "-version"])).is_ok() {
            return Ok(());
        }
        std::fs::remove_file(&archive).with_context(|| format!("remove {}", archive.display()))?;
    }
    let folder = tempfile::tempdir_in(jars.folder()?).context("create a folder for the training run")?;
    let [broker, controller] = ports::free()?;
    let properties = ["offsets.topic.num.partitions=1", "group.initial.rebalance.delay.ms=0"].map(str::to_owned);
    let setup = Setup { properties: properties.into(), ..Setup::default() };
    let properties = render_properties(broker, controller, &folder.path().join("data"), &setup);
    std::fs::write(folder.path().join("server.properties"), properties).context("write server.properties")?;

    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("java/Training.java");
    let mut training = compiled(jars, &[source], "Training")?;
    training.args(["server.properties", CLUSTER_ID, &format!("127.0.0.1:{broker}")]);
    run(training.env("JAVA_TOOL_OPTIONS", "-XX:DumpLoadedClassList=classes.txt").current_dir(&folder))?;
    let dump = ["-Xshare:dump", "-XX:SharedClassListFile=classes.txt", "-XX:SharedArchiveFile=new.jsa"];
    run(java(jars)?.args(dump).current_dir(&folder))?;
    std::fs::rename(folder.path().join("new.jsa"), &archive).with_context(|| format!("create {}", archive.display()))
}

fn run(command: &mut Command) -> Result<()> {
    let output = command.output().context("run java; install it with: apt-get install default-jdk-headless")?;
    if !output.status.success() {
        let text = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes)).concat();
        bail!("{command:?} ended with {}:\n{text}", output.status);
    }
    Ok(())
}

/// Compiles our sources into a cache folder named after their content. Returns a `java` command for `main`, with them
/// and the jars on its class path.
///
/// # Errors
/// When javac is missing or fails. The error includes its output.
pub fn compiled(jars: Jars, sources: &[PathBuf], main: &str) -> Result<Command> {
    use std::hash::{DefaultHasher, Hash, Hasher};

    let class_path = jars.class_path()?;
    let mut hasher = DefaultHasher::new();
    class_path.hash(&mut hasher);
    for source in sources.iter().chain([&jars.pom()]) {
        std::fs::read(source).with_context(|| format!("read {}", source.display()))?.hash(&mut hasher);
    }
    let classes = cache::folder("java")?.join(format!("classes-{main}-{:016x}", hasher.finish()));
    let _filling = cache::fill(&classes)?;
    let complete = classes.join("complete");
    if !complete.exists() {
        let output = Command::new("javac")
            .args(SHORT_RUN.map(|option| format!("-J{option}")))
            // The classes then run on every supported JVM, whichever JDK has filled the cache.
            .args(["-source", "17", "-target", "17"])
            .args(["-nowarn", "-cp", &class_path, "-d"])
            .arg(&classes)
            .args(sources)
            .output()
            .context("run javac; install it with: apt-get install default-jdk-headless")?;
        if !output.status.success() {
            bail!("javac refused {sources:?}:\n{}", String::from_utf8_lossy(&output.stderr));
        }
        std::fs::write(&complete, b"").with_context(|| format!("write {}", complete.display()))?;
    }
    let mut command = java(jars)?;
    // The archive of classes is used only if the class path starts with its jars.
    command.args(["-cp", &format!("{class_path}:{}", classes.display()), main]);
    Ok(command)
}

//! Resolves artifacts of type `maven` by running Apache Maven, because nothing else resolves dependencies as it does.
//!
//! As in Strimzi, the artifact's own POM is the project. Its optional and provided dependencies are therefore included,
//! and so are those of its tests unless `includeScope` excludes them.
//!
//! Unlike in Strimzi, `artifact` may also name an archive. Vendors publish their plugins that way, without the libraries
//! that would conflict with the worker's.

use std::fs::{self, File};
use std::io::{Read, Seek};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use ottla_http_client::{Proxies, Proxy};
use rustls::pki_types::CertificateDer;

use crate::artifact::{Archive, MavenArtifact};
use crate::credentials::{Credentials, Login};
use crate::fetch::FetchOptions;
use crate::http::{self, Url};
use crate::unpack;

const DEPENDENCY_PLUGIN: &str = "org.apache.maven.plugins:maven-dependency-plugin:3.6.1";
/// The longest run of Maven. Plugins with hundreds of dependencies take a few minutes.
const RUN_MAX: Duration = Duration::from_secs(30 * 60);
/// The longest quote of Maven's error. A termination message has at most 4096 bytes.
const ERROR_CHARACTERS_MAX: usize = 2000;
/// Maven runs briefly and mostly waits for the network.
const JVM_OPTIONS: &str = "-XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData";

/// Maven's `settings.xml`. Logins are passed in variables, so that they are never written to a disk.
#[derive(Default)]
struct Settings {
    xml: String,
    variables: Vec<(String, String)>,
}

/// Runs `maven` without a terminal, from the directory `scratch`.
///
/// # Errors
/// When Maven is missing, fails or takes too long. The error quotes Maven's first error.
pub fn run_maven(maven: &mut Command, scratch: &Path) -> Result<()> {
    let mut log = tempfile::tempfile_in(scratch).with_context(|| format!("create a file in {}", scratch.display()))?;
    let own = maven.get_envs().find(|(name, _)| *name == "MAVEN_OPTS").and_then(|(_, value)| value?.to_str());
    let inherited = std::env::var("MAVEN_OPTS").unwrap_or_default();
    // Two choices of a collector would keep the JVM from starting.
    let tuning = if inherited.contains("GC") { "" } else { JVM_OPTIONS };
    let jvm_options = format!("{tuning} -Djava.io.tmpdir=. {} {inherited}", own.unwrap_or_default());
    maven.args(["--batch-mode", "--quiet", "--update-snapshots"]).env("MAVEN_OPTS", jvm_options).current_dir(scratch);
    let started = maven.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log.try_clone()?).spawn();
    let mut child =
        started.context("cannot run mvn. Install Apache Maven, for example with `apt-get install maven`")?;
    let began = Instant::now();
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if RUN_MAX < began.elapsed() {
            child.kill().and_then(|()| child.wait())?;
            bail!("Maven did not finish within {} s. Check the repository and the network", RUN_MAX.as_secs());
        }
        std::thread::sleep(Duration::from_millis(50));
    };
    if status.success() {
        return Ok(());
    }
    let mut output = Vec::new();
    log.rewind().and_then(|()| log.read_to_end(&mut output))?;
    let error = summarize(&String::from_utf8_lossy(&output));
    bail!("Maven failed ({status}): {error}. Check the coordinates, and that the repositories can be reached")
}

/// Copies the artifact's jar and its dependencies into `destination`, or unpacks its archive there. Both directories must be absolute.
pub(crate) fn resolve(
    artifact: &MavenArtifact,
    options: &FetchOptions,
    proxies: &Proxies,
    scratch: &Path,
    destination: &Path,
) -> Result<()> {
    let settings = Settings::render(artifact, &options.credentials, proxies)?;
    fs::write(scratch.join("settings.xml"), &settings.xml)?;
    fs::write(scratch.join("pom.xml"), render_project(artifact))?;
    let repository = std::path::absolute(options.cache.as_deref().unwrap_or(scratch))?.join("maven");
    fs::create_dir_all(&repository).with_context(|| format!("create {}", repository.display()))?;
    // Maven does not lock its local repository against other processes.
    let lock = File::create(repository.join("lock"))?;
    lock.lock()?;
    let mut trust = "";
    if !options.ca_files.is_empty() {
        fs::write(scratch.join("trust.jks"), render_trust_store(&http::authorities(&options.ca_files)?))?;
        trust = "-Djavax.net.ssl.trustStore=trust.jks -Djavax.net.ssl.trustStoreType=JKS";
    }
    let maven = |goal: &str| {
        let mut command = Command::new(options.maven.as_deref().unwrap_or(Path::new("mvn")));
        // As global settings, they are merged with those of the user, who may need a company's mirror.
        command.args(["--global-settings", "settings.xml", "--non-recursive", &format!("{DEPENDENCY_PLUGIN}:{goal}")]);
        command.arg(format!("-Dmaven.repo.local={}", repository.display()));
        command.arg(format!("-DoutputDirectory={}", destination.display()));
        command.env("MAVEN_OPTS", trust).envs(settings.variables.iter().cloned());
        if artifact.insecure == Some(true) {
            // The first is for Maven 3.9, and the others for 3.8.
            command.arg("-Daether.connector.https.securityMode=insecure");
            let checks = ["insecure", "allowall", "ignore.validity.dates"];
            command.args(checks.map(|name| format!("-Dmaven.wagon.http.ssl.{name}=true")));
        }
        command
    };
    run_maven(&mut maven("copy"), scratch)?;
    if let Some(archive) = artifact.archive() {
        let unpack = if archive.extension == "zip" { unpack::zip } else { unpack::tgz };
        return unpack(&scratch.join("project/archive"), destination);
    }
    if matches!(artifact.include_scope.as_deref(), Some("compile" | "runtime")) {
        let pom = scratch.join("project/pom.xml");
        // A POM in another encoding stays as it is.
        if let Ok(text) = fs::read_to_string(&pom) {
            fs::write(pom, without_test_dependencies(&text))?;
        }
    }
    let scope = artifact.include_scope.iter().map(|scope| format!("-DincludeScope={scope}"));
    run_maven(maven("copy-dependencies").args(["--file", "project/pom.xml"]).args(scope), scratch)
}

/// Removes the comments of a POM, and the dependencies that it declares for its tests. Maven would download those even if
/// it does not copy them. They are often far larger than the plugin, and some are in no public repository.
fn without_test_dependencies(pom: &str) -> String {
    let pom = replace_between(pom, "<!--", "-->", |_| "");
    let strip =
        |xml: &str| {
            replace_between(xml, "<dependency>", "</dependency>", |it| {
                if it.contains("<scope>test</scope>") { "" } else { it }
            })
        };
    // Managed dependencies are not resolved, and others may take their versions from them.
    match (pom.find("<dependencyManagement>"), pom.rfind("</dependencyManagement>")) {
        (Some(start), Some(end)) if start < end => strip(&pom[..start]) + &pom[start..end] + &strip(&pom[end..]),
        _ => strip(&pom),
    }
}

/// Replaces each part of `text` that starts with `open` and ends with the next `close`.
fn replace_between(mut text: &str, open: &str, close: &str, replace: impl Fn(&str) -> &str) -> String {
    let mut replaced = String::new();
    while let Some(start) = text.find(open)
        && let Some(length) = text[start..].find(close)
    {
        let end = start + length + close.len();
        replaced.extend([&text[..start], replace(&text[start..end])]);
        text = &text[end..];
    }
    replaced + text
}

/// Returns Maven's errors on one line, without the general advice that follows them.
fn summarize(output: &str) -> String {
    let errors = output.split_once("-> [Help").map_or(output, |(errors, _)| errors);
    let errors = errors.split_once("[ERROR]").map_or(errors, |(_, errors)| errors);
    let words: Vec<&str> = errors.split_whitespace().filter(|word| *word != "[ERROR]").collect();
    words.join(" ").chars().take(ERROR_CHARACTERS_MAX).collect()
}

/// Renders a project that copies the artifact's jar to the output directory and its POM to `project/pom.xml`, or else its
/// archive to `project/archive`.
fn render_project(maven: &MavenArtifact) -> String {
    let MavenArtifact { group, artifact, version, .. } = maven;
    let item = |id: &str, rest: &str| {
        let id = format!("<groupId>{group}</groupId><artifactId>{id}</artifactId><version>{version}</version>");
        format!("<artifactItem>{id}{rest}</artifactItem>")
    };
    let aside = |name: &str| format!("<outputDirectory>project</outputDirectory><destFileName>{name}</destFileName>");
    let items = match maven.archive() {
        Some(Archive { id, extension, classifier }) => {
            item(id, &format!("<type>{extension}</type><classifier>{classifier}</classifier>{}", aside("archive")))
        }
        None => item(artifact, "") + &item(artifact, &format!("<type>pom</type>{}", aside("pom.xml"))),
    };
    format!(
        "<project><modelVersion>4.0.0</modelVersion>\
         <groupId>ottla</groupId><artifactId>plugin</artifactId><version>1</version><packaging>pom</packaging>\
         <build><plugins><plugin><artifactId>maven-dependency-plugin</artifactId><configuration>\
         <artifactItems>{items}</artifactItems></configuration></plugin></plugins></build></project>"
    )
}

impl Settings {
    fn render(artifact: &MavenArtifact, credentials: &Credentials, proxies: &Proxies) -> Result<Self> {
        let mut settings = Self::default();
        let mut servers = String::new();
        let mut describe = |id: &str, url: &str| -> Result<String> {
            let url = Url::parse(url)?;
            if let Some(login) = credentials.for_url(&url) {
                servers += &format!("<server><id>{id}</id>{}</server>", settings.login(&login));
            }
            Ok(format!("<id>{id}</id><url>{}</url>", escape(&url.to_string())))
        };
        let mut mirrors = String::new();
        for (index, mirror) in artifact.mirrors.iter().flatten().enumerate() {
            let mirror = describe(&format!("mirror-{index}"), &mirror.url)?;
            mirrors += &format!("<mirror>{mirror}<mirrorOf>*</mirrorOf></mirror>");
        }
        let repository = artifact.repository.as_deref().map(|url| describe("named", url)).transpose()?;
        let repository = repository.map(|it| format!("<repository>{it}</repository>")).unwrap_or_default();
        let proxies = settings.proxies(proxies)?;
        // Like Maven's own settings, these block plain HTTP for the repositories that POMs declare.
        settings.xml = format!(
            "<settings><servers>{servers}</servers><proxies>{proxies}</proxies><mirrors>{mirrors}\
             <mirror><id>plain-http-blocker</id><url>http://0.0.0.0/</url><mirrorOf>external:http:*,!named</mirrorOf>\
             <blocked>true</blocked></mirror></mirrors>\
             <profiles><profile><id>plugin</id><repositories>{repository}</repositories></profile></profiles>\
             <activeProfiles><activeProfile>plugin</activeProfile></activeProfiles></settings>"
        );
        Ok(settings)
    }

    fn proxies(&mut self, proxies: &Proxies) -> Result<String> {
        let exceptions: Vec<String> = proxies.exceptions.iter().map(|host| format!("{host}|*.{host}")).collect();
        let exceptions = escape(&exceptions.join("|"));
        let mut xml = String::new();
        for (protocol, proxy) in [("http", proxies.for_scheme(false)?), ("https", proxies.for_scheme(true)?)] {
            let Some(Proxy { host, port, login }) = proxy else { continue };
            let login = login.clone().map(|(user, password)| self.login(&Login { user, password })).unwrap_or_default();
            xml += &format!(
                "<proxy><id>{protocol}</id><protocol>{protocol}</protocol><host>{host}</host><port>{port}</port>{login}\
                 <nonProxyHosts>{exceptions}</nonProxyHosts></proxy>"
            );
        }
        Ok(xml)
    }

    fn login(&mut self, login: &Login) -> String {
        let mut element = |tag: &str, value: &str| {
            let name = format!("OTTLA_MAVEN_LOGIN_{}", self.variables.len());
            self.variables.push((name.clone(), value.to_owned()));
            format!("<{tag}>${{env.{name}}}</{tag}>")
        };
        element("username", &login.user) + &element("password", &login.password)
    }
}

/// Escapes text for XML, and against Maven's interpolation.
fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('{', "%7B")
}

/// Renders a Java key store (JKS) of trusted certificates. It needs no checksum, because it is opened without a password.
fn render_trust_store(certificates: &[CertificateDer<'_>]) -> Vec<u8> {
    const MAGIC: u32 = 0xfeed_feed;
    const VERSION: u32 = 2;
    const TRUSTED_CERTIFICATE: u32 = 2;
    let text = |text: &str| [&(text.len() as u16).to_be_bytes(), text.as_bytes()].concat();
    let mut store = [MAGIC, VERSION, certificates.len() as u32].map(u32::to_be_bytes).concat();
    for (alias, certificate) in certificates.iter().enumerate() {
        store.extend(TRUSTED_CERTIFICATE.to_be_bytes());
        store.extend(text(&alias.to_string()));
        let created_ms = 0_u64;
        store.extend(created_ms.to_be_bytes());
        store.extend(text("X.509"));
        store.extend((certificate.len() as u32).to_be_bytes());
        store.extend_from_slice(certificate);
    }
    store
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_declared_test_dependencies_are_removed() {
        let test = "<dependency>t<scope>test</scope></dependency>";
        let managed = format!("<dependencyManagement>{test}</dependencyManagement>");
        let pom = format!("<p>{test}{managed}<dependency>c<!-- <scope>test</scope> --></dependency>{test}</p>");
        assert_eq!(without_test_dependencies(&pom), format!("<p>{managed}<dependency>c</dependency></p>"));
    }

    #[test]
    fn an_error_keeps_the_cause_on_its_next_line() {
        let output = "[WARN] a\n[ERROR] unresolved:\n[ERROR] \tnot trusted\n[ERROR] -> [Help 1]\n[ERROR] Re-run Maven";
        assert_eq!(summarize(output), "unresolved: not trusted");
        assert_eq!(summarize("JAVA_HOME is not set\n"), "JAVA_HOME is not set");
    }
}

//! Lists the third-party contents of the images `connect` and `kafka`, for their SBOMs and notices: Debian's packages,
//! the JRE and the jars.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::java::list;
use super::system::System;
use crate::program;

/// Where vulnerability scanners look for the packages of an image without a package manager.
const PACKAGES: &str = "var/lib/dpkg/status.d";

/// The jars outside `libs/`, which Maven does not list: folder, group and artifact.
const OTHER_JARS: [(&str, &str, &str); 3] = [
    ("agents", "io.prometheus.jmx", "jmx_prometheus_javaagent"),
    ("maven/lib", "org.apache.maven", "maven-core"),
    ("plugins/connect-file", "org.apache.kafka", "connect-file"),
];

/// Records the Debian packages that own `files` in `root`, with their copyright notices.
pub(super) fn record_packages(system: &System, root: &Path, files: &BTreeSet<PathBuf>) -> Result<()> {
    let mut search = system.dpkg_query();
    search.arg("--search");
    for file in files {
        // A package may know its file under /lib, which is now a link to /usr/lib. So one of the two searches fails.
        let real = system.resolve(file)?;
        search.args(real.strip_prefix("/usr").map(|rest| Path::new("/").join(rest))).arg(real);
    }
    let found = String::from_utf8(search.output().context("run dpkg-query; this image is built on Debian")?.stdout)?;
    let owners = found.lines().filter(|line| !line.contains("diversion")).filter_map(|line| line.split_once(": "));
    let packages: BTreeSet<&str> = owners.flat_map(|(packages, _)| packages.split(", ")).collect();
    ensure!(!packages.is_empty(), "dpkg knows none of the image's files");
    fs::create_dir_all(root.join(PACKAGES))?;
    for package in packages {
        let name = package.split_once(':').map_or(package, |(name, _)| name);
        let status = program::output(system.dpkg_query().args(["--status", package]))?;
        fs::write(root.join(PACKAGES).join(name), status)?;
        let notice = format!("usr/share/doc/{name}/copyright");
        fs::create_dir_all(root.join("usr/share/doc").join(name))?;
        fs::copy(system.path(&notice), root.join(&notice)).with_context(|| format!("copy /{notice}"))?;
    }
    program::run(
        Command::new("cp")
            .arg("--recursive")
            .arg(system.path("/usr/share/common-licenses"))
            .arg(root.join("usr/share")),
    )
}

/// Returns the names of the packages that are recorded in `root`.
pub(super) fn package_names(root: &Path) -> Result<Vec<PathBuf>> {
    Ok(list(&root.join(PACKAGES))?.iter().filter_map(|file| file.file_name()).map(PathBuf::from).collect())
}

/// Returns the packages that are recorded in `root` as CycloneDX components.
pub(super) fn packages(root: &Path) -> Result<Vec<Value>> {
    let mut components = Vec::new();
    for file in list(&root.join(PACKAGES))? {
        let status = fs::read_to_string(file)?;
        let (name, version) = (field(&status, "Package: ")?, field(&status, "Version: ")?);
        let purl = format!("pkg:deb/debian/{name}@{}", version.replace('+', "%2B"));
        components.push(component(&purl, name, version, &format!("see /usr/share/doc/{name}/copyright")));
    }
    Ok(components)
}

/// Returns all contents of the image `connect` as CycloneDX components.
pub(super) fn components(root: &Path) -> Result<Vec<Value>> {
    let release = fs::read_to_string(root.join("opt/java/release"))?;
    let java = field(&release, "JAVA_VERSION=")?.trim_matches('"');
    let mut components = vec![json!({
        "type": "platform", "bom-ref": "openjdk", "name": "openjdk", "version": java,
        "licenses": [{"expression": "GPL-2.0-only WITH Classpath-exception-2.0"}],
        "cpe": format!("cpe:2.3:a:oracle:openjdk:{java}:*:*:*:*:*:*:*"),
    })];
    components.extend(packages(root)?);
    let home = root.join("opt/kafka");
    let mut jars = parse_jars(&fs::read_to_string(home.join("jars.txt"))?);
    ensure!(jars.len() == list(&home.join("libs"))?.len(), "Maven's jars.txt does not list the files in libs");
    for (folder, group, artifact) in OTHER_JARS {
        let version =
            |jar: &PathBuf| Some(jar.file_stem()?.to_str()?.strip_prefix(artifact)?.strip_prefix('-')?.to_owned());
        let version = list(&home.join(folder))?.iter().find_map(version).with_context(|| format!("find {artifact}"))?;
        jars.push([group.to_owned(), artifact.to_owned(), version]);
    }
    let repository = std::env::home_dir().unwrap_or_default().join(".m2/repository");
    for [group, artifact, version] in &jars {
        let license = license(&repository, [group, artifact, version]).unwrap_or_else(|| "see the jar".to_owned());
        let purl = format!("pkg:maven/{group}/{artifact}@{version}");
        components.push(component(&purl, &format!("{group}:{artifact}"), version, &license));
    }
    Ok(components)
}

pub(super) fn component(purl: &str, name: &str, version: &str, license: &str) -> Value {
    let licenses = [json!({"license": {"name": license}})];
    json!({"type": "library", "bom-ref": purl, "name": name, "version": version, "purl": purl, "licenses": licenses})
}

/// Returns the rest of the first line that begins with `start`.
pub(super) fn field<'a>(text: &'a str, start: &str) -> Result<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(start)).with_context(|| format!("find the line {start}"))
}

/// Returns the group, artifact and version of each jar in the output of Maven's `dependency:list`.
fn parse_jars(listed: &str) -> Vec<[String; 3]> {
    let jar = |line: &str| match line.split_whitespace().next()?.split(':').collect::<Vec<_>>()[..] {
        [group, artifact, "jar", .., version, _scope] => Some([group, artifact, version].map(str::to_owned)),
        _ => None,
    };
    listed.lines().filter_map(jar).collect()
}

/// Returns the names of the licenses that a POM in Maven's local `repository` declares or inherits.
fn license(repository: &Path, [group, artifact, version]: [&str; 3]) -> Option<String> {
    let folder = repository.join(group.replace('.', "/")).join(artifact).join(version);
    let pom = String::from_utf8_lossy(&fs::read(folder.join(format!("{artifact}-{version}.pom"))).ok()?).into_owned();
    if let Some(licenses) = element(&pom, "licenses") {
        let names: Vec<&str> = licenses.split("</license>").filter_map(|license| element(license, "name")).collect();
        return Some(names.join("; "));
    }
    let parent = element(&pom, "parent")?;
    license(repository, [element(parent, "groupId")?, element(parent, "artifactId")?, element(parent, "version")?])
}

fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    Some(xml.split_once(&format!("<{name}>"))?.1.split_once(&format!("</{name}>"))?.0.trim())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::place;

    #[test]
    fn jars_are_listed_with_the_licenses_that_they_inherit() {
        let listed = "\nThe following files have been resolved:\n   a.b:c:jar:1:runtime -- module c [auto]\n   a.b:d:jar:linux:2:compile\n";
        assert_eq!(parse_jars(listed), [["a.b", "c", "1"], ["a.b", "d", "2"]]);

        let repository = place::target().join("tmp/image-licenses");
        for (name, pom) in [
            (
                "c",
                "<parent><groupId>a.b</groupId><artifactId>p</artifactId><version>1</version></parent><name>C</name>",
            ),
            ("p", "<licenses><license><name>MIT</name></license><license><name>EPL 2.0</name></license></licenses>"),
        ] {
            fs::create_dir_all(repository.join(format!("a/b/{name}/1"))).unwrap();
            fs::write(repository.join(format!("a/b/{name}/1/{name}-1.pom")), pom).unwrap();
        }
        assert_eq!(license(&repository, ["a.b", "c", "1"]).as_deref(), Some("MIT; EPL 2.0"));
        assert_eq!(license(&repository, ["a.b", "d", "2"]), None);
    }
}

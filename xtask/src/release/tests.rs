//! Packs, signs, publishes and installs releases of the real chart and installer, with scripts in place of the programs.

use std::collections::BTreeSet;

use clap::Parser;

use super::rehearsal::Rehearsal;
use super::*;
use crate::build::{Binary, PLATFORMS, Target};
use crate::dist::Release;
use crate::dist::sign::Signer;
use crate::images::{self, Image};

/// Builds a release in the rehearsal's folder `name`. Its program prints that name and its architecture.
fn build(rehearsal: &Rehearsal, name: &str, signer: Option<Signer>, images: &[&str]) -> PathBuf {
    packages::ensure(packages::IMAGES).unwrap();
    let targets = PLATFORMS.each_ref().map(|platform| Target { triple: platform.triple.to_owned() });
    let mut release = Release::begin(&rehearsal.path(name), &targets, rehearsal.registry.clone(), signer).unwrap();
    for target in &targets {
        let context = tempfile::tempdir().unwrap();
        let ottla = Binary { path: context.path().join("ottla"), crates: BTreeSet::new() };
        write_script(&ottla.path, &format!("echo {name} {}", target.architecture()));
        fs::write(context.path().join("Dockerfile"), "FROM scratch\nCOPY ottla /\n").unwrap();
        let image = |image: &&str| {
            let image = Image {
                name: (*image).to_owned(),
                tag: format!("{name}-{}", std::process::id()),
                archive: context.path().join(image),
                binaries: vec![ottla.clone()],
                components: Vec::new(),
                values: "",
            };
            images::build_archive(context.path(), &image.reference(), &image.archive, target).unwrap();
            image
        };
        release.add_target(target, &ottla, &Vec::from_iter(images.iter().map(image))).unwrap();
    }
    release.finish().unwrap();
    rehearsal.path(name)
}

/// Another process writes the script, because a file that this one has open for writing cannot be executed.
fn write_script(file: &Path, line: &str) {
    let write = r#"mkdir -p "${0%/*}" && cat >"$0" && chmod +x "$0""#;
    program::feed(Command::new("sh").args(["-c", write]).arg(file), &format!("#!/bin/sh\n{line}\n")).unwrap();
}

#[track_caller]
fn assert_refused<T: std::fmt::Debug>(result: Result<T>, reason: &str) {
    let error = format!("{:#}", result.unwrap_err());
    assert!(error.contains(reason), "{error}");
}

#[test]
#[ignore = "needs curl, helm, openssl, registry, signing"]
fn a_published_release_verifies_with_its_key_alone_and_is_never_replaced() {
    let rehearsal = Rehearsal::start().unwrap();
    let first = build(&rehearsal, "first", Some(rehearsal.signer().unwrap()), &["broker"]);
    rehearsal.publish(&first, false).unwrap();
    rehearsal.publish(&first, false).expect("publishing can be repeated");
    let second = build(&rehearsal, "second", Some(rehearsal.signer().unwrap()), &[]);
    assert_refused(rehearsal.publish(&second, false), "is already published");
    rehearsal.verify_image("broker").unwrap();
    rehearsal.verify_chart().unwrap();
    for name in [NESTED_CHART, "bundle"] {
        rehearsal.verify(&format!("{name}:{VERSION}"), &["slsaprovenance1"]).unwrap();
    }
    assert_eq!(fs::read(rehearsal.download().unwrap().join(SUMS)).unwrap(), fs::read(first.join(SUMS)).unwrap());

    let (mirror, broker) = (Rehearsal::start().unwrap(), format!("broker:{VERSION}"));
    assert_refused(mirror.publish(&first, false), "pass --mirror");
    // A file in place of its folder makes this registry refuse nested repositories.
    write_script(&mirror.path("docker/registry/v2/repositories/streams/ottla/charts"), "");
    mirror.publish(&first, true).unwrap();
    assert_refused(mirror.verify(&broker, &[]), "signature");
    fs::copy(rehearsal.path(sign::PUBLIC_KEY), mirror.path(sign::PUBLIC_KEY)).unwrap();
    mirror.verify(&broker, &[]).unwrap();
    mirror.verify(&format!("{CHART}:{VERSION}"), &[]).unwrap();

    fs::write(first.join(dist::INSTALLER), "").unwrap();
    assert_refused(rehearsal.publish(&first, false), "changed after it was signed");
    assert_refused(rehearsal.publish(&build(&rehearsal, "unsigned", None, &[]), false), "must hold a signed release");
}

#[test]
#[ignore = "needs curl, helm, openssl, registry, signing"]
fn the_installer_takes_the_signed_archive_for_its_machine_or_changes_nothing() {
    let rehearsal = Rehearsal::start().unwrap();
    rehearsal.publish(&build(&rehearsal, "good", Some(rehearsal.signer().unwrap()), &[]), false).unwrap();
    let files = rehearsal.download().unwrap();
    let run_on = |machine: &str| write_script(&rehearsal.path("bin/uname"), &format!("echo {machine}"));
    let installed = || program::output(&mut Command::new(rehearsal.path(".local/bin/ottla"))).unwrap();
    let (web, registry) = (format!("http://{}/good", rehearsal.web), format!("oci://{}", rehearsal.registry));
    for (machine, arguments, expected) in [
        ("Linux x86_64", &[][..], "good amd64\n"),
        ("Linux aarch64", &["--insecure", &registry], "good arm64\n"),
        ("Linux x86_64", &["--insecure", &web], "good amd64\n"),
    ] {
        run_on(machine);
        rehearsal.install(arguments).unwrap();
        assert_eq!(installed(), expected, "{arguments:?}");
    }
    assert_eq!(fs::read_link(rehearsal.path(".local/bin/kubectl-ottla")).unwrap().as_os_str(), "ottla");
    run_on("Darwin arm64");
    assert_refused(rehearsal.install(&[]), "got Darwin arm64");
    run_on("Linux aarch64");
    assert_refused(rehearsal.install(&[&web]), "pass --insecure");
    assert_refused(rehearsal.install(&["--version", "0.0.1", FILES]), "lists no archive");
    assert_refused(rehearsal.install(&["--key", "/dev/null"]), "--key: must");
    assert_refused(rehearsal.install(&["--to"]), "needs a value");

    // An archive is replaced, then its checksum, and then the signature is removed.
    let other = build(&rehearsal, "other", None, &[]);
    for (name, reason) in
        [(&*format!("ottla-{VERSION}-{}.tar.gz", PLATFORMS[1].triple), "checksum"), (SUMS, "not signed")]
    {
        fs::copy(other.join(name), files.join(name)).unwrap();
        assert_refused(rehearsal.install(&[]), reason);
    }
    assert_refused(rehearsal.install(&["other"]), "cannot get SHA256SUMS.sigstore.json");
    assert_eq!(installed(), "good amd64\n");

    fs::write(files.join(SUMS), "0  unrelated.iso\n").unwrap();
    rehearsal.install(&["--insecure"]).expect("without a release beside it, the installer uses its registry");
    assert_eq!(installed(), "good arm64\n");
}

#[test]
fn the_installer_finds_the_token_in_the_replies_of_common_registries() {
    let folder = tempfile::tempdir().unwrap();
    let curl = r#"case $* in
        *--dump-header*) until [ "$1" = --dump-header ]; do shift; done; echo 'Www-Authenticate: Bearer realm="r"' >"$2" ;;
        *scope=*) echo "$TOKENS" ;;
        *) printf '<%s>' "$@" >&2; exit 22 ;;
        esac"#;
    write_script(&folder.path().join("curl"), curl);
    for reply in [
        r#"{"token":"t"}"#,
        r#"{"access_token":"t","refresh_token":"other"}"#,
        r#"{"token":"t","access_token":""}"#,
        "{\n  \"token\": \"t\",\n  \"access_token\": \"t\"\n}",
    ] {
        let mut installer = Command::new("sh");
        installer.arg(place::checkout().join(dist::INSTALLER)).args(["--version", VERSION, "oci://127.0.0.1/ottla"]);
        installer.env("HOME", folder.path()).env("PATH", format!("{}:/usr/bin:/bin", folder.path().display()));
        let errors = String::from_utf8(installer.env("TOKENS", reply).output().unwrap().stderr).unwrap();
        assert!(errors.contains("<Authorization: Bearer t>"), "{reply}: {errors}");
    }
}

#[test]
fn the_workflow_builds_and_publishes_with_the_two_commands_alone() {
    let text = fs::read_to_string(place::checkout().join(".github/workflows/release.yaml")).unwrap();
    let workflow: serde_json::Value = serde_yaml::from_str(&text).unwrap();
    let parse = |line: &str| {
        let line = line.strip_prefix("cargo ").unwrap().replace("\"$OTTLA_REGISTRY\"", "registry.example.com/ottla");
        crate::Arguments::try_parse_from(line.split_whitespace()).unwrap().task
    };
    let steps = ["build", "publish"].map(|job| workflow["jobs"][job]["steps"].as_array().unwrap());
    let tasks: Vec<_> = steps.into_iter().flatten().filter_map(|step| step["run"].as_str()).map(parse).collect();
    assert!(matches!(tasks[..], [crate::Task::Dist(_), crate::Task::Dist(_), crate::Task::Release(_)]));
}

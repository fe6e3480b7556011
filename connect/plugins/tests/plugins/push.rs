//! Pushing to the CNCF's reference registry. buildah makes the base images, and pulls the results.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use ottla_harness::certificates::Certificates;
use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_plugins::{FetchOptions, Plugin, PushOptions, Reference, push};
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use crate::server::{Server, ok, status};
use crate::{LOGIN, assert_fails, credentials, files, plugin, run};

/// The user `me` with the password `secret`.
const HTPASSWD: &str = "me:$2b$04$z8OVGMoJlOYyOhZ27Lp4EOvgyJwGhtA1LgTFXSBCqofGUrAJT6jda";

struct Registry {
    address: String,
    process: Process,
    _folder: TempDir,
}

/// A test's buildah storage, and a plugin to add.
struct Builder {
    folder: TempDir,
    plugins: Vec<Plugin>,
}

impl Registry {
    /// Starts a registry. Each setting is a path in its configuration, such as `HTTP_TLS_KEY`, and a value.
    fn start(settings: &[(&str, &str)]) -> Self {
        let (folder, [port]) = (tempdir().unwrap(), ports::free().unwrap());
        let (address, file) = (format!("127.0.0.1:{port}"), folder.path().join("config.yml"));
        let storage = json!({"filesystem": {"rootdirectory": folder.path()}});
        fs::write(&file, json!({"version": "0.1", "storage": storage, "http": {"addr": address}}).to_string()).unwrap();
        let mut command = Command::new("docker-registry");
        command.arg("serve").arg(file).envs(settings.iter().map(|(name, value)| (format!("REGISTRY_{name}"), value)));
        let mut process = Process::start("docker-registry", &mut command, &folder.path().join("log")).unwrap();
        process.wait_for_port(port, Duration::from_secs(120)).unwrap();
        Self { address, process, _folder: folder }
    }

    fn image(&self, name: &str) -> String {
        format!("{}/{name}", self.address)
    }
}

impl Builder {
    fn new() -> Self {
        let server = Server::start(None, |_| ok("abc"));
        Self { folder: tempdir().unwrap(), plugins: plugin(&[json!({"type": "jar", "url": server.url})]) }
    }

    fn buildah(&self, words: &str) -> String {
        let mut buildah = Command::new("buildah");
        buildah.arg("--root").arg(self.folder.path().join("root")).arg("--runroot").arg(self.folder.path().join("run"));
        run(buildah.args(["--storage-driver", "vfs"]).args(words.split(' ')).current_dir(self.folder.path()))
            .trim()
            .into()
    }

    /// Builds an image whose file `/base` holds its architecture.
    fn build(&self, architecture: &str, options: &str) {
        let context = self.folder.path().join("context");
        fs::create_dir_all(&context).unwrap();
        fs::write(context.join("base"), architecture).unwrap();
        fs::write(context.join("Dockerfile"), "FROM scratch\nCOPY base /\nUSER 1001\n").unwrap();
        self.buildah(&format!("build --isolation chroot --arch {architecture} {options} context"));
    }

    fn push(&self, base: &str, image: &str, is_insecure: bool, options: &FetchOptions) -> anyhow::Result<Reference> {
        push(&self.plugins, options, &PushOptions { base: base.parse()?, image: image.parse()?, is_insecure })
    }

    fn options(&self, name: &str) -> FetchOptions {
        FetchOptions::new(self.folder.path().join(name))
    }

    /// Pulls `image`, and checks that it is the base with the plugin.
    fn check(&self, image: &str, architecture: &str) {
        let options = "--pull-always --tls-verify=false --creds me:secret";
        let container = self.buildah(&format!("from {options} --arch {architecture} {image}"));
        let folder = self.plugins[0].artifacts[0].folder();
        assert_eq!(
            files(Path::new(&self.buildah(&format!("mount {container}")))),
            [format!("base={architecture}"), format!("opt/kafka/plugins/p/{folder}/{folder}.jar=abc")]
        );
        let inspected: Value = serde_json::from_str(&self.buildah(&format!("inspect {container}"))).unwrap();
        assert_eq!(inspected["OCIv1"]["config"]["User"], "1001");
    }
}

#[test]
#[ignore = "needs registry"]
fn every_platform_is_copied_to_another_registry_and_the_digest_is_reproducible() {
    let (builder, source, target) = (Builder::new(), Registry::start(&[]), Registry::start(&[]));
    let (base, image) = (source.image("connect:1"), target.image("team/mine:1"));
    builder.build("amd64", "--manifest list");
    builder.build("arm64", "--manifest list");
    builder.buildah(&format!("manifest push --all --tls-verify=false list docker://{base}"));

    assert_fails(builder.push(&base, &image, false, &builder.options("a")), &["base image", "set insecure"]);
    assert_fails(builder.push(&source.image("typo:1"), &image, true, &builder.options("a")), &["base image", "404"]);
    let pushed = builder.push(&base, &image, true, &builder.options("a")).unwrap();
    builder.check(&pushed.to_string(), "amd64");
    builder.check(&image, "arm64");
    assert_eq!(builder.push(&base, &image, true, &builder.options("b")).unwrap(), pushed);
}

#[test]
#[ignore = "needs openssl, registry"]
fn a_registry_with_a_private_ca_and_passwords_shares_the_base_layers() {
    let builder = Builder::new();
    let certificates = Certificates::create(builder.folder.path()).unwrap();
    let passwords = builder.folder.path().join("htpasswd");
    fs::write(&passwords, HTPASSWD).unwrap();
    let pem = certificates.broker.to_str().unwrap();
    let mut registry = Registry::start(&[
        ("HTTP_TLS_CERTIFICATE", pem),
        ("HTTP_TLS_KEY", pem),
        ("AUTH_HTPASSWD_REALM", "test"),
        ("AUTH_HTPASSWD_PATH", passwords.to_str().unwrap()),
    ]);
    let (base, image) = (registry.image("connect:1"), registry.image("mine:1"));
    builder.build("amd64", "--tag base");
    builder.buildah(&format!("push --format v2s2 --tls-verify=false --creds me:secret base docker://{base}"));

    let mut options = builder.options("plugins");
    assert_fails(builder.push(&base, &image, false, &options), &["is not trusted"]);
    options.ca_files.push(certificates.authority.clone());
    assert_fails(builder.push(&base, &image, false, &options), &["401", "Add a login for"]);
    options.credentials = credentials(&registry.address, "wrong");
    assert_fails(builder.push(&base, &image, false, &options), &["401", "Check the password of \"me\""]);
    options.credentials = credentials(&registry.address, "secret");
    builder.push(&base, &image, false, &options).unwrap();
    registry.process.wait_for_output("&from=connect HTTP/1.1\" 201", Duration::from_secs(60)).unwrap();
    builder.check(&image, "amd64");
}

#[test]
#[ignore = "needs registry"]
fn a_token_is_requested_with_the_login_and_the_scopes() {
    let tokens = Server::start(None, |request| match request.authorization.as_deref() {
        Some(LOGIN) => ok(r#"{"token": "granted"}"#),
        _ => status(401, ""),
    });
    // This controller challenges as token authentication does, and then accepts any token.
    let registry = Registry::start(&[("AUTH_SILLY_REALM", &tokens.url), ("AUTH_SILLY_SERVICE", "test")]);
    let (builder, base, image) = (Builder::new(), registry.image("connect:1"), registry.image("mine:1"));
    builder.build("amd64", "--tag base");
    builder.buildah(&format!("push --tls-verify=false --creds me:secret base docker://{base}"));

    let mut options = builder.options("plugins");
    assert_fails(builder.push(&base, &image, true, &options), &["401", "Add a login for"]);
    options.credentials = credentials(&registry.address, "secret");
    builder.push(&base, &image, true, &options).unwrap();
    assert_eq!(
        tokens.requests().last().unwrap().target,
        "/?service=test&scope=repository%3Amine%3Apull%2Cpush&scope=repository%3Aconnect%3Apull"
    );
    builder.check(&image, "amd64");
}

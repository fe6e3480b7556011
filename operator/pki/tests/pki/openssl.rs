//! Runs `openssl` in a temporary folder, to create certificates the way users do and to verify the ones we issue.

use std::path::Path;
use std::process::Command;

use ottla_pki::Identity;
use ottla_vocabulary::time::Timestamp;
use tempfile::TempDir;

pub(crate) struct OpenSsl(TempDir);

impl OpenSsl {
    pub(crate) fn new() -> OpenSsl {
        let folder = tempfile::tempdir().expect("a temporary folder");
        // Override the distribution's defaults, so that certificates have only the requested extensions.
        std::fs::write(folder.path().join("openssl.cnf"), "[req]\ndistinguished_name = name\n[name]\n")
            .expect("writable");
        OpenSsl(folder)
    }

    /// Runs a command line without quotes; `%` stands for a space within an argument.
    pub(crate) fn run(&self, line: &str) -> Result<String, String> {
        let mut command = Command::new("openssl");
        command.args(line.split_whitespace().map(|word| word.replace('%', " ")));
        command.current_dir(self.0.path()).env("OPENSSL_CONF", self.path("openssl.cnf"));
        let output = command.output().expect("install the package openssl: the tests need its command");
        let text = [output.stdout, output.stderr].concat();
        let text = String::from_utf8_lossy(&text).into_owned();
        if output.status.success() { Ok(text) } else { Err(format!("openssl {line}: {text}")) }
    }

    /// Runs a command line that must succeed.
    pub(crate) fn make(&self, line: &str) {
        self.run(line).unwrap_or_else(|error| panic!("{error}"));
    }

    pub(crate) fn read(&self, file: &str) -> Vec<u8> {
        std::fs::read(self.path(file)).expect("openssl has written it")
    }

    fn path(&self, file: &str) -> impl AsRef<Path> + AsRef<std::ffi::OsStr> + use<> {
        self.0.path().join(file)
    }

    /// Verifies a server's certificate as a client that trusts `trusted`.
    pub(crate) fn verify(
        &self,
        identity: &Identity,
        trusted: &str,
        host: &str,
        now: Timestamp,
    ) -> Result<String, String> {
        self.verify_as(&format!("sslserver -verify_hostname {host}"), identity, trusted, now)
    }

    /// Verifies a certificate for a purpose.
    pub(crate) fn verify_as(
        &self,
        purpose: &str,
        identity: &Identity,
        trusted: &str,
        now: Timestamp,
    ) -> Result<String, String> {
        let chain: Vec<String> = identity.chain.iter().map(ottla_pki::Certificate::pem).collect();
        for (file, text) in [("trusted", trusted), ("leaf", &chain[0]), ("sent", &chain.concat())] {
            std::fs::write(self.path(file), text).expect("writable");
        }
        let asked = format!("-purpose {purpose} -attime {}", now.0 / 1000);
        self.run(&format!("verify {asked} -CAfile trusted -untrusted sent leaf"))
    }
}

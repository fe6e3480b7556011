//! Tests with stores written by OpenSSL and keytool: a listener loads their contents, or explains what is wrong.

use std::process::Command;

use anyhow::Result;
use ottla_config::broker::tls::Store;
use ottla_config::value::Secret;
use ottla_config::{BrokerConfig, Properties};
use ottla_keystores::store::{Identity, WRONG_KEY_PASSWORD, WRONG_STORE_PASSWORD};
use tempfile::TempDir;

use crate::tls::Stores;
use crate::tls::tests::Authority;

const NODE: &str = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://localhost:9093\n\
    controller.listener.names=CONTROLLER\nlistener.security.protocol.map=CONTROLLER:SSL\n\
    controller.quorum.bootstrap.servers=localhost:9093\n";
const PASSWORDS: &str = "ssl.keystore.password=secret-1\nssl.truststore.password=secret-2\n";
const PEM: &str = "ssl.keystore.type=PEM\nssl.truststore.type=PEM\n";

/// A folder with `own.pem` and `ca.pem`.
struct Folder(TempDir);

impl Folder {
    fn new() -> Folder {
        let folder = Folder(tempfile::tempdir().unwrap());
        folder.issue();
        folder
    }

    fn issue(&self) {
        let authority = Authority::new("ours");
        std::fs::write(self.0.path().join("own.pem"), authority.keystore("node", "localhost")).unwrap();
        std::fs::write(self.0.path().join("ca.pem"), authority.truststore()).unwrap();
    }

    fn run(&self, command: &str) -> String {
        let output = Command::new("sh").args(["-c", command]).current_dir(&self.0).output().unwrap();
        assert!(output.status.success(), "{command} (`cargo xtask test` installs OpenSSL and Java): {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Writes `own.p12` and `ca.p12`.
    fn export(&self, options: &str) {
        self.run(&format!("openssl pkcs12 -export -in own.pem -certfile ca.pem -name own -out own.p12 -passout pass:secret-1 {options}"));
        self.run(&format!("openssl pkcs12 -export -nokeys -in ca.pem -out ca.p12 -passout pass:secret-2 {options}"));
    }

    fn load(&self, own: &str, trusted: &str, more: &str) -> Result<(Stores, BrokerConfig)> {
        let path = self.0.path().display();
        let text =
            format!("{NODE}ssl.keystore.location={path}/{own}\nssl.truststore.location={path}/{trusted}\n{more}");
        let config = BrokerConfig::load(&Properties::parse(&text).unwrap()).unwrap().0;
        Ok((Stores::load(&config)?, config))
    }

    /// Returns the fingerprints that a listener should report for the PEM files, computed by OpenSSL.
    fn expected(&self) -> Vec<(String, String)> {
        let entry = |(key, file): (&str, &str)| {
            let line = self.run(&format!("openssl x509 -in {file} -noout -fingerprint -sha256"));
            (format!("listener.name.controller.ssl.{key}"), line.trim().split_once('=').unwrap().1.to_owned())
        };
        [("keystore.fingerprint", "own.pem"), ("truststore.fingerprints", "ca.pem")].map(entry).into()
    }

    fn refuses(&self, own: &str, trusted: &str, more: &str, expected: &str) {
        let refusal = format!("{:#}", self.load(own, trusted, more).unwrap_err());
        assert!(refusal.contains(expected) && !refusal.contains("secret-"), "{expected}: {refusal}");
    }

    /// Checks that a key store yields the whole chain, and that neither corruption nor truncation causes a panic.
    fn check_keystore(&self, file: &str, key_password: &str) {
        let bytes = std::fs::read(self.0.path().join(file)).unwrap();
        // Without a password the checksum is not verified, so corrupted bytes reach the parser.
        let store = Store::Binary { path: String::new(), password: None };
        let read = |bytes: &[u8]| Identity::read(&store, bytes, Some(&Secret::new(key_password)));
        assert_eq!(read(&bytes).unwrap().chain.len(), 2);
        for place in 0..bytes.len() {
            assert!(read(&bytes[..place]).is_err(), "{file} is cut off at {place}");
            let mut damaged = bytes.clone();
            damaged[place] ^= 0xff;
            drop(read(&damaged));
        }
    }
}

#[test]
#[ignore = "needs openssl"]
fn stores_of_openssl_are_read_with_old_and_new_encryption() {
    let folder = Folder::new();
    let expected = folder.expected();
    for options in [
        "",
        "-legacy",
        "-keypbe NONE -certpbe NONE -nomac",
        "-keypbe AES-128-CBC -certpbe AES-192-CBC -macalg sha512",
        "-certpbe NONE -noiter -nomaciter -macalg sha384",
    ] {
        folder.export(options);
        // Kafka's default type is JKS.
        for types in ["", "ssl.keystore.type=PKCS12\nssl.truststore.type=pkcs12\n"] {
            let (stores, _) = folder.load("own.p12", "ca.p12", &format!("{PASSWORDS}{types}")).expect(options);
            assert_eq!(stores.fingerprints(), expected, "{options}");
        }
    }
    folder.check_keystore("own.p12", "secret-1");
}

#[test]
#[ignore = "needs java, openssl"]
fn stores_of_keytool_are_read_and_may_hold_both_the_key_and_the_authorities() {
    let folder = Folder::new();
    folder.export("");
    let passwords = "ssl.keystore.password=secret-1\nssl.truststore.password=secret-1\n";
    for (kind, key_password) in [("PKCS12", "secret-1"), ("JKS", "secret-3")] {
        folder.run(&format!(
            "keytool -importkeystore -srckeystore own.p12 -srcstorepass secret-1 -srcalias own -destkeystore {kind} \
             -deststoretype {kind} -deststorepass secret-1 -destkeypass {key_password}"
        ));
        let settings = format!("{passwords}ssl.key.password={key_password}\n");
        // The chain of a key is not trusted.
        folder.refuses(kind, kind, &settings, "it has no trusted certificate");
        folder.run(&format!("keytool -importcert -noprompt -file ca.pem -keystore {kind} -storepass secret-1"));
        assert_eq!(folder.load(kind, kind, &settings).unwrap().0.fingerprints(), folder.expected());
        folder.refuses(kind, kind, &format!("{passwords}ssl.key.password=secret-4"), WRONG_KEY_PASSWORD);
        folder.refuses(kind, kind, "ssl.keystore.password=secret-4", WRONG_STORE_PASSWORD);
    }
    folder.check_keystore("JKS", "secret-3");
}

#[test]
#[ignore = "needs openssl"]
fn an_encrypted_pem_key_is_read_with_its_password() {
    let folder = Folder::new();
    let expected = folder.expected();
    let write = |tool: &str| {
        folder.run(&format!(
            "(openssl {tool} -in own.pem -passout pass:secret-ä && openssl x509 -in own.pem) > locked.pem"
        ))
    };
    let settings = format!("{PEM}ssl.key.password=secret-\\u00e4");
    for options in ["", "-v1 PBE-SHA1-3DES", "-v2 des3 -v2prf hmacWithSHA1", "-v2 aes128 -v2prf hmacWithSHA512"] {
        write(&format!("pkcs8 -topk8 {options}"));
        assert_eq!(folder.load("locked.pem", "ca.pem", &settings).expect(options).0.fingerprints(), expected);
        folder.refuses("locked.pem", "ca.pem", &format!("{PEM}ssl.key.password=secret-4"), WRONG_KEY_PASSWORD);
    }
    for (tool, expected) in [("pkcs8 -topk8 -scrypt", "which is not supported"), ("ec -aes128", "traditional form")] {
        write(tool);
        folder.refuses("locked.pem", "ca.pem", &settings, expected);
    }
}

#[test]
#[ignore = "needs openssl"]
fn a_store_of_the_wrong_kind_is_refused_with_the_remedy() {
    let folder = Folder::new();
    folder.export("");
    folder.run("echo nothing > text");
    folder.refuses("own.pem", "ca.p12", PASSWORDS, "own.pem: it is a PEM file; set ssl.keystore.type=PEM");
    folder.refuses("own.pem", "ca.p12", PEM, "ca.p12: it is not a PEM file; set ssl.truststore.type=PKCS12");
    folder.refuses("text", "ca.p12", PASSWORDS, "neither a PKCS#12 nor a JKS file; convert it with `keytool");
    folder.refuses("own.p12", "ca.p12", "ssl.keystore.password=secret-1", "set ssl.truststore.password");
    folder.refuses("ca.p12", "ca.p12", "ssl.keystore.password=secret-2", "it has 0 private keys");
}

#[test]
#[ignore = "needs openssl"]
fn changed_stores_are_reported_once_they_are_in_force() {
    let folder = Folder::new();
    folder.export("");
    let (stores, config) = folder.load("own.p12", "ca.p12", PASSWORDS).unwrap();
    let before = folder.expected();
    folder.issue();
    folder.export("");
    folder.run("cp own.p12 whole.p12 && truncate -s 100 own.p12");
    assert_eq!(stores.fingerprints(), before);
    stores.refresh(&config);
    let after = folder.expected();
    assert_eq!(stores.fingerprints(), [before[0].clone(), after[1].clone()], "the key store is half written");
    folder.run("mv whole.p12 own.p12");
    stores.refresh(&config);
    assert_eq!(stores.fingerprints(), after);
}

//! User certificates: their allowed usage, and the PKCS#12 files that Java clients read.

use std::path::Path;

use ottla_harness::java::{self, Jars};
use ottla_pki::{Authority, Cause, Identity, PrivateKey, Renewal, Role, Secret, Term, random_password};
use ottla_vocabulary::time::Timestamp;

use crate::openssl::OpenSsl;

const NOW: Timestamp = Timestamp(1_800_000_000_000);

fn issued(name: &str) -> (Authority, Identity) {
    let nothing = Authority::read(Role::Clients, &Secret::named("a"), &Secret::named("b"), Vec::new());
    let term = Term::new(365, 30).expect("Strimzi's defaults");
    let authority = nothing.expect("no Secret is wrong").execute(&Renewal::Create, term, NOW, PrivateKey::sample);
    let authority = authority.expect("it is made");
    let key = PrivateKey::elliptic().expect("the system has random numbers");
    let identity = authority.signer(NOW).expect("a usable authority").issue_to_user(name, key, term, NOW);
    (authority, identity.expect("it can be signed"))
}

#[test]
#[ignore = "needs openssl"]
fn a_user_s_certificate_is_for_clients_only() {
    let (authority, identity) = issued("alice");
    assert_eq!(identity.chain[0].subject, "CN=alice");
    let openssl = OpenSsl::new();
    openssl.verify_as("sslclient", &identity, &authority.truststore(), NOW).expect("clients use it");
    openssl.verify_as("sslserver", &identity, &authority.truststore(), NOW).expect_err("no server can");
}

#[test]
#[ignore = "needs java, openssl"]
fn java_and_openssl_open_a_user_s_keystore_with_its_password_only() {
    let (_, identity) = issued("my-user");
    let password = random_password().expect("the system has random numbers");
    assert_eq!(password.len(), 32);
    let store = identity.pkcs12("my-user", &password).expect("the key is in PKCS#8 form");
    let folder = tempfile::tempdir().expect("a temporary folder");
    let file = folder.path().join("user.p12");
    std::fs::write(&file, &store).expect("writable");

    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/pki/ReadsPkcs12.java");
    let mut program = java::compiled(Jars::Kafka, &[source], "ReadsPkcs12").expect("Java, and Kafka's jars");
    let output = program.arg(&file).arg(&password).output().expect("java runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(text, "my-user: EC, CN=my-user\n", "{}", String::from_utf8_lossy(&output.stderr));

    let openssl = OpenSsl::new();
    let open = |password: &str| openssl.run(&format!("pkcs12 -in {} -nodes -passin pass:{password}", file.display()));
    let opened = open(&password).expect("it is the right password");
    assert!(opened.contains("friendlyName: my-user") && opened.contains(identity.chain[0].pem().trim()), "{opened}");
    let key = PrivateKey::read(opened.as_bytes()).expect("a private key");
    assert!(identity.chain[0].belongs_to(&key));
    open("another").expect_err("the checksum does not fit");
}

#[test]
#[ignore = "needs java, openssl"]
fn keytool_and_openssl_find_the_old_and_the_new_certificate_in_an_authority_s_truststore() {
    let (authority, _) = issued("alice");
    let first = Secret { data: authority.pkcs12_entries(&Secret::default()).into(), ..Secret::default() };
    let term = Term::new(365, 30).expect("Strimzi's defaults");
    let authority =
        authority.execute(&Renewal::ReplaceKey(Cause::Requested), term, NOW, PrivateKey::sample).expect("a key");
    let [(_, store), (_, password)] = authority.pkcs12_entries(&first);
    assert_eq!(password, first.data["ca.password"], "clients are configured with it");
    let password = String::from_utf8(password).expect("letters");
    let file = tempfile::NamedTempFile::new().expect("a temporary file");
    std::fs::write(&file, store).expect("writable");

    let mut keytool = std::process::Command::new("keytool");
    let listed = keytool
        .args(["-list", "-storepass", &password, "-keystore"])
        .arg(file.path())
        .output()
        .expect("Java's keytool");
    let listed = String::from_utf8_lossy(&listed.stdout);
    assert!(listed.matches("trustedCertEntry").count() == 2 && listed.contains("\nca.crt,"), "{listed}");
    let opened = OpenSsl::new().run(&format!("pkcs12 -in {} -passin pass:{password}", file.path().display()));
    let opened = opened.expect("it is the right password");
    for certificate in authority.trusted() {
        assert!(
            listed.contains(&certificate.fingerprint()) && opened.contains(certificate.pem().trim()),
            "{listed}{opened}"
        );
    }
}

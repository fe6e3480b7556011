//! User-provided authorities, created with OpenSSL the way common guides describe.

use std::path::Path;

use ottla_harness::java::{self, Jars};
use ottla_pki::{Authority, Certificate, KeySize, Policy, PrivateKey, RenewalSettings, Role, Secret, Term};
use ottla_vocabulary::time::Timestamp;

use crate::openssl::OpenSsl;
use crate::world::{DAY_MS, quick_key, wanted};

const HOST: &str = "kafka.example.com";

/// Creates a root CA with an EC key and an issuing CA with an RSA key, both with LDAP-style names.
fn company() -> OpenSsl {
    let openssl = OpenSsl::new();
    let authority = "-addext basicConstraints=critical,CA:TRUE -addext subjectKeyIdentifier=hash";
    let root = "-newkey ec -pkeyopt ec_paramgen_curve:P-521 -nodes -keyout root.key -subj /DC=com/DC=example/CN=Root";
    openssl.make(&format!("req -x509 -sha512 -days 3650 {root} {authority} -out root.crt"));
    let issuing =
        "-newkey rsa:2048 -nodes -keyout ca.key -subj /DC=com/DC=example/OU=a+OU=b/CN=Kafka%CA -multivalue-rdn";
    openssl.make(&format!("req {issuing} {authority} -out ca.csr"));
    openssl.make(
        "x509 -req -in ca.csr -copy_extensions copy -CA root.crt -CAkey root.key -CAcreateserial -days 365 -out ca.crt",
    );
    openssl
}

fn secret(name: &str, entries: &[(&str, Vec<u8>)]) -> Secret {
    let data = entries.iter().map(|(entry, text)| ((*entry).to_owned(), text.clone())).collect();
    Secret { data, ..Secret::named(name) }
}

/// Returns the time one hour after a certificate became valid.
fn soon_after(certificate: &[u8]) -> Timestamp {
    Timestamp(Certificate::read_all(certificate).expect("a certificate")[0].begins.0 + 3_600_000)
}

#[test]
#[ignore = "needs openssl"]
fn a_company_s_authority_issues_certificates_that_clients_of_its_root_accept() {
    let openssl = company();
    openssl.make("rsa -in ca.key -traditional -out ca.pkcs1");
    openssl.make("ecparam -name secp384r1 -genkey -out own.key");
    openssl.make("req -x509 -key own.key -subj /CN=Own -addext basicConstraints=critical,CA:TRUE -out own.crt");
    assert!(openssl.read("ca.pkcs1").starts_with(b"-----BEGIN RSA PRIVATE KEY"));
    assert!(openssl.read("own.key").starts_with(b"-----BEGIN EC PARAMETERS"));
    let (root, issuing, own) = (openssl.read("root.crt"), openssl.read("ca.crt"), openssl.read("own.crt"));
    let now = soon_after(&issuing);
    let renewal_settings =
        RenewalSettings { term: Term::new(365, 30).expect("valid"), policy: Policy::default(), window_open: true };

    // The certificates in ca.crt, the key, the clients' truststore, and how many certificates a server sends.
    let cases = [
        ([&issuing[..], &root].concat(), "ca.key", &root, 2),
        ([&root[..], &issuing].concat(), "ca.pkcs1", &root, 2),
        (root.clone(), "root.key", &root, 1),
        (own.clone(), "own.key", &own, 1),
    ];
    for (chain, key, trusted, sent) in cases {
        let certificates = secret("my-cluster-cluster-ca-cert", &[("ca.crt", chain)]);
        let keys = secret("my-cluster-cluster-ca", &[("ca.key", openssl.read(key))]);
        let authority = Authority::read(Role::Cluster, &certificates, &keys, Vec::new()).expect("valid entries");
        let signer = authority.signer(now).expect("a usable authority");
        let wanted = wanted(&[HOST]);
        let identity =
            signer.issue(&wanted, quick_key().expect("a key"), renewal_settings.term, now).expect("it can be signed");
        assert_eq!(identity.chain.len(), sent, "{key}");
        let trusted = String::from_utf8_lossy(trusted);
        openssl.verify(&identity, &trusted, HOST, now).unwrap_or_else(|error| panic!("{key}: {error}"));
        openssl.verify(&identity, &trusted, "other.example.com", now).expect_err("it is not for that host");
        let held = identity.secret(Role::Cluster, "node", "node");
        assert_eq!(authority.decide_identity(&held, "node", &wanted, &renewal_settings, now), None, "{key}");
    }
}

#[test]
#[ignore = "needs java, openssl"]
fn apache_kafka_loads_the_keystore_and_truststore_of_a_node() {
    let openssl = company();
    let (root, issuing) = (openssl.read("root.crt"), openssl.read("ca.crt"));
    // Java uses the real clock, and OpenSSL has only just created this certificate.
    let now = Certificate::read_all(&issuing).expect("a certificate")[0].begins;
    let certificates = secret("ca-cert", &[("ca.crt", [&issuing[..], &root].concat())]);
    let keys = secret("ca", &[("ca.key", openssl.read("ca.key"))]);
    let authority = Authority::read(Role::Cluster, &certificates, &keys, Vec::new()).expect("valid entries");
    let key = PrivateKey::generate(KeySize::Node).expect("the system has random numbers");
    let term = Term::new(365, 30).expect("Strimzi's defaults");
    let identity = authority.signer(now).expect("a usable authority").issue(&wanted(&[HOST]), key, term, now);

    let folder = tempfile::tempdir().expect("a temporary folder");
    let (keystore, truststore) = (folder.path().join("keystore.pem"), folder.path().join("truststore.pem"));
    std::fs::write(&keystore, identity.expect("it can be signed").keystore()).expect("writable");
    std::fs::write(&truststore, authority.truststore()).expect("writable");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/pki/ReadsPem.java");
    let mut kafka = java::compiled(Jars::Kafka, &[source], "ReadsPem").expect("Java, and Kafka's jars");
    let output = kafka.args([keystore, truststore]).output().expect("java runs");
    assert_eq!(String::from_utf8_lossy(&output.stdout), "accepted\n", "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
#[ignore = "needs openssl"]
fn a_message_says_what_is_wrong_with_a_user_s_authority_and_what_to_do() {
    let openssl = company();
    openssl.make("req -x509 -key ca.key -subj /CN=server -out server.crt");
    openssl.make("pkcs8 -topk8 -in ca.key -passout pass:secret -out encrypted.key");
    openssl.make("rsa -in ca.key -traditional -aes128 -passout pass:secret -out encrypted.pkcs1");
    openssl.make("genpkey -algorithm ed25519 -out edwards.key");
    let (ca, key) = (openssl.read("ca.crt"), openssl.read("ca.key"));
    let now = soon_after(&ca);
    let later = Timestamp(now.0 + 365 * DAY_MS);
    let earlier = Timestamp(now.0 - DAY_MS);
    let damaged = ca.iter().map(|byte| if *byte == b'M' { b'!' } else { *byte }).collect();
    let none = Vec::new;
    let cases = [
        ("empty ca.crt", none(), key.clone(), now),
        ("empty ca.key", ca.clone(), none(), now),
        ("a key in ca.crt", key.clone(), key.clone(), now),
        ("damaged", damaged, key.clone(), now),
        ("a server's certificate", openssl.read("server.crt"), key.clone(), now),
        ("another key", ca.clone(), openssl.read("root.key"), now),
        ("encrypted, PKCS#8", ca.clone(), openssl.read("encrypted.key"), now),
        ("encrypted, PKCS#1", ca.clone(), openssl.read("encrypted.pkcs1"), now),
        ("another kind of key", ca.clone(), openssl.read("edwards.key"), now),
        ("expired", ca.clone(), key.clone(), later),
        ("not yet valid", ca, key, earlier),
    ];
    let mut messages = String::new();
    for (case, chain, key, now) in cases {
        let certificates = secret("my-cluster-cluster-ca-cert", &[("ca.crt", chain)]);
        let keys = secret("my-cluster-cluster-ca", &[("ca.key", key)]);
        let authority = Authority::read(Role::Cluster, &certificates, &keys, Vec::new());
        let fault = authority.and_then(|authority| authority.signer(now).map(|_| ())).expect_err(case);
        messages += &format!("{case}:\n  {fault}\n");
    }
    // The certificates' dates depend on when the test runs.
    let is_time = |word: &&str| word.len() > 19 && word.as_bytes()[10] == b'T' && word.starts_with("20");
    let times: Vec<String> = messages.split([' ', ';', ',']).filter(is_time).map(str::to_owned).collect();
    let messages = times.iter().fold(messages, |messages, time| messages.replace(time, "(time)"));
    insta::assert_snapshot!(messages);
}

#[test]
#[ignore = "needs openssl"]
fn the_renewal_of_an_inherited_authority_locks_nobody_out() {
    let (openssl, term) = (OpenSsl::new(), Term::new(365, 30).expect("valid"));
    openssl.make("ecparam -name prime256v1 -genkey -out ca.key");
    for subject in ["/O=io.strimzi/CN=cluster-ca%v0", "/CN=Own"] {
        let extensions = "-addext basicConstraints=critical,CA:TRUE -addext subjectKeyIdentifier=hash";
        openssl.make(&format!("req -x509 -days 20 -key ca.key -subj {subject} {extensions} -out ca.crt"));
        let [certificates, keys] = ["ca.crt", "ca.key"].map(|entry| secret(entry, &[(entry, openssl.read(entry))]));
        let (old, now) = (openssl.read("ca.crt"), soon_after(&openssl.read("ca.crt")));
        let authority = Authority::read(Role::Cluster, &certificates, &keys, Vec::new()).expect("valid entries");
        let renewal =
            authority.decide_renewal(&RenewalSettings { term, policy: Policy::default(), window_open: true }, now);
        if subject == "/CN=Own" {
            assert!(matches!(renewal, ottla_pki::Renewal::ReplaceKey(_)), "another name must be trusted first");
            continue;
        }
        let renewed = authority.execute(&renewal, term, now, quick_key).expect("it can be renewed");
        let signer = renewed.signer(now).expect("a usable authority");
        let identity =
            signer.issue(&wanted(&[HOST]), quick_key().expect("a key"), term, now).expect("it can be signed");
        openssl.verify(&identity, &String::from_utf8_lossy(&old), HOST, now).expect("the old truststore still works");
    }
}

#[test]
#[ignore = "needs openssl"]
fn the_successor_of_a_lost_certificate_has_its_key_identifier() {
    let (openssl, term) = (OpenSsl::new(), Term::new(365, 30).expect("valid"));
    openssl.make("ecparam -name prime256v1 -genkey -out ca.key");
    for (role, name) in [(Role::Cluster, "cluster"), (Role::Clients, "clients")] {
        let extensions = "-addext basicConstraints=critical,CA:TRUE -addext subjectKeyIdentifier=hash";
        openssl.make(&format!(
            "req -x509 -days 20 -key ca.key -subj /O=io.strimzi/CN={name}-ca%v0 {extensions} -out ca.crt"
        ));
        let (old, keys) = (openssl.read("ca.crt"), secret("ca", &[("ca.key", openssl.read("ca.key"))]));
        let (now, settings) =
            (soon_after(&old), RenewalSettings { term, policy: Policy::default(), window_open: true });
        let authority = Authority::read(role, &Secret::named("ca-cert"), &keys, Vec::new()).expect("a valid key");
        let authority = authority.recovering(Certificate::read_all(&old).expect("a certificate"));
        let renewal = authority.decide_renewal(&settings, now);
        let renewed = authority.execute(&renewal, term, now, quick_key).expect("it can be renewed");
        let signer = renewed.signer(now).expect("a usable authority");
        let identity =
            signer.issue(&wanted(&[HOST]), quick_key().expect("a key"), term, now).expect("it can be signed");
        openssl.verify(&identity, &String::from_utf8_lossy(&old), HOST, now).expect("the old truststore still works");
    }
}

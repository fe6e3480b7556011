//! Debian's TLS scanners against a listener with the default settings.

use std::process::Command;

use serde_json::Value;

use crate::broker::Broker;

/// Findings of testssl.sh that follow from a private CA: it is in no public trust store, and publishes no revocation list.
const PRIVATE_CA: [&str; 2] = ["cert_chain_of_trust", "cert_revocation"];

#[test]
fn sslscan_finds_only_modern_protocols_and_ciphers() {
    sslscan(&Broker::start("SASL_SSL", ""));
}

#[test]
#[ignore = "part of `cargo xtask long hostile`"]
fn in_full() {
    let broker = Broker::start("SASL_SSL", "");
    sslscan(&broker);
    testssl(&broker);
    broker.log_in("alice");
}

fn sslscan(broker: &Broker) {
    let output = Command::new("sslscan").args(["--xml=-", "--timeout=30", &broker.server.bootstrap]).output();
    let report = String::from_utf8(output.expect("apt-get install sslscan").stdout).unwrap();
    // The report has one element on each line.
    let elements = |name: &str, with: &str| -> Vec<&str> {
        report.lines().filter(|line| line.contains(&format!("<{name} ")) && line.contains(with)).collect()
    };
    let versions: Vec<&str> =
        elements("protocol", "enabled=\"1\"").iter().map(|line| attribute(line, "version")).collect();
    assert_eq!(versions, ["1.2", "1.3"], "{report}");
    let ciphers = elements("cipher", "");
    assert!(!ciphers.is_empty(), "{report}");
    for line in &ciphers {
        let name = attribute(line, "cipher");
        assert!(name.starts_with("TLS_") || name.starts_with("ECDHE-"), "{line}");
        assert!(name.contains("GCM") || name.contains("POLY1305"), "{line}");
        assert!(["strong", "acceptable"].contains(&attribute(line, "strength")), "{line}");
    }
    assert!(
        elements("group", "").iter().all(|line| 128 <= attribute(line, "bits").parse::<u32>().unwrap()),
        "{report}"
    );
    assert_eq!(elements("heartbleed", "vulnerable=\"0\"").len(), 2, "{report}");
    assert!(elements("compression", "supported=\"1\"").is_empty(), "{report}");
    assert!(elements("renegotiation", "supported=\"1\" secure=\"0\"").is_empty(), "{report}");
    broker.assert_no_panic();
    println!("result: sslscan: only TLS 1.2 and 1.3, {} cipher suites, none weak", ciphers.len());
}

fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    element.split_once(&format!(" {name}=\"")).unwrap().1.split('"').next().unwrap()
}

fn testssl(broker: &Broker) {
    let file = broker.folder.path().join("testssl.json");
    let mut command = Command::new("testssl");
    command.args(["--quiet", "--color", "0", "--warnings", "off", "--nodns", "none", "--jsonfile"]).arg(&file);
    // Its exit code counts checks that do not apply too, so the report decides.
    command.arg(&broker.server.bootstrap).status().expect("apt-get install testssl.sh");
    let checks: Vec<Value> = serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap();
    assert!(checks.iter().any(|check| check["id"] == "RC4"), "the scan ended before its last vulnerability");
    let serious = checks
        .iter()
        .filter(|check| ["MEDIUM", "HIGH", "CRITICAL", "FATAL"].iter().any(|level| check["severity"] == *level));
    let ids: Vec<&str> = serious.map(|check| check["id"].as_str().unwrap()).collect();
    println!("result: testssl.sh: {} checks, medium or worse: {}", checks.len(), ids.join(" and "));
    assert!(ids.iter().all(|id| PRIVATE_CA.contains(id)));
    broker.assert_no_panic();
}

//! The connection settings of a connector's clients.

use ottla_mirror::read_endpoint;
use ottla_mirroring::client;

#[test]
fn every_key_of_a_store_is_supported() {
    for key in ottla_keystores::STORE_KEYS {
        assert_eq!(client::unsupported(key, "PKCS12"), None, "{key}");
    }
}

#[test]
fn no_key_of_another_client_is_ignored() {
    for key in ottla_endpoint::spellings::foreign_keys() {
        assert_eq!(ottla_mirroring::worker::unsupported(key, "x"), Some(client::OTHER_CLIENT), "{key}");
        for prefix in ["source.cluster.", "target.admin.", "producer.override."] {
            let error = ottla_mirroring::unsupported(&[(format!("{prefix}{key}"), "x".to_owned())].into());
            assert!(error.is_some_and(|error| error.to_string().ends_with(client::OTHER_CLIENT)), "{prefix}{key}");
        }
    }
}

#[test]
fn the_choice_of_a_runtime_knows_the_versions_of_tls() {
    for key in ["ssl.protocol", "ssl.enabled.protocols"] {
        for value in ["TLS", "TLSv1.1", "TLSv1.2", "TLSv1.3", "TLSv1.3, TLSv1.2"] {
            let is_read = ottla_endpoint::unsupported(key, value).is_none();
            assert_eq!(client::unsupported(key, value).is_none(), is_read, "{key}={value}");
        }
    }
}

#[test]
fn a_setting_that_needs_java_is_named() {
    for (entry, expected) in [
        (("ssl.truststore.type", "BKS"), "ssl.*: ssl.truststore.type: must be PEM"),
        (("ssl.truststore.location", "/missing.jks"), "ssl.*: ssl.truststore.location=/missing.jks: the file"),
        (("ssl.cipher.suites", "X"), "ssl.cipher.suites: is not supported"),
        (("bootstrap.servers", " "), "bootstrap.servers: must list"),
    ] {
        let store = ("ssl.truststore.location", "/missing.jks");
        let entries = [("security.protocol", "SSL"), ("bootstrap.servers", "a:1"), store, entry];
        let config = entries.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let error = read_endpoint(&config, "mirror").unwrap_err().to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

//! New credentials have an event, however they came about. The first ones have none.

use super::*;

fn event(cluster: &mut Cluster, user: &mut ottla_crds::raw::KafkaUser) -> Option<&'static str> {
    cluster.settle(user).event.map(|event| event.reason)
}

#[test]
fn a_password_that_is_edited_or_lost_has_an_event() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", scram()));
    assert_eq!(event(&mut cluster, &mut alice), None);
    cluster.secrets.get_mut("alice").unwrap().body["data"]["password"] = json!(ByteString(b"by hand".to_vec()));
    assert_eq!(event(&mut cluster, &mut alice), Some("PasswordChanged"));
    cluster.secrets.remove("alice");
    assert_eq!(event(&mut cluster, &mut alice), Some("PasswordChanged"));
}

#[test]
fn a_lost_copy_of_a_chosen_password_has_none() {
    let key = json!({"name": "chosen", "key": "secret"});
    let spec = json!({"authentication": {"type": "scram-sha-512", "password": {"valueFrom": {"secretKeyRef": key}}}});
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", spec));
    let chosen = Secret { data: [("secret".to_owned(), b"one".to_vec())].into(), ..Secret::named("chosen") };
    cluster.store(&chosen, &json!({}));
    cluster.settle(&mut alice);
    cluster.secrets.remove("alice");
    assert_eq!(event(&mut cluster, &mut alice), None);
}

#[test]
fn a_certificate_that_is_due_or_lost_has_an_event() {
    let (mut cluster, mut alice) = (Cluster::default(), user("alice", tls()));
    assert_eq!(event(&mut cluster, &mut alice), None);
    cluster.renew_authority(&Renewal::RenewCertificate(ottla_pki::Cause::Requested));
    assert_eq!(event(&mut cluster, &mut alice), None, "only ca.crt has changed");
    cluster.pass(340);
    assert_eq!(event(&mut cluster, &mut alice), Some("CertificateRenewed"));
    cluster.secrets.remove("alice");
    assert_eq!(event(&mut cluster, &mut alice), Some("CertificateRenewed"));
}

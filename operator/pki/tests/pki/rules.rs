//! Individual rules that the life of a typical cluster does not exercise.

use ottla_pki::{
    Authority, Carried, Cause, Due, Identity, Phase, Policy, PrivateKey, Renewal, Role, Secret, Term, Wait,
};
use ottla_vocabulary::time::Timestamp;

use crate::world::{Cluster, DAY_MS, START, quick_key};

fn running() -> Cluster {
    let mut cluster = Cluster::new(Term::new(365, 30).expect("Strimzi's defaults"), Policy::RenewCertificate);
    (0..2).for_each(|id| cluster.add_node(id));
    cluster.settle();
    cluster
}

#[test]
fn an_authority_that_was_deleted_is_not_mistaken_for_its_successor() {
    let mut cluster = running();
    cluster.certificates = Secret::named("ca-cert");
    cluster.key = Secret::named("ca");
    cluster.reconcile();
    // Without a higher generation the pods would seem to trust the new authority, and refuse each other from then on.
    assert_eq!(cluster.authority().phase(), Phase::Trust);
}

#[test]
fn a_key_is_not_replaced_by_itself() {
    let cluster = running();
    let same = || Ok(PrivateKey::read(&cluster.key.data["ca.key"]).expect("it was just written"));
    let replace = Renewal::ReplaceKey(Cause::Requested);
    let error = cluster.authority().execute(&replace, cluster.renewal_settings.term, cluster.now, same).err();
    assert_eq!(error.expect("it is refused").to_string(), "cannot replace the CA key: the new key is the one in use");
}

#[test]
fn no_two_keys_share_a_subject() {
    let mut cluster = running();
    let by_hand = quick_key().expect("a key").pem().as_bytes().to_vec();
    cluster.key.data.insert("ca.key".to_owned(), by_hand);
    cluster.reconcile();
    // Clients look up a certificate's issuer by name, and would try the wrong key.
    let subjects: Vec<String> = cluster.authority().trusted().map(|trusted| trusted.subject.clone()).collect();
    assert_eq!(subjects, ["O=io.strimzi, CN=cluster-ca v1", "O=io.strimzi, CN=cluster-ca v0"]);
}

#[test]
fn what_is_about_to_expire_does_not_wait_for_a_maintenance_window() {
    let mut cluster = running();
    cluster.renewal_settings.window_open = false;
    cluster.now.0 += 354 * DAY_MS;
    assert!(matches!(
        cluster.authority().decide_renewal(&cluster.renewal_settings, cluster.now),
        Renewal::Postponed(..)
    ));
    let (wanted, secret) = &cluster.nodes["my-cluster-kafka-0"];
    let decide =
        |now| cluster.authority().decide_identity(secret, "my-cluster-kafka-0", wanted, &cluster.renewal_settings, now);
    assert_eq!(decide(cluster.now), None);
    let end = Timestamp(START.0 + 365 * DAY_MS);
    // In the last ten of the thirty days, the renewal no longer waits for a window, which may never open.
    for late in [Timestamp(START.0 + 355 * DAY_MS), end] {
        assert_eq!(decide(late), Some(Due::Expires(end)));
        let renewal = cluster.authority().decide_renewal(&cluster.renewal_settings, late);
        assert_eq!(renewal, Renewal::RenewCertificate(Cause::Expires(end)));
    }
}

#[test]
fn a_replacement_that_drags_on_does_not_let_the_certificate_expire() {
    let mut cluster = running();
    cluster.renewal_settings.policy = Policy::ReplaceKey;
    let force = ("strimzi.io/force-replace".to_owned(), "true".to_owned());
    cluster.key.annotations.extend([force.clone()]);
    cluster.reconcile();
    cluster.key.annotations.extend([force]);
    let decide = |cluster: &Cluster| cluster.authority().decide_renewal(&cluster.renewal_settings, cluster.now);
    // No pod has restarted since: a third key would leave none that all of them trust.
    assert_eq!(decide(&cluster), Renewal::Postponed(Cause::Requested, Wait::EarlierReplacement));
    cluster.now.0 += 340 * DAY_MS;
    assert_eq!(decide(&cluster), Renewal::RenewCertificate(Cause::Expires(Timestamp(START.0 + 365 * DAY_MS))));
}

#[test]
fn old_certificates_of_the_clients_authority_stay_until_they_expire() {
    let term = Term::new(365, 30).expect("Strimzi's defaults");
    let empty = (Secret::named("clients-ca-cert"), Secret::named("clients-ca"));
    let authority = Authority::read(Role::Clients, &empty.0, &empty.1, Vec::new()).expect("nothing is in order");
    let authority = authority.execute(&Renewal::Create, term, START, quick_key).expect("a key");
    let replace = Renewal::ReplaceKey(Cause::Requested);
    let now = Timestamp(START.0 + DAY_MS);
    let authority = authority.execute(&replace, term, now, quick_key).expect("a key");
    let read = |authority: &Authority, trusts| {
        let (certificates, key) = (authority.certificate_secret(), authority.key_secret());
        assert_eq!(certificates.annotations["strimzi.io/ca-cert-generation"], "1");
        let pods = vec![Carried { trusts, uses: None }];
        Authority::read(Role::Clients, &certificates, &key, pods).expect("it was just written")
    };
    assert_eq!(read(&authority, Some(0)).phase(), Phase::Trust);
    let authority = read(&authority, Some(1)).without_outdated(now);
    assert_eq!(authority.phase(), Phase::Settled);
    // There is no way to know whether users still hold certificates of the old key.
    assert_eq!(authority.trusted().count(), 2);
    assert_eq!(authority.without_outdated(Timestamp(START.0 + 365 * DAY_MS)).trusted().count(), 1);
}

#[test]
fn a_user_replaces_an_authority_by_keeping_the_old_certificate_beside_it() {
    let old = running();
    let mut new = Cluster::new(old.renewal_settings.term, Policy::RenewCertificate);
    new.reconcile();
    // As Strimzi documents it: the old certificate gets another name, and both generations are raised.
    let mut cluster = old;
    let former = cluster.certificates.data.insert("ca.crt".to_owned(), new.certificates.data["ca.crt"].clone());
    cluster.certificates.data.insert("ca-old.crt".to_owned(), former.expect("there was one"));
    cluster.key.data = new.key.data;
    cluster.certificates.annotations.insert("strimzi.io/ca-cert-generation".to_owned(), "1".to_owned());
    cluster.key.annotations.insert("strimzi.io/ca-key-generation".to_owned(), "1".to_owned());

    let decide = |cluster: &Cluster| {
        let (name, (wanted, secret)) = cluster.nodes.iter().next().expect("there are nodes");
        cluster.authority().decide_identity(secret, name, wanted, &cluster.renewal_settings, cluster.now)
    };
    assert_eq!((cluster.authority().phase(), decide(&cluster)), (Phase::Trust, None));
    while cluster.authority().phase() == Phase::Trust {
        assert!(cluster.restart_one(0));
        cluster.check_mutual_trust();
    }
    assert_eq!((cluster.authority().phase(), decide(&cluster)), (Phase::Issue, Some(Due::Issuer)));
}

#[test]
fn an_identity_of_two_parts_that_do_not_fit_is_replaced() {
    let cluster = running();
    let (name, (wanted, secret)) = cluster.nodes.iter().next().expect("there are nodes");
    let mut secret = secret.clone();
    secret.data.insert(format!("{name}.key"), quick_key().expect("a key").pem().as_bytes().to_vec());
    let fault = Identity::read(Role::Cluster, &secret, name).expect_err("another key");
    let due = cluster.authority().decide_identity(&secret, name, wanted, &cluster.renewal_settings, cluster.now);
    assert_eq!(due, Some(Due::Unusable(fault)));
}

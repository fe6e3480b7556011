//! Properties that hold for any sequence of events.

use std::collections::BTreeSet;

use ottla_pki::{Authority, Name, Policy, Renewal, Role, Secret, Term, Wanted};
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

use crate::world::{Cluster, DAY_MS, START, quick_key, wanted};

#[derive(Clone, Copy, Debug)]
enum Event {
    ForceRenew,
    ForceReplace,
    Crash,
    AddNode,
    Rename(usize),
    RestartContainer(usize),
    /// The window is closed for one pass.
    CloseWindow,
    Nothing,
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        Just(Event::ForceRenew),
        Just(Event::ForceReplace),
        Just(Event::Crash),
        Just(Event::AddNode),
        (0..3usize).prop_map(Event::Rename),
        (0..3usize).prop_map(Event::RestartContainer),
        Just(Event::CloseWindow),
        Just(Event::Nothing),
        Just(Event::Nothing),
    ]
}

/// Applies an event. `number` is its position in the sequence.
fn happen(cluster: &mut Cluster, event: Event, number: usize) {
    cluster.tell(&format!("{event:?}"));
    let ask =
        |secret: &mut Secret, what: &str| secret.annotations.insert(format!("strimzi.io/{what}"), "true".to_owned());
    match event {
        Event::ForceRenew => _ = ask(&mut cluster.certificates, "force-renew"),
        Event::ForceReplace => _ = ask(&mut cluster.key, "force-replace"),
        Event::Crash => cluster.crashes = true,
        Event::AddNode => cluster.add_node(3 + number % 2),
        Event::Rename(id) => {
            let name = format!("my-cluster-kafka-{id}");
            let node = cluster.nodes.get_mut(&name).expect("the first three nodes stay");
            node.0 = wanted(&[&name, &format!("10.0.0.{number}")]);
        }
        Event::RestartContainer(id) => cluster.restart_container(&format!("my-cluster-kafka-{id}")),
        Event::CloseWindow | Event::Nothing => {}
    }
    cluster.renewal_settings.window_open = !matches!(event, Event::CloseWindow);
}

proptest! {
    // A case takes half a second, so run few cases, and limit shrinking to report a failure within a minute.
    #![proptest_config(ProptestConfig { cases: 12, max_shrink_iters: 100, ..ProptestConfig::default() })]

    /// Pods restart one at a time, days apart, while further changes arrive. No two running pods ever reject each
    /// other.
    #[test]
    fn running_pods_trust_each_other_at_every_moment(
        replaces in any::<bool>(),
        events in vec((event(), 0..3i64), 1..50),
    ) {
        let policy = if replaces { Policy::ReplaceKey } else { Policy::RenewCertificate };
        let mut cluster = Cluster::new(Term::new(120, 60).expect("a valid term"), policy);
        (0..3).for_each(|id| cluster.add_node(id));
        cluster.settle();
        for (number, (event, days)) in events.into_iter().enumerate() {
            cluster.now.0 += days * DAY_MS + 1000;
            happen(&mut cluster, event, number);
            cluster.reconcile();
            cluster.restart_one(number);
            cluster.check_mutual_trust();
        }
        cluster.renewal_settings.window_open = true;
        cluster.settle();
        cluster.settle();
        prop_assert_eq!(cluster.certificates.data.len(), 1, "old certificates are gone in the end\n{}", &cluster.log);
        prop_assert_eq!(cluster.key.data.len(), 1, "the previous key is gone in the end\n{}", &cluster.log);
    }

    /// Otherwise the node would get a new certificate, and restart, with every pass.
    #[test]
    fn a_certificate_lists_exactly_the_names_that_were_wanted(
        dns in btree_set("(\\*\\.)?[a-zA-Z0-9_-]{1,20}(\\.[a-z0-9-]{1,20}){0,4}", 0..6),
        addresses in btree_set(any::<std::net::IpAddr>(), 0..4),
    ) {
        let names: BTreeSet<Name> = dns.iter().map(|name| name.parse().expect("a DNS name or an address"))
            .chain(addresses.into_iter().map(Name::Address)).collect();
        let mut cluster = Cluster::new(Term::new(2, 1).expect("a valid term"), Policy::RenewCertificate);
        cluster.reconcile();
        let wanted = Wanted { common_name: "my-cluster-kafka".to_owned(), names };
        let authority = cluster.authority();
        let signer = authority.signer(START).expect("a new authority can sign");
        let identity = signer.issue(&wanted, quick_key()?, cluster.renewal_settings.term, START)?;
        prop_assert_eq!(&identity.chain[0].names, &wanted.names);
        let secret = identity.secret(Role::Cluster, "node", "node");
        prop_assert_eq!(authority.decide_identity(&secret, "node", &wanted, &cluster.renewal_settings, START), None);
    }

    /// With any valid term, a new authority is not immediately due for renewal.
    #[test]
    fn a_new_authority_is_not_due(validity in 1..1_000_000u32, renewal in 1..1_000_000u32) {
        let term = Term::new(validity, renewal);
        prop_assert_eq!(term.is_err(), validity <= renewal);
        let Ok(term) = term else { return Ok(()) };
        let mut cluster = Cluster::new(term, Policy::ReplaceKey);
        cluster.reconcile();
        prop_assert_eq!(cluster.authority().decide_renewal(&cluster.renewal_settings, cluster.now), Renewal::Unneeded);
        cluster.now.0 += i64::from(validity) * DAY_MS;
        prop_assert_ne!(cluster.authority().decide_renewal(&cluster.renewal_settings, cluster.now), Renewal::Unneeded);
    }

    /// Users provide Secrets. Whatever they contain, the operator must keep serving other clusters.
    #[test]
    fn damaged_certificates_and_keys_never_panic(
        damage in vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        entry in prop::sample::select(vec!["ca.crt", "ca.key"]),
    ) {
        let mut cluster = Cluster::new(Term::new(365, 30).expect("a valid term"), Policy::RenewCertificate);
        cluster.reconcile();
        let secret = if entry == "ca.crt" { &mut cluster.certificates } else { &mut cluster.key };
        let section = pem::parse(&secret.data[entry]).expect("it was just written");
        let (tag, mut der) = (section.tag().to_owned(), section.into_contents());
        for (index, byte) in damage {
            *index.get_mut(&mut der) = byte;
        }
        secret.data.insert(entry.to_owned(), pem::encode(&pem::Pem::new(tag, der)).into_bytes());
        let Ok(authority) = Authority::read(Role::Cluster, &cluster.certificates, &cluster.key, Vec::new()) else {
            return Ok(());
        };
        let renewal = authority.decide_renewal(&cluster.renewal_settings, START);
        if let Ok(signer) = authority.signer(START) {
            signer.issue(&wanted(&["node"]), quick_key()?, cluster.renewal_settings.term, START)?;
        }
        authority.execute(&renewal, cluster.renewal_settings.term, START, quick_key)?;
    }
}

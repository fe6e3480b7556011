//! The whole life of an authority over simulated years, as a transcript.

use ottla_pki::{Policy, Term};

use crate::world::{Cluster, DAY_MS};

#[test]
fn an_authority_is_made_renewed_and_replaced() {
    let term = Term::new(365, 30).expect("Strimzi's defaults");
    let mut cluster = Cluster::new(term, Policy::RenewCertificate);
    cluster.add_node(0);
    cluster.add_node(1);
    let pass = |cluster: &mut Cluster, title: &str, days: i64| {
        cluster.now.0 += days * DAY_MS;
        cluster.log += &format!("\n# {title}\n");
        cluster.settle();
    };
    pass(&mut cluster, "A new cluster", 0);
    pass(&mut cluster, "Nothing is due yet", 334);
    cluster.renewal_settings.window_open = false;
    pass(&mut cluster, "Due, outside of the maintenance window", 2);
    cluster.renewal_settings.window_open = true;
    pass(&mut cluster, "In the window: a new certificate for the same key", 1);

    cluster.key.annotations.insert("strimzi.io/force-replace".to_owned(), "true".to_owned());
    cluster.add_node(2);
    pass(&mut cluster, "An administrator asks for a new key, and for a third node", 100);

    cluster.renewal_settings.policy = Policy::ReplaceKey;
    cluster.crashes = true;
    pass(&mut cluster, "The policy is now to replace the key, and the operator crashes half-way", 340);
    pass(&mut cluster, "The operator is back", 0);
    cluster.key.data.clear();
    cluster.key.annotations.clear();
    pass(&mut cluster, "The Secret with the key is lost", 10);
    insta::assert_snapshot!(cluster.log);
}

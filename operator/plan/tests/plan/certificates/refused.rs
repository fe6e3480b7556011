//! While a resource is refused, certificates and users follow its last accepted spec.

use super::*;

fn refused(kafka: &Kafka) -> Kafka {
    with(kafka, "/kafka/listeners", json!("many"))
}

/// Removes the last accepted spec from the operator's Secret, which lacks it if the spec is too large.
fn remove_record(namespace: &mut Namespace) {
    let mut data = namespace.data(OPERATOR);
    data.remove("accepted.json").unwrap();
    store(namespace, OPERATOR, data);
}

#[test]
fn certificates_are_renewed_and_nothing_else_changes() {
    for policy in ["renew-certificate", "replace-key"] {
        let mut pools = [pool("dual", 2, &json!(["controller", "broker"]))];
        let mut right = with(&pooled(), "/clusterCa", json!({"certificateExpirationPolicy": policy}));
        right.spec.json_mut()["kafka"]["listeners"] =
            json!([{"name": "outer", "port": 9094, "type": "nodeport", "tls": true}]);
        annotate(&mut right, TRUST_SECONDS, "0");
        let mut namespace = Namespace::default();
        namespace.converge(&mut right, &mut pools);
        let mut kafka = refused(&right);
        assert!(namespace.plan(&kafka, &[]).is_settled());
        namespace.clock = 340 * DAY_MS;
        for _ in 0..8 {
            let plan = namespace.reconcile(&mut kafka, &mut []);
            let is_renewal = |action: &Action| {
                action.target().kind == ObjectKind::Secret || matches!(action, Action::Relabel { .. })
            };
            assert!(plan.actions.iter().all(is_renewal) && kafka.status.json()["phase"] == "Rejected", "{plan}");
            check_mutual_trust(&namespace);
        }
        assert!(namespace.plan(&kafka, &[]).is_settled());
        for file in namespace.keystores.values().flat_map(|files| &files[..2]) {
            assert_eq!(Certificate::read_all(file).unwrap()[0].expires.0, namespace.now().0 + 365 * DAY_MS);
        }
        let trusted = String::from_utf8(namespace.data(CERTIFICATE)["ca.crt"].clone()).unwrap();
        assert_eq!(kafka.status.json()["listeners"][0]["certificates"], json!([trusted]));
        let plans = namespace.converge(&mut right, &mut pools);
        assert!(restarts(&plans) == 0 && plans.iter().all(|plan| plan.issued.is_empty()));
    }
}

#[test]
fn a_ca_is_not_written_if_either_spec_says_that_the_user_provides_it() {
    for (accepted, latest) in [(true, false), (false, true)] {
        let (mut namespace, kafka) = built(&smallest());
        let generating = |flag: bool| with(&kafka, "/clusterCa", json!({"generateCertificateAuthority": flag}));
        namespace.converge(&mut generating(accepted), &mut []);
        let before = namespace.data(CERTIFICATE);
        namespace.clock = 340 * DAY_MS;
        namespace.converge(&mut refused(&generating(latest)), &mut []);
        assert_eq!(namespace.data(CERTIFICATE), before);
    }
}

#[test]
fn without_an_accepted_spec_the_expiry_is_announced() {
    let (mut namespace, kafka) = built(&smallest());
    remove_record(&mut namespace);
    for (day, is_announced) in [(300, false), (340, true)] {
        namespace.clock = day * DAY_MS;
        let plan = namespace.plan(&refused(&kafka), &[]);
        assert!(plan.is_settled(), "{plan}");
        assert_eq!(messages(&plan.status).concat().contains("no certificate is renewed until"), is_announced);
    }
}

#[test]
fn a_refused_or_paused_spec_does_not_decide_which_users_are_removed() {
    let kafka = with(&smallest(), "/kafka/authorization", json!({"type": "simple", "superUsers": ["root"]}));
    let (mut namespace, kafka) = built(&with(&kafka, "/entityOperator", json!({"userOperator": {}})));
    let mut paused = with(&kafka, "/kafka/authorization/superUsers", json!([]));
    let wrong = refused(&paused);
    paused.metadata.annotations = Some([(ottla_model::names::PAUSE.to_owned(), "true".to_owned())].into());
    let removed = |namespace: &Namespace| {
        let controllers = [&wrong, &paused].map(|kafka| namespace.plan(kafka, &[]).users.unwrap());
        controllers.map(|users| (users.forgets("root"), users.forgets("deleted")))
    };
    assert_eq!(removed(&namespace), [(false, true); 2]);
    remove_record(&mut namespace);
    assert_eq!(removed(&namespace), [(false, false); 2]);
}

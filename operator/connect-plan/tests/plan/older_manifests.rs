//! Manifests that Strimzi accepts.

use ottla_connect_plan::connector::merge_mirror_status;
use ottla_model::names;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, assert_state, change, connect, mirror};

#[test]
fn a_mirror_without_replicas_waits_for_no_connector() {
    let (mut namespace, mut mirror) = (Namespace::default(), mirror());
    change(&mut mirror, &json!({"replicas": 0}));
    namespace.secret("reader", &[("password", "first")]);
    namespace.converge(&mut mirror);
    mirror.status = merge_mirror_status(&mirror.status, &Value::Null, &Value::Null, namespace.now);
    assert_state(&mirror, "Ready", "");
}

#[test]
fn a_pause_has_any_case() {
    let mut connect = connect(&json!({}));
    annotate(&mut connect, names::PAUSE, "True");
    Namespace::default().converge(&mut connect);
    assert_state(&connect, "ReconciliationPaused", "");
}

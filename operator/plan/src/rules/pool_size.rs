//! Refuses pools that are too large for Kubernetes. The files of all nodes of a pool share one ConfigMap and one
//! Secret, whose sizes are known only after rendering. The limit on the number of nodes is in `validate`.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::{Object, ObjectKind, names};

use crate::model::Cluster;
use crate::rules::Pass;

/// The API server rejects a ConfigMap or Secret whose values are larger in total.
const DATA_BYTES_MAX: usize = 1024 * 1024;

/// Refuses each pool whose ConfigMap or Secret the API server would reject.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, objects: &[Object], findings: &mut Findings) {
    if cluster.platform.machine().is_some() {
        return;
    }
    // Nodes that are leaving still have their files, and a refusal would stop them from leaving.
    for pool in cluster.nodes.pools.iter().filter(|pool| pool.nodes.len() <= pool.wanted) {
        let mut keys = vec![ObjectKind::ConfigMap.named(names::pool_config(&cluster.name, &pool.name))];
        keys.extend(names::pool_secrets(&cluster.name, &pool.name).map(|name| ObjectKind::Secret.named(name)));
        let mut of_pool = objects.iter().filter(|object| keys.contains(&object.key));
        let Some(object) = of_pool.find(|object| DATA_BYTES_MAX < data_bytes(object)) else { continue };
        let (subject, field) = match pass.pools {
            [] => (Subject::Kafka, "spec.kafka.replicas".to_owned()),
            _ => (Subject::Pool(pool.name.clone()), format!("spec.replicas of KafkaNodePool {}", pool.name)),
        };
        // The exact size is left out: it varies with each new certificate, and the status would never settle.
        let message = format!(
            "{field} is {}, and {} would exceed Kubernetes' limit of 1 MiB: split the pool into several smaller KafkaNodePools",
            pool.wanted, object.key
        );
        findings.refuse_as(&subject, Reason::InvalidResource, message);
    }
}

/// Returns the total size of an object's values as the API server counts it: for a Secret, after decoding base64.
pub fn data_bytes(object: &Object) -> usize {
    let values = object.body["data"].as_object().into_iter().flatten().filter_map(|(_, value)| value.as_str());
    match object.key.kind {
        ObjectKind::Secret => values.map(|text| text.trim_end_matches('=').len() * 3 / 4).sum(),
        _ => values.map(str::len).sum(),
    }
}

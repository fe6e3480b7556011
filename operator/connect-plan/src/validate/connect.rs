//! Reads the role of a KafkaConnect, and of a KafkaConnectS2I, which runs as one.

use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};

use super::{Role, WORKERS, connection, settings};

/// Reads the connection, the group, the topics and the worker settings.
pub(super) fn read(resource: &WorkerResource, spec: &Place<'_>, replicas: i32, findings: &mut Findings) -> Role {
    let (group_id, topics, config) = settings::of_workers(spec, "connect-cluster", findings);
    if resource.kind == Kind::KafkaConnectS2I {
        let message = format!(
            "KafkaConnectS2I runs as a KafkaConnect, and no Source-to-Image build adds plugins: list them in spec.build. \
             The current form has the same spec, with apiVersion: {}, kind: KafkaConnect, groupId: {group_id}, \
             configStorageTopic: {}, offsetStorageTopic: {}, statusStorageTopic: {}, and build.resources in place of \
             buildResources",
            Kind::KafkaConnect.api_version(),
            topics.config,
            topics.offset,
            topics.status,
        );
        findings.warn(WORKERS, Reason::DeprecatedObjects, message);
    }
    let connection = connection::read(spec, findings);
    Role { replicas, connection, group_id, topics, config, sources: Vec::new(), connectors: Vec::new() }
}

//! Reads a Secret for a KafkaConnector only if its workers mount it, or the API server says that they may read it.
//!
//! The connector's status would otherwise tell its author whether any Secret exists, and when it changes.

use k8s_openapi::api::authorization::v1::{LocalSubjectAccessReview, ResourceAttributes};
use kube::api::{Api, PostParams};
use ottla_connect_plan::connector::{Context, references};
use ottla_connect_plan::names::Names;
use ottla_crds::raw::KafkaConnector;
use ottla_model::{ObjectKind, names};

use super::Connect;
use super::link::Link;
use crate::error::{Attempt, Error};
use crate::owner::Reference;

impl Connect<'_> {
    /// Returns the context of a pass over a KafkaConnector.
    pub(super) async fn read_granted(
        &self,
        id: &Reference,
        resource: &KafkaConnector,
        link: &Link,
    ) -> Result<Context, Error> {
        let account =
            Names { kind: link.kind, resource: resource.label(names::CLUSTER).unwrap_or_default() }.component();
        let mut keys = references(resource, &link.sources);
        let mut requested = references(resource, &link.sources.without_mounts());
        requested.retain(|key| key.kind == ObjectKind::Secret);
        let mut withheld = Vec::new();
        for secret in requested {
            if let Some(why) = self.why_withheld(&id.namespace, &account, &secret.name).await? {
                keys.retain(|key| *key != secret);
                withheld.push((secret.name, why));
            }
        }
        let objects = self.read_references(id, &keys).await?;
        Ok(Context { withheld, ..link.context(objects) })
    }

    /// Returns `None` if a ServiceAccount may get a Secret.
    async fn why_withheld(&self, namespace: &str, account: &str, secret: &str) -> Result<Option<String>, Error> {
        let mut review = LocalSubjectAccessReview::default();
        review.metadata.namespace = Some(namespace.to_owned());
        review.spec.user = Some(format!("system:serviceaccount:{namespace}:{account}"));
        review.spec.groups = Some(vec![
            "system:authenticated".to_owned(),
            "system:serviceaccounts".to_owned(),
            format!("system:serviceaccounts:{namespace}"),
        ]);
        review.spec.resource_attributes = Some(ResourceAttributes {
            namespace: Some(namespace.to_owned()),
            verb: Some("get".to_owned()),
            resource: Some("secrets".to_owned()),
            name: Some(secret.to_owned()),
            ..ResourceAttributes::default()
        });
        let _permit = self.context.writes.acquire().await;
        let reviews = Api::<LocalSubjectAccessReview>::namespaced(self.context.client.clone(), namespace);
        let reviewed = reviews.create(&PostParams::default(), &review).await;
        let reviewed = reviewed.attempt(|| format!("check the workers' right to Secret {secret}"))?;
        let is_allowed = reviewed.status.is_some_and(|status| status.allowed);
        Ok((!is_allowed).then(|| format!("ServiceAccount {account} may not get it; grant that with a Role")))
    }
}

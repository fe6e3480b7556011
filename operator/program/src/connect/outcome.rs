//! The Kubernetes side of a pass over connectors: reads the objects that they refer to, and writes listed offsets, the
//! status, events and the removal of annotations.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Patch, PostParams};
use kube::runtime::events::EventType;
use ottla_connect_plan::connector::{ListedOffsets, Outcome, still_answered};
use ottla_crds::Kind;
use ottla_model::{Object, ObjectKey, ObjectKind};
use serde_json::json;

use super::Connect;
use crate::context::now;
use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};
use crate::owner::{Owner, Reference};
use crate::{observe, report};

impl Connect<'_> {
    /// Reads those of the objects that exist. None of them is watched, so each pass reads them again.
    pub(super) async fn read_references(&self, id: &Reference, keys: &[ObjectKey]) -> Result<Vec<Object>, Error> {
        let mut objects = Vec::new();
        for key in keys {
            let _permit = self.context.writes.acquire().await;
            objects.extend(observe::get(&self.context.client, &id.namespace, key).await?);
        }
        Ok(objects)
    }

    /// Hides the annotations that could not be removed from the next pass, which would repeat their requests.
    pub(super) fn hide_answered(&self, id: &Reference, metadata: &mut ObjectMeta) {
        let mut unremoved = self.unremoved.borrow_mut();
        let Some(answered) = unremoved.remove(id) else { return };
        let annotations = metadata.annotations.get_or_insert_default();
        let answered = still_answered(&answered, annotations);
        annotations.retain(|key, _| !answered.contains_key(key));
        if !answered.is_empty() {
            unremoved.insert(id.clone(), answered);
        }
    }

    /// Writes the outcome of a pass, except for the status of a mirror.
    pub(super) async fn write_outcome(
        &self,
        id: &Reference,
        owner: Owner<'_>,
        outcome: &mut Outcome,
    ) -> Result<(), Error> {
        let context = self.context;
        context.metrics.auto_restarted(owner.kind, owner.namespace(), outcome.auto_restarts);
        let has_status = owner.kind == Kind::KafkaConnector;
        let has_answered = !outcome.answered.is_empty() || self.unremoved.borrow().contains_key(id);
        let is_patched = has_answered || (has_status && outcome.status != *owner.status);
        if !is_patched && outcome.auto_restarts == 0 {
            return Ok(());
        }
        let _permit = context.writes.acquire().await;
        if let Some(offsets) = &outcome.offsets
            && let Err(error) = self.write_offsets(owner, offsets).await
        {
            outcome.offsets_not_written(&error.to_string(), now());
        }
        self.patched.borrow_mut().insert(id.clone());
        let written = if has_status { report::status(&context.client, owner, &outcome.status).await } else { Ok(()) };
        // Even if the status was not written, a request that was carried out must not be repeated.
        let mut answered = self.unremoved.borrow_mut().remove(id).unwrap_or_default();
        answered.extend(outcome.answered.iter().cloned());
        let removed = report::answered(&context.client, owner, &answered).await;
        if removed.is_err() {
            self.unremoved.borrow_mut().insert(id.clone(), answered);
        }
        if 0 < outcome.auto_restarts {
            let note = "a connector or task had failed, and was restarted automatically".to_owned();
            report::event(context, owner, EventType::Warning, "AutoRestarted", "Restart", note, None).await;
        }
        if !outcome.answered.is_empty() {
            let requests: Vec<String> = outcome.answered.iter().map(|(key, value)| format!("{key}={value}")).collect();
            let note = format!("carried out {}", requests.join(", "));
            report::event(context, owner, EventType::Normal, "RequestCompleted", "Request", note, None).await;
        }
        written.and(removed)
    }

    /// Adds the offsets to a ConfigMap, keeping its other entries. A new ConfigMap is deleted with the resource.
    async fn write_offsets(&self, owner: Owner<'_>, offsets: &ListedOffsets) -> Result<(), Error> {
        let ListedOffsets { config_map: name, key, text } = offsets;
        let api = kubernetes::objects(&self.context.client, owner.namespace(), ObjectKind::ConfigMap);
        let mut body = json!({"apiVersion": "v1", "kind": "ConfigMap", "data": {key: text}});
        match api.patch(name, &kubernetes::patch_params(), &Patch::Merge(&body)).await {
            Err(error) if kubernetes::is_absent(&error) => {}
            done => return done.map(drop).attempt(|| "patch it".to_owned()),
        }
        let (kind, uid) = (owner.kind, &owner.metadata.uid);
        let reference =
            json!({"apiVersion": kind.api_version(), "kind": kind.name(), "name": owner.name(), "uid": uid});
        body["metadata"] = json!({"name": name, "ownerReferences": [reference]});
        let params = PostParams { dry_run: false, field_manager: Some(FIELD_MANAGER.to_owned()) };
        let object = serde_json::from_value(body).expect("the resource was read from the API server, so it has a uid");
        api.create(&params, &object).await.map(drop).attempt(|| "create it".to_owned())
    }
}

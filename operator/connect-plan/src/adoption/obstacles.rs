//! Finds what works in Strimzi's workers but would fail in Ottla's, although the resource itself is valid.

use ottla_crds::{KafkaConnector, Kind};
use ottla_model::ObjectKind;
use ottla_plan::Plan;
use serde_json::Value;

use super::Adoption;
use crate::names;
use crate::validate::{self, process};

/// Where Strimzi up to 1.0 keeps the workers' own credentials. Connectors with a Kafka client of their own often reuse them.
const STRIMZIS_CREDENTIALS: [&str; 6] = [
    "/opt/kafka/connect-certs",
    "/opt/kafka/connect-password",
    "/opt/kafka/oauth",
    "/tmp/kafka/cluster.",
    "/tmp/kafka/oauth.",
    ":CERTS_STORE_PASSWORD}",
];

impl Adoption<'_> {
    /// Returns the first obstacle with its remedy. `trial` is the ordinary plan.
    pub(super) fn obstacle(&self, trial: &Plan) -> Option<String> {
        match self.resource.kind {
            Kind::KafkaBridge => None,
            Kind::KafkaConnect => self
                .old_image()
                .or_else(|| self.unnamed_image(trial))
                .or_else(|| missing_credential(&self.resource.spec))
                .or_else(|| self.connectors().iter().find_map(of_connector)),
            _ => self.old_image(),
        }
    }

    /// Strimzi before 0.46 passes the settings in variables, so an image that was built for it reads no file.
    fn old_image(&self) -> Option<String> {
        let image = self.named_image().filter(|image| !process::is_plain(image))?;
        let config = self.inquiry.world.named(ObjectKind::ConfigMap, &self.names.config())?;
        config["data"][names::PROPERTIES_FILE].is_null().then(|| {
            format!(
                "spec.image must be built on Strimzi 0.46 or later, and {image} runs under an earlier release; upgrade \
                 Strimzi and rebuild the image, or list its plugins in spec.build instead"
            )
        })
    }

    /// An image that is set in Strimzi's operator may have plugins, which the workers would lose.
    fn unnamed_image(&self, trial: &Plan) -> Option<String> {
        if self.named_image().is_some() || self.resource.spec["build"].is_object() {
            return None;
        }
        let theirs = self.inquiry.object(&ObjectKind::StrimziPodSet.named(self.names.component()))?;
        let ours = trial.objects.iter().find(|object| object.key.kind.has_pods())?;
        let running = image_of(&theirs["spec"]["pods"][0])?;
        (!process::is_plain(running) && Some(running) != image_of(&ours.body["spec"]["template"])).then(|| {
            format!("the workers run {running}, whose plugins Ottla's image may lack; name that image in spec.image")
        })
    }

    fn named_image(&self) -> Option<&str> {
        self.resource.spec["image"].as_str().filter(|image| !image.is_empty())
    }

    fn connectors(&self) -> &[KafkaConnector] {
        let are_used = ottla_model::names::is_true(self.resource.annotation(validate::USE_CONNECTOR_RESOURCES));
        if are_used { self.inquiry.connectors() } else { &[] }
    }
}

fn of_connector(connector: &KafkaConnector) -> Option<String> {
    let refusal = validate::connector(connector).1.refusals.into_iter().next().map(|refusal| refusal.message);
    let why = refusal.or_else(|| missing_credential(&connector.spec))?;
    Some(format!("KafkaConnector {}: {why}", connector.name()))
}

/// Names a setting that refers to one of [`STRIMZIS_CREDENTIALS`]. Its value is not quoted, because it may hold a password.
fn missing_credential(spec: &Value) -> Option<String> {
    spec["config"].as_object()?.iter().find_map(|(key, value)| {
        let value = value.as_str()?;
        let place = STRIMZIS_CREDENTIALS.into_iter().find(|place| value.contains(place))?.trim_matches([':', '}', '.']);
        Some(format!(
            "spec.config.{key} must not refer to {place}, which only Strimzi's workers have; mount the Secret with \
             spec.template.pod.volumes of the KafkaConnect"
        ))
    })
}

fn image_of(pod: &Value) -> Option<&str> {
    pod["spec"]["containers"][0]["image"].as_str()
}

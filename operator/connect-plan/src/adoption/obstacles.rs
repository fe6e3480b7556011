//! Checks whether a valid resource has an image, setting or connector that would fail after the adoption.

use ottla_crds::connect::KafkaConnectSpec;
use ottla_crds::raw::{KafkaConnector, WorkerResource};
use ottla_crds::shared::FreeObject;
use ottla_crds::{Kind, Part};
use ottla_model::ObjectKind;
use ottla_model::names::is_true;
use ottla_plan::World;
use ottla_plan::adoption::ADOPT;
use ottla_plan::image::Image;

use crate::names::{self, Names};
use crate::validate::{self, process};

/// The locations of the workers' credentials in Strimzi. Connectors with their own Kafka client often reuse them.
const STRIMZIS_CREDENTIALS: [&str; 8] = [
    "/opt/kafka/connect-certs",
    "/opt/kafka/connect-password",
    "/opt/kafka/oauth",
    "/tmp/kafka/cluster.",
    "/tmp/kafka/oauth.",
    "/tmp/strimzi-connect.properties",
    ":CERTS_STORE_PASSWORD}",
    "connect-tls-trusted-certs:",
];

/// A resource that Strimzi runs, with the inputs for checking it.
pub struct Candidate<'a> {
    /// The resource.
    pub resource: &'a WorkerResource,
    /// Strimzi's objects. Only the StrimziPodSet and the ConfigMap are read.
    pub world: &'a World,
    /// The KafkaConnectors that name it.
    pub connectors: &'a [KafkaConnector],
    /// True if the resource needs Java workers after the adoption.
    pub is_java: bool,
}

impl Candidate<'_> {
    /// Returns the first obstacle with its remedy.
    pub fn obstacle(&self) -> Option<String> {
        // The other kinds have these fields in the same form, or not at all.
        let spec = KafkaConnectSpec::decode(&self.resource.spec);
        let of_image = match spec.workers.image.as_deref().filter(|image| !image.is_empty()) {
            _ if self.resource.kind == Kind::KafkaBridge => return None,
            Some(image) => self.old_image(image),
            None if spec.build.is_some() => None,
            None => self.unnamed_image(),
        };
        let key = names::REST_TLS_SECRET;
        if self.resource.annotation(key).is_some() {
            return Some(format!(
                "Strimzi's workers cannot call a REST API with TLS; set the annotation {key} after the adoption"
            ));
        }
        let has_resources = is_true(self.resource.annotation(validate::USE_CONNECTOR_RESOURCES));
        let mut connectors = self.connectors.iter().filter(|_| has_resources);
        of_image.or_else(|| missing_credential(spec.config.as_ref()?)).or_else(|| connectors.find_map(of_connector))
    }

    /// Strimzi before 0.46 passes the settings in variables, so an image that was built for it reads no file.
    fn old_image(&self, image: &str) -> Option<String> {
        let config = self.world.named(ObjectKind::ConfigMap, &self.names().config())?;
        // Once Strimzi is gone, its ConfigMap says nothing about a rebuilt image.
        let is_exempt = process::is_replaced(image) || self.resource.annotation(ADOPT) == Some("confirm");
        (config["data"][names::PROPERTIES_FILE].is_null() && !is_exempt).then(|| {
            format!(
                "spec.image must be built on Strimzi 0.46 or later, and {image} runs under an earlier release; upgrade \
                 Strimzi and the image, or remove the field if the image adds no plugins"
            )
        })
    }

    /// An image that is set in Strimzi's operator may have plugins, which the workers would lose.
    fn unnamed_image(&self) -> Option<String> {
        let set = self.world.named(ObjectKind::StrimziPodSet, &self.names().component())?;
        let running = set["spec"]["pods"][0]["spec"]["containers"][0]["image"].as_str()?;
        (self.is_java && !is_stock(running)).then(|| {
            format!("the workers run {running}, whose plugins Ottla's image may lack; name that image in spec.image")
        })
    }

    fn names(&self) -> Names<'_> {
        Names { kind: self.resource.kind, resource: self.resource.name() }
    }
}

/// Returns whether an image is one that Strimzi, Red Hat or Ottla publishes.
fn is_stock(image: &str) -> bool {
    let parsed = Image::parse(image);
    let is_red_hats = parsed.is_strimzis() && parsed.name.starts_with("kafka-") && parsed.name.contains("-rhel");
    process::is_plain(image) || is_red_hats || image.contains("ottla/connect:")
}

fn of_connector(connector: &KafkaConnector) -> Option<String> {
    let refusal = validate::connector(connector).1.refusals.into_iter().next().map(|refusal| refusal.message);
    let why = refusal.or_else(|| missing_credential(connector.spec.connector.config.as_ref()?))?;
    Some(format!("KafkaConnector {}: {why}", connector.name()))
}

/// Names a setting that refers to one of [`STRIMZIS_CREDENTIALS`]. Its value is not quoted, because it may hold a password.
fn missing_credential(config: &FreeObject) -> Option<String> {
    config.iter().find_map(|(key, value)| {
        let value = value.as_str()?;
        let place = STRIMZIS_CREDENTIALS.into_iter().find(|place| value.contains(place))?.trim_matches([':', '}', '.']);
        Some(format!(
            "spec.config.{key} must not refer to {place}, which only Strimzi's workers have; give the KafkaConnect the \
             Secret as a variable for strimzienv, or as a volume under /mnt"
        ))
    })
}

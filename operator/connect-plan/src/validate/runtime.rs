//! Chooses the program that the workers run: the native mirror if it can honour the whole resource, and otherwise
//! Apache's worker. docs/internals/design/connect.md#two-runtimes has the reasoning.

use ottla_crds::raw::WorkerResource;
use ottla_crds::shared::Workers;
use ottla_crds::{CommonStatus, Part, Status};
use ottla_mirroring::settings::{MIGRATION, REVOKE_ACLS};
use ottla_mirroring::{FAILBACK, IDENTICAL_OFFSETS};
use ottla_model::finding::{Findings, Reason};

use super::{Role, WORKERS};
use crate::model::{Properties, Runtime};

/// The annotation that forces a runtime: `native` or `java`.
pub const RUNTIME: &str = "ottla.io/runtime";

/// The prefixes of the JVM's system properties that change how it connects. Others only tune or describe the JVM.
const CONNECTION_PROPERTIES: [&str; 5] =
    ["javax.net.ssl.", "java.security.", "socksProxy", "jdk.tls.", "jdk.net.hosts"];

/// The sections outside the [`Role`] that may need Java.
pub(super) struct Needs {
    pub(super) has_image: bool,
    pub(super) has_tracing: bool,
    pub(super) has_jmx: bool,
    pub(super) has_rack: bool,
    pub(super) has_rest_tls: bool,
}

/// Returns the runtime, and the reason as a sentence.
pub(super) fn decide(
    resource: &WorkerResource,
    role: &Role,
    needs: &Needs,
    findings: &mut Findings,
) -> (Runtime, String) {
    let obstacle = match resource.kind.is_mirror() {
        true => obstacle(resource, role, needs),
        false => Some("connectors are Java plugins".to_owned()),
    };
    let forced = format!("the annotation {RUNTIME} asks for it");
    let (runtime, why) = match (resource.annotation(RUNTIME), obstacle) {
        (None, None) if stays_on_java(resource, role, needs) => {
            let mirror = "a mirror with a rack, OAuth, IAM or a Java key store";
            (Runtime::Java, format!("{mirror} stays on Java until the annotation {RUNTIME} is native"))
        }
        (None, None) => (Runtime::Native, "it supports all settings of the resource".to_owned()),
        (None, Some(obstacle)) => (Runtime::Java, obstacle),
        (Some("java"), _) => (Runtime::Java, forced),
        (Some("native"), None) => (Runtime::Native, forced),
        (Some("native"), Some(obstacle)) => {
            let message = format!(
                "the annotation {RUNTIME} cannot be native, because {obstacle}; remove the annotation to use Apache's worker"
            );
            findings.refuse_as(WORKERS, Reason::NotSupported, message);
            (Runtime::Java, obstacle)
        }
        (Some(other), _) => {
            let message = format!(
                "the annotation {RUNTIME} must be native or java (got {other:?}); remove it to let the operator choose"
            );
            findings.refuse_as(WORKERS, Reason::InvalidAnnotation, message);
            (Runtime::Java, forced)
        }
    };
    let is_set = |(key, off): &(&str, &str)| {
        let mut values = role.connectors.iter().filter_map(|connector| connector.config.get(*key));
        values.any(|value| !value.trim().eq_ignore_ascii_case(off))
    };
    let native_only = [(MIGRATION, "false"), (IDENTICAL_OFFSETS, "false"), (FAILBACK, ""), (REVOKE_ACLS, "false")];
    if let (Runtime::Java, Some((key, _))) = (runtime, native_only.into_iter().find(is_set)) {
        let message = format!(
            "the setting {key} needs the native mirror, but Apache's Java worker would be used, because \
             {why}; remove one of the two"
        );
        findings.refuse_as(WORKERS, Reason::NotSupported, message);
    }
    let program = if runtime == Runtime::Native { "the native mirror" } else { "Apache's Java worker" };
    (runtime, format!("{program} is used, because {why}"))
}

/// Returns whether a mirror runs on Java, and has a setting for which older operators chose Java. An upgrade must neither
/// stop all workers nor change how offsets are translated.
fn stays_on_java(resource: &WorkerResource, role: &Role, needs: &Needs) -> bool {
    let mut configs = role.connectors.iter().map(|connector| &connector.config).chain([&role.config]);
    // Strimzi's definitions prune `status.runtime`, but not the condition.
    let status = CommonStatus::decode(&resource.status);
    (needs.has_rack || configs.any(once_needed_java))
        && status.condition(crate::status::RUNTIME).is_some_and(|runtime| runtime.reason() == "Java")
}

fn once_needed_java(config: &Properties) -> bool {
    const PARTS: [&str; 6] = [
        "client.rack",
        "callback.handler.class",
        "sasl.oauthbearer.",
        "store.password",
        "ssl.key.password",
        "ssl.keystore.key.location",
    ];
    config.iter().any(|(key, value)| {
        let is_jks = |start: &str| !config.contains_key(&format!("{start}store.type"));
        PARTS.iter().any(|part| key.contains(part))
            || (key.ends_with("sasl.mechanism") && ["OAUTHBEARER", "AWS_MSK_IAM"].contains(&value.trim()))
            || (key.ends_with("store.type") && value.trim() != "PEM")
            || key.strip_suffix("store.location").is_some_and(is_jks)
    })
}

/// Returns the first thing in a mirror's resource that the native runtime cannot honour.
fn obstacle(resource: &WorkerResource, role: &Role, needs: &Needs) -> Option<String> {
    let sections = [
        (needs.has_image, "spec.image names an image with a Java worker"),
        (needs.has_tracing, "spec.tracing needs Java's interceptors"),
        (needs.has_jmx, "spec.jmxOptions needs a Java virtual machine"),
        (needs.has_rest_tls, "the native worker serves its REST API without TLS"),
    ];
    let of_sections = sections.into_iter().find(|(applies, _)| *applies).map(|(_, why)| why.to_owned());
    let of_jvm = || {
        let properties = Workers::decode(&resource.spec).jvm_options?.java_system_properties?;
        let mut names = properties.iter().filter_map(|property| property.name.as_deref());
        let name = names.find(|name| CONNECTION_PROPERTIES.iter().any(|prefix| name.starts_with(prefix)))?;
        Some(format!("the system property {name} in spec.jvmOptions needs a Java virtual machine"))
    };
    let of_connectors = || {
        role.connectors.iter().find_map(|connector| {
            let error = ottla_mirroring::unsupported(&connector.config)?;
            Some(format!("the native mirror does not support a setting of the connector {} ({error})", connector.name))
        })
    };
    let of_workers = || {
        role.config.iter().find_map(|(key, value)| {
            let why = ottla_mirroring::worker::unsupported(key, value)?;
            Some(format!("the native mirror does not support a setting of the workers ({key}: {why})"))
        })
    };
    of_sections.or_else(of_jvm).or_else(of_connectors).or_else(of_workers)
}

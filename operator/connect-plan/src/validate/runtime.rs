//! Chooses the program that the workers run: the native mirror if it can honour the whole resource, and otherwise
//! Apache's worker. docs/internals/design/connect.md#two-runtimes has the reasoning.

use ottla_crds::raw::WorkerResource;
use ottla_crds::shared::Workers;
use ottla_crds::{CommonStatus, Part, Status};
use ottla_mirroring::client::{OTHER_CLIENT, UNKNOWN};
use ottla_mirroring::settings::{MIGRATION, REVOKE_ACLS, is_of_other_client, is_unknown};
use ottla_mirroring::{FAILBACK, IDENTICAL_OFFSETS, worker};
use ottla_model::finding::{Findings, Reason};

use super::{Role, WORKERS};
use crate::model::Runtime;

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
    pub(super) has_rest_tls: bool,
}

/// Returns the runtime, and the reason as a sentence.
pub(super) fn decide(
    resource: &WorkerResource,
    role: &Role,
    needs: &Needs,
    findings: &mut Findings,
) -> (Runtime, String) {
    // The code in a user's own image may read any key.
    if let Some(key) = key_of_other_client(role).filter(|_| resource.kind.is_mirror() && !needs.has_image) {
        let message =
            format!("the setting {key} {OTHER_CLIENT}; use the fields bootstrapServers, tls and authentication");
        findings.refuse_as(WORKERS, Reason::NotSupported, message);
    }
    let obstacle = match resource.kind.is_mirror() {
        true => obstacle(resource, role, needs),
        false => Some("connectors are Java plugins".to_owned()),
    };
    let forced = format!("the annotation {RUNTIME} asks for it");
    let (runtime, why) = match (resource.annotation(RUNTIME), obstacle) {
        (None, None) => (Runtime::Native, "it supports all settings of the resource".to_owned()),
        (None, Some(obstacle)) if runs_natively(resource) => {
            let message = format!(
                "the mirror runs natively, but would need Apache's Java worker, because {obstacle}; undo that change, or \
                 to give up exact offsets and the source's retention and ACLs, set the annotation {RUNTIME} to java"
            );
            findings.refuse_as(WORKERS, Reason::NotSupported, message);
            (Runtime::Java, obstacle)
        }
        (None, Some(obstacle)) => (Runtime::Java, obstacle),
        (Some("java"), _) => (Runtime::Java, forced),
        (Some("native"), None) => (Runtime::Native, forced),
        (Some("native"), Some(obstacle)) => {
            let message = format!(
                "the annotation {RUNTIME} cannot be native, because {obstacle}; to use Apache's worker, set it to java"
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

/// Removes the settings that neither runtime knows, with a warning. Strimzi ignores them, and the native worker would not.
pub(super) fn remove_unknown(role: &mut Role, findings: &mut Findings) {
    let mut warn = |key: &str, owner: &str| {
        let message =
            format!("the setting {key} of {owner} has no effect, because no mirror knows it; correct or remove it");
        findings.warn(WORKERS, Reason::Configuration, message);
    };
    for connector in &mut role.connectors {
        for (key, _) in connector.config.extract_if(.., |key, value| is_unknown(key, value)) {
            warn(&key, &format!("the connector {}", connector.name));
        }
    }
    for (key, _) in role.config.extract_if(.., |key, value| worker::unsupported(key, value) == Some(UNKNOWN)) {
        warn(&key, "the workers");
    }
}

/// Returns a setting of librdkafka or rpk, which neither runtime reads.
fn key_of_other_client(role: &Role) -> Option<&String> {
    let mut of_connectors = role.connectors.iter().flat_map(|connector| &connector.config);
    let of_workers = || role.config.iter().find(|(key, value)| worker::unsupported(key, value) == Some(OTHER_CLIENT));
    of_connectors.find(|(key, value)| is_of_other_client(key, value)).or_else(of_workers).map(|(key, _)| key)
}

/// Returns whether the status names the native runtime. Strimzi's definitions prune `status.runtime`, but not the condition.
fn runs_natively(resource: &WorkerResource) -> bool {
    let status = CommonStatus::decode(&resource.status);
    status.condition(crate::status::RUNTIME).is_some_and(|runtime| runtime.reason() == "Native")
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
            let mut known = connector.config.clone();
            known.retain(|key, value| !is_unknown(key, value) && !is_of_other_client(key, value));
            let error = ottla_mirroring::unsupported(&known)?;
            Some(format!("the native mirror does not support a setting of the connector {} ({error})", connector.name))
        })
    };
    let of_workers = || {
        role.config.iter().find_map(|(key, value)| {
            let why = worker::unsupported(key, value).filter(|why| ![UNKNOWN, OTHER_CLIENT].contains(why))?;
            Some(format!("the native mirror does not support a setting of the workers ({key}: {why})"))
        })
    };
    of_sections.or_else(of_jvm).or_else(of_connectors).or_else(of_workers)
}

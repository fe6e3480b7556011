//! The environment variables that the operator sets for a worker. Those of Java workers are Strimzi's, so that an image
//! that is built on Strimzi's starts with its own script.

use k8s_openapi::api::core::v1::{EnvVar, EnvVarSource, SecretKeySelector};
use ottla_model::names::Keys;
use ottla_plan::parts::pod_variable;

use super::{JMX_ENTRIES, Wanted};
use crate::model::{JvmOptions, Metrics, Runtime, Workers};

/// The share of the container's memory for the heap, as in Strimzi.
const HEAP_PERCENTAGE: &str = "75";
/// The `-XX` options that size the heap.
const HEAP_OPTIONS: [&str; 2] = ["InitialRAMPercentage", "MaxRAMPercentage"];

/// Returns the variables of a worker's container. The user's variables cannot override the operator's.
pub(super) fn of_container(wanted: &Wanted<'_>) -> Vec<EnvVar> {
    let workers = wanted.workers;
    let host = format!("$(POD_NAME).{}.{}.svc", workers.names().component(), workers.namespace);
    let mut all = vec![pod_variable("POD_NAME", "metadata.name"), literal("ADVERTISED_HOSTNAME", &host)];
    all.extend(of_process(wanted).iter().map(|(name, value)| literal(name, value)));
    all.extend(workers.jmx.map(|_| literal("STRIMZI_JMX_ENABLED", "true")));
    if wanted.jmx.is_some() {
        for (name, key) in ["STRIMZI_JMX_USERNAME", "STRIMZI_JMX_PASSWORD"].into_iter().zip(JMX_ENTRIES) {
            let entry = SecretKeySelector { name: workers.names().jmx_secret(), key: key.to_owned(), optional: None };
            all.push(sourced(name, EnvVarSource { secret_key_ref: Some(entry), ..EnvVarSource::default() }));
        }
    }
    for variable in workers.external_environment.iter().chain(&workers.templates.container.environment) {
        if all.iter().all(|present| present.name != variable.name) {
            all.push(variable.clone());
        }
    }
    all
}

/// Returns the variables that are the same in a pod and on a machine.
pub(super) fn of_process(wanted: &Wanted<'_>) -> Keys {
    let workers = wanted.workers;
    let mut all = Keys::new();
    let mut set = |name: &str, value: &str| {
        if !value.is_empty() {
            all.insert(name.to_owned(), value.to_owned());
        }
    };
    let has_exporter = matches!(workers.metrics, Some(Metrics::Exporter(_) | Metrics::InlineExporter(_)));
    // Strimzi has renamed the variable, and users' images may be older or newer.
    for name in ["KAFKA_CONNECT_JMX_EXPORTER_ENABLED", "KAFKA_CONNECT_METRICS_ENABLED"] {
        set(name, &has_exporter.to_string());
    }
    if workers.runtime == Runtime::Native {
        return all;
    }
    let jvm = &workers.jvm;
    let (heap, percentage) = heap(workers);
    if !wanted.configuration.variables.contains_key("KAFKA_HEAP_OPTS") {
        set("KAFKA_HEAP_OPTS", &heap);
    }
    set("STRIMZI_DYNAMIC_HEAP_PERCENTAGE", percentage);
    set("KAFKA_JVM_PERFORMANCE_OPTS", &advanced(jvm, false).join(" "));
    let properties: Vec<String> =
        jvm.system_properties.iter().map(|(name, value)| format!("-D{name}={value}")).collect();
    set("STRIMZI_JAVA_SYSTEM_PROPERTIES", &properties.join(" "));
    set("STRIMZI_KAFKA_GC_LOG_ENABLED", &jvm.logs_collections.to_string());
    if workers.kind.is_mirror() {
        // The launcher replaces this value. Strimzi's script leaves the choice to the brokers.
        set(ottla_mirroring::worker::REPLICAS_VARIABLE, "-1");
    }
    if workers.has_tracing {
        set("STRIMZI_TRACING", "opentelemetry");
    }
    all
}

/// Returns a variable with a literal value.
pub(super) fn literal(name: &str, value: &str) -> EnvVar {
    EnvVar { name: name.to_owned(), value: Some(value.to_owned()), value_from: None }
}

fn sourced(name: &str, source: EnvVarSource) -> EnvVar {
    EnvVar { name: name.to_owned(), value: None, value_from: Some(source) }
}

/// Returns the options that size the heap or, if there are none, its share of the memory limit. Either may be empty.
fn heap(workers: &Workers) -> (String, &'static str) {
    let jvm = &workers.jvm;
    let sizes = [("-Xms", &jvm.heap_initial), ("-Xmx", &jvm.heap_max)];
    let mut options: Vec<String> =
        sizes.into_iter().filter_map(|(option, size)| Some(format!("{option}{}", size.as_ref()?))).collect();
    options.extend(advanced(jvm, true));
    let limits = workers.resources.as_ref().and_then(|resources| resources.limits.as_ref());
    let has_maximum = jvm.heap_max.is_some() || jvm.advanced.contains_key("MaxRAMPercentage");
    if has_maximum || !limits.is_some_and(|limits| limits.contains_key("memory")) {
        return (options.join(" "), "");
    }
    if options.is_empty() {
        return (String::new(), HEAP_PERCENTAGE);
    }
    // Any heap option turns off the launcher's calculation, and the JVM alone would take only a quarter.
    options.push(format!("-XX:MaxRAMPercentage={HEAP_PERCENTAGE}"));
    (options.join(" "), "")
}

/// Formats the `-XX` options that size the heap, or all others. Options that unlock others must come first.
fn advanced(jvm: &JvmOptions, are_of_heap: bool) -> Vec<String> {
    let mut options: Vec<_> =
        jvm.advanced.iter().filter(|(name, _)| HEAP_OPTIONS.contains(&name.as_str()) == are_of_heap).collect();
    options.sort_by_key(|(name, _)| !name.starts_with("Unlock"));
    let format = |(name, value): (&String, &String)| match value.to_lowercase().as_str() {
        "true" => format!("-XX:+{name}"),
        "false" => format!("-XX:-{name}"),
        _ => format!("-XX:{name}={value}"),
    };
    options.into_iter().map(format).collect()
}

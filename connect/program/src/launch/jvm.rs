//! Decides the JVM's heap, collector and other options from the environment. docs/internals/design/connect.md#the-image
//! has the measurements.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

const MIB: u64 = 1 << 20;
/// The heap of a worker without a memory limit, as in Apache's script.
const HEAP_BYTES_DEFAULT: u64 = 2048 * MIB;
/// The initial heap. It grows on demand, so an idle worker stays small.
const HEAP_BYTES_INITIAL: u64 = 32 * MIB;
/// The memory of a JVM outside its heap: classes, compiled code, threads and buffers. If the heap could take this too, the
/// kernel would kill the worker before the JVM reports that it is out of memory.
const OFF_HEAP_BYTES: u64 = 256 * MIB;
/// Up to this heap the serial collector is used. It is smaller and starts faster than G1, but its pauses grow with the heap.
const SERIAL_HEAP_BYTES_MAX: u64 = 1024 * MIB;

/// The variables with the user's options. Later options override earlier ones.
const USER_OPTIONS: [&str; 7] = [
    "KAFKA_HEAP_OPTS",
    "KAFKA_JVM_PERFORMANCE_OPTS",
    "KAFKA_GC_LOG_OPTS",
    "KAFKA_JMX_OPTS",
    "KAFKA_LOG4J_OPTS",
    "KAFKA_OPTS",
    "STRIMZI_JAVA_SYSTEM_PROPERTIES",
];
/// The variables that the JVM reads by itself.
const JVM_VARIABLES: [&str; 3] = ["JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS"];

/// Environment variables. An empty one counts as unset, as in Strimzi's scripts.
pub(super) struct Environment(BTreeMap<String, String>);

/// The size of the heap.
pub(super) struct Heap {
    /// The maximum, unless the user's options leave it to the JVM.
    bytes_max: Option<u64>,
    options: Vec<String>,
}

impl Environment {
    pub(super) fn current() -> Self {
        let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
            name.into_string().ok().zip(value.into_string().ok())
        };
        Self(std::env::vars_os().filter_map(text).collect())
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.trim().is_empty())
    }

    pub(super) fn is_true(&self, name: &str) -> bool {
        self.get(name) == Some("true")
    }

    /// Returns the words of the variables `names`, split as a shell splits an unquoted variable.
    fn words(&self, names: &[&str]) -> Vec<&str> {
        names.iter().filter_map(|name| self.get(name)).flat_map(str::split_whitespace).collect()
    }

    /// Returns every option that the user gives the JVM.
    fn user_options(&self) -> Vec<&str> {
        [self.words(&JVM_VARIABLES), self.words(&USER_OPTIONS)].concat()
    }
}

impl Heap {
    /// Completes the user's heap options, given the container's memory limit.
    pub(super) fn decide(environment: &Environment, limit_bytes: Option<u64>) -> Result<Self> {
        let user = environment.user_options();
        let size = |prefixes: [&str; 2]| {
            let value = user.iter().rev().find_map(|option| prefixes.iter().find_map(|it| option.strip_prefix(it)));
            value.and_then(parse_size)
        };
        let (initial, max) = (size(["-Xms", "-XX:InitialHeapSize="]), size(["-Xmx", "-XX:MaxHeapSize="]));
        let has = |prefix: &str| user.iter().any(|option| option.starts_with(prefix));
        let mut options = Vec::new();
        let bytes_max = if max.is_some() || has("-XX:MaxRAM") {
            max
        } else {
            let bytes = share_of(environment, limit_bytes)?.max(initial.unwrap_or(0));
            options.push(format!("-Xmx{}m", bytes.div_ceil(MIB)));
            Some(bytes)
        };
        if initial.is_none() && !has("-XX:InitialRAM") && bytes_max.is_some_and(|max| HEAP_BYTES_INITIAL < max) {
            options.push(format!("-Xms{}m", HEAP_BYTES_INITIAL / MIB));
        }
        Ok(Self { bytes_max, options })
    }

    /// Returns the termination message for an OutOfMemoryError.
    pub(super) fn exhausted(&self) -> String {
        let size = self.bytes_max.map(|bytes| format!(" with a heap of {} MiB", bytes / MIB)).unwrap_or_default();
        format!(
            "The worker ran out of memory (java.lang.OutOfMemoryError){size}. Raise spec.resources.limits.memory, and \
             spec.jvmOptions.-Xmx if it is set, or run fewer tasks on each worker"
        )
    }
}

/// Returns the options that do not depend on files. The user's come last.
pub(super) fn options(environment: &Environment, heap: &Heap) -> Vec<String> {
    // A worker that survives an OutOfMemoryError has lost threads, yet may still report itself as healthy.
    let mut options = vec!["-XX:+ExitOnOutOfMemoryError", "-Djava.awt.headless=true"];
    let is_short = environment.get("OTTLA_JAVA_PROFILE") == Some("short");
    let user = environment.user_options();
    if !user.iter().any(|option| option.starts_with("-XX:") && is_collector(option)) {
        let is_small = heap.bytes_max.is_some_and(|bytes| bytes <= SERIAL_HEAP_BYTES_MAX);
        options.push(if is_short || is_small { "-XX:+UseSerialGC" } else { "-XX:+UseG1GC" });
    }
    if is_short {
        options.push("-XX:TieredStopAtLevel=1");
    }
    if environment.is_true("STRIMZI_KAFKA_GC_LOG_ENABLED") {
        options.push("-Xlog:gc*:stdout:time");
    }
    if environment.get("STRIMZI_TRACING") == Some("opentelemetry") {
        // With this, the interceptors configure the SDK from the OTEL_ variables, and no agent is needed.
        options.push("-Dotel.java.global-autoconfigure.enabled=true");
        let others = [
            ("OTEL_METRICS_EXPORTER", "-Dotel.metrics.exporter=none"),
            ("OTEL_LOGS_EXPORTER", "-Dotel.logs.exporter=none"),
        ];
        options.extend(others.iter().filter(|(name, _)| environment.get(name).is_none()).map(|(_, option)| option));
    }
    options.extend(heap.options.iter().map(String::as_str));
    options.extend(environment.words(&USER_OPTIONS));
    options.into_iter().map(str::to_owned).collect()
}

fn is_collector(option: &str) -> bool {
    ["UseSerialGC", "UseParallelGC", "UseG1GC", "UseZGC", "UseShenandoahGC"].iter().any(|name| option.ends_with(name))
}

/// Returns the heap's share of the memory limit.
fn share_of(environment: &Environment, limit_bytes: Option<u64>) -> Result<u64> {
    let percentage = environment.get("STRIMZI_DYNAMIC_HEAP_PERCENTAGE").unwrap_or("75");
    let percent = percentage.parse().ok().filter(|percent: &u64| (1..=100).contains(percent)).with_context(|| {
        format!("STRIMZI_DYNAMIC_HEAP_PERCENTAGE: must be a number from 1 to 100; got {percentage:?}")
    })?;
    let cap = environment.get("STRIMZI_DYNAMIC_HEAP_MAX").map(|text| {
        parse_size(text).with_context(|| format!("STRIMZI_DYNAMIC_HEAP_MAX: must be a size such as 2G; got {text:?}"))
    });
    let share = |limit: u64| (limit / 4 * percent / 25).min(limit.saturating_sub(OFF_HEAP_BYTES).max(limit / 4));
    Ok(limit_bytes.map_or(HEAP_BYTES_DEFAULT, share).min(cap.transpose()?.unwrap_or(u64::MAX)))
}

/// Parses a size as the JVM does.
fn parse_size(text: &str) -> Option<u64> {
    let digits = text.trim_end_matches(char::is_alphabetic);
    let unit = ["", "k", "m", "g", "t"].iter().position(|unit| text[digits.len()..].eq_ignore_ascii_case(unit))?;
    digits.parse::<u64>().ok()?.checked_mul(1 << (10 * unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decide(limit_mib: Option<u64>, variables: &[(&str, &str)]) -> Result<String> {
        let environment =
            Environment(variables.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect());
        let heap = Heap::decide(&environment, limit_mib.map(|mib| mib * MIB))?;
        Ok(options(&environment, &heap)[2..].join(" "))
    }

    #[test]
    fn the_heap_leaves_room_for_the_rest_of_the_jvm() {
        assert_eq!(decide(None, &[]).unwrap(), "-XX:+UseG1GC -Xmx2048m -Xms32m");
        assert_eq!(decide(Some(4096), &[]).unwrap(), "-XX:+UseG1GC -Xmx3072m -Xms32m");
        assert_eq!(decide(Some(512), &[]).unwrap(), "-XX:+UseSerialGC -Xmx256m -Xms32m");
        assert_eq!(decide(Some(256), &[]).unwrap(), "-XX:+UseSerialGC -Xmx64m -Xms32m");
    }

    #[test]
    fn the_users_options_win() {
        for (name, value, expected) in [
            ("STRIMZI_DYNAMIC_HEAP_PERCENTAGE", "50", "-XX:+UseG1GC -Xmx2048m -Xms32m"),
            ("STRIMZI_DYNAMIC_HEAP_MAX", "1G", "-XX:+UseSerialGC -Xmx1024m -Xms32m"),
            ("KAFKA_HEAP_OPTS", "-Xms1g -Xmx1g", "-XX:+UseSerialGC -Xms1g -Xmx1g"),
            ("KAFKA_HEAP_OPTS", "-Xms3500M", "-XX:+UseG1GC -Xmx3500m -Xms3500M"),
            ("KAFKA_HEAP_OPTS", "-Xmx16m", "-XX:+UseSerialGC -Xmx16m"),
            ("KAFKA_JVM_PERFORMANCE_OPTS", "-XX:+UseZGC", "-Xmx3072m -Xms32m -XX:+UseZGC"),
            ("JAVA_TOOL_OPTIONS", "-XX:+UseParallelGC -XX:MaxRAMPercentage=60", ""),
        ] {
            assert_eq!(decide(Some(4096), &[(name, value)]).unwrap(), expected, "{name}={value}");
        }
        let refusal = decide(None, &[("STRIMZI_DYNAMIC_HEAP_PERCENTAGE", "0")]).unwrap_err();
        assert_eq!(refusal.to_string(), "STRIMZI_DYNAMIC_HEAP_PERCENTAGE: must be a number from 1 to 100; got \"0\"");
    }
}

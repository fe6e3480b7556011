//! Subject names, their contexts and their topics. `:.team:orders-value` is the subject `orders-value` in the context `.team`;
//! a name without that prefix is in the default context. Each context has its own ids.

/// The context of subjects without a prefix.
pub const DEFAULT_CONTEXT: &str = ".";

/// The context whose configuration and mode apply to all other contexts. It holds no schemas.
pub const GLOBAL_CONTEXT: &str = ".__GLOBAL";

/// Splits a subject into its context and its name. The name is empty if the text only names a context.
pub fn split(subject: &str) -> (&str, &str) {
    match subject.strip_prefix(':').filter(|rest| rest.starts_with('.')) {
        Some(rest) => rest.split_once(':').unwrap_or((rest, "")),
        None => (DEFAULT_CONTEXT, subject),
    }
}

/// Returns the context of a subject.
pub fn context(subject: &str) -> &str {
    split(subject).0
}

/// Returns the topic of a subject that is named `<topic>-key`, `<topic>-value` or `<topic>-<record name>`, in any context.
pub fn topic_of(subject: &str) -> Option<&str> {
    /// Kafka's limit.
    const TOPIC_BYTES_MAX: usize = 249;
    let (topic, suffix) = split(subject).1.rsplit_once('-')?;
    let is_name = |text: &str| {
        !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
    };
    // The subject of a reference is usually a file's name.
    let is_file = [".proto", ".json", ".avsc"].iter().any(|extension| suffix.ends_with(extension));
    let is_topic = is_name(topic) && topic.len() <= TOPIC_BYTES_MAX && topic != "." && topic != "..";
    // A JSON Schema's record name is its title, which is free text.
    (is_topic && !is_file && !suffix.is_empty() && !suffix.contains('/')).then_some(topic)
}

/// Joins a context and a name, in the spelling that the log uses.
pub fn qualify(context: &str, name: &str) -> String {
    // Without the prefix, a name that looks like a qualified subject would move to another context.
    if context == DEFAULT_CONTEXT && !name.starts_with(":.") { name.to_owned() } else { format!(":{context}:{name}") }
}

/// Returns the subject that `name` means when the subject `parent` uses it in a reference or an alias.
pub fn resolve(parent: &str, name: &str) -> String {
    match split(name) {
        (DEFAULT_CONTEXT, name) => qualify(context(parent), name),
        (context, name) => qualify(context, name),
    }
}

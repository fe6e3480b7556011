//! Subject names and their contexts. `:.team:orders-value` is the subject `orders-value` in the context `.team`; a name
//! without that prefix is in the default context. Each context has its own ids.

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

//! The `allowList` of Strimzi's metrics reporter, as a setting of our programs.
//!
//! The programs match in linear time, so they lack lookaround and backreferences. The names of their metrics are known
//! here, so such an entry is replaced by the names that it selects.

use ottla_metrics::AllowList;
pub use ottla_metrics::table::Process;

use crate::settings::KeyPattern;

/// An entry that selects nothing. It keeps a list from becoming empty, which would select the default metrics.
const NOTHING: &str = "none";

/// Returns the value of the setting. Invalid entries are kept, for the caller's check of the value.
pub fn setting(entries: &[String], process: Process) -> String {
    let replace = |entry: &str| {
        let pattern = AllowList::parse(entry).err().and_then(|_| KeyPattern::new(entry.trim()).ok());
        let Some(pattern) = pattern else { return entry.to_owned() };
        let names: Vec<String> = AllowList::names(process).into_iter().filter(|name| pattern.matches(name)).collect();
        if names.is_empty() { NOTHING.to_owned() } else { names.join(",") }
    };
    // The reporter splits the joined list at every comma.
    entries.iter().flat_map(|entry| entry.split(',')).map(replace).collect::<Vec<_>>().join(",")
}

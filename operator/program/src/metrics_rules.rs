//! Checks the rules of `metricsConfig` once for each text, and not on the thread that serves all clusters.

use std::collections::BTreeMap;
use std::sync::Mutex;

use ottla_plan::rules::metrics::{CheckedRules, check_rules};

use crate::context::lock;

/// The total size of the remembered texts. Strimzi's example has about 8 KB, so this is enough for a thousand different ones.
const BYTES_MAX: usize = 8 << 20;

/// The results by text.
type Results = BTreeMap<String, Result<CheckedRules, String>>;

static RESULTS: Mutex<Results> = Mutex::new(Results::new());

/// Returns the result of [`check_rules`].
pub(crate) async fn check(text: &str) -> Result<CheckedRules, String> {
    if let Some(known) = lock(&RESULTS).get(text) {
        return known.clone();
    }
    let owned = text.to_owned();
    let checked =
        tokio::task::spawn_blocking(move || check_rules(&owned)).await.expect("checking rules does not panic");
    let mut results = lock(&RESULTS);
    if BYTES_MAX < text.len() + results.keys().map(String::len).sum::<usize>() {
        results.clear();
    }
    results.insert(text.to_owned(), checked.clone());
    checked
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_text_is_checked_once() {
        let text = "rules: [{pattern: 'kafka.server<type=(.+)>', name: a}]";
        assert_eq!(check(text).await, check_rules(text));
        // A thread without a runtime cannot start another check.
        let again = std::thread::spawn(|| check(text).now_or_never()).join().unwrap();
        assert_eq!(again, Some(check_rules(text)));
    }
}

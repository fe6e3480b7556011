//! Keeps brokers from routing a connection that shows leaders, or decides by them.
//!
//! For a diskless topic, Metadata tells a client whose zone is known that a replica in that zone is the leader.

use ottla_client::Settings;

/// The default client ids of the command line and the console, which brokers never route.
const NEVER_ROUTED: [&str; 2] = ["ottla-admin", "ottla-console"];

/// The part of a client id that switches routing off. It goes first, because the first part with a zone counts.
const NO_ZONE: &str = "diskless_az=none,";

/// Returns settings with which Metadata names the real leaders. Only a client id that the user has chosen changes.
pub fn with_real_leaders(mut settings: Settings) -> Settings {
    if !NEVER_ROUTED.contains(&settings.client_id.as_str()) && !settings.client_id.starts_with(NO_ZONE) {
        settings.client_id.insert_str(0, NO_ZONE);
    }
    settings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_client_id_that_could_be_routed_changes() {
        for (given, expected) in [
            (Settings::default().client_id.as_str(), "ottla-admin"),
            ("ottla-console", "ottla-console"),
            ("shop", "diskless_az=none,shop"),
            ("shop,diskless_az=a", "diskless_az=none,shop,diskless_az=a"),
            ("diskless_az=none,shop", "diskless_az=none,shop"),
        ] {
            let settings = Settings { client_id: given.to_owned(), ..Settings::default() };
            assert_eq!(with_real_leaders(settings).client_id, expected);
        }
    }
}

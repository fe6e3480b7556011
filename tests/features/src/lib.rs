//! Nothing but its manifest: one set of features for the dependencies that our crates share.
//!
//! Cargo compiles a dependency with the features that the selected packages ask for. `cargo test --package` with one package
//! and then another therefore compiled the same crates again and again, and with them everything above. Each crate of ours
//! depends on this one for its tests, so every selection asks for the same. No product depends on it.
//!
//! After an update, `cargo test --no-run --verbose` shows whether something is compiled that was `Fresh` for another
//! package; the feature that makes the difference belongs in the manifest.
//! docs/internals/design/tests.md#one-set-of-features says what else was weighed.

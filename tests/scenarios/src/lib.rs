//! User workflows as scripts: apply manifests, change a field, kill a node, write and read records. A script runs on
//! any [`Driver`]: `tests/local` uses local processes, and `tests/end-to-end` a real Kubernetes. On both, the final
//! statuses of all resources must match the accepted file next to the script.
//!
//! The scripts are in `scripts/`; [`script`] describes their syntax. Reading order: [`script`], [`driver`], [`play()`],
//! [`records`], [`status`].

pub mod driver;
pub mod play;
pub mod records;
pub mod script;
pub mod status;

use std::path::Path;

pub use driver::{Driver, Node};
pub use play::play;

/// Returns the root of the checkout.
#[must_use]
pub fn checkout() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("this crate lies two folders below the root")
}

/// Returns the folder of the scripts.
#[must_use]
pub fn scripts() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/scripts"))
}

/// Defines a test for each named script. A script's name states what it proves.
#[macro_export]
macro_rules! scenarios {
    ($play:path: $($(#[$attribute:meta])* $name:ident)*) => {
        $(
            $(#[$attribute])*
            #[test]
            fn $name() {
                $play(stringify!($name));
            }
        )*
        /// The scripts that are played here.
        #[allow(dead_code, reason = "the end-to-end tests do not read it")]
        const SCENARIOS: &[&str] = &[$(stringify!($name)),*];
    };
}

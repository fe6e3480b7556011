//! Kafka Connect plugins without a Docker daemon and without root.
//!
//! [`fetch`] turns the `plugins` of a `spec.build` into the directories that Strimzi's image build would create. [`push`]
//! appends these to an image as one layer. [`find_unlisted_class`] tells whether a worker may skip scanning them.
//!
//! All functions block, and report their progress on standard error. An error is one paragraph that fits into a condition.

mod artifact;
mod credentials;
mod digest;
mod discovery;
mod download;
mod fetch;
mod ftp;
mod http;
mod image;
mod maven;
mod unpack;

pub use artifact::{Artifact, Download, MavenArtifact, Mirror, Plugin};
pub use credentials::Credentials;
pub use digest::sha256;
pub use discovery::find_unlisted_class;
pub use fetch::{FetchOptions, fetch};
pub use image::{PushOptions, Reference, push};
pub use maven::run_maven;

//! The annotation that stops a whole cluster, and the phases that its status shows meanwhile.

/// Annotation that users set on a cluster: `true` or `false`.
pub const HIBERNATE: &str = "ottla.io/hibernate";

/// The phase of a cluster whose pods are stopping.
pub const HIBERNATING: &str = "Hibernating";
/// The phase and the condition of a cluster whose pods have stopped.
pub const HIBERNATED: &str = "Hibernated";
/// The phase from the end of hibernation until the cluster is ready.
pub const WAKING: &str = "Waking";

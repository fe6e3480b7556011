//! The lowest floor: the state, the input and the output that all handlers share.

pub(crate) mod answer;
pub(crate) mod apis;
pub mod audit;
pub mod authorizer;
pub(crate) mod context;
pub mod gssapi;
pub(crate) mod inquiry;
pub(crate) mod peer;
pub(crate) mod response;
pub mod served;
pub(crate) mod summary;
pub(crate) mod topics;
pub(crate) mod work;

//! The top floor: takes a request from the shell to its handler.

pub(crate) mod decided;
pub(crate) mod request;
pub(crate) mod throttle;

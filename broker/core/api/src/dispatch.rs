//! The top floor: takes a request from the shell to its handler, on this node or on the active controller. The modules
//! are declared in the order in which a request passes them.

mod request;

mod throttle;

pub(crate) mod wide;

mod policy;

mod preflight;

mod hand_over;

mod forward_configs;

pub(crate) mod cost;
mod forward;

mod controller;
pub(crate) mod refusals;

//! A *stand-in* is an in-sync replica of a diskless partition that acts as its leader for the clients of one zone.
//!
//! It queues their produces for a window, uploads the batches, and *delivers* pointers to the leader in a numbered *stream*.
//! The leader runs the produces of each client connection as if that connection were its own, and returns a *receipt* for
//! each. So only the leader validates, orders and acknowledges. A leader in the client's zone takes the same steps.
//!
//! `api` authorizes, charges quotas and knows a client's zone. docs/internals/design/diskless.md gives the reasons.
//!
//! Reading order: [`choice`], `produce`, `outbox`, `pace` and `send` (the stand-in), `intake` and `receive` (the leader), `messages`.

pub mod choice;
mod intake;
mod messages;
mod outbox;
mod pace;
mod produce;
mod receive;
mod send;
mod share_clients;
mod stand_ins;

pub use produce::{Outcome, RequestFields};
pub use send::Enqueued;
pub use share_clients::ShareClients;
pub use stand_ins::StandIns;

//! Fair shares of a server, so that one caller cannot take it from the others.
//!
//! A lone caller may use nearly everything, because a whole deployment can be behind one address. Shares apply only
//! when something runs out.
//!
//! Reading order: [`Caller`], [`Shares`] for places, [`Budget`] for memory, and [`Turns`] for work.

mod budget;
mod caller;
mod shares;
mod turns;

pub use self::budget::{Budget, Portion};
pub use self::caller::Caller;
pub(crate) use self::caller::FORWARDED_FOR;
pub use self::shares::Shares;
pub use self::turns::{Busy, Turn, Turns};

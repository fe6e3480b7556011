//! The table of all metrics, and their pages in Prometheus' text format.
//!
//! A process adds values to a [`Page`] under their default names. The page's [`Spelling`] decides what a scraper sees:
//! those names, the names of Strimzi's metrics reporter, or the names that the user's rules for the JMX exporter produce.
//! Deliberately not here: measuring anything but the process itself, and serving HTTP.
//!
//! Reading order: [`table`], `bean`, `page`, then `reporter` and `rules` for the two other spellings.

pub mod table;

mod bean;
mod page;
mod pattern;
mod process;
mod reporter;
mod rules;

pub use self::page::{Number, Page, Spelling};
pub use self::reporter::AllowList;
pub use self::rules::Rules;

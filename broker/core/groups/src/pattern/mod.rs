//! Regular expressions over topic names, with the meaning that they have in Kafka's broker: RE2/J's syntax, matched against the whole name.
//!
//! Matching never backtracks. The size of an expression and the work of one search are bounded, because any client may send one.

mod class;
mod parse;

use regex_automata::hybrid::dfa::DFA;
use regex_automata::nfa::thompson::pikevm::PikeVM;
use regex_automata::nfa::thompson::{self, NFA, WhichCaptures};
use regex_automata::{Anchored, Input, MatchKind};
use regex_syntax::hir::{Hir, Look};

/// The longest expression that the key of a record can hold.
const TEXT_BYTES_MAX: usize = i16::MAX as usize;

/// Room for the longest expression if it only lists names. Nested repetitions such as `(a{1000}){1000}` exceed it.
const PROGRAM_BYTES_MAX: usize = 2 << 20;

/// The memory for the states that the fast matcher builds lazily, in addition to the minimum that the program needs.
const CACHE_BYTES: usize = 512 << 10;

/// Bounds the work of the slow matcher, in states of the program times bytes of names, to a few tenths of a second.
const STEPS_MAX: usize = 50_000_000;

/// A compiled regular expression.
#[derive(Clone, Debug)]
pub struct Pattern {
    program: NFA,
}

/// Why a regular expression is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PatternError {
    /// It is not valid. The description is RE2/J's.
    #[error("{0}")]
    Syntax(&'static str),
    /// It is too long, too deeply nested, or repeats too much.
    #[error("expression too large")]
    TooLarge,
    /// Matching it against all names would take too long.
    #[error("expression too expensive to match against the topics of this cluster")]
    TooExpensive,
}

impl Pattern {
    /// Compiles a regular expression.
    ///
    /// # Errors
    /// If the expression is invalid or too large.
    pub fn compile(text: &str) -> Result<Pattern, PatternError> {
        if TEXT_BYTES_MAX < text.len() {
            return Err(PatternError::TooLarge);
        }
        let whole = Hir::concat(vec![parse::parse(text)?, Hir::look(Look::End)]);
        let config =
            thompson::Config::new().which_captures(WhichCaptures::Implicit).nfa_size_limit(Some(PROGRAM_BYTES_MAX));
        let program = NFA::compiler().configure(config).build_from_hir(&whole).map_err(|_| PatternError::TooLarge)?;
        Ok(Pattern { program })
    }

    /// Returns the names that match. They must be ASCII, as topic names are.
    ///
    /// # Errors
    /// If matching exceeds the work limit.
    pub fn select<'n>(&self, names: impl Iterator<Item = &'n str>) -> Result<Vec<&'n str>, PatternError> {
        // The fast matcher gives up when its cache is full. The slow one then takes the names that it cannot decide.
        let config = DFA::config().match_kind(MatchKind::All).minimum_cache_clear_count(Some(0));
        let least = config.get_minimum_cache_capacity(&self.program).map_err(|_| PatternError::TooLarge)?;
        let fast =
            DFA::builder().configure(config.cache_capacity(least + CACHE_BYTES)).build_from_nfa(self.program.clone());
        let fast = fast.map_err(|_| PatternError::TooLarge)?;
        let slow = PikeVM::new_from_nfa(self.program.clone()).map_err(|_| PatternError::TooLarge)?;
        let (mut fast_cache, mut slow_cache) = (fast.create_cache(), slow.create_cache());
        let (mut selected, mut steps_left) = (Vec::new(), STEPS_MAX);
        for name in names {
            let input = Input::new(name).anchored(Anchored::Yes).earliest(true);
            let is_match = match fast.try_search_fwd(&mut fast_cache, &input) {
                Ok(found) => found.is_some(),
                Err(_) => {
                    let steps = self.program.states().len() * (name.len() + 1);
                    steps_left = steps_left.checked_sub(steps).ok_or(PatternError::TooExpensive)?;
                    slow.is_match(&mut slow_cache, input)
                }
            };
            selected.extend(is_match.then_some(name));
        }
        Ok(selected)
    }
}

#[cfg(test)]
mod tests;

//! Translates RE2/J's syntax into the syntax tree of the regex library.
//!
//! The library's own syntax is similar but not the same: it has no `\Q…\E` and no octal escapes, reads `[a&&b]` and `[a--b]` as set
//! operations, refuses a literal `{`, and accepts `a**` and `(?x)`.

use std::collections::BTreeSet;

use regex_syntax::hir::{Hir, Look, Repetition};

use super::PatternError::{self, Syntax, TooLarge};
use super::class::Ascii;

/// The parser and the library's compiler recurse once for each level of groups and repetitions.
const DEPTH_MAX: usize = 50;

/// RE2/J's limit for the numbers in `{n,m}`.
const REPEAT_MAX: u32 = 1000;

const BAD_ESCAPE: PatternError = Syntax("invalid escape sequence");
const BAD_RANGE: PatternError = Syntax("invalid character class range");
const BAD_FLAGS: PatternError = Syntax("invalid or unsupported Perl syntax");
const OPEN_CLASS: PatternError = Syntax("missing closing ]");

struct Parser<'t> {
    rest: &'t str,
    /// Whether `(?i)` is in effect. The other flags concern line breaks and greediness, which cannot change whether a name matches.
    folds: bool,
    capture_names: BTreeSet<&'t str>,
}

/// An expression, and the number of levels in it.
type Nested = (Hir, usize);

pub(super) fn parse(text: &str) -> Result<Hir, PatternError> {
    let mut parser = Parser { rest: text, folds: false, capture_names: BTreeSet::new() };
    let (expression, _) = parser.alternation(0)?;
    if parser.rest.is_empty() { Ok(expression) } else { Err(Syntax("unexpected )")) }
}

impl<'t> Parser<'t> {
    fn eat(&mut self, prefix: &str) -> bool {
        self.rest.strip_prefix(prefix).map(|rest| self.rest = rest).is_some()
    }

    fn next(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(next)
    }

    /// Consumes the text up to and including `end`, and returns it without `end`.
    fn until(&mut self, end: &str) -> Option<&'t str> {
        let (before, after) = self.rest.split_once(end)?;
        self.rest = after;
        Some(before)
    }

    /// Parses up to the end of the text or a closing parenthesis. `depth` is the number of open groups.
    fn alternation(&mut self, depth: usize) -> Result<Nested, PatternError> {
        let (mut branches, mut levels) = (Vec::new(), 0);
        loop {
            let items = self.sequence(depth)?;
            levels = items.iter().map(|(_, levels)| *levels).fold(levels, usize::max);
            branches.push(Hir::concat(items.into_iter().map(|(item, _)| item).collect()));
            if !self.eat("|") {
                return Ok((Hir::alternation(branches), levels + 1));
            }
        }
    }

    fn sequence(&mut self, depth: usize) -> Result<Vec<Nested>, PatternError> {
        let (mut items, mut follows_repetition) = (Vec::<Nested>::new(), false);
        while !self.rest.is_empty() && !self.rest.starts_with(['|', ')']) {
            // RE2/J does not let a literal brace be repeated either.
            let is_brace = self.rest.starts_with('{');
            let repetition = self.repetition()?;
            if let Some((min, max)) = repetition {
                if follows_repetition {
                    return Err(Syntax("invalid nested repetition operator"));
                }
                let (sub, levels) = items.pop().ok_or(Syntax("missing argument to repetition operator"))?;
                if 2 * DEPTH_MAX < levels {
                    return Err(TooLarge);
                }
                items.push((Hir::repetition(Repetition { min, max, greedy: true, sub: Box::new(sub) }), levels + 1));
            } else if self.eat("(") {
                items.extend(self.group(depth + 1)?);
            } else if self.eat(r"\Q") {
                let quoted = self.until(r"\E").unwrap_or_else(|| std::mem::take(&mut self.rest));
                items.extend(quoted.chars().map(|character| (self.literal(character.into()), 0)));
            } else {
                items.push((self.atom()?, 0));
            }
            follows_repetition = repetition.is_some() || is_brace;
        }
        Ok(items)
    }

    /// Parses a repetition operator, if there is one. A brace that starts none is a literal.
    fn repetition(&mut self) -> Result<Option<(u32, Option<u32>)>, PatternError> {
        let simple = [("*", (0, None)), ("+", (1, None)), ("?", (0, Some(1)))];
        let found = simple.into_iter().find(|(operator, _)| self.eat(operator)).map(|(_, counts)| counts);
        let Some((min, max)) = found.or_else(|| self.counts()) else { return Ok(None) };
        if REPEAT_MAX < min || max.is_some_and(|max| REPEAT_MAX < max || max < min) {
            return Err(Syntax("invalid repeat count"));
        }
        self.eat("?");
        Ok(Some((min, max)))
    }

    fn counts(&mut self) -> Option<(u32, Option<u32>)> {
        let number = |digits: &str| {
            let is_number = digits.bytes().all(|byte| byte.is_ascii_digit()) && !digits.is_empty();
            (is_number && (digits == "0" || !digits.starts_with('0'))).then(|| digits.parse().unwrap_or(u32::MAX))
        };
        let inner = self.rest.strip_prefix('{')?;
        let (inner, rest) = inner.split_at(inner.find(|next: char| !next.is_ascii_digit() && next != ',')?);
        let counts = match inner.split_once(',') {
            None => (number(inner)?, number(inner)),
            Some((min, "")) => (number(min)?, None),
            Some((min, max)) => (number(min)?, Some(number(max)?)),
        };
        self.rest = rest.strip_prefix('}')?;
        Some(counts)
    }

    /// Parses what follows an opening parenthesis. Returns `None` for flags that apply to the rest of the enclosing group.
    fn group(&mut self, depth: usize) -> Result<Option<Nested>, PatternError> {
        if DEPTH_MAX < depth {
            return Err(TooLarge);
        }
        let outer_folds = self.folds;
        if self.eat("?P<") || self.eat("?<") {
            let is_name =
                |name: &&str| !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
            let name = self.until(">").filter(is_name).ok_or(Syntax("invalid named capture"))?;
            if !self.capture_names.insert(name) {
                return Err(Syntax("duplicate capture group name"));
            }
        } else if self.eat("?") && self.flags()? == ')' {
            return Ok(None);
        }
        let inner = self.alternation(depth)?;
        self.folds = outer_folds;
        if self.eat(")") { Ok(Some(inner)) } else { Err(Syntax("missing closing )")) }
    }

    /// Parses flags, and returns the `:` or `)` that ends them.
    fn flags(&mut self) -> Result<char, PatternError> {
        let (mut sets, mut needs_flag) = (true, false);
        loop {
            match self.next().ok_or(BAD_FLAGS)? {
                'i' => (self.folds, needs_flag) = (sets, false),
                'm' | 's' | 'U' => needs_flag = false,
                '-' if sets => (sets, needs_flag) = (false, true),
                end @ (':' | ')') if !needs_flag => return Ok(end),
                _ => return Err(BAD_FLAGS),
            }
        }
    }

    fn atom(&mut self) -> Result<Hir, PatternError> {
        let looks = [
            ("^", Look::Start),
            ("$", Look::End),
            (r"\A", Look::Start),
            (r"\z", Look::End),
            (r"\b", Look::WordAscii),
            (r"\B", Look::WordAsciiNegate),
        ];
        if let Some((_, look)) = looks.into_iter().find(|(text, _)| self.eat(text)) {
            Ok(Hir::look(look))
        } else if self.eat(".") {
            Ok(Ascii::ALL.to_hir())
        } else if self.eat("[") {
            self.bracket().map(Ascii::to_hir)
        } else if let Some(class) = self.named_class()? {
            Ok(class.to_hir())
        } else {
            self.character().map(|code| self.literal(code))
        }
    }

    fn literal(&self, code: u32) -> Hir {
        Ascii::range(code, code, self.folds).to_hir()
    }

    /// Parses what follows an opening bracket.
    fn bracket(&mut self) -> Result<Ascii, PatternError> {
        let (negates, mut set, mut is_first) = (self.eat("^"), Ascii::default(), true);
        while std::mem::take(&mut is_first) || !self.eat("]") {
            if let Some((name, rest)) = self.rest.strip_prefix("[:").and_then(|rest| rest.split_once(":]")) {
                let class = Ascii::posix(name.strip_prefix('^').unwrap_or(name)).ok_or(BAD_RANGE)?;
                set = set.union(class.folded(self.folds).negated(name.starts_with('^')));
                self.rest = rest;
            } else if let Some(class) = self.named_class()? {
                set = set.union(class);
            } else {
                let first = self.character()?;
                let last = if !self.rest.starts_with("-]") && self.eat("-") { self.character()? } else { first };
                if last < first {
                    return Err(BAD_RANGE);
                }
                set = set.union(Ascii::range(first, last, self.folds));
            }
        }
        Ok(set.negated(negates))
    }

    /// Parses a class such as `\d` or `\p{Lu}`, if there is one.
    fn named_class(&mut self) -> Result<Option<Ascii>, PatternError> {
        let Some(letter) = self.rest.strip_prefix('\\').and_then(|rest| rest.chars().next()) else { return Ok(None) };
        let (negates, letter) = (letter.is_ascii_uppercase(), letter.to_ascii_lowercase());
        if let Some(class) = Ascii::perl(letter) {
            self.rest = &self.rest[2..];
            return Ok(Some(class.negated(negates)));
        } else if letter != 'p' {
            return Ok(None);
        }
        self.rest = &self.rest[2..];
        let name = if self.eat("{") { self.until("}").map(str::to_owned) } else { self.next().map(String::from) };
        let name = name.ok_or(BAD_RANGE)?;
        let class = Ascii::unicode(name.strip_prefix('^').unwrap_or(&name)).ok_or(BAD_RANGE)?;
        Ok(Some(class.folded(self.folds).negated(negates != name.starts_with('^'))))
    }

    /// Parses a single character, which may be escaped, and returns its code point. The text can end here only inside brackets.
    fn character(&mut self) -> Result<u32, PatternError> {
        let first = self.next().ok_or(OPEN_CLASS)?;
        if first != '\\' {
            return Ok(first.into());
        }
        let is_octal = |text: &str| text.starts_with(|digit: char| digit.is_digit(8));
        match self.next().ok_or(Syntax("trailing backslash at end of expression"))? {
            // A single digit other than 0 would be a backreference.
            digit @ '0'..='7' if digit == '0' || is_octal(self.rest) => {
                let more = self.rest.chars().take(2).take_while(|digit| digit.is_digit(8)).count();
                let digits = format!("{digit}{}", &self.rest[..more]);
                self.rest = &self.rest[more..];
                u32::from_str_radix(&digits, 8).map_err(|_| BAD_ESCAPE)
            }
            'x' => {
                let digits = if self.eat("{") { self.until("}").map(str::to_owned) } else { self.two_characters() };
                let digits = digits.filter(|digits| digits.bytes().all(|digit| digit.is_ascii_hexdigit()));
                let code = digits.and_then(|digits| u32::from_str_radix(&digits, 16).ok());
                code.filter(|code| *code <= char::MAX.into()).ok_or(BAD_ESCAPE)
            }
            'a' => Ok(7),
            'f' => Ok(12),
            'n' => Ok(10),
            'r' => Ok(13),
            't' => Ok(9),
            'v' => Ok(11),
            other if other.is_ascii_alphanumeric() => Err(BAD_ESCAPE),
            other => Ok(other.into()),
        }
    }

    fn two_characters(&mut self) -> Option<String> {
        [self.next(), self.next()].into_iter().collect()
    }
}

//! Regular expressions and replacement texts in Java's syntax, matched in linear time.
//!
//! A lazy DFA rejects the many rules that do not match a series. The slower engine, which finds the groups, runs only
//! for the one that does.

use std::fmt;

use regex_automata::hybrid::dfa::{self, DFA};
use regex_automata::nfa::thompson::pikevm::PikeVM;
use regex_automata::nfa::thompson::{Compiler, Config};
use regex_automata::util::captures::Captures;
use regex_automata::{Anchored, Input, PatternID};
use regex_syntax::ast::ErrorKind;

/// The limit of a compiled expression, and of its DFA's cache. The largest of Strimzi's examples needs a tenth of it.
const BYTES_MAX: usize = 128 << 10;

/// A compiled expression.
#[derive(Debug)]
pub(crate) struct Pattern {
    dfa: DFA,
    cache: dfa::Cache,
    groups: PikeVM,
}

/// Why an expression cannot be compiled.
#[derive(Debug)]
pub(crate) enum PatternError {
    /// Java accepts it, but it needs backtracking.
    Unsupported,
    Invalid(String),
}

/// A replacement text, such as `kafka_$1_total`.
#[derive(Debug)]
pub(crate) struct Template(Vec<Part>);

#[derive(Debug)]
enum Part {
    Text(char),
    Group(usize),
}

impl Pattern {
    /// Compiles an expression that must match the whole text.
    pub(crate) fn whole(java: &str) -> Result<Pattern, PatternError> {
        Pattern::compile(&format!("^(?:{})$", translate(java)))
    }

    /// Compiles an expression as the JMX exporter does. Of several matches, the last one is used.
    pub(crate) fn anywhere(java: &str) -> Result<Pattern, PatternError> {
        Pattern::compile(&format!("^.*(?:{}).*$", translate(java)))
    }

    fn compile(text: &str) -> Result<Pattern, PatternError> {
        // Java's classes such as \w are ASCII by default.
        let parsed = regex_syntax::ParserBuilder::new().unicode(false).utf8(false).build().parse(text);
        let hir = parsed.map_err(|error| match &error {
            regex_syntax::Error::Parse(error) => match error.kind() {
                ErrorKind::UnsupportedLookAround | ErrorKind::UnsupportedBackreference => PatternError::Unsupported,
                kind => PatternError::Invalid(kind.to_string()),
            },
            regex_syntax::Error::Translate(error) => PatternError::Invalid(error.kind().to_string()),
            _ => PatternError::Invalid(error.to_string()),
        })?;
        let too_large = || PatternError::Invalid("it is too large".to_owned());
        let config = Config::new().utf8(false).nfa_size_limit(Some(BYTES_MAX));
        let nfa = Compiler::new().configure(config).build_from_hir(&hir).map_err(|_size| too_large())?;
        let config = DFA::config().cache_capacity(BYTES_MAX).skip_cache_capacity_check(true);
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa.clone()).map_err(|_size| too_large())?;
        let groups = PikeVM::new_from_nfa(nfa).map_err(|_size| too_large())?;
        Ok(Pattern { cache: dfa.create_cache(), dfa, groups })
    }

    pub(crate) fn is_match(&mut self, text: &str) -> bool {
        // The search cannot fail: the DFA has no quit bytes, and never gives up on its cache.
        matches!(self.dfa.try_search_fwd(&mut self.cache, &Input::new(text).anchored(Anchored::Yes)), Ok(Some(_)))
    }

    /// Returns the groups, if the text matches.
    pub(crate) fn captures(&mut self, text: &str) -> Option<Captures> {
        self.is_match(text).then(|| {
            let (mut cache, mut captures) = (self.groups.create_cache(), self.groups.create_captures());
            self.groups.search(&mut cache, &Input::new(text).anchored(Anchored::Yes), &mut captures);
            captures
        })
    }
}

impl fmt::Display for PatternError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PatternError::Unsupported => f.write_str("lookaround and backreferences are not supported"),
            PatternError::Invalid(why) => f.write_str(why),
        }
    }
}

impl Template {
    /// Reads a replacement as Java's `Matcher.replaceAll` does: `$12` is group 12 if there is one, and otherwise group 1
    /// followed by a 2.
    pub(crate) fn parse(text: &str, pattern: Option<&Pattern>) -> Result<Template, String> {
        let groups = pattern.map(|pattern| pattern.groups.get_nfa().group_info());
        let count = groups.map_or(0, |groups| groups.group_len(PatternID::ZERO));
        let digit = |one: &char| one.to_digit(10).map(|digit| digit as usize);
        let (mut parts, mut rest) = (Vec::new(), text.chars().peekable());
        while let Some(one) = rest.next() {
            parts.push(match one {
                '\\' => Part::Text(rest.next().ok_or("must not end in a backslash")?),
                '$' => {
                    let mut group = match rest.next() {
                        Some('{') => {
                            let name: String = rest.by_ref().take_while(|one| *one != '}').collect();
                            let group = groups.and_then(|groups| groups.to_index(PatternID::ZERO, &name));
                            parts.push(Part::Group(group.ok_or("must refer only to groups of the pattern")?));
                            continue;
                        }
                        next => next.as_ref().and_then(digit).ok_or("must have a group after each $")?,
                    };
                    while let Some(longer) = rest.peek().and_then(digit).map(|digit| group * 10 + digit)
                        && longer < count
                    {
                        group = longer;
                        rest.next();
                    }
                    if count <= group {
                        return Err("must refer only to groups of the pattern".to_owned());
                    }
                    Part::Group(group)
                }
                _ => Part::Text(one),
            });
        }
        Ok(Template(parts))
    }

    /// Fills in the groups of a match in `text`.
    pub(crate) fn expand(&self, text: &str, captures: Option<&Captures>) -> String {
        let mut expanded = String::new();
        for part in &self.0 {
            match part {
                Part::Text(one) => expanded.push(*one),
                Part::Group(group) => {
                    let span = captures.and_then(|captures| captures.get_group(*group));
                    let bytes = span.map_or(&[][..], |span| &text.as_bytes()[span.range()]);
                    expanded.push_str(&String::from_utf8_lossy(bytes));
                }
            }
        }
        expanded
    }
}

/// Rewrites the escapes that only Java has, or that mean something else in Java.
fn translate(java: &str) -> String {
    const POSIX: [&str; 13] = [
        "Lower", "Upper", "ASCII", "Alpha", "Digit", "Alnum", "Punct", "Graph", "Print", "Blank", "Cntrl", "XDigit",
        "Space",
    ];
    let (mut text, mut rest) = (String::new(), java);
    while let Some((before, after)) = rest.split_once('\\') {
        text.push_str(before);
        let mut letters = after.chars();
        let letter = letters.next();
        rest = letters.as_str();
        let class =
            rest.strip_prefix('{').and_then(|rest| rest.split_once('}')).filter(|(name, _)| POSIX.contains(name));
        match (letter, class) {
            (Some(letter @ ('p' | 'P')), Some((name, after))) => {
                let negation = if letter == 'P' { "^" } else { "" };
                text.push_str(&format!("[[:{negation}{}:]]", name.to_lowercase()));
                rest = after;
            }
            (Some('Q'), _) => {
                let (literal, after) = rest.split_once("\\E").unwrap_or((rest, ""));
                text.push_str(&regex_syntax::escape(literal));
                rest = after;
            }
            (Some(bracket @ ('<' | '>')), _) => text.push(bracket),
            (Some('h'), _) => text.push_str("[ \\t]"),
            (Some('Z'), _) => text.push_str("\\z"),
            _ => text.extend(['\\'].into_iter().chain(letter)),
        }
    }
    text + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replace(pattern: &str, template: &str, text: &str) -> Result<String, String> {
        let mut pattern = Pattern::anywhere(pattern).map_err(|error| error.to_string())?;
        let template = Template::parse(template, Some(&pattern))?;
        Ok(template.expand(text, Some(&pattern.captures(text).ok_or("no match")?)))
    }

    #[test]
    fn patterns_and_replacements_have_the_meaning_of_java() {
        for (pattern, template, text, expected) in [
            (r"a\<(\p{Alpha}+)\>", "$1", "a<bc>", Ok("bc")),
            (r"\Qa.(\E([a-z-_]+)", "$1", "a.(b-_c", Ok("b-_c")),
            (r"\Qa.\E", "", "ab", Err("no match")),
            ("x(?<first>.)(z)?", r"${first}$12$2\$", "xaxb", Ok("bb2$")),
            (r"=(\w+)", "$1", "=aé", Ok("a")),
            ("(a)", "$2", "a", Err("must refer only to groups of the pattern")),
            ("(a)", "$", "a", Err("must have a group after each $")),
            ("a(?!b)", "", "a", Err("lookaround and backreferences are not supported")),
            ("(a", "", "a", Err("unclosed group")),
            ("(a{999}){999}", "", "a", Err("it is too large")),
        ] {
            let expected = expected.map(str::to_owned).map_err(str::to_owned);
            assert_eq!(replace(pattern, template, text), expected, "{pattern}");
        }
    }
}

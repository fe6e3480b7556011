//! `ssl.principal.mapping.rules`: maps the distinguished name of a client's certificate to the name of its principal.
//!
//! Rules are separated by commas. The first rule that matches the whole distinguished name determines the principal:
//! `DEFAULT` keeps the name, `RULE:pattern/replacement/` replaces it, and a final `L` or `U` converts the result to lower or
//! upper case. Patterns are regular expressions without look-around and back references.

use std::fmt;
use std::sync::LazyLock;

use regex_lite::{Captures, Regex};

/// The rules of one listener.
#[derive(Clone)]
pub struct PrincipalRules {
    text: String,
    rules: Vec<Rule>,
}

#[derive(Clone)]
enum Rule {
    Whole,
    Replace { is_match: Regex, pattern: Regex, replacement: Vec<Part>, case: Case },
}

#[derive(Clone)]
pub(crate) enum Part {
    Text(String),
    Group(usize),
}

#[derive(Clone, Copy)]
pub(crate) enum Case {
    Kept,
    Lower,
    Upper,
}

impl Case {
    /// Reads the letter at the end of a rule.
    pub(crate) fn of(letter: &str) -> Case {
        match letter {
            "L" => Case::Lower,
            "U" => Case::Upper,
            _ => Case::Kept,
        }
    }

    pub(crate) fn apply(self, name: String) -> String {
        match self {
            Case::Kept => name,
            Case::Lower => name.to_lowercase(),
            Case::Upper => name.to_uppercase(),
        }
    }
}

/// Matches a rule and its separator. This is Kafka's own expression, because it determines where a rule ends.
static SPLIT: LazyLock<Regex> = LazyLock::new(|| {
    let rules = r"\s*(DEFAULT|RULE:(?:\\.|[^\\/])*/(?:\\.|[^\\/])*/[LU]?.*?|.*?)\s*(?:,\s*|$)";
    Regex::new(rules).expect("a fixed expression is valid")
});

static RULE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?)$").expect("a fixed expression is valid")
});

impl PrincipalRules {
    /// Parses a list of rules.
    ///
    /// # Errors
    /// Why the rules are invalid.
    pub fn parse(text: &str) -> Result<PrincipalRules, String> {
        let texts = SPLIT.captures_iter(text.trim()).map(|found| found[1].to_owned());
        let rules =
            texts.filter(|rule| !rule.is_empty()).map(|rule| Rule::parse(&rule)).collect::<Result<Vec<_>, _>>()?;
        if rules.is_empty() {
            return Err(
                "there is no rule, so no certificate would give a principal; DEFAULT takes every name".to_owned()
            );
        }
        Ok(PrincipalRules { text: text.to_owned(), rules })
    }

    /// Returns the name of the principal, or `None` if no rule matches; such a connection must be refused.
    pub fn apply(&self, distinguished_name: &str) -> Option<String> {
        self.rules.iter().find_map(|rule| rule.apply(distinguished_name))
    }
}

impl Default for PrincipalRules {
    fn default() -> PrincipalRules {
        PrincipalRules { text: "DEFAULT".to_owned(), rules: vec![Rule::Whole] }
    }
}

impl PartialEq for PrincipalRules {
    fn eq(&self, other: &PrincipalRules) -> bool {
        self.text == other.text
    }
}

impl Eq for PrincipalRules {}

impl fmt::Debug for PrincipalRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl Rule {
    fn parse(text: &str) -> Result<Rule, String> {
        if text == "DEFAULT" {
            return Ok(Rule::Whole);
        }
        let Some(parts) = RULE.captures(text) else {
            return Err(format!(
                "`{text}` is neither DEFAULT nor of the form RULE:pattern/replacement/, optionally followed by L or U"
            ));
        };
        let compile = |pattern: &str| {
            Regex::new(pattern).map_err(|error| format!("the pattern of `{text}` is not supported: {error}"))
        };
        let pattern = compile(&parts[1])?;
        let is_match = compile(&format!(r"\A(?:{})\z", &parts[1]))?;
        let replacement = parse_replacement(&parts[2], pattern.captures_len() - 1)
            .map_err(|why| format!("the replacement of `{text}` {why}"))?;
        let case = Case::of(&parts[3]);
        Ok(Rule::Replace { is_match, pattern, replacement, case })
    }

    fn apply(&self, name: &str) -> Option<String> {
        let Rule::Replace { is_match, pattern, replacement, case } = self else { return Some(name.to_owned()) };
        if !is_match.is_match(name) {
            return None;
        }
        Some(case.apply(replace_all(pattern, name, replacement)))
    }
}

/// Replaces all matches as Java does. Java also replaces an empty match directly after another one, so `.*` matches twice.
pub(crate) fn replace_all(pattern: &Regex, name: &str, replacement: &[Part]) -> String {
    let (mut replaced, mut copied, mut from) = (String::new(), 0, 0);
    while let Some(found) = (from <= name.len()).then(|| pattern.captures_at(name, from)).flatten() {
        let whole = found.get(0).map_or(from..from, |whole| whole.range());
        replaced += &name[copied..whole.start];
        expand(replacement, &found, &mut replaced);
        copied = whole.end;
        let next = name[whole.end..].chars().next().map_or(1, char::len_utf8);
        from = if whole.is_empty() { whole.end + next } else { whole.end };
    }
    replaced + &name[copied..]
}

pub(crate) fn expand(replacement: &[Part], found: &Captures<'_>, into: &mut String) {
    for part in replacement {
        match part {
            Part::Text(text) => *into += text,
            Part::Group(number) => *into += found.get(*number).map_or("", |group| group.as_str()),
        }
    }
}

/// Parses Java's syntax for replacements, with Kafka's exception: a `$` with the number of a missing group is literal text.
pub(crate) fn parse_replacement(text: &str, groups: usize) -> Result<Vec<Part>, String> {
    let (mut parts, mut literal) = (Vec::new(), String::new());
    let mut rest = text.chars().peekable();
    while let Some(next) = rest.next() {
        match next {
            '\\' => literal.push(rest.next().ok_or("ends with a backslash")?),
            '$' => {
                let Some(first) = rest.peek().and_then(|digit| digit.to_digit(10)) else {
                    return Err("has a $ without a group number; write \\$ for a literal $".to_owned());
                };
                let mut number = first as usize;
                if groups < number {
                    if groups == 0 {
                        return Err(format!("names group {number}, and the pattern has none"));
                    }
                    literal.push('$');
                    continue;
                }
                rest.next();
                while let Some(digit) = rest.peek().and_then(|digit| digit.to_digit(10))
                    && number * 10 + digit as usize <= groups
                {
                    number = number * 10 + digit as usize;
                    rest.next();
                }
                parts.push(Part::Text(std::mem::take(&mut literal)));
                parts.push(Part::Group(number));
            }
            other => literal.push(other),
        }
    }
    parts.push(Part::Text(literal));
    Ok(parts)
}

//! `sasl.kerberos.principal.to.local.rules`: maps a Kerberos name to the name of a principal. The first rule that matches decides.
//!
//! `DEFAULT` takes the first component of a name in the default realm. `RULE:[n:format](filter)s/pattern/replacement/g/L` applies to
//! names with `n` components: it fills in the format (`$0` is the realm, `$1` and `$2` are the components), requires the result to match
//! the filter, and then replaces text and converts the case. Everything after the format is optional.

use std::fmt;
use std::sync::LazyLock;

use regex_lite::{Captures, Regex};

use crate::principal_rules::{Case, Part, expand, parse_replacement, replace_all};

/// The rules of one listener.
#[derive(Clone)]
pub struct KerberosRules {
    texts: Vec<String>,
    /// `None` stands for `DEFAULT`.
    rules: Vec<Option<Rule>>,
}

#[derive(Clone)]
struct Rule {
    components: usize,
    format: Vec<Part>,
    filter: Option<Regex>,
    substitution: Option<(Regex, Vec<Part>)>,
    is_global: bool,
    case: Case,
}

static RULE: LazyLock<Regex> = LazyLock::new(|| {
    let rule = r"^RULE:\[(?<count>\d+):(?<format>[^\]]*)\](?:\((?<filter>[^)]*)\))?(?:s/(?<from>[^/]*)/(?<to>[^/]*)/(?<all>g)?)?/?(?<case>[LU]?)$";
    Regex::new(rule).expect("a fixed expression is valid")
});

impl KerberosRules {
    /// Parses a list of rules.
    ///
    /// # Errors
    /// Which rule is invalid, and why.
    pub fn parse(texts: Vec<String>) -> Result<KerberosRules, String> {
        let parse = |text: &String| {
            (text != "DEFAULT").then(|| Rule::parse(text).map_err(|why| format!("`{text}` {why}"))).transpose()
        };
        Ok(KerberosRules { rules: texts.iter().map(parse).collect::<Result<_, _>>()?, texts })
    }

    /// Returns the name of the principal. Returns `None` if no rule matches, or if the result is empty or still has a `/` or `@`.
    pub fn apply(&self, components: &[String], realm: &str, default_realm: &str) -> Option<String> {
        let is_simple = |text: &str| !text.is_empty() && !text.contains(['/', '@']);
        let parameters: Vec<&str> = [realm].into_iter().chain(components.iter().map(String::as_str)).collect();
        // An `@` inside a component could make a filter see another realm.
        if !matches!(components.len(), 1 | 2) || !parameters.iter().all(|parameter| is_simple(parameter)) {
            return None;
        }
        let name = self.rules.iter().find_map(|rule| match rule {
            None => (realm == default_realm).then(|| components[0].clone()),
            Some(rule) => rule.apply(&parameters),
        });
        name.filter(|name| is_simple(name))
    }
}

impl PartialEq for KerberosRules {
    fn eq(&self, other: &KerberosRules) -> bool {
        self.texts == other.texts
    }
}

impl Eq for KerberosRules {}

impl fmt::Debug for KerberosRules {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.texts.fmt(f)
    }
}

impl Rule {
    fn parse(text: &str) -> Result<Rule, String> {
        let parts = RULE
            .captures(text)
            .ok_or("is neither DEFAULT nor of the form RULE:[n:format](filter)s/pattern/replacement/")?;
        let components = parts["count"].parse().map_err(|_| "has too many components")?;
        let filter = parts.name("filter").map(|filter| compile(&format!(r"\A(?:{})\z", filter.as_str())));
        Ok(Rule {
            components,
            format: parse_format(&parts["format"], components)?,
            filter: filter.transpose()?,
            substitution: parts.name("from").map(|from| parse_substitution(from.as_str(), &parts["to"])).transpose()?,
            is_global: parts.name("all").is_some(),
            case: Case::of(&parts["case"]),
        })
    }

    fn apply(&self, parameters: &[&str]) -> Option<String> {
        if parameters.len() - 1 != self.components {
            return None;
        }
        let parts = self.format.iter().map(|part| match part {
            Part::Text(text) => text.as_str(),
            Part::Group(number) => parameters[*number],
        });
        let name: String = parts.collect();
        if self.filter.as_ref().is_some_and(|filter| !filter.is_match(&name)) {
            return None;
        }
        Some(self.case.apply(match &self.substitution {
            None => name,
            Some((pattern, replacement)) if self.is_global => replace_all(pattern, &name, replacement),
            Some((pattern, replacement)) => {
                let expanded = |found: &Captures<'_>| {
                    let mut text = String::new();
                    expand(replacement, found, &mut text);
                    text
                };
                pattern.replace(&name, expanded).into_owned()
            }
        }))
    }
}

fn compile(pattern: &str) -> Result<Regex, String> {
    Regex::new(pattern).map_err(|error| format!("has a pattern that is not supported: {error}"))
}

fn parse_format(format: &str, components: usize) -> Result<Vec<Part>, String> {
    let mut pieces = format.split('$');
    let mut parts = vec![Part::Text(pieces.next().unwrap_or_default().to_owned())];
    for piece in pieces {
        let (digits, text) = piece.split_at(piece.bytes().take_while(u8::is_ascii_digit).count());
        let number = digits.parse().ok().filter(|number| *number <= components);
        let number = number.ok_or_else(|| format!("may only use $0 to ${components} in its format, got ${digits}"))?;
        parts.extend([Part::Group(number), Part::Text(text.to_owned())]);
    }
    Ok(parts)
}

fn parse_substitution(pattern: &str, replacement: &str) -> Result<(Regex, Vec<Part>), String> {
    let pattern = compile(pattern)?;
    let parse = |groups| parse_replacement(replacement, groups).map_err(|why| format!("has a replacement that {why}"));
    // The rules for certificates take a missing group as literal text. Here that would give all clients the same name.
    if parse(9)?.iter().any(|part| matches!(part, Part::Group(number) if pattern.captures_len() <= *number)) {
        return Err("has a replacement that names a group which its pattern lacks".to_owned());
    }
    let replacement = parse(pattern.captures_len() - 1)?;
    Ok((pattern, replacement))
}

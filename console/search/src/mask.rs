//! Masks: the fields of a topic's messages that the console never shows.
//!
//! A mask is applied while decoding, before any filter. Otherwise a filter could guess the hidden value bit by bit.

use aws_lc_rs::hmac;
use ottla_formats::Value;
use ottla_schema_log::Side;

/// Stands for hidden characters, however many there are.
pub(crate) const HIDDEN: &str = "••••";
/// A shorter value is hidden entirely, because its last four characters would give most of it away.
const LAST_FOUR_CHARACTERS_MIN: usize = 8;

/// One configured mask.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MaskRule {
    /// Names, in which `*` stands for any text.
    topics: Vec<String>,
    targets: Vec<Target>,
    method: Method,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Target {
    /// The whole key or value.
    Whole(Side),
    Header(String),
    /// A field below fields with the earlier names, at any distance. It also names a header.
    Field(Vec<String>),
}

/// How a masked value is shown. If several masks apply, the first of these wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Method {
    Hide,
    Hash,
    LastFour,
}

/// The masks of one topic.
#[derive(Clone, Debug)]
pub struct Masks {
    targets: Vec<(Target, Method)>,
    /// A hash without a secret would reveal a card number to anyone who tries them all.
    secret: hmac::Key,
}

impl MaskRule {
    /// Reads a mask from its three settings. `topics` and `fields` are lists with commas.
    ///
    /// # Errors
    /// A message that begins with the name of the setting.
    pub fn parse(topics: &str, fields: &str, method: Option<&str>) -> Result<MaskRule, String> {
        let items = |list: &str| list.split(',').map(|item| item.trim().to_owned()).collect::<Vec<_>>();
        let is_pattern = |topic: &String| {
            !topic.is_empty() && topic.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-*".contains(&byte))
        };
        if !items(topics).iter().all(is_pattern) {
            return Err(format!("topics: must list topic names, in which * stands for any text; got {topics:?}"));
        }
        let targets =
            items(fields).iter().map(|field| Target::parse(field)).collect::<Option<_>>().ok_or_else(|| {
                format!("fields: must list names such as card.number, or @key, @value or @header.NAME; got {fields:?}")
            })?;
        let method = match method.unwrap_or("hide") {
            "hide" => Method::Hide,
            "hash" => Method::Hash,
            "last-four" => Method::LastFour,
            other => return Err(format!("method: must be hide, last-four or hash; got {other:?}")),
        };
        Ok(MaskRule { topics: items(topics), targets, method })
    }
}

impl Target {
    fn parse(text: &str) -> Option<Target> {
        let is_name = |part: &str| !part.is_empty() && !part.contains(['*', '[', '$']);
        match (text, text.strip_prefix("@header.")) {
            ("@key", _) => Some(Target::Whole(Side::Key)),
            ("@value", _) => Some(Target::Whole(Side::Value)),
            (_, Some(name)) => is_name(name).then(|| Target::Header(name.to_owned())),
            // A path in another syntax would be accepted and never match.
            _ if text.starts_with('@') || !text.split('.').all(is_name) => None,
            _ => Some(Target::Field(text.split('.').map(str::to_owned).collect())),
        }
    }
}

impl Masks {
    /// Returns the masks that apply to a topic. Equal values have equal hashes for as long as `secret` is the same.
    pub fn of_topic(rules: &[MaskRule], topic: &str, secret: &[u8]) -> Masks {
        let rules = rules.iter().filter(|rule| rule.topics.iter().any(|pattern| is_match(pattern, topic)));
        let targets = rules.flat_map(|rule| rule.targets.iter().map(|target| (target.clone(), rule.method)));
        Masks { targets: targets.collect(), secret: hmac::Key::new(hmac::HMAC_SHA256, secret) }
    }

    /// Returns whether the topic has no mask.
    pub fn is_empty(&self) -> bool {
        self.targets.is_empty()
    }

    /// Returns whether these masks hide all that `other` hides, so that a copy reveals nothing.
    pub fn covers(&self, other: &Masks) -> bool {
        other.targets.iter().all(|(target, method)| {
            self.method(|own| own == target).is_some_and(|own| own == *method || own == Method::Hide)
        })
    }

    pub(crate) fn of_whole(&self, side: Side) -> Option<Method> {
        self.method(|target| *target == Target::Whole(side))
    }

    pub(crate) fn of_header(&self, name: &str) -> Option<Method> {
        self.method(|target| match target {
            Target::Header(wanted) => wanted.eq_ignore_ascii_case(name),
            Target::Field(wanted) => is_below(wanted, name.split('.')),
            Target::Whole(_) => false,
        })
    }

    pub(crate) fn has_fields(&self) -> bool {
        self.method(|target| matches!(target, Target::Field(_))).is_some()
    }

    /// Returns whether a name is a step in the path of a masked field.
    pub(crate) fn has_step(&self, name: &str) -> bool {
        let is_step = |step: &String| step.eq_ignore_ascii_case(name);
        self.method(|target| matches!(target, Target::Field(wanted) if wanted.iter().any(is_step))).is_some()
    }

    /// Masks the named fields of a value.
    pub(crate) fn apply<'v>(&self, value: &'v mut Value, path: &mut Vec<&'v str>) {
        let names = || path.iter().flat_map(|name| name.split('.'));
        if let Some(method) = self.method(|target| matches!(target, Target::Field(wanted) if is_below(wanted, names())))
        {
            *value = match &*value {
                Value::Null => Value::Null,
                Value::String(text) => Value::String(self.disguise(method, text)),
                Value::Number(number) => Value::String(self.disguise(method, number.as_str())),
                _ => Value::String(HIDDEN.to_owned()),
            };
            return;
        }
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.apply(item, path)),
            Value::Object(members) => {
                for (name, member) in members.iter_mut() {
                    path.push(name);
                    self.apply(member, path);
                    path.pop();
                }
            }
            _ => {}
        }
    }

    pub(crate) fn disguise(&self, method: Method, text: &str) -> String {
        let count = text.chars().count();
        match method {
            Method::LastFour if LAST_FOUR_CHARACTERS_MIN <= count => {
                HIDDEN.chars().chain(text.chars().skip(count - 4)).collect()
            }
            Method::Hash => {
                let tag = hmac::sign(&self.secret, text.as_bytes());
                format!("#{:016x}", tag.as_ref()[..8].iter().fold(0, |hash, byte| hash << 8 | u64::from(*byte)))
            }
            Method::Hide | Method::LastFour => HIDDEN.to_owned(),
        }
    }

    fn method(&self, applies: impl Fn(&Target) -> bool) -> Option<Method> {
        self.targets.iter().filter(|(target, _)| applies(target)).map(|(_, method)| *method).min()
    }
}

/// Returns whether the wanted names occur in a path in their order. Names between them, such as the branch of an Avro
/// union, must not defeat a mask.
fn is_below<'p>(wanted: &[String], mut path: impl Iterator<Item = &'p str>) -> bool {
    wanted.iter().all(|wanted| path.any(|name| name.eq_ignore_ascii_case(wanted)))
}

fn is_match(pattern: &str, name: &str) -> bool {
    let Some((prefix, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, suffix) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = name.strip_prefix(prefix).and_then(|name| name.strip_suffix(suffix));
    between.and_then(|text| middle.split('*').try_fold(text, |text, part| Some(text.split_once(part)?.1))).is_some()
}

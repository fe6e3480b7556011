//! The syntax of scripts, with one step per line:
//!
//! ```text
//! # A comment.
//! apply deploy/examples/topic.yaml              a manifest, by its path from the root of the checkout
//! set kafkatopic/my-topic spec.partitions = 5   a field, with a value as in YAML
//! remove kafkatopic/my-topic spec.config        removes a field
//! delete kafkatopic/my-topic
//! await kafka/my-cluster Ready                  until this condition holds for the latest generation
//! await kafka/my-cluster NotReady listeners     likewise, with this text in its reason or message
//! write my-topic 300                            writes records, all of which must be acknowledged
//! read my-topic readers                         a group reads its unread records, each exactly once
//! tool topics --describe --topic my-topic => PartitionCount: 5      runs a Kafka tool until it prints this
//! curl kafkabridge/my-bridge /topics -HAccept:*/* => HTTP 200       likewise, calls a path below the resource's URL
//! kill my-cluster-kafka-0                       kills a node and waits until it is back
//! nodes my-cluster-kafka-0 my-cluster-kafka-1   until these are ready, and no others are left; or `none`
//! restarted none                                since the last such line; or `all`, or the nodes by name
//! writing my-topic                              writes continuously during the indented steps below
//!   kill my-cluster-kafka-1
//! ```
//!
//! Fields are written as in the operator's messages: `spec.kafka.config["num.partitions"]`,
//! `spec.kafka.listeners[0].port`.

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Map, Value};

/// One step of a script.
#[derive(Clone, Debug, PartialEq)]
pub struct Step {
    /// The number of its line.
    pub line: usize,
    /// The line as it is written.
    pub text: String,
    /// The parsed action.
    pub act: Act,
}

/// The action of a step.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)] // the module's text has an example of each
pub enum Act {
    Apply { file: String },
    Set { resource: String, field: Field, value: Value },
    Remove { resource: String, field: Field },
    Delete { resource: String },
    Await { resource: String, condition: String, words: String },
    Write { topic: String, count: usize },
    Read { topic: String, group: String },
    Tool { tool: String, arguments: Vec<String>, words: String },
    Curl { resource: String, path: String, options: Vec<String>, words: String },
    Kill { node: String },
    Nodes { names: Vec<String> },
    Restarted { nodes: Restarted },
    Writing { topic: String, steps: Vec<Step> },
}

/// Which nodes were restarted.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Restarted {
    None,
    All,
    These(Vec<String>),
}

/// The path of a field in a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field(Vec<Segment>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Segment {
    Key(String),
    Element(usize),
}

/// Parses a script.
///
/// # Errors
/// When a line is not a valid step. The error includes the line.
pub fn parse(text: &str) -> Result<Vec<Step>> {
    let mut steps: Vec<Step> = Vec::new();
    for (place, line) in text.lines().enumerate() {
        let words = line.trim();
        if words.is_empty() || words.starts_with('#') {
            continue;
        }
        let act = act(words).with_context(|| format!("line {}: `{words}`", place + 1))?;
        let step = Step { line: place + 1, text: words.to_owned(), act };
        if line.starts_with(' ') {
            let Some(Step { act: Act::Writing { steps: inner, .. }, .. }) = steps.last_mut() else {
                bail!("line {}: only steps below `writing` are indented", place + 1);
            };
            inner.push(step);
        } else {
            steps.push(step);
        }
    }
    Ok(steps)
}

fn act(line: &str) -> Result<Act> {
    let (verb, rest) = line.split_once(' ').context("a step has an object")?;
    let two = || rest.split_once(' ').context("a second word is missing");
    let owned = str::to_owned;
    Ok(match verb {
        "apply" => Act::Apply { file: rest.to_owned() },
        "set" => {
            let (resource, rest) = two()?;
            let (field, value) = rest.split_once(" = ").context("` = ` is missing")?;
            let value = serde_yaml::from_str(value).context("read the value as YAML")?;
            Act::Set { resource: resource.to_owned(), field: Field::parse(field)?, value }
        }
        "remove" => {
            let (resource, field) = two()?;
            Act::Remove { resource: resource.to_owned(), field: Field::parse(field)? }
        }
        "delete" => Act::Delete { resource: rest.to_owned() },
        "await" => {
            let (resource, rest) = two()?;
            let (condition, words) = rest.split_once(' ').unwrap_or((rest, ""));
            let [resource, condition, words] = [resource, condition, words].map(owned);
            Act::Await { resource, condition, words }
        }
        "write" => {
            let (topic, count) = two()?;
            Act::Write { topic: topic.to_owned(), count: count.parse().context("read the number of records")? }
        }
        "read" => {
            let (topic, group) = two()?;
            Act::Read { topic: topic.to_owned(), group: group.to_owned() }
        }
        "tool" => {
            let (command, words) = rest.split_once(" => ").unwrap_or((rest, ""));
            let (tool, arguments) = command.split_once(' ').unwrap_or((command, ""));
            let arguments = arguments.split_whitespace().map(owned).collect();
            Act::Tool { tool: tool.to_owned(), arguments, words: words.to_owned() }
        }
        "curl" => {
            let (call, words) = rest.split_once(" => ").context("` => ` is missing")?;
            let mut parts = call.split_whitespace().map(owned);
            let (resource, path) = parts.next().zip(parts.next()).context("a path is missing")?;
            Act::Curl { resource, path, options: parts.collect(), words: words.to_owned() }
        }
        "kill" => Act::Kill { node: rest.to_owned() },
        "nodes" if rest == "none" => Act::Nodes { names: Vec::new() },
        "nodes" => Act::Nodes { names: rest.split_whitespace().map(owned).collect() },
        "restarted" => Act::Restarted {
            nodes: match rest {
                "none" => Restarted::None,
                "all" => Restarted::All,
                names => Restarted::These(names.split_whitespace().map(owned).collect()),
            },
        },
        "writing" => Act::Writing { topic: rest.to_owned(), steps: Vec::new() },
        _ => bail!("there is no step `{verb}`"),
    })
}

impl Field {
    fn parse(text: &str) -> Result<Field> {
        let mut segments = Vec::new();
        let mut rest = text;
        while !rest.is_empty() {
            rest = rest.strip_prefix('.').unwrap_or(rest);
            let (segment, after) = if let Some(quoted) = rest.strip_prefix("[\"") {
                let (key, after) = quoted.split_once("\"]").context("`\"]` is missing")?;
                (Segment::Key(key.to_owned()), after)
            } else if let Some(index) = rest.strip_prefix('[') {
                let (index, after) = index.split_once(']').context("`]` is missing")?;
                (Segment::Element(index.parse().context("read the place in a list")?), after)
            } else {
                let (key, after) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
                ensure!(!key.is_empty(), "a name is missing in {text}");
                (Segment::Key(key.to_owned()), after)
            };
            segments.push(segment);
            rest = after;
        }
        Ok(Field(segments))
    }

    /// Sets the field in a document, creating missing parent objects.
    ///
    /// # Errors
    /// When the path does not fit the document.
    pub fn set(&self, document: &mut Value, value: Value) -> Result<()> {
        let mut place = document;
        for segment in &self.0 {
            place = match segment {
                Segment::Key(key) => {
                    if place.is_null() {
                        *place = Value::Object(Map::new());
                    }
                    place
                        .as_object_mut()
                        .with_context(|| format!("{key} is no field here"))?
                        .entry(key)
                        .or_insert(Value::Null)
                }
                Segment::Element(index) => place.get_mut(index).with_context(|| format!("there is no [{index}]"))?,
            };
        }
        *place = value;
        Ok(())
    }

    /// Removes the field from a document.
    ///
    /// # Errors
    /// When the field does not exist.
    pub fn remove(&self, document: &mut Value) -> Result<()> {
        let (last, before) = self.0.split_last().context("a field has a name")?;
        let step = |place: Option<_>, segment: &Segment| -> Option<&mut Value> {
            let place: &mut Value = place?;
            match segment {
                Segment::Key(key) => place.get_mut(key),
                Segment::Element(index) => place.get_mut(index),
            }
        };
        let place = before.iter().fold(Some(document), step);
        let removed = match (place, last) {
            (Some(Value::Object(fields)), Segment::Key(key)) => fields.remove(key),
            (Some(Value::Array(items)), Segment::Element(index)) if *index < items.len() => Some(items.remove(*index)),
            _ => None,
        };
        removed.map(drop).context("there is no such field")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn fields_are_set_and_removed_where_messages_say_they_are() {
        let mut document = json!({"spec": {"listeners": [{"port": 1}]}});
        let field = |text: &str| Field::parse(text).unwrap();
        field("spec.listeners[0].port").set(&mut document, json!(2)).unwrap();
        field(r#"spec.config["num.partitions"]"#).set(&mut document, json!(3)).unwrap();
        assert_eq!(document, json!({"spec": {"listeners": [{"port": 2}], "config": {"num.partitions": 3}}}));
        field(r#"spec.config["num.partitions"]"#).remove(&mut document).unwrap();
        field("spec.listeners[0]").remove(&mut document).unwrap();
        assert_eq!(document, json!({"spec": {"listeners": [], "config": {}}}));
        assert!(field("spec.missing").remove(&mut document).is_err());
        assert!(field("spec.listeners[3]").set(&mut document, json!(1)).is_err());
    }

    #[test]
    fn a_line_that_is_no_step_is_named() {
        let why = |text: &str| format!("{:#}", parse(text).unwrap_err());
        assert_eq!(why("# so\n\njump over"), "line 3: `jump over`: there is no step `jump`");
        assert!(why("  kill a").contains("line 1"));
        let steps = parse("writing a\n  kill b\nkill c").unwrap();
        assert!(matches!(&steps[0].act, Act::Writing { steps, .. } if steps.len() == 1));
        assert_eq!(steps.len(), 2);
    }
}

//! Values of options that several commands share: topics, times, durations, codecs and lists of settings.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use ottla_client::{Codec, Compression, Effect};
use ottla_text::time::Zone;
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

/// One topic, given as an argument or with the option of Kafka's scripts.
#[derive(Clone, Debug, Args)]
pub(crate) struct OneTopic {
    /// The topic. `--topic TOPIC` and `-t TOPIC` work too.
    #[arg(id = "name", value_name = "TOPIC", required_unless_present = "topic", conflicts_with = "topic")]
    name: Option<String>,
    #[arg(long, short, hide = true)]
    topic: Option<String>,
}

impl OneTopic {
    /// Returns the topic's name.
    pub(crate) fn name(&self) -> &str {
        self.name.as_deref().or(self.topic.as_deref()).expect("one of the two is required")
    }
}

/// Changes to a list of settings.
#[derive(Debug, Args)]
pub(crate) struct Changes {
    /// Settings to set, separated by commas. A list may be put in brackets: `cleanup.policy=[compact,delete]`.
    #[arg(long, value_name = "KEY=VALUE", required_unless_present = "delete_config")]
    add_config: Vec<String>,
    /// Settings to remove, separated by commas.
    #[arg(long, value_name = "KEY", value_delimiter = ',')]
    delete_config: Vec<String>,
    /// Validate the change and show its effect, without applying it.
    #[arg(long)]
    dry_run: bool,
}

impl Changes {
    /// Returns changes that are applied.
    pub(crate) fn new(add_config: Vec<String>, delete_config: Vec<String>) -> Changes {
        Changes { add_config, delete_config, dry_run: false }
    }

    /// Returns the same changes, which are only validated if `dry_run` is true.
    pub(crate) fn with_dry_run(self, dry_run: bool) -> Changes {
        Changes { dry_run, ..self }
    }

    /// Returns the new value of each key, or `None` for a key that is removed.
    pub(crate) fn by_key(&self) -> Result<BTreeMap<String, Option<String>>> {
        let mut changes: BTreeMap<_, _> = settings(&self.add_config)?.into_iter().map(|(k, v)| (k, Some(v))).collect();
        for key in &self.delete_config {
            if changes.insert(key.clone(), None).flatten().is_some() {
                bail!("{key} is in both --add-config and --delete-config; leave one out");
            }
        }
        Ok(changes)
    }

    /// Returns whether the change is applied or only validated.
    pub(crate) fn effect(&self) -> Effect {
        effect(self.dry_run)
    }

    /// Returns a sentence that reports the change.
    pub(crate) fn sentence(&self, subject: &str, changes: &BTreeMap<String, Option<String>>) -> String {
        let change = |(key, value): (&String, &Option<String>)| match value {
            Some(value) => format!("{key}={value}"),
            None => format!("{key} removed"),
        };
        let changes = changes.iter().map(change).collect::<Vec<_>>().join(", ");
        format!("{} {subject}: {changes}", if self.dry_run { "would change" } else { "changed" })
    }
}

/// Returns the effect that `--dry-run` stands for.
pub(crate) fn effect(is_dry_run: bool) -> Effect {
    if is_dry_run { Effect::ValidateOnly } else { Effect::Apply }
}

/// Reads settings such as `a=1,b=[x,y]`. A comma that no `key=` follows belongs to the value, so brackets are rarely needed.
/// A setting in milliseconds may have a unit, as in `retention.ms=7d`.
pub(crate) fn settings(lists: &[String]) -> Result<BTreeMap<String, String>> {
    let mut settings: Vec<(String, String)> = Vec::new();
    for list in lists {
        for (index, part) in list.split(',').enumerate() {
            let last = settings.last_mut().filter(|_| 0 < index).map(|(_, value)| value);
            let is_open = last.as_ref().is_some_and(|value| value.starts_with('[') && !value.ends_with(']'));
            match (part.split_once('=').filter(|_| !is_open), last) {
                (Some((key, value)), _) => settings.push((key.trim().to_owned(), value.to_owned())),
                (None, Some(value)) => *value = format!("{value},{part}"),
                (None, None) => bail!("`{part}` is not KEY=VALUE, such as retention.ms=3600000"),
            }
        }
    }
    let unbracketed =
        |value: String| value.strip_prefix('[').and_then(|v| v.strip_suffix(']')).map_or(value.clone(), Into::into);
    Ok(settings.into_iter().map(|(key, value)| (key.clone(), crate::units::plain(&key, &unbracketed(value)))).collect())
}

/// Reads a time, or a duration that stands for so long ago. Without a zone it is in UTC, as in Kafka's scripts.
pub(crate) fn time(text: &str) -> Result<Timestamp> {
    Zone::default().moment(text, ago(Duration::ZERO)).context(
        "expected a time such as 2026-03-01, '2026-03-01 14:30' (UTC), 2026-03-01T14:30+01:00, \
         '2026-03-01 14:30 Europe/Prague', yesterday or '10min ago'",
    )
}

/// Reads a time as [`time`] does, except that `01:30:00` stands for ninety minutes ago.
pub(crate) fn time_or_ago(text: &str) -> Result<Timestamp> {
    duration(text).map(ago).or_else(|_| time(text))
}

/// Reads a duration such as `90s`, `2h` or `PT2H`.
pub(crate) fn duration(text: &str) -> Result<Duration> {
    ottla_text::duration::parse(text).context("expected a duration such as 90s, 15m, 2h, 7d or PT2H")
}

/// Reads a rate of at least one byte per second, such as `50MiB`.
pub(crate) fn bytes_per_second(text: &str) -> Result<u64> {
    let rate = plain(text).or_else(|| Some(ottla_text::size::parse_rate(text)? as f64)).filter(|rate| 1.0 <= *rate);
    Ok(rate.context("expected at least 1 byte per second, such as 50000000 or 50MiB")? as u64)
}

/// Reads the limit of a quota: Kafka's plain number, or one with the unit of its key.
pub(crate) fn quota(key: &str, text: &str) -> Option<f64> {
    plain(text).or_else(|| ottla_advice::access::read_quota(key, text))
}

fn plain(text: &str) -> Option<f64> {
    text.trim().parse().ok().filter(|number: &f64| number.is_finite())
}

/// Returns the parser of a codec's name.
pub(crate) fn compression() -> impl TypedValueParser<Value = Compression> {
    let named = |name: String| Codec::ALL.into_iter().find(|codec| codec.name() == name).expect("the name is listed");
    PossibleValuesParser::new(Codec::ALL.map(Codec::name)).map(move |name| Compression::new(named(name)))
}

/// Returns the time `duration` ago.
pub(crate) fn ago(duration: Duration) -> Timestamp {
    let millis = i64::try_from(duration.as_millis()).unwrap_or(i64::MAX);
    Timestamp(jiff::Timestamp::now().as_millisecond().saturating_sub(millis))
}

/// Formats a timestamp as a cell: the time in UTC, or null for Kafka's -1.
pub(crate) fn shown(time: Timestamp) -> Value {
    match jiff::Timestamp::from_millisecond(time.0) {
        _ if time.0 < 0 => Value::Null,
        Ok(time) => json!(format!("{time:.3}")),
        Err(_) => json!(time.0.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_in_settings_need_brackets_only_around_equals_signs() {
        let read = |text: &str| settings(&[text.to_owned()]).map(|settings| json!(settings));
        assert_eq!(read("a=1,b=x,y,c=").unwrap(), json!({"a": "1", "b": "x,y", "c": ""}));
        assert_eq!(read("match=[id=a,name=b],c=[]").unwrap(), json!({"match": "id=a,name=b", "c": ""}));
        assert_eq!(read("a.ms=1 h,b.ms=-1,c=1h").unwrap(), json!({"a.ms": "3600000", "b.ms": "-1", "c": "1h"}));
        assert!(read("a").is_err());
    }

    #[test]
    fn times_and_durations_are_read_as_people_and_kafka_write_them() {
        for text in ["1970-01-02", "1970-01-02T00:00:00.000", "1970-01-02T01:00+01:00", "1970-01-02 00:00:00Z"] {
            assert_eq!(time(text).unwrap(), Timestamp(86_400_000), "{text}");
        }
        assert_eq!(shown(Timestamp(86_400_000)), "1970-01-02T00:00:00.000Z");
        for text in ["P1DT0H0M0S", "1d", "24h", "1440m"] {
            assert_eq!(duration(text).unwrap().as_secs(), 86_400, "{text}");
        }
        assert!(time("soon").is_err() && duration("-1h").is_err() && duration("5").is_err());
    }
}

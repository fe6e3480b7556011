//! Explains where a value comes from: the chain of sources that set it, in order of precedence.

use crate::catalogue;
use crate::layers::{Layers, synonyms};
use crate::properties::Properties;
use crate::value::Value;

/// A source of values: the `ConfigSource` of a DescribeConfigs response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// Set for the topic.
    Topic,
    /// Set dynamically for this broker.
    DynamicBroker,
    /// Set dynamically for all brokers.
    DynamicDefaultBroker,
    /// Set in the broker's file.
    StaticBroker,
    /// Not set anywhere.
    Default,
    /// A log level.
    DynamicBrokerLogger,
    /// Set for the client-metrics subscription.
    ClientMetrics,
    /// Set for the group.
    Group,
}

/// One link of the chain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Synonym {
    /// The name of the key in that source.
    pub name: String,
    /// Its value there; `None` if it is sensitive.
    pub value: Option<String>,
    /// The source.
    pub source: Source,
}

impl Source {
    /// Returns the code on the wire.
    pub const fn code(self) -> i8 {
        match self {
            Source::Topic => 1,
            Source::DynamicBroker => 2,
            Source::DynamicDefaultBroker => 3,
            Source::StaticBroker => 4,
            Source::Default => 5,
            Source::DynamicBrokerLogger => 6,
            Source::ClientMetrics => 7,
            Source::Group => 8,
        }
    }
}

/// Returns the chain of a broker key, from this broker's dynamic value down to the default.
///
/// As in Kafka, the chain starts at the first entry named `name`: the chain of `log.roll.hours` omits any `log.roll.ms`
/// before it.
pub fn broker_chain(layers: &Layers, name: &str, sensitive: bool) -> Vec<Synonym> {
    let names = synonyms(name, true);
    let places = [
        (Some(&layers.broker), Source::DynamicBroker),
        (Some(&layers.cluster), Source::DynamicDefaultBroker),
        (Some(&layers.file), Source::StaticBroker),
        (None, Source::Default),
    ];
    let links = places.into_iter().flat_map(|(layer, source)| {
        names.iter().filter_map(move |name| {
            let value = value_in(layer, name)?;
            let value = value.filter(|_| !sensitive);
            Some(Synonym { name: (*name).to_owned(), value, source })
        })
    });
    links.skip_while(|link| link.name != name).collect()
}

/// Returns the value of a key in a layer, or its default if `layer` is `None`.
fn value_in(layer: Option<&Properties>, name: &str) -> Option<Option<String>> {
    match layer {
        Some(layer) => layer.get(name).map(|text| Some(text.to_owned())),
        // A dynamic-only key has no default among the broker's keys.
        None if catalogue::is_dynamic_only(name) => None,
        None => match catalogue::broker_key(name)?.default_value() {
            Value::Null => None,
            value => Some(value.answer()),
        },
    }
}

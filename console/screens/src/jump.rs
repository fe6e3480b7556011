//! The lookup behind Ctrl-K: the topics, groups and brokers whose names match what was typed.

use ottla_console_cluster::{Call, Problem, Reply, Verb};
use serde::Serialize;
use ts_rs::TS;

use crate::typescript::Types;

/// The most matches. More do not fit the list, and one more letter narrows it faster than scrolling.
const PLACES_MAX: usize = 12;

/// The matches of `jump?q=...`.
#[derive(Debug, Serialize, TS)]
struct Places {
    /// The best matches, best first.
    places: Vec<Place>,
    /// The number of all matches.
    total: usize,
}

/// A thing that has a page.
#[derive(Debug, Serialize, TS)]
struct Place {
    kind: PlaceKind,
    /// Its name, or a broker's id.
    name: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
enum PlaceKind {
    Topic,
    Group,
    Broker,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<Places>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    if call.verb != Verb::Get || !call.path().is_empty() {
        return Err(call.unknown());
    }
    let (view, typed) = (call.view().await?, call.query("q").unwrap_or_default().trim().to_lowercase());
    let brokers: Vec<String> = view.brokers().iter().map(|broker| format!("broker {}", broker.id)).collect();
    let names = (view.topics().map(|topic| (PlaceKind::Topic, &*topic.name)))
        .chain(view.groups().map(|one| (PlaceKind::Group, &*one.group.id)))
        .chain(brokers.iter().map(|name| (PlaceKind::Broker, name.as_str())));
    Ok(Reply::json(&find(names, &typed)))
}

fn find<'a>(names: impl Iterator<Item = (PlaceKind, &'a str)>, typed: &str) -> Places {
    let ranked =
        names.filter_map(|(kind, name)| Some((rank(name, typed)?, name.starts_with('_'), name.len(), kind, name)));
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_unstable();
    let places = ranked.iter().take(PLACES_MAX).map(|&(.., kind, name)| {
        let name = if kind == PlaceKind::Broker { name.trim_start_matches("broker ") } else { name };
        Place { kind, name: name.to_owned() }
    });
    Places { places: places.collect(), total: ranked.len() }
}

/// Returns how well a name matches, lower being better: from its start, from the start of a word, or each word anywhere.
fn rank(name: &str, typed: &str) -> Option<u8> {
    let name = name.to_lowercase();
    let starts_word = |(place, _): (usize, &str)| !name[..place].ends_with(char::is_alphanumeric);
    match () {
        () if name.starts_with(typed) => Some(0),
        () if name.match_indices(typed).any(starts_word) => Some(1),
        () => typed.split_whitespace().all(|word| name.contains(word)).then_some(2),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_closest_names_come_first() {
        let topics =
            ["borders", "eu.orders", "Orders-retry", "orders", "payments"].map(|name| (PlaceKind::Topic, name));
        let check = |typed: &str| {
            let found = find(topics.into_iter().chain([(PlaceKind::Broker, "broker 2")]), typed);
            found.places.into_iter().map(|place| place.name).collect::<Vec<_>>()
        };
        assert_eq!(check("orders"), ["orders", "Orders-retry", "eu.orders", "borders"]);
        assert_eq!(check("retry ord"), ["Orders-retry"]);
        assert_eq!(check("2"), ["2"]);
    }
}

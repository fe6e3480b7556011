//! The sentence of a search through messages. Only a search that has read and checked everything says that nothing matches.

use crate::words;

/// How far a search has come.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SearchFacts {
    /// The topic.
    pub topic: String,
    /// The search looks for a key, a header, a text or an expression.
    pub is_filtered: bool,
    /// The search covers only some times, partitions or offsets.
    pub is_narrowed: bool,
    /// The search begins with the oldest message.
    pub is_oldest_first: bool,
    /// The matches.
    pub found: u64,
    /// The messages that were read.
    pub read: u64,
    /// The messages among them that could not be decoded, or for which the expression failed.
    pub unchecked: u64,
    /// The share of the offsets that was read, from 0 to 1.
    pub share: f64,
    /// The offsets after the time range that were not read. Their messages may have earlier timestamps.
    pub later: u64,
    /// An open transaction hides the newest messages.
    pub meets_open_transaction: bool,
    /// Why it has ended.
    pub end: SearchEnd,
}

/// Why a search has ended.
#[derive(Clone, Debug, Default, PartialEq)]
pub enum SearchEnd {
    /// It has not.
    #[default]
    Running,
    /// It has read everything.
    Complete,
    /// It has found as many messages as were asked for.
    Enough,
    /// It has read this many bytes.
    Bytes(u64),
    /// It has run for this many seconds.
    Seconds(u64),
    /// It has read everything but these partitions.
    Unreadable(Vec<i32>),
}

/// Returns the sentence before any search, for a visitor who sees this many topics.
pub fn describe_start(topics: usize) -> String {
    match topics {
        0 => "There are no topics to search yet.".to_owned(),
        _ => format!("Search the messages of {}.", counted(topics as u64, ["topic", "topics"])),
    }
}

/// Returns the sentence of a search and the line below it.
pub fn describe_search(facts: &SearchFacts) -> (String, String) {
    let SearchFacts { topic, found, read, unchecked, .. } = facts;
    let first = if facts.is_oldest_first { "oldest" } else { "newest" };
    let matches = match found {
        0 => "No match".to_owned(),
        _ => counted(*found, if facts.is_filtered { ["match", "matches"] } else { MESSAGES }),
    };
    let listed = matches.strip_prefix("1 ").unwrap_or(&matches);
    // Rounding must not turn "nearly all" into "all".
    let percent = (facts.share * 100.0).floor().min(99.0);
    let among = format!("{matches} in the {} read so far", counted(*read, MESSAGES));
    let so_far = format!("{among}, {percent} % of the search.");
    let stopped = |limit: String| (format!("The search stopped early, at its limit of {limit}."), so_far.clone());
    let (sentence, mut detail) = match &facts.end {
        SearchEnd::Running => (format!("Searching {topic}."), so_far.clone()),
        SearchEnd::Complete => describe_complete(facts),
        SearchEnd::Enough if !facts.is_filtered => {
            (format!("The {first} {listed} in {}.", place(facts)), String::new())
        }
        SearchEnd::Enough => (format!("The {first} {listed}. There may be more."), so_far.clone()),
        SearchEnd::Bytes(bytes) => stopped(words::bytes(*bytes as f64)),
        SearchEnd::Seconds(seconds) => stopped(words::duration(*seconds as f64)),
        // The size of such a partition may be unknown, so there is no share.
        SearchEnd::Unreadable(partitions) => {
            (format!("The search could not read {}.", words::named("partition", partitions)), format!("{among}."))
        }
    };
    if 0 < *unchecked && (0 < *found || facts.end != SearchEnd::Complete) {
        detail += &format!(" {} of them could not be checked.", grouped(*unchecked));
    }
    if facts.meets_open_transaction {
        detail += " An open transaction hides the newest messages until it ends.";
    }
    (sentence, detail.trim_start().to_owned())
}

/// Returns the sentence of a live tail and the line below it. `skipped` counts offsets.
pub fn describe_live(topic: &str, is_filtered: bool, skipped: u64, unchecked: u64) -> (String, String) {
    let new = if is_filtered { "matches" } else { "messages" };
    let mut detail = format!("New {new} appear at the top, whatever their time and offset.");
    if 0 < skipped {
        detail += &format!(" They came too fast for that: up to {} were passed over.", counted(skipped, MESSAGES));
    }
    if 0 < unchecked {
        detail += &format!(" {} could not be checked.", counted(unchecked, MESSAGES));
    }
    (format!("Following {topic}."), detail)
}

const MESSAGES: [&str; 2] = ["message", "messages"];

fn describe_complete(facts: &SearchFacts) -> (String, String) {
    let SearchFacts { topic, found, read, unchecked, later, .. } = facts;
    let place = place(facts);
    let sentence = match (*found, facts.is_filtered) {
        _ if *read == 0 && facts.is_narrowed => format!("There are no messages in {place}."),
        _ if *read == 0 => format!("There are no messages in {topic} yet."),
        (0, _) if 0 < *unchecked => format!("No match, but {} could not be checked.", counted(*unchecked, MESSAGES)),
        (0, _) => format!("No message in {place} matches."),
        (_, true) => format!("{} in {place}.", counted(*found, ["message matches", "messages match"])),
        (_, false) => format!("{} in {place}.", counted(*found, MESSAGES)),
    };
    let mut detail = Vec::new();
    if 0 < *later {
        detail.push("Messages that were written later, but carry an earlier time, were not looked for.".to_owned());
    }
    if facts.is_filtered && 0 < *read {
        detail.push(format!("The search read everything: {}.", counted(*read, MESSAGES)));
    }
    (sentence, detail.join(" "))
}

fn place(facts: &SearchFacts) -> String {
    format!("{}{}", if facts.is_narrowed { "this part of " } else { "" }, facts.topic)
}

fn counted(number: u64, [one, many]: [&str; 2]) -> String {
    format!("{} {}", grouped(number), if number == 1 { one } else { many })
}

/// Returns a number with narrow spaces between its thousands.
fn grouped(number: u64) -> String {
    match number {
        0..1000 => number.to_string(),
        _ => format!("{}\u{202f}{:03}", grouped(number / 1000), number % 1000),
    }
}

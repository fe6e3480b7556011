//! The estimated cost of traffic between zones as the page receives it, in the words of `ottla status`.

use ottla_advice::zones::Estimate;
use serde::Serialize;
use ts_rs::TS;

/// The section "Cost of zones".
#[derive(Debug, Serialize, TS)]
pub(super) struct ZoneCosts {
    /// The sum in one sentence, or why there is none.
    summary: String,
    causes: Vec<ZoneCost>,
    /// The settings that would lower the cost, largest saving first.
    savings: Vec<ZoneSaving>,
    /// The cost of moves, the assumptions, and what was left out.
    notes: Vec<String>,
}

/// The cost of one cause.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct ZoneCost {
    cause: String,
    /// The bytes that cross zones; `null` for the store's requests.
    bytes_per_second: Option<f64>,
    /// The amount with its currency sign.
    per_month: String,
}

/// A setting that would lower the cost. Settings stand between backticks.
#[derive(Debug, Serialize, TS)]
struct ZoneSaving {
    setting: String,
    what: String,
    remedy: String,
}

impl From<Estimate> for ZoneCosts {
    fn from(Estimate { summary, causes, moves, savings, notes, .. }: Estimate) -> ZoneCosts {
        let causes = causes.into_iter().map(|cost| ZoneCost {
            cause: cost.cause.label().to_owned(),
            bytes_per_second: cost.bytes_per_second,
            per_month: cost.amount(),
        });
        let savings = savings.into_iter().map(|one| ZoneSaving {
            setting: one.setting.to_owned(),
            what: one.what,
            remedy: one.remedy,
        });
        let notes = moves.map(|moves| moves.what).into_iter().chain(notes).collect();
        ZoneCosts { summary, causes: causes.collect(), savings: savings.collect(), notes }
    }
}

//! Moves a group's offsets: reads the form, and leaves the rest to `offsets`.

use std::collections::BTreeSet;

use ottla_advice::PartitionName;
use ottla_client::admin::reset::Destination;
use ottla_client::{Edge, Offset};
use ottla_console_cluster::{Action, Basis, Call, Preview, Problem, Reply, Severity, Tried, Zone, command};
use ottla_http::StatusCode;
use ottla_text::number::ungrouped;
use ottla_vocabulary::Timestamp;
use serde::Deserialize;
use ts_rs::TS;

use super::argument;
use super::offsets::Present;

/// The form.
#[derive(Debug, Deserialize, TS)]
pub(super) struct MoveInput {
    group: String,
    /// `null` for all partitions in which the group has an offset.
    topic: Option<String>,
    /// The number of a partition; empty for all partitions of the topic.
    partition: String,
    to: MoveTo,
    /// A time phrase or a whole number, as `to` needs it.
    value: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, TS)]
#[serde(rename_all = "kebab-case")]
enum MoveTo {
    Time,
    Earliest,
    Latest,
    Shift,
    Offset,
    /// To the offset after `value`, unless the group has passed that message by itself.
    Past,
}

pub(super) async fn act(call: &Call) -> Result<Reply, Problem> {
    let action: Action<MoveInput> = call.json()?;
    let (input, id) = (&action.input, action.input.group.as_str());
    let moment = action.moment();
    let (to, option, words) = destination(input, &call.zone, moment)?;
    let mut present = Present::observe(call, id).await?;
    present.group.as_ref().ok_or_else(|| Problem::not_found("group", id))?;
    let (partitions, selection) = select(&mut present, input).await?;
    let mut plan = present.plan(&partitions, &to).await?;
    // The ends of the logs have moved since the preview, and the group must skip no more than it showed.
    let previewed = action.basis.as_ref().map(Basis::offsets).unwrap_or_default();
    for one in &mut plan.resets {
        one.new = previewed.get(&one.partition).map_or(one.new, |offset| one.end.min(one.start.max(*offset)));
    }
    let line =
        command(["ottla", "groups", "reset-offsets", &argument("--group", id), &selection, &option, "--execute"]);
    let preview = Preview::new(call, format!("Move the offsets of group {id}")).command(line);
    let mut preview = present.pin(preview, &partitions).await?;
    preview.basis = Some(Basis::new(moment, plan.resets.iter().map(|one| (one.partition.clone(), one.new))));
    if input.topic.is_none() && call.view().await.is_ok_and(|view| view.hides_topics_of(id)) {
        let text = "The group also has offsets in topics that you may not see. Those stay as they are.";
        preview = preview.consequence(Severity::Look, text);
    }
    if input.to == MoveTo::Past && plan.resets.iter().any(|one| Some(one.new) <= one.old) {
        preview = preview.refused("The group has passed this message.", "Nothing needs to be skipped.");
    }
    let scope = match (&input.topic, partitions.first().filter(|_| partitions.len() == 1)) {
        (None, _) => String::new(),
        (Some(topic), None) => format!(" in topic {topic}"),
        (Some(_), Some((topic, number))) => format!(" in {topic}-{number}"),
    };
    let mut outcome =
        present.carry_out((call, &action), (preview, format!("Moved group {id} {words}{scope}.")), &plan).await?;
    outcome.details.time = if let Destination::Time(time) = to { Some(call.zone.show(time)) } else { None };
    Ok(Reply::json(&outcome))
}

/// Returns the destination, as a value, as the command's option, and in words.
fn destination(input: &MoveInput, zone: &Zone, now: Timestamp) -> Result<(Destination, String, String), Problem> {
    let number = |least: i64, rule: &str| {
        let parsed = ungrouped(&input.value).trim().parse::<i64>().ok().filter(|number| least <= *number);
        parsed.ok_or_else(|| Problem::invalid("value", rule, &input.value, "Correct the number."))
    };
    let offset = || number(0, "must be an offset: a whole number from 0");
    let exactly = |at: i64, words| (Destination::Offset(Offset(at)), format!("--to-offset={at}"), words);
    Ok(match input.to {
        MoveTo::Earliest => {
            (Destination::Edge(Edge::Beginning), "--to-earliest".into(), "to the oldest message".into())
        }
        MoveTo::Latest => (Destination::Edge(Edge::End), "--to-latest".into(), "to the end".into()),
        MoveTo::Offset => exactly(offset()?, format!("to offset {}", offset()?)),
        MoveTo::Past => exactly(offset()?.saturating_add(1), format!("past the message at offset {}", offset()?)),
        MoveTo::Shift => {
            let shift = number(i64::MIN, "must be a whole number, negative to go back")?;
            let words = format!("{} by {}", if shift < 0 { "back" } else { "forward" }, shift.unsigned_abs());
            (Destination::Shift(shift), format!("--shift-by={shift}"), words)
        }
        MoveTo::Time => {
            let time = zone.parse("value", &input.value, now)?.from;
            let iso = jiff::Timestamp::from_millisecond(time.0).map_err(|_| {
                Problem::invalid("value", "must be within the calendar", &input.value, "Correct the year.")
            })?;
            (Destination::Time(time), format!("--to-datetime={iso}"), format!("to {}", zone.show(time)))
        }
    })
}

/// Returns the partitions to move, and the command's option that selects them.
async fn select(present: &mut Present<'_>, input: &MoveInput) -> Result<(BTreeSet<PartitionName>, String), Problem> {
    let Some(name) = &input.topic else {
        if present.commits.is_empty() {
            let answer = "The group has no offsets in the topics that you may see.";
            return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "move the group", answer, "Choose a topic."));
        }
        return Ok((present.commits.keys().cloned().collect(), "--all-topics".to_owned()));
    };
    let topic = present.admin.topic(name).await.tried(format!("read topic {name}"))?;
    let numbers = 0..topic.ok_or_else(|| Problem::not_found("topic", name))?.partitions.len() as i32;
    if input.partition.trim().is_empty() {
        return Ok((numbers.map(|number| (name.clone(), number)).collect(), format!("--topic={name}")));
    }
    let number =
        ungrouped(&input.partition).trim().parse::<i32>().ok().filter(|number| numbers.contains(number)).ok_or_else(
            || {
                let rule = format!("must be a number from 0 to {}", numbers.end - 1);
                Problem::invalid("partition", &rule, &input.partition, "Leave it empty to move all partitions.")
            },
        )?;
    Ok(([(name.clone(), number)].into(), format!("--topic={name}:{number}")))
}

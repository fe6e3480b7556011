//! The requests that a line stands for: its versions, its listener, and the hostile variants of a step marked `~` or `%`.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use ottla_harness::separate::CONTROLLER_ID;
use ottla_wire_oracle::draw::{Fill, draw};
use ottla_wire_oracle::random::Random;
use ottla_wire_oracle::value::Value;

use super::{Kind, Player, Request};
use crate::api::{Api, Decoded, Role, visit};
use crate::mutate::{Mutation, TIMEOUTS, mutations};
use crate::request::build;
use crate::script::{Conversation, Line, Mark, Script, Step, Tail};

/// Each mutation is sent in one version, and then in further ones until every version has had this many.
const MUTATIONS_MIN: usize = 3;

/// One pass through a conversation.
#[derive(Clone, Copy, Debug)]
pub struct Round<'r> {
    script: &'r Script,
    /// The conversation.
    pub conversation: &'r Conversation,
    /// Counts from 0. A step that may be sent in several versions takes the newest in round 0, then the one before.
    pub number: usize,
    /// The listener for requests that both serve.
    pub role: Role,
}

#[derive(Clone, Debug)]
enum Variant {
    Written,
    Mutated(Mutation),
    Drawn(Fill),
    /// Sent by a user who has no rights.
    Denied,
    /// The last byte is missing.
    Cut,
}

impl<'r> Round<'r> {
    /// Returns all rounds of a conversation.
    pub fn all(script: &'r Script, conversation: &'r Conversation) -> Vec<Round<'r>> {
        let count = conversation.each.as_ref().map_or(1, |(api, range)| newest_first(*api, range).len());
        let roles =
            [Role::Broker, Role::Controller].into_iter().take(1 + usize::from(conversation.is_for_both_listeners));
        roles.flat_map(|role| (0..count).map(move |number| Round { script, conversation, number, role })).collect()
    }

    /// Plays the round.
    ///
    /// # Errors
    /// When a step is wrong, or the broker hangs.
    pub fn play(self, player: &mut Player<'_>) -> Result<()> {
        let node = if self.role == Role::Controller { CONTROLLER_ID } else { 1 };
        player.scope.variables.insert("node".to_owned(), Value::Number(node.into()));
        for line in &self.conversation.lines {
            self.play_line(player, line).with_context(|| self.place(line))?;
        }
        ensure!(player.waiting.is_empty(), "{}: an `await` is missing", self.conversation.name);
        Ok(())
    }

    fn play_line(self, player: &mut Player<'_>, line: &Line) -> Result<()> {
        let main = &line.steps[line.main];
        let Some(api) = main.api else {
            return player.receive(main.connection.as_deref().unwrap_or("client"), &main.tail);
        };
        let versions = self.versions(main, api);
        if main.mark == Mark::Drawn {
            let fills = [Fill::Default, Fill::Sparse, Fill::Dense];
            let mut variants = versions.iter().flat_map(|version| fills.map(|fill| (*version, Variant::Drawn(fill))));
            return variants.try_for_each(|(version, variant)| self.play_variant(player, line, version, &variant));
        }
        for version in &versions {
            self.play_variant(player, line, *version, &Variant::Written)?;
        }
        if main.mark == Mark::Mutated {
            for (version, variant) in self.hostile_variants(player, main, api, &versions)? {
                self.play_variant(player, line, version, &variant)?;
            }
        }
        Ok(())
    }

    fn hostile_variants(
        self,
        player: &Player<'_>,
        step: &Step,
        api: Api,
        versions: &[i16],
    ) -> Result<Vec<(i16, Variant)>> {
        let mut by_name: BTreeMap<String, Vec<(i16, Mutation)>> = BTreeMap::new();
        for version in versions {
            let request = self.build(player, step, api, *version)?;
            for mutation in mutations(api.request, *version, &request, &step.tail.kept) {
                by_name.entry(mutation.name.clone()).or_default().push((*version, mutation));
            }
        }
        let mut chosen: Vec<&(i16, Mutation)> = Vec::new();
        for (index, candidates) in by_name.values().enumerate() {
            chosen.push(&candidates[index % candidates.len()]);
        }
        for candidate in by_name.values().flatten() {
            let count = chosen.iter().filter(|(version, _)| *version == candidate.0).count();
            if count < MUTATIONS_MIN && !chosen.iter().any(|own| std::ptr::eq(*own, candidate)) {
                chosen.push(candidate);
            }
        }
        let mut variants = Vec::new();
        for version in versions {
            variants.push((*version, Variant::Cut));
            let connection = self.connection(player, step, api);
            if connection != "controller" && !connection.starts_with("sasl") {
                variants.push((*version, Variant::Denied));
            }
        }
        variants.extend(chosen.into_iter().map(|(version, mutation)| (*version, Variant::Mutated(mutation.clone()))));
        Ok(variants)
    }

    fn play_variant(self, player: &mut Player<'_>, line: &Line, version: i16, variant: &Variant) -> Result<()> {
        player.scope.serial += 1;
        let main = &line.steps[line.main];
        let suffix = match variant {
            Variant::Written => String::new(),
            Variant::Mutated(mutation) => format!(" ~ {}", mutation.name),
            Variant::Drawn(fill) => format!(" ~ {fill:?}"),
            Variant::Denied => " ~ denied".to_owned(),
            Variant::Cut => " ~ cut".to_owned(),
        };
        for (index, step) in line.steps.iter().enumerate() {
            let api = step.api.context("`await` needs a line of its own")?;
            let mut request = if index == line.main {
                self.request(player, step, api, version, variant)?
            } else {
                let Some(version) = self.versions(step, api).first().copied() else { continue };
                Request { kind: Kind::Supporting, ..self.request(player, step, api, version, &Variant::Written)? }
            };
            request.place = self.place(line);
            request.title = format!("{}: {}{suffix}", self.conversation.name, main.text);
            // A denied or mutated request need not ever reach the state that the written one waits for.
            let is_written = matches!(variant, Variant::Written) || index != line.main;
            let captures = Tail { captures: step.tail.captures.clone(), ..Tail::default() };
            player.send(request, if is_written { &step.tail } else { &captures })?;
        }
        Ok(())
    }

    fn request(self, player: &Player<'_>, step: &Step, api: Api, version: i16, variant: &Variant) -> Result<Request> {
        let mut value = self.build(player, step, api, version)?;
        let mut connection = self.connection(player, step, api);
        match variant {
            Variant::Mutated(mutation) => mutation.apply(&mut value, &player.scope),
            Variant::Drawn(fill) => {
                value = draw(api.request, version, *fill, &mut Random::new(version as u64));
                visit(api.request, version, &mut value, &mut |field, value| {
                    if TIMEOUTS.contains(&field.name.as_str()) {
                        *value = Value::Number(60_000);
                    }
                });
            }
            Variant::Denied => connection = "eve".to_owned(),
            Variant::Written | Variant::Cut => {}
        }
        let mut frame = api.frame(version, &connection, &value);
        if matches!(variant, Variant::Cut) {
            frame.pop();
        }
        let is_valid = matches!(variant, Variant::Written) && step.mark != Mark::Hostile;
        let kind = if is_valid { Kind::Valid } else { Kind::Hostile };
        let decoded = Decoded { message: api.request, version, value };
        Ok(Request { place: String::new(), title: String::new(), kind, connection, api, decoded, frame })
    }

    fn build(self, player: &Player<'_>, step: &Step, api: Api, version: i16) -> Result<Value> {
        let defaults = self.script.defaults.get(api.key.name());
        build(api.request, version, &step.fields, defaults.unwrap_or(&Vec::new()), &player.scope)
    }

    /// Returns the versions in which a step is sent in this round; none if the round is about another version.
    fn versions(self, step: &Step, api: Api) -> Vec<i16> {
        let allowed = newest_first(api, &step.versions);
        match &self.conversation.each {
            _ if step.in_all_versions => allowed,
            Some((each, range)) if each.key == api.key => {
                let version = newest_first(api, range)[self.number];
                allowed.into_iter().filter(|own| *own == version).collect()
            }
            _ => allowed.iter().copied().cycle().skip(self.number).take(1).collect(),
        }
    }

    fn connection(self, player: &Player<'_>, step: &Step, api: Api) -> String {
        let is_for_controller =
            api.is_on(Role::Controller) && (self.role == Role::Controller || !api.is_on(Role::Broker));
        match &step.connection {
            Some(name) => player.scope.text(name),
            None if is_for_controller => "controller".to_owned(),
            None => "client".to_owned(),
        }
    }

    fn place(self, line: &Line) -> String {
        let file = self.conversation.name.split('/').next().unwrap_or_default();
        format!("cases/{file}.txt:{}", line.number)
    }
}

fn newest_first(api: Api, range: &std::ops::RangeInclusive<i16>) -> Vec<i16> {
    api.versions().rev().filter(|version| range.contains(version)).collect()
}

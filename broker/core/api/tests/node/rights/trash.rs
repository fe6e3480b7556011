//! The requests for deleted topics.

use ottla_wire::trash::{DESCRIBE, ERASED, LIST, PIN, PURGE, READ};
use ottla_wire::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::{answer, codes};
use crate::world::{World, read};

pub(super) fn list(world: &mut World) -> String {
    ask(world, LIST)
}

pub(super) fn announce(world: &mut World) -> String {
    ask(world, ERASED)
}

/// Tries all other actions on a missing topic and directory, and an unknown action. Equal results appear once.
pub(super) fn act(world: &mut World) -> String {
    let mut results = Vec::from([DESCRIBE, PIN, PURGE, READ, 99].map(|action| ask(world, action)));
    results.dedup();
    results.join(" ")
}

fn ask(world: &mut World, trash_action: i8) -> String {
    let bytes = answer(world, &DescribeLogDirsRequest { trash_action, trash_pin_ms: 1, ..Default::default() }, 4);
    codes(&read::<DescribeLogDirsResponse<'_>>(&bytes, 4))
}

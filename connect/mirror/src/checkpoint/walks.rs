//! Completes the translations of a failback, by reading the target wherever a `Walk` asks for a record.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_client::relay::Relay;
use ottla_client::{ClientError, Isolation};
use ottla_mirroring::PartitionName;
use ottla_mirroring::client::Role;
use ottla_mirroring::failback::Walk;
use ottla_mirroring::formats::Checkpoint;
use ottla_mirroring::identical::Excerpt;
use ottla_mirroring::translation::{Pages, Translation};
use ottla_vocabulary::{LeaderEpoch, Offset, TopicId};

use crate::internal::Follower;
use crate::opposite::Twins;
use crate::reading::read;
use crate::report::Failure;
use crate::{Context, SettingError};

/// A checkpoint whose target offset a walk has yet to find.
pub(super) struct Pending {
    pub(super) checkpoint: Checkpoint,
    pub(super) twins: Twins,
    /// The ordinary translation.
    pub(super) forward: Option<Translation>,
    pub(super) walk: Walk,
}

/// The offset of the first record from some offset of a log on.
type Records = BTreeMap<(PartitionName, TopicId, LeaderEpoch, Offset), Offset>;

/// The connection for walks.
pub(super) struct Walker {
    target: Relay,
    knows_brokers: bool,
    /// The records that this round and the previous one have asked for. Most rounds ask for the same.
    current: Records,
    previous: Records,
}

impl Walker {
    pub(super) fn new(context: &Context) -> Result<Walker, SettingError> {
        let endpoint = context.endpoint(Role::TargetConsumer)?;
        let target = Relay::new(&endpoint.bootstrap, endpoint.settings);
        Ok(Walker { target, knows_brokers: false, current: Records::new(), previous: Records::new() })
    }

    /// Completes the walks of one round. A walk whose partition cannot be read ends early.
    pub(super) async fn complete(
        &mut self,
        context: &Context,
        pages: &Follower<Pages>,
        pending: Vec<Pending>,
    ) -> Vec<(Checkpoint, Translation)> {
        (self.previous, self.knows_brokers) = (std::mem::take(&mut self.current), false);
        let (mut translated, mut result) = (Vec::new(), Ok(()));
        for Pending { checkpoint, twins, forward, mut walk } in pending {
            let partition = &checkpoint.partition;
            let advance = |walk: &mut Walk| walk.advance(pages.contents.lock().as_ref()?, partition, twins.ids());
            while let Some(offsets) = advance(&mut walk) {
                let first = self.first_record(&twins, offsets).await.unwrap_or_else(|error| {
                    result =
                        Err(Failure::of(format_args!("read topic {} in {}", partition.0, context.target()), &error));
                    None
                });
                walk.on_record(first);
            }
            // A walk ends earlier once history is thinned out. Calling it imprecise keeps that from moving a group back.
            let target = walk.reached();
            let imprecise = Translation { source: Offset::NONE, target };
            let found = forward.filter(|found| found.target == target).unwrap_or(imprecise);
            translated.push((Checkpoint { target, ..checkpoint }, found));
        }
        context.report.outcome("walks", result);
        translated
    }

    async fn first_record(&mut self, twins: &Twins, offsets: Range<Offset>) -> Result<Option<Offset>, ClientError> {
        let route = &twins.target;
        let key = (route.partition.clone(), route.topic_id, route.epoch, offsets.start);
        let mut first = self.current.get(&key).or(self.previous.get(&key)).copied();
        if first.is_none() {
            if !std::mem::replace(&mut self.knows_brokers, true) {
                self.target.refresh(&[]).await?;
            }
            let (range, mut excerpt) = ((offsets.start, offsets.end), Excerpt::new(offsets));
            read(&mut self.target, (route, Isolation::ReadCommitted), range, |batch, decompressor| {
                excerpt.add(batch, decompressor)?;
                Ok(excerpt.first().is_none())
            })
            .await?;
            first = excerpt.first();
        }
        self.current.extend(first.map(|first| (key, first)));
        Ok(first)
    }
}

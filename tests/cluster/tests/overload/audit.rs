//! The checks after the loads: the memory is free, a broker can fail and return, and nothing acknowledged is lost.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use ottla_records::{Decompressor, batches};
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{questions, until};
use ottla_wire::offset_fetch_request::OffsetFetchRequestGroup;
use ottla_wire::{OffsetFetchRequest, OffsetFetchResponse};

use crate::loads::Heavy;
use crate::modest::{Modest, VALUE};
use crate::pods::{BROKERS, Pods};
use crate::topics::{MODEST, end_offset};

/// Waits until the brokers have released all that connections had reserved.
pub(crate) fn wait_for_free_budgets(pods: &Pods) -> Result<()> {
    for part in ["connections", "stalled", "send_buffers", "requests", "responses", "backlog"] {
        let series = format!("ottla_memory_reserved_bytes{{part=\"{part}\"}}");
        for id in BROKERS {
            until(&format!("{series} is 0"), || Ok((pods.cluster.metric(id, &series)? == 0.0).then_some(())))?;
        }
    }
    Ok(())
}

/// Waits until the processes hold little more than before the loads, apart from the groups and producers that they must keep.
pub(crate) fn wait_for_free_memory(pods: &mut Pods, idle_mib: u64) -> Result<()> {
    let part = |part| pods.cluster.metric(BROKERS[0], &format!("ottla_memory_reserved_bytes{{part=\"{part}\"}}"));
    let kept_mib = (part("groups")? + part("producers")?) as u64 >> 20;
    // Pages that are only partly free stay resident.
    let mib_max = idle_mib + kept_mib + pods.setup.limit_mib / 8;
    until("the memory is free", || {
        let [process, sockets] = pods.memory()?;
        ensure!(process + sockets <= mib_max, "expected at most {mib_max} MiB; got {process} and {sockets} in sockets");
        Ok(Some(()))
    })
}

/// Checks that these brokers together have the offset of every group.
pub(crate) fn check_groups(pods: &Pods, places: &[usize], groups: &[String]) -> Result<()> {
    for some in groups.chunks(500) {
        let named = some.iter().map(|group| OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: None,
            ..Default::default()
        });
        let request = OffsetFetchRequest { groups: named.collect(), ..Default::default() };
        until("every group has its offset", || {
            let mut missing = BTreeSet::from_iter(some.iter().map(String::as_str));
            for &place in places {
                let mut peer = pods.connect(place)?;
                let answer = peer.ask(&request, 8)?;
                let known = peer.read::<OffsetFetchResponse<'_>>(&answer).groups;
                for group in known.iter().filter(|group| group.error_code == 0 && !group.topics.is_empty()) {
                    missing.remove(&*group.group_id);
                }
            }
            Ok(missing.is_empty().then_some(()))
        })?;
    }
    Ok(())
}

/// Reads all records of the modest user. The heavy one's expire, so for those it checks that each batch got its own offset,
/// which the log still covers. Returns the number of batches.
pub(crate) fn check_records(pods: &Pods, heavy: &Heavy, modest: &[Modest]) -> Result<u64> {
    let mut count = 0;
    let brokers = pods.cluster.brokers();
    for (&(topic, partition), offsets) in &*heavy.offsets.borrow() {
        let mut leader = Leader::of(brokers.clone(), topic, partition);
        let distinct = BTreeSet::from_iter(offsets);
        ensure!(distinct.len() == offsets.len(), "an offset of {topic}-{partition} was acknowledged twice");
        until(&format!("{topic}-{partition} has all acknowledged offsets"), || {
            let end = leader.ask(|peer| end_offset(peer, topic, partition))?;
            Ok((distinct.last() < Some(&&end)).then_some(()))
        })?;
        count += offsets.len() as u64;
    }
    for (partition, client) in modest.iter().enumerate() {
        let mut leader = Leader::of(brokers.clone(), MODEST, partition);
        let mut next = 0;
        while next < client.records {
            let fetched = until(&format!("record {next} of {MODEST}-{partition} is read"), || {
                let fetched = leader.ask(|peer| questions::fetch(peer, MODEST, partition, next as i64))?;
                Ok(Some(fetched.bytes).filter(|bytes| !bytes.is_empty()))
            })?;
            for batch in batches(&fetched).map_while(Result::ok) {
                let mut decompressor = Decompressor::new();
                let record = batch.records(&mut decompressor, usize::MAX)?.next().context("find a record")??;
                ensure!(
                    record.key == Some(&next.to_be_bytes()[..]) && record.value == Some(VALUE),
                    "record {next} has changed"
                );
                next += 1;
            }
        }
        count += client.records;
    }
    Ok(count)
}

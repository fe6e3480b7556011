#!/bin/bash
# Records the data directory of a released broker that was killed, for ../program/released.rs. Today's `ottla` must be
# on the path. Usage: record.sh FORMAT BROKER-PROGRAM
set -euo pipefail
archive=$(realpath "$(dirname "$0")")/format-$1.tar.gz
broker=$(realpath "$2")
cd "$(mktemp -d)"

# Repeats a command until it succeeds.
await() {
    for _ in $(seq 600); do
        if "$@" >/dev/null 2>&1; then return; fi
        sleep 0.2
    done
    echo "timed out: $*" >&2
    return 1
}

cat >server.properties <<END
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:39092,CONTROLLER://127.0.0.1:39093
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:39093
log.dirs=$PWD/data
group.initial.rebalance.delay.ms=0
log.flush.offset.checkpoint.interval.ms=1000
log.initial.task.delay.ms=1000
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
ottla.audit.enable=true
ottla.audit.retention.ms=-1
ottla.journal.bytes=1048576
ottla.trash.disk.used.percent.max=100
ottla.trash.retention.ms=$((100 * 365 * 24 * 3600 * 1000))
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
END
"$broker" --config server.properties --metrics 127.0.0.1:39094 >broker.log 2>&1 &
process=$!
trap 'kill -KILL $process' EXIT
export OTTLA_BOOTSTRAP_SERVER=127.0.0.1:39092
await ottla topics list

ottla topics create plain --partitions 1 --config retention.ms=-1 --config segment.bytes=1048576
seq -f %01000.0f 2499 | ottla produce plain
await test -f data/plain-0/00000000000000002499.resume.deleted
await grep 'plain 0 2499' data/recovery-point-offset-checkpoint
# One record is too little for another resume point, so recovery has to read on from that one.
seq -f %01000.0f 2500 2500 | ottla produce plain
ottla topics create packed --partitions 1 --config retention.ms=-1
for codec in gzip snappy lz4 zstd; do seq 100 | ottla produce packed --compression-codec $codec; done
ottla consume plain --group readers --group-protocol classic -n 1200 >/dev/null
ottla topics create transactions --partitions 1 --config retention.ms=-1
seq 3 | ottla produce transactions --transactional-id writer
ottla produce transactions --transactional-id writer < <(echo aborted && sleep 5) &
ottla consume transactions --isolation-level read_uncommitted -n 4 >/dev/null
ottla transactions force-terminate writer
wait $! || true
echo 4 | ottla produce transactions --transactional-id writer
ottla consume packed --group members --group-protocol consumer -n 150 >/dev/null
ottla topics create deleted --partitions 1 --config retention.ms=-1
seq 50 | ottla produce deleted
ottla consume deleted --group latecomers -n 20 >/dev/null
ottla topics delete deleted
await ottla topics restore deleted --dry-run
await bash -c 'ottla audit --topic deleted | grep Deleted'
# These records come last, because a checkpoint would sync their segment.
ottla topics create synced --partitions 1 --config retention.ms=-1 --config flush.messages=1
# The first write of a log syncs its segment, and the later ones only the journal.
segment=data/synced-0/00000000000000000000.log
seq 50 | ottla produce synced
synced_bytes=$(stat --format %s $segment)
for first in 51 101 151; do seq $first $((first + 49)) | ottla produce synced; done

trap - EXIT
kill -KILL $process
wait $process || true
# A power loss would leave only the journal's copy.
test "$(grep --count 'synced 0 [12][05]0' data/recovery-point-offset-checkpoint)" = 0
truncate --size "$synced_bytes" $segment
tar --create --sparse --gzip --numeric-owner --owner 0 --group 0 --file "$archive" data

#!/bin/bash
# Records an installation that was killed. The released `ottla` must be on the path. Usage: record.sh FORMAT
# shellcheck source=/dev/null
source "$(dirname "$0")/machine.sh"

# A year ago, so that whatever would expire in the sample has expired when it is first opened.
LD_PRELOAD=$(faketime -m now printenv LD_PRELOAD)
export LD_PRELOAD FAKETIME=-1y FAKETIME_DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1
mkdir tiered backups expected
touch {tiered,backups}/ottla-store
printf 'storage.backend.class=FileSystemStorage\nstorage.root=%s\n' "$PWD/backups" >store.properties
cp "$(dirname "$0")/manifests.yaml" .
ottla up --detach -f manifests.yaml
up=$(<.ottla/ottla.lock)

# The transaction's marker takes an offset, so the mirror has to translate the later ones.
seq 10 | ottla produce orders --header source=shop --transactional-id importer
back_up
seq 11 30 | ottla produce orders
ottla consume orders --group billing -n 15
ottla consume orders --group audit --group-protocol consumer -n 20
await prints 'shop.orders +0 +15 ' standby ottla groups describe billing

# A failover and a failback. Record 4 is mirrored late, so the two logs have different orders.
ottla topics create payments
seq 3 | ottla produce payments
consume payments --group cashier -n 2
await prints 'shop.payments +0 +2 +3 ' standby ottla groups describe cashier
sed -i 's/state: running/state: stopped/' manifests.yaml
await prints 'STOPPED.*STOPPED' ottla get kafkamirrormaker2 mirror
echo 4 | ottla produce payments
seq 5 6 | standby ottla produce shop.payments
standby consume shop.payments --group cashier -n 3 | diff - <(printf '%s\n' 3 5 6)
await prints 'payments +0 +3 +6 ' ottla groups describe cashier
sed -i 's/state: stopped/state: running/' manifests.yaml
prints '^4$' standby consume shop.payments --group cashier -n 1
echo 7 | standby ottla produce shop.payments
await prints 'payments +0 +6 +7 ' ottla groups describe cashier
echo 8 | ottla produce payments
prints '^7$' consume payments --group cashier -n 1
await prints 'shop.payments +0 +7 +8 ' standby ottla groups describe cashier

# A migration that has moved one topic, and holds another topic and a group.
for topic in moved waiting; do
    old ottla topics create $topic
    seq 5 | old ottla produce $topic
done
old consume waiting --group movers -n 2
old ottla acls add --allow-principal User:svc_Orders --operation Read --operation Write --topic '*' --group '*'
old ottla acls add --deny-principal User:eve --operation Read --topic waiting
echo bootstrap.servers=127.0.0.1:9098 >old.properties
new ottla migrate plan --from old.properties --fence --no-users --kafka new >move.yaml
ottla apply -f move.yaml
await prints 'is ready' new ottla migrate status
new ottla migrate release --topic moved --confirm
echo 6 | new ottla produce moved

cp -r .ottla/team expected
as_owner topics create private
seq 5 | as_tenant password produce team.events
as_tenant certificate consume team.events --group team.readers -n 3

ottla topics create diskless --config diskless.enable=true
seq 100 | ottla produce diskless

ottla topics create tiered --config remote.storage.enable=true,local.retention.bytes=1,segment.bytes=1048576
seq -f %01000.0f 3500 | ottla produce tiered
for volume in .ottla/default/volumes/*shop*; do
    await prints '^$' find "$volume" -path '*/tiered-0/00000000000000000000.log'
done

ottla topics create compacted --config cleanup.policy=compact,segment.ms=1,min.cleanable.dirty.ratio=0
for record in a:old b:kept a:new c:last; do echo $record | ottla produce compacted -K :; done
await prints ^kept ottla consume compacted --end

ottla topics create deleted
seq 50 | ottla produce deleted
ottla consume deleted --group latecomers -n 20
ottla topics delete deleted
await ottla topics restore deleted --dry-run

ottla topics create jobs
ottla configs alter --group workers --add-config share.auto.offset.reset=earliest
seq 3 | ottla produce jobs
work 3
await prints 'jobs +0 +3 ' ottla groups describe workers
seq 4 6 | ottla produce jobs

# A broker returns without one of its logs, which the controller notes in the metadata.
node=$(pgrep --parent "$up" --full shop-nodes-2)
kill -STOP "$node"
rm -r .ottla/default/volumes/*shop-nodes-2/kafka-log*/jobs-0
kill -KILL "$node"
await prints '[eE]mptied_?[rR]eplica[": =]+2' ottla dump-log --records .ottla/default/volumes/*shop-nodes-0/kafka-log*/__cluster_metadata-0
await prints '^$' ottla topics describe --under-replicated-partitions

ottla quotas alter --client reports --add-config consumer_byte_rate=123456
ottla acls add --allow-principal 'User:*' --operation Describe --topic jobs

registry subjects/avro/versions --data '{"schema": "\"int\""}'
registry subjects/avro/versions --data '{"schema": "\"long\""}'
registry subjects/json/versions --data '{"schemaType": "JSON", "schema": "{\"type\": \"string\"}"}'
registry subjects/protobuf/versions --data '{"schemaType": "PROTOBUF", "schema": "syntax = \"proto3\"; message A {}"}'
registry subjects/avro/versions/1 --request DELETE
registry config/json --request PUT --data '{"compatibility": "FULL"}'
registry mode/protobuf --request PUT --data '{"mode": "READONLY"}'
registry schemas >expected/schemas

env -u OTTLA_BOOTSTRAP_SERVER ottla console --no-browser >/run/console &
await grep key= /run/console
console() { http --header 'X-Ottla-Console: 1' --cookie /run/jar --cookie-jar /run/jar "127.0.0.1:9080/api/$1" --data "$2"; }
console login/key "{\"key\": \"$(sed 's/.*key=//' /run/console)\"}"
await console clusters/shop/topics/settings '{"step": "apply", "input": {"topic": "jobs", "values": {"max.message.bytes": "654321"}}}'
await prints 654321 records __ottla_console_changes
ottla configs alter --topic __ottla_console_changes --add-config retention.ms=-1

for topic in orders tiered compacted jobs; do records $topic | sha256sum >expected/$topic; done
cp -r .ottla/default/users expected
back_up

# This transaction is still open at the end.
ottla topics create interrupted
ottla produce interrupted --transactional-id interrupted < <(echo aborted && sleep 600) &
ottla consume interrupted --isolation-level read_uncommitted -n 1

ottla topics create synced --config flush.messages=1
seq 100 | ottla produce synced

# A broker deletes its parcels after 30 seconds, so these records come last. The first write of a leader epoch gets no parcel.
for first in 101 126 151 176; do seq $first $((first + 24)) | ottla produce diskless; done

# The processes stop first, so that none sees another one end.
for signal in STOP KILL; do pgrep --parent "$up" | xargs kill -s $signal "$up"; done
prints . parcels
rm .ottla/up.log .ottla/default/{nodes,workers}/*/*log
tar --create --sparse --gzip --numeric-owner --file "$(dirname "$0")/format-$1.tar.gz" .

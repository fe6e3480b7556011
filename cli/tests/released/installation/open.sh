#!/bin/bash
# Starts a recorded installation with the `ottla` on the path, checks all that record.sh has put into it, and continues
# it. Writes the console's journal to a file. Usage: open.sh FORMAT FILE
# shellcheck source=/dev/null
source "$(dirname "$0")/machine.sh"

# Checks what both the cluster and its backup hold.
check_contents() {
    for topic in orders tiered compacted jobs; do await prints "$(<expected/$topic)" digest $topic; done
    await prints 'orders +0 +16 ' ottla groups describe billing
    await prints 'orders +0 +21 ' ottla groups describe audit
    await prints 'jobs +0 +3 ' ottla groups describe workers
    await prints 654321 ottla configs describe --topic jobs
    await prints 'reports .* 123456' ottla quotas describe
    await prints 'Describe +Topic +Literal +jobs' ottla acls list --principal 'User:*'
}

consume() { ottla consume --timeout-ms 120000 "$@"; }

digest() { records "$1" | sha256sum; }

tar --extract --no-same-owner --file "$(dirname "$0")/format-$1.tar.gz"
# Once they run, the other replicas would repair one that cannot be read.
ottla dump-log .ottla/default/volumes/*/kafka-log*
ottla up --detach -f manifests.yaml
check_contents
await prints '^$' ottla topics describe --under-replicated-partitions

for file in password/password certificate/user.crt certificate/cluster-ca.crt; do cmp {expected,.ottla/default}/users/$file; done
for user in password certificate; do
    prints '^1$' env -u OTTLA_BOOTSTRAP_SERVER ottla consume --end orders -n 1 --command-config expected/users/$user/client.properties
done

# Only the coordinator's log says that the open transaction has timed out.
echo committed | ottla produce interrupted --transactional-id importer
prints '^committed$' consume interrupted --isolation-level read_committed -n 1
work 3 | diff - <(seq 4 6)

await registry schemas
registry schemas | diff - expected/schemas
prints '\[1,2\]' registry 'subjects/avro/versions?deleted=true'
prints FULL registry config/json
prints READONLY registry mode/protobuf
await prints '"id":5' registry subjects/new/versions --data '{"schema": "\"string\""}'

# The mirror repeats nothing, and translates an offset among the records that the release has copied.
seq 31 40 | ottla produce orders
standby consume shop.orders -n 40 | diff - <(seq 40)
consume orders --group billing -n 10 | diff - <(seq 16 25)
await prints 'shop.orders +0 +25 ' standby ottla groups describe billing

seq -f %01000.0f 3501 5000 | ottla produce tiered
consume tiered -n 5000 | cmp - <(seq -f %01000.0f 5000)
consume __ottla_console_changes -n 1 >"$2"

# A new backup builds on the release's, of which a copy is restored into a new cluster.
cp -r backups released
back_up
ottla backup verify --store store.properties
ottla down
rm -r .ottla backups
mv released backups
awk '/^---/ && ++documents == 2 {exit} !/entityOperator/' manifests.yaml >new.yaml
ottla up --detach -f new.yaml
prints 'passwords: 1' ottla restore --store store.properties
check_contents

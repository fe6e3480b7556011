#!/bin/bash
# Starts a recorded installation with the `ottla` on the path, checks all that record.sh has put into it, and continues
# it. Writes the console's journal to a file. Usage: open.sh FORMAT FILE
# shellcheck source=/dev/null
source "$(dirname "$0")/machine.sh"
format=$1

# Checks what both the cluster and its backup hold.
check_contents() {
    for topic in orders tiered compacted jobs; do await prints "$(<expected/$topic)" digest $topic; done
    await prints 'orders +0 +16 ' ottla groups describe billing
    await prints 'orders +0 +21 ' ottla groups describe audit
    await prints 'jobs +0 +3 ' ottla groups describe workers
    await prints 654321 ottla configs describe --topic jobs
    await prints 'reports .* 123456' ottla quotas describe
    await prints 'Describe +Topic +Literal +jobs' ottla acls list --principal 'User:*'
    if ((3 <= format)); then
        await prints 'diskless.enable +topic +no +true' ottla configs describe --topic diskless
        consume diskless -n 100 | diff - <(seq 100)
    fi
}

check_diskless() {
    ottla consume diskless --end | diff - <(seq 200)
    # No broker knows the release's parcels, so only the sweep can find them.
    for parcel in $released_parcels; do await test ! -e "$parcel"; done
    await sends_parcel
}

# The first write of a leader epoch gets no parcel, and neither does a follower that is catching up.
sends_parcel() { echo more | ottla produce diskless && prints . parcels; }

check_failback() {
    # If a mirror took the other's copies for originals, it would return them ahead of these records.
    echo 9 | standby ottla produce shop.payments
    consume payments -n 9 | diff - <(seq 9)
    echo 10 | ottla produce payments
    standby consume shop.payments -n 10 | diff - <(printf '%s\n' 1 2 3 5 6 4 7 8 9 10)
    prints '^8$' consume payments --group cashier -n 1
    await prints 'shop.payments +0 +8 +10 ' standby ottla groups describe cashier
    # Only the release's runs say that a group which has read 5 and 6 there still lacks 4.
    standby consume shop.payments --group latecomer -n 5
    await prints 'payments +0 +3 +10 ' ottla groups describe latecomer
}

check_tenant() {
    await prints private as_owner topics list
    for file in password/password certificate/user.crt; do cmp {expected,.ottla}/team/users/$file; done
    echo 6 | as_tenant password produce team.events
    as_tenant certificate consume team.events --group team.readers --end | diff - <(seq 4 6)
    prints '^team.events$' grep -oE 'private|team.events' <(as_tenant certificate topics list)
    prints 'team/password .* 234567' as_owner quotas describe
    # The operator recognizes the release's users as the tenant's, and withdraws their rights with the grant.
    prints team/ as_owner acls list
    sed -i '/^  tenants:/d' manifests.yaml
    await prints '^\[\]$' as_owner acls list --output json
    as_owner consume team.events --end | diff - <(seq 6)
}

check_safety_net() {
    ottla consume synced --end | diff - <(seq 100)
    await prints 'Created topic deleted.*Deleted topic deleted' ottla audit --topic deleted
    # The release did not record whether the share group had read this topic.
    await ottla topics restore deleted --accept-loss share-groups --dry-run
    ottla topics restore deleted --accept-loss share-groups
    ottla consume deleted --group latecomers --end | diff - <(seq 21 50)
}

check_migration() {
    echo 7 | new ottla produce moved
    new ottla consume moved --end | diff - <(seq 7)
    prints 'ottla.hold' new ottla configs describe --topic waiting
    echo 6 | old ottla produce waiting
    new consume waiting -n 6 | diff - <(seq 6)
    await prints 'is ready' new ottla migrate status
    new ottla migrate release --all --confirm
    echo 7 | new ottla produce waiting
    new consume waiting --group movers -n 5 | diff - <(seq 3 7)
    prints 'User:eve' new ottla acls list
    prints 'User:svc_Orders' new ottla acls list
    new ottla migrate verify --from old.properties
}

digest() { records "$1" | sha256sum; }

tar --extract --no-same-owner --file "$(dirname "$0")/format-$format.tar.gz"
if ((3 <= format)); then
    prints . parcels
    released_parcels=$(parcels)
fi
# Once they run, the other replicas would repair one that cannot be read.
ottla dump-log .ottla/default/volumes/*/kafka-log*
# Without `-f`, the manifests that were applied later run too.
if ((4 <= format)); then ottla up --detach; else ottla up --detach -f manifests.yaml; fi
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
await prints FULL env -u OTTLA_BOOTSTRAP_SERVER ottla schemas compatibility json --cluster shop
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

if ((3 <= format)); then
    check_diskless
    check_failback
    check_tenant
fi
if ((4 <= format)); then
    check_safety_net
    check_migration
fi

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

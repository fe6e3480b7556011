#!/bin/bash
# Sourced by record.sh and open.sh. It moves them into namespaces of their own, where the sample's paths and ports are
# always free, and where all processes end with the script.
set -Eeuo pipefail
if [ $$ != 1 ]; then
    exec timeout --signal KILL 10m unshare --map-root-user --net --pid --mount-proc --kill-child "$(realpath "$0")" "$@"
fi
PATH=$PATH:/usr/sbin ip link set lo up
mount -t tmpfs none /run
mkdir /run/sample
cd /run/sample
export XDG_CONFIG_HOME=/run/config OTTLA_CONTEXT=
export OTTLA_BOOTSTRAP_SERVER=127.0.0.1:9092
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR
trap '[ $? = 0 ] || tail -n 20 .ottla/up.log .ottla/default/{nodes,workers}/*/*log >&2' EXIT

# Repeats a command until it succeeds.
await() {
    local deadline=$((SECONDS + 120))
    until "$@" >/run/awaited 2>&1; do
        if ((deadline < SECONDS)); then
            echo "timed out: $*" | cat - /run/awaited >&2
            return 1
        fi
        sleep 0.3
    done
}

# Succeeds if the output of a command matches a pattern.
prints() {
    local output
    output=$("${@:2}") && [[ $output =~ $1 ]] && return
    echo "${*:2}: expected $1, got $output" >&2
    return 1
}

standby() { OTTLA_BOOTSTRAP_SERVER=127.0.0.1:9095 "$@"; }

# The two ends of the migration.
old() { OTTLA_BOOTSTRAP_SERVER=127.0.0.1:9098 "$@"; }
new() { OTTLA_BOOTSTRAP_SERVER=127.0.0.1:9099 "$@"; }

# Runs a command of `ottla` as the owner of the cluster that has a tenant.
as_owner() { env -u OTTLA_BOOTSTRAP_SERVER ottla "$@" --cluster shared; }

# Runs a command of `ottla` as a user of the tenant, with the settings that the release has written for that user.
as_tenant() { env -u OTTLA_BOOTSTRAP_SERVER ottla "${@:2}" --command-config "expected/team/users/$1/client.properties"; }

# Lists the parcels of diskless topics in the store.
parcels() { find tiered -type f -path '*/parcels/*'; }

# With the identity of the operator, which may read the hashes of passwords.
back_up() { env -u OTTLA_BOOTSTRAP_SERVER ottla backup create --cluster shop --store store.properties; }

http() { curl --silent --show-error --fail-with-body --noproxy '*' --header 'Content-Type: application/json' "$@"; }

registry() { http "127.0.0.1:8081/$1" "${@:2}"; }

consume() { ottla consume --timeout-ms 120000 "$@"; }

# Prints the committed records of a topic.
records() { ottla consume --end --isolation-level read_committed --print offset,timestamp,key,headers "$@"; }

# Prints and acknowledges so many records of the queue, with Kafka's tools from the CLASSPATH.
work() {
    env -u LD_PRELOAD java -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
        org.apache.kafka.tools.consumer.ConsoleShareConsumer --bootstrap-server 127.0.0.1:9092 \
        --topic jobs --group workers --timeout-ms 120000 --max-messages "$1"
}

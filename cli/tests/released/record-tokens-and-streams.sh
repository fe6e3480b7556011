#!/bin/bash
# Records the delegation tokens and the streams group of a released broker that was killed, for ../program/released.rs.
# Today's `ottla` must be on the path, and Kafka's tools and Kafka Streams on the CLASSPATH.
# Usage: record-tokens-and-streams.sh FORMAT BROKER-PROGRAM
set -euo pipefail
samples=$(realpath "$(dirname "$0")")
archive=$samples/format-$1-tokens-and-streams.tar.gz
broker=$(realpath "$2")
cd "$(mktemp -d)"

# Repeats a command until its output matches a pattern.
await() {
    for _ in $(seq 600); do
        if [[ $("${@:2}" 2>&1) =~ $1 ]]; then return; fi
        sleep 0.2
    done
    echo "timed out: $*" >&2
    return 1
}

# Prints the settings of a client, given its mechanism and its login module.
login() { printf 'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=%s\nsasl.jaas.config=%s;\n' "$@"; }

ada='org.apache.kafka.common.security.plain.PlainLoginModule required username=ada password=pencil'
century_ms=$((100 * 365 * 24 * 3600 * 1000))
cat >server.properties <<END
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://127.0.0.1:39092,CONTROLLER://127.0.0.1:39093,SASL_PLAINTEXT://127.0.0.1:39095
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT
controller.listener.names=CONTROLLER
controller.quorum.bootstrap.servers=127.0.0.1:39093
log.dirs=$PWD/data
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
listener.name.sasl_plaintext.plain.sasl.jaas.config=$ada user_ada=pencil;
delegation.token.secret.key=secret
delegation.token.expiry.time.ms=$century_ms
delegation.token.max.lifetime.ms=$century_ms
group.streams.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.num.partitions=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
END
"$broker" --config server.properties --metrics 127.0.0.1:39094 >broker.log 2>&1 &
processes=($!)
trap 'kill -KILL "${processes[@]}"' EXIT
export OTTLA_BOOTSTRAP_SERVER=127.0.0.1:39092
await '^\[' ottla topics list --output json

login PLAIN "$ada" >ada.properties
as_ada=(--bootstrap-server 127.0.0.1:39095 --command-config ada.properties)
scram='org.apache.kafka.common.security.scram.ScramLoginModule required tokenauth=true'
for token in valid revoked; do
    java org.apache.kafka.tools.DelegationTokenCommand "${as_ada[@]}" --create --max-life-time-period -1 >created
    read -r id hmac _ < <(grep User:ada created)
    login SCRAM-SHA-256 "$scram username=\"$id\" password=\"$hmac\"" >$token.properties
    await '^\[' ottla topics list --output json --bootstrap-server 127.0.0.1:39095 --command-config $token.properties
done
ottla tokens revoke "${as_ada[@]}" "$id"

for topic in input output; do ottla topics create $topic --partitions 1 --config retention.ms=-1; done
seq -f 0:%.0f 5 | ottla produce input -K :
javac -d classes "$samples"/../../../tests/clients/java/{Streams,Client}.java
CLIENT_GROUP_PROTOCOL=streams java -cp "$CLASSPATH:classes" Streams \
    copy $OTTLA_BOOTSTRAP_SERVER input output counter >streams.log 2>&1 &
processes+=($!)
ottla consume output --isolation-level read_committed --timeout-ms 120000 -n 5 | diff - <(seq 0 4)
await 'input +0 +5 ' ottla groups describe counter
await CompleteCommit ottla transactions list
await Stable ottla groups describe counter --state

# The application is killed too, so its member stays in the group.
trap - EXIT
kill -KILL "${processes[@]}"
wait "${processes[@]}" || true
tar --create --sparse --gzip --numeric-owner --owner 0 --group 0 --file "$archive" data {valid,revoked}.properties

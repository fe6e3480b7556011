#!/bin/bash
# Stands in for the scripts of Kafka and of its images. It is linked under each of their names, and calls Ottla's programs.
set -euo pipefail
name=$(basename "$0" .sh)

# Confluent's image writes its variables to this file. Here the broker reads them itself.
GENERATED=/etc/kafka/kafka.properties

# Prints the values of one field of a command's table.
field() {
  ottla "${@:2}" --output json | sed -n "s/^ *\"$1\": \"\{0,1\}\([^\",]*\)\"\{0,1\},\{0,1\}\$/\1/p"
}

# Runs the scripts that users add to the images before the broker starts. As in the images, one that fails stops nothing.
run_hooks() {
  local hook
  for hook in "$(dirname "$0")"/{configure,ensure} /docker-entrypoint-initdb.d/*.sh; do
    if [[ -f $hook ]]; then bash "$hook" || echo "$name: $hook failed" >&2; fi
  done
}

storage() {
  local options=() is_generated=false
  while (($#)); do
    case "$1 ${2-}" in
      "-c $GENERATED" | "--config $GENERATED") is_generated=true && options+=(--from-env) && shift ;;
      "-t "* | "--cluster-id "*) local id=${2-} && shift ;;
      *) options+=("$1") ;;
    esac
    shift
  done
  # Testcontainers formats with a random id even if CLUSTER_ID is set, and the broker would refuse that disk.
  if $is_generated; then local id=${CLUSTER_ID:-${id-}}; fi
  exec ottla-broker "${options[@]}" ${id:+"--cluster-id=$id"}
}

# Takes the arguments of `cub kafka-ready`: the number of brokers, the seconds to wait, and how to connect.
await_brokers() {
  local numbers=() options=()
  while (($#)); do
    case $1 in
      -b | --bootstrap_broker_list) options+=(--bootstrap-server "$2") && shift ;;
      -c | --config) options+=(--command-config "$2") && shift ;;
      -*) echo "$name: the option $1 is not supported; name the brokers with -b" >&2 && exit 2 ;;
      *) numbers+=("$1") ;;
    esac
    shift
  done
  local wanted=${numbers[0]:?the number of brokers is missing} end=$((SECONDS + ${numbers[1]:?the timeout is missing}))
  until (($(field broker log-dirs "${options[@]}" | sort -u | wc -l) >= wanted)); do
    if ((SECONDS >= end)); then echo "$name: fewer than $wanted brokers answer" >&2 && exit 1; fi
    sleep 0.2
  done
}

cluster_id() {
  local options=() option id
  for option; do
    case $option in
      -c | --config) options+=(--command-config) ;;
      *) options+=("$option") ;;
    esac
  done
  id=$(field clusterId script metadata-quorum describe --status "${options[@]}") && echo "Cluster ID: $id"
}

# Internal topics are recognized, so a decoder only asks for the records.
dump_log() {
  local options=() option records=
  for option; do
    case $option in
      --records | --print-data-log | --deep-iteration | --cluster-metadata-decoder | --offsets-decoder | \
        --transaction-log-decoder | --share-group-state-decoder) records=yes ;;
      *) options+=("$option") ;;
    esac
  done
  exec ottla dump-log ${records:+--records} "${options[@]}"
}

case "$name ${1-}" in
  "run "*) run_hooks && exec ottla-broker --from-env "$@" ;;
  "launch "*) exec ottla-broker --from-env "$@" ;;
  "entrypoint "*) exec "$@" ;;
  "kafka-server-start $GENERATED") exec ottla-broker --from-env "${@:2}" ;;
  "kafka-server-start "*) exec ottla-broker --config "$@" ;;
  "kafka-storage "*) storage "$@" ;;
  "kafka-dump-log "*) dump_log "$@" ;;
  "kafka-cluster cluster-id") cluster_id "${@:2}" ;;
  "cub kafka-ready") await_brokers "${@:2}" ;;
  "kafka-cluster "* | "cub "*) echo "$name: the command ${1-} is not supported; see \`ottla --help\`" >&2 && exit 2 ;;
  # Testcontainers for Node starts ZooKeeper beside the broker, and waits until its port is open.
  "zookeeper-server-start "*) exec nc -dlk 2181 >/dev/null ;;
  # See cli/src/scripts.rs.
  *) exec ottla script "${name#kafka-}" "$@" ;;
esac

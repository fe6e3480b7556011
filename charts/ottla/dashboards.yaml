# The description of all dashboards. `cargo xtask chart` turns it into files/dashboards; xtask/src/dashboards.rs explains
# the fields. Queries use the JMX exporter's names, and are repeated with those of `reporterNames`.

selectors:
  "@cluster": namespace="$namespace",strimzi_io_kind="Kafka",strimzi_io_cluster="$cluster"
  "@nodes": namespace="$namespace",strimzi_io_kind="Kafka",strimzi_io_cluster="$cluster",pod=~"$pod"
  "@groups": namespace="$namespace",strimzi_io_cluster="$cluster",consumergroup=~"$group"
  "@workers": namespace="$namespace",strimzi_io_kind=~"KafkaConnect|KafkaMirrorMaker2",strimzi_io_cluster="$workers"
  "@bridge": namespace="$namespace",strimzi_io_kind="KafkaBridge",strimzi_io_cluster="$bridge"
  # The operator's series about one cluster.
  "@managed": resource_namespace="$namespace",cluster="$cluster"
  "@operator": namespace="$operator",pod=~"ottla-cluster-operator-.+"

reporterNames:
  kafka_controller_controllerstats_uncleanleaderelections_total: kafka_controller_controllerstats_uncleanleaderelectionspersec_total
  kafka_network_requestmetrics_errors_total: kafka_network_requestmetrics_errorspersec_total
  kafka_network_socketserver_networkprocessoravgidle_percent: kafka_network_socketserver_networkprocessoravgidlepercent
  kafka_server_brokertopicmetrics_bytesin_total: kafka_server_brokertopicmetrics_bytesinpersec_total
  kafka_server_brokertopicmetrics_bytesout_total: kafka_server_brokertopicmetrics_bytesoutpersec_total
  kafka_server_brokertopicmetrics_messagesin_total: kafka_server_brokertopicmetrics_messagesinpersec_total
  kafka_server_brokertopicmetrics_failedproducerequests_total: kafka_server_brokertopicmetrics_failedproducerequestspersec_total
  kafka_server_brokertopicmetrics_failedfetchrequests_total: kafka_server_brokertopicmetrics_failedfetchrequestspersec_total
  kafka_server_raftmetrics_commit_latency_avg: kafka_server_raft_metrics_commit_latency_avg
  kafka_server_raftmetrics_current_epoch: kafka_server_raft_metrics_current_epoch
  kafka_server_raftmetrics_current_leader: kafka_server_raft_metrics_current_leader
  kafka_server_raftmetrics_current_state: kafka_server_raft_metrics_current_state_info
  kafka_server_raftmetrics_high_watermark: kafka_server_raft_metrics_high_watermark
  kafka_server_raftmetrics_log_end_offset: kafka_server_raft_metrics_log_end_offset
  kafka_connect_worker_connector_count: kafka_connect_connect_worker_metrics_connector_count
  kafka_connect_worker_task_count: kafka_connect_connect_worker_metrics_task_count
  kafka_connect_worker_connector_failed_task_count: kafka_connect_connect_worker_metrics_connector_failed_task_count
  kafka_connect_worker_connector_running_task_count: kafka_connect_connect_worker_metrics_connector_running_task_count
  kafka_connect_worker_rebalance_rebalancing: kafka_connect_connect_worker_rebalance_metrics_rebalancing
  kafka_connect_connector_status: kafka_connect_connector_metrics_status_info
  kafka_producer_outgoing_byte_total: kafka_producer_producer_metrics_outgoing_byte
  kafka_consumer_incoming_byte_total: kafka_consumer_consumer_metrics_incoming_byte
  kafka_consumer_fetch_manager_records_lag: kafka_consumer_consumer_fetch_manager_metrics_records_lag
  strimzi_bridge_kafka_producer_record_send_total: kafka_producer_producer_topic_metrics_record_send
  strimzi_bridge_kafka_producer_request_latency_avg: kafka_producer_producer_metrics_request_latency_avg
  strimzi_bridge_kafka_consumer_records_consumed_total: kafka_consumer_consumer_fetch_manager_metrics_records_consumed

variables:
  namespace: {name: namespace, series: 'up{strimzi_io_kind="Kafka"}', label: namespace}
  cluster: {name: cluster, series: 'up{namespace="$namespace",strimzi_io_kind="Kafka"}', label: strimzi_io_cluster}
  pod: {name: pod, series: "up{@cluster}", label: pod, many: true}
  topic: {name: topic, series: "kafka_log_log_size{@cluster}", label: topic, many: true}
  group: {name: group, series: "kafka_consumergroup_members{@cluster}", label: consumergroup, many: true}
  workerNamespace: {name: namespace, series: 'up{strimzi_io_kind=~"KafkaConnect|KafkaMirrorMaker2"}', label: namespace}
  workers:
    name: workers
    series: up{namespace="$namespace",strimzi_io_kind=~"KafkaConnect|KafkaMirrorMaker2"}
    label: strimzi_io_cluster
  bridgeNamespace: {name: namespace, series: 'up{strimzi_io_kind="KafkaBridge"}', label: namespace}
  bridge: {name: bridge, series: 'up{namespace="$namespace",strimzi_io_kind="KafkaBridge"}', label: strimzi_io_cluster}
  operator: {name: operator, series: 'up{pod=~"ottla-cluster-operator-.+"}', label: namespace}

dashboards:
  - name: cluster
    title: Cluster
    variables: [namespace, cluster, pod, topic]
    rows:
      - title: Health
        kind: stat
        panels:
          - title: Active brokers
            redBelow: 1
            queries: {brokers: "max(kafka_controller_kafkacontroller_activebrokercount{@cluster})"}
          - title: Fenced brokers
            help: Brokers that are registered but do not serve.
            redFrom: 1
            queries: {brokers: "max(kafka_controller_kafkacontroller_fencedbrokercount{@cluster})"}
          - title: Offline partitions
            help: Partitions without a leader. They can be neither read nor written.
            redFrom: 1
            queries: {partitions: "max(kafka_controller_kafkacontroller_offlinepartitionscount{@cluster})"}
          - title: Under min ISR
            help: Partitions that reject writes with acks=all.
            redFrom: 1
            queries: {partitions: "sum(kafka_server_replicamanager_underminisrpartitioncount{@cluster})"}
          - title: Under-replicated
            help: Partitions with a replica that is out of sync.
            redFrom: 1
            queries: {partitions: "sum(kafka_server_replicamanager_underreplicatedpartitions{@cluster})"}
          - title: Failed disks
            redFrom: 1
            queries: {disks: "sum(kafka_log_logmanager_offlinelogdirectorycount{@cluster})"}
      - title: Traffic
        panels:
          - title: Produced by topic
            help: The ten busiest topics.
            unit: Bps
            queries:
              "{{topic}}": topk(10, sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesin_total{@nodes,topic=~"$topic"}[$__rate_interval])))
          - title: Consumed by topic
            help: The ten busiest topics.
            unit: Bps
            queries:
              "{{topic}}": topk(10, sum by (topic) (rate(kafka_server_brokertopicmetrics_bytesout_total{@nodes,topic=~"$topic"}[$__rate_interval])))
          - title: Records produced by topic
            help: The ten busiest topics.
            unit: cps
            queries:
              "{{topic}}": topk(10, sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{@nodes,topic=~"$topic"}[$__rate_interval])))
      - panels:
          - title: Traffic by broker
            unit: Bps
            queries:
              "{{pod}} in": sum by (pod) (rate(kafka_server_brokertopicmetrics_bytesin_total{@nodes,topic=~"$topic"}[$__rate_interval]))
              "{{pod}} out": sum by (pod) (rate(kafka_server_brokertopicmetrics_bytesout_total{@nodes,topic=~"$topic"}[$__rate_interval]))
          - title: Failed requests
            help: Counted for each partition of a request.
            unit: reqps
            queries:
              produce: sum(rate(kafka_server_brokertopicmetrics_failedproducerequests_total{@nodes,topic=~"$topic"}[$__rate_interval]))
              fetch: sum(rate(kafka_server_brokertopicmetrics_failedfetchrequests_total{@nodes,topic=~"$topic"}[$__rate_interval]))
          - title: Connections
            queries:
              "{{listener}}": sum by (listener) (kafka_server_socket_server_metrics_connection_count{@nodes})
      - title: Requests
        panels:
          - title: Requests
            unit: reqps
            queries:
              "{{request}}": sum by (request) (rate(ottla_request_duration_seconds_count{@nodes}[$__rate_interval])) > 0
          - title: Produce latency, 99th percentile
            help: Includes the wait for replicas with acks=all.
            unit: s
            queries:
              "{{pod}}": histogram_quantile(0.99, sum by (pod, le) (rate(ottla_request_duration_seconds_bucket{@nodes,request="Produce"}[$__rate_interval])))
          - title: Throttled by quotas
            help: Requests and connections that exceeded a quota.
            unit: reqps
            queries:
              "{{quota}}": sum by (quota) (rate(ottla_quota_throttles_total{@nodes}[$__rate_interval]))
      - title: Where requests wait
        panels:
          - title: Produce by phase
            help: The highest 99th percentile among the selected nodes. Remote time is the wait for followers and for syncs.
            unit: ms
            queries:
              request queue: max(kafka_network_requestmetrics_requestqueuetimems{@nodes,request="Produce",quantile="0.99"})
              local: max(kafka_network_requestmetrics_localtimems{@nodes,request="Produce",quantile="0.99"})
              remote: max(kafka_network_requestmetrics_remotetimems{@nodes,request="Produce",quantile="0.99"})
              response queue: max(kafka_network_requestmetrics_responsequeuetimems{@nodes,request="Produce",quantile="0.99"})
              response send: max(kafka_network_requestmetrics_responsesendtimems{@nodes,request="Produce",quantile="0.99"})
              throttle: max(kafka_network_requestmetrics_throttletimems{@nodes,request="Produce",quantile="0.99"})
          - title: Consumers' fetches by phase
            help: The highest 99th percentile among the selected nodes. Remote time is the wait for new records, which is normal up to fetch.max.wait.ms.
            unit: ms
            queries:
              request queue: max(kafka_network_requestmetrics_requestqueuetimems{@nodes,request="FetchConsumer",quantile="0.99"})
              local: max(kafka_network_requestmetrics_localtimems{@nodes,request="FetchConsumer",quantile="0.99"})
              remote: max(kafka_network_requestmetrics_remotetimems{@nodes,request="FetchConsumer",quantile="0.99"})
              response queue: max(kafka_network_requestmetrics_responsequeuetimems{@nodes,request="FetchConsumer",quantile="0.99"})
              response send: max(kafka_network_requestmetrics_responsesendtimems{@nodes,request="FetchConsumer",quantile="0.99"})
              throttle: max(kafka_network_requestmetrics_throttletimems{@nodes,request="FetchConsumer",quantile="0.99"})
          - title: Followers' fetches by phase
            help: The highest 99th percentile among the selected nodes. Remote time is the wait for new records, which is normal up to replica.fetch.wait.max.ms.
            unit: ms
            queries:
              request queue: max(kafka_network_requestmetrics_requestqueuetimems{@nodes,request="FetchFollower",quantile="0.99"})
              local: max(kafka_network_requestmetrics_localtimems{@nodes,request="FetchFollower",quantile="0.99"})
              remote: max(kafka_network_requestmetrics_remotetimems{@nodes,request="FetchFollower",quantile="0.99"})
              response queue: max(kafka_network_requestmetrics_responsequeuetimems{@nodes,request="FetchFollower",quantile="0.99"})
              response send: max(kafka_network_requestmetrics_responsesendtimems{@nodes,request="FetchFollower",quantile="0.99"})
      - panels:
          - title: Errors in responses
            help: A response can have one for each partition. Some are routine, such as MEMBER_ID_REQUIRED.
            unit: cps
            queries:
              "{{request}} {{error}}": sum by (request, error) (rate(kafka_network_requestmetrics_errors_total{@nodes,error!="NONE"}[$__rate_interval]))
          - title: Idle time of request handlers
            help: Below 30%, requests begin to wait for a processor.
            unit: percentunit
            queries: {"{{pod}}": "max by (pod) (kafka_network_socketserver_networkprocessoravgidle_percent{@nodes})"}
      - title: Replication
        panels:
          - title: Partitions at risk
            queries:
              offline: max(kafka_controller_kafkacontroller_offlinepartitionscount{@cluster})
              under min ISR: sum(kafka_server_replicamanager_underminisrpartitioncount{@cluster})
              under-replicated: sum(kafka_server_replicamanager_underreplicatedpartitions{@cluster})
          - title: Leaders
            queries: {"{{pod}}": "max by (pod) (kafka_server_replicamanager_leadercount{@nodes})"}
          - title: Replicas
            queries: {"{{pod}}": "max by (pod) (kafka_server_replicamanager_partitioncount{@nodes})"}
      - title: Zones
        panels:
          - title: Traffic between zones
            help: Records by cause. A client's zone is unknown unless its client.id or client.rack names a rack of the cluster.
            unit: Bps
            queries:
              "{{cause}}": sum by (cause) (rate(ottla_zone_traffic_bytes_total{@nodes,path="cross_zone"}[$__rate_interval]))
              "{{cause}}, zone unknown": sum by (cause) (rate(ottla_zone_traffic_bytes_total{@nodes,path="unknown"}[$__rate_interval]))
          - title: Traffic of diskless topics
            help: Records that travel through the object store.
            unit: Bps
            queries:
              "{{direction}}": sum by (direction) (rate(ottla_diskless_bytes_total{@nodes}[$__rate_interval]))
          - title: Requests of diskless topics
            help: Requests to the object store. The records of a failed request cross zones.
            unit: reqps
            queries:
              "{{direction}}": sum by (direction) (rate(ottla_diskless_requests_total{@nodes}[$__rate_interval]))
              "failed {{direction}}": sum by (direction) (rate(ottla_diskless_failures_total{@nodes}[$__rate_interval]))
      - title: Storage
        panels:
          - title: Disk usage
            unit: percentunit
            queries:
              "{{pod}} {{directory}}": 1 - ottla_volume_available_bytes{@nodes} / ottla_volume_capacity_bytes{@nodes}
          - title: Largest topics
            help: The size of all replicas together.
            unit: bytes
            queries:
              "{{topic}}": topk(10, sum by (topic) (kafka_log_log_size{@nodes,topic=~"$topic"}))
          - title: Waiting for compaction
            unit: bytes
            queries:
              "{{pod}}": sum by (pod) (ottla_compaction_backlog_bytes{@nodes,topic=~"$topic"})
      - title: Processes
        panels:
          - title: CPU
            help: In cores.
            queries: {"{{pod}}": "rate(process_cpu_seconds_total{@nodes}[$__rate_interval])"}
          - title: Memory
            help: Resident memory, without the page cache.
            unit: bytes
            queries: {"{{pod}}": "process_resident_memory_bytes{@nodes}"}
          - title: Open files and sockets
            queries: {"{{pod}}": "process_open_fds{@nodes}"}
      - title: Memory budgets
        panels:
          - title: Memory by use
            help: The highest value among the selected nodes.
            unit: bytes
            queries: {"{{part}}": "max by (part) (ottla_memory_reserved_bytes{@nodes})"}
          - title: Refusals for lack of memory
            help: Requests and connections per second.
            queries: {"{{part}}": "sum by (part) (rate(ottla_memory_refusals_total{@nodes}[$__rate_interval]))"}

  - name: kraft
    title: KRaft
    variables: [namespace, cluster, pod]
    rows:
      - title: Quorum
        kind: stat
        panels:
          - title: Active controllers
            redBelow: 1
            queries: {controllers: "sum(max by (pod) (kafka_controller_kafkacontroller_activecontrollercount{@cluster}))"}
          - title: Leader
            help: The id of the active controller, or -1.
            unit: none
            redBelow: 0
            queries: {node: "max(kafka_server_raftmetrics_current_leader{@cluster})"}
          - title: Topics
            queries: {topics: "max(kafka_controller_kafkacontroller_globaltopiccount{@cluster})"}
          - title: Partitions
            queries: {partitions: "max(kafka_controller_kafkacontroller_globalpartitioncount{@cluster})"}
      - kind: table
        panels:
          - title: Roles in the quorum
            queries: {"{{pod}} {{current_state}}": "max by (pod, current_state) (kafka_server_raftmetrics_current_state{@nodes})"}
      - title: Elections
        panels:
          - title: Epoch
            help: Rises with each election of a controller.
            queries: {"{{pod}}": "max by (pod) (kafka_server_raftmetrics_current_epoch{@nodes})"}
          - title: Brokers
            queries:
              active: max(kafka_controller_kafkacontroller_activebrokercount{@cluster})
              fenced: max(kafka_controller_kafkacontroller_fencedbrokercount{@cluster})
          - title: Unclean leader elections
            help: Each may have lost committed records of a partition.
            queries:
              elections: sum(increase(kafka_controller_controllerstats_uncleanleaderelections_total{@cluster}[$__rate_interval]))
      - title: Metadata log
        panels:
          - title: Records committed
            unit: cps
            queries: {records: "max(rate(kafka_server_raftmetrics_high_watermark{@cluster}[$__rate_interval]))"}
          - title: Records behind the newest log
            help: Nodes are scraped at different times, so a small distance means nothing.
            queries:
              "{{pod}}": scalar(max(kafka_server_raftmetrics_log_end_offset{@cluster})) - max by (pod) (kafka_server_raftmetrics_log_end_offset{@nodes})
          - title: Commit latency
            help: Empty while the metadata does not change.
            unit: ms
            queries: {"{{pod}}": "max by (pod) (kafka_server_raftmetrics_commit_latency_avg{@nodes})"}
          - title: Size
            unit: bytes
            queries: {"{{pod}}": "ottla_metadata_log_bytes{@nodes}"}

  - name: lag
    title: Consumer lag
    variables: [namespace, cluster, group, topic]
    rows:
      - title: Groups (needs spec.kafkaExporter)
        kind: stat
        panels:
          - title: Groups
            queries: {groups: "count(max by (consumergroup) (kafka_consumergroup_members{@groups}))"}
          - title: Largest lag in time
            help: The age of the oldest record that a group has not committed.
            unit: s
            redFrom: 600
            queries: {lag: 'max(kafka_consumergroup_lag_seconds{@groups,topic=~"$topic"})'}
          - title: Largest lag in records
            queries: {lag: 'max(kafka_consumergroup_lag_sum{@groups,topic=~"$topic"})'}
          - title: Groups left out
            help: Groups that have no series, because their coordinator has reached ottla.lag.offsets.max.
            redFrom: 1
            queries: {groups: "sum(ottla_lag_omitted_groups{@cluster})"}
      - kind: table
        panels:
          - title: Status
            help: The command `ottla why GROUP` explains a status.
            queries: {"{{consumergroup}} {{status}}": "max by (consumergroup, status) (ottla_group_status{@groups})"}
      - title: Lag
        panels:
          - title: Lag in time
            unit: s
            queries:
              "{{consumergroup}} {{topic}}": topk(20, max by (consumergroup, topic) (kafka_consumergroup_lag_seconds{@groups,topic=~"$topic"}))
          - title: Lag in records
            queries:
              "{{consumergroup}} {{topic}}": topk(20, max by (consumergroup, topic) (kafka_consumergroup_lag_sum{@groups,topic=~"$topic"}))
          - title: Partitions with the largest lag
            help: One partition far above the others points to a hot key or a stuck consumer.
            queries:
              "{{consumergroup}} {{topic}}-{{partition}}": topk(20, max by (consumergroup, topic, partition) (kafka_consumergroup_lag{@groups,topic=~"$topic"}))
      - title: Progress
        panels:
          - title: Records produced
            unit: cps
            queries:
              "{{topic}}": topk(20, sum by (topic) (rate(kafka_server_brokertopicmetrics_messagesin_total{@cluster,topic=~"$topic"}[$__rate_interval])))
          - title: Records committed
            unit: cps
            queries:
              "{{consumergroup}} {{topic}}": topk(20, sum by (consumergroup, topic) (max by (consumergroup, topic, partition) (clamp_min(deriv(kafka_consumergroup_current_offset{@groups,topic=~"$topic"}[$__rate_interval]), 0))))
          - title: Members
            queries: {"{{consumergroup}}": "max by (consumergroup) (kafka_consumergroup_members{@groups})"}
          - title: Time since the last commit
            unit: s
            queries: {"{{consumergroup}}": "max by (consumergroup) (ottla_group_last_commit_age_seconds{@groups})"}

  - name: balancing
    title: Balancing
    variables: [namespace, cluster]
    rows:
      - title: Balance
        kind: stat
        panels:
          - title: Score
            help: 100 is perfectly even.
            queries: {score: "max(ottla_balance_score{@managed})"}
          - title: Skewed
            unit: bool_yes_no
            redFrom: 1
            queries: {skewed: "max(ottla_balance_skewed{@managed})"}
          - title: Proposals to approve
            queries: {proposals: "max(ottla_rebalance_proposals{@managed})"}
          - title: Rebalancing
            unit: bool_yes_no
            queries: {running: "max(ottla_rebalance_running{@managed})"}
      - panels:
          - title: Busiest broker against the mean
            unit: percentunit
            queries: {"{{dimension}}": "max by (dimension) (ottla_balance_load_ratio{@managed})"}
          - title: Data by broker
            unit: bytes
            queries: {"{{pod}}": "sum by (pod) (kafka_log_log_size{@cluster})"}
          - title: Leaders by broker
            queries: {"{{pod}}": "max by (pod) (kafka_server_replicamanager_leadercount{@cluster})"}
      - title: Moves
        panels:
          - title: Left to copy
            unit: bytes
            queries: {left: "max(ottla_rebalance_remaining_bytes{@managed})"}
          - title: Moves in flight
            queries: {moves: "max(ottla_rebalance_moves_in_flight{@managed})"}
          - title: Why a rebalance waits
            help: Empty while nothing waits.
            queries: {"{{reason}}": "max by (reason) (ottla_rebalance_waiting{@managed})"}
      - panels:
          - title: Copied
            unit: Bps
            queries: {"{{pod}} {{direction}}": "sum by (pod, direction) (rate(ottla_move_bytes_total{@cluster}[$__rate_interval]))"}
          - title: Throttle
            help: The rate that each broker currently allows for moves.
            unit: Bps
            queries: {"{{pod}}": "max by (pod) (ottla_move_rate_limit_bytes{@cluster})"}
          - title: Throttle reductions
            help: A broker lowers its throttle when moves disturb clients or replication.
            queries: {"{{reason}}": "sum by (reason) (increase(ottla_move_backoffs_total{@cluster}[$__rate_interval]))"}
      - title: Healing
        panels:
          - title: Actions
            queries: {"{{trigger}}": "sum by (trigger) (increase(ottla_healing_actions_total{@managed}[$__rate_interval]))"}
          - title: Suspended
            unit: bool_yes_no
            queries: {"{{reason}}": "max by (reason) (ottla_healing_suspended{@managed})"}

  - name: operator
    title: Operator
    variables: [operator]
    rows:
      - title: Resources
        kind: stat
        panels:
          - title: Resources
            queries: {"{{kind}}": "sum by (kind) (strimzi_resources{@operator})"}
          - title: Not ready
            redFrom: 1
            queries: {"{{kind}}": "sum by (kind) (ottla_resources_not_ready{@operator})"}
      - panels:
          - title: Readiness
            unit: bool_yes_no
            queries:
              "{{kind}} {{resource_namespace}}/{{name}}": bottomk(20, min by (kind, resource_namespace, name) (ottla_resource_ready{@operator}))
          - title: Time until a CA certificate expires
            unit: s
            queries:
              "{{resource_namespace}}/{{cluster}} {{type}}": bottomk(20, min by (resource_namespace, cluster, type) (strimzi_certificate_expiration_timestamp_ms{@operator}) / 1000 - time())
      - title: Reconciliations
        panels:
          - title: Reconciliations
            unit: ops
            queries: {"{{kind}}": "sum by (kind) (rate(strimzi_reconciliations_total{@operator}[$__rate_interval]))"}
          - title: Failures
            unit: ops
            queries: {"{{kind}}": "sum by (kind) (rate(strimzi_reconciliations_failed_total{@operator}[$__rate_interval]))"}
          - title: Longest duration
            unit: s
            queries: {"{{kind}}": "max by (kind) (strimzi_reconciliations_duration_seconds_max{@operator})"}
      - title: Restarts
        panels:
          - title: Pods restarted by the operator
            queries: {"{{kind}}": "sum by (kind) (increase(ottla_pod_restarts_total{@operator}[$__rate_interval]))"}
          - title: Connectors restarted after a failure
            queries: {"{{kind}}": "sum by (kind) (increase(strimzi_auto_restarts_total{@operator}[$__rate_interval]))"}
      - title: Process
        panels:
          - title: CPU
            help: In cores.
            queries: {"{{pod}}": "rate(process_cpu_seconds_total{@operator}[$__rate_interval])"}
          - title: Memory
            unit: bytes
            queries: {"{{pod}}": "process_resident_memory_bytes{@operator}"}

  - name: connect
    title: Connect and mirrors
    variables: [workerNamespace, workers]
    rows:
      - title: Workers (needs spec.metricsConfig)
        kind: stat
        panels:
          - title: Workers
            redBelow: 1
            queries: {workers: "sum(max by (pod) (up{@workers}))"}
          - title: Connectors
            queries: {connectors: "sum(kafka_connect_worker_connector_count{@workers})"}
          - title: Failed tasks
            redFrom: 1
            queries: {tasks: "sum(kafka_connect_worker_connector_failed_task_count{@workers})"}
          - title: Rebalancing
            unit: bool_yes_no
            queries: {rebalancing: "max(kafka_connect_worker_rebalance_rebalancing{@workers})"}
      - kind: table
        panels:
          - title: Connectors
            queries: {"{{connector}} {{status}}": "max by (connector, status, pod) (kafka_connect_connector_status{@workers})"}
      - title: Tasks
        panels:
          - title: Running tasks
            queries: {"{{connector}}": "sum by (connector) (kafka_connect_worker_connector_running_task_count{@workers})"}
          - title: Tasks by worker
            queries: {"{{pod}}": "max by (pod) (kafka_connect_worker_task_count{@workers})"}
          - title: Written to Kafka
            help: By source connectors and mirrors.
            unit: Bps
            queries: {"{{pod}}": "sum by (pod) (rate(kafka_producer_outgoing_byte_total{@workers}[$__rate_interval]))"}
          - title: Read from Kafka
            help: By sink connectors and mirrors.
            unit: Bps
            queries: {"{{pod}}": "sum by (pod) (rate(kafka_consumer_incoming_byte_total{@workers}[$__rate_interval]))"}
      - title: Mirroring
        panels:
          - title: Copied
            unit: Bps
            queries:
              "{{topic}}": topk(20, sum by (topic) (kafka_connect_mirror_mirrorsourceconnector_byte_rate{@workers}))
          - title: Replication latency
            help: From a record's timestamp until the target has acknowledged it.
            unit: ms
            queries:
              "{{topic}}": topk(20, max by (topic) (kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_avg{@workers}))
          - title: Records behind the source
            queries:
              "{{topic}}": topk(20, sum by (topic) (kafka_consumer_fetch_manager_records_lag{@workers,topic!=""}))
          - title: Latency of offset translation
            unit: ms
            queries:
              "{{group}}": topk(20, max by (group) (kafka_connect_mirror_mirrorcheckpointconnector_checkpoint_latency_ms{@workers}))

  - name: bridge
    title: HTTP bridge
    variables: [bridgeNamespace, bridge]
    rows:
      - kind: stat
        panels:
          - title: Servers
            redBelow: 1
            queries: {servers: "sum(max by (pod) (up{@bridge}))"}
          - title: Connections
            queries: {connections: "sum(strimzi_bridge_http_server_active_connections{@bridge})"}
          - title: Consumers
            queries: {consumers: "sum(ottla_bridge_consumers{@bridge})"}
          - title: Failed records
            help: In the last hour. Callers that send asynchronously do not learn of them.
            redFrom: 1
            queries: {records: "sum(increase(ottla_bridge_records_failed_total{@bridge}[1h]))"}
      - title: HTTP
        panels:
          - title: Requests
            unit: reqps
            queries:
              "{{method}} {{path}}": sum by (method, path) (rate(strimzi_bridge_http_server_requests_total{@bridge}[$__rate_interval]))
          - title: Responses by status
            unit: reqps
            queries: {"{{code}}": "sum by (code) (rate(strimzi_bridge_http_server_requests_total{@bridge}[$__rate_interval]))"}
          - title: Requests in progress
            help: Including streams of events.
            queries: {"{{pod}}": "sum by (pod) (strimzi_bridge_http_server_active_requests{@bridge})"}
          - title: Traffic
            unit: Bps
            queries:
              received: sum(rate(strimzi_bridge_http_server_bytes_read_total{@bridge}[$__rate_interval]))
              sent: sum(rate(strimzi_bridge_http_server_bytes_written_total{@bridge}[$__rate_interval]))
      - title: Kafka
        panels:
          - title: Records produced
            unit: rps
            queries:
              "{{topic}}": topk(20, sum by (topic) (rate(strimzi_bridge_kafka_producer_record_send_total{@bridge}[$__rate_interval])))
          - title: Records consumed
            unit: rps
            queries:
              "{{topic}}": topk(20, sum by (topic) (rate(strimzi_bridge_kafka_consumer_records_consumed_total{@bridge}[$__rate_interval])))
          - title: Produce latency
            unit: ms
            queries: {"{{pod}}": "max by (pod) (strimzi_bridge_kafka_producer_request_latency_avg{@bridge})"}
      - title: Processes
        panels:
          - title: CPU
            help: In cores.
            queries: {"{{pod}}": "rate(process_cpu_seconds_total{@bridge}[$__rate_interval])"}
          - title: Memory
            unit: bytes
            queries: {"{{pod}}": "process_resident_memory_bytes{@bridge}"}

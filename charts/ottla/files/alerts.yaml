# Ottla's alerts, as a rules file for Prometheus. The chart wraps it in a PrometheusRule. docs/runbooks.md has a section for
# each alert, and docs/reference/monitoring.md#scraping lists the labels that targets need.
#
# Where the JMX exporter and Strimzi's metrics reporter spell a name differently, a rule has both. The groups ottla-clusters and
# ottla-connect must work without the operator's series, because on OpenShift they are evaluated in each namespace.
groups:
  - name: ottla-clusters
    rules:
      - alert: OttlaPodDown
        expr: max by (namespace, strimzi_io_cluster, pod) (up{strimzi_io_kind=~"Kafka|KafkaConnect|KafkaMirrorMaker2|KafkaBridge|SchemaRegistry"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Pod {{ $labels.namespace }}/{{ $labels.pod }} does not answer Prometheus."}
      # A rolling restart always has one broker down. It is no problem as long as it advances.
      - alert: OttlaBrokerFenced
        expr: |-
          max by (namespace, strimzi_io_cluster) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
          unless on (namespace)
          label_replace(increase(ottla_pod_restarts_total{kind="Kafka"}[10m]) > 0, "namespace", "$1", "exported_namespace", "(.+)")
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Brokers of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} that do not serve: {{ $value }}."}
      # If all controllers are down, only the brokers' series show that there is a cluster.
      - alert: OttlaNoActiveController
        expr: |-
          count by (namespace, strimzi_io_cluster) (kafka_controller_kafkacontroller_activecontrollercount or kafka_server_replicamanager_leadercount)
          unless on (namespace, strimzi_io_cluster) kafka_controller_kafkacontroller_activecontrollercount == 1
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} has no active controller, so it cannot replace a failed leader."}
      - alert: OttlaPartitionsOffline
        expr: max by (namespace, strimzi_io_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "Partitions of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} that have no leader: {{ $value }}."}
      - alert: OttlaPartitionsUnderMinIsr
        expr: sum by (namespace, strimzi_io_cluster) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 2m
        labels: {severity: critical}
        annotations: {summary: "Partitions of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} that reject writes with acks=all: {{ $value }}."}
      - alert: OttlaPartitionsUnderReplicated
        expr: |-
          sum by (namespace, strimzi_io_cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
          unless on (namespace)
          label_replace(increase(ottla_pod_restarts_total{kind="Kafka"}[10m]) > 0, "namespace", "$1", "exported_namespace", "(.+)")
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Partitions of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} with a replica that is out of sync: {{ $value }}."}
      # These two counters often rise before the first scrape of a restarted pod, which increase() misses. So a new series
      # above zero counts too, unless Prometheus has only just begun to scrape the cluster.
      - alert: OttlaUncleanLeaderElection
        expr: |-
          sum by (namespace, strimzi_io_cluster) (
            increase(kafka_controller_controllerstats_uncleanleaderelections_total[30m]) > 0
            or increase(kafka_controller_controllerstats_uncleanleaderelectionspersec_total[30m]) > 0
            or kafka_controller_controllerstats_uncleanleaderelections_total > 0
              unless last_over_time(kafka_controller_controllerstats_uncleanleaderelections_total[1h] offset 30m) > 0
              and on (namespace, strimzi_io_cluster) last_over_time(up[1h] offset 30m)
            or kafka_controller_controllerstats_uncleanleaderelectionspersec_total > 0
              unless last_over_time(kafka_controller_controllerstats_uncleanleaderelectionspersec_total[1h] offset 30m) > 0
              and on (namespace, strimzi_io_cluster) last_over_time(up[1h] offset 30m)
          ) > 0
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} has elected a leader that may lack committed records."}
      - alert: OttlaCommittedRecordsDiscarded
        expr: |-
          max by (namespace, strimzi_io_cluster, pod) (
            increase(ottla_log_discarded_committed_offsets_total[30m]) > 0
            or ottla_log_discarded_committed_offsets_total > 0
              unless last_over_time(ottla_log_discarded_committed_offsets_total[1h] offset 30m) > 0
              and on (namespace, strimzi_io_cluster) last_over_time(up[1h] offset 30m)
          )
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.pod }} has discarded committed records."}
      - alert: OttlaHeldRecordsDropped
        expr: max by (namespace, strimzi_io_cluster, pod) (increase(ottla_held_batches_dropped_total[30m])) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.pod }} has dropped records with acks=0 for a topic that a migration holds."}
      - alert: OttlaJournalDamaged
        expr: max by (namespace, strimzi_io_cluster, pod) (ottla_log_damaged_journals) > 0
        labels: {severity: critical}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.pod }} has found a damaged journal, and may have lost acknowledged records."}
      - alert: OttlaDiskFailed
        expr: max by (namespace, strimzi_io_cluster, pod) (kafka_log_logmanager_offlinelogdirectorycount) > 0
        for: 1m
        labels: {severity: critical}
        annotations: {summary: "A log directory of {{ $labels.namespace }}/{{ $labels.pod }} is offline."}
      - alert: OttlaDiskAlmostFull
        expr: max by (namespace, strimzi_io_cluster, pod) (1 - ottla_volume_available_bytes / ottla_volume_capacity_bytes) > 0.85
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A disk of {{ $labels.namespace }}/{{ $labels.pod }} is {{ $value | humanizePercentage }} full."}
      # The alert waits for longer than its range, so that a single failure does not fire it.
      - alert: OttlaTieredStorageFailing
        expr: sum by (namespace, strimzi_io_cluster, pod) (increase(ottla_tiered_failures_total[10m])) > 0
        for: 20m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.pod }} cannot use its remote store, so its disks may fill."}
      # A store that answers probes and fails large requests is bypassed only briefly, so the failures count too. A few are normal.
      - alert: OttlaDisklessStoreFailing
        expr: |-
          max by (namespace, strimzi_io_cluster, pod) (
            ottla_diskless_bypassed > 0
            or rate(ottla_diskless_failures_total[5m]) / (rate(ottla_diskless_failures_total[5m]) + rate(ottla_diskless_requests_total[5m])) >= 0.1
          )
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.pod }} cannot use its object store, so the records of diskless topics cross zones."}
      # Buffers may be full in a healthy broker. The listed parts hold state, which does not shrink when the load ends.
      # Partitions may exceed their budget, and are refused at 40% of the limit.
      - alert: OttlaMemoryShort
        expr: |-
          max by (namespace, strimzi_io_cluster, pod, part) (
            increase(ottla_memory_refusals_total[5m]) > 0
            or ottla_memory_reserved_bytes{part=~"groups|producers|transactions"} / ottla_memory_budget_bytes > 0.9
            or ottla_memory_reserved_bytes{part="partitions"} / ignoring (part) group_left () (ottla_memory_limit_bytes > 0) > 0.36
          )
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "{{ $labels.namespace }}/{{ $labels.pod }} is short of memory for {{ $labels.part }}."}
      - alert: OttlaCompactionFailing
        expr: sum by (namespace, strimzi_io_cluster, pod) (kafka_log_logcleanermanager_uncleanable_partitions_count) > 0
        for: 15m
        labels: {severity: warning}
        annotations: {summary: "Logs of {{ $labels.namespace }}/{{ $labels.pod }} that cannot be compacted: {{ $value }}."}
      - alert: OttlaTransactionHanging
        expr: max by (namespace, strimzi_io_cluster) (kafka_server_replicamanager_partitionswithlatetransactionscount) > 0
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "A transaction in {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} should have timed out, and blocks read_committed consumers."}
      # A group without members that has not committed for a day counts as abandoned.
      - alert: OttlaConsumerGroupLagging
        expr: |-
          max by (namespace, strimzi_io_cluster, consumergroup) (kafka_consumergroup_lag_seconds) > 600
          unless on (namespace, strimzi_io_cluster, consumergroup)
          (ottla_group_last_commit_age_seconds > 86400 and on (namespace, strimzi_io_cluster, consumergroup) kafka_consumergroup_members == 0)
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Group {{ $labels.consumergroup }} of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} is {{ $value | humanizeDuration }} behind."}

  - name: ottla-balancing
    rules:
      - alert: OttlaClusterSkewed
        expr: |-
          max by (resource_namespace, cluster) (ottla_balance_skewed) == 1
          unless on (resource_namespace, cluster) ottla_rebalance_running == 1
        for: 1h
        labels: {severity: info, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "The load of {{ $labels.resource_namespace }}/{{ $labels.cluster }} is uneven."}
      - alert: OttlaProposalWaiting
        expr: max by (resource_namespace, cluster) (ottla_rebalance_proposals) > 0
        for: 1h
        labels: {severity: info, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "A KafkaRebalance of {{ $labels.resource_namespace }}/{{ $labels.cluster }} is waiting for approval."}
      - alert: OttlaRebalanceBlocked
        expr: max by (resource_namespace, cluster) (ottla_rebalance_waiting) == 1
        for: 1h
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "An approved rebalance of {{ $labels.resource_namespace }}/{{ $labels.cluster }} cannot continue."}
      - alert: OttlaHealingSuspended
        expr: max by (resource_namespace, cluster, reason) (ottla_healing_suspended) == 1
        for: 15m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "The operator has stopped healing {{ $labels.resource_namespace }}/{{ $labels.cluster }}: {{ $labels.reason }}."}

  - name: ottla-operator
    rules:
      - alert: OttlaOperatorDown
        expr: |-
          max by (namespace) (up{pod=~"ottla-cluster-operator-.+"}) == 0
          or absent(up{pod=~"ottla-cluster-operator-.+"})
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "No operator answers Prometheus. Clusters keep running, but are neither changed nor healed."}
      # The alert waits for longer than its range, so that a single failure does not fire it.
      - alert: OttlaReconciliationsFailing
        expr: sum by (exported_namespace, kind) (increase(strimzi_reconciliations_failed_total{pod=~"ottla-cluster-operator-.+"}[10m])) > 0
        for: 20m
        labels: {severity: warning, namespace: "{{ $labels.exported_namespace }}"}
        annotations: {summary: "Reconciliations of {{ $labels.kind }} resources in {{ $labels.exported_namespace }} keep failing."}
      - alert: OttlaResourceNotReady
        expr: |-
          max by (resource_namespace, kind, name) (ottla_resource_ready) == 0
          unless on (resource_namespace, kind)
          label_replace(increase(ottla_pod_restarts_total[10m]) > 0, "resource_namespace", "$1", "exported_namespace", "(.+)")
        for: 15m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}"}
        annotations: {summary: "{{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name }} is not ready."}
      - alert: OttlaTopicsOrUsersNotReady
        expr: max by (exported_namespace, kind) (ottla_resources_not_ready{kind=~"KafkaTopic|KafkaUser"}) > 0
        for: 15m
        labels: {severity: warning, namespace: "{{ $labels.exported_namespace }}"}
        annotations: {summary: "{{ $labels.kind }} resources in {{ $labels.exported_namespace }} that are not ready: {{ $value }}."}
      # Renewal begins 30 days ahead by default, and may wait for a maintenance window.
      - alert: OttlaCertificateExpiring
        expr: min by (resource_namespace, cluster, type) (strimzi_certificate_expiration_timestamp_ms) / 1000 - time() < 7 * 86400
        for: 15m
        labels: {severity: critical, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "The {{ $labels.type }} certificate of {{ $labels.resource_namespace }}/{{ $labels.cluster }} expires in less than a week."}
      # A failed backup is repeated after five minutes.
      - alert: OttlaBackupFailing
        expr: max by (resource_namespace, cluster) (ottla_backed_up) == 0
        for: 30m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "{{ $labels.resource_namespace }}/{{ $labels.cluster }} has no current backup."}
      - alert: OttlaClusterNotSpread
        expr: |-
          max by (resource_namespace, cluster, reason) (
            ottla_cluster_condition{type="Warning",reason=~"SingleZone|SingleMachine|QuorumInOneZone|QuorumOnOneMachine"}
          )
        for: 30m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "The loss of one zone or machine would stop {{ $labels.resource_namespace }}/{{ $labels.cluster }}: {{ $labels.reason }}."}
      - alert: OttlaVolumeNotGrowing
        expr: max by (resource_namespace, cluster) (ottla_cluster_condition{type="Warning",reason="PvcResizingWarning"})
        for: 30m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "A volume of {{ $labels.resource_namespace }}/{{ $labels.cluster }} has not grown to the size that it should have."}
      # Each restart of a rolling restart blocks evictions. It is no problem as long as it advances.
      - alert: OttlaEvictionsBlocked
        expr: |-
          max by (resource_namespace, cluster) (ottla_cluster_condition{type="EvictionsBlocked"})
          unless on (resource_namespace)
          label_replace(increase(ottla_pod_restarts_total{kind="Kafka"}[10m]) > 0, "resource_namespace", "$1", "exported_namespace", "(.+)")
        for: 30m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "No pod of {{ $labels.resource_namespace }}/{{ $labels.cluster }} may be evicted, so drains of its machines wait."}
      - alert: OttlaClusterNotScraped
        expr: |-
          max by (resource_namespace, cluster) (ottla_cluster_condition{type="Ready"})
          unless on (resource_namespace, cluster)
          label_replace(
            label_replace(up{strimzi_io_kind="Kafka"}, "resource_namespace", "$1", "namespace", "(.+)"),
            "cluster", "$1", "strimzi_io_cluster", "(.+)"
          )
        for: 15m
        labels: {severity: warning, namespace: "{{ $labels.resource_namespace }}", strimzi_io_cluster: "{{ $labels.cluster }}"}
        annotations: {summary: "Prometheus scrapes no node of {{ $labels.resource_namespace }}/{{ $labels.cluster }}, so the alerts on its brokers cannot fire."}

  - name: ottla-connect
    rules:
      - alert: OttlaConnectorFailed
        expr: |-
          max by (namespace, strimzi_io_cluster, connector) (
            kafka_connect_worker_connector_failed_task_count > 0
            or kafka_connect_connect_worker_metrics_connector_failed_task_count > 0
            or kafka_connect_connector_status{status="failed"}
            or kafka_connect_connector_metrics_status_info{status="failed"}
          )
        for: 5m
        labels: {severity: warning}
        annotations: {summary: "Connector {{ $labels.connector }} of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} or one of its tasks has failed."}
      - alert: OttlaMirrorLagging
        expr: max by (namespace, strimzi_io_cluster, topic) (kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_avg > 0) / 1000 > 600
        for: 10m
        labels: {severity: warning}
        annotations: {summary: "Mirror {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} is {{ $value | humanizeDuration }} behind on {{ $labels.topic }}."}
      - alert: OttlaMigrationLateWrites
        expr: max by (namespace, strimzi_io_cluster, source, topic) (ottla_migration_late_records) > 0
        labels: {severity: critical}
        annotations: {summary: "Topic {{ $labels.topic }} got records in the old cluster after {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} moved it."}
      - alert: OttlaMigrationGroupInBoth
        expr: max by (namespace, strimzi_io_cluster, source) (ottla_migration_groups_in_both) > 0
        labels: {severity: critical}
        annotations: {summary: "Groups that use both clusters of the migration {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }}: {{ $value }}."}

# PodMonitors and alerts for the Prometheus Operator. Rendered from charts/ottla by `cargo xtask chart`: change it there.
# NetworkPolicies must admit your Prometheus: see docs/reference/network.md.
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ottla-clusters
  namespace: kafka
  labels:
    app: ottla
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/version: 1.1.0
    component: cluster-operator
spec:
  namespaceSelector:
    matchNames: ["kafka"]
  selector:
    matchLabels:
      app.kubernetes.io/managed-by: ottla-operator
    matchExpressions:
      - {key: strimzi.io/kind, operator: In, values: [Kafka, KafkaConnect, KafkaMirrorMaker2, KafkaBridge, SchemaRegistry]}
  podMetricsEndpoints:
    - port: tcp-prometheus
      path: /metrics
      relabelings:
        - {action: labelmap, regex: __meta_kubernetes_pod_label_(strimzi_io_.+)}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: kubernetes_pod_name}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node_name}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_host_ip], targetLabel: node_ip}
    - port: rest-api-mgmt
      path: /metrics
      relabelings:
        - {action: labelmap, regex: __meta_kubernetes_pod_label_(strimzi_io_.+)}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: kubernetes_pod_name}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node_name}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_host_ip], targetLabel: node_ip}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: ottla-cluster-operator
  namespace: kafka
  labels:
    app: ottla
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/version: 1.1.0
    component: cluster-operator
spec:
  selector:
    matchLabels:
      name: ottla-cluster-operator
      strimzi.io/kind: cluster-operator
  podMetricsEndpoints:
    - port: http
      path: /metrics
      relabelings:
        - {action: labelmap, regex: __meta_kubernetes_pod_label_(strimzi_io_.+)}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: kubernetes_pod_name}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node_name}
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_host_ip], targetLabel: node_ip}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ottla
  namespace: kafka
  labels:
    app: ottla
    app.kubernetes.io/component: cluster-operator
    app.kubernetes.io/name: ottla-operator
    app.kubernetes.io/version: 1.1.0
    component: cluster-operator
spec:
  groups:
    - name: ottla-clusters
      rules:
      - alert: OttlaPodDown
        annotations:
          summary: Pod {{ $labels.namespace }}/{{ $labels.pod }} does not answer Prometheus.
        expr: max by (namespace, strimzi_io_cluster, pod) (up{strimzi_io_kind=~"Kafka|KafkaConnect|KafkaMirrorMaker2|KafkaBridge|SchemaRegistry"})
          == 0
        for: 5m
        labels:
          severity: warning
      - alert: OttlaBrokerFenced
        annotations:
          summary: 'Brokers of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }}
            that do not serve: {{ $value }}.'
        expr: |-
          max by (namespace, strimzi_io_cluster) (kafka_controller_kafkacontroller_fencedbrokercount) > 0
          unless on (namespace)
          label_replace(increase(ottla_pod_restarts_total{kind="Kafka"}[10m]) > 0, "namespace", "$1", "exported_namespace", "(.+)")
        for: 10m
        labels:
          severity: warning
      - alert: OttlaNoActiveController
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} has no active
            controller, so it cannot replace a failed leader.'
        expr: |-
          count by (namespace, strimzi_io_cluster) (kafka_controller_kafkacontroller_activecontrollercount or kafka_server_replicamanager_leadercount)
          unless on (namespace, strimzi_io_cluster) kafka_controller_kafkacontroller_activecontrollercount == 1
        for: 1m
        labels:
          severity: critical
      - alert: OttlaPartitionsOffline
        annotations:
          summary: 'Partitions of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster
            }} that have no leader: {{ $value }}.'
        expr: max by (namespace, strimzi_io_cluster) (kafka_controller_kafkacontroller_offlinepartitionscount)
          > 0
        for: 1m
        labels:
          severity: critical
      - alert: OttlaPartitionsUnderMinIsr
        annotations:
          summary: 'Partitions of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster
            }} that reject writes with acks=all: {{ $value }}.'
        expr: sum by (namespace, strimzi_io_cluster) (kafka_server_replicamanager_underminisrpartitioncount)
          > 0
        for: 2m
        labels:
          severity: critical
      - alert: OttlaPartitionsUnderReplicated
        annotations:
          summary: 'Partitions of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster
            }} with a replica that is out of sync: {{ $value }}.'
        expr: |-
          sum by (namespace, strimzi_io_cluster) (kafka_server_replicamanager_underreplicatedpartitions) > 0
          unless on (namespace)
          label_replace(increase(ottla_pod_restarts_total{kind="Kafka"}[10m]) > 0, "namespace", "$1", "exported_namespace", "(.+)")
        for: 10m
        labels:
          severity: warning
      - alert: OttlaUncleanLeaderElection
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} has elected
            a leader that may lack committed records.'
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
        labels:
          severity: warning
      - alert: OttlaCommittedRecordsDiscarded
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} has discarded committed
            records.'
        expr: |-
          max by (namespace, strimzi_io_cluster, pod) (
            increase(ottla_log_discarded_committed_offsets_total[30m]) > 0
            or ottla_log_discarded_committed_offsets_total > 0
              unless last_over_time(ottla_log_discarded_committed_offsets_total[1h] offset 30m) > 0
              and on (namespace, strimzi_io_cluster) last_over_time(up[1h] offset 30m)
          )
        labels:
          severity: critical
      - alert: OttlaHeldRecordsDropped
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} has dropped records with
            acks=0 for a topic that a migration holds.'
        expr: max by (namespace, strimzi_io_cluster, pod) (increase(ottla_held_batches_dropped_total[30m]))
          > 0
        labels:
          severity: critical
      - alert: OttlaJournalDamaged
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} has found a damaged journal,
            and may have lost acknowledged records.'
        expr: max by (namespace, strimzi_io_cluster, pod) (ottla_log_damaged_journals)
          > 0
        labels:
          severity: critical
      - alert: OttlaDiskFailed
        annotations:
          summary: A log directory of {{ $labels.namespace }}/{{ $labels.pod }} is offline.
        expr: max by (namespace, strimzi_io_cluster, pod) (kafka_log_logmanager_offlinelogdirectorycount)
          > 0
        for: 1m
        labels:
          severity: critical
      - alert: OttlaDiskAlmostFull
        annotations:
          summary: A disk of {{ $labels.namespace }}/{{ $labels.pod }} is {{ $value |
            humanizePercentage }} full.
        expr: max by (namespace, strimzi_io_cluster, pod) (1 - ottla_volume_available_bytes
          / ottla_volume_capacity_bytes) > 0.85
        for: 5m
        labels:
          severity: warning
      - alert: OttlaTieredStorageFailing
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} cannot use its remote store,
            so its disks may fill.'
        expr: sum by (namespace, strimzi_io_cluster, pod) (increase(ottla_tiered_failures_total[10m]))
          > 0
        for: 20m
        labels:
          severity: warning
      - alert: OttlaDisklessStoreFailing
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} cannot use its object store,
            so the records of diskless topics cross zones.'
        expr: |-
          max by (namespace, strimzi_io_cluster, pod) (
            ottla_diskless_bypassed > 0
            or rate(ottla_diskless_failures_total[5m]) / (rate(ottla_diskless_failures_total[5m]) + rate(ottla_diskless_requests_total[5m])) >= 0.1
          )
        for: 10m
        labels:
          severity: warning
      - alert: OttlaMemoryShort
        annotations:
          summary: '{{ $labels.namespace }}/{{ $labels.pod }} is short of memory for {{
            $labels.part }}.'
        expr: |-
          max by (namespace, strimzi_io_cluster, pod, part) (
            increase(ottla_memory_refusals_total[5m]) > 0
            or ottla_memory_reserved_bytes{part=~"groups|producers|transactions"} / ottla_memory_budget_bytes > 0.9
            or ottla_memory_reserved_bytes{part="partitions"} / ignoring (part) group_left () (ottla_memory_limit_bytes > 0) > 0.36
          )
        for: 15m
        labels:
          severity: warning
      - alert: OttlaCompactionFailing
        annotations:
          summary: 'Logs of {{ $labels.namespace }}/{{ $labels.pod }} that cannot be compacted:
            {{ $value }}.'
        expr: sum by (namespace, strimzi_io_cluster, pod) (kafka_log_logcleanermanager_uncleanable_partitions_count)
          > 0
        for: 15m
        labels:
          severity: warning
      - alert: OttlaTransactionHanging
        annotations:
          summary: A transaction in {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster
            }} should have timed out, and blocks read_committed consumers.
        expr: max by (namespace, strimzi_io_cluster) (kafka_server_replicamanager_partitionswithlatetransactionscount)
          > 0
        for: 5m
        labels:
          severity: warning
      - alert: OttlaConsumerGroupLagging
        annotations:
          summary: Group {{ $labels.consumergroup }} of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster
            }} is {{ $value | humanizeDuration }} behind.
        expr: |-
          max by (namespace, strimzi_io_cluster, consumergroup) (kafka_consumergroup_lag_seconds) > 600
          unless on (namespace, strimzi_io_cluster, consumergroup)
          (ottla_group_last_commit_age_seconds > 86400 and on (namespace, strimzi_io_cluster, consumergroup) kafka_consumergroup_members == 0)
        for: 10m
        labels:
          severity: warning
    - name: ottla-balancing
      rules:
      - alert: OttlaClusterSkewed
        annotations:
          summary: The load of {{ $labels.resource_namespace }}/{{ $labels.cluster }}
            is uneven.
        expr: |-
          max by (resource_namespace, cluster) (ottla_balance_skewed) == 1
          unless on (resource_namespace, cluster) ottla_rebalance_running == 1
        for: 1h
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: info
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaProposalWaiting
        annotations:
          summary: A KafkaRebalance of {{ $labels.resource_namespace }}/{{ $labels.cluster
            }} is waiting for approval.
        expr: max by (resource_namespace, cluster) (ottla_rebalance_proposals) > 0
        for: 1h
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: info
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaRebalanceBlocked
        annotations:
          summary: An approved rebalance of {{ $labels.resource_namespace }}/{{ $labels.cluster
            }} cannot continue.
        expr: max by (resource_namespace, cluster) (ottla_rebalance_waiting) == 1
        for: 1h
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaHealingSuspended
        annotations:
          summary: 'The operator has stopped healing {{ $labels.resource_namespace }}/{{
            $labels.cluster }}: {{ $labels.reason }}.'
        expr: max by (resource_namespace, cluster, reason) (ottla_healing_suspended) ==
          1
        for: 15m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
    - name: ottla-operator
      rules:
      - alert: OttlaOperatorDown
        annotations:
          summary: No operator answers Prometheus. Clusters keep running, but are neither
            changed nor healed.
        expr: |-
          max by (namespace) (up{pod=~"ottla-cluster-operator-.+"}) == 0
          or absent(up{pod=~"ottla-cluster-operator-.+"})
        for: 5m
        labels:
          severity: warning
      - alert: OttlaReconciliationsFailing
        annotations:
          summary: Reconciliations of {{ $labels.kind }} resources in {{ $labels.exported_namespace
            }} keep failing.
        expr: sum by (exported_namespace, kind) (increase(strimzi_reconciliations_failed_total{pod=~"ottla-cluster-operator-.+"}[10m]))
          > 0
        for: 20m
        labels:
          namespace: '{{ $labels.exported_namespace }}'
          severity: warning
      - alert: OttlaResourceNotReady
        annotations:
          summary: '{{ $labels.kind }} {{ $labels.resource_namespace }}/{{ $labels.name
            }} is not ready.'
        expr: |-
          max by (resource_namespace, kind, name) (ottla_resource_ready) == 0
          unless on (resource_namespace, kind)
          label_replace(increase(ottla_pod_restarts_total[10m]) > 0, "resource_namespace", "$1", "exported_namespace", "(.+)")
        for: 15m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
      - alert: OttlaTopicsOrUsersNotReady
        annotations:
          summary: '{{ $labels.kind }} resources in {{ $labels.exported_namespace }} that
            are not ready: {{ $value }}.'
        expr: max by (exported_namespace, kind) (ottla_resources_not_ready{kind=~"KafkaTopic|KafkaUser"})
          > 0
        for: 15m
        labels:
          namespace: '{{ $labels.exported_namespace }}'
          severity: warning
      - alert: OttlaCertificateExpiring
        annotations:
          summary: The {{ $labels.type }} certificate of {{ $labels.resource_namespace
            }}/{{ $labels.cluster }} expires in less than a week.
        expr: min by (resource_namespace, cluster, type) (strimzi_certificate_expiration_timestamp_ms)
          / 1000 - time() < 7 * 86400
        for: 15m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: critical
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaBackupFailing
        annotations:
          summary: '{{ $labels.resource_namespace }}/{{ $labels.cluster }} has no current
            backup.'
        expr: max by (resource_namespace, cluster) (ottla_backed_up) == 0
        for: 30m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaClusterNotSpread
        annotations:
          summary: 'The loss of one zone or machine would stop {{ $labels.resource_namespace
            }}/{{ $labels.cluster }}: {{ $labels.reason }}.'
        expr: |-
          max by (resource_namespace, cluster, reason) (
            ottla_cluster_condition{type="Warning",reason=~"SingleZone|SingleMachine|QuorumInOneZone|QuorumOnOneMachine"}
          )
        for: 30m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaVolumeNotGrowing
        annotations:
          summary: A volume of {{ $labels.resource_namespace }}/{{ $labels.cluster }}
            has not grown to the size that it should have.
        expr: max by (resource_namespace, cluster) (ottla_cluster_condition{type="Warning",reason="PvcResizingWarning"})
        for: 30m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaEvictionsBlocked
        annotations:
          summary: No pod of {{ $labels.resource_namespace }}/{{ $labels.cluster }} may
            be evicted, so drains of its machines wait.
        expr: |-
          max by (resource_namespace, cluster) (ottla_cluster_condition{type="EvictionsBlocked"})
          unless on (resource_namespace)
          label_replace(increase(ottla_pod_restarts_total{kind="Kafka"}[10m]) > 0, "resource_namespace", "$1", "exported_namespace", "(.+)")
        for: 30m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
      - alert: OttlaClusterNotScraped
        annotations:
          summary: Prometheus scrapes no node of {{ $labels.resource_namespace }}/{{ $labels.cluster
            }}, so the alerts on its brokers cannot fire.
        expr: |-
          max by (resource_namespace, cluster) (ottla_cluster_condition{type="Ready"})
          unless on (resource_namespace, cluster)
          label_replace(
            label_replace(up{strimzi_io_kind="Kafka"}, "resource_namespace", "$1", "namespace", "(.+)"),
            "cluster", "$1", "strimzi_io_cluster", "(.+)"
          )
        for: 15m
        labels:
          namespace: '{{ $labels.resource_namespace }}'
          severity: warning
          strimzi_io_cluster: '{{ $labels.cluster }}'
    - name: ottla-connect
      rules:
      - alert: OttlaConnectorFailed
        annotations:
          summary: Connector {{ $labels.connector }} of {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster
            }} or one of its tasks has failed.
        expr: |-
          max by (namespace, strimzi_io_cluster, connector) (
            kafka_connect_worker_connector_failed_task_count > 0
            or kafka_connect_connect_worker_metrics_connector_failed_task_count > 0
            or kafka_connect_connector_status{status="failed"}
            or kafka_connect_connector_metrics_status_info{status="failed"}
          )
        for: 5m
        labels:
          severity: warning
      - alert: OttlaMirrorLagging
        annotations:
          summary: Mirror {{ $labels.namespace }}/{{ $labels.strimzi_io_cluster }} is
            {{ $value | humanizeDuration }} behind on {{ $labels.topic }}.
        expr: max by (namespace, strimzi_io_cluster, topic) (kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_avg
          > 0) / 1000 > 600
        for: 10m
        labels:
          severity: warning
      - alert: OttlaMigrationLateWrites
        annotations:
          summary: Topic {{ $labels.topic }} got records in the old cluster after {{ $labels.namespace
            }}/{{ $labels.strimzi_io_cluster }} moved it.
        expr: max by (namespace, strimzi_io_cluster, source, topic) (ottla_migration_late_records)
          > 0
        labels:
          severity: critical
      - alert: OttlaMigrationGroupInBoth
        annotations:
          summary: 'Groups that use both clusters of the migration {{ $labels.namespace
            }}/{{ $labels.strimzi_io_cluster }}: {{ $value }}.'
        expr: max by (namespace, strimzi_io_cluster, source) (ottla_migration_groups_in_both)
          > 0
        labels:
          severity: critical

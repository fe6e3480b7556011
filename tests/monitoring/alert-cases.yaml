# Cases for `promtool test rules`. Each lasts 90 minutes, with one sample a minute: `0x9 1x80` is ten zeros and then ones,
# and `0+2x90` rises by 2. A case with `fires` must fire with these labels, and one without must never fire.
# `@` stands for the labels of the cluster c in the namespace n.

OttlaPodDown:
  a broker of any pool: {fires: '@,pod="c-blue-7"', series: {'up{@,pod="c-blue-7",strimzi_io_kind="Kafka"}': 1x9 0x80}}
  a worker: {fires: '@', series: {'up{@,pod="w",strimzi_io_kind="KafkaConnect"}': '0x90'}}
  a restart: {series: {'up{@,pod="p",strimzi_io_kind="Kafka"}': 1x9 0x3 1x76}}
  somebody else's pod: {series: {'up{namespace="n",pod="p"}': '0x90'}}
OttlaBrokerFenced:
  a broker stays away: {fires: '@', series: {'kafka_controller_kafkacontroller_fencedbrokercount{@}': 1x90}}
  a rolling restart is stuck:
    fires: '@'
    series:
      kafka_controller_kafkacontroller_fencedbrokercount{@}: 1x90
      ottla_pod_restarts_total{namespace="o",exported_namespace="n",kind="Kafka"}: 0+1x5 5x84
  a long rolling restart:
    series:
      kafka_controller_kafkacontroller_fencedbrokercount{@}: 1x90
      ottla_pod_restarts_total{namespace="o",exported_namespace="n",kind="Kafka"}: 0+1x90
OttlaNoActiveController:
  no quorum: {fires: '@', series: {'kafka_controller_kafkacontroller_activecontrollercount{@,pod="a"}': '0x90'}}
  only brokers are left: {fires: '@', series: {'kafka_server_replicamanager_leadercount{@,pod="b"}': 7x90}}
  an election, seen by two PodMonitors:
    series:
      kafka_controller_kafkacontroller_activecontrollercount{@,pod="a"}: 1x9 0x80
      kafka_controller_kafkacontroller_activecontrollercount{@,pod="b"}: 0x10 1x79
      kafka_controller_kafkacontroller_activecontrollercount{@,pod="b",job="second"}: 0x10 1x79
OttlaPartitionsOffline:
  no leader: {fires: '@', series: {'kafka_controller_kafkacontroller_offlinepartitionscount{@}': 0x9 3x80}}
  a moment: {series: {'kafka_controller_kafkacontroller_offlinepartitionscount{@}': 0x9 3 0x79}}
OttlaPartitionsUnderMinIsr:
  writes fail: {fires: '@', series: {'kafka_server_replicamanager_underminisrpartitioncount{@}': 0x9 1x80}}
  a moment: {series: {'kafka_server_replicamanager_underminisrpartitioncount{@}': 0x9 1 1 0x78}}
OttlaPartitionsUnderReplicated:
  a restart elsewhere does not excuse it:
    fires: '@'
    series:
      kafka_server_replicamanager_underreplicatedpartitions{@}: 5x90
      ottla_pod_restarts_total{namespace="n",exported_namespace="other",kind="Kafka"}: 0+1x90
  a long rolling restart:
    series:
      kafka_server_replicamanager_underreplicatedpartitions{@}: 5x90
      ottla_pod_restarts_total{namespace="o",exported_namespace="n",kind="Kafka"}: 0+1x90
OttlaUncleanLeaderElection:
  with the exporter: {fires: '@', series: {'kafka_controller_controllerstats_uncleanleaderelections_total{@}': 0x9 1x80}}
  with the reporter: {fires: '@', series: {'kafka_controller_controllerstats_uncleanleaderelectionspersec_total{@}': 0x9 1x80}}
  long ago, and then a restart: {series: {'kafka_controller_controllerstats_uncleanleaderelections_total{@}': 4x9 0x80}}
  before the first scrape: {fires: '@', series: {'kafka_controller_controllerstats_uncleanleaderelections_total{@}': _x40 1x49, 'up{@}': 1x90}}
  before the reporter's first scrape: {fires: '@', series: {'kafka_controller_controllerstats_uncleanleaderelectionspersec_total{@}': _x40 1x49, 'up{@}': 1x90}}
OttlaCommittedRecordsDiscarded:
  while it runs: {fires: '@,pod="p"', series: {'ottla_log_discarded_committed_offsets_total{@,pod="p"}': 0x9 7x80}}
  before the first scrape: {fires: '@,pod="p"', series: {'ottla_log_discarded_committed_offsets_total{@,pod="p"}': _x40 7x49, 'up{@}': 1x90}}
  a restart without a loss: {series: {'ottla_log_discarded_committed_offsets_total{@,pod="p"}': _x40 0x49, 'up{@}': 1x90}}
  long ago, and then a restart: {series: {'ottla_log_discarded_committed_offsets_total{@,pod="p"}': 7x49 0x40, 'up{@}': 1x90}}
OttlaJournalDamaged:
  kept: {fires: '@,pod="p"', series: {'ottla_log_damaged_journals{@,pod="p",directory="a"}': _x9 1x80}}
  none: {series: {'ottla_log_damaged_journals{@,pod="p",directory="a"}': '0x90'}}
OttlaDiskFailed:
  offline: {fires: '@,pod="p"', series: {'kafka_log_logmanager_offlinelogdirectorycount{@,pod="p"}': 0x9 1x80}}
  online: {series: {'kafka_log_logmanager_offlinelogdirectorycount{@,pod="p"}': '0x90'}}
OttlaDiskAlmostFull:
  one of two disks:
    fires: '@,pod="p"'
    series:
      ottla_volume_capacity_bytes{@,pod="p",directory="a"}: 100x90
      ottla_volume_available_bytes{@,pod="p",directory="a"}: 14x90
      ottla_volume_capacity_bytes{@,pod="p",directory="b"}: 100x90
      ottla_volume_available_bytes{@,pod="p",directory="b"}: 99x90
  room enough: {series: {'ottla_volume_capacity_bytes{@}': 100x90, 'ottla_volume_available_bytes{@}': 16x90}}
OttlaTieredStorageFailing:
  again and again: {fires: '@,pod="p"', series: {'ottla_tiered_failures_total{@,pod="p"}': 0+1x90}}
  for five minutes: {series: {'ottla_tiered_failures_total{@,pod="p"}': 0+1x5 5x84}}
OttlaDisklessStoreFailing:
  bypassed for good: {fires: '@,pod="p"', series: {'ottla_diskless_bypassed{@,pod="p"}': 1x90}}
  bypassed for five minutes:
    series:
      ottla_diskless_bypassed{@,pod="p"}: 0x9 1x4 0x75
      ottla_diskless_failures_total{@,pod="p",direction="upload"}: 0x9 3x80
      ottla_diskless_requests_total{@,pod="p",direction="upload"}: 0+240x9 2160x4 2400+240x75
  only probes and downloads work:
    fires: '@,pod="p"'
    series:
      ottla_diskless_bypassed{@,pod="p"}: '0x90'
      ottla_diskless_failures_total{@,pod="p",direction="upload"}: 0+20x90
      ottla_diskless_requests_total{@,pod="p",direction="upload"}: '0x90'
      ottla_diskless_failures_total{@,pod="p",direction="download"}: '0x90'
      ottla_diskless_requests_total{@,pod="p",direction="download"}: 0+480x90
  one request in a hundred is late:
    series:
      ottla_diskless_failures_total{@,pod="p",direction="download"}: 0+5x90
      ottla_diskless_requests_total{@,pod="p",direction="download"}: 0+495x90
OttlaMemoryShort:
  refusals go on: {fires: '@,pod="p"', series: {'ottla_memory_refusals_total{@,pod="p",part="connections"}': 0+2x90}}
  one burst: {series: {'ottla_memory_refusals_total{@,pod="p",part="connections"}': 0x9 500x80}}
  groups near their budget:
    fires: '@,part="groups"'
    series:
      ottla_memory_reserved_bytes{@,part="groups"}: 95x90
      ottla_memory_budget_bytes{@,part="groups"}: 100x90
  groups with room:
    series:
      ottla_memory_reserved_bytes{@,part="groups"}: 80x90
      ottla_memory_budget_bytes{@,part="groups"}: 100x90
  partitions near their refusal:
    fires: '@,part="partitions"'
    series:
      ottla_memory_reserved_bytes{@,part="partitions"}: 37x90
      ottla_memory_limit_bytes{@}: 100x90
  partitions over their budget:
    series:
      ottla_memory_reserved_bytes{@,part="partitions"}: 35x90
      ottla_memory_budget_bytes{@,part="partitions"}: 17x90
      ottla_memory_limit_bytes{@}: 100x90
  partitions without a limit:
    series:
      ottla_memory_reserved_bytes{@,part="partitions"}: 46x90
      ottla_memory_limit_bytes{@}: '0x90'
  busy buffers:
    series:
      ottla_memory_reserved_bytes{@,part="requests"}: 100x90
      ottla_memory_budget_bytes{@,part="requests"}: 100x90
OttlaCompactionFailing:
  for good: {fires: '@,pod="p"', series: {'kafka_log_logcleanermanager_uncleanable_partitions_count{@,pod="p"}': 1x90}}
  a retry succeeds: {series: {'kafka_log_logcleanermanager_uncleanable_partitions_count{@,pod="p"}': 1x9 0x80}}
OttlaTransactionHanging:
  for good: {fires: '@', series: {'kafka_server_replicamanager_partitionswithlatetransactionscount{@}': 1x90}}
  ended late: {series: {'kafka_server_replicamanager_partitionswithlatetransactionscount{@}': 1x2 0x87}}
OttlaConsumerGroupLagging:
  its consumers have died:
    fires: '@,consumergroup="g"'
    series:
      kafka_consumergroup_lag_seconds{@,consumergroup="g",topic="t",partition="0"}: 0+60x90
      kafka_consumergroup_members{@,consumergroup="g"}: '0x90'
      ottla_group_last_commit_age_seconds{@,consumergroup="g"}: 0+60x90
  its consumers have hung for days:
    fires: '@,consumergroup="g"'
    series:
      kafka_consumergroup_lag_seconds{@,consumergroup="g",topic="t",partition="0"}: 200000x90
      kafka_consumergroup_members{@,consumergroup="g"}: 2x90
      ottla_group_last_commit_age_seconds{@,consumergroup="g"}: 200000x90
  abandoned:
    series:
      kafka_consumergroup_lag_seconds{@,consumergroup="g",topic="t",partition="0"}: 200000x90
      kafka_consumergroup_members{@,consumergroup="g"}: '0x90'
      ottla_group_last_commit_age_seconds{@,consumergroup="g"}: 200000x90
  seconds behind on a busy topic: {series: {'kafka_consumergroup_lag_seconds{@,consumergroup="g"}': 5x90}}
OttlaClusterSkewed:
  nothing is done:
    fires: '@'
    series:
      ottla_balance_skewed{namespace="o",resource_namespace="n",cluster="c"}: 1x90
      ottla_rebalance_running{namespace="o",resource_namespace="n",cluster="c"}: '0x90'
  a rebalance is running:
    series:
      ottla_balance_skewed{resource_namespace="n",cluster="c"}: 1x90
      ottla_rebalance_running{resource_namespace="n",cluster="c"}: 0x29 1x60
OttlaProposalWaiting:
  forgotten: {fires: '@', series: {'ottla_rebalance_proposals{resource_namespace="n",cluster="c"}': 1x90}}
  approved: {series: {'ottla_rebalance_proposals{resource_namespace="n",cluster="c"}': 1x29 0x60}}
OttlaRebalanceBlocked:
  for changing reasons:
    fires: '@'
    series:
      ottla_rebalance_waiting{resource_namespace="n",cluster="c",reason="a"}: 1x39 stale
      ottla_rebalance_waiting{resource_namespace="n",cluster="c",reason="b"}: _x40 1x50
  during a restart: {series: {'ottla_rebalance_waiting{resource_namespace="n",cluster="c",reason="a"}': 1x29 stale}}
OttlaHealingSuspended:
  an outage: {fires: '@,reason="outage"', series: {'ottla_healing_suspended{resource_namespace="n",cluster="c",reason="outage"}': 1x90}}
  healing: {series: {'ottla_healing_suspended{resource_namespace="n",cluster="c",reason="outage"}': '0x90'}}
OttlaOperatorDown:
  it does not answer: {fires: 'namespace="o"', series: {'up{namespace="o",pod="ottla-cluster-operator-1"}': '0x90'}}
  it has no pod: {fires: 'severity="warning"', series: {'up{namespace="o",pod="ottla-cluster-operator-1"}': 1x9 stale}}
  one of two replicas is left:
    series:
      up{namespace="o",pod="ottla-cluster-operator-1"}: '0x90'
      up{namespace="o",pod="ottla-cluster-operator-2"}: 1x90
OttlaReconciliationsFailing:
  again and again:
    fires: namespace="n",kind="Kafka"
    series:
      strimzi_reconciliations_failed_total{namespace="o",pod="ottla-cluster-operator-1",exported_namespace="n",kind="Kafka"}: 0+1x90
  for five minutes:
    series:
      strimzi_reconciliations_failed_total{namespace="o",pod="ottla-cluster-operator-1",exported_namespace="n",kind="Kafka"}: 0+1x5 5x84
OttlaResourceNotReady:
  stalled: {fires: 'namespace="n",kind="Kafka",name="c"', series: {'ottla_resource_ready{resource_namespace="n",kind="Kafka",name="c"}': '0x90'}}
  starting: {series: {'ottla_resource_ready{resource_namespace="n",kind="Kafka",name="c"}': 0x9 1x80}}
  a long rolling restart:
    series:
      ottla_resource_ready{resource_namespace="n",kind="Kafka",name="c"}: '0x90'
      ottla_pod_restarts_total{namespace="o",exported_namespace="n",kind="Kafka"}: 0+1x90
OttlaTopicsOrUsersNotReady:
  a topic: {fires: 'namespace="n",kind="KafkaTopic"', series: {'ottla_resources_not_ready{exported_namespace="n",kind="KafkaTopic"}': 2x90}}
  another kind: {series: {'ottla_resources_not_ready{exported_namespace="n",kind="Kafka"}': 1x90}}
OttlaCertificateExpiring:
  in five days:
    fires: '@,type="clients-ca"'
    series: {'strimzi_certificate_expiration_timestamp_ms{resource_namespace="n",cluster="c",type="clients-ca"}': 432000000x90}
  in 25 days, waiting for a maintenance window:
    series: {'strimzi_certificate_expiration_timestamp_ms{resource_namespace="n",cluster="c",type="clients-ca"}': 2160000000x90}
OttlaBackupFailing:
  again and again: {fires: '@', series: {'ottla_backed_up{resource_namespace="n",cluster="c"}': '0x90'}}
  once: {series: {'ottla_backed_up{resource_namespace="n",cluster="c"}': 1x10 0x10 1x70}}
OttlaClusterNotSpread:
  brokers in one zone: {fires: '@,reason="SingleZone"', series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="SingleZone"}': 1x90}}
  brokers on one machine: {fires: '@', series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="SingleMachine"}': 1x90}}
  controllers in one zone: {fires: '@', series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="QuorumInOneZone"}': 1x90}}
  controllers on one machine: {fires: '@', series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="QuorumOnOneMachine"}': 1x90}}
  while machines are replaced: {series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="QuorumOnOneMachine"}': 1x19 stale}}
  another warning: {series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="DeprecatedFields"}': 1x90}}
OttlaVolumeNotGrowing:
  for good: {fires: '@', series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="PvcResizingWarning"}': 1x90}}
  a slow driver: {series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Warning",reason="PvcResizingWarning"}': 1x19 stale}}
OttlaEvictionsBlocked:
  for changing reasons:
    fires: '@'
    series:
      ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="EvictionsBlocked",reason="a"}: 1x19 stale
      ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="EvictionsBlocked",reason="b"}: _x20 1x19 stale
  after a restart: {series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="EvictionsBlocked",reason="a"}': 1x9 stale}}
  a long rolling restart:
    series:
      ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="EvictionsBlocked",reason="a"}: 1x90
      ottla_pod_restarts_total{namespace="o",exported_namespace="n",kind="Kafka"}: 0+1x90
OttlaClusterNotScraped:
  only its namesake elsewhere and its neighbor are:
    fires: '@'
    series:
      ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Ready"}: 1x90
      up{namespace="other",strimzi_io_cluster="c",strimzi_io_kind="Kafka"}: 1x90
      up{namespace="n",strimzi_io_cluster="other",strimzi_io_kind="Kafka"}: 1x90
  scraped, though without an answer:
    series:
      ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Ready"}: 1x90
      up{@,pod="p",strimzi_io_kind="Kafka"}: '0x90'
  hibernated: {series: {'ottla_cluster_condition{namespace="o",resource_namespace="n",cluster="c",type="Hibernated"}': 1x90}}
OttlaConnectorFailed:
  a task, with the exporter: {fires: '@,connector="x"', series: {'kafka_connect_worker_connector_failed_task_count{@,connector="x"}': 1x90}}
  a task, with the reporter: {fires: '@', series: {'kafka_connect_connect_worker_metrics_connector_failed_task_count{@,connector="x"}': 1x90}}
  a connector, with the exporter: {fires: '@', series: {'kafka_connect_connector_status{@,connector="x",status="failed"}': 1x90}}
  a connector, with the reporter: {fires: '@', series: {'kafka_connect_connector_metrics_status_info{@,connector="x",status="failed"}': 1x90}}
  paused:
    series:
      kafka_connect_connector_status{@,connector="x",status="paused"}: 1x90
      kafka_connect_worker_connector_failed_task_count{@,connector="x"}: '0x90'
OttlaMirrorLagging:
  an hour behind: {fires: '@,topic="t"', series: {'kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_avg{@,topic="t"}': 3600000x90}}
  a second behind: {series: {'kafka_connect_mirror_mirrorsourceconnector_replication_latency_ms_avg{@,topic="t"}': 1000x90}}
OttlaMigrationLateWrites:
  a forgotten producer: {fires: '@,topic="t"', series: {'ottla_migration_late_records{@,source="old",topic="t"}': _x9 2x80}}
  none: {series: {'ottla_migration_late_records{@,source="old",topic="t"}': '0x90'}}
OttlaMigrationGroupInBoth:
  an old member returns: {fires: '@', series: {'ottla_migration_groups_in_both{@,source="old"}': 0x9 1x80}}
  none: {series: {'ottla_migration_groups_in_both{@,source="old"}': '0x90'}}
OttlaHeldRecordsDropped:
  a batch: {fires: '@,pod="p"', series: {'ottla_held_batches_dropped_total{@,pod="p"}': 0x9 1x80}}
  long ago: {series: {'ottla_held_batches_dropped_total{@,pod="p"}': 3x90}}

# Rules that use every feature of the JMX exporter that Ottla supports.
lowercaseOutputName: true
lowercaseOutputLabelNames: true
includeObjectNames: ["kafka.*:*"]
excludeObjectNames: ["kafka.log:type=Log,name=Log?tart*,*", "kafka.server:type=BrokerTopicMetrics,name=BytesOutPerSec"]
excludeObjectNameAttributes:
  "kafka.server:type=raft-metrics": [current-epoch]
rules:
- {pattern: 'name=(Leader|Partition)Count><>Value', name: same_name}
- {pattern: 'type=raft-channel-metrics><>(request-total)', name: gauge_$1, type: GAUGE}
- {pattern: 'type=raft-channel-metrics><>(response-total)', name: untyped_$1}
- {pattern: 'type=raft-channel-metrics><>(incoming-byte-total)', name: counter_$1, type: COUNTER}
- {pattern: 'type=raft-channel-metrics><>outgoing-byte-total', name: '1st: bytes -- out', type: COUNTER, valueFactor: 8}
- {pattern: 'type=raft-metrics><>(current-state): (?<state>\p{Lower}+)', name: raft_info, value: 1, labels: {$1: '${state}'}}
- {pattern: 'type=raft-metrics><>(high-watermark): (.+)', name: $1_created, value: $2, type: GAUGE}
- {pattern: 'type=raft-metrics><>log-end-offset', name: log_bucket, type: COUNTER}
- {pattern: '\Qkafka.server<type=\EKafkaRequestHandlerPool, name=Req', attrNameSnakeCase: true}
- pattern: 'kafka\.(\w+)\<type=(\w+), name=(\w+)(?:, (\w+)=([^,]+))?(?:, (\w+)=([^,]+))?\><>(Value|Count|\d+thPercentile)'
  name: $1_$2_$3_$8$10
  help: The $3 of $2
  labels: {$4: $5, $6: $7, Constant: 'a\$b'}
- pattern: 'kafka.(server|consumer|producer)<type=(raft-metrics|Produce|consumer-metrics|producer-metrics)'

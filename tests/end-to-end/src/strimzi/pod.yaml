apiVersion: v1
kind: Pod
metadata:
  name: <POD>
  namespace: <NAMESPACE>
  labels:
    strimzi.io/broker-role: "true"
    strimzi.io/controller-role: "true"
    strimzi.io/controller: strimzipodset
    strimzi.io/controller-name: my-cluster-dual-role
    strimzi.io/pod-name: <POD>
    strimzi.io/pool-name: dual-role
  annotations:
    strimzi.io/clients-ca-cert-generation: "0"
    strimzi.io/cluster-ca-cert-generation: "0"
    strimzi.io/cluster-ca-key-generation: "0"
    strimzi.io/kafka-version: <VERSION>
    strimzi.io/revision: abcdef0<ID>
spec:
  hostname: <POD>
  subdomain: my-cluster-kafka-brokers
  serviceAccountName: my-cluster-kafka
  automountServiceAccountToken: false
  # The image's user is 1001 in group 0, as in Strimzi's.
  securityContext: {fsGroup: 0}
  containers:
    - name: kafka
      image: <JAVA_IMAGE>
      workingDir: /secrets
      args:
        - sh
        - -ec
        - |
          config=/opt/kafka/custom-config/server.config
          log=/var/lib/kafka/data-0/kafka-log<ID>
          [ -f $log/meta.properties ] || java kafka.tools.StorageTool format --config $config --cluster-id <CLUSTER_ID> \
            --release-version <METADATA_VERSION> --add-scram 'SCRAM-SHA-512=[name=my-user,password=<PASSWORD>]'
          # Strimzi's nodes forget their vote at every start.
          rm -f $log/__cluster_metadata-0/quorum-state
          exec java kafka.Kafka $config
      env:
        - {name: CLASSPATH, value: /jars/*}
        - name: JAVA_TOOL_OPTIONS
          value: -Xms128m -Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xverify:none -Dorg.slf4j.simpleLogger.defaultLogLevel=warn
      ports:
        - {name: tcp-kafkaagent, containerPort: 8443}
        - {name: tcp-ctrlplane, containerPort: 9090}
        - {name: tcp-replication, containerPort: 9091}
        - {name: tcp-clients, containerPort: 9092}
        - {name: tcp-clientstls, containerPort: 9093}
      # Kafka opens this port once the broker is unfenced.
      readinessProbe: {tcpSocket: {port: 9092}, periodSeconds: 1, timeoutSeconds: 30}
      securityContext: {runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}}
      volumeMounts:
        - {name: data-0, mountPath: /var/lib/kafka/data-0}
        - {name: data-1, mountPath: /var/lib/kafka/data-1}
        - {name: kafka-metrics-and-logging, mountPath: /opt/kafka/custom-config}
        - {name: jars, mountPath: /jars}
        - {name: identity, mountPath: /secrets/<NAMESPACE>/<POD>}
        - {name: trust, mountPath: /secrets/<NAMESPACE>/my-cluster-trustbundle}
  volumes:
    - {name: data-0, persistentVolumeClaim: {claimName: data-0-<POD>}}
    - {name: data-1, persistentVolumeClaim: {claimName: data-1-<POD>}}
    - {name: kafka-metrics-and-logging, configMap: {name: <POD>}}
    - {name: jars, image: {reference: "<JARS_IMAGE>"}}
    - {name: identity, secret: {secretName: <POD>}}
    - {name: trust, secret: {secretName: my-cluster-trustbundle}}

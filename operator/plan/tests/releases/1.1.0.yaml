outdated:
  outdated-kafka:
    metadata:
      annotations:
        ottla.io/clients-ca-key-generation: '0'
        ottla.io/pod-release: '{"architecture":"amd64","image":"localhost/ottla/broker:sample","pullPolicy":"Always","pullSecrets":["registry"],"version":"1.1.0"}'
        ottla.io/started-with: '{"log.message.timestamp.after.max.ms":"60000","log.message.timestamp.before.max.ms":"60000","log.retention.ms":"3600000","min.insync.replicas":"1","num.recovery.threads.per.data.dir":"4","num.replica.fetchers":"4"}'
        strimzi.io/cluster-ca-cert-generation: '0'
        strimzi.io/cluster-ca-key-generation: '0'
        strimzi.io/configuration-hash: 4317224cba8c90ea190f302e24e19d0d
        strimzi.io/revision: 44e54e3059b5837f1b50b66d9fd2d7b7
      labels:
        app.kubernetes.io/instance: outdated
        app.kubernetes.io/managed-by: ottla-operator
        app.kubernetes.io/name: kafka
        app.kubernetes.io/part-of: strimzi-outdated
        strimzi.io/broker-role: 'true'
        strimzi.io/cluster: outdated
        strimzi.io/component-type: kafka
        strimzi.io/controller-role: 'true'
        strimzi.io/kind: Kafka
        strimzi.io/name: outdated-kafka
        strimzi.io/pool-name: kafka
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/ottla/$(POD_NAME).tls.properties
        - --metrics
        - 0.0.0.0:9404
        - --override
        - ssl.key.password=${ottla-key:/etc/ottla-key:password}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 10
          successThreshold: 1
          timeoutSeconds: 5
        name: kafka
        ports:
        - containerPort: 9404
          name: tcp-prometheus
          protocol: TCP
        - containerPort: 9090
          name: tcp-ctrlplane
          protocol: TCP
        - containerPort: 9091
          name: tcp-replication
          protocol: TCP
        - containerPort: 9092
          name: tcp-clients
          protocol: TCP
        - containerPort: 9093
          name: tcp-mounted
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 1
          successThreshold: 1
          timeoutSeconds: 5
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 3600
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data
          name: data
        - mountPath: /opt/kafka/custom-authn-secrets/custom-listener-mounted-9093/trust
          name: custom-listener-mounted-9093-0
          readOnly: true
        - mountPath: /etc/ottla-key/password
          name: node-key-passwords
          readOnly: true
          subPathExpr: $(POD_NAME).NBHoXvAI
      imagePullSecrets:
      - name: registry
      initContainers:
      - args:
        - format
        - --config
        - /etc/ottla/$(POD_NAME).tls.properties
        - --cluster-id
        - bxwsHnxVTA6dDy9vCjybEQ
        - $(OTTLA_QUORUM)
        - --ignore-formatted
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: OTTLA_QUORUM
          valueFrom:
            configMapKeyRef:
              key: quorum
              name: outdated-kafka-config
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        name: kafka-init
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data
          name: data
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1001
        runAsNonRoot: true
        runAsUser: 1001
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: outdated-kafka
      terminationGracePeriodSeconds: 60
      volumes:
      - configMap:
          name: outdated-kafka-config
        name: kafka-config
      - name: node-certificates
        secret:
          secretName: outdated-kafka-node-keys
      - emptyDir:
          medium: Memory
          sizeLimit: 5Mi
        name: strimzi-tmp
      - emptyDir:
          sizeLimit: 1Gi
        name: data
      - name: custom-listener-mounted-9093-0
        secret:
          items:
          - key: ca.crt
            path: ca.crt
          secretName: trust
      - name: node-key-passwords
        secret:
          items:
          - key: outdated-kafka-0
            path: outdated-kafka-0.NBHoXvAI
          secretName: outdated-kafka-node-passwords
  outdated-kafka-config:
    outdated-kafka-0.tls.properties: |
      advertised.listeners=CONTROLPLANE-9090://outdated-kafka-0.outdated-kafka-brokers.streams.svc:9090,REPLICATION-9091://outdated-kafka-0.outdated-kafka-brokers.streams.svc:9091,PLAIN-9092://outdated-kafka-0.outdated-kafka-brokers.streams.svc:9092,MOUNTED-9093://outdated-kafka-0.outdated-kafka-brokers.streams.svc:9093,CONSOLE-9089://outdated-kafka-0.outdated-kafka-brokers.streams.svc:9089
      broker.heartbeat.interval.ms=500
      broker.session.timeout.ms=3000
      client.quota.callback.static.produce=1000000
      client.quota.callback.static.storage.per.volume.limit.min.available.ratio=0.1
      config.providers=ottla-console,ottla-key
      config.providers.ottla-console.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      config.providers.ottla-key.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      controller.listener.names=CONTROLPLANE-9090
      controller.quorum.auto.join.enable=true
      controller.quorum.bootstrap.servers=outdated-kafka-0.outdated-kafka-brokers.streams.svc:9090
      delegation.token.secret.key=${ottla-console:/etc/ottla-certificates:delegation-token-key}
      inter.broker.listener.name=REPLICATION-9091
      listener.name.console-9089.sasl.enabled.mechanisms=SCRAM-SHA-512
      listener.name.console-9089.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
      listener.name.console-9089.ssl.allow.san.changes=true
      listener.name.console-9089.ssl.keystore.location=/etc/ottla-certificates/outdated-kafka-0.pem
      listener.name.console-9089.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.allow.san.changes=true
      listener.name.controlplane-9090.ssl.client.auth=required
      listener.name.controlplane-9090.ssl.keystore.location=/etc/ottla-certificates/outdated-kafka-0.pem
      listener.name.controlplane-9090.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.controlplane-9090.ssl.truststore.type=PEM
      listener.name.mounted-9093.ssl.allow.san.changes=true
      listener.name.mounted-9093.ssl.keystore.location=/etc/ottla-certificates/outdated-kafka-0.pem
      listener.name.mounted-9093.ssl.keystore.type=PEM
      listener.name.replication-9091.ssl.allow.san.changes=true
      listener.name.replication-9091.ssl.client.auth=required
      listener.name.replication-9091.ssl.keystore.location=/etc/ottla-certificates/outdated-kafka-0.pem
      listener.name.replication-9091.ssl.keystore.type=PEM
      listener.name.replication-9091.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.replication-9091.ssl.truststore.type=PEM
      listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT,MOUNTED-9093:SSL,CONSOLE-9089:SASL_SSL
      listeners=CONTROLPLANE-9090://0.0.0.0:9090,REPLICATION-9091://0.0.0.0:9091,PLAIN-9092://0.0.0.0:9092,MOUNTED-9093://0.0.0.0:9093,CONSOLE-9089://0.0.0.0:9089
      log.dirs=/var/lib/kafka/data/kafka-log0
      log.message.timestamp.after.max.ms=60000
      log.message.timestamp.before.max.ms=60000
      log.message.timestamp.difference.max.ms=60000
      log.retention.ms=3600000
      metadata.log.dir=/var/lib/kafka/data/kafka-log0
      min.insync.replicas=1
      node.id=0
      num.io.threads=16
      num.partitions=3
      num.recovery.threads.per.data.dir=4
      num.replica.fetchers=4
      offsets.topic.replication.factor=1
      offsets.topic.segment.bytes=1048576
      ottla.reserved.principals=User:CN=outdated-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi
      ottla.shared.quotas.enable=true
      ottla.trash.retention.ms=0
      ottla.unbound.node.principals=User:CN=outdated-kafka,O=io.strimzi
      process.roles=broker,controller
      share.coordinator.state.topic.min.isr=1
      share.coordinator.state.topic.replication.factor=1
      socket.connection.setup.timeout.max.ms=9000
      socket.connection.setup.timeout.ms=2000
      transaction.state.log.min.isr=1
      transaction.state.log.replication.factor=1
    quorum: --standalone
pooled:
  pooled-brokers:
    metadata:
      annotations:
        ottla.io/clients-ca-key-generation: '0'
        ottla.io/given: '{"annotations":{"sidecar.istio.io/inject":"false"},"labels":{"team":"archive"}}'
        ottla.io/pod-release: '{"architecture":"amd64","image":"localhost/ottla/broker:sample","pullPolicy":"Always","pullSecrets":["registry"],"version":"1.1.0"}'
        ottla.io/started-with: '{"listener.name.certified-9093.ssl.enabled.protocols":"TLSv1.3","listener.name.password-9094.max.connections":"10","min.insync.replicas":"1"}'
        sidecar.istio.io/inject: 'false'
        strimzi.io/cluster-ca-cert-generation: '0'
        strimzi.io/cluster-ca-key-generation: '0'
        strimzi.io/configuration-hash: 7c42bc0c57435fabece58cdb25e95ecf
        strimzi.io/revision: 4a8ebab7e9b218fd20e594f444771c2d
      labels:
        app.kubernetes.io/instance: pooled
        app.kubernetes.io/managed-by: ottla-operator
        app.kubernetes.io/name: kafka
        app.kubernetes.io/part-of: strimzi-pooled
        strimzi.io/broker-role: 'true'
        strimzi.io/cluster: pooled
        strimzi.io/component-type: kafka
        strimzi.io/controller-role: 'false'
        strimzi.io/kind: Kafka
        strimzi.io/name: pooled-kafka
        strimzi.io/pool-name: brokers
        team: archive
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
            - matchExpressions:
              - key: topology.kubernetes.io/zone
                operator: Exists
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/ottla/$(POD_NAME).tls.0-1.properties
        - --metrics
        - 0.0.0.0:9404
        - --rack-file
        - /etc/ottla-pod/rack
        - --override
        - ssl.key.password=${ottla-key:/etc/ottla-key:password}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: OTTLA_KEEP
          value: /etc/ottla-certificates/recovery.json
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 10
          successThreshold: 1
          timeoutSeconds: 5
        name: kafka
        ports:
        - containerPort: 9404
          name: tcp-prometheus
          protocol: TCP
        - containerPort: 9091
          name: tcp-replication
          protocol: TCP
        - containerPort: 9093
          name: tcp-certified
          protocol: TCP
        - containerPort: 9094
          name: tcp-password
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 3
          successThreshold: 1
          timeoutSeconds: 5
        resources:
          requests:
            cpu: '0.5'
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 3600
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data-0
          name: data-0
        - mountPath: /var/lib/kafka/data-1
          name: data-1
        - mountPath: /mnt/extra
          name: extra
        - mountPath: /etc/ottla-pod
          name: pod-facts
          readOnly: true
        - mountPath: /etc/ottla-key/password
          name: node-key-passwords
          readOnly: true
          subPathExpr: $(POD_NAME).NBHoXvAI
      imagePullSecrets:
      - name: own
      initContainers:
      - args:
        - format
        - --config
        - /etc/ottla/$(POD_NAME).tls.0-1.properties
        - --cluster-id
        - bxwsHnxVTA6dDy9vCjybEQ
        - $(OTTLA_QUORUM)
        - --ignore-formatted
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: OTTLA_QUORUM
          valueFrom:
            configMapKeyRef:
              key: quorum
              name: pooled-brokers-config
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        name: kafka-init
        resources:
          requests:
            cpu: '0.5'
            memory: 256Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data-0
          name: data-0
        - mountPath: /var/lib/kafka/data-1
          name: data-1
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1001
        runAsNonRoot: true
        runAsUser: 1001
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: pooled-kafka
      terminationGracePeriodSeconds: 90
      tolerations:
      - key: kafka
        operator: Exists
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            strimzi.io/broker-role: 'true'
            strimzi.io/cluster: pooled
            strimzi.io/kind: Kafka
            strimzi.io/name: pooled-kafka
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            strimzi.io/broker-role: 'true'
            strimzi.io/cluster: pooled
            strimzi.io/kind: Kafka
            strimzi.io/name: pooled-kafka
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - configMap:
          name: pooled-brokers-config
        name: kafka-config
      - name: node-certificates
        secret:
          secretName: pooled-brokers-node-keys
      - emptyDir:
          medium: Memory
          sizeLimit: 5Mi
        name: strimzi-tmp
      - downwardAPI:
          items:
          - fieldRef:
              fieldPath: metadata.labels['topology.kubernetes.io/zone']
            path: rack
        name: pod-facts
      - name: extra
        secret:
          secretName: extra
      - name: node-key-passwords
        secret:
          items:
          - key: pooled-brokers-0
            path: pooled-brokers-0.NBHoXvAI
          secretName: pooled-brokers-node-passwords
  pooled-brokers-config:
    pooled-brokers-0.tls.0-1.properties: |
      advertised.listeners=REPLICATION-9091://pooled-brokers-0.pooled-kafka-brokers.streams.svc:9091,CERTIFIED-9093://pooled-brokers-0.pooled-kafka-brokers.streams.svc:9093,PASSWORD-9094://pooled-brokers-password-0.streams.svc:9094,CONSOLE-9089://pooled-brokers-0.pooled-kafka-brokers.streams.svc:9089
      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      broker.heartbeat.interval.ms=500
      broker.session.timeout.ms=3000
      config.providers=ottla-console,ottla-key
      config.providers.ottla-console.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      config.providers.ottla-key.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      controller.listener.names=CONTROLPLANE-9090
      controller.quorum.bootstrap.servers=pooled-controllers-1.pooled-kafka-brokers.streams.svc:9090
      delegation.token.secret.key=${ottla-console:/etc/ottla-certificates:delegation-token-key}
      inter.broker.listener.name=REPLICATION-9091
      listener.name.certified-9093.ssl.allow.san.changes=true
      listener.name.certified-9093.ssl.client.auth=required
      listener.name.certified-9093.ssl.enabled.protocols=TLSv1.3
      listener.name.certified-9093.ssl.keystore.location=/etc/ottla-certificates/pooled-brokers-0.pem
      listener.name.certified-9093.ssl.keystore.type=PEM
      listener.name.certified-9093.ssl.truststore.location=/etc/ottla-certificates/clients-ca.crt
      listener.name.certified-9093.ssl.truststore.type=PEM
      listener.name.console-9089.sasl.enabled.mechanisms=SCRAM-SHA-512
      listener.name.console-9089.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
      listener.name.console-9089.ssl.allow.san.changes=true
      listener.name.console-9089.ssl.keystore.location=/etc/ottla-certificates/pooled-brokers-0.pem
      listener.name.console-9089.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.allow.san.changes=true
      listener.name.controlplane-9090.ssl.client.auth=required
      listener.name.controlplane-9090.ssl.keystore.location=/etc/ottla-certificates/pooled-brokers-0.pem
      listener.name.controlplane-9090.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.controlplane-9090.ssl.truststore.type=PEM
      listener.name.password-9094.max.connections=10
      listener.name.password-9094.sasl.enabled.mechanisms=SCRAM-SHA-512
      listener.name.password-9094.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
      listener.name.replication-9091.ssl.allow.san.changes=true
      listener.name.replication-9091.ssl.client.auth=required
      listener.name.replication-9091.ssl.keystore.location=/etc/ottla-certificates/pooled-brokers-0.pem
      listener.name.replication-9091.ssl.keystore.type=PEM
      listener.name.replication-9091.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.replication-9091.ssl.truststore.type=PEM
      listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,CERTIFIED-9093:SSL,PASSWORD-9094:SASL_PLAINTEXT,CONSOLE-9089:SASL_SSL
      listeners=REPLICATION-9091://0.0.0.0:9091,CERTIFIED-9093://0.0.0.0:9093,PASSWORD-9094://0.0.0.0:9094,CONSOLE-9089://0.0.0.0:9089
      log.dirs=/var/lib/kafka/data-0/kafka-log0,/var/lib/kafka/data-1/kafka-log0
      metadata.log.dir=/var/lib/kafka/data-1/kafka-log0
      min.insync.replicas=1
      node.id=0
      offsets.topic.replication.factor=1
      ottla.reserved.principals=User:CN=pooled-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi
      ottla.unbound.node.principals=User:CN=pooled-kafka,O=io.strimzi
      process.roles=broker
      share.coordinator.state.topic.min.isr=1
      share.coordinator.state.topic.replication.factor=1
      super.users=User:CN=pooled-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi;User:admin
      transaction.state.log.min.isr=1
      transaction.state.log.replication.factor=1
    quorum: --no-initial-controllers
  pooled-controllers:
    metadata:
      annotations:
        ottla.io/clients-ca-key-generation: '0'
        ottla.io/given: '{"annotations":{},"labels":{"team":"archive"}}'
        ottla.io/pod-release: '{"architecture":"amd64","image":"localhost/ottla/broker:sample","pullPolicy":"Always","pullSecrets":["registry"],"version":"1.1.0"}'
        ottla.io/started-with: '{"listener.name.certified-9093.ssl.enabled.protocols":"TLSv1.3","listener.name.password-9094.max.connections":"10","min.insync.replicas":"1"}'
        strimzi.io/cluster-ca-cert-generation: '0'
        strimzi.io/cluster-ca-key-generation: '0'
        strimzi.io/configuration-hash: 1c900943976c0ee24f5bc06656900a03
        strimzi.io/revision: 62a402acf0714251826dc9f146a8d314
      labels:
        app.kubernetes.io/instance: pooled
        app.kubernetes.io/managed-by: ottla-operator
        app.kubernetes.io/name: kafka
        app.kubernetes.io/part-of: strimzi-pooled
        strimzi.io/broker-role: 'false'
        strimzi.io/cluster: pooled
        strimzi.io/component-type: kafka
        strimzi.io/controller-role: 'true'
        strimzi.io/kind: Kafka
        strimzi.io/name: pooled-kafka
        strimzi.io/pool-name: controllers
        team: archive
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config
        - /etc/ottla/$(POD_NAME).tls.properties
        - --metrics
        - 0.0.0.0:9404
        - --override
        - ssl.key.password=${ottla-key:/etc/ottla-key:password}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: OTTLA_KEEP
          value: /etc/ottla-certificates/recovery.json
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 10
          successThreshold: 1
          timeoutSeconds: 5
        name: kafka
        ports:
        - containerPort: 9404
          name: tcp-prometheus
          protocol: TCP
        - containerPort: 9090
          name: tcp-ctrlplane
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 3
          successThreshold: 1
          timeoutSeconds: 5
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 3600
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data
          name: data
        - mountPath: /etc/ottla-key/password
          name: node-key-passwords
          readOnly: true
          subPathExpr: $(POD_NAME).NBHoXvAI
      imagePullSecrets:
      - name: registry
      initContainers:
      - args:
        - format
        - --config
        - /etc/ottla/$(POD_NAME).tls.properties
        - --cluster-id
        - bxwsHnxVTA6dDy9vCjybEQ
        - $(OTTLA_QUORUM)
        - --ignore-formatted
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: OTTLA_QUORUM
          valueFrom:
            configMapKeyRef:
              key: quorum
              name: pooled-controllers-config
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        name: kafka-init
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data
          name: data
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1001
        runAsNonRoot: true
        runAsUser: 1001
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: pooled-kafka
      terminationGracePeriodSeconds: 60
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            strimzi.io/cluster: pooled
            strimzi.io/controller-role: 'true'
            strimzi.io/kind: Kafka
            strimzi.io/name: pooled-kafka
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            strimzi.io/cluster: pooled
            strimzi.io/controller-role: 'true'
            strimzi.io/kind: Kafka
            strimzi.io/name: pooled-kafka
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - configMap:
          name: pooled-controllers-config
        name: kafka-config
      - name: node-certificates
        secret:
          secretName: pooled-controllers-node-keys
      - emptyDir:
          medium: Memory
          sizeLimit: 5Mi
        name: strimzi-tmp
      - name: node-key-passwords
        secret:
          items:
          - key: pooled-controllers-1
            path: pooled-controllers-1.NBHoXvAI
          secretName: pooled-controllers-node-passwords
  pooled-controllers-config:
    pooled-controllers-1.tls.properties: |
      advertised.listeners=CONTROLPLANE-9090://pooled-controllers-1.pooled-kafka-brokers.streams.svc:9090
      authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
      broker.heartbeat.interval.ms=500
      broker.session.timeout.ms=3000
      config.providers=ottla-console,ottla-key
      config.providers.ottla-console.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      config.providers.ottla-key.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      controller.listener.names=CONTROLPLANE-9090
      controller.quorum.auto.join.enable=true
      controller.quorum.bootstrap.servers=pooled-controllers-1.pooled-kafka-brokers.streams.svc:9090
      delegation.token.secret.key=${ottla-console:/etc/ottla-certificates:delegation-token-key}
      inter.broker.listener.name=REPLICATION-9091
      listener.name.certified-9093.ssl.enabled.protocols=TLSv1.3
      listener.name.controlplane-9090.ssl.allow.san.changes=true
      listener.name.controlplane-9090.ssl.client.auth=required
      listener.name.controlplane-9090.ssl.keystore.location=/etc/ottla-certificates/pooled-controllers-1.pem
      listener.name.controlplane-9090.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.controlplane-9090.ssl.truststore.type=PEM
      listener.name.password-9094.max.connections=10
      listener.name.replication-9091.ssl.allow.san.changes=true
      listener.name.replication-9091.ssl.client.auth=required
      listener.name.replication-9091.ssl.keystore.location=/etc/ottla-certificates/pooled-controllers-1.pem
      listener.name.replication-9091.ssl.keystore.type=PEM
      listener.name.replication-9091.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.replication-9091.ssl.truststore.type=PEM
      listener.security.protocol.map=REPLICATION-9091:SSL,CONTROLPLANE-9090:SSL
      listeners=CONTROLPLANE-9090://0.0.0.0:9090
      log.dirs=/var/lib/kafka/data/kafka-log1
      metadata.log.dir=/var/lib/kafka/data/kafka-log1
      min.insync.replicas=1
      node.id=1
      offsets.topic.replication.factor=1
      ottla.reserved.principals=User:CN=pooled-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi
      ottla.unbound.node.principals=User:CN=pooled-kafka,O=io.strimzi
      process.roles=controller
      share.coordinator.state.topic.min.isr=1
      share.coordinator.state.topic.replication.factor=1
      super.users=User:CN=pooled-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi;User:admin
      transaction.state.log.min.isr=1
      transaction.state.log.replication.factor=1
    quorum: --standalone
services:
  services-kafka:
    metadata:
      annotations:
        ottla.io/clients-ca-key-generation: '0'
        ottla.io/pod-release: '{"architecture":"amd64","image":"localhost/ottla/broker:sample","pullPolicy":"Always","pullSecrets":["registry"],"version":"1.1.0"}'
        ottla.io/started-with: '{"min.insync.replicas":"1"}'
        strimzi.io/cluster-ca-cert-generation: '0'
        strimzi.io/cluster-ca-key-generation: '0'
        strimzi.io/configuration-hash: 2cf728608368a2ade6a21cfbfe0f0784
        strimzi.io/revision: f97711d669f6fef53b257a206b97f7a0
      labels:
        app.kubernetes.io/instance: services
        app.kubernetes.io/managed-by: ottla-operator
        app.kubernetes.io/name: kafka
        app.kubernetes.io/part-of: strimzi-services
        strimzi.io/broker-role: 'true'
        strimzi.io/cluster: services
        strimzi.io/component-type: kafka
        strimzi.io/controller-role: 'true'
        strimzi.io/kind: Kafka
        strimzi.io/name: services-kafka
        strimzi.io/pool-name: kafka
    spec:
      automountServiceAccountToken: true
      containers:
      - args:
        - --config
        - /etc/ottla/$(POD_NAME).tls.properties
        - --metrics
        - 0.0.0.0:9404
        - --override
        - ssl.key.password=${ottla-key:/etc/ottla-key:password}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: CREATE
          value: 'false'
        - name: OTTLA_KEEP
          value: /etc/ottla-certificates/recovery.json
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        livenessProbe:
          failureThreshold: 3
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 10
          successThreshold: 1
          timeoutSeconds: 5
        name: kafka
        ports:
        - containerPort: 9404
          name: tcp-prometheus
          protocol: TCP
        - containerPort: 9090
          name: tcp-ctrlplane
          protocol: TCP
        - containerPort: 9091
          name: tcp-replication
          protocol: TCP
        - containerPort: 9093
          name: tcp-tokens
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 1
          successThreshold: 1
          timeoutSeconds: 5
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        startupProbe:
          failureThreshold: 3600
          httpGet:
            path: /healthz
            port: tcp-prometheus
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 5
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data
          name: data
        - mountPath: /etc/ottla-key/password
          name: node-key-passwords
          readOnly: true
          subPathExpr: $(POD_NAME).NBHoXvAI
      imagePullSecrets:
      - name: registry
      initContainers:
      - args:
        - format
        - --config
        - /etc/ottla/$(POD_NAME).tls.properties
        - --cluster-id
        - bxwsHnxVTA6dDy9vCjybEQ
        - $(OTTLA_QUORUM)
        - --ignore-formatted
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: OTTLA_QUORUM
          valueFrom:
            configMapKeyRef:
              key: quorum
              name: services-kafka-config
        - name: CREATE
          value: 'false'
        - name: NO_PROXY
          value: .svc
        image: localhost/ottla/broker:sample
        imagePullPolicy: Always
        name: kafka-init
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsNonRoot: true
          seccompProfile:
            type: RuntimeDefault
        volumeMounts:
        - mountPath: /etc/ottla
          name: kafka-config
          readOnly: true
        - mountPath: /etc/ottla-certificates
          name: node-certificates
          readOnly: true
        - mountPath: /tmp
          name: strimzi-tmp
        - mountPath: /var/lib/kafka/data
          name: data
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        fsGroup: 1001
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 1001
        runAsNonRoot: true
        runAsUser: 1001
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: services-kafka
      terminationGracePeriodSeconds: 60
      volumes:
      - configMap:
          name: services-kafka-config
        name: kafka-config
      - name: node-certificates
        secret:
          secretName: services-kafka-node-keys
      - emptyDir:
          medium: Memory
          sizeLimit: 5Mi
        name: strimzi-tmp
      - name: node-key-passwords
        secret:
          items:
          - key: services-kafka-0
            path: services-kafka-0.NBHoXvAI
          secretName: services-kafka-node-passwords
  services-kafka-config:
    quorum: --standalone
    services-kafka-0.tls.properties: |
      advertised.listeners=CONTROLPLANE-9090://services-kafka-0.services-kafka-brokers.streams.svc:9090,REPLICATION-9091://services-kafka-0.services-kafka-brokers.streams.svc:9091,TOKENS-9093://services-kafka-0.services-kafka-brokers.streams.svc:9093,CONSOLE-9089://services-kafka-0.services-kafka-brokers.streams.svc:9089
      authorizer.class.name=org.openpolicyagent.kafka.OpaAuthorizer
      auto.create.topics.enable=${strimzienv:CREATE}
      broker.heartbeat.interval.ms=500
      broker.session.timeout.ms=3000
      config.providers=strimzienv,ottla-console,ottla-key
      config.providers.ottla-console.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      config.providers.ottla-key.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider
      config.providers.strimzienv.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
      controller.listener.names=CONTROLPLANE-9090
      controller.quorum.auto.join.enable=true
      controller.quorum.bootstrap.servers=services-kafka-0.services-kafka-brokers.streams.svc:9090
      delegation.token.secret.key=${ottla-console:/etc/ottla-certificates:delegation-token-key}
      inter.broker.listener.name=REPLICATION-9091
      listener.name.console-9089.sasl.enabled.mechanisms=SCRAM-SHA-512
      listener.name.console-9089.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
      listener.name.console-9089.ssl.allow.san.changes=true
      listener.name.console-9089.ssl.keystore.location=/etc/ottla-certificates/services-kafka-0.pem
      listener.name.console-9089.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.allow.san.changes=true
      listener.name.controlplane-9090.ssl.client.auth=required
      listener.name.controlplane-9090.ssl.keystore.location=/etc/ottla-certificates/services-kafka-0.pem
      listener.name.controlplane-9090.ssl.keystore.type=PEM
      listener.name.controlplane-9090.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.controlplane-9090.ssl.truststore.type=PEM
      listener.name.replication-9091.ssl.allow.san.changes=true
      listener.name.replication-9091.ssl.client.auth=required
      listener.name.replication-9091.ssl.keystore.location=/etc/ottla-certificates/services-kafka-0.pem
      listener.name.replication-9091.ssl.keystore.type=PEM
      listener.name.replication-9091.ssl.truststore.location=/etc/ottla-certificates/ca.crt
      listener.name.replication-9091.ssl.truststore.type=PEM
      listener.name.tokens-9093.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required oauth.fail.fast="false" oauth.jwks.endpoint.uri="https://login.example.com/keys" oauth.server.bearer.token.location="/var/run/secrets/kubernetes.io/serviceaccount/token" oauth.valid.issuer.uri="https://login.example.com";
      listener.name.tokens-9093.oauthbearer.sasl.server.callback.handler.class=io.strimzi.kafka.oauth.server.JaasServerOauthValidatorCallbackHandler
      listener.name.tokens-9093.sasl.enabled.mechanisms=OAUTHBEARER
      listener.name.tokens-9093.ssl.allow.san.changes=true
      listener.name.tokens-9093.ssl.keystore.location=/etc/ottla-certificates/services-kafka-0.pem
      listener.name.tokens-9093.ssl.keystore.type=PEM
      listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,TOKENS-9093:SASL_SSL,CONSOLE-9089:SASL_SSL
      listeners=CONTROLPLANE-9090://0.0.0.0:9090,REPLICATION-9091://0.0.0.0:9091,TOKENS-9093://0.0.0.0:9093,CONSOLE-9089://0.0.0.0:9089
      log.dirs=/var/lib/kafka/data/kafka-log0
      metadata.log.dir=/var/lib/kafka/data/kafka-log0
      min.insync.replicas=1
      node.id=0
      offsets.topic.replication.factor=1
      opa.authorizer.url=https://opa.example.com/v1/data/kafka/allow
      ottla.lag.enable=true
      ottla.lag.topic.regex=orders.*
      ottla.log.levels=debug,kafka.authorizer.logger=info
      ottla.metrics.allow.list=kafka_cluster_partition.*,kafka_controller_kafkacontroller.*,kafka_controller_controllerstats_uncleanleaderelectionspersec,kafka_log_log_size,kafka_network_requestmetrics.*,kafka_network_socketserver_networkprocessoravgidlepercent,kafka_server_brokertopicmetrics.*,kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent,kafka_server_kafkaserver_brokerstate,kafka_server_kafkaserver_linux.*,kafka_server_raft.*,kafka_server_replicamanager.*,kafka_server_socket_server.*,kafka_log_logmanager_offlinelogdirectorycount,kafka_log_logcleanermanager_uncleanable_partitions_count
      ottla.reserved.principals=User:CN=services-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi
      ottla.unbound.node.principals=User:CN=services-kafka,O=io.strimzi
      process.roles=broker,controller
      remote.log.storage.system.enable=true
      rsm.config.storage.aws.checksum.check.enabled=false
      rsm.config.storage.backend.class=S3Storage
      rsm.config.storage.s3.bucket.name=records
      share.coordinator.state.topic.min.isr=1
      share.coordinator.state.topic.replication.factor=1
      super.users=User:CN=services-kafka,O=io.strimzi;User:CN=cluster-operator,O=io.strimzi;User:admin
      transaction.state.log.min.isr=1
      transaction.state.log.replication.factor=1

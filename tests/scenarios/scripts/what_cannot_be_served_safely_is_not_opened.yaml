kafka/my-cluster:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    message: 'listener tokens is not opened: brokers refuse spec.kafka.listeners[1].authentication.listenerConfig.unknown: they have no such setting; spec.kafka.authorization.authorizerClass must be one of the built-in classes org.apache.kafka.metadata.authorizer.StandardAuthorizer, org.openpolicyagent.kafka.OpaAuthorizer and io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer (got "com.example.Authorizer"): no listener is opened rather than one without authorization'
    reason: ListenerNotOpened
    status: 'True'
    type: NotReady
  - lastTransitionTime: …
    message: 'listener tokens is not opened: brokers refuse spec.kafka.listeners[1].authentication.listenerConfig.unknown: they have no such setting; spec.kafka.authorization.authorizerClass must be one of the built-in classes org.apache.kafka.metadata.authorizer.StandardAuthorizer, org.openpolicyagent.kafka.OpaAuthorizer and io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer (got "com.example.Authorizer"): no listener is opened rather than one without authorization'
    reason: ListenerNotOpened
    status: 'True'
    type: Stalled
  - lastTransitionTime: …
    message: 'listener tokens is not opened: brokers refuse spec.kafka.listeners[1].authentication.listenerConfig.unknown: they have no such setting; spec.kafka.authorization.authorizerClass must be one of the built-in classes org.apache.kafka.metadata.authorizer.StandardAuthorizer, org.openpolicyagent.kafka.OpaAuthorizer and io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer (got "com.example.Authorizer"): no listener is opened rather than one without authorization'
    reason: ListenerNotOpened
    status: 'False'
    type: Ready
  - lastTransitionTime: …
    message: 'my-cluster-dual-role-0: its configuration has changed (advertised.listeners, listener.security.protocol.map, listeners)'
    reason: ConfigChangeRequiresRestart
    status: 'True'
    type: Restarting
  kafkaMetadataVersion: '4.4'
  kafkaNodePools:
  - name: dual-role
  kafkaVersion: 4.4.0
  listeners: []
  observedGeneration: 3
  operatorLastSuccessfulVersion: 1.1.0
  phase: No open listener
  readyBrokers: 0/1
  registeredNodeIds:
  - 0
kafkanodepool/dual-role:
  clusterId: …
  conditions:
  - lastTransitionTime: …
    message: 'listener tokens is not opened: brokers refuse spec.kafka.listeners[1].authentication.listenerConfig.unknown: they have no such setting; spec.kafka.authorization.authorizerClass must be one of the built-in classes org.apache.kafka.metadata.authorizer.StandardAuthorizer, org.openpolicyagent.kafka.OpaAuthorizer and io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer (got "com.example.Authorizer"): no listener is opened rather than one without authorization'
    reason: ListenerNotOpened
    status: 'True'
    type: NotReady
  - lastTransitionTime: …
    message: 'listener tokens is not opened: brokers refuse spec.kafka.listeners[1].authentication.listenerConfig.unknown: they have no such setting; spec.kafka.authorization.authorizerClass must be one of the built-in classes org.apache.kafka.metadata.authorizer.StandardAuthorizer, org.openpolicyagent.kafka.OpaAuthorizer and io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer (got "com.example.Authorizer"): no listener is opened rather than one without authorization'
    reason: ListenerNotOpened
    status: 'True'
    type: Stalled
  - lastTransitionTime: …
    message: 'listener tokens is not opened: brokers refuse spec.kafka.listeners[1].authentication.listenerConfig.unknown: they have no such setting; spec.kafka.authorization.authorizerClass must be one of the built-in classes org.apache.kafka.metadata.authorizer.StandardAuthorizer, org.openpolicyagent.kafka.OpaAuthorizer and io.strimzi.kafka.oauth.server.authorizer.KeycloakAuthorizer (got "com.example.Authorizer"): no listener is opened rather than one without authorization'
    reason: ListenerNotOpened
    status: 'False'
    type: Ready
  labelSelector: strimzi.io/cluster=my-cluster,strimzi.io/kind=Kafka,strimzi.io/name=my-cluster-kafka,strimzi.io/pool-name=dual-role
  nodeIds:
  - 0
  observedGeneration: 1
  replicas: 1
  roles:
  - controller
  - broker

# Under `expected`: an object, and words that its JSON must contain once the quotes are removed.
listeners:
- name: out
  port: 9100
  type: internal
  tls: true
  networkPolicyPeers: [{podSelector: {matchLabels: {app: shop}}}]
  configuration:
    useServiceDnsDomain: true
    maxConnections: 11
    maxConnectionCreationRate: 12
    advertisedHostTemplate: "{nodePodName}.example.com"
    advertisedPortTemplate: 7000 + {nodeId}
    bootstrap: {alternativeNames: [other.example.com]}
    brokers: [{broker: 1, advertisedHost: one.example.com, advertisedPort: 8001}]
expected:
  ConfigMap a-config: out-9100.max.connections=11 out-9100.max.connection.creation.rate=12 //my-cluster-a-0.example.com:7000 //one.example.com:8001
  NetworkPolicy network-policy-kafka: from:[{podSelector:{matchLabels:{app:shop}}}],ports:[{port:9100
  certificate: other.example.com one.example.com
  status: host:my-cluster-kafka-bootstrap.streams.svc.cluster.local,port:9100 certificates:[-----BEGIN
---
listeners:
- name: out
  port: 9100
  type: nodeport
  tls: true
  configuration:
    preferredNodePortAddressType: InternalIP
    publishNotReadyAddresses: true
    ipFamilyPolicy: PreferDualStack
    ipFamilies: [IPv6, IPv4]
    perBrokerLabelsTemplate: {id: "n{nodeId}"}
    perBrokerAnnotationsTemplate: {pod: "{nodePodName}"}
    bootstrap: {nodePort: 31000, externalIPs: [203.0.113.1], labels: {l: any}, annotations: {a: any}}
    brokers: [{broker: 1, nodePort: 31001, externalIPs: [203.0.113.2], labels: {l: one}, annotations: {a: one}}]
expected:
  Service kafka-out-bootstrap: nodePort:31000 externalIPs:[203.0.113.1] l:any a:any ipFamilyPolicy:PreferDualStack ipFamilies:[IPv6,IPv4]
  Service a-out-1: nodePort:31001 externalIPs:[203.0.113.2] l:one a:one publishNotReadyAddresses:true
  Service a-out-0: id:n0 pod:my-cluster-a-0
  status: 10.0.0.1:31000
---
listeners:
- name: out
  port: 9100
  type: loadbalancer
  tls: true
  configuration:
    class: example.com/lb
    externalTrafficPolicy: Local
    loadBalancerSourceRanges: [10.0.0.0/8]
    finalizers: [example.com/dns]
    allocateLoadBalancerNodePorts: false
    createBootstrapService: false
    brokers: [{broker: 1, loadBalancerIP: 203.0.113.2}]
expected:
  Service a-out-0: loadBalancerClass:example.com/lb externalTrafficPolicy:Local loadBalancerSourceRanges:[10.0.0.0/8]
  Service a-out-1: finalizers:[example.com/dns] allocateLoadBalancerNodePorts:false loadBalancerIP:203.0.113.2
  status: 203.0.113.2:9100
---
listeners:
- name: out
  port: 9100
  type: loadbalancer
  tls: true
  configuration:
    sharedAddressPortTemplate: 9200 + {nodeId}
    bootstrap: {loadBalancerIP: 203.0.113.1}
expected:
  Service kafka-out-bootstrap: loadBalancerIP:203.0.113.1 port:9100 metallb.io/allow-shared-ip:streams.my-cluster.out
  Service a-out-1: loadBalancerIP:203.0.113.1 port:9201 targetPort:9100 metallb.io/allow-shared-ip:streams.my-cluster.out
---
listeners:
- name: out
  port: 9100
  type: tlsroute
  tls: true
  configuration:
    parentRefs: [{group: g, kind: K, name: gate, namespace: edge, port: 443, sectionName: s}]
    hostTemplate: b{nodeId}.example.com
    bootstrap: {host: any.example.com}
    brokers: [{broker: 1, host: one.example.com}]
expected:
  TLSRoute kafka-out-bootstrap: hostnames:[any.example.com] parentRefs:[{group:g,kind:K,name:gate,namespace:edge,port:443,sectionName:s}]
  TLSRoute a-out-0: hostnames:[b0.example.com]
  TLSRoute a-out-1: hostnames:[one.example.com]
---
listeners:
  plain: {networkPolicyPeers: [{ipBlock: {cidr: 10.2.0.0/16}}]}
  tls: {networkPolicyPeers: [{ipBlock: {cidr: 10.3.0.0/16}}]}
  external:
    type: ingress
    class: nginx
    networkPolicyPeers: [{ipBlock: {cidr: 10.4.0.0/16}}]
    configuration:
      bootstrap: {host: any.example.com, address: other.example.com, dnsAnnotations: {a: any}}
      brokers:
      - {broker: 1, host: one.example.com, advertisedHost: told.example.com, advertisedPort: 8443, dnsAnnotations: {a: one}}
      - {broker: 0, host: zero.example.com}
expected:
  NetworkPolicy network-policy-kafka: 10.2.0.0/16}}],ports:[{port:9092 10.3.0.0/16}}],ports:[{port:9093 10.4.0.0/16}}],ports:[{port:9094
  Ingress kafka-bootstrap: host:any.example.com ingressClassName:nginx a:any
  Ingress a-1: host:one.example.com a:one
  ConfigMap a-config: //told.example.com:8443 //zero.example.com:443
  certificate: other.example.com told.example.com
  status: type:plain type:tls type:external
---
listeners:
  external:
    type: nodeport
    tls: false
    configuration: {preferredAddressType: InternalIP}
    overrides:
      bootstrap: {nodePort: 31000, dnsAnnotations: {a: any}}
      brokers: [{broker: 1, nodePort: 31001, advertisedHost: told.example.com, advertisedPort: 8001, dnsAnnotations: {a: one}}]
expected:
  Service kafka-external-bootstrap: nodePort:31000 a:any
  Service a-1: nodePort:31001 a:one
  ConfigMap a-config: //told.example.com:8001 EXTERNAL-9094:PLAINTEXT
  status: 10.0.0.0:31000
---
listeners:
  external:
    type: route
    overrides:
      bootstrap: {host: any.example.com, address: other.example.com}
      brokers: [{broker: 1, host: one.example.com}]
expected:
  Route kafka-bootstrap: host:any.example.com
  Route a-1: host:one.example.com
  certificate: other.example.com
---
listeners:
  external:
    type: loadbalancer
    overrides:
      bootstrap: {loadBalancerIP: 203.0.113.1}
      brokers: [{broker: 1, loadBalancerIP: 203.0.113.2}]
expected:
  Service kafka-external-bootstrap: loadBalancerIP:203.0.113.1
  Service a-1: loadBalancerIP:203.0.113.2

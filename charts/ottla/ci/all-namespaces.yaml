# All namespaces, two replicas, an image by digest, and keys that only Strimzi's chart knows.
watchAnyNamespace: true
replicas: 2
image: {digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
tmpDirSizeLimit: 1Mi
logVolume: co-config-volume
kafkaConnect: {image: {name: kafka, tagPrefix: ""}}
podDisruptionBudget: {enabled: true, maxUnavailable: 0}
metricsNamespaces: [monitoring]
restartKeyPrefixes: [consul.hashicorp.com/, kuma.io/]

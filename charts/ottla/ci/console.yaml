# The console with its own TLS, all logins, masks, and a setting for one cluster.
watchNamespaces: [kafka]
console:
  enabled: true
  login: [password, mtls, oidc]
  publicUrl: https://console.example.com
  tls: {secretName: console-tls, clientCaSecretName: staff-ca}
  allowFrom:
    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress}}
  oidc:
    issuer: https://login.example.com/realms/staff
    clientId: console
    clientSecretName: console-oidc
    caSecretName: staff-ca
    usernameClaim: preferred_username
    claimCheck: "@.email =~ /.*@example\\.com/"
  allowRestarts: true
  masks:
    - {topics: [payments, "payments-*"], fields: [card.number], method: hash}
  config:
    cluster.kafka_production.read.only: true

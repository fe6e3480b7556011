apiVersion: v2
name: ottla
description: An operator that runs Kafka clusters described by Strimzi's custom resources, on brokers written in Rust
type: application
version: 1.1.0
appVersion: "1.1.0"
kubeVersion: ">=1.30.0-0"
keywords: [kafka, strimzi, operator, messaging, streaming]

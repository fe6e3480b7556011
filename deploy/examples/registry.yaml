# A schema registry for any of the example clusters, and the schema of my-topic's values.
apiVersion: ottla.io/v1alpha1
kind: SchemaRegistry
metadata:
  name: schemas
  labels:
    strimzi.io/cluster: my-cluster
spec:
  replicas: 1
---
apiVersion: ottla.io/v1alpha1
kind: Schema
metadata:
  name: my-topic-value
spec:
  registry: schemas
  schema: |
    {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}

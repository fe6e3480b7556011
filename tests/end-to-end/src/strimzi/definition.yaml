apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: strimzipodsets.core.strimzi.io}
spec:
  group: core.strimzi.io
  scope: Namespaced
  names: {kind: StrimziPodSet, plural: strimzipodsets, singular: strimzipodset}
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}

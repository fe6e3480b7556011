apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: strimzipodsets.core.strimzi.io}
spec:
  group: core.strimzi.io
  scope: Namespaced
  names: {kind: StrimziPodSet, plural: strimzipodsets, singular: strimzipodset}
  versions:
    # Strimzi before 0.49 serves no other version, so the operator has to fall back to this one.
    - name: v1beta2
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}

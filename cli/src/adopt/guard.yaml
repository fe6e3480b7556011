# Refuses the two changes of definitions that make resources lose fields beside Strimzi before 1.0. Ottla's definitions are
# recognized by the default of their status.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: ottla-beside-strimzi
spec:
  # A fault in this policy must not block the definitions of other projects.
  failurePolicy: Ignore
  matchConstraints:
    resourceRules:
      - apiGroups: [apiextensions.k8s.io]
        apiVersions: [v1]
        resources: [customresourcedefinitions]
        operations: [UPDATE]
  matchConditions:
    - name: shared
      expression: oldObject.spec.group == 'kafka.strimzi.io'
  variables:
    - name: before
      expression: oldObject.spec.versions.filter(v, v.storage)[0]
    - name: after
      expression: object.spec.versions.filter(v, v.storage)[0]
    - name: wasOttlas
      expression: variables.before.schema.openAPIV3Schema.?properties.?status.?default.hasValue()
    - name: isOttlas
      expression: variables.after.schema.openAPIV3Schema.?properties.?status.?default.hasValue()
  validations:
    - expression: >-
        !(variables.before.name == 'v1beta2' && variables.isOttlas && variables.after.name == 'v1')
      message: >-
        beside Strimzi before 1.0, the stored version must stay v1beta2 (got v1). Apply the output of
        `ottla adopt --definitions` instead, and give Helm --skip-crds. If Strimzi is gone for good, follow
        "Cleaning up after Strimzi" in Ottla's docs/migrate/from-strimzi.md
    - expression: >-
        !(variables.wasOttlas && !variables.isOttlas && variables.after.name == 'v1beta2')
      message: >-
        the definition must stay Ottla's, because Ottla's operator would drop fields of resources under that of Strimzi
        before 1.0. To go back, follow "Restoring Strimzi's definitions" in Ottla's docs/migrate/from-strimzi.md
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: ottla-beside-strimzi
spec:
  policyName: ottla-beside-strimzi
  validationActions: [Deny]

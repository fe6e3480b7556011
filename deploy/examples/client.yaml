# A pod with the command line tools of Apache Kafka: see docs/start/clients.md.
apiVersion: v1
kind: Pod
metadata:
  name: kafka-client
spec:
  containers:
    - name: client
      image: apache/kafka:4.1.0
      command: [sleep, infinity]
      env:
        # The tools write a log.
        - name: LOG_DIR
          value: /tmp
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop: [ALL]
  securityContext:
    runAsNonRoot: true
    runAsUser: 1000
    seccompProfile:
      type: RuntimeDefault
  terminationGracePeriodSeconds: 1

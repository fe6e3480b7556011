# The second database. It starts empty, and the sink creates its tables.
apiVersion: v1
kind: Service
metadata:
  name: copy
spec:
  selector:
    app: copy
  ports:
    - port: 5432
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: copy
spec:
  serviceName: copy
  selector:
    matchLabels:
      app: copy
  template:
    metadata:
      labels:
        app: copy
    spec:
      containers:
        - name: postgres
          image: postgres:15
          env:
            - name: POSTGRES_DB
              value: copy
            - name: POSTGRES_PASSWORD
              valueFrom:
                secretKeyRef:
                  name: databases
                  key: password
            - name: PGDATA
              value: /var/lib/postgresql/data/pgdata
          readinessProbe:
            exec:
              command: [pg_isready, --host=127.0.0.1]
            periodSeconds: 2
          volumeMounts:
            - name: data
              mountPath: /var/lib/postgresql/data
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        fsGroup: 999
        seccompProfile:
          type: RuntimeDefault
  # The data goes with the example, as the brokers' does.
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Delete
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 1Gi

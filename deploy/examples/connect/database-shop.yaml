# The source database, with two tables and their first rows.
apiVersion: v1
kind: ConfigMap
metadata:
  name: shop-schema
data:
  schema.sql: |
    create table customers (id integer primary key, name text not null, balance numeric(12, 2) not null);
    create table orders (
      id bigserial primary key,
      customer integer not null,
      amount numeric(12, 2) not null,
      is_paid boolean not null,
      placed timestamptz not null
    );
    insert into customers select id, 'Customer ' || id, 0 from generate_series(1, 100) id;
    insert into orders (customer, amount, is_paid, placed) select id, 9.99, true, now() from customers;
---
apiVersion: v1
kind: Service
metadata:
  name: shop
spec:
  selector:
    app: shop
  ports:
    - port: 5432
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: shop
spec:
  serviceName: shop
  selector:
    matchLabels:
      app: shop
  template:
    metadata:
      labels:
        app: shop
    spec:
      containers:
        - name: postgres
          image: postgres:15
          # Debezium reads the write-ahead log.
          args: [postgres, -c, wal_level=logical]
          env:
            - name: POSTGRES_DB
              value: shop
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
            - name: schema
              mountPath: /docker-entrypoint-initdb.d
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
      volumes:
        - name: schema
          configMap:
            name: shop-schema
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

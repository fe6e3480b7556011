# Does what deploy/examples/connect expects of the official image: on an empty volume, it creates POSTGRES_DB, sets
# POSTGRES_PASSWORD, and runs the SQL files of /docker-entrypoint-initdb.d.
set -eu
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    echo "$POSTGRES_PASSWORD" > /tmp/password
    initdb --pwfile /tmp/password --auth-local trust --no-sync
    echo "host all all all scram-sha-256" >> "$PGDATA/pg_hba.conf"
    echo "listen_addresses = '*'" >> "$PGDATA/postgresql.conf"
    pg_ctl start --options "-c listen_addresses=''"
    psql --command "create database \"$POSTGRES_DB\""
    for file in /docker-entrypoint-initdb.d/*.sql; do
        [ ! -f "$file" ] || psql --dbname "$POSTGRES_DB" --set ON_ERROR_STOP=1 --file "$file"
    done
    pg_ctl stop
fi
# Kubernetes opens a volume to the pod's group, which PostgreSQL refuses.
chmod 00700 "$PGDATA"
exec "$@"

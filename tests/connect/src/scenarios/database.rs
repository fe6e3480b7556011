//! The database loop: Debezium streams the changes of one PostgreSQL database into topics, and its JDBC sink applies them to another.
//! Meanwhile a worker and a broker are killed, and the database server crashes. The tables must end identical.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use ottla_harness::java::Jars;
use ottla_harness::process::Process;
use serde_json::{Value, json};

use crate::postgres::{Postgres, USER};
use crate::workers::{Setup, Stop};
use crate::{Broker, Runtime, Testbed, Workers, until};

const TABLES: [&str; 2] = ["customers", "orders"];

/// The first rows reach the copy through Debezium's snapshot.
const SCHEMA: &str = "
    create table customers (id integer primary key, name text not null, balance numeric(12, 2), seen timestamptz, note text);
    create table orders (id bigserial primary key, customer integer not null, amount numeric(12, 2) not null, is_paid boolean not null);
    insert into customers select id, 'Zoë ' || id, id * 1.25, now(), null from generate_series(1, 100) id;
    insert into orders (customer, amount, is_paid) select id, 9.99, true from customers;";

/// One transaction for `pgbench`. Most orders never change, so a later change cannot hide a lost one.
const TRANSACTION: &str = r"\set customer random(1, 200)
\set cents random(1, 99999)
begin;
insert into customers values (:customer, 'New ' || :cents, 0, now(), null) on conflict (id)
  do update set balance = customers.balance + :cents / 100.0, seen = now(), note = nullif(:cents % 3, 0);
insert into orders (customer, amount, is_paid) values (:customer, :cents / 100.0, false);
update orders set is_paid = true where id = currval('orders_id_seq') - 10 and :cents % 4 = 0;
delete from customers where id = :cents % 2000;
delete from orders where id = currval('orders_id_seq') - 20 and :cents % 10 = 1;
\if :cents % 20 = 0
rollback;
\else
commit;
\endif
";

/// The databases, the workers between them, and the program that writes.
struct Pipeline {
    writer: Option<Process>,
    postgres: Postgres,
    workers: Workers,
    /// How often failed connectors were restarted.
    repairs: usize,
}

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    // The run with Apache Kafka only validates the scenario, and comes before ours.
    let minutes = testbed.size.pick(0, if testbed.broker == Broker::Apache { 2 } else { 10 });
    let quarter = Duration::from_secs(60 * minutes) / 4;
    let name = testbed.name("shop");
    let script = testbed.file(&format!("{name}.sql"));
    std::fs::write(&script, TRANSACTION)?;
    let mut pipeline = Pipeline::start(testbed, &name)?;
    let began = Instant::now();
    pipeline.write(&script)?;
    pipeline.get_on(quarter)?;

    pipeline.workers.restart(pipeline.workers.owner("source", 0)?, Stop::Kill)?;
    pipeline.get_on(quarter).context("after a worker was killed")?;

    let killed = testbed.target.kill_leader(&format!("{name}.public.orders"), 0)?;
    pipeline.get_on(Duration::ZERO).context("after a broker was killed")?;
    testbed.target.restart(killed)?;
    pipeline.get_on(quarter)?;

    pipeline.postgres.restart()?;
    pipeline.write(&script)?;
    pipeline.get_on(quarter).context("after the database was restarted")?;

    pipeline.writer = None;
    let seconds = began.elapsed().as_secs();
    let rows = until("the tables are identical", || pipeline.compare())?;
    Ok(format!(
        "identical tables of {rows} rows after {seconds} s of writes and 3 faults, {} repairs",
        pipeline.repairs
    ))
}

impl Pipeline {
    fn start(testbed: &mut Testbed, name: &str) -> Result<Pipeline> {
        let postgres = Postgres::start(&testbed.file(&format!("{name}-postgres.log")))?;
        postgres.query("postgres", "create database shop")?;
        postgres.query("postgres", "create database copy")?;
        postgres.query("shop", SCHEMA)?;
        let properties =
            ["key", "value"].map(|part| format!("{part}.converter=org.apache.kafka.connect.json.JsonConverter"));
        let setup = Setup::new(Runtime::Java, testbed.size.pick(1, 2));
        let workers =
            testbed.start_workers(&Setup { plugins: vec![Jars::Debezium], properties: properties.into(), ..setup })?;
        workers.rest(0).create("source", &source(name, postgres.port), 1)?;
        workers.rest(0).create("sink", &sink(name, postgres.port), 1)?;
        let mut pipeline = Pipeline { writer: None, postgres, workers, repairs: 0 };
        until("the snapshot is copied", || pipeline.compare())?;
        Ok(pipeline)
    }

    /// Starts 20 transactions per second. They end when the connection breaks.
    fn write(&mut self, script: &Path) -> Result<()> {
        let mut pgbench = self.postgres.client("pgbench", "shop");
        pgbench.args(["--no-vacuum", "--rate=20", "--time=7200", "--file"]).arg(script);
        self.writer = Some(Process::start("pgbench", &mut pgbench, &script.with_extension("log"))?);
        Ok(())
    }

    /// Waits for `duration`, and until the copy has orders that are written after this call.
    fn get_on(&mut self, duration: Duration) -> Result<()> {
        let end = Instant::now() + duration;
        let wanted = self.last_order("shop")? + 20;
        until("new orders are copied", || {
            self.repair()?;
            let copied = self.last_order("copy")?;
            ensure!(wanted <= copied, "the copy ends at order {copied} instead of {wanted}");
            Ok(())
        })?;
        while Instant::now() < end {
            std::thread::sleep(Duration::from_secs(1));
            self.repair()?;
        }
        let writer = self.writer.as_mut().context("nothing writes")?;
        ensure!(writer.ended()?.is_none(), "pgbench has ended: {}", writer.last_lines());
        Ok(())
    }

    /// Returns the number of rows, which must be the same in both databases.
    fn compare(&mut self) -> Result<usize> {
        self.repair()?;
        let mut count = 0;
        for table in TABLES {
            let rows = |database| self.postgres.query(database, &format!("select * from {table} order by id"));
            let (original, copy) = (rows("shop")?, rows("copy")?);
            let difference = original.lines().zip(copy.lines()).find(|(original, copy)| original != copy);
            let counts = [&original, &copy].map(|rows| rows.lines().count());
            ensure!(original == copy, "{table} has {counts:?} rows, and the first difference is {difference:?}");
            count += counts[0];
        }
        Ok(count)
    }

    fn repair(&mut self) -> Result<()> {
        self.repairs += self.workers.rest(0).restart_failed()?;
        Ok(())
    }

    fn last_order(&self, database: &str) -> Result<i64> {
        Ok(self.postgres.query(database, "select max(id) from orders")?.trim().parse()?)
    }
}

fn source(prefix: &str, port: u16) -> Value {
    json!({
        "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "database.hostname": "127.0.0.1",
        "database.port": port.to_string(),
        "database.user": USER,
        "database.password": "unused",
        "database.dbname": "shop",
        "plugin.name": "pgoutput",
        "topic.prefix": prefix,
        "topic.creation.default.partitions": "3",
        "topic.creation.default.replication.factor": "-1",
        "retriable.restart.connector.wait.ms": "1000",
    })
}

fn sink(prefix: &str, port: u16) -> Value {
    json!({
        "connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
        "connection.url": format!("jdbc:postgresql://127.0.0.1:{port}/copy"),
        "connection.username": USER,
        "connection.password": "unused",
        "topics.regex": format!(r"{prefix}\.public\..*"),
        "insert.mode": "upsert",
        "primary.key.mode": "record_key",
        "delete.enabled": "true",
        "schema.evolution": "basic",
        "transforms": "table",
        "transforms.table.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.table.regex": r".*\.([^.]+)",
        "transforms.table.replacement": "$1",
    })
}

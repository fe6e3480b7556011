//! The Iceberg sink writes a topic into a table of local Parquet files. Its tasks coordinate their commits through transactions on a
//! control topic. Iceberg's own reader must find every record once.

use std::path::Path;

use anyhow::{Result, ensure};
use ottla_client::NewRecord;
use ottla_harness::java::{self, Jars};
use ottla_test_clients::place::said;
use ottla_vocabulary::Offset;
use serde_json::{Value, json};

use crate::workers::Setup;
use crate::{Runtime, Testbed, until};

/// The number of records in each of the two batches.
const BATCH: i32 = 500;

pub(super) fn run(testbed: &mut Testbed) -> Result<String> {
    let name = testbed.name("iceberg");
    let warehouse = testbed.file(&name);
    testbed.target.create(&name, 2, &[])?;
    testbed.target.create(&format!("{name}-control"), 1, &[])?;
    let workers = testbed.start_workers(&Setup { plugins: vec![Jars::Iceberg], ..Setup::new(Runtime::Java, 1) })?;
    workers.rest(0).create(&name, &sink(&name, &warehouse), 2)?;

    let reader = Path::new(env!("CARGO_MANIFEST_DIR")).join("java/IcebergReader.java");
    let mut reader = java::compiled(Jars::Iceberg, &[reader], "IcebergReader")?;
    reader.arg(warehouse.join("shop/events"));
    for end in [BATCH, 2 * BATCH] {
        let value = |id| json!({"id": id, "name": format!("event {id}")}).to_string().into_bytes();
        let record = |id| NewRecord { value: Some(value(id)), partition: Some(id % 2), ..Default::default() };
        testbed.target.write(&name, &(end - BATCH..end).map(record).collect::<Vec<_>>())?;
        until("the sink commits its offsets", || {
            let group = format!("connect-{name}");
            let offsets =
                testbed.target.admin("offsets are listed", async |admin| admin.group_offsets(&group).await)?;
            ensure!(offsets.values().eq(&[Offset((end / 2).into()); 2]), "they are {offsets:?}");
            Ok(())
        })?;
        let expected: String = (0..end).map(|id| format!("{id} event {id}\n")).collect();
        until("the table has every record once", || {
            let rows = said(&mut reader)?;
            ensure!(rows == expected, "it has {} rows instead of {end}", rows.lines().count());
            Ok(())
        })?;
    }
    Ok(format!("the table has each of {} records once", 2 * BATCH))
}

fn sink(topic: &str, warehouse: &Path) -> Value {
    json!({
        "connector.class": "org.apache.iceberg.connect.IcebergSinkConnector",
        "tasks.max": "2",
        "topics": topic,
        "value.converter": "org.apache.kafka.connect.json.JsonConverter",
        "value.converter.schemas.enable": "false",
        "iceberg.catalog.type": "hadoop",
        "iceberg.catalog.warehouse": warehouse,
        "iceberg.tables": "shop.events",
        "iceberg.tables.auto-create-enabled": "true",
        "iceberg.control.topic": format!("{topic}-control"),
        "iceberg.control.commit.interval-ms": "3000",
        "iceberg.control.commit.timeout-ms": "5000",
        // Otherwise a task that joins late misses the request to commit, and the coordinator the task's answer.
        "iceberg.kafka.auto.offset.reset": "earliest",
    })
}

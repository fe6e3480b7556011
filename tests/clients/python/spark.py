"""Spark Structured Streaming behind the command copy; SPARK_JARS names the folder with its Kafka connector.

Spark's Kafka sink has no transactions: it writes with an idempotent producer, and repeats a batch only if a task fails. So the process
must not be restarted. Spark keeps its offsets in its checkpoint, and not in a group.
"""

import glob
import os
import sys
import tempfile

from pyspark.sql import SparkSession

_, bootstrap, source, to, _, _, size = sys.argv[1:]
spark = (SparkSession.builder.master("local[1]")
         .config("spark.jars", ",".join(glob.glob(os.environ["SPARK_JARS"] + ".jar")))
         .config("spark.driver.host", "127.0.0.1")
         .config("spark.ui.enabled", False)
         .getOrCreate())
read = (spark.readStream.format("kafka")
        .options(subscribe=source, startingOffsets="earliest", maxOffsetsPerTrigger=size)
        .option("kafka.bootstrap.servers", bootstrap)
        .option("kafka.isolation.level", "read_committed")
        .load())
(read.select("key", "value", "partition").writeStream.format("kafka")
 .options(topic=to, checkpointLocation=tempfile.mkdtemp())
 .option("kafka.bootstrap.servers", bootstrap)
 .option("kafka.enable.idempotence", True)
 .start()
 .awaitTermination())

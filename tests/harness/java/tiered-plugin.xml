<?xml version="1.0" encoding="UTF-8"?>
<!-- Apache Kafka with Aiven's plug-in for tiered storage, and its backend for a directory. The plug-in does not run on Kafka 4.4. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.tests</groupId>
  <artifactId>tiered-plugin</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>4.3.1</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>4.3.1</version></dependency>
    <dependency><groupId>io.aiven</groupId><artifactId>tiered-storage-for-apache-kafka-core</artifactId><version>1.0.0</version></dependency>
    <dependency><groupId>io.aiven</groupId><artifactId>tiered-storage-for-apache-kafka-storage-filesystem</artifactId><version>1.0.0</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>

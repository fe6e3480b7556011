<?xml version="1.0" encoding="UTF-8"?>
<!--
  The Java distribution that runs Kafka Connect workers. `ottla-connect` embeds this file, and `ottla-connect install`
  runs its phase "package", which fills the directory ${home}:

    libs/      the worker's class path
    plugins/   the default plugin.path
    agents/    the JMX exporter
    maven/     Apache Maven, for plugins with artifacts of type maven
    jars.txt   the coordinates of everything in libs/
-->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla</groupId>
  <artifactId>connect</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <properties>
    <!-- Not 4.4.0: it moved AppInfoParser, which MirrorMaker 4.3 and many other plugins call for their version. -->
    <kafka.version>4.3.2</kafka.version>
    <!-- The newest published version of the file connectors and of the REST extension. -->
    <file.version>4.3.1</file.version>
    <jmx-exporter.version>1.0.1</jmx-exporter.version>
    <apache-maven.version>3.9.16</apache-maven.version>
    <log4j.version>2.26.1</log4j.version>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>com.fasterxml.jackson</groupId><artifactId>jackson-bom</artifactId><version>2.21.7</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-bom</artifactId><version>1.63.0</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>${kafka.version}</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>1.7.36</version></dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-runtime</artifactId><version>${kafka.version}</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-basic-auth-extension</artifactId><version>${file.version}</version></dependency>
    <!-- On the class path, as in Apache's distribution, because users' replication policies and filters link against it. -->
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId><version>${kafka.version}</version></dependency>

    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-core</artifactId><version>${log4j.version}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j-impl</artifactId><version>${log4j.version}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-1.2-api</artifactId><version>${log4j.version}</version></dependency>
    <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-layout-template-json</artifactId><version>${log4j.version}</version></dependency>

    <!-- Classes that manifests written for Strimzi name: config providers, the metrics reporter, the OAuth login. -->
    <dependency><groupId>io.strimzi</groupId><artifactId>kafka-kubernetes-config-provider</artifactId><version>1.2.2</version></dependency>
    <dependency><groupId>io.strimzi</groupId><artifactId>client-metrics-reporter</artifactId><version>0.4.0</version></dependency>
    <dependency><groupId>io.strimzi</groupId><artifactId>kafka-oauth-client</artifactId><version>0.18.1</version></dependency>

    <!-- Tracing. Strimzi uses this version of the interceptors, so spans keep their names and attributes. -->
    <dependency><groupId>io.opentelemetry.instrumentation</groupId><artifactId>opentelemetry-kafka-clients-2.6</artifactId><version>1.32.0-alpha</version></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-sdk-extension-autoconfigure</artifactId></dependency>
    <dependency><groupId>io.opentelemetry</groupId><artifactId>opentelemetry-exporter-otlp</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.6.1</version>
        <executions>
          <execution>
            <id>libs</id>
            <phase>package</phase>
            <goals><goal>copy-dependencies</goal><goal>list</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputDirectory>${home}/libs</outputDirectory>
              <outputFile>${home}/jars.txt</outputFile>
              <sort>true</sort>
            </configuration>
          </execution>
          <execution>
            <id>plugins-and-agents</id>
            <phase>package</phase>
            <goals><goal>copy</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>org.apache.kafka</groupId><artifactId>connect-file</artifactId><version>${file.version}</version>
                  <outputDirectory>${home}/plugins/connect-file</outputDirectory>
                </artifactItem>
                <artifactItem>
                  <groupId>io.prometheus.jmx</groupId><artifactId>jmx_prometheus_javaagent</artifactId><version>${jmx-exporter.version}</version>
                  <outputDirectory>${home}/agents</outputDirectory>
                </artifactItem>
              </artifactItems>
            </configuration>
          </execution>
          <execution>
            <id>maven</id>
            <phase>package</phase>
            <goals><goal>unpack</goal></goals>
            <configuration>
              <artifactItems>
                <artifactItem>
                  <groupId>org.apache.maven</groupId><artifactId>apache-maven</artifactId><version>${apache-maven.version}</version>
                  <classifier>bin</classifier><type>tar.gz</type>
                  <outputDirectory>${home}/maven</outputDirectory>
                  <fileMappers>
                    <fileMapper implementation="org.codehaus.plexus.components.io.filemappers.RegExpFileMapper">
                      <pattern>^apache-maven-[^/]+/</pattern>
                      <replacement>./</replacement>
                    </fileMapper>
                  </fileMappers>
                </artifactItem>
              </artifactItems>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>

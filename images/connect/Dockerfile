# Apache's Kafka Connect worker, with the paths and the user of Strimzi's image. Built from a directory that holds the
# binary and the root file system (see images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-connect" \
      org.opencontainers.image.description="Apache Kafka Connect and MirrorMaker 2 on a JVM"
COPY root/ /
COPY ottla-connect sbom.cdx.json THIRD-PARTY-LICENSES /
ENV JAVA_HOME=/opt/java KAFKA_HOME=/opt/kafka LANG=C.UTF-8 PATH=/opt/java/bin:/usr/local/bin:/usr/bin
# The class archive is valid only for a worker that starts in this directory.
WORKDIR /opt/kafka
USER 1001:0
# The REST API; metrics.
EXPOSE 8083 9404
# Not an entry point, so that a pod's args can name another program, as with Strimzi's image.
CMD ["/opt/kafka/kafka_connect_run.sh"]

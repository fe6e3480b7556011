# A broker for compose files and Testcontainers, with the paths and the user of Apache's and Confluent's images. Built
# from a directory that holds the binaries and the root file system (see images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-kafka" \
      org.opencontainers.image.description="A Kafka-compatible broker that runs from the variables of Kafka's images"
COPY root/ /
COPY ottla-broker ottla /usr/bin/
COPY sbom.cdx.json THIRD-PARTY-LICENSES /
ENV LANG=C.UTF-8 PATH=/usr/bin:/usr/sbin
WORKDIR /opt/kafka
USER 1000:1000
VOLUME /var/lib/kafka/data
EXPOSE 9092
# Not an entry point, so that a service's command can be a script.
CMD ["/etc/kafka/docker/run"]

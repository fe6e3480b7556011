# The broker: one static binary, nothing else. Built from a directory that holds the binary (see images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-broker" \
      org.opencontainers.image.description="A Kafka-compatible broker" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY ottla-broker sbom.cdx.json /
# A numeric non-root user: there is no /etc/passwd, and runAsNonRoot can only check a number.
USER 65532:65532
# Clients; health and metrics.
EXPOSE 9092 9404
ENTRYPOINT ["/ottla-broker"]

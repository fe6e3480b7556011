# The operator: one static binary, nothing else. Built from a directory that holds the binary (see images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-operator" \
      org.opencontainers.image.description="An operator for Kafka clusters in Strimzi's custom resources" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY ottla-operator sbom.cdx.json /
# A numeric non-root user: there is no /etc/passwd, and runAsNonRoot can only check a number.
USER 65532:65532
# Health and metrics.
EXPOSE 8080
ENTRYPOINT ["/ottla-operator"]

# The native mirror: one static binary, nothing else. Built from a directory that holds the binary (see images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-mirror" \
      org.opencontainers.image.description="MirrorMaker 2 without Java, with exact offset translation" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY ottla-connect sbom.cdx.json /
# Limits the number of malloc arenas, which otherwise grows with the node's cores.
ENV MALLOC_ARENA_MAX=2
# A numeric non-root user: there is no /etc/passwd, and runAsNonRoot can only check a number.
USER 65532:65532
# The REST API; metrics.
EXPOSE 8083 9404
ENTRYPOINT ["/ottla-connect"]

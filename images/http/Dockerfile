# The HTTP bridge and the schema registry: two static binaries, nothing else. Built from a directory that holds them (see
# images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-http" \
      org.opencontainers.image.description="The HTTP bridge and the schema registry" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY ottla-bridge ottla-registry sbom.cdx.json /
# Limits the number of malloc arenas, which otherwise grows with the node's cores.
ENV MALLOC_ARENA_MAX=2
# A numeric non-root user: there is no /etc/passwd, and runAsNonRoot can only check a number.
USER 65532:65532
# The bridge's API; its management port, or the registry's API; the registry's management port.
EXPOSE 8080 8081 8082
# Name the program to run: /ottla-bridge or /ottla-registry.
CMD ["/ottla-bridge", "--help"]

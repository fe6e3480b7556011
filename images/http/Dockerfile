# The HTTP bridge, the schema registry and the web console: three static binaries, nothing else. Built from a directory that
# holds them (see images/README.md).
FROM scratch
LABEL org.opencontainers.image.title="ottla-http" \
      org.opencontainers.image.description="The HTTP bridge, the schema registry and the web console" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY ottla-bridge ottla-registry ottla-console sbom.cdx.json /
# Limits the number of malloc arenas, which otherwise grows with the node's cores.
ENV MALLOC_ARENA_MAX=2
# A numeric non-root user: there is no /etc/passwd, and runAsNonRoot can only check a number.
USER 65532:65532
# The bridge's API or the console; their management port, or the registry's API; the registry's management port.
EXPOSE 8080 8081 8082
# Name the program to run: /ottla-bridge, /ottla-registry or /ottla-console.
CMD ["/ottla-bridge", "--help"]

# Compiles the static binaries with Docker alone, without a Rust toolchain, and produces the same build contexts
# as `cargo xtask images --prepare`. See images/README.md.
FROM rust:1.95-bookworm AS compile
WORKDIR /ottla
COPY . .
RUN cargo xtask images --prepare

FROM scratch
COPY --from=compile /ottla/target/images/ /

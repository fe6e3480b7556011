# Builds, signs and publishes the release of a tag. docs/internals/releasing.md lists the variable and the secrets.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

env:
  # The checkout belongs to the runner's user, and the container runs as root.
  GIT_CONFIG_COUNT: "1"
  GIT_CONFIG_KEY_0: safe.directory
  GIT_CONFIG_VALUE_0: "*"

jobs:
  build:
    runs-on: ubuntu-24.04
    # The images connect and kafka are made of Debian's packages. Debian 12 lacks Java 21.
    container:
      image: rust:1.95-trixie
      # buildah creates mount namespaces to unpack layers.
      options: --privileged
    environment: release
    timeout-minutes: 240
    env:
      OTTLA_REGISTRY: ${{ vars.OTTLA_REGISTRY }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The long runs are checked against the history.
          fetch-depth: 0
      # Go compiles Helm, cosign and ORAS.
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      # Build scripts and Maven's plugins run without the key in their environment. The second call only packs and signs.
      - run: cargo xtask dist --tag "$GITHUB_REF_NAME"
      - run: cargo xtask dist --tag "$GITHUB_REF_NAME" --key env://COSIGN_PRIVATE_KEY
        env:
          COSIGN_PRIVATE_KEY: ${{ secrets.COSIGN_PRIVATE_KEY }}
          COSIGN_PASSWORD: ${{ secrets.COSIGN_PASSWORD }}
      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: target/dist
          compression-level: 0

  # A job of its own, so that it can be repeated with the same files.
  publish:
    needs: build
    runs-on: ubuntu-24.04
    container: rust:1.95-trixie
    environment: release
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The long runs are checked against the history.
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - uses: actions/download-artifact@v5
        with:
          name: dist
          path: target/dist
      - run: cargo xtask release "$OTTLA_REGISTRY"
        env:
          OTTLA_REGISTRY: ${{ vars.OTTLA_REGISTRY }}
          OTTLA_REGISTRY_USERNAME: ${{ secrets.OTTLA_REGISTRY_USERNAME }}
          OTTLA_REGISTRY_PASSWORD: ${{ secrets.OTTLA_REGISTRY_PASSWORD }}

  # Installs the release as a stranger would, without a login.
  install:
    needs: publish
    runs-on: ubuntu-24.04
    environment: release
    timeout-minutes: 20
    steps:
      - uses: actions/download-artifact@v5
        with:
          name: dist
      - if: vars.OTTLA_REGISTRY_IS_PRIVATE != 'true'
        run: |
          sh install.sh --to bin "oci://$OTTLA_REGISTRY"
          bin/ottla --version
          helm show chart "oci://$OTTLA_REGISTRY/ottla" --version "${GITHUB_REF_NAME#v}"
          for image in broker operator connect mirror http kafka bundle; do
            docker pull "$OTTLA_REGISTRY/$image:${GITHUB_REF_NAME#v}"
          done
        env:
          OTTLA_REGISTRY: ${{ vars.OTTLA_REGISTRY }}

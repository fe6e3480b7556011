# Runs the tests for each pull request. Each night, runs the full tier and the stale long runs (docs/internals/runs.md).
name: tests

on:
  pull_request:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: tests-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    # The container is privileged, so the runner must be a disposable machine.
    runs-on: ubuntu-24.04
    # The tests install Debian's packages and start Kubernetes, as root.
    container:
      image: rust:1.95-bookworm
      # The kubelets enable controllers in the root cgroup, which fails in a cgroup namespace whose root has processes.
      # The init process reaps the servers that outlive their parents. Chromium and PostgreSQL need shared memory.
      options: --privileged --cgroupns=host --init --shm-size=2g --ulimit nofile=1048576
      volumes:
        # containerd and buildah cannot put overlays on the container's own overlay.
        - /mnt/ottla/cache:/var/cache/ottla
        - /mnt/ottla/containers:/var/lib/containers
        - /mnt/ottla/tmp:/tmp
        # Loop devices appear after the container has started.
        - /dev:/dev
        - /lib/modules:/lib/modules:ro
    timeout-minutes: ${{ github.event_name == 'pull_request' && 120 || 360 }}
    env:
      CI: "true"
      OTTLA_CACHE: /var/cache/ottla
      CARGO_TARGET_DIR: /var/cache/ottla/target
      CARGO_INCREMENTAL: "0"
      CARGO_PROFILE_DEV_DEBUG: "false"
    steps:
      - name: Prepare the container
        run: |
          chmod 1777 /tmp
          # The checkout belongs to the runner's user.
          git config --system safe.directory '*'
          rustup component add clippy rustfmt
          apt-get update
          apt-get install --yes --no-install-recommends kmod procps
          # Services must see the packets between pods on one bridge.
          modprobe br_netfilter
          sysctl --write net.ipv6.conf.all.disable_ipv6=0 fs.inotify.max_user_instances=1024
          mount --make-rshared /
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # Long runs are judged by their commits, and upgrades build earlier ones.
          fetch-depth: 0
      # Debian's Go and Node are too old.
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v6
        with:
          node-version: 20
      # With micromamba, Kubernetes and most tools are downloaded instead of compiled.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none

      - if: github.event_name == 'pull_request'
        run: .ci/run

      - if: github.event_name != 'pull_request'
        run: cargo xtask lint
      - if: ${{ !cancelled() && github.event_name != 'pull_request' }}
        id: full
        run: cargo xtask test --full
        timeout-minutes: 135
      - if: ${{ !cancelled() && steps.full.outcome != 'skipped' }}
        run: cargo xtask long --stale --minutes 180
        timeout-minutes: 210
      - if: ${{ !cancelled() && steps.full.outcome != 'skipped' }}
        run: install -D docs/internals/runs.md "$CARGO_TARGET_DIR/long/runs.md" --mode 644
      - if: ${{ !cancelled() && steps.full.outcome != 'skipped' }}
        uses: actions/upload-artifact@v4
        with:
          name: long-runs
          path: ${{ env.CARGO_TARGET_DIR }}/long
      - if: ${{ failure() && steps.full.outcome != 'skipped' }}
        uses: actions/upload-artifact@v4
        with:
          name: fuzz-inputs
          path: fuzz/artifacts
          if-no-files-found: ignore

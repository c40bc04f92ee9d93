# Every night: new seeds for every nemesis, one page for all, and a planted bug that must be found.
name: nightly
on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:
    inputs:
      runs:
        description: Seeds of each cell
        type: string
        default: "20"
      time_limit:
        description: Load of each run, as 60s
        type: string
        default: 60s
      cluster:
        description: Where nodes live
        type: choice
        options: [docker, process]
        default: docker

permissions:
  contents: read

# A new night does not cancel the previous one.
concurrency:
  group: nightly-${{ github.ref }}
  cancel-in-progress: false

env:
  # The variable TRIBUNAL_CLUSTER of the repository chooses for scheduled nights.
  CLUSTER: ${{ inputs.cluster || vars.TRIBUNAL_CLUSTER || 'docker' }}
  RUNS: ${{ inputs.runs || '20' }}
  TIME_LIMIT: ${{ inputs.time_limit || '60s' }}
  NIGHT: ${{ github.run_number }}

jobs:
  cell:
    name: ${{ matrix.workload }} × ${{ matrix.nemesis }}
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - { shard: 0, workload: register, nemesis: "partition,kill" }
          - { shard: 1, workload: register, nemesis: isolate-leader }
          - { shard: 2, workload: register, nemesis: "pause,clock" }
          - { shard: 3, workload: register, nemesis: power-majority }
          - { shard: 4, workload: register, nemesis: restart-storm }
          - { shard: 5, workload: kv-append, nemesis: "partition,kill,pause" }
          - { shard: 6, workload: kv-append, nemesis: lose-reply }
          - { shard: 7, workload: register, nemesis: "partition,packet" }
          - { shard: 8, workload: kv-append, nemesis: "partition,kill,pause,clock,power,packet" }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: run every seed
        # Less than the job's, so that what was found is uploaded all the same.
        timeout-minutes: 100
        env:
          SHARD: ${{ matrix.shard }}
          WORKLOAD: ${{ matrix.workload }}
          NEMESIS: ${{ matrix.nemesis }}
        # A time limit or a cancelled job reaches only the process a step begins with: `exec` makes that
        # the script, and the script the run, which then heals and tells what it found.
        run: >-
          exec scripts/nightly/run --cluster "$CLUSTER" --workload "$WORKLOAD" --nemesis "$NEMESIS"
          --runs "$RUNS" --time-limit "$TIME_LIMIT" --night "$NIGHT" --shard "$SHARD" --store "stores/store-$SHARD"
      # The store's own folder is part of the artifact: download-artifact makes none if only one artifact came.
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: store-${{ matrix.shard }}
          path: |
            stores/
            !stores/*/latest
            !stores/*/latest/**
          retention-days: 30
          if-no-files-found: error

  campaign:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: install servers of other projects
        run: .ci/servers
      - name: test every system
        timeout-minutes: 100
        run: exec scripts/nightly/run --campaign --night "$NIGHT"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: campaign
          path: store/campaigns/systems/
          retention-days: 30
          if-no-files-found: error

  canary:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: exec scripts/nightly/run --canary --cluster "$CLUSTER"
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: canary
          path: |
            store/canary/
            !store/canary/latest
            !store/canary/latest/**
          retention-days: 30
          if-no-files-found: ignore

  folder:
    name: ${{ matrix.folder }}
    runs-on: ubuntu-latest
    timeout-minutes: 70
    strategy:
      fail-fast: false
      matrix:
        folder:
          - cassandra
          - consul
          - etcd-lock
          - etcd-membership
          - etcd-upgrade
          - kafka
          - mongodb
          - mongodb-sharded
          - postgresql-12
          - postgresql-12-transactions
          - seats
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # Ubuntu forbids user namespaces, in which Consul runs.
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - name: install and test the system
        timeout-minutes: 60
        env:
          FOLDER: ${{ matrix.folder }}
        run: exec scripts/nightly/run --folder "$FOLDER" --runs 5 --night "$NIGHT"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: folder-${{ matrix.folder }}
          path: |
            store/
            !store/latest
            !store/latest/**
          retention-days: 30
          if-no-files-found: ignore

  findings:
    name: ${{ matrix.row }}
    runs-on: ubuntu-latest
    timeout-minutes: 70
    strategy:
      fail-fast: false
      matrix:
        row:
          - mongodb-aborted-read
          - postgresql-g2-item
          - etcd-lost-write
          - etcd-lock
          - etcd-lock-update
          - consul-stale-read
          - redis-failover
        cluster: [namespace]
        # The other rows need Debian's suites.
        include:
          - { row: etcd-10219, cluster: virtual }
          # A live run can take two minutes, which is all the time for shrinking.
          - { row: mongodb-rollback, cluster: virtual }
          # No hunt in its control, which also fails after a kill and a power cut: https://github.com/valkey-io/valkey/issues/1148
          - { row: redis-10737, cluster: virtual, flags: --only=bugs }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - name: hunt for the published finding, and in its control
        timeout-minutes: 60
        env:
          ROW: ${{ matrix.row }}
          CLUSTER: ${{ matrix.cluster }}
          FLAGS: ${{ matrix.flags }}
        run: >-
          exec scripts/measure/published_bugs.py "$ROW" --cluster "$CLUSTER" --seeds "$NIGHT" --store store/findings
          --known-findings scripts/nightly/known-findings.toml $FLAGS
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: findings-${{ matrix.row }}
          path: |
            store/findings/
            !store/findings/*/latest
            !store/findings/*/latest/**
          retention-days: 30
          if-no-files-found: ignore

  virtual:
    name: servers in virtual time
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - name: run each seed twice, and in namespaces
        timeout-minutes: 110
        run: exec scripts/nightly/virtual 10 "$NIGHT"
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: virtual
          path: |
            store/batches/
            store/runs/
          retention-days: 30
          if-no-files-found: ignore

  hunts:
    name: hunts in correct nodes
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: the listed command of each planted bug
        timeout-minutes: 25
        run: exec scripts/nightly/listed-bugs
      - name: an hour on all cores, shared among the systems of the simulator
        timeout-minutes: 85
        run: exec scripts/nightly/correct-hunts 3600 --seed "$NIGHT"
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: hunts
          path: |
            store/batches/
            store/runs/
          retention-days: 30
          if-no-files-found: ignore

  machines:
    name: ${{ matrix.scenarios }} on rigs
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        scenarios: [ssh, kubernetes, campaigns, conformance]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # The rigs change no setting of the machine themselves.
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: .ci/as-root modprobe --all overlay br_netfilter
      - env:
          SCENARIOS: ${{ matrix.scenarios }}
        run: .ci/on-rigs full "$SCENARIOS"

  tests:
    name: the gate with every seed and case
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - env:
          TRIBUNAL_FULL_TESTS: "1"
        run: .ci/run

  oracles:
    name: verdicts after dropping operations
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: scripts/measure/oracles --only cut::many
      - run: scripts/measure/oracles --only superseded

  example:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # Cargo cannot fetch a git dependency from a shallow clone.
          fetch-depth: 0
      - run: scripts/nightly/example

  verdicts:
    name: the matrix of verdicts
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # Ubuntu forbids user namespaces, in which the virtual cells run.
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - run: exec scripts/nightly/run --matrix --night "$NIGHT"
      - uses: actions/upload-artifact@v7
        if: ${{ failure() }}
        with:
          name: verdicts
          path: |
            store/matrix/
            !store/matrix/**/latest
            !store/matrix/**/latest/**
          retention-days: 30
          if-no-files-found: ignore

  semver:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # A shallow clone lacks the commit of the release.
          fetch-depth: 0
      - run: scripts/nightly/semver --install

  course:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: scripts/nightly/course

  index:
    needs: [cell, canary]
    if: ${{ !cancelled() }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          pattern: store-*
          path: stores
          merge-multiple: true
      # Every cell by its number, so that one that brought no store is a gap that shows.
      - run: exec scripts/nightly/run --night "$NIGHT" --index stores/store-{0..8}
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: nightly
          path: |
            index/
            stores/*/runs/*/report-*.html
          retention-days: 90
          if-no-files-found: error

# Runs the gate for every change.
name: ci
on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
          # The gate compares the change with its base.
          fetch-depth: 0
      # Ubuntu forbids user namespaces, and the tests of that cluster would skip.
      - run: .ci/as-root sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        run: .ci/run --since "$BASE"

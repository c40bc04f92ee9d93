# Publishes the archive and a Docker image for a tag.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: false

env:
  TAG: ${{ github.ref_name }}

jobs:
  build:
    # The program needs the C library of its builder or a newer one, so the builder is old.
    runs-on: ubuntu-22.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: scripts/release/run build "$TAG"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: target/publish/
          retention-days: 7
          if-no-files-found: error

  publish:
    needs: [build]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/publish
      - run: scripts/release/run publish "$TAG"
        env:
          GH_TOKEN: ${{ github.token }}

# Publishes the book, and an archive, a wheel and a Docker image for each processor, when a tag is pushed.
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
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # A program that is linked against the runner's glibc would not start on older systems.
      - run: scripts/release/run build "$TAG" rust:1-bookworm
      - run: scripts/release/run try "$TAG" debian:12 ubuntu:22.04
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.runner }}
          path: target/publish/
          retention-days: 7
          if-no-files-found: error

  book:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: scripts/release/run book "$TAG"
      - uses: actions/upload-artifact@v7
        with:
          name: book
          path: target/publish/
          retention-days: 7
          if-no-files-found: error

  publish:
    needs: [build, book]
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
          merge-multiple: true
          path: target/publish
      - run: scripts/release/run publish "$TAG"
        env:
          GH_TOKEN: ${{ github.token }}

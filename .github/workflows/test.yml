# Runs the tests for every change, with the same commands as on a developer's machine.
# This workflow passes actionlint, but it has not run on GitHub yet.
name: Test

on:
  push:
    branches: [main]
  pull_request:
  # release.yml calls this workflow before it publishes anything.
  workflow_call:

permissions:
  contents: read

jobs:
  quick:
    name: Quick tests on ${{ matrix.os }}
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm test

  ci:
    name: All checks, and one shard of the long tests and of those with peers
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      # tools/peers.sh installs the packages of Debian 12.
      image: node:26-bookworm
      # Some tests make network namespaces and mount file systems. --init reaps the processes that tests kill.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests pack the released commits.
          fetch-depth: 0
          persist-credentials: false
      - name: Let root use a clone that belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Cache the packages of the releases
        uses: actions/cache@v5
        with:
          path: /var/cache/quorate-peers/release-*
          key: releases-${{ hashFiles('tests/releases.txt', 'tools/peers.sh') }}
      - run: .ci/run
        env:
          # A push may bring several commits. A pull request is checked out as one merge, so it needs no base.
          CI_BASE: ${{ github.ref == 'refs/heads/main' && !github.event.created && github.event.before || '' }}

name: CI

on:
  push:
    branches: ["**"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    name: ${{ matrix.script }}
    strategy:
      fail-fast: false
      matrix:
        # Every push runs .ci/run. Nightly and manual runs add .ci/full.
        script: ${{ fromJSON(contains(fromJSON('["schedule", "workflow_dispatch"]'), github.event_name) && '[".ci/run", ".ci/full"]' || '[".ci/run"]') }}
    runs-on: ubuntu-latest
    # The scripts install Debian packages. --init reaps the processes that the fault tests kill.
    container:
      image: node:26-bookworm
      options: --init --shm-size 1g
    timeout-minutes: ${{ matrix.script == '.ci/run' && 30 || 120 }}
    steps:
      - uses: actions/checkout@v4
        with:
          # .ci/full builds the last release for the rolling-upgrade check.
          fetch-depth: 0
      - name: Trust the checkout
        run: git config --global --add safe.directory '*'
      - name: Install micromamba, which provides Consul, MySQL and Valkey
        uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: ${{ matrix.script }}

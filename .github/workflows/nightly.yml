# Checks that are too slow for every change, or whose result changes without a commit.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fresh-seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/setup
        with:
          cache: fresh-seeds
      - run: cargo build --release --locked --bin chronik-simulator
      # The factor is prime, because a seed's remainders select its scenario.
      - run: tests/simulate.sh --fresh $((GITHUB_RUN_NUMBER * 10007))

  slow-tests:
    strategy:
      fail-fast: false
      matrix:
        parts: [cluster, upgrade threads alone, model]
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    container:
      image: rust:1.100.1-bookworm
      # The tests create network namespaces and mounts.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The upgrade builds the last release.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - uses: ./.github/actions/setup
        with:
          cache: slow-${{ strategy.job-index }}
      - run: tests/run.sh --all ${{ matrix.parts }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: test-logs-${{ strategy.job-index }}
          path: target/test-logs
          if-no-files-found: ignore

  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: rustup toolchain install
      - run: tests/lint-project.sh --advisories

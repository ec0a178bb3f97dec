# Checks every pull request, and main after a merge. docs/internals/testing.md describes the tests.
name: Pull request

on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

env:
  # The rust-version of Cargo.toml.
  RUSTUP_TOOLCHAIN: "1.100"

jobs:
  # The README's test command as a newcomer runs it: unoptimised, without caches, and without root.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo xtask test

  merge-check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - uses: actions/setup-python@v5
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: "25"
      - uses: actions/setup-node@v4
        with:
          node-version-file: console/package.json
      - uses: actions/setup-go@v5
        with:
          go-version-file: chaos/live/clients/go/go.mod
          cache: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      # Pull requests use the builds of main, and only main saves its own.
      - uses: actions/cache/restore@v4
        id: builds
        with:
          path: ${{ runner.temp }}/builds
          key: builds-${{ env.RUSTUP_TOOLCHAIN }}-${{ github.sha }}
          restore-keys: builds-${{ env.RUSTUP_TOOLCHAIN }}-
      # Scenarios mount file systems and create network namespaces, which takes root.
      - run: sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" "MERIDIAN_BUILD_CACHE=$RUNNER_TEMP/builds" .ci/run
      - uses: actions/cache/save@v4
        if: github.event_name == 'push'
        with:
          path: ${{ runner.temp }}/builds
          key: ${{ steps.builds.outputs.cache-primary-key }}

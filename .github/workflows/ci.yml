name: CI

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
  check:
    name: ${{ matrix.stages }} (${{ matrix.runner }})
    strategy:
      fail-fast: false
      matrix:
        # The last two stages share the optimised build.
        stages: [lint, clients, planted, docs, unit, simulate end-to-end]
        runner: [ubuntu-24.04]
        include:
          - { stages: unit, runner: ubuntu-24.04-arm }
          - { stages: simulate end-to-end, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    container:
      image: swift:6.3-bookworm
      # End-to-end tests create network namespaces, mount small file systems, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0
      # The checkout belongs to another user, and .ci/run derives its seeds from the commit.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The next step unpacks micromamba with bzip2.
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 git-restore-mtime
      # It installs Go and TypeScript.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # The installed tools and the builds. SwiftPM compares the times of files, so each file gets that of its last commit.
      - run: git restore-mtime
      - uses: actions/cache@v4
        with:
          path: |
            .build
            ~/.cache/go-build
          key: ${{ runner.arch }}-${{ matrix.stages }}-${{ hashFiles('Package.swift') }}-${{ github.sha }}
          restore-keys: ${{ runner.arch }}-${{ matrix.stages }}-${{ hashFiles('Package.swift') }}-
      - run: .ci/run ${{ matrix.stages }}

  # macOS is supported for development only: see Tools/manual/reference/platforms.md.
  macos:
    runs-on: macos-26
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The default Xcode can be too old for Swift 6.3.
      - run: sudo xcode-select --switch "$(printf '%s\n' /Applications/Xcode_26*.app | sort -V | tail -n 1)"
      - run: brew install openssl@3
      - run: Tools/scripts/check-development

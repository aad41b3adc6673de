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
        stages: [lint, clients, docs, unit, simulate]
        runner: [ubuntu-24.04]
        include:
          - { stages: unit, runner: ubuntu-24.04-arm }
          - { stages: simulate, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    container:
      image: swift:6.3-bookworm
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

  # Builds the programs once for each architecture, without the simulator.
  build:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    container: swift:6.3-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y --no-install-recommends git-restore-mtime
      - run: git restore-mtime
      - uses: actions/cache@v4
        with:
          path: .build
          key: ${{ runner.arch }}-build-${{ hashFiles('Package.swift') }}-${{ github.sha }}
          restore-keys: ${{ runner.arch }}-build-${{ hashFiles('Package.swift') }}-
      - run: .ci/run --build
      # Tests compile Swift examples with the modules and object files. An artifact alone would lose modes and symbolic links.
      - run: tar -cf programs.tar --exclude ModuleCache .build/release .build/*-linux-gnu/release
      - uses: actions/upload-artifact@v4
        with:
          name: programs-${{ runner.arch }}
          path: programs.tar
          compression-level: 1
          retention-days: 7
          overwrite: true

  end-to-end:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        part: [1/4, 2/4, 3/4, 4/4]
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    container:
      image: swift:6.3-bookworm
      # The tests create network namespaces, mount small file systems, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # Tests compare the stored formats with those of the last release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 python3
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      # Only the installed tools: the programs must come from this run.
      - uses: actions/cache@v4
        with:
          path: |
            .build/*
            !.build/release
            !.build/*-linux-gnu
            ~/.cache/go-build
          key: ${{ runner.arch }}-tools-${{ hashFiles('Tests/EndToEnd/harness/packages.py', 'Tests/EndToEnd/requirements.txt') }}
      - uses: actions/download-artifact@v5
        with:
          name: programs-${{ runner.arch }}
      # The build contains absolute paths. All jobs have their checkout in the same folder.
      - run: tar -xf programs.tar && rm programs.tar
      - run: .ci/run --part ${{ matrix.part }}

  # macOS is supported for development only: see Tools/manual/reference/stability.md.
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

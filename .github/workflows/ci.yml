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
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: swift:6.3-bookworm
      # End-to-end tests create network namespaces, mount small file systems, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The checkout belongs to another user, and .ci/run derives its seeds from the commit.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The next step unpacks micromamba with it.
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2
      # It installs Go and TypeScript.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run

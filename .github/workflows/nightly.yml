name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      release:
        description: Run the checks before a release, and not the nightly ones
        type: boolean

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The steps on Kubernetes need cgroup v1, which hosted runners lack. Run them on another machine.
      - id: list
        env:
          LIST: ${{ inputs.release && '--release' || '' }}
        run: echo "names=$(Tools/scripts/nightly --list ${LIST:+"$LIST"} | grep -v ^kubernetes- | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  check:
    name: ${{ matrix.step }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        step: ${{ fromJSON(needs.list.outputs.names) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 130
    container:
      image: swift:6.3-bookworm
      # End-to-end tests create network namespaces, mount small file systems, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The step `upgrade` builds the last release.
          fetch-depth: 0
      # The checkout belongs to another user, and some steps clone it.
      - run: git config --global --add safe.directory '*'
      # The next step unpacks micromamba with bzip2.
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 dpkg-dev python3
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: Tools/scripts/nightly ${{ matrix.step }} --folder nightly
      - name: Keep the logs, replay files and findings
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.step }}
          path: nightly

name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 355
    container:
      image: swift:6.3-bookworm
      # End-to-end tests create network namespaces, mount small file systems, and keep data in /dev/shm.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The next step unpacks micromamba with it.
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: Tools/scripts/nightly nightly
      - name: Keep the logs, replay files and findings
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: nightly
          path: nightly

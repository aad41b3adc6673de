# For a tag such as v1.2.3, publishes the archive, the Debian package, the image, the Helm chart and the client libraries.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      # The program needs the C library of the build machine or a newer one, so this is the oldest supported Debian.
      image: swift:6.3-bookworm
      # The tests boot systemd and start containers.
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The image gets the libraries of this machine, so they must have all security updates.
      - run: apt-get update && apt-get upgrade -y && apt-get install -y --no-install-recommends bzip2 python3 python3-pip
      # It installs Helm and TypeScript.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: Tests/EndToEnd/install --nightly
      - run: Tools/packaging/build --tag "$GITHUB_REF_NAME" --output /tmp/packages
      - run: Tests/EndToEnd/run -m "nightly and not kubernetes" deployment
        env:
          LEASEHOLD: .build/static/release/leasehold
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: /tmp/packages
          if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: packages
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --verify-tag --generate-notes ./*
        env:
          GH_TOKEN: ${{ github.token }}

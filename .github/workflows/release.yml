# For a tag such as v1.2.3, builds, tests, signs and publishes everything. CONTRIBUTING.md lists the steps before the tag.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

defaults:
  run:
    # This turns on pipefail.
    shell: bash

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    permissions:
      actions: read
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: Tools/packaging/check-release --tag "$GITHUB_REF_NAME"
      - name: CI has passed for this commit on main
        run: gh run list --workflow ci.yml --event push --commit "$(git rev-parse HEAD)" --status success | grep .
        env:
          GH_TOKEN: ${{ github.token }}

  # This job runs no test and uses no cache. Its tools are pinned by hash, or signed by Debian.
  build:
    needs: check
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 40
    container:
      # The program needs the C library of the build machine or a newer one, so this is the oldest supported Debian.
      image: swift:6.3-bookworm
    # A later job could replace an artifact under its name, but not under its ID. An empty output replaces no other.
    outputs:
      amd64: ${{ matrix.architecture == 'amd64' && steps.upload.outputs.artifact-id || '' }}
      arm64: ${{ matrix.architecture == 'arm64' && steps.upload.outputs.artifact-id || '' }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # The image gets the libraries of this machine, so they must have all security updates.
      - run: apt-get update && apt-get upgrade -y && apt-get install -y --no-install-recommends bzip2 curl dpkg-dev libssl3 python3
      - name: Build all files
        if: matrix.architecture == 'amd64'
        run: |
          Tools/packaging/install-tools
          PYTHONPATH=Tests/EndToEnd python3 -B -c 'from harness import packages; packages.install_node_types()'
          PATH=$PATH:$PWD/.build/release-tools/bin
          .build/release-tools/bin/python Tools/packaging/build --tag "$GITHUB_REF_NAME" --output packages
        env:
          # pip must use the pinned setuptools. It reads 0 as "no isolation".
          PIP_NO_BUILD_ISOLATION: "0"
          PIP_NO_INDEX: "1"
      - name: Build the files that depend on the architecture
        if: matrix.architecture != 'amd64'
        run: Tools/packaging/build --tag "$GITHUB_REF_NAME" --output packages --only={archive,deb,image,server-wheel,sbom}
      - id: upload
        uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.architecture }}
          path: packages/leasehold*
          if-no-files-found: error

  # The tests download programs that are not pinned, so this job has no secrets, and nothing that it writes is published.
  test:
    needs: build
    strategy:
      matrix:
        include:
          - { architecture: amd64, runner: ubuntu-24.04 }
          - { architecture: arm64, runner: ubuntu-24.04-arm }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    container:
      image: swift:6.3-bookworm
      # The tests boot systemd and start containers.
      options: --privileged --init --shm-size 4g
    env:
      LEASEHOLD: .build/release/leasehold
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          artifact-ids: ${{ needs.build.outputs[matrix.architecture] }}
          path: packages
      - run: git config --global --add safe.directory '*'
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 python3
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Put the released program beside the other programs of the tests
        run: swift build -c release && tar -xzOf packages/*.tar.gz --wildcards '*/bin/leasehold' >"$LEASEHOLD"
      - run: Tests/EndToEnd/run
      - name: Package that program again, and test it under systemd and in containers
        if: matrix.architecture == 'amd64'
        run: |
          Tests/EndToEnd/install --nightly
          LEASEHOLD_STATIC=$PWD/$LEASEHOLD Tests/EndToEnd/run -m "nightly and not kubernetes" deployment

  publish:
    needs: [build, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      attestations: write
      contents: write
      id-token: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      # One download for each ID fails if that artifact was deleted. A list of IDs would only warn.
      - uses: actions/download-artifact@v5
        with:
          artifact-ids: ${{ needs.build.outputs.amd64 }}
          path: packages
      - uses: actions/download-artifact@v5
        with:
          artifact-ids: ${{ needs.build.outputs.arm64 }}
          path: packages
      - run: Tools/packaging/install-tools && echo "$PWD/.build/release-tools/bin" >>"$GITHUB_PATH"
      - run: Tools/packaging/sign packages
      - uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: packages/SHA256SUMS
      - run: |
          Tools/packaging/check-release >notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file notes.md packages/*
        env:
          GH_TOKEN: ${{ github.token }}

  # Each registry has a job with only its own secret. After a failure, run that job again.
  registry:
    needs: publish
    strategy:
      fail-fast: false
      matrix:
        target: [image, chart, go, pypi, npm]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: release
    permissions:
      contents: read
      id-token: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: Tools/packaging/install-tools && echo "$PWD/.build/release-tools/bin" >>"$GITHUB_PATH"
      - name: Download and verify the release, as a user does
        run: |
          gh release download "$GITHUB_REF_NAME" --dir packages
          cd packages
          cosign verify-blob --bundle SHA256SUMS.sigstore.json --certificate-identity "$GITHUB_SERVER_URL/$GITHUB_WORKFLOW_REF" \
              --certificate-oidc-issuer https://token.actions.githubusercontent.com SHA256SUMS
          diff <(sha256sum leasehold* | sort) <(sort SHA256SUMS)
        env:
          GH_TOKEN: ${{ github.token }}
      # skopeo, Helm and cosign read Docker's credentials. PyPI and npm trust the identity of this job.
      # For that, npm needs a runner that GitHub hosts, and version 11.5.1 or later, which the Node.js of tools.lock brings.
      - if: matrix.target == 'image' || matrix.target == 'chart'
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$SECRET"
        env:
          SECRET: ${{ github.token }}
      - if: matrix.target == 'go'
        run: git config --global credential.helper store && echo "https://x-access-token:${SECRET:?}@github.com" >~/.git-credentials
        env:
          SECRET: ${{ secrets.GO_MIRROR_TOKEN }}
      - run: Tools/packaging/publish packages --only ${{ matrix.target }} | xargs -r -n 1 Tools/packaging/sign --reference

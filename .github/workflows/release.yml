# SPDX-License-Identifier: Apache-2.0
# Builds the installers of a version tag, and attaches them to its release. See .ci/release.
name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
permissions:
  contents: write  # to create the release
  id-token: write  # to sign the attestation
  attestations: write  # to store it
jobs:
  installers:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm-scm  # the installers are built on Debian 12
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: deploy/toolchain.sh install /usr/local
      # The portable installers copy this system's libraries, and Debian offers only the sources of current ones.
      - run: apt-get update && DEBIAN_FRONTEND=noninteractive apt-get -y upgrade
      - run: .ci/release build "$GITHUB_REF_NAME"
      # GitHub stores the attestations of a private repository only in its Enterprise plan.
      - uses: actions/attest-build-provenance@v3
        id: attest
        if: ${{ !github.event.repository.private }}
        with:
          subject-path: build/release/kembar*
      - run: .ci/release publish "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          ATTESTED: ${{ steps.attest.outcome == 'success' }}

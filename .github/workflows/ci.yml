# SPDX-License-Identifier: Apache-2.0
# Runs the first tier of the tests. All steps of that are in .ci/run.
name: CI
on: [push, pull_request]
permissions:
  contents: read
jobs:
  tests:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: buildpack-deps:bookworm-scm  # Debian 12 with git, which lists the files for the linters
      options: --init --privileged --shm-size 2g  # some tests mount disks, and start servers with systemd
    env:  # the checkout belongs to another user than the container's root
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: "*"
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
          generate-run-shell: false
      - run: deploy/toolchain.sh install /usr/local
      - run: .ci/run

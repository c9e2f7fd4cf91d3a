name: Suites

on:
  workflow_call:

permissions:
  contents: read

jobs:
  suites:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The suites need root on Debian, network namespaces and a Docker daemon of their own.
    container:
      image: node:20-bookworm
      options: --privileged --init --volume /var/lib/docker
    env:
      # The checkout belongs to another user than root.
      GIT_CONFIG_COUNT: 1
      GIT_CONFIG_KEY_0: safe.directory
      GIT_CONFIG_VALUE_0: '*'
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Upgrade tests run earlier releases.
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: .ci/run

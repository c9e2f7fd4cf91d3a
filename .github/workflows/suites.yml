name: Suites

on:
  workflow_call:
    inputs:
      full:
        description: Also run what must pass before a release.
        type: boolean
        default: false
      part:
        description: Run only core, e2e or integration. A full run has no parts.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  suites:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ inputs.full && 300 || 90 }}
    # The suites need root on Debian, network namespaces and a Docker daemon of their own.
    container:
      image: node:26-bookworm
      options: --privileged --init --volume /var/lib/docker --sysctl net.ipv6.conf.all.disable_ipv6=0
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
      # Job containers have none, and a test that is skipped for that reason would fail the run.
      - name: Add a link-local IPv6 address
        run: |
          apt-get update -q
          apt-get install -yq --no-install-recommends iproute2
          ip address add fe80::1/64 dev lo nodad
      - if: inputs.full
        run: |
          micromamba create --yes --quiet --prefix /opt/java --channel conda-forge openjdk=25 maven
          echo /opt/java/bin >>"$GITHUB_PATH"
      - uses: actions/setup-python@v6
        with:
          python-version: '3.15'
      - if: inputs.full
        uses: actions/setup-go@v6
        with:
          go-version-file: examples/services/go/go.mod
          cache: false
      - run: .ci/run ${{ inputs.full && '--full' || '' }} ${{ inputs.part }}

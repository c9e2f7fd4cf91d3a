name: Nightly search

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/suites.yml
    with:
      full: true

  search:
    strategy:
      fail-fast: false
      matrix:
        # Each prints how to replay a failure.
        search:
          - simulate-raft -- --from=${{ github.run_number }}0000 --count=2000
          - simulate -- --minutes=60
          - model -- --simulated --minutes=30
          - fuzz -- --minutes=30
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version-file: package.json
      - run: scripts/get-release.sh 0.12.0
      - run: npm run ${{ matrix.search }}

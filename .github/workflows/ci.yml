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
  # Together, these jobs do what .ci/run does on one machine.
  test:
    name: ${{ matrix.command }}
    strategy:
      fail-fast: false
      matrix:
        command:
          - npm run check -- --no-tests
          - npm test -- --all -- --shard=1/3
          - npm test -- --all -- --shard=2/3
          - npm test -- --all -- --shard=3/3
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends redis-server
      - run: npm install
      - run: ${{ matrix.command }}
        env:
          CHROMIUM_PATH: /usr/bin/google-chrome
          REQUIRE_BROWSER: "1"

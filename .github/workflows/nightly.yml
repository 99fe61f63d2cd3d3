name: Long tests

on:
  schedule:
    - cron: "43 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  nightly:
    # This image includes Python and Go, which the generated clients need.
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 26
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends redis-server
      - run: npm ci
      - run: npm run nightly
        env:
          CHROMIUM_PATH: /usr/bin/google-chrome
          REQUIRE_BROWSER: "1"

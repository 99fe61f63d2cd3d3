# Runs your tests with Redis, Postgres and the service. Copy it to .github/workflows/test.yml.
name: test
on: [push, pull_request]
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
          cache: npm
      - run: command -v redis-server || (sudo apt-get update && sudo apt-get install -y redis-server)
      - run: npm ci
      # With --no, npx takes the package of your project, and never downloads one of this name.
      - run: npx --no -- edge-kv-patterns exec -- npm test

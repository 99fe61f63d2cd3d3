# Exports your data every night, and stores it in a bucket, encrypted with restic. Save this file as
# .github/workflows/backup.yml, and change TARGET. See "Back up every night" in docs/backups.md.
name: backup
on:
  schedule:
    - cron: "17 3 * * *" # UTC
  workflow_dispatch:
permissions:
  contents: read
concurrency: backup
jobs:
  backup:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install -y restic
      - run: npm ci
      - name: Export
        env:
          # To avoid a bot challenge, use the Worker's workers.dev URL.
          TARGET: https://app.example.com
          KV_KEY: ${{ secrets.KV_KEY }}
          CLOUDFLARE_ACCESS_CLIENT_ID: ${{ secrets.CLOUDFLARE_ACCESS_CLIENT_ID }}
          CLOUDFLARE_ACCESS_CLIENT_SECRET: ${{ secrets.CLOUDFLARE_ACCESS_CLIENT_SECRET }}
        # The output can name customers, so only known phrases reach the job's log.
        # Cloudflare's error 1027 is the Free plan's daily limit.
        run: |
          show() { grep -oE "$2" export.log | sort -u | sed "s/^/$1/" || true; }
          code=0
          npx --no -- edge-kv-patterns export --all backup --target "$TARGET" > export.log 2>&1 || code=$?
          show '::notice::' '^Skipping [a-z-]+: [A-Z_]+ is not set'
          if [ "$code" != 0 ]; then
            show '::error::Blocked by ' 'Cloudflare (Access|bot challenge|error 1027)'
            echo "::error::The export failed. Run it on your machine to see why."
            exit 1
          fi
          if grep -q '^Warning:' export.log; then
            echo "::warning::The export has warnings. Read them with: restic dump latest /export.log"
          fi
      - name: Encrypt and upload
        env:
          RESTIC_REPOSITORY: ${{ secrets.RESTIC_REPOSITORY }}
          RESTIC_PASSWORD: ${{ secrets.RESTIC_PASSWORD }}
          AWS_ACCESS_KEY_ID: ${{ secrets.AWS_ACCESS_KEY_ID }}
          AWS_SECRET_ACCESS_KEY: ${{ secrets.AWS_SECRET_ACCESS_KEY }}
        # Runners have changing host names, and a canceled run can leave a stale lock.
        # Without --max-unused 0, an erased customer's data could outlast the backups that had it.
        run: |
          restic unlock --quiet
          restic backup --quiet --host nightly backup export.log
          restic forget --quiet --host nightly --group-by host --keep-within 14d --keep-weekly 8 --prune --max-unused 0
          restic check --quiet
      - name: Report success
        env:
          HEARTBEAT_URL: ${{ secrets.HEARTBEAT_URL }}
        run: curl --fail --silent --show-error --max-time 30 --retry 3 --output /dev/null "$HEARTBEAT_URL"

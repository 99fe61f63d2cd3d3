version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    versioning-strategy: increase-if-necessary
    groups:
      # These must use the same version of workerd.
      cloudflare:
        patterns: ["wrangler", "miniflare", "@cloudflare/*"]
      parser:
        patterns: ["@babel/*"]
      tools:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # Their next major versions drop Node 20, on which init and doctor must run.
      - dependency-name: "@babel/*"
        update-types: ["version-update:semver-major"]
      - dependency-name: hono
        update-types: ["version-update:semver-major"]
  - package-ecosystem: npm
    directory: /local/build/api-reference
    schedule:
      interval: weekly
    groups:
      typedoc:
        patterns: ["*"]
    ignore:
      # TypeDoc needs TypeScript 6.
      - dependency-name: typescript
        update-types: ["version-update:semver-major"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly

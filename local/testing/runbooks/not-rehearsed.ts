/** @module The parts of the runbooks that no test follows, each with the reason. `coverage.test.ts` checks this list. */

export interface Omissions {
  /** Reasons by heading. */
  readonly sections: Readonly<Record<string, string>>;
  /** Reasons by the command as the page prints it. */
  readonly commands: Readonly<Record<string, string>>;
}

export const NOT_REHEARSED: Readonly<Record<string, Omissions>> = {
  "databases.md": {
    sections: {
      "More databases": "It only introduces the page.",
      Nodes: "It describes the setup that the rehearsals of its subsections start from.",
      "Three databases": "It describes guarantees, which the patterns' rollback tests check.",
      "What R2 costs": "It has no steps.",
      "Triggers on items": "It has no steps.",
    },
    commands: {
      "npx wrangler r2 bucket create edge-kv-patterns-sstables":
        "It needs an account at Cloudflare.",
      "kv GET /coordinator-ring/ring/events": "It is no step, and only shows what has happened.",
      "REPLICAOF NO ONE": "A promotion sends it, not the operator.",
      "CONFIG REWRITE": "The page warns against it.",
      "ALTER POLICY": "It is only the name of a statement.",
      "COPY FROM": "It is only the name of a statement.",
      "SET enable_seqscan = on": "It is a clause of the user's own function.",
    },
  },
  "production.md": {
    sections: {
      Deploy: "It needs accounts at Cloudflare, Upstash and Neon.",
      "Change a setting": "It waits for a deploy to spread, whereas a local one is immediate.",
    },
    commands: {
      "npx wrangler login": "It needs an account at Cloudflare.",
      "npm run deploy": "It needs an account at Cloudflare.",
      "npx edge-kv-patterns init --apply --with monitoring": "The tests of init run it.",
      "npx edge-kv-patterns doctor": "The tests of doctor run it.",
    },
  },
  "recovery.md": {
    sections: {
      "Recover lost data": "It only links to the procedures.",
      "Choose which backup to restore":
        "It links to other procedures, and to restores that only Upstash and Neon can run.",
      "When a provider fails over": "It describes a loss that has no remedy.",
    },
    commands: {
      "npx wrangler tail --search outbox_stalled":
        "It needs a Worker at Cloudflare. A slow rehearsal searches the local log instead.",
    },
  },
};

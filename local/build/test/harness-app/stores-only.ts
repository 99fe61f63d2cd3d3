import { patternsOf } from "edge-kv-patterns";
import { bloomSstable } from "edge-kv-patterns/bloom-sstable";
import { consumers } from "edge-kv-patterns/consumers";
import { tooling } from "edge-kv-patterns/tooling";
import { Hono } from "hono";

export { SstableStore } from "edge-kv-patterns/durable-objects";

const patterns = patternsOf(bloomSstable);

export const StreamMonitor = consumers<object>({
  orders: {
    async mailer({ payload }, env) {
      await patterns(env).store("mails").set(String(payload), "sent");
    },
  },
});

export default new Hono().route("/admin/kv", tooling({ patterns: [bloomSstable] }));

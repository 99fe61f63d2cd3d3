/** @module The Worker of `npm run bench -- --queue`. Its handlers wait until the whole backlog has been sent. */

import { BATCH_MAX } from "../../../http/request/message.ts";
import { patternsOf } from "../../../library/patterns-of.ts";
import { consumers } from "../../consumers/index.ts";
import { lineStreams } from "../../index.ts";

const CHECK_MS = 5;

const patterns = patternsOf(lineStreams);
const handled = new Set<string>();
let isSending = false;

async function handle({ id }: { readonly id: string }): Promise<void> {
  while (isSending) await scheduler.wait(CHECK_MS);
  handled.add(id);
}

export const StreamMonitor = consumers({
  plain: { work: handle },
  ordered: { work: { ordered: true, handle } },
  parallel: { work: { parallel: 100, handle } },
});

/** `/<topic>/<count>` sends that many messages, and responds with the milliseconds that it took to handle them. */
// biome-ignore lint/style/noDefaultExport: a Worker needs one.
export default {
  async fetch(request: Request, env: object): Promise<Response> {
    const [, topic = "", count] = new URL(request.url).pathname.split("/");
    const messages = Array.from({ length: Number(count) }, (_, n) => ({
      key: `key-${n}`,
      payload: n,
    }));
    handled.clear();
    isSending = true;
    for (let sent = 0; sent < messages.length; sent += BATCH_MAX) {
      await patterns(env)
        .topic(topic)
        .sendAll(messages.slice(sent, sent + BATCH_MAX));
    }
    isSending = false;
    const startMs = Date.now();
    while (handled.size < messages.length) await scheduler.wait(CHECK_MS);
    return Response.json(Date.now() - startMs);
  },
};

/** @module A user's Worker with an unordered and an ordered consumer, whose objects a test can evict and wake early. */
import { patternsOf } from "../../../library/patterns-of.ts";
import { consumers } from "../../consumers/index.ts";
import { lineStreams } from "../../index.ts";

interface Env {
  readonly OBJECTS: DurableObjectNamespace<StreamMonitor>;
}

const patterns = patternsOf(lineStreams);
const retentionMs = 86_400_000;
let handled = 0;
const handle = () => {
  handled += 1;
};

export class StreamMonitor extends consumers({
  unordered: { retentionMs, work: handle },
  ordered: { retentionMs, work: { ordered: true, handle } },
}) {
  #alarms = 0;

  override async alarm(): Promise<void> {
    this.#alarms += 1;
    await super.alarm();
    this.#alarms -= 1;
  }

  /** A run keeps its alarm at most 10 s away. */
  async isAsleep(): Promise<boolean> {
    const atMs = await this.ctx.storage.getAlarm();
    return this.#alarms === 0 && (atMs ?? Infinity) > Date.now() + 10_000;
  }

  /** Skips the time until the next alarm. */
  async ring(): Promise<void> {
    const { kv } = this.ctx.storage;
    const consumed = kv.get<object>("consumed");
    if (consumed) kv.put("consumed", { ...consumed, expectedUntilMs: 0 });
    await this.alarm();
  }

  evict(): void {
    this.ctx.abort();
  }
}

/** The path is `/<action>/<topic>`, and for the group's object `/<action>/<topic>/work`. */
export const app: ExportedHandler<Env> = {
  async fetch(request, env) {
    const [, action, ...names] = new URL(request.url).pathname.split("/");
    const object = env.OBJECTS.getByName(["main", "main", ...names].join("/"));
    if (action === "send") await patterns(env).topic(names.join()).send(1);
    if (action === "delay") await patterns(env).topic(names.join()).send(1, { delayMs: 300 });
    if (action === "remind")
      await patterns(env).topic(names.join()).send(1, { delayMs: retentionMs });
    if (action === "ring") await object.ring();
    if (action === "evict") await object.evict().catch(() => undefined);
    return Response.json({ handled, isAsleep: action === "state" && (await object.isAsleep()) });
  },
};

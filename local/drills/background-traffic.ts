/**
 * @module
 * Light background traffic, with the client errors and long polls of normal use. It records when users are affected.
 */
import { setTimeout as sleep } from "node:timers/promises";

const ROUND_MS = 2_000;
const CALL_MS = 15_000;
/** Users count as affected when no message has been received for this long. */
const LATE_MS = 15_000;

const BOARD = "leaderboard/boards/arena";
const MAILS = "line-streams/topics/orders/groups/mails";
const LOCK = "distributed-lock/garden/locks/hose";

export type Workload = "main" | "postgres" | "nodes" | "shards" | "objects";

export class BackgroundTraffic {
  /** The failures that users have seen. `atMs` is a `performance.now()` timestamp. */
  readonly failures: { readonly atMs: number; readonly what: string }[] = [];
  /** How many responses had each status. */
  readonly statuses = new Map<number, number>();
  isConsuming = true;
  readonly #service: { readonly url: string; readonly key: string };
  readonly #uses: readonly Workload[];
  #isStopped = false;
  #loops: Promise<void>[] = [];
  #receivedAtMs = 0;

  constructor(service: { readonly url: string; readonly key: string }, uses: readonly Workload[]) {
    this.#service = service;
    this.#uses = uses;
  }

  /** Starts the traffic. Resolves once each workload has created its data and completed one round. */
  async start(): Promise<void> {
    const uses = this.#uses;
    if (uses.includes("main")) {
      await this.#call("PUT", BOARD, {
        order: "desc",
        mode: "best",
        tie: "earliest",
        windows: ["daily"],
      });
      await this.#call("PUT", "rate-limiting/policies/few", {
        algorithm: "gcra",
        limit: 5,
        windowMs: 60_000,
        onError: "closed",
      });
      await this.#call("PUT", MAILS, { from: "earliest", visibilityMs: 30_000, maxDeliveries: 5 });
      this.#receivedAtMs = performance.now();
      this.#loops.push(this.#repeat(() => this.#consume(), 500));
    }
    if (uses.includes("postgres")) await this.#call("PUT", "cache-aside/items/first", {});
    for (const use of uses) await this.#rounds[use](0);
    this.#loops.push(...uses.map((use) => this.#repeat(this.#rounds[use], ROUND_MS)));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  readonly #rounds: Readonly<Record<Workload, (round: number) => Promise<void>>> = {
    main: async (round) => {
      await this.#call("POST", `${BOARD}/scores`, { member: `player-${round % 50}`, score: round });
      await this.#call("POST", `${BOARD}/scores`, { score: "many" }, [400]);
      await this.#call("GET", "leaderboard/boards/none/top", undefined, [404]);
      await this.#call("POST", "rate-limiting/policies/few/check", { key: "ann" }, [429]);
      await this.#call("POST", "session-store/sessions", { userId: `user-${round}` });
      await this.#call("POST", "line-streams/topics/orders/messages", { payload: round });
      if (performance.now() - this.#receivedAtMs > LATE_MS) this.#recordFailure("messages wait");
    },
    postgres: async (round) => {
      await this.#call("PUT", "cache-aside/items/book", { round });
      await this.#call("GET", "cache-aside/items/book");
      const listed = await this.#call("GET", "cache-aside/items?prefix=first");
      if (listed !== null && !listed.includes('"first"')) this.#recordFailure("an item is gone");
    },
    nodes: async (round) => {
      await Promise.all([
        this.#writeAndRead(`coordinator-ring/keys/key-${round % 20}`),
        this.#writeAndRead(`quorum-consistency/keys/key-${round % 20}`),
        ...["ann", "bob", "cy"].map((owner, index) => this.#lock(owner, (2 - index) * 500)),
      ]);
    },
    shards: async () => {
      await Promise.all(
        [..."abcdefgh"].map((key) => this.#writeAndRead(`sharding-replica/keys/${key}`)),
      );
    },
    objects: (round) => this.#writeAndRead(`bloom-sstable/stores/plants/keys/key-${round % 20}`),
  };

  async #writeAndRead(path: string): Promise<void> {
    if ((await this.#call("PUT", path, {})) !== null) await this.#call("GET", path);
  }

  async #lock(owner: string, waitMs: number): Promise<void> {
    const held = await this.#call(
      "POST",
      `${LOCK}/acquire`,
      { owner, ttlMs: 5_000, waitMs },
      [409, 423],
    );
    const { lease } = JSON.parse(held ?? "{}") as { lease?: string };
    if (lease !== undefined) await this.#call("POST", `${LOCK}/release`, { lease }, [409]);
  }

  async #consume(): Promise<void> {
    if (!this.isConsuming) return;
    const polled = await this.#call("POST", `${MAILS}/poll`, {
      consumer: "ann",
      max: 10,
      waitMs: 5_000,
    });
    const { messages = [] } = JSON.parse(polled ?? "{}") as { messages?: { receipt: string }[] };
    if (messages.length === 0) return;
    this.#receivedAtMs = performance.now();
    await this.#call(
      "POST",
      `${MAILS}/ack`,
      { receipts: messages.map(({ receipt }) => receipt) },
      [409],
    );
  }

  async #repeat(work: (round: number) => Promise<void>, pauseMs: number): Promise<void> {
    for (let round = 1; !this.#isStopped; round += 1)
      await Promise.all([work(round), sleep(pauseMs)]);
  }

  /**
   * Returns the response body, or null if the call failed.
   *
   * @param normal statuses besides 2xx that are expected and do not count as failures
   */
  async #call(method: string, path: string, body?: object, normal: readonly number[] = []) {
    const { url, key } = this.#service;
    try {
      const response = await fetch(`${url}/${path}`, {
        method,
        headers: { Authorization: `Bearer ${key}`, "Content-Type": "application/json" },
        body: body === undefined ? null : JSON.stringify(body),
        signal: AbortSignal.timeout(CALL_MS),
      });
      const text = await response.text();
      this.statuses.set(response.status, (this.statuses.get(response.status) ?? 0) + 1);
      if (response.ok || normal.includes(response.status)) return text;
      this.#recordFailure(`${response.status} ${/"code":"(\w+)"/.exec(text)?.[1]}`);
    } catch {
      this.#recordFailure("no answer");
    }
    return null;
  }

  #recordFailure(what: string): void {
    this.failures.push({ atMs: performance.now(), what });
  }
}

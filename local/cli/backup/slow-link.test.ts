/** Exports and imports over a simulated link, which all requests share, by a fake clock. */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { Fetch } from "../../../shared/client/platform/abortable.ts";
import type { Page } from "./pattern-adapter.ts";
import { createItemsAdapter } from "./patterns/items.ts";
import type { KeyRecord } from "./patterns/key-record.ts";
import { createKeyValueAdapter } from "./patterns/key-values.ts";
import { createBatchWriter } from "./patterns/store-batches.ts";
import { createSnapshotReader } from "./patterns/store-pages.ts";
import { connect, type TargetClient } from "./target-client.ts";

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const MEGABIT = 125_000;
const TICK_MS = 50;
/** As in `durable-objects/bloom-sstable/snapshots.ts`. */
const SNAPSHOT_IDLE_MS = 30_000;
const HEADERS = { "Kv-Request-Id": "1", "Content-Type": "application/json" };

/** Shares its bytes evenly among the transfers that are under way. */
function createLink(bytesPerSecond: number) {
  const transfers = new Set<{ left: number; onBytes: () => void; onEnd: () => void }>();
  const link = { bytesPerSecond, carried: 0, carry };
  function carry(left: number, signal?: AbortSignal | null, onBytes = () => {}) {
    return new Promise<void>((onEnd, reject) => {
      const transfer = { left, onBytes, onEnd };
      transfers.add(transfer);
      signal?.addEventListener("abort", () => transfers.delete(transfer) && reject(signal.reason));
    });
  }
  setInterval(() => {
    const share = (link.bytesPerSecond * TICK_MS) / 1_000 / transfers.size;
    for (const transfer of share > 0 ? transfers : []) {
      link.carried += Math.min(share, transfer.left);
      transfer.left -= share;
      transfer.onBytes();
      if (transfer.left <= 0 && transfers.delete(transfer)) transfer.onEnd();
    }
  }, TICK_MS);
  return link;
}

const clientOver = (send: Fetch): TargetClient =>
  connect(
    {
      url: "http://127.0.0.1",
      key: "key",
      hasResponded: true,
      log() {},
      signal: new AbortController().signal,
    },
    send,
  )();

async function finish<Result>(work: Promise<Result>): Promise<Result> {
  let isDone = false;
  const settled = Promise.allSettled([work]).then(() => {
    isDone = true;
  });
  while (!isDone) await vi.advanceTimersByTimeAsync(1_000);
  await settled;
  return await work;
}

describe("an import", () => {
  const OPTIONS = { prefix: "", store: "notes", isBackup: true };
  const linesOf = <Entry>(count: number, entryOf: (key: string) => Entry) =>
    Array.from({ length: count }, (_, at) => ({ number: at + 1, entry: entryOf(`k${at}`) }));
  const keys = (count: number) =>
    linesOf<KeyRecord>(count, (key) => ({
      key,
      contentType: "text/plain",
      value: new Uint8Array(3_000),
      expiresAtMs: null,
    }));
  const writeKeys =
    (pattern: "coordinator-ring" | "quorum-consistency" | "sharding-replica") =>
    (client: TargetClient) =>
      createKeyValueAdapter(client, { ...OPTIONS, pattern }).write(keys(2_000));
  const writeStores = (client: TargetClient, records = 250) =>
    Promise.all(
      Array.from({ length: 8 }, () =>
        createBatchWriter(client, { ...OPTIONS, pattern: "bloom-sstable" })(keys(records)),
      ),
    );
  const IMPORTS = {
    ring: writeKeys("coordinator-ring"),
    quorum: writeKeys("quorum-consistency"),
    shards: writeKeys("sharding-replica"),
    stores: writeStores,
    items: (client: TargetClient) =>
      createItemsAdapter(client, OPTIONS).write(
        linesOf(2_000, (id) => ({ id, value: "x".repeat(4_000) })),
      ),
  };

  /** A service that accepts every write that arrives before its client has given up. */
  function upload(bytesPerSecond: number) {
    const link = createLink(bytesPerSecond);
    const received = { records: 0, bytes: 0, requests: 0 };
    const client = clientOver(async (_, { body, signal }) => {
      const text = `${body}`;
      await link.carry(text.length, signal);
      const { operations, items = operations } = JSON.parse(text);
      received.records += items.length;
      received.bytes += text.length;
      received.requests += 1;
      return Response.json({ items: items.map(() => ({ status: 201 })) }, { headers: HEADERS });
    });
    return { link, received, client };
  }

  it.for(Object.entries(IMPORTS))(
    "of the %s sends each byte once at 0.5 Mbit/s",
    async ([, write]) => {
      const { link, received, client } = upload(MEGABIT / 2);
      await finish<unknown>(write(client));
      expect(received.records).toBe(2_000);
      expect(link.carried).toBeCloseTo(received.bytes, -1);
    },
  );

  it("uses full batches on a fast link", async () => {
    const { received, client } = upload(200 * MEGABIT);
    await finish(writeStores(client, 1_000));
    // Each store has a small first batch, and four of 1 MB.
    expect(received).toMatchObject({ records: 8_000, requests: 8 * 5 });
  });

  it("finishes if the link slows down while full batches are in flight", async () => {
    const { link, received, client } = upload(200 * MEGABIT);
    await finish(writeStores(client));
    link.bytesPerSecond = MEGABIT;
    await finish(writeStores(client));
    expect(received.records).toBe(4_000);
  });

  it("gives up after about one deadline if nothing gets through", async () => {
    const startMs = Date.now();
    await expect(finish(writeStores(upload(0).client))).rejects.toThrow("did not respond");
    expect(Date.now() - startMs).toBeLessThan(65_000);
  });
});

describe("an export", () => {
  /** A response that takes as long as `bytes` do on the link. JSON may start with any amount of white space. */
  const download = (link: ReturnType<typeof createLink>, bytes: number, json: object) => {
    const encode = (text: string) => new TextEncoder().encode(text);
    const canceled = new AbortController();
    const body = new ReadableStream<Uint8Array>({
      async start(controller) {
        await link.carry(bytes, canceled.signal, () => controller.enqueue(encode(" ")));
        controller.enqueue(encode(JSON.stringify(json)));
        controller.close();
      },
      cancel: () => canceled.abort(),
    });
    return new Response(body, { headers: HEADERS });
  };
  const EMPTY_PAGE = { items: [], cursor: null };
  const list = (client: TargetClient) => client.request("GET /cache-aside/items");

  it("waits for a page as long as it keeps arriving", async () => {
    const link = createLink(MEGABIT / 2);
    const client = clientOver(async () => download(link, 4_000_000, EMPTY_PAGE));
    expect((await finish(list(client))).data).toEqual(EMPTY_PAGE);
    expect(link.carried).toBeCloseTo(4_000_000);
  });

  it.for([
    { stalls: 1, code: undefined },
    { stalls: Infinity, code: "no_answer" },
  ])(
    "retries a page that stalls after the deadline, but not forever: %j",
    async ({ stalls, code }) => {
      let attempts = 0;
      const client = clientOver(async () => {
        const link = createLink(MEGABIT / 2);
        const stall = () => {
          link.bytesPerSecond = 0;
        };
        if (++attempts <= stalls) setTimeout(stall, 55_000);
        return download(link, 4_000_000, EMPTY_PAGE);
      });
      expect((await finish(list(client))).error?.code).toBe(code);
    },
  );

  it("keeps a snapshot alive while its pages take longer than it waits", async () => {
    const link = createLink(MEGABIT / 2);
    let usedAtMs = 0;
    const client = clientOver(async (url) => {
      const { snapshot, cursor, limit } = Object.fromEntries(new URL(url).searchParams);
      if (snapshot !== "new" && Date.now() - usedAtMs > SNAPSHOT_IDLE_MS)
        return Response.json(
          { code: "bad_cursor", retryable: false },
          { status: 400, headers: HEADERS },
        );
      usedAtMs = Date.now();
      const next = Number(cursor ?? 0) + 1;
      const page = { items: [], snapshot: "7", cursor: next < 3 ? `${next}` : null };
      return download(link, limit === "1" ? 100 : 4_000_000, page);
    });
    const read = createSnapshotReader(client, { pattern: "bloom-sstable", store: "a", prefix: "" });
    let restarts = 0;
    for (let position: string | null = ""; position !== null;) {
      const page: Page = await finish(read(position));
      restarts += Number(page.isVoid === true);
      position = page.next;
    }
    expect(restarts).toBe(1);
  });
});

import { describe, it } from "vitest";
import { deadlineAfter } from "../../kernel/deadline.ts";
import { UpstreamError } from "../../kernel/errors.ts";
import { seededRandom } from "../../kernel/seeded-random.ts";
import { type KeyRange, listKeys } from "./list.ts";
import { PARTITIONS, partitionOf } from "./partition.ts";
import type { RingClient } from "./protocol-context.ts";
import { modelPort } from "./test/model-port.ts";
import { NodeModel } from "./test/node-model.ts";

const NODES = ["a", "b", "c"];
const TENANT = "t";

/** Three responsive nodes with arbitrary keys. `a` leads all partitions, and has not yet recovered earlier writes. */
class Nodes {
  readonly #models = new Map(NODES.map((node) => [node, new NodeModel(() => this.#nowMs)]));
  readonly #random;
  #nowMs = 1_000_000;
  dead = "";

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    for (const model of this.#models.values()) {
      for (let partition = 0; partition < PARTITIONS; partition += 1) {
        model.partitions.set(partition, { promised: 1, text: "", counter: 0, complete: 0 });
      }
    }
  }

  store(key: string, nodes: readonly string[], tenant = TENANT): void {
    const at = { tenant, key };
    const value = { version: "1", valueBase64: "", contentType: "" };
    const record = { ballot: { epoch: 1, counter: 1 }, value, ops: "", atMs: 1 };
    const partition = partitionOf(at);
    const request = { partition, epoch: 1, expiresAtMs: 2_000_000, records: [{ key: at, record }] };
    for (const node of nodes) this.#models.get(node)?.accept(request);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.#random() * items.length)] as Item;
  }

  async list(range: Partial<KeyRange>) {
    const configuration = { epoch: 1, leader: "a", holders: NODES, members: NODES };
    const clock = () => this.#nowMs;
    const client: RingClient = {
      nodes: modelPort(async (node, happen) => {
        if (node !== this.dead) return happen(this.#models.get(node) as NodeModel);
        throw new UpstreamError({ dependency: "redis", fault: "timeout", outcome: "unknown" });
      }),
      map: {
        configurationOf: async () => configuration,
        isDoubtful: () => false,
        reportFailure: () => {},
        reportResponse: () => {},
        reportRollback: () => {},
        reportDeleted: () => {},
      },
      attempts: {
        deadline: deadlineAfter(clock, 2_000),
        clock,
        random: this.#random,
        sleep: async (ms) => {
          this.#nowMs += ms;
        },
      },
      afterReply: () => {},
    };
    const fullRange = { tenant: TENANT, prefix: "", after: null, limit: 100, ...range };
    const { places, isLast } = await listKeys(client, fullRange);
    return { keys: places.map(({ key }) => key.key), isLast };
  }
}

describe("a listing of keys", () => {
  it("includes every acknowledged key once, whichever two nodes have it and whichever one fails", async ({
    expect,
  }) => {
    for (let seed = 1; seed <= 20; seed += 1) {
      const nodes = new Nodes(seed);
      const keys = Array.from({ length: 150 }, (_, at) => `${nodes.pick(["x", "é", " /~"])}${at}`);
      for (const key of keys) {
        const lacking = nodes.pick(NODES);
        nodes.store(
          key,
          NODES.filter((node) => node !== lacking),
        );
      }
      const listed: string[] = [];
      let after: string | null = null;
      for (let isLast = false; !isLast;) {
        nodes.dead = nodes.pick(["", ...NODES]);
        const page = await nodes.list({ after, limit: nodes.pick([1, 7, 40]) });
        listed.push(...page.keys);
        after = page.keys.at(-1) ?? null;
        isLast = page.isLast;
      }
      expect(listed.toSorted(), `seed ${seed}`).toEqual(keys.toSorted());
    }
  });

  it("includes only the tenant's keys with this prefix", async ({ expect }) => {
    const nodes = new Nodes(1);
    for (const key of ["a", "a/1", "a/~", "a/é", "a0", "b/1"]) nodes.store(key, NODES);
    for (const tenant of ["t2", "s", "t!"]) nodes.store("a/other", NODES, tenant);
    const { keys, isLast } = await nodes.list({ prefix: "a/" });
    expect([keys.toSorted(), isLast]).toEqual([["a/1", "a/~", "a/é"], true]);
    expect((await nodes.list({})).keys).toHaveLength(6);
  });
});

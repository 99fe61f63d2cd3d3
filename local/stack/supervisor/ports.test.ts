import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import * as fc from "fast-check";
import { describe, it, onTestFinished } from "vitest";
import { freeBases } from "../../testing/processes/started-stack.ts";
import {
  findFreePortRange,
  REDIS_PORTS,
  takenPorts,
  takenPortsMessage,
  validatePortBases,
  WORKER_PORTS,
} from "./ports.ts";
import { reservePort, reserveStackPorts } from "./reserved-ports.ts";
import { portUses } from "./topology.ts";

describe("the ports of a stack", () => {
  it("are all different and lie within the bases' ranges", async ({ expect }) => {
    const base = fc.integer({ min: 1024, max: 65_000 });
    await fc.assert(
      fc.property(base, base, fc.boolean(), (port, redisPort, isSingleDatabase) => {
        fc.pre(validatePortBases({ port, redisPort }) === null);
        const uses = portUses({ port, redisPort }, isSingleDatabase);
        expect(new Set(uses.map((use) => use.port)).size).toBe(uses.length);
        for (const use of uses) {
          const [from, count] =
            use.option === "--port" ? [port, WORKER_PORTS] : [redisPort, REDIS_PORTS];
          expect(use.port).toBeGreaterThanOrEqual(from);
          expect(use.port).toBeLessThan(from + count);
        }
      }),
    );
  });

  it("name every server that listens", ({ expect }) => {
    const uses = portUses({ port: 8787, redisPort: 7400 }, false);
    expect(uses.filter(({ use }) => use.startsWith("redis-server")).length).toBe(13);
    expect(uses.filter(({ use }) => use.startsWith("redis-http")).length).toBe(13);
    expect(uses.filter(({ use }) => use.startsWith("replication")).length).toBe(4);
    expect(portUses({ port: 8787, redisPort: 7400 }, true).length).toBe(5);
  });
});

describe("validatePortBases", () => {
  it.for([
    [1023, 7400, "--port 1023"],
    [65_533, 7400, "--port 65533"],
    [8787, 65_505, "--redis-port 65505"],
    [8787, 8787, "overlap"],
    [8787, 8790, "overlap"],
    [8787, 8756, "overlap"],
  ] as const)("rejects %i and %i", ([port, redisPort, output], { expect }) => {
    expect(validatePortBases({ port, redisPort })).toContain(output);
  });

  it("accepts adjacent ranges, and the highest possible ones", ({ expect }) => {
    expect(validatePortBases({ port: 8787, redisPort: 8791 })).toBeNull();
    expect(validatePortBases({ port: 8787, redisPort: 8755 })).toBeNull();
    expect(validatePortBases({ port: 65_532, redisPort: 65_500 })).toBeNull();
  });
});

describe("takenPorts", () => {
  it("finds only the port that is in use", async ({ expect }) => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const taken = { port, use: "the Worker", option: "--port" } as const;
    expect(await takenPorts([taken])).toEqual([taken]);
    await new Promise((resolve) => server.close(resolve));
    expect(await takenPorts([taken])).toEqual([]);
  });
});

describe("findFreePortRange", () => {
  it("returns null when there are none above", async ({ expect }) => {
    const basesOf = (port: number) => ({ port, redisPort: 7400 });
    expect(await findFreePortRange(WORKER_PORTS, 65_534, basesOf)).toBeNull();
  });
});

describe("reserved ports", () => {
  it("are handed out only once, even before anything listens on them", async ({ expect }) => {
    const stacks = await Promise.all([reserveStackPorts(), reserveStackPorts()]);
    const ports = [
      ...stacks.flatMap(({ bases }) => portUses(bases, false, 2).map(({ port }) => port)),
      ...(await Promise.all([reservePort(), reservePort()])),
    ];
    for (const { release } of stacks) release();
    expect(new Set(ports).size).toBe(ports.length);
  });

  it("leave out a port that another program uses", async ({ expect }) => {
    const used = (await reservePort()) + 1;
    const other = createServer().on("error", () => undefined);
    await new Promise((resolve) =>
      other.listen(used, "127.0.0.1").once("listening", resolve).once("error", resolve),
    );
    onTestFinished(() => void other.close());
    expect(await reservePort()).not.toBe(used);
  });
});

describe("takenPortsMessage", async () => {
  const bases = await freeBases();

  it("names the port, its use, the option, and a command that keeps the other options", async ({
    expect,
  }) => {
    const message = await takenPortsMessage(
      [{ port: bases.redisPort + 26, use: "neon-http", option: "--redis-port" }],
      bases,
      { usage: "npm start", argv: ["--redis-port", "1", "--isolates", "2"] },
    );
    const [first, example] = message.split("\n");
    expect(first).toBe(
      `Port ${bases.redisPort + 26} (neon-http) is in use. Choose another with --redis-port.`,
    );
    expect(example).toMatch(/^For example: npm start -- --isolates 2 --redis-port \d+$/);
  });

  it("suggests ports that are free", async ({ expect }) => {
    const next = createServer();
    await new Promise<void>((resolve) => next.listen(bases.port + 103, "127.0.0.1", resolve));
    onTestFinished(() => void next.close());
    const message = await takenPortsMessage(portUses(bases, true), bases, {
      usage: "npm start",
      argv: [],
    });
    const suggested = /--port (\d+) --redis-port (\d+)$/.exec(message);
    const [port, redisPort] = [Number(suggested?.[1]), Number(suggested?.[2])];
    expect(port).toBeGreaterThan(bases.port + 100);
    expect(await takenPorts(portUses({ port, redisPort }, false, 2))).toEqual([]);
  });

  it("does not list all ports of another stack", async ({ expect }) => {
    const typed = { usage: "npm start", argv: [] };
    const message = await takenPortsMessage(portUses(bases, false), bases, typed);
    expect(message.split("\n").length).toBe(6);
    expect(message).toContain("29 more ports are in use.");
  });
});

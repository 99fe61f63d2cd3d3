import { describe, it, onTestFinished, vi } from "vitest";
import { writeStackFile } from "../../local/stack/stack-file.ts";
import { useTempDir } from "../../local/testing/temp-dir.ts";
import type { JourneyMeta } from "../protocol/journey-meta.ts";
import { isLoopback, resolveTarget, TargetError } from "../runner/target.ts";
import { estimateCost } from "./cost.ts";
import { OptionError, parseTiers, readLabOptions } from "./options.ts";

const running = new AbortController().signal;

const META: JourneyMeta = {
  pattern: "leaderboard",
  workload: "w",
  verifies: "v",
  consistency: "fresh",
  operations: [
    { id: "a", label: "A", kind: "read", share: 0.75, storeCommands: 2 },
    { id: "b", label: "B", kind: "write", share: 0.25, storeCommands: 8 },
  ],
  evidence: [],
  overheadRequests: 10,
  overheadCommands: 900,
};

describe("the lab's arguments", () => {
  it("measures every pattern with the light tier by default", ({ expect }) => {
    const options = readLabOptions([]);
    expect(options).toMatchObject({
      tiers: ["light"],
      patterns: null,
      target: null,
      vus: 64,
      repeats: null,
      limit: { quantile: 0.99, ms: 50 },
      isLimitGiven: false,
      failOnWorse: false,
      seed: 1,
      yes: false,
    });
  });

  it("accepts one tier, several or all, and rejects unknown tiers", ({ expect }) => {
    expect(parseTiers("all")).toEqual(["light", "medium", "heavy"]);
    expect(parseTiers("light,heavy")).toEqual(["light", "heavy"]);
    expect(() => parseTiers("huge")).toThrow(OptionError);
  });

  it("limits the number of callers", ({ expect }) => {
    expect(() => readLabOptions(["--vus", "0"])).toThrow(/between 1 and 256/);
    expect(() => readLabOptions(["--vus", "257"])).toThrow(/between 1 and 256/);
    expect(readLabOptions(["--vus", "256"]).vus).toBe(256);
  });

  it("parses the response time limit, and rejects invalid limits", ({ expect }) => {
    const given = readLabOptions(["--slo", "p95 < 1.5s"]);
    expect(given).toMatchObject({ limit: { quantile: 0.95, ms: 1_500 }, isLimitGiven: true });
    for (const wrong of ["p99", "p98<5ms", "p99<0ms", "p99<5", "p99>5ms", "p99<-5ms"]) {
      expect(() => readLabOptions(["--slo", wrong]), wrong).toThrow(
        /--slo must be p50.*"p99<50ms"/,
      );
    }
  });

  it("accepts --fail-on-worse only with a run to compare with", ({ expect }) => {
    expect(() => readLabOptions(["--fail-on-worse"])).toThrow(/needs --compare/);
    const options = readLabOptions(["--fail-on-worse", "--compare", "earlier"]);
    expect(options).toMatchObject({ failOnWorse: true, compare: "earlier" });
  });

  it("takes the key of a target from KV_LAB_KEY, unless --key is given", ({ expect }) => {
    vi.stubEnv("KV_LAB_KEY", "from-environment");
    onTestFinished(() => void vi.unstubAllEnvs());
    const target = ["--target", "https://kv.example.com"];
    expect(readLabOptions(target).key).toBe("from-environment");
    expect(readLabOptions([...target, "--key", "typed"]).key).toBe("typed");
    expect(readLabOptions([]).key).toBeNull();
  });

  it("needs a key with a target, and a target with a key", async ({ expect }) => {
    const options = { url: null, key: null, dataDir: "/nonexistent" };
    const log = () => {};
    await expect(
      resolveTarget({ ...options, url: "https://kv.example.com" }, log, running),
    ).rejects.toThrow(TargetError);
    await expect(resolveTarget({ ...options, key: "k" }, log, running)).rejects.toThrow(
      /--key needs --target/,
    );
    await expect(
      resolveTarget({ ...options, url: "kv.example.com", key: "k" }, log, running),
    ).rejects.toThrow(/must be a URL/);
  });

  it("counts only loopback addresses as the local machine", async ({ expect }) => {
    expect(["http://127.0.0.1:8787", "http://localhost", "http://[::1]:1"].every(isLoopback)).toBe(
      true,
    );
    expect(
      ["https://kv.example.com", "http://127.0.0.1.example.com", "http://10.0.0.1"].some(
        isLoopback,
      ),
    ).toBe(false);
    const target = await resolveTarget(
      { url: "https://kv.example.com/api/kv/", key: "k", dataDir: "/nonexistent" },
      () => {},
      running,
    );
    expect(target).toMatchObject({
      kind: "remote",
      name: "kv.example.com/api/kv",
      url: "https://kv.example.com/api/kv",
    });
  });
});

describe("the cost of a run", () => {
  it("counts all requests of each k6 run, and weights store commands by the operation mix", ({
    expect,
  }) => {
    const warmUp = { meta: META, requests: 2_000 };
    const light = { meta: META, requests: 1_000 };
    expect(estimateCost([warmUp, light])).toEqual({
      requests: 3_000 + 2 * 10,
      storeCommands: 3_000 * (0.75 * 2 + 0.25 * 8) + 2 * 900,
      // $0.30 for a million requests, $2 for a million commands.
      usd: expect.closeTo(0.03, 2),
    });
    expect(estimateCost([])).toEqual({ requests: 0, storeCommands: 0, usd: 0 });
  });
});

describe("a target on this machine", () => {
  const folder = useTempDir();
  const log = () => {};
  const resolveUrl = (url: string) =>
    resolveTarget({ url, key: "k", dataDir: folder }, log, running);

  it("is the local stack under any host name of the machine, but only on the port of the stack", async ({
    expect,
  }) => {
    const server = { id: "main", url: "http://127.0.0.1:1", token: "t", port: 1, pid: 1 };
    writeStackFile(folder, {
      url: "http://127.0.0.1:8787",
      isolates: [],
      key: "stack-key",
      tenant: "main",
      pid: process.pid,
      worker: { pid: process.pid },
      redis: { main: server, nodes: [], shards: [] },
      postgres: { url: "postgres://127.0.0.1:1", sqlUrl: "http://127.0.0.1:1" },
      faults: { url: "http://127.0.0.1:1" },
    });
    for (const url of ["http://localhost:8787", "http://127.0.0.1:8787/x", "http://[::1]:8787"]) {
      const target = await resolveUrl(url);
      expect(target).toMatchObject({ kind: "local", name: "local stack" });
      expect(target.stack()?.pid).toBe(process.pid);
    }
    const beside = await resolveUrl("http://localhost:8788");
    expect(beside).toMatchObject({ kind: "local", name: "localhost:8788" });
    expect(beside.stack()).toBeNull();
    const secure = await resolveUrl("https://localhost:8787");
    expect(secure.stack()).toBeNull();
    expect(await resolveUrl("https://kv.example.com:8443")).toMatchObject({
      kind: "remote",
      name: "kv.example.com:8443",
    });
  });

  it("never sends the local stack's key to another server", async ({ expect }) => {
    const options = { key: null, dataDir: folder };
    const stack = await resolveTarget({ ...options, url: "http://localhost:8787" }, log, running);
    expect(stack.key).toBe("stack-key");
    await expect(
      resolveTarget({ ...options, url: "http://localhost:8788" }, log, running),
    ).rejects.toThrow(TargetError);
  });
});

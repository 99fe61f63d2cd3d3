import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { createTempDir } from "../../../testing/temp-dir.ts";
import {
  ManagedProcess,
  type ProcessEvent,
  type ProcessPlan,
  restartDelayMs,
} from "./managed-process.ts";
import { childPids, identify } from "./process-identity.ts";

/** A child that reports `ready` and keeps running, unless configured otherwise. */
const SERVE = 'process.send({type:"ready"});setInterval(()=>{},1e9);';

interface Watched {
  readonly process: ManagedProcess;
  readonly events: ProcessEvent[];
}

function managed(script: string, more: Partial<ProcessPlan> = {}): Watched {
  const events: ProcessEvent[] = [];
  const plan: ProcessPlan = {
    id: "one",
    kind: "gateway",
    stopGraceMs: 1000,
    launch: () => ({ command: process.execPath, args: ["-e", script] }),
    ...more,
  };
  const made = new ManagedProcess(plan, (_, event) => events.push(event));
  onTestFinished(() => made.stop());
  return { process: made, events };
}

const isAlive = (pid: number) => identify(pid) !== null;

describe("a managed process", () => {
  it("is up when it reports that it is ready, and is started only once", async ({ expect }) => {
    const { process: one, events } = managed(SERVE);
    await Promise.all([one.start(), one.start()]);
    expect(one.snapshot()).toMatchObject({ state: "up", restarts: 0 });
    expect(events.map(({ kind }) => kind)).toEqual(["spawned", "ready"]);
  });

  it("comes back with another pid when it dies", async ({ expect }) => {
    const { process: one, events } = managed(SERVE);
    await one.start();
    const { pid } = one.snapshot();
    globalThis.process.kill(pid, "SIGKILL");
    await expect.poll(() => one.snapshot().restarts).toBe(1);
    await expect.poll(() => one.snapshot().state).toBe("up");
    expect(one.snapshot().pid).not.toBe(pid);
    expect(events).toContainEqual({ kind: "died", cause: "SIGKILL" });
  });

  it("ends its child processes when it dies", async ({ expect }) => {
    const { process: one } = managed(
      `const c=require("child_process").spawn(process.execPath,["-e","setInterval(()=>{},1e9)"]);
       process.send({type:"ready",workerPid:c.pid});setInterval(()=>{},1e9);`,
    );
    await one.start();
    const { pid, workerPid } = one.snapshot();
    expect(childPids(pid)).toEqual([workerPid]);
    globalThis.process.kill(pid, "SIGKILL");
    await expect.poll(() => isAlive(workerPid)).toBe(false);
  });

  it("stays down when it is held, until it is started", async ({ expect }) => {
    const { process: one, events } = managed(SERVE);
    await one.start();
    const { pid } = one.snapshot();
    await one.kill({ isHeld: true });
    expect(isAlive(pid)).toBe(false);
    expect(one.snapshot()).toMatchObject({ state: "held", pid, restarts: 0 });
    await one.start();
    expect(one.snapshot()).toMatchObject({ state: "up", restarts: 1 });
    expect(events.filter(({ kind }) => kind === "died")).toEqual([]);
  });

  it("reports why its first start failed, and does not retry", async ({ expect }) => {
    const { process: one } = managed('process.send({type:"failed",message:"no room"});');
    await expect(one.start()).rejects.toThrow("no room");
    expect(one.snapshot()).toMatchObject({ state: "stopped", restarts: 0 });
  });

  it("reports a program that does not exist", async ({ expect }) => {
    const { process: one } = managed("", {
      launch: () => ({ command: "/no/such/program", args: [] }),
    });
    await expect(one.start()).rejects.toThrow("ENOENT");
  });

  it("is killed after the grace period if it does not stop", async ({ expect }) => {
    const { process: one } = managed(`process.on("SIGINT",()=>{});${SERVE}`, { stopGraceMs: 50 });
    await one.start();
    const { pid } = one.snapshot();
    await one.stop();
    expect(isAlive(pid)).toBe(false);
    expect(one.snapshot().state).toBe("stopped");
    await expect(one.start()).rejects.toThrow("one was stopped");
  });

  it("can be stopped while its start is prepared", async ({ expect }) => {
    let isPreparing = false;
    const { process: one, events } = managed("", {
      launch: async (stopped) => {
        isPreparing = true;
        await once(stopped, "abort");
        throw stopped.reason;
      },
    });
    const started = expect(one.start()).rejects.toThrow("one was stopped");
    await expect.poll(() => isPreparing).toBe(true);
    await one.stop();
    await started;
    expect(events).toEqual([]);
  });

  it("tries again when a restart cannot be prepared", async ({ expect }) => {
    let launches = 0;
    const { process: one, events } = managed("", {
      launch: () => {
        if (++launches === 2) throw new Error("the disk is full");
        return { command: "sleep", args: ["60"], untilReady: () => Promise.resolve() };
      },
    });
    await one.start();
    await one.kill({ isHeld: false });
    await expect.poll(() => one.snapshot().state).toBe("up");
    expect(events).toContainEqual({ kind: "died", cause: "the disk is full" });
  });

  it("is killed with the reason when its readiness check fails", async ({ expect }) => {
    const untilReady = () => Promise.reject(new Error("a table is missing"));
    const { process: one } = managed("", {
      launch: () => ({ command: "sleep", args: ["600"], untilReady }),
    });
    await expect(one.start()).rejects.toThrow("one did not start: a table is missing");
    expect(isAlive(one.snapshot().pid)).toBe(false);
  });

  it("can be stopped while it never gets ready, and while it is paused", async ({ expect }) => {
    const { process: never, events } = managed("setInterval(()=>{},1e9)");
    const started = never.start();
    started.catch(() => undefined);
    await expect.poll(() => events).toEqual([{ kind: "spawned" }]);
    await never.stop();
    await expect(started).rejects.toThrow("SIGINT");
    const { process: paused } = managed(SERVE);
    await paused.start();
    expect(paused.pause()).toBe(true);
    expect(paused.pause()).toBe(false);
    await paused.stop();
    expect(paused.resume()).toBe(false);
    expect(isAlive(paused.snapshot().pid)).toBe(false);
  });

  it("stops gracefully even if it was paused", async ({ expect }) => {
    const dir = createTempDir();
    const marker = join(dir, "stopped");
    const { process: one } = managed(
      `process.on("SIGINT",()=>{require("fs").writeFileSync(${JSON.stringify(marker)},"");process.exit()});${SERVE}`,
      { stopGraceMs: 10_000 },
    );
    await one.start();
    one.pause();
    await one.stop();
    expect(existsSync(marker)).toBe(true);
  });

  it("removes its data only while it is down", async ({ expect }) => {
    const seen: boolean[] = [];
    const { process: one } = managed(SERVE, {
      wipe: async () => {
        seen.push(isAlive(one.snapshot().pid));
      },
    });
    await one.start();
    await one.wipe();
    expect(seen).toEqual([false]);
    expect(one.snapshot()).toMatchObject({ state: "up", restarts: 1 });
  });

  it("reports a new workerd behind the same process", async ({ expect }) => {
    const { process: one, events } = managed(
      'process.send({type:"ready",workerPid:11});process.on("message",(m)=>process.send({type:"ready",workerPid:12}));',
    );
    await one.start();
    expect(one.snapshot().workerPid).toBe(11);
    one.sendRequest({ type: "counters" }).catch(() => undefined);
    await expect.poll(() => one.snapshot().workerPid).toBe(12);
    expect(events.at(-1)).toEqual({ kind: "worker-replaced" });
  });

  it("matches replies to requests, and rejects a request that cannot get one", async ({
    expect,
  }) => {
    const { process: one } = managed(
      `process.on("message",(m)=>{if(m.type==="counters")setTimeout(()=>process.send({type:"counters",id:m.id,counters:{x:{id:m.id}}}),20/m.id)
       else process.exit()});process.send({type:"ready"});`,
    );
    await expect(one.sendRequest({ type: "counters" })).rejects.toThrow(
      "one is not running. Start it first.",
    );
    await one.start();
    const replies = await Promise.all([1, 2, 3].map(() => one.sendRequest({ type: "counters" })));
    expect(replies.map(({ counters }) => counters)).toEqual([1, 2, 3].map((id) => ({ x: { id } })));
    await expect(one.sendRequest({ type: "list-faults" })).rejects.toThrow("died");
  });

  it("can be checked from outside instead of reporting that it is ready", async ({ expect }) => {
    const { process: one } = managed("", {
      launch: () => ({
        command: "sleep",
        args: ["60"],
        untilReady: () => Promise.resolve(),
      }),
    });
    await one.start();
    expect(one.snapshot().state).toBe("up");
  });
});

describe("restartDelayMs", () => {
  it("is 0 at first, then grows to at most a second", ({ expect }) => {
    expect([0, 1, 2, 3, 4, 6, 7, 100].map(restartDelayMs)).toEqual([
      0, 0, 50, 100, 200, 800, 1000, 1000,
    ]);
  });
});

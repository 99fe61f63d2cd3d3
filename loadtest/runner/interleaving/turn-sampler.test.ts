import { describe, it } from "vitest";
import { startTurnSampler } from "./turn-sampler.ts";

const [LAB, SUPERVISOR, MAIN_WORKER, REDIS] = [1, 2, 3, 4];
const A = { workerPid: 10, generatorPid: 11 };
const B = { workerPid: 20, generatorPid: 21 };

describe("sessions that take turns", () => {
  it("are charged with the stores during their turns, and with their own Worker always", async ({
    expect,
  }) => {
    const processes = [LAB, SUPERVISOR, MAIN_WORKER, REDIS, 10, 11, 20, 21].map((pid) => ({
      pid,
      parentPid: 0,
      command: "",
      cpuMs: 500,
      rssKib: 1_000,
      isStopped: false,
    }));
    const read = async () => structuredClone(processes);
    const use = (pid: number, cpuMs: number, kib = 0) => {
      for (const one of processes.filter((process) => process.pid === pid)) {
        one.cpuMs += cpuMs;
        one.rssKib += kib;
      }
    };
    const redis = [{ id: "main", pid: REDIS }];
    const stack = { supervisorPid: SUPERVISOR, workerPid: MAIN_WORKER, redis };
    const sampler = await startTurnSampler({ labPid: LAB, stack }, [A, B], {
      all: read,
      some: read,
    });
    use(A.workerPid, 30, 7);
    use(REDIS, 10, 100);
    await sampler.charge([A, 50]);
    use(A.workerPid, 20);
    use(B.workerPid, 40);
    use(REDIS, 60, 900);
    await sampler.charge([B, 100]);
    await sampler.charge([A, 5]);

    const series = (session: typeof A, role: string) =>
      sampler.resources(session).processes.find((one) => one.role === role);
    expect(sampler.resources(A).timesMs).toEqual([0, 50, 55]);
    expect(series(A, "worker")).toMatchObject({
      cpuMs: [0, 30, 20],
      rssKib: [1_000, 1_007, 1_007],
    });
    expect(series(A, "redis")).toMatchObject({ cpuMs: [0, 10, 0], rssKib: [1_000, 1_100, 1_100] });
    expect(series(B, "worker")?.cpuMs).toEqual([0, 40]);
    // The other Worker is part of the measurement, and must not count as another program.
    expect(series(B, "lab")?.cpuMs).toEqual([0, 20]);
  });
});

describe("sessions that send at the same time", () => {
  it("are each charged with their own generator, and with the rest while they sent", async ({
    expect,
  }) => {
    let cpuMs = 0;
    const process = { parentPid: 0, command: "", rssKib: 1, isStopped: false };
    const read = async () => [LAB, 11, 21].map((pid) => ({ ...process, pid, cpuMs }));
    const [a, b] = [
      { ...A, workerPid: null },
      { ...B, workerPid: null },
    ];
    const sampler = await startTurnSampler({ labPid: LAB, stack: null }, [a, b], {
      all: read,
      some: read,
    });
    cpuMs = 40;
    await sampler.charge([a, 250], [b, 1_000]);
    const charged = (session: typeof a) =>
      sampler.resources(session).processes.map((one) => `${one.role} ${one.cpuMs[1]}`);
    expect(charged(a)).toEqual(["generator 40", "lab 20"]);
    expect(charged(b)).toEqual(["generator 40", "lab 80"]);
  });
});

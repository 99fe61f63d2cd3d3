import { mkdirSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it, onTestFinished } from "vitest";
import { LOCALHOST } from "../../../../shared/config/origins.ts";
import { freeBases } from "../../../testing/processes/started-stack.ts";
import { createTempDir } from "../../../testing/temp-dir.ts";
import { controlPort } from "../ports.ts";
import { startControlServer } from "./control-server.ts";
import { latestReport } from "./lab-report.ts";

describe("the report in the console", () => {
  it("is the latest run's, or the example until there is a run", async ({ expect }) => {
    const dir = createTempDir();
    expect(await latestReport(join(dir, "none"))).toMatch(/This is an example.*npm run lab.*<h1>/);
    for (const [run, at] of [
      ["a", 2],
      ["b", 1],
      ["example", 3],
    ] as const) {
      mkdirSync(join(dir, run));
      writeFileSync(join(dir, run, "report.html"), run);
      utimesSync(join(dir, run, "report.html"), at, at);
    }
    mkdirSync(join(dir, "stopped"));
    expect(await latestReport(dir)).toBe("a");
  });

  it("can be framed by the pages of wrangler dev, links to their panels and lessons, and reports read errors", async ({
    expect,
  }) => {
    const resultsDir = createTempDir();
    const port = controlPort((await freeBases()).redisPort);
    const handle = async () => ({ status: 200 });
    const options = { port, key: "key", origins: [LOCALHOST], resultsDir, handle };
    const server = await startControlServer(options);
    onTestFinished(server.close);
    const url = `http://127.0.0.1:${port}/report`;
    const framedBy = (referer: string) => fetch(url, { headers: { referer } });
    const example = await framedBy("http://localhost:5555/");
    const links = [...(await example.text()).matchAll(/href="([^"]*leaderboard[^"]*)"/g)];
    const [page, panel] = links.map(([, link]) => link);
    expect(panel).toBe("http://localhost:5555/#/leaderboard");
    expect(page).toBe("http://localhost:5555/console/lessons/leaderboard");
    expect(await (await framedBy("http://other.test/")).text()).not.toContain("other.test");
    // The console may be on any free port.
    expect(example.headers.get("content-security-policy")).toContain(
      "frame-ancestors http://localhost:* http://127.0.0.1:*",
    );
    mkdirSync(join(resultsDir, "run", "report.html"), { recursive: true });
    const unreadable = await fetch(url);
    expect(unreadable.status).toBe(500);
    expect(await unreadable.text()).toContain("EISDIR");
  });
});

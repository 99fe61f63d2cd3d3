import { readFileSync } from "node:fs";
import { describe, it } from "vitest";
import { readConfig } from "../../shared/config/config.ts";
import { healthText, prometheusText } from "../http/metrics/prometheus.ts";
import { evaluateAlerts } from "./alerts.ts";

const page = (path: string) => readFileSync(new URL(`../../docs/${path}`, import.meta.url), "utf8");

describe("the on-call pages", () => {
  it.for(["monitoring/alarm.yml", "monitoring/grafana.json", "on-call.md"])(
    "%s names only metrics that exist",
    (path, { expect }) => {
      const text = healthText({}, []) + prometheusText({});
      const named = page(path).match(/edge_kv_(?!items)\w+/g) ?? [];
      const isKnown = (name: string) =>
        text.includes(`# TYPE ${name.replace(/_(?:bucket|sum|count)$/, "")} `);
      expect([named.length > 0, named.filter((name) => !isKnown(name))]).toEqual([true, []]);
    },
  );

  it.for(["on-call.md", "recovery.md", "databases.md"])(
    "%s calls only routes that exist",
    (path, { expect }) => {
      const routes = page("../shared/client/api.ts").match(/(?<=")[A-Z]+ \/[^"]*(?=":)/g) ?? [];
      const shapes = routes.map((route) => new RegExp(`^${route.replace(/\{\w+\}/g, "[^/]+")}$`));
      const calls = (page(path).match(/(?<=\bkv )[A-Z]+ \/[^\s`]*/g) ?? []).map((call) =>
        call.replace("PATTERN", "coordinator-ring"),
      );
      const unknown = calls.filter((call) => !shapes.some((shape) => shape.test(call)));
      expect([calls.length > 0, unknown]).toEqual([true, []]);
    },
  );

  it("show an alert as the Worker reports it", ({ expect }) => {
    const findings = {
      failing: [{ pattern: "bloom-sstable", cause: "corrupt", isAlarm: true, forMs: 0 }],
      withDeadLetters: [{ of: "main/orders", group: "emails", hasDeadLetters: true, version: 1 }],
      stopped: [],
      isEmptied: false,
    };
    const [corrupt, dead] = evaluateAlerts(readConfig({}), findings, []).slice(-2);
    const text = page("on-call.md");
    expect(text).toContain(JSON.stringify({ cause: corrupt?.cause, detail: corrupt?.detail }));
    const metrics = healthText({}, [["alarm", { cause: `${dead?.cause}`, ...dead?.labels }, 1]]);
    expect(text).toContain(/^edge_kv_alarm.*/m.exec(metrics)?.[0]);
  });
});

import { mainRedis, redisNodes } from "../deployment.ts";
import { it, rehearse } from "../rehearse.ts";
import { KEYS, readKeys, writeKeys } from "../sample-keys.ts";

const PATTERNS = [
  ["coordinator-ring", "ring"],
  ["quorum-consistency", "quorum"],
] as const;

rehearse("recovery.md", "Bootstrap", (page) => {
  it.for(PATTERNS)("restarts %s on empty nodes", async ([PATTERN, name], { app, expect }) => {
    const nodes = await Promise.all([app.startRedis(), app.startRedis(), app.startRedis()]);
    await app.deploy({ ...mainRedis(await app.startRedis()), REDIS_NODES: redisNodes(nodes) });
    const keys = app.client()[name];
    await writeKeys(keys, "exported");
    await app.run(`npx edge-kv-patterns export --all backup --pattern ${PATTERN} --target $URL`);
    for (const node of nodes) await node.restore([]);

    const { operation } = await app.json(page.command("bootstrap", { PATTERN }));
    const poll = page.command("operations", { PATTERN, OPERATION: operation });
    await expect.poll(() => app.json(poll)).toMatchObject({ state: "done" });
    await app.run(page.command("import", { "coordinator-ring": PATTERN }));
    expect(await readKeys(keys)).toEqual({ exported: KEYS.length });
  });
});

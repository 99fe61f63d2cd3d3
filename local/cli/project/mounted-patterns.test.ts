import { describe, it } from "vitest";
import { PATTERNS } from "../../../shared/patterns.ts";
import { detectUsage } from "./app-needs.ts";
import { findUnmounted } from "./mounted-patterns.ts";

const IMPORTS = `import { patterns } from "edge-kv-patterns";
import { tooling, withTooling as wrap } from "edge-kv-patterns/tooling";
import { leaderboard as boards } from "edge-kv-patterns/leaderboard";
import { lineStreams } from "edge-kv-patterns/line-streams";
import { shared } from "./shared";`;
const SHARED = `import { leaderboard } from "edge-kv-patterns/leaderboard";
export const shared = [leaderboard] as const;`;
const MOUNT = "tooling({ patterns: [boards, lineStreams] });";

function unmounted(code: string) {
  const files = [
    { path: "/app/index.ts", text: `${IMPORTS}\n${code}` },
    { path: "/app/shared.ts", text: SHARED },
  ];
  return findUnmounted(files, detectUsage(files.map(({ text }) => text)));
}

describe("findUnmounted", () => {
  it.for([
    [MOUNT, []],
    ["tooling({ patterns: [boards /* , lineStreams */] })", ["line-streams"]],
    ["export default wrap({ fetch }, { patterns: [lineStreams] })", ["leaderboard"]],
    ["const options = { patterns: [...shared] }; tooling(options)", ["line-streams"]],
    ["tooling({ patterns: shared }); tooling({ patterns: [lineStreams] })", []],
    [`${MOUNT} db.store("a")`, []],
    [
      `${MOUNT} db.store("a"); export { SstableStore } from "edge-kv-patterns/durable-objects"`,
      ["bloom-sstable"],
    ],
  ] as const)("reads %s", ([code, missing], { expect }) => {
    expect(unmounted(code)).toEqual({ ids: missing, isCertain: true });
  });

  it.for([
    ["tooling({ patterns: choose() })", ["line-streams", "leaderboard"]],
    ["tooling({ patterns: [boards, ...imported] })", ["line-streams"]],
    ["const loop = [...loop]; tooling({ patterns: loop })", ["line-streams", "leaderboard"]],
  ] as const)("cannot tell from the imports what %s has", ([code, unseen], { expect }) => {
    const { ids, isCertain } = unmounted(code);
    expect([new Set(ids), isCertain]).toEqual([new Set(unseen), false]);
  });

  it("covers every pattern", ({ expect }) => {
    const calls = "store cached ring.get lock quorum.get limiter sessions shards.get".split(" ");
    const code = `tooling({ patterns: [] }); ${calls.map((call) => `kv.${call}("a");`).join("")}`;
    expect(unmounted(code).ids).toEqual(PATTERNS.map(({ id }) => id));
  });
});

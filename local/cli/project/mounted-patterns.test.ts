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
    ["tooling({ patterns: choose() }); patterns(env).stores()", ["bloom-sstable"]],
    ["const loop = [...loop]; tooling({ patterns: loop })", []],
    [`${MOUNT} db.store("a")`, []],
    [
      `${MOUNT} db.store("a"); export { SstableStore } from "edge-kv-patterns/durable-objects"`,
      ["bloom-sstable"],
    ],
  ] as const)("reads %s", ([code, missing], { expect }) => {
    expect(unmounted(code)).toEqual(missing);
  });

  it("covers every pattern", ({ expect }) => {
    const calls = "store cached ring.get lock quorum.get limiter sessions shards.get".split(" ");
    const code = `tooling({ patterns: [] }); ${calls.map((call) => `kv.${call}("a");`).join("")}`;
    expect(unmounted(code)).toEqual(PATTERNS.map(({ id }) => id));
  });
});

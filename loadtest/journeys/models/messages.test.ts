import { describe, it } from "vitest";
import { firstIndexes } from "../../protocol/tasks.ts";
import { type Message, messageViolations, planRequest } from "./messages.ts";

const RUN = { seed: 3, indexes: firstIndexes(200), shares: [0.5, 0.5], produced: 0 };

function soundMessages(): Message[] {
  const indices = RUN.indexes;
  return indices
    .map((index) => ({ index, ...planRequest(RUN.seed, index, RUN.shares) }))
    .filter(({ operation }) => operation === RUN.produced)
    .map(({ index, key }) => ({ id: `${1_000 + index}-0-1`, partition: 1, key, index }));
}

function findViolations(change: (messages: Message[]) => void): string {
  const messages = soundMessages();
  change(messages);
  return messageViolations(RUN, messages).join("\n");
}

describe("the check of the line-streams journey", () => {
  it("accepts every message once and in order", ({ expect }) => {
    expect(findViolations(() => {})).toBe("");
  });

  it("lets only a message with an unknown outcome be missing, and none exist twice", ({
    expect,
  }) => {
    const messages = soundMessages();
    const last = messages.slice(-1);
    const run = { ...RUN, unknown: new Set(last.map(({ index }) => index)) };
    const stored = [messages, messages.slice(0, -1), messages.slice(1), [...messages, ...last]];
    expect(stored.map((one) => messageViolations(run, one).length)).toEqual([0, 0, 1, 1]);
  });

  it("finds a message that is lost, duplicated, out of order or unknown", ({ expect }) => {
    const hot = (messages: Message[]) => messages.filter(({ key }) => key === "key-0");
    expect(findViolations((messages) => messages.pop())).toMatch(/exists 0 times/);
    expect(findViolations((messages) => messages.push(...messages.slice(-1)))).toMatch(/2 times/);
    expect(
      findViolations((messages) => {
        const [first, second] = hot(messages);
        if (!first || !second) throw new Error("a hot key has two messages");
        const [at, behind] = [messages.indexOf(first), messages.indexOf(second)];
        messages[at] = second;
        messages[behind] = first;
      }),
    ).toMatch(/came after/);
    expect(
      findViolations((messages) =>
        messages.push({ id: "9-0-1", partition: 1, key: "x", index: 0 }),
      ),
    ).toMatch(/has the key x|which produced none/);
    expect(
      findViolations((messages) => {
        const last = hot(messages).at(-1);
        if (last) messages[messages.indexOf(last)] = { ...last, partition: 2 };
      }),
    ).toMatch(/two partitions/);
  });
});

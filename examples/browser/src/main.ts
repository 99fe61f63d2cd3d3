import { createClient } from "edge-kv-patterns/client";

// Every visitor can read this key. Its only scope should be leaderboard:read.
const { VITE_URL, VITE_KEY } = import.meta.env;
const kv = createClient({ url: VITE_URL, key: VITE_KEY });

const ranking = document.querySelector("#ranking");
const status = document.querySelector("#status");

async function refresh(): Promise<void> {
  let problem = "";
  try {
    const { entries } = await kv.leaderboard("arena").top();
    ranking?.replaceChildren(...entries.map(row));
  } catch (error) {
    problem = String(error);
  }
  if (status) status.textContent = problem;
  setTimeout(refresh, 2_000);
}

function row({ member, score }: { member: string; score: number }): HTMLLIElement {
  const points = document.createElement("b");
  points.textContent = score.toLocaleString("en");
  const item = document.createElement("li");
  item.append(member, points);
  return item;
}

await refresh();

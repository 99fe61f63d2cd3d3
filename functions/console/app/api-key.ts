/**
 * @module
 * The console's API key. It comes from the link that `npm start` prints, from the sign-in form or from another tab, and
 * is forgotten when the last tab closes.
 */
import { effect, signal } from "@preact/signals";
import { createClient } from "../../../shared/client/index.ts";

const STORED_AS = "edge-kv-patterns.key";

/** Null until somebody signs in. */
export const key = signal(takeFromAddress() ?? sessionStorage.getItem(STORED_AS));

/** Why the last key was refused. */
export const problem = signal<string | null>(null);

effect(() => {
  if (key.value === null) sessionStorage.removeItem(STORED_AS);
  else sessionStorage.setItem(STORED_AS, key.value);
});

// The link opened in a tab that shows the console already.
addEventListener("hashchange", () => {
  key.value = takeFromAddress() ?? key.value;
});

/** A link that is opened in a new tab does not take `sessionStorage` with it. Only pages of this origin hear the channel. */
const tabs = new BroadcastChannel(STORED_AS);
tabs.onmessage = ({ data }: MessageEvent<"ask" | "sign out" | { readonly key: string }>) => {
  if (data === "sign out") key.value = null;
  else if (data !== "ask") key.value ??= data.key;
  else if (key.value !== null) tabs.postMessage({ key: key.value });
};
if (key.value === null) tabs.postMessage("ask");

/** In all tabs: else the next one would sign this one in again. */
export function signOut(): void {
  key.value = null;
  tabs.postMessage("sign out");
}

/** Signs out, and says why, if the service refuses the key that came with a link or was good before. */
export async function checkKey(): Promise<void> {
  const given = key.value;
  if (given !== null && !(await isKnown(given)) && key.value === given) key.value = null;
}

/** Also true if the service does not answer: the line of the stores tells that. */
export async function isKnown(given: string): Promise<boolean> {
  try {
    const { error } = await createClient({ url: location.origin, key: given }).request(
      "GET /metrics",
    );
    problem.value =
      error?.code === "unauthorized" ? "This API key is not valid. Check it and try again." : null;
  } catch (error) {
    problem.value = error instanceof Error ? error.message : String(error);
  }
  return problem.value === null;
}

/** `#key=…` never reaches a server. It must not stay in the address either: people copy that, and browsers keep it. */
function takeFromAddress(): string | null {
  const given = new URLSearchParams(location.hash.slice(1)).get("key");
  if (given !== null) history.replaceState(null, "", location.pathname);
  return given;
}

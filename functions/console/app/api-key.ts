/**
 * @module
 * The console's API key. It comes from the link that `npm start` prints, from the sign-in form or from another tab, and
 * is forgotten when the last tab closes.
 */
import { effect, signal } from "@preact/signals";
import { invalidAddress } from "../../../shared/client/client.ts";
import { createClient } from "../../../shared/client/index.ts";

const STORAGE_KEY = "edge-kv-patterns.key";

/** The API key, or null until the user signs in. */
export const key = signal(sessionStorage.getItem(STORAGE_KEY));

/** Why the last key was rejected. */
export const signInError = signal<string | null>(null);

signInFromUrl();

effect(() => {
  if (key.value === null) sessionStorage.removeItem(STORAGE_KEY);
  else sessionStorage.setItem(STORAGE_KEY, key.value);
});

// Handles a sign-in link that is opened in a tab that already shows the console.
addEventListener("hashchange", signInFromUrl);

/**
 * Shares the key between tabs, because a new tab does not inherit `sessionStorage`. Only pages of this origin receive
 * the messages.
 */
const tabs = new BroadcastChannel(STORAGE_KEY);
tabs.onmessage = ({ data }: MessageEvent<"ask" | "sign out" | { readonly key: string }>) => {
  if (data === "sign out") key.value = null;
  else if (data !== "ask") key.value ??= data.key;
  else if (key.value !== null) tabs.postMessage({ key: key.value });
};
if (key.value === null && signInError.value === null) tabs.postMessage("ask");

/** Signs out in all tabs. Otherwise another tab would sign this one in again. */
export function signOut(): void {
  key.value = null;
  tabs.postMessage("sign out");
}

/**
 * Signs out and shows the reason if the service rejects the current key, which may come from a link or have been valid
 * earlier.
 */
export async function checkKey(): Promise<void> {
  const candidateKey = key.value;
  if (candidateKey !== null && !(await isKeyAccepted(candidateKey)) && key.value === candidateKey)
    key.value = null;
}

/** Whether the service accepts the key. Also true if the service is unreachable, which the status bar reports. */
export async function isKeyAccepted(candidateKey: string): Promise<boolean> {
  try {
    const { error } = await createClient({ url: location.origin, key: candidateKey }).request(
      "GET /metrics",
    );
    signInError.value =
      error?.code === "unauthorized" ? "This API key is not valid. Check it and try again." : null;
  } catch (error) {
    signInError.value = error instanceof Error ? error.message : String(error);
  }
  return signInError.value === null;
}

/**
 * Reads `#key=…` and removes it from the URL. A fragment never reaches a server, but people copy URLs and browsers
 * store them in the history.
 */
function signInFromUrl(): void {
  const candidateKey = new URLSearchParams(location.hash.slice(1)).get("key");
  if (candidateKey === null) return;
  history.replaceState(null, "", location.pathname + location.search);
  const isWellFormed = invalidAddress({ url: location.origin, key: candidateKey }) === null;
  key.value = isWellFormed ? candidateKey : null;
  signInError.value = isWellFormed
    ? null
    : "The API key in this link is missing or has a stray character. Copy the link again, or enter the key.";
}

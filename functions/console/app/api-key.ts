/**
 * @module
 * The console's API key. It comes from the link that `npm start` prints, from the sign-in form or from another tab, and
 * is forgotten when the last tab closes.
 */
import { effect, signal } from "@preact/signals";
import { invalidAddress } from "../../../shared/client/client.ts";
import { SCOPES_HEADER } from "../../../shared/tooling.ts";
import { keyScopes } from "../view/key-scopes.ts";
import { createExactClient } from "./exact-client.ts";

const STORAGE_KEY = "edge-kv-patterns.key";
/**
 * Identifies the latest sign-out, in `localStorage`. A tab stores it with its key, and so notices a later sign-out even
 * if it was showing another page at the time.
 */
const SIGN_OUT_KEY = "edge-kv-patterns.sign-out";

/** The API key, or null until the user signs in. */
export const key = signal(sessionStorage.getItem(STORAGE_KEY));

/** Why the last key was rejected. */
export const signInError = signal<string | null>(null);

const latestSignOut = () => localStorage.getItem(SIGN_OUT_KEY) ?? "";

followSignOut();
signInFromUrl();

effect(() => {
  keyScopes.value = undefined;
  sessionStorage.setItem(SIGN_OUT_KEY, latestSignOut());
  if (key.value === null) sessionStorage.removeItem(STORAGE_KEY);
  else sessionStorage.setItem(STORAGE_KEY, key.value);
});

addEventListener("storage", followSignOut);
addEventListener("pageshow", followSignOut);

// Handles a sign-in link that is opened in a tab that already shows the console.
addEventListener("hashchange", signInFromUrl);

/**
 * Shares the key between tabs, because a new tab does not inherit `sessionStorage`. Only pages of this origin receive
 * the messages.
 */
const tabs = new BroadcastChannel(STORAGE_KEY);
tabs.onmessage = ({ data }: MessageEvent<"ask" | { readonly key: string }>) => {
  followSignOut();
  if (data !== "ask") key.value ??= data.key;
  else if (key.value !== null) tabs.postMessage({ key: key.value });
};
if (key.value === null && signInError.value === null) tabs.postMessage("ask");

/** Signs out in all tabs. Otherwise another tab would sign this one in again. */
export function signOut(): void {
  localStorage.setItem(SIGN_OUT_KEY, String(Math.random()));
  followSignOut();
}

function followSignOut(): void {
  if (sessionStorage.getItem(SIGN_OUT_KEY) !== latestSignOut()) key.value = null;
}

/**
 * Finds out what the current key may do. Signs out and shows the reason if the service rejects it, because it may come
 * from a link or have been valid earlier.
 */
export async function checkKey(): Promise<void> {
  const candidateKey = key.value;
  if (candidateKey !== null && !(await isKeyAccepted(candidateKey)) && key.value === candidateKey)
    key.value = null;
}

/** Whether the service accepts the key. Also true if the service is unreachable, which the status bar reports. */
export async function isKeyAccepted(candidateKey: string): Promise<boolean> {
  try {
    // The first page of this list reads no store.
    const kv = createExactClient({ url: location.origin, key: candidateKey });
    const { error, response } = await kv.request("GET /tenants");
    if (key.value === candidateKey)
      keyScopes.value = response?.headers.get(SCOPES_HEADER)?.split(" ") ?? keyScopes.value ?? null;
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

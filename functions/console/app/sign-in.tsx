/**
 * @module
 * The page for visitors without an API key. It introduces the project and prompts for a key.
 */

import { isKeyAccepted, key, signInError } from "./api-key.ts";
import { Cards } from "./home.tsx";

export function SignIn() {
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const enteredKey = String(
      new FormData(event.currentTarget as HTMLFormElement).get("key"),
    ).trim();
    if (await isKeyAccepted(enteredKey)) key.value = enteredKey;
  };
  return (
    <main class="sign-in">
      <h1>edge-kv-patterns</h1>
      <p class="lead">
        Locks, rate limits, sessions, queues, leaderboards, caches and replicated keys, as a service
        on Cloudflare Workers. This is its console: watch each pattern in action and browse its
        data. The <a href="/docs">API reference</a> needs no key.
      </p>
      <form onSubmit={submit}>
        <label>
          API key <input name="key" type="password" autocomplete="off" required />
        </label>
        <button type="submit" class="action main">
          Sign in
        </button>
      </form>
      {signInError.value !== null && (
        <p class="problem" role="alert">
          {signInError.value}
        </p>
      )}
      <p class="soft">
        {LOCAL_STACK
          ? "npm start prints the key, and a link that signs you in."
          : "Ask the operator of this deployment for a key. The browser forgets it when you close the last tab."}
      </p>
      <Cards />
    </main>
  );
}

/**
 * @module
 * The page for visitors without an API key. It introduces the project and prompts for a key.
 */

import { isKeyAccepted, key, problem } from "./api-key.ts";
import { Cards } from "./home.tsx";

export function SignIn() {
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const given = String(new FormData(event.currentTarget as HTMLFormElement).get("key")).trim();
    if (await isKeyAccepted(given)) key.value = given;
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
      {problem.value !== null && (
        <p class="problem" role="alert">
          {problem.value}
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

import { env, waitUntil } from "cloudflare:workers";
import { type OAuthHelpers, OAuthProvider } from "@cloudflare/workers-oauth-provider";
import { describe, it } from "vitest";
import { toBase64Url } from "../../../shared/kernel/encoding/base64.ts";
import { patterns } from "../../direct/index.ts";
import { newName } from "../../direct/test/transports.ts";
import { kvNamespace } from "../kv-namespace/index.ts";

const VALUE_BYTES_MAX = 262_144;
const newStore = () => patterns(env).store(newName());

describe("kvNamespace", () => {
  it("rejects what exceeds the limits of a store, and keeps the old value", async ({ expect }) => {
    const namespace = kvNamespace(newStore());
    const largest = '"'.repeat(VALUE_BYTES_MAX);
    await namespace.put("a", largest, { expirationTtl: 366 * 86_400 });
    let isCanceled = false;
    const endless = new ReadableStream({
      pull: (controller) => controller.enqueue(new Uint8Array(65_536)),
      cancel() {
        isCanceled = true;
      },
    });
    await expect(namespace.put("a", `${largest}x`)).rejects.toThrow("256 KiB");
    await expect(namespace.put("a", largest, { metadata: 1 })).rejects.toThrow("256 KiB");
    await expect(namespace.put("a", endless)).rejects.toThrow("256 KiB");
    await expect(namespace.put("a", "", { expirationTtl: 4e7 })).rejects.toThrow("366 days");
    await expect(namespace.put("a", "", { expiration: Date.now() })).rejects.toThrow("in seconds");
    expect([await namespace.get("a"), isCanceled]).toEqual([largest, true]);
  });

  it("fills a page even if its values do not fit into one response", async ({ expect }) => {
    const namespace = kvNamespace(newStore());
    const names = [..."abcdefghijklmnop"];
    const value = new Uint8Array(250_000);
    for (const name of names) await namespace.put(name, value, { metadata: { name } });
    const { keys, list_complete } = await namespace.list();
    expect(keys).toEqual(names.map((name) => ({ name, metadata: { name } })));
    expect(list_complete).toBe(true);
  });

  it("shares its keys with the store's own methods", async ({ expect }) => {
    const store = patterns(env).store<{ theme: string }>(newName());
    const namespace: KVNamespace = kvNamespace(store);
    await namespace.put("ann", '{"theme":"dark"}', { expirationTtl: 120 });
    await store.set("bob", { theme: "light" });
    const { value, expiresInMs = 0 } = (await store.entry("ann")) ?? {};
    expect([value, Math.ceil(expiresInMs / 60_000)]).toEqual([{ theme: "dark" }, 2]);
    expect(await namespace.get("bob", "json")).toEqual({ theme: "light" });
  });

  it("converts a key to a string as Workers KV does, but does not store undefined", async ({
    expect,
  }) => {
    const namespace = kvNamespace(newStore());
    expect(await namespace.get(null as never)).toBeNull();
    await expect(namespace.put("a", undefined as never)).rejects.toThrow("must be a string");
  });

  it("takes only a store", ({ expect }) => {
    expect(() => kvNamespace(patterns(env).ring as never)).toThrow("kv.store(name)");
  });
});

it("Cloudflare's OAuth provider issues, refreshes and revokes a token", async ({ expect }) => {
  type OAuthEnv = { OAUTH_KV: KVNamespace; OAUTH_PROVIDER?: OAuthHelpers };
  const origin = "https://app.example";
  const provider = new OAuthProvider<OAuthEnv>({
    apiRoute: "/api",
    apiHandler: { fetch: (_request, _env, { props }) => Response.json(props) },
    defaultHandler: {
      async fetch(incoming, { OAUTH_PROVIDER: helpers }) {
        if (helpers === undefined) throw new Error("The provider has not added its helpers.");
        const request = await helpers.parseAuthRequest(incoming);
        const grant = { request, userId: "ann", scope: [], metadata: {}, props: { user: "ann" } };
        return new Response((await helpers.completeAuthorization(grant)).redirectTo);
      },
    },
    authorizeEndpoint: "/authorize",
    tokenEndpoint: "/token",
    clientRegistrationEndpoint: "/register",
    resourceMetadata: { resource: `${origin}/api`, authorization_servers: [origin] },
  });
  const OAUTH_KV = kvNamespace(newStore());
  const send = (path: string, init?: RequestInit) =>
    provider.fetch(new Request(origin + path, init), { OAUTH_KV }, { waitUntil } as never);

  const redirect_uri = "https://client.example/callback";
  const registered = await send("/register", {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ redirect_uris: [redirect_uri], token_endpoint_auth_method: "none" }),
  });
  const { client_id } = await registered.json<{ client_id: string }>();
  const post = (fields: Record<string, string>) =>
    send("/token", { method: "POST", body: new URLSearchParams({ client_id, ...fields }) });
  type Tokens = { access_token: string; refresh_token: string };
  const refresh = ({ refresh_token }: Tokens) =>
    post({ grant_type: "refresh_token", refresh_token });
  const callApi = ({ access_token }: Tokens) =>
    send("/api", { headers: { Authorization: `Bearer ${access_token}` } });

  const code_verifier = "v".repeat(43);
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(code_verifier));
  const query = new URLSearchParams({
    response_type: "code",
    client_id,
    redirect_uri,
    code_challenge: toBase64Url(new Uint8Array(digest)),
    code_challenge_method: "S256",
  });
  const callback = new URL(await (await send(`/authorize?${query}`)).text());
  const code = `${callback.searchParams.get("code")}`;
  const exchange = { grant_type: "authorization_code", code, code_verifier, redirect_uri };
  const issued = await (await post(exchange)).json<Tokens>();
  expect(await (await callApi(issued)).json()).toEqual({ user: "ann" });

  const refreshed = await (await refresh(issued)).json<Tokens>();
  expect(refreshed.access_token).not.toBe(issued.access_token);
  expect(await (await callApi(refreshed)).json()).toEqual({ user: "ann" });

  expect((await post({ token: refreshed.refresh_token })).status).toBe(200);
  const after = [await callApi(issued), await callApi(refreshed), await refresh(refreshed)];
  expect(after.map(({ status }) => status)).toEqual([401, 401, 400]);
  expect((await OAUTH_KV.list()).keys).toMatchObject([{ name: `client:${client_id}` }]);
});

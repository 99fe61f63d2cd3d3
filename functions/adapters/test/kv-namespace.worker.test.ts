import { env, exports, waitUntil } from "cloudflare:workers";
import { type OAuthHelpers, OAuthProvider } from "@cloudflare/workers-oauth-provider";
import { describe, inject, it } from "vitest";
import { createClient } from "../../../shared/client/index.ts";
import { METADATA_CONTENT_TYPE } from "../../../shared/client/patterns/key-value/value-codec.ts";
import { toBase64Url } from "../../../shared/kernel/encoding/base64.ts";
import { patterns } from "../../library/index.ts";
import { newName } from "../../library/test/transports.ts";
import { kvNamespace } from "../kv-namespace/index.ts";
import { rawStore, utf8Bytes } from "../raw-store.ts";

const VALUE_BYTES_MAX = 262_144;
const newStore = () => patterns(env).store(newName());

function storeOverHttp(send: (request: Request) => Promise<Response>) {
  return createClient({
    url: "https://kv.example",
    key: inject("apiKey"),
    deadlineMs: 20_000,
    fetch: (url, init) => send(new Request(url, init)),
  }).store(newName());
}

describe("kvNamespace", () => {
  it.for(['{\n  "a": 1\n}', "12"])(
    "names the key whose metadata is damaged: %j",
    async (text, { expect }) => {
      const store = newStore();
      const namespace = kvNamespace(store);
      await rawStore(store, "").set(
        "b",
        { body: utf8Bytes(text), contentType: METADATA_CONTENT_TYPE },
        {},
      );
      const damaged = 'The metadata of the key "b" is damaged.';
      await expect(namespace.list()).rejects.toThrow(damaged);
      await expect(namespace.get("b")).rejects.toThrow(damaged);
      await expect(namespace.getWithMetadata(["a", "b"])).rejects.toThrow(damaged);
      await namespace.put("b", "{");
      await expect(namespace.get(["a", "b"], "json")).rejects.toThrow('the key "b" is not JSON');
    },
  );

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
    for (const put of [
      () => namespace.put("catalog:all", `${largest}x`),
      () => namespace.put("catalog:all", new Blob([largest, "x"]).stream()),
      () => namespace.put("catalog:all", "", { metadata: largest }),
      () => namespace.put("catalog:all", "", { expirationTtl: 4e7 }),
    ]) {
      await expect(put()).rejects.toThrow('The key is "catalog:all".');
    }
    expect([await namespace.get("a"), isCanceled]).toEqual([largest, true]);
  });

  it("rejects a condition that it would ignore", async ({ expect }) => {
    const options: object = { ifUnchanged: null };
    await expect(kvNamespace(newStore()).put("a", "", options)).rejects.toThrow("ifUnchanged");
  });

  it("lists metadata without transferring values, and joins the store's pages", {
    timeout: 120_000,
  }, async ({ expect }) => {
    const responseSizes: number[] = [];
    const store = storeOverHttp(async (request) => {
      const response = await exports.default.fetch(request);
      if (request.method === "GET") responseSizes.push((await response.clone().text()).length);
      return response;
    });
    const namespace = kvNamespace(store);
    const names = Array.from({ length: 36 }, (_, index) => `file-${10 + index}`);
    const value = new Uint8Array(250_000).fill(10);
    for (const name of names) await namespace.put(name, value, { metadata: { name } });
    await namespace.put("plain", value);
    const { keys, list_complete } = await namespace.list();
    const withMetadata = names.map((name) => ({ name, metadata: { name } }));
    expect([keys, list_complete]).toEqual([[...withMetadata, { name: "plain" }], true]);
    expect(responseSizes).toHaveLength(2);
    expect(Math.max(...responseSizes)).toBeLessThan(10_000);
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

  it("throws for a key, value or option that it would lose", async ({ expect }) => {
    const namespace = kvNamespace(newStore());
    for (const key of [null, undefined, {}, Promise.resolve("a")] as never[]) {
      const { get, getWithMetadata, put, delete: remove } = namespace;
      for (const call of [get(key), get([key]), getWithMetadata(key), put(key, "1"), remove(key)])
        await expect(call).rejects.toMatchObject({ code: "bad_path" });
    }
    await expect(namespace.put("a", undefined as never)).rejects.toThrow("must be a string");
    const metadata = { tags: new Set() };
    await expect(namespace.put("a", "1", { metadata })).rejects.toThrow("this Set at tags");
    for (const options of [{ ifAbsent: true }, { nx: true }, { ttl: 60 }] as object[])
      await expect(namespace.put("a", "1", options)).rejects.toThrow("has no option");
    expect((await namespace.list()).keys).toEqual([]);
    // As unstorage's driver for Workers KV calls it.
    await namespace.put("a", "1", { ttl: 60, expirationTtl: 60, tags: [] } as object);
    expect((await namespace.list({ prefix: undefined as never })).keys).toHaveLength(1);
  });

  it("has metadata that the store's reads omit, and `update` does not drop", async ({ expect }) => {
    const store = newStore();
    const namespace = kvNamespace(store);
    await namespace.put("acme", '["ann"]', { metadata: { plan: "pro" } });
    expect([await store.get("acme"), ...(await store.getMany(["acme"]))]).toEqual([
      ["ann"],
      ["ann"],
    ]);
    await expect(store.update("acme", () => ["bob"])).rejects.toThrow("metadata");
    const stored = await namespace.getWithMetadata("acme", "json");
    expect(stored).toMatchObject({ value: ["ann"], metadata: { plan: "pro" } });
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

/**
 * @module
 * Node loads this before a framework's dev server. It registers the Worker's Durable Object classes and consumers as
 * its entry would, but with stubs that send each call to the Worker that `dev` runs.
 */
import { declaredGroups, declaredPartitions } from "../../../../shared/config/consumer-groups.ts";
import { registerClass, toClassName } from "../../../../shared/config/exported-objects.ts";
import { useProxyState } from "./proxy-state.ts";
import {
  decode,
  encode,
  type ObjectCall,
  RELAY_VARIABLE,
  type Relay,
  SECRET_HEADER,
} from "./wire.ts";

const {
  url = "",
  secret = "",
  proxyState,
  bindings = [],
  groups = [],
}: Partial<Relay> = JSON.parse(process.env[RELAY_VARIABLE] ?? "{}");
// Next.js replaces `fetch` with one that caches.
const { fetch } = globalThis;

async function send(call: ObjectCall): Promise<unknown> {
  const response = await fetch(url, {
    method: "POST",
    headers: { [SECRET_HEADER]: secret },
    body: JSON.stringify(encode(call)),
  });
  if (!response.ok) throw new Error(await response.text());
  return decode(await response.json());
}

if (proxyState !== undefined) useProxyState(proxyState);
for (const [topic, names, partitions] of groups) {
  declaredGroups.set(topic, names);
  declaredPartitions.set(topic, partitions ?? undefined);
}
for (const binding of bindings) {
  // A WebSocket cannot be relayed. Without one, a waiting call falls back to RPC.
  const members = { id: undefined, fetch: async () => new Response(null, { status: 501 }) };
  const getByName = (name: string) =>
    new Proxy(members, {
      get: (_, method) =>
        typeof method === "symbol" || method === "then" || method in members
          ? Reflect.get(members, method)
          : (...args: unknown[]) => send([binding, name, method, args]),
    });
  registerClass(toClassName(binding), () => ({ getByName }));
}

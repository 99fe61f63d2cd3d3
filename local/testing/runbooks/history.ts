/** @module Gives a rehearsal's stores a history, as they have on Cloudflare. It lasts until the next deploy. */
import type { HistoryFault } from "../../../shared/testing/history-fault.ts";
import type { Deployment } from "./deployment.ts";

/** Code for `bundleApp`. `POST /objects/TENANT/STORE/METHOD` calls a store's object once, with the body's arguments. */
export const WITH_HISTORY = `
  export { StoreWithHistory as SstableStore } from "./durable-objects/bloom-sstable/test/simulated-history.ts";
  app.post("/objects/:tenant/:store/:method", async (c) => {
    const { tenant, store, method } = c.req.param();
    const stub = c.env.SSTABLE_STORE.getByName("main/" + tenant + "/" + store);
    return c.json({ result: await stub[method](...(await c.req.json())) });
  });`;

/** @param store `TENANT/STORE` */
export async function callObject(
  { url }: Deployment,
  store: string,
  method: string,
  ...args: readonly unknown[]
): Promise<void> {
  const init = { method: "POST", body: JSON.stringify(args) };
  const response = await fetch(`${url}/objects/${store}/${method}`, init);
  const text = await response.text();
  if (!response.ok) throw new Error(`${method} failed: ${text}`);
}

/** Returns a time that resolves to the present state of these stores, and that is before any later write. */
export async function checkpoint(app: Deployment, ...stores: readonly string[]): Promise<string> {
  for (const store of stores) await callObject(app, store, "checkpoint");
  const atMs = Date.now() + 1;
  while (Date.now() <= atMs + 1) await new Promise((resolve) => setTimeout(resolve, 1));
  return new Date(atMs).toISOString();
}

export function setFault(
  app: Deployment,
  store: string,
  fault: HistoryFault | null,
): Promise<void> {
  return callObject(app, store, "setFault", fault);
}

/**
 * @module
 * The handler that sends a message to an address of WEBHOOKS, signed as Standard Webhooks 1.0 says
 * (https://www.standardwebhooks.com).
 */
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { utf8ToBytes } from "@noble/hashes/utils.js";
import type { ConsumerSettings, Webhook } from "../../../shared/config/webhooks.ts";
import { fromBase64, toBase64 } from "../../../shared/kernel/base64.ts";
import { shortHash } from "../../../shared/kernel/short-hash.ts";
import type { After } from "../../../shared/kernel/time.ts";

/** Until the headers of the response. */
const TIMEOUT_MS = 15_000;

interface Posted {
  readonly id: string;
  /** JSON text. */
  readonly payload: string;
}

/** @throws Error unless the answer is 2xx. It never names the address, which may hold a token. */
export async function post(
  { tenant, topic, group, url, secret }: Omit<Webhook, keyof ConsumerSettings>,
  { payload, ...message }: Posted,
  {
    nowMs,
    after,
    signal,
  }: { readonly nowMs: number; readonly after: After; readonly signal: AbortSignal },
): Promise<void> {
  const head = JSON.stringify({ tenant, topic, group, ...message });
  const body = `${head.slice(0, -1)},"payload":${payload}}`;
  // The same for each delivery of the message, and another one for each group.
  const id = `msg_${shortHash([tenant, topic, group, message.id].join("/"))}`;
  const seconds = String(Math.floor(nowMs / 1_000));
  const key = fromBase64(secret.replace("whsec_", ""));
  const signature = toBase64(hmac(sha256, key, utf8ToBytes(`${id}.${seconds}.${body}`)));
  const headers = {
    "content-type": "application/json",
    "webhook-id": id,
    "webhook-timestamp": seconds,
    "webhook-signature": `v1,${signature}`,
  };
  // Not `AbortSignal.timeout`: its timer would keep the object awake, which is billed.
  const late = new AbortController();
  const timer = after(TIMEOUT_MS, () => late.abort());
  const response = await fetch(url, {
    ...{ method: "POST", headers, body, redirect: "manual" },
    signal: AbortSignal.any([signal, late.signal]),
  })
    .catch(() => null)
    .finally(() => timer.cancel());
  await response?.body?.cancel().catch(() => {});
  if (response === null)
    throw new Error("The webhook cannot be reached, or has not answered in 15 s.");
  if (!response.ok) throw new Error(`The webhook has answered ${response.status}.`);
}

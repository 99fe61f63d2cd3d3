/**
 * @module
 * Lets a read take as long as its response keeps arriving. A page has up to 4 MiB, which a slow link cannot carry within
 * the timeout of any attempt.
 */
import { type Service, send } from "../../../shared/client/call/call.ts";
import { SERVICE_DEADLINE_MS_MAX, TRANSIT_MS } from "../../../shared/client/limits.ts";
import type { Fetch } from "../../../shared/client/platform/abortable.ts";
import { withCachedBody } from "../../../shared/kernel/json/lossless-numbers.ts";

/** A response that has begun counts as lost after this much silence. */
const SILENCE_MS_MAX = SERVICE_DEADLINE_MS_MAX;

/**
 * Returns a service whose attempts time out only before their response begins, or when it stalls.
 *
 * @param onBytes called whenever a part of a response arrives
 */
export function withPatientReads(service: Service, onBytes: () => void): Service {
  const { url, tenant } = service;
  const perform: Service["perform"] = async (request, serviceMs) => {
    const stall = new AbortController();
    const abortAfter = (ms: number) =>
      setTimeout(() => stall.abort(new Error(`nothing arrived for ${ms} ms`)), ms);
    let timer = abortAfter(serviceMs + TRANSIT_MS);
    const onProgress = () => {
      clearTimeout(timer);
      timer = abortAfter(SILENCE_MS_MAX);
    };
    const stalled = new Promise<never>((_, reject) => {
      stall.signal.addEventListener("abort", () => reject(stall.signal.reason));
    });
    const fetch: Fetch = async (address, init) => {
      const headers = {
        ...request.headers,
        ...(tenant && { "Kv-Tenant": tenant }),
        "Kv-Deadline-Ms": `${serviceMs}`,
      };
      const sent = service.fetch(address, { ...init, headers, signal: stall.signal });
      const response = await Promise.race([sent, stalled]);
      if (response.body === null) return response;
      onProgress();
      const watch = new TransformStream<Uint8Array, Uint8Array>({
        transform(chunk, controller) {
          onProgress();
          onBytes();
          controller.enqueue(chunk);
        },
      });
      const body = response.body.pipeThrough(watch, { signal: stall.signal });
      return await withCachedBody(new Response(body, response));
    };
    try {
      return await send({ url, fetch }, request, { timeoutMs: Infinity });
    } finally {
      clearTimeout(timer);
    }
  };
  return { ...service, perform };
}

/**
 * @module
 * Some examples need a value from an earlier response, such as a lock's lease. `{last.lease}` stands for the `lease` of
 * the latest response that has one, and `{last.messages.0.receipt}` for the receipt of its first message.
 */
import { asRecord } from "../../../shared/kernel/as-record.ts";

const RESPONSES_MAX = 50;

export interface ResponseHistory {
  /** @param response the parsed JSON body of a response */
  add(response: unknown): void;
  inUrl(url: string): string;
  /** @param body a request body as JSON text */
  inBody(body: string): string;
}

export function createResponseHistory(): ResponseHistory {
  const responses: unknown[] = [];
  /** Falls back to the path itself if no response has the value. The service then reports it as invalid. */
  const find = (path: string): string => {
    const names = path.split(".");
    for (const response of responses) {
      const found = names.reduce<unknown>((part, name) => asRecord(part)[name], response);
      if (typeof found === "string") return found;
    }
    return path;
  };
  return {
    add(response) {
      responses.unshift(response);
      responses.splice(RESPONSES_MAX);
    },
    inUrl: (url) =>
      url.replace(/%7Blast\.([\w.]+)%7D/g, (_, path) => encodeURIComponent(find(path))),
    inBody: (body) =>
      body.replace(/\{last\.([\w.]+)\}/g, (_, path) => JSON.stringify(find(path)).slice(1, -1)),
  };
}

/** @module The Worker that tests in workerd call as `exports.default`: the service, with a long deadline by default. */
import service from "../../index.ts";
import { withLongDeadline } from "./long-deadline.ts";

export * from "../../index.ts";

// biome-ignore lint/style/noDefaultExport: the runtime loads a Worker from the default export
export default {
  ...service,
  fetch: (request, ...rest) =>
    service.fetch(new Request(request, { headers: withLongDeadline(request.headers) }), ...rest),
} satisfies typeof service;

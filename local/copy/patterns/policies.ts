/**
 * @module
 * The policies of rate-limiting: `{"policy":"api","algorithm":"gcra","limit":100,"windowMs":60000,"onError":"closed"}`. The
 * service checks what stands beside the name. What callers have used is not copied.
 */
import * as z from "zod";
import type { Client, Operations } from "../../../shared/client/index.ts";
import { type Copied, putDefinition, ServiceFailed, writeEach } from "../copied.ts";
import { definitionRevision, faultOf, name } from "./line-shape.ts";

type Body = Operations["PUT /rate-limiting/policies/{policy}"]["input"]["body"];
type Stored = Operations["GET /rate-limiting/policies"]["data"]["policies"][number];

const shape = z.looseObject(
  { policy: name("policy"), definitionRevision },
  "it must be an object in braces",
);

type Policy = z.infer<typeof shape>;

/** What the service computes does not belong into a request. */
function definitionOf({ revision: _, windowMs, burst, ...rest }: Stored) {
  if (rest.algorithm === "quota") return rest;
  const hasBurst = rest.algorithm === "gcra" || rest.algorithm === "token-bucket";
  return { ...rest, windowMs, ...(hasBurst ? { burst } : {}) };
}

export const policiesAt = (client: Client, prefix: string): Copied<Policy> => ({
  async read() {
    const { data, error } = await client.request("GET /rate-limiting/policies");
    if (data === undefined) throw new ServiceFailed(error);
    const policies = data.policies.filter(({ policy }) => policy.startsWith(prefix));
    return { lines: policies.map((policy) => JSON.stringify(definitionOf(policy))), next: null };
  },
  parse(json) {
    const parsed = shape.safeParse(json);
    return parsed.success ? parsed.data : faultOf(parsed.error);
  },
  async write(lines) {
    await writeEach(
      lines,
      ({ policy }) => policy,
      ({ policy, definitionRevision: revision, ...definition }) => {
        const put = { path: { policy }, body: definition as unknown as Body };
        return putDefinition(revision, (query) =>
          client.request("PUT /rate-limiting/policies/{policy}", { ...put, query }),
        );
      },
    );
    return 0;
  },
});

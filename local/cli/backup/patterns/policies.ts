/**
 * @module
 * Exports and imports rate-limit policies:
 * `{"policy":"api","algorithm":"gcra","limit":100,"windowMs":60000,"onError":"closed"}`. The service validates the
 * settings. Usage counters are not included.
 */

import * as z from "zod";
import type { Operations } from "../../../../shared/client/index.ts";
import {
  type AdapterOptions,
  describeConflict,
  EntryRejectedError,
  getRejection,
  getStored,
  isRedeclared,
  type PatternAdapter,
  putDefinition,
  ServiceFailed,
  serializeSettings,
  validate,
  writeEach,
} from "../pattern-adapter.ts";
import type { TargetClient } from "../target-client.ts";
import { definitionRevision, formatSchemaError, name } from "./line-schema.ts";
import { putInSameZone } from "./time-zone.ts";

type Body = Operations["PUT /rate-limiting/policies/{policy}"]["input"]["body"];
type StoredPolicy = Operations["GET /rate-limiting/policies"]["data"]["policies"][number];

const lineSchema = z.looseObject(
  { policy: name("policy"), definitionRevision, declared: z.looseObject({}).optional() },
  "the line must be a JSON object",
);

type Policy = z.infer<typeof lineSchema>;

/** Removes the fields that the service computes, which are not allowed in a request. */
function toDefinition({ revision: _, declared, ...policy }: StoredPolicy) {
  const hasBurst = policy.algorithm === "gcra" || policy.algorithm === "token-bucket";
  const toRequest = <Settings extends { windowMs: number; burst: number }>(settings: Settings) => {
    const { windowMs, burst, ...rest } = settings;
    return {
      ...rest,
      ...(policy.algorithm !== "quota" && { windowMs }),
      ...(hasBurst && { burst }),
    };
  };
  return { ...toRequest(policy), declared: declared && toRequest(declared) };
}

/** Returns the reason why the stored policy cannot be updated to match the line, or null if it can. */
function findConflict(stored: StoredPolicy, line: Policy): string | null {
  const IMMUTABLE_FIELDS: Readonly<Record<string, readonly string[]>> = {
    gcra: [],
    quota: ["period", "timeZone"],
  };
  const fields = ["algorithm", ...(IMMUTABLE_FIELDS[stored.algorithm] ?? ["windowMs"])];
  const wanted = { timeZone: "UTC", ...line };
  return describeConflict(`The policy ${line.policy}`, fields, { stored, wanted });
}

export function createPoliciesAdapter(
  client: TargetClient,
  adapterOptions: AdapterOptions,
): PatternAdapter<Policy> {
  const { prefix, isBackup, log } = adapterOptions;
  const loadStored = async ({ policy }: Policy) =>
    getStored(
      await client.request("GET /rate-limiting/policies/{policy}", { path: { policy } }),
      adapterOptions,
    );
  /** Whether an application has redefined the policy since the backup. */
  const isOutdated = async (line: Policy) => {
    const stored = await loadStored(line);
    if (stored === null) return false;
    const conflict = findConflict(stored, line);
    if (conflict !== null) log?.(`${conflict} It was left unchanged.`);
    const settings = { burst: line["limit"], onError: "closed", ...line };
    const isNewer = isRedeclared(toDefinition(stored), line, settings);
    if (isNewer)
      log?.(
        `The policy ${line.policy} has been redefined in code since the backup, and keeps its settings.`,
      );
    return conflict !== null || isNewer;
  };
  return {
    async read() {
      const { data, error } = await client.request("GET /rate-limiting/policies");
      if (data === undefined) throw new ServiceFailed(error);
      const policies = data.policies.filter(({ policy }) => policy.startsWith(prefix));
      return { lines: policies.map((policy) => JSON.stringify(toDefinition(policy))), next: null };
    },
    parse(json) {
      const parsed = lineSchema.safeParse(json);
      return parsed.success ? parsed.data : formatSchemaError(parsed.error);
    },
    identifyFully: (line) => [line.policy, serializeSettings(line)],
    async check(line) {
      const { policy: _, definitionRevision: __, declared: ___, ...body } = line.entry;
      await validate(client, line, { operation: "rate-limiting.put-policy", body });
      const stored = isBackup ? null : await loadStored(line.entry);
      const conflict = stored && findConflict(stored, line.entry);
      if (conflict) throw new EntryRejectedError(line, `${conflict} Delete it first.`);
    },
    async write(lines) {
      await writeEach(
        lines,
        ({ policy }) => policy,
        async (line) => {
          if (isBackup && (await isOutdated(line))) {
            adapterOptions.onKept?.(1);
            return null;
          }
          const { policy, definitionRevision: _, declared: __, ...definition } = line;
          const { error } = await putDefinition(line, null, definition, (settings, query) =>
            putInSameZone({ ...definition, ...settings } as Body, { isBackup }, (body) =>
              client.request("PUT /rate-limiting/policies/{policy}", {
                path: { policy },
                body,
                query,
              }),
            ),
          );
          return getRejection(error);
        },
      );
      return 0;
    },
  };
}

/** @module Checks the values of the variables and secrets that are known on this machine. No finding contains a secret. */
import { join } from "node:path";
import { listSettingErrors, readConfig } from "../../../shared/config/config.ts";
import { readLocationHint } from "../../../shared/config/location-hint.ts";
import { readStores } from "../../../shared/config/redis-stores.ts";
import {
  partNames,
  SPLITTABLE_LISTS,
  VARIABLE_MAX_BYTES,
} from "../../../shared/config/split-variables.ts";
import { asRecord } from "../../../shared/kernel/as-record.ts";
import { commandText, DATA_DIR_NAME } from "../../command-support/install-location.ts";
import { keyHash, readSavedSecrets } from "../../stack/supervisor/secrets.ts";
import { STORE_SETTINGS } from "../project/app-needs.ts";
import type { ConfigIssue } from "../project/config-checks.ts";
import { hostsIn, isLocalHost } from "../project/local-hosts.ts";
import { setting } from "../project/project.ts";
import { type Deployment, secretCommand, valuesOf } from "./deployment.ts";

const VOTERS_MIN = 3;
const ADDRESSES = ["UPSTASH_REDIS_REST_URL", "DATABASE_URL", "REDIS_NODES", "REDIS_SHARDS"];
/** If the configuration sets these, its own checks report them. */
const CONFIG_SETTINGS: readonly string[] = [...Object.values(STORE_SETTINGS), "MULTI_TENANT"];

/** The local `SESSION_SECRETS` and `API_KEYS`, whichever machine or data folder they come from. */
const GENERATED_VALUE = /"local":"[0-9a-f]{48}"|"id":"(edge-kv-|)local","sha256".*"id":"\1page"/;

type Values = Readonly<Record<string, string>>;

interface Fault {
  readonly name: string;
  readonly problem: string;
  /** By default, the fix says where to correct the value. */
  readonly fix?: string;
}

export function checkValues(
  deployment: Deployment,
  { isStrict }: { readonly isStrict: boolean },
): ConfigIssue[] {
  const sourceOf = (name: string) => deployment.known[name]?.source;
  return [malformedValues, oversizedValues, localAddresses, tooFewVoters]
    .flatMap((find) => find(valuesOf(deployment)))
    .filter(({ name }) => !(CONFIG_SETTINGS.includes(name) && sourceOf(name) === "configuration"))
    .map(({ name, problem, fix = correctionHint(deployment, name) }) => ({
      isError: isStrict || sourceOf(name) !== "shell",
      problem,
      fix,
    }));
}

/** Never suggests generating a new value, which would replace all existing keys or secrets. */
function correctionHint(deployment: Deployment, name: string): string {
  const source = deployment.known[name]?.source ?? "shell";
  if (source !== "shell") return `correct it in the ${source}`;
  return `this ${name} comes from your shell. If it is meant for the Worker, correct it and upload the whole value: ${secretCommand(deployment, "put", name)}. Otherwise: unset ${name}`;
}

/** Uses the Worker's own validation, so that the messages match what its callers would see. */
function malformedValues(values: Values): Fault[] {
  const hint = readLocationHint(values);
  const errors = [
    ...listSettingErrors(readConfig(values)),
    ...(hint.kind === "malformed" ? [hint] : []),
  ];
  return errors.flatMap((error) => {
    // An error that concerns a whole list is reported under the name of the list's first part.
    const name = partNames(error.name).find((part) => values[part]);
    return name === undefined ? [] : { name, problem: error.sentence };
  });
}

function oversizedValues(values: Values): Fault[] {
  return Object.entries(values).flatMap(([name, value]) => {
    const sizeBytes = Buffer.byteLength(value);
    if (sizeBytes <= VARIABLE_MAX_BYTES) return [];
    const list = SPLITTABLE_LISTS.find((one) => partNames(one).includes(name));
    const next = list && partNames(list).find((part) => !values[part]);
    return {
      name,
      problem: `${name} is ${sizeBytes} bytes long, but Cloudflare allows at most ${VARIABLE_MAX_BYTES} per variable.`,
      fix: next
        ? `move some of its entries to ${next}, in the same format. The Worker reads ${list} and ${list}_2, ${list}_3, … together`
        : "make it shorter",
    };
  });
}

function localAddresses(values: Values): Fault[] {
  return ADDRESSES.flatMap(partNames).flatMap((name) => {
    const host = hostsIn(values[name] ?? "").find(isLocalHost);
    const problem = `${name} points to this machine or its network (${host}), which Cloudflare cannot reach.`;
    return host === undefined ? [] : { name, problem };
  });
}

function tooFewVoters(values: Values): Fault[] {
  const voters = readStores(values).redisNodes?.filter(({ role }) => role === "voter");
  if (voters === undefined || voters.length >= VOTERS_MIN) return [];
  const problem = `REDIS_NODES must have at least ${VOTERS_MIN} nodes with the role "voter", not ${voters.length}.`;
  return [{ name: "REDIS_NODES", problem }];
}

/** Recognizes the secrets that `dev` and `start` generate. Those of the project's data folder count in an edited value too. */
export function checkLocalSecrets({ project, known }: Deployment): ConfigIssue | null {
  const saved = readSavedSecrets(join(project.dir, DATA_DIR_NAME, "secrets.json"));
  const { key, sessionSecret, postgresPassword, tokens = {} } = saved;
  const secrets = [key && keyHash(key), sessionSecret, postgresPassword, ...Object.values(tokens)];
  const isLocal = (text: string) =>
    GENERATED_VALUE.test(text) || secrets.some((secret) => secret && text.includes(secret));
  const names = [
    ...Object.entries(known).filter(
      ([, { value, source }]) => source !== "shell" && isLocal(value),
    ),
    ...Object.entries(asRecord(setting(project, "previews", "vars"))).filter(([, value = ""]) =>
      isLocal(typeof value === "string" ? value : JSON.stringify(value)),
    ),
  ].map(([name]) => name);
  if (names.length === 0) return null;
  return {
    isError: true,
    problem: `The deploy would upload secrets that were generated for local development: ${names.join(", ")}.`,
    fix: `keep production's secrets in a file that dev does not write to, and generate them with ${commandText("make-secret")}`,
  };
}

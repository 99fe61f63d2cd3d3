/** @module The arguments that the methods of the key-value patterns take (`../../methods/signature.ts`). */
import {
  anything,
  CALL_OPTIONS,
  callback,
  key,
  keys,
  LIST_OPTIONS,
  options,
  type Rule,
  type Signatures,
} from "../../methods/signature.ts";

/** The options that only some patterns have. */
interface OwnOptions {
  readonly read?: readonly string[];
  readonly list?: readonly string[];
  /** With the rule of each. */
  readonly set?: Record<string, Rule>;
  /** Whether writes take `ttlMs` and `held`. Default: true. */
  readonly hasKeyOptions?: boolean;
}

export function valueSignatures({
  read = [],
  list = [],
  set = {},
  hasKeyOptions = true,
}: OwnOptions): Signatures {
  const reading = options([...read, ...CALL_OPTIONS]);
  const writing = [...(hasKeyOptions ? ["held"] : []), "idempotencyKey", ...CALL_OPTIONS];
  const storing = [...(hasKeyOptions ? ["ttlMs"] : []), ...writing];
  return {
    get: [key, reading],
    getMany: [keys, reading],
    entry: [key, reading],
    list: [options([...list, ...read, ...LIST_OPTIONS])],
    set: [
      key,
      anything,
      options(["ifUnchanged", "ifVersion", "ifAbsent", ...Object.keys(set), ...storing], set),
    ],
    update: [key, callback, options([...(hasKeyOptions ? ["keepTtl"] : []), ...storing])],
    delete: [key, options(["ifUnchanged", "ifVersion", ...writing])],
  };
}

export function replicatedSignatures(read: readonly string[]): Signatures {
  return { ...valueSignatures({ read }), watch: [key, callback, options(["onError", "signal"])] };
}

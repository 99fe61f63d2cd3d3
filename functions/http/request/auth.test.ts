import { createHash } from "node:crypto";
import { describe, it } from "vitest";
import { boundedCache } from "../../../shared/kernel/bounded-cache.ts";
import { type Keyring, type Principal, VERIFIED_TTL_MS } from "../../runtime/keyring.ts";
import { authenticate, explainMalformedAuthorization } from "./auth.ts";

const KEY = "key-1.a~b+c/d==";

const PRINCIPAL: Principal = { keyId: "k", tenant: "acme", scopes: new Set(["read"]) };

function keyring(): Keyring & { readonly principals: Map<string, Principal> } {
  const sha256 = createHash("sha256").update(KEY).digest("hex");
  return {
    principals: new Map([[sha256, PRINCIPAL]]),
    verified: boundedCache({ entriesMax: 10, ttlMs: VERIFIED_TTL_MS }),
  };
}

describe("authentication", () => {
  it("finds a key by its hash; the scheme may have any case and several spaces", ({ expect }) => {
    for (const scheme of ["Bearer", "bearer", "BEARER", "Bearer  "]) {
      expect(authenticate(keyring(), `${scheme} ${KEY}`, 0)).toEqual({
        kind: "known",
        principal: PRINCIPAL,
      });
    }
  });

  it("distinguishes a missing, a malformed and an unknown key", ({ expect }) => {
    expect(authenticate(keyring(), undefined, 0).kind).toBe("missing");
    for (const header of ["", KEY, `Basic ${KEY}`, `Bearer ${KEY}, Bearer ${KEY}`, "Bearer a b"]) {
      expect(authenticate(keyring(), header, 0).kind, header).toBe("malformed");
    }
    for (const header of [`Bearer ${KEY}=`, `Bearer ${KEY.slice(1)}`, "Bearer x"]) {
      expect(authenticate(keyring(), header, 0).kind, header).toBe("unknown");
    }
  });

  it("remembers verified keys for some time, and never unknown ones", ({ expect }) => {
    const ring = keyring();
    const header = `Bearer ${KEY}`;
    authenticate(ring, header, 0);
    ring.principals.clear();
    expect(authenticate(ring, header, VERIFIED_TTL_MS - 1).kind).toBe("known");
    expect(authenticate(ring, header, VERIFIED_TTL_MS).kind).toBe("unknown");
    ring.principals.set(createHash("sha256").update(KEY).digest("hex"), PRINCIPAL);
    expect(authenticate(ring, header, VERIFIED_TTL_MS).kind).toBe("known");
  });

  it("explains a malformed header without quoting the key", ({ expect }) => {
    for (const [header, advice] of [
      ["Bearer", "Was a variable empty?"],
      [`Bearer Bearer ${KEY}`, "Bearer twice"],
      [`Bearer "${KEY}"`, "quotes"],
      [`Bearer '${KEY}'`, "quotes"],
      [`Bearer \u201c${KEY}\u201d`, "quotes"],
      [`Bearer <${KEY}>`, "angle brackets"],
      ["Bearer $KEY", "unexpanded variable"],
      [`Bearer ${KEY}\\n`, "line break"],
      [`Bearer ${KEY}, Bearer ${KEY}`, "more than one key"],
      [`Basic ${KEY}`, "scheme Basic"],
      [KEY, "Bearer is missing"],
      ["Bearer a b", "nothing else"],
    ] as const) {
      expect([header, authenticate(keyring(), header, 0).kind]).toEqual([header, "malformed"]);
      expect(explainMalformedAuthorization(header)).toContain(advice);
      expect(explainMalformedAuthorization(header)).not.toContain(KEY);
    }
  });
});

import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { rootCertificates } from "node:tls";
import { it, onTestFinished } from "vitest";
import { copyBundle } from "../../testing/processes/prepared-data.ts";
import { createTempDir } from "../../testing/temp-dir.ts";
import { hostWorker } from "../supervisor/worker/hosted-worker.ts";
import { certificateEnv } from "./ca-certificates.ts";

/** The folder is not empty, but has no certificate. */
function withoutCertificates() {
  const dir = createTempDir();
  writeFileSync(join(dir, "ca-certificates.crt"), "");
  symlinkSync("removed.pem", join(dir, "5ed36f99.0"));
  return { SSL_CERT_DIR: dir, EDGE_KV_PATTERNS_CACHE: createTempDir() };
}

it("starts the Worker on a machine without certificates", async ({ expect }) => {
  const worker = await hostWorker(
    { bundleDir: await copyBundle(createTempDir()), persistDir: createTempDir(), bindings: {} },
    { env: { ...withoutCertificates(), SSL_CERT_FILE: "" } },
  );
  onTestFinished(() => worker.stop());
  expect((await fetch(`${worker.url}/health/live`)).status).toBe(200);
});

it("provides Node's certificates even if the cache cannot be written", ({ expect }) => {
  const env = { ...withoutCertificates(), EDGE_KV_PATTERNS_CACHE: "/dev/null/cache" };
  const { SSL_CERT_FILE = "" } = certificateEnv(env);
  expect(readFileSync(SSL_CERT_FILE, "utf8").trim()).toBe(rootCertificates.join("\n"));
});

it("adds nothing to the certificates that the user has chosen", ({ expect }) => {
  const env = withoutCertificates();
  expect(certificateEnv({ ...env, SSL_CERT_FILE: "company.pem" })).toEqual({});
  const own = createTempDir();
  writeFileSync(join(own, "company.pem"), rootCertificates[0] ?? "");
  expect(certificateEnv({ ...env, SSL_CERT_DIR: env.SSL_CERT_DIR + delimiter + own })).toEqual({});
});

/**
 * @module
 * workerd does not start without CA certificates, even offline, and slim container images have none. It then gets the
 * ones that are built into Node.
 */
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { rootCertificates } from "node:tls";
import { cacheDir } from "../../command-support/install-location.ts";

/** The files and folders that workerd searches on Linux, unless a variable names others. */
const SYSTEM_LOCATIONS = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/ca-bundle.pem",
  "/etc/pki/tls/cacert.pem",
  "/etc/ssl/cert.pem",
  "/opt/etc/ssl/certs/ca-certificates.crt",
  "/etc/ssl/certs",
  "/etc/pki/tls/certs",
  "/etc/security/certificates",
];

/** Whether workerd finds a certificate in this environment. macOS and Windows always have their own. */
export function hasCertificates(env: NodeJS.ProcessEnv = process.env): boolean {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: dirs } = env;
  if (file === undefined && !dirs)
    return process.platform !== "linux" || SYSTEM_LOCATIONS.some(holdsCertificate);
  return [file ?? "", ...(dirs ?? "").split(delimiter)].some(holdsCertificate);
}

/** Returns what to add to `env` for a process that runs workerd. The user's own `SSL_CERT_FILE` is never replaced. */
export function certificateEnv(env: NodeJS.ProcessEnv = process.env): { SSL_CERT_FILE?: string } {
  if (env["SSL_CERT_FILE"] || hasCertificates(env)) return {};
  try {
    return { SSL_CERT_FILE: writeNodeCertificates(cacheDir(env)) };
  } catch {
    // A container's user may have no home folder.
    const dir = fs.mkdtempSync(join(tmpdir(), "ca-certificates-"));
    process.once("exit", () => fs.rmSync(dir, { recursive: true, force: true }));
    return { SSL_CERT_FILE: writeNodeCertificates(dir) };
  }
}

function holdsCertificate(location: string): boolean {
  const isPem = (path: string) =>
    falseIfUnreadable(() => fs.readFileSync(path).includes("-----BEGIN CERTIFICATE-----"));
  return (
    isPem(location) ||
    falseIfUnreadable(() => fs.readdirSync(location).some((name) => isPem(join(location, name))))
  );
}

function falseIfUnreadable(check: () => boolean): boolean {
  try {
    return check();
  } catch {
    return false;
  }
}

/** Replaces the file in one step, because another command's workerd may be reading it. */
function writeNodeCertificates(dir: string): string {
  const path = join(dir, "ca-certificates.pem");
  const draft = `${path}.${randomUUID()}`;
  fs.mkdirSync(dir, { recursive: true });
  fs.writeFileSync(draft, `${rootCertificates.join("\n")}\n`);
  fs.renameSync(draft, path);
  return path;
}
